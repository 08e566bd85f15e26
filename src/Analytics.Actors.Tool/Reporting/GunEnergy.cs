using Analytics.Actors.Core.Windows.Samples;

namespace Analytics.Actors.Tool.Reporting;

/// <summary>
/// Turns the samples of one gun into energy per hour, with the aggregators of the view <c>power</c>. Unlike the view's window, it passes
/// each hour on once, when no sample can change the hour.
/// </summary>
/// <param name="hours">Hours, or minutes if a bound of the report is not a full hour.</param>
/// <param name="deliver">Takes the start of a period and its energy in kWh.</param>
internal sealed class GunEnergy(SampleBuffers buffers, Periods hours, long latenessMs, Action<long, double> deliver)
{
    private const int SamplesPerSettling = 64;

    private readonly SampleChunks recent = new(buffers);
    private readonly TrackAggregates settled = new(buffers.Layout, isKeyed: true);
    private long settledMs = long.MinValue;
    private int addedCount;

    // The first hour that has not been delivered, or null before the first settled sample.
    private Periods? pending;

    // The first reading since the last stop. A later reading spreads its growth over the hours since then.
    private long? meteredFromMs;

    /// <summary>The energy of all delivered hours.</summary>
    public double Kwh { get; private set; }

    /// <summary>After <see cref="Finish"/>, true if the last session has no stop.</summary>
    public bool IsCharging => meteredFromMs is not null;

    /// <summary>After <see cref="Finish"/>, true if the register was updated much less often than it was reported.</summary>
    public bool IsStale =>
        settled.All[buffers.Layout.Series[0].Aggregations[0]]!.Anomalies is { Length: > 0 } counts && counts[(int)CounterAnomaly.Stale] > 0;

    /// <summary>Returns false if the sample is too late.</summary>
    public bool Add(in Sample sample, ReadOnlySpan<double> values)
    {
        if (sample.TimeMs <= settledMs) return !HasValue(values);
        if (values[0] == SampleLayout.Withdrawn) recent.Remove(sample);
        else recent.Add(sample, values);
        if (++addedCount % SamplesPerSettling != 0) return true;

        // A whole chunk stays behind the settled samples, so that an offline queue of any age can still be corrected.
        while (recent.Count > 2 && recent.Decode(2)[0].TimeMs < recent.NewestMs - latenessMs) SettleOldestChunk();
        if (pending is not null) DeliverBefore(hours.IndexOf((meteredFromMs ?? settledMs) - 1));
        return true;
    }

    public void Finish()
    {
        while (recent.Count > 0) SettleOldestChunk();
        if (pending is not null) DeliverBefore(hours.IndexOf(settledMs) + 1);
    }

    private static bool HasValue(ReadOnlySpan<double> values) => values.ContainsAnyExcept(double.NaN);

    private void SettleOldestChunk()
    {
        var samples = recent.Decode(0);
        var periods = pending ??= hours with { First = hours.IndexOf(samples[0].TimeMs - 1) };
        for (var index = 0; index < samples.Count; index++)
        {
            var sample = samples[index];
            settled.Add(sample, samples.ValuesOf(index), periods);
            settledMs = sample.TimeMs;
            if (sample.Phase == SamplePhase.Stop) meteredFromMs = null;
            else if (sample.Phase != SamplePhase.None || HasValue(samples.ValuesOf(index))) meteredFromMs ??= sample.TimeMs;
        }

        recent.RemoveOldest(samples, samples.Count);
    }

    private void DeliverBefore(long endHour)
    {
        for (var hour = pending!.Value.First; hour < endHour; hour++)
        {
            // The mean power over the length of one hour is the energy.
            var kwh = double.NaN;
            foreach (var aggregation in buffers.Layout.Series[0].Aggregations)
                if (double.IsNaN(kwh)) kwh = settled.All[aggregation]!.ValueOf(hour, TimeSpan.MillisecondsPerHour);
            pending = hours with { First = hour + 1 };
            if (!(kwh > 0)) continue;
            Kwh += kwh;
            deliver(hours.StartOf(hour), kwh);
        }
    }
}
