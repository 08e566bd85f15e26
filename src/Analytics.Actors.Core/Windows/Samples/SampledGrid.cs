using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Windows.Grids;
using Analytics.Actors.Core.Windows.Shaping;

namespace Analytics.Actors.Core.Windows.Samples;

/// <summary>Computes the grid of a sampled window.</summary>
internal static class SampledGrid
{
    /// <summary>Aggregates all tracks for the topic's number of periods, from the first of <paramref name="periods"/> on.</summary>
    /// <param name="untilMs">The time until which gauges and states hold at most.</param>
    /// <param name="anomalies">Receives the total number of each <see cref="CounterAnomaly"/>.</param>
    public static GridColumns Compute(TopicConfiguration topic, SampleSet samples, Periods periods, long untilMs, long[] anomalies)
    {
        var layout = SampleLayout.For(topic);
        List<(string Key, double[]?[] Series)> keyed = [];
        var row = new double[]?[layout.Series.Length];
        var keyedCount = topic.Grid!.KeyedSeries.Count;
        var lengths = LengthsOf(periods, topic.Window, untilMs);
        foreach (var track in samples.Tracks.Values)
        {
            var aggregators = track.Aggregate(untilMs, periods);
            CountAnomalies(layout, aggregators, anomalies);
            var series = Array.ConvertAll(layout.Series, series => ValuesOf(series, aggregators, periods.First, lengths));
            for (var index = keyedCount; index < series.Length; index++) row[index] = Sum(row[index], series[index]);
            if (series.Take(keyedCount).Any(values => values is not null)) keyed.Add((track.Key, series));
        }

        return new GridColumns
        {
            Axis = periods.Axis, EndLocalMs = (periods.First + topic.Window - 1) * periods.Axis.PeriodMs, OldestRowMs = periods.First * periods.Axis.PeriodMs,
            Count = topic.Window, AlignNewest = false, WithT = false, RowTimes = null,
            Keys = [.. keyed.Select(track => JsonBuilder.Quote(track.Key))],
            Keyed = [.. Enumerable.Range(0, keyedCount).Select(series => Interleave(keyed.ConvertAll(track => track.Series[series]), topic.Window))],
            Single = [.. Enumerable.Range(keyedCount, layout.Series.Length - keyedCount)
                .Select(series => row[series] is { } values ? GridColumn.Of(values, 1, null) : null)],
        };
    }

    // A running period has only its elapsed time. In its first second, that is too short to divide by.
    private static double[] LengthsOf(Periods periods, int count, long untilMs) => [.. Enumerable.Range(0, count).Select(index =>
    {
        var (lengthMs, elapsedMs) = (periods.LengthOf(periods.First + index), untilMs - periods.StartOf(periods.First + index));
        return elapsedMs >= lengthMs ? lengthMs : elapsedMs >= 1_000 ? elapsedMs : double.NaN;
    })];

    private static double[]? Sum(double[]? total, double[]? part)
    {
        if (total is null || part is null) return total ?? part;
        for (var index = 0; index < total.Length; index++)
            if (!double.IsNaN(part[index])) total[index] = double.IsNaN(total[index]) ? part[index] : Math.Round(total[index] + part[index], 9) + 0.0;
        return total;
    }

    // Returns null if no period has a value. Rounding removes the error that floating-point sums accumulate.
    private static double[]? ValuesOf(SampledSeries series, Aggregator?[] aggregators, long firstPeriod, double[] lengths)
    {
        if (aggregators[series.Aggregations[0]] is null) return null;
        var values = new double[lengths.Length];
        var hasValue = false;
        for (var index = 0; index < lengths.Length; index++)
        {
            var value = double.NaN;
            foreach (var aggregation in series.Aggregations)
                if (double.IsNaN(value)) value = aggregators[aggregation]!.ValueOf(firstPeriod + index, lengths[index]);
            values[index] = Math.Round(value, 9) + 0.0;
            hasValue |= !double.IsNaN(value);
        }

        return hasValue ? values : null;
    }

    private static GridColumn Interleave(List<double[]?> keys, int count)
    {
        var values = new double[count * keys.Count];
        for (var index = 0; index < values.Length; index++) values[index] = keys[index % keys.Count]?[index / keys.Count] ?? double.NaN;
        return GridColumn.Of(values, keys.Count, null);
    }

    // Several aggregations of one counter find the same anomalies, so only the first one counts.
    private static void CountAnomalies(SampleLayout layout, Aggregator?[] aggregators, long[] totals)
    {
        foreach (var (index, _) in layout.Aggregations.Index().DistinctBy(aggregation => aggregation.Item.Column))
        {
            if (aggregators[index] is not { } aggregator) continue;
            for (var kind = 0; kind < aggregator.Anomalies.Length; kind++) totals[kind] += aggregator.Anomalies[kind];
        }
    }
}
