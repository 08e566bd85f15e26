namespace Analytics.Actors.Samples;

/// <summary>Finds the hours in which a station's data collector was down. Such an outage arrives as a run of zeros.</summary>
internal static class CollectorOutages
{
    /// <summary>A longer run of measured zeros is kept, because the station may be out of service.</summary>
    private const int HoursMax = 3 * Day;

    private const int Day = 24, HoursMin = 3;

    // The limit per hour keeps the long pauses of a rarely used charger.
    private const double LogProbabilityMax = -20, LogProbabilityPerHourMax = -0.3;

    /// <summary>
    /// Replaces improbable runs of zeros by NaN. The probability of a run is estimated from how often the same hours are zero on other
    /// days. A run that has not ended or that lasts for more than <see cref="HoursMax"/> is kept.
    /// </summary>
    /// <param name="kw">Hourly values, oldest first.</param>
    public static void Remove(Span<double> kw)
    {
        Span<int> known = stackalloc int[Day], zeros = stackalloc int[Day];
        for (var hour = 0; hour < kw.Length; hour++)
        {
            if (!double.IsNaN(kw[hour])) known[hour % Day]++;
            if (kw[hour] == 0) zeros[hour % Day]++;
        }

        for (var start = 0; start < kw.Length; start++)
        {
            var length = kw[start..].IndexOfAnyExcept(0.0);
            if (length < 0) return;
            var logProbability = 0.0;
            for (var offset = 0; offset < Math.Min(length, Day); offset++)
            {
                var hour = (start + offset) % Day;
                var inRun = (length - offset + Day - 1) / Day;
                logProbability += inRun * Math.Log((zeros[hour] - inRun + 0.5) / (known[hour] - inRun + 1));
            }

            if (length >= HoursMin && length <= HoursMax && logProbability < Math.Min(LogProbabilityMax, LogProbabilityPerHourMax * length))
                kw.Slice(start, length).Fill(double.NaN);
            start += length;
        }
    }
}
