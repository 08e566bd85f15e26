using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Windows.Grids;

namespace Analytics.Actors.Core.Windows.Samples;

/// <summary>Computes the grid of a sampled window.</summary>
internal static class SampledGrid
{
    /// <summary>
    /// Aggregates all tracks from the first of <paramref name="periods"/> on, until the last one or for the length of the window.
    /// </summary>
    /// <param name="oldestMs">The time of the station's oldest known sample. Earlier periods were not observed or are no longer
    /// stored.</param>
    /// <param name="untilMs">The time until which gauges and states hold at most.</param>
    /// <param name="anomalies">Receives the total number of each <see cref="CounterAnomaly"/>.</param>
    public static GridColumns Compute(
        TopicConfiguration topic, SampleSet samples, Periods periods, long oldestMs, long untilMs, long[] anomalies)
    {
        var layout = SampleLayout.For(topic);
        List<(string Key, double[]?[] Series)> keyed = [];
        var row = new double[]?[layout.Series.Length];
        var keyedCount = topic.Grid!.KeyedSeries.Count;
        var isRange = periods.Last < long.MaxValue;
        var count = isRange ? (int)(periods.Last - periods.First + 1) : topic.Window;
        var lengths = LengthsOf(periods, count, untilMs);
        foreach (var track in samples.Tracks.Values)
        {
            var aggregators = isRange ? track.AggregateRange(untilMs, periods) : track.Aggregate(untilMs, periods);
            CountAnomalies(layout, aggregators, anomalies);
            var series = Array.ConvertAll(layout.Series, series => ValuesOf(series, aggregators, periods.First, lengths));
            for (var index = keyedCount; index < series.Length; index++) row[index] = Sum(row[index], series[index]);
            if (series.Take(keyedCount).Any(values => values is not null)) keyed.Add((track.Key, series));
        }

        // Without any key, an idle window would have no place for its zeros.
        if (keyed.Count == 0 && Array.Exists(layout.Series, series => series is { IsKeyed: true, IsZeroWhenIdle: true })
            && samples.Tracks.Values.Where(track => track.Key.Length > 0).MaxBy(track => track.NewestMs) is { } latest)
            keyed.Add((latest.Key, new double[]?[keyedCount]));

        return new GridColumns
        {
            Axis = periods.Axis, EndLocalMs = (periods.First + count - 1) * periods.Axis.PeriodMs,
            OldestRowMs = periods.First * periods.Axis.PeriodMs,
            Count = count, AlignNewest = false, WithT = false, RowTimes = null,
            Keys = [.. keyed.Select(track => JsonBuilder.Quote(track.Key))],
            Keyed = [.. Enumerable.Range(0, keyedCount).Select(series => ColumnOf(series, keyed.ConvertAll(track => track.Series[series])))],
            Single = [.. Enumerable.Range(keyedCount, layout.Series.Length - keyedCount)
                .Select(series =>
                    row[series] is not null || layout.Series[series].IsZeroWhenIdle ? ColumnOf(series, [row[series]]) : null)],
        };

        GridColumn ColumnOf(int series, List<double[]?> keys)
        {
            var zeroFrom = layout.Series[series].IsZeroWhenIdle ? periods.IndexOf(oldestMs) - periods.First : count;
            return Interleave(keys, count, zeroFrom);
        }
    }

    // A running period has only its elapsed time. In its first second, that is too short to divide by.
    private static double[] LengthsOf(Periods periods, int count, long untilMs)
    {
        var lengths = new double[count];
        var startMs = periods.StartOf(periods.First);
        for (var index = 0; index < count; index++)
        {
            var endMs = periods.StartOf(periods.First + index + 1);
            var elapsedMs = untilMs - startMs;
            lengths[index] = elapsedMs >= endMs - startMs ? endMs - startMs : elapsedMs >= 1_000 ? elapsedMs : double.NaN;
            startMs = endMs;
        }

        return lengths;
    }

    private static double[]? Sum(double[]? total, double[]? part)
    {
        if (total is null || part is null) return total ?? part;
        for (var index = 0; index < total.Length; index++)
            if (!double.IsNaN(part[index]))
                total[index] = double.IsNaN(total[index]) ? part[index] : Math.Round(total[index] + part[index], 9) + 0.0;
        return total;
    }

    // Returns null if no period has a value. Rounding removes the error that floating-point sums accumulate.
    private static double[]? ValuesOf(SampledSeries series, Aggregator?[] aggregators, long firstPeriod, double[] lengths)
    {
        if (aggregators[series.Aggregations[0]] is null) return null;
        var values = new double[lengths.Length];
        Array.Fill(values, double.NaN);
        var hasValue = false;
        foreach (var aggregation in series.Aggregations)
        {
            var aggregator = aggregators[aggregation]!;
            for (var index = (int)Math.Clamp(aggregator.FirstPeriod - firstPeriod, 0, values.Length); index < values.Length; index++)
            {
                if (!double.IsNaN(values[index])) continue;
                values[index] = Math.Round(aggregator.ValueOf(firstPeriod + index, lengths[index]), 9) + 0.0;
                hasValue |= !double.IsNaN(values[index]);
            }
        }

        return hasValue ? values : null;
    }

    private static GridColumn Interleave(List<double[]?> keys, int count, long zeroFromRow)
    {
        var values = new double[count * keys.Count];
        for (var column = 0; column < keys.Count; column++)
        {
            var series = keys[column];
            for (var row = 0; row < count; row++)
            {
                var value = series is null ? double.NaN : series[row];
                values[(row * keys.Count) + column] = double.IsNaN(value) && row >= zeroFromRow ? 0 : value;
            }
        }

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
