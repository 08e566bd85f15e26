namespace Analytics.Actors.Samples;

/// <summary>
/// Forecasts the next 24 hours of a load from its hourly history. Each hour is a weighted median of the same hour on earlier days. The median
/// minimises the mean absolute error and is robust against one unusual day. The weights favour days that resemble the coming day. The computation is
/// pure and identical for all stations, because all quantities are relative to the station's own load.
/// </summary>
/// <remarks><para>The forecast for hour h (0 to 23 after the latest known hour) uses these samples:</para> <list type="number"> <item>The same hour a
/// = 1..7 days ago, with weight 0.9^(a-1). The weight is multiplied by 3 for a = 7 (the same weekday), and by 0.7 if only one of the two days is a
/// non-working day. It is also multiplied by the similarity 1 / (1 + 3 |x - y| / mean load), where x is the hour before that day's 24 hours and y is
/// the latest hour. The similarity is 0.5 if x or y is unknown. Charging occurs in blocks of several hours, so a station that is currently busy
/// resembles days that started busy.</item> <item>The latest three hours, with weight 3 x 0.8^(distance in hours - 1), because the current load tends
/// to persist.</item> <item>The mean of the latest 24 hours, with weight 0.7. Sparse samples shrink towards this recent level.</item> </list>
/// <para>Missing hours are ignored. A collector outage arrives as zeros, so two kinds of consecutive zeros count as missing. The first is a day or
/// more of zeros at the start of a history that has values later. The second is a sequence that has ended and whose log probability is below
/// <see cref="DropoutLogProbability"/>, estimated from how often the same hours are zero on other days. Eight hours that are otherwise never zero
/// reach this threshold. An ongoing sequence of zeros is kept, because the station may be out of service.</para> <para>The constants were tuned on
/// the first 80 % of the hours of a public data set and validated on the rest; see docs/shipped-modules.md. A median omits rare peaks, so the sum of the
/// forecast is lower than the expected energy.</para></remarks>
internal static class AnalogDayMedian
{
    public const int Horizon = 24;

    private const int Day = 24;
    private const int DaysBack = 7;
    private const double DailyDecay = 0.9;
    private const double SameWeekdayFactor = 3;
    private const double OtherDayTypeFactor = 0.7;
    private const double UnlikenessFactor = 3;
    private const double UnknownLikeness = 0.5;
    private const int NewestHours = 3;
    private const double NewestWeight = 3;
    private const double HourlyDecay = 0.8;
    private const double RecentMeanWeight = 0.7;
    private const double DropoutLogProbability = -20;

    /// <summary>Forecasts the 24 hours after the end of the history.</summary>
    /// <param name="history">Hourly values, oldest first. A missing value is NaN.</param>
    /// <param name="freeHistory">For each hour of the history, whether it is on a non-working day. Empty if unknown.</param>
    /// <param name="freeForecast">The same flags for each hour of the forecast.</param>
    /// <param name="forecast">Receives 24 values. An hour without samples is NaN.</param>
    /// <returns>The number of history hours that were used.</returns>
    public static int Forecast(
        ReadOnlySpan<double> history, ReadOnlySpan<bool> freeHistory, ReadOnlySpan<bool> freeForecast, Span<double> forecast)
    {
        var known = history.ToArray();
        DropLeadingZeros(known);
        DropImprobableZeros(known);
        var knownHours = known.Count(value => !double.IsNaN(value));
        var scale = Mean(known, absolute: true);
        var recentMean = Mean(known.AsSpan(Math.Max(0, known.Length - Day)), absolute: false);
        var dayTypesKnown = freeHistory.Length == known.Length && freeForecast.Length >= Horizon;
        Span<double> likeness = stackalloc double[DaysBack + 1];
        for (var age = 1; age <= DaysBack; age++) likeness[age] = Likeness(known, age, scale);

        Span<double> values = stackalloc double[DaysBack + NewestHours + 1];
        Span<double> weights = stackalloc double[values.Length];
        for (var hour = 0; hour < Horizon; hour++)
        {
            var samples = new Samples(values, weights);
            for (var age = DaysBack; age >= 1; age--)
            {
                var index = known.Length - Day * age + hour;
                if (index < 0) continue;
                var weight = Math.Pow(DailyDecay, age - 1) * likeness[age];
                if (age == DaysBack) weight *= SameWeekdayFactor;
                if (dayTypesKnown && freeHistory[index] != freeForecast[hour]) weight *= OtherDayTypeFactor;
                samples.Add(known[index], weight);
            }

            for (var back = 0; back < NewestHours && back < known.Length; back++)
                samples.Add(known[^(back + 1)], NewestWeight * Math.Pow(HourlyDecay, hour + back));
            samples.Add(recentMean, RecentMeanWeight);
            forecast[hour] = samples.Median();
        }

        return knownHours;
    }

    private static double Likeness(double[] known, int age, double scale)
    {
        var before = known.Length - Day * age - 1;
        if (before < 0 || double.IsNaN(known[before]) || double.IsNaN(known[^1])) return UnknownLikeness;
        var distance = Math.Abs(known[before] - known[^1]);
        return distance == 0 ? 1 : 1 / (1 + UnlikenessFactor * distance / scale);
    }

    private static void DropLeadingZeros(double[] known)
    {
        var first = Array.FindIndex(known, value => value != 0 && !double.IsNaN(value));
        if (first >= Day) Array.Fill(known, double.NaN, 0, first);
    }

    private static void DropImprobableZeros(double[] known)
    {
        // Use the original history, so that the result does not depend on the order in which the sequences are examined.
        var history = (double[])known.Clone();
        for (var start = 0; start < history.Length; start++)
        {
            if (history[start] != 0) continue;
            var end = start;
            while (end < history.Length && history[end] == 0) end++;
            if (end - start > 1 && end < history.Length && LogProbability(history, start, end) < DropoutLogProbability)
                Array.Fill(known, double.NaN, start, end - start);
            start = end;
        }
    }

    private static double LogProbability(double[] history, int start, int end)
    {
        var sum = 0.0;
        for (var hour = start; hour < end; hour++)
        {
            int zeros = 0, others = 0;
            for (var other = hour % Day; other < history.Length; other += Day)
            {
                if ((other >= start && other < end) || double.IsNaN(history[other])) continue;
                others++;
                if (history[other] == 0) zeros++;
            }

            sum += Math.Log((zeros + 0.5) / (others + 1));
        }

        return sum;
    }

    private static double Mean(ReadOnlySpan<double> values, bool absolute)
    {
        var sum = 0.0;
        var count = 0;
        foreach (var value in values)
        {
            if (double.IsNaN(value)) continue;
            sum += absolute ? Math.Abs(value) : value;
            count++;
        }

        return count == 0 ? double.NaN : sum / count;
    }

    /// <summary>Weighted samples, kept sorted by insertion because there are at most eleven.</summary>
    private ref struct Samples(Span<double> values, Span<double> weights)
    {
        private readonly Span<double> values = values;
        private readonly Span<double> weights = weights;
        private int count;

        public void Add(double value, double weight)
        {
            if (double.IsNaN(value)) return;
            var at = count++;
            for (; at > 0 && values[at - 1] > value; at--)
            {
                values[at] = values[at - 1];
                weights[at] = weights[at - 1];
            }

            values[at] = value;
            weights[at] = weight;
        }

        /// <summary>
        /// Returns the weighted median. Each sample is placed at the middle of its weight, and the value at half of the total weight is interpolated
        /// linearly between its two neighbours. The result never lies outside the range of the samples.
        /// </summary>
        public readonly double Median()
        {
            if (count == 0) return double.NaN;
            var total = 0.0;
            for (var i = 0; i < count; i++) total += weights[i];
            double passed = 0, lastMiddle = 0;
            for (var i = 0; i < count; i++)
            {
                var middle = passed + weights[i] / 2;
                if (middle >= total / 2)
                {
                    if (i == 0) return values[0];
                    var part = (total / 2 - lastMiddle) / (middle - lastMiddle);
                    return values[i - 1] + part * (values[i] - values[i - 1]);
                }

                passed += weights[i];
                lastMiddle = middle;
            }

            return values[count - 1];
        }
    }
}
