using System.Buffers;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Windows.Grids;

namespace Analytics.Actors.Core.Windows.Samples;

/// <summary>Computes the grid of a sampled window from the aggregators of its tracks.</summary>
internal readonly ref struct SampledGrid
{
    // The shared pool would keep a larger buffer for a long time.
    private const int PooledMax = 1 << 20;

    private readonly SampleLayout layout;
    private readonly Periods periods;
    private readonly int count;

    // Each series has one value per period. The last span holds the keyed series of each listed key.
    private readonly Span<double> lengths, scratch, totals, keyed;

    private SampledGrid(SampleLayout layout, Periods periods, int count, int rowSeries, Span<double> buffer)
    {
        this.layout = layout;
        this.periods = periods;
        this.count = count;
        buffer.Fill(double.NaN);
        lengths = buffer[..count];
        scratch = buffer.Slice(count, count);
        totals = buffer.Slice(2 * count, rowSeries * count);
        keyed = buffer[((2 + rowSeries) * count)..];
    }

    private int KeyedCount => layout.Series.Length - (totals.Length / count);

    /// <summary>Computes <paramref name="count"/> periods from the first of <paramref name="periods"/> on.</summary>
    /// <param name="oldestMs">The time of the station's oldest known sample. Earlier periods were not observed or are no longer
    /// stored.</param>
    public static GridColumns Compute(in AggregatedTracks tracks, Periods periods, int count, long oldestMs)
    {
        var rowSeries = tracks.Layout.RowSeriesCount;
        var length = checked(count * (2 + rowSeries + ((tracks.Layout.Series.Length - rowSeries) * tracks.All.Length)));
        var buffer = Rent(length);
        var grid = new SampledGrid(tracks.Layout, periods, count, rowSeries, buffer.AsSpan(0, length));
        var columns = grid.ToColumns(grid.Read(tracks), oldestMs);
        Return(buffer);
        return columns;
    }

    private static double[] Rent(int length) => length <= PooledMax ? ArrayPool<double>.Shared.Rent(length) : new double[length];

    private static void Return(double[] buffer)
    {
        if (buffer.Length <= PooledMax) ArrayPool<double>.Shared.Return(buffer);
    }

    // Returns the keys that have a value.
    private List<string> Read(in AggregatedTracks tracks)
    {
        MeasureLengths(tracks.UntilMs);
        List<string> keys = [];
        foreach (var (track, aggregators) in tracks.All)
        {
            var hasValue = false;
            for (var series = 0; series < KeyedCount; series++) hasValue |= Fill(ValuesOf(keys.Count, series), series, aggregators);
            if (hasValue) keys.Add(track.Key);
            for (var series = KeyedCount; series < layout.Series.Length; series++)
            {
                scratch.Fill(double.NaN);
                if (Fill(scratch, series, aggregators)) Add(scratch, TotalOf(series));
            }
        }

        // Without any key, an idle window would have no place for its zeros.
        if (keys.Count == 0 && Array.Exists(layout.Series, series => series is { IsKeyed: true, IsZeroWhenIdle: true })
            && tracks.All.Select(each => each.Track).Where(track => track.Key.Length > 0).MaxBy(track => track.NewestMs) is { } latest)
            keys.Add(latest.Key);
        return keys;
    }

    private GridColumns ToColumns(List<string> keys, long oldestMs)
    {
        var observedFrom = (int)Math.Clamp(periods.IndexOf(oldestMs) - periods.First, 0, count);
        var byKey = new GridColumn[KeyedCount];
        var single = new GridColumn?[layout.Series.Length - KeyedCount];
        for (var series = 0; series < layout.Series.Length; series++)
        {
            var isZeroWhenIdle = layout.Series[series].IsZeroWhenIdle;
            var zeroFrom = isZeroWhenIdle ? observedFrom : count;
            if (series < KeyedCount)
                byKey[series] = Interleave(keyed[Math.Min(keyed.Length, series * count)..], keys.Count, zeroFrom);
            else if (isZeroWhenIdle || TotalOf(series).ContainsAnyExcept(double.NaN))
                single[series - KeyedCount] = Interleave(TotalOf(series), 1, zeroFrom);
        }

        return new GridColumns
        {
            Axis = periods.Axis, EndLocalMs = (periods.First + count - 1) * periods.Axis.PeriodMs,
            OldestRowMs = periods.First * periods.Axis.PeriodMs,
            Count = count, AlignNewest = false, WithT = false, RowTimes = null,
            Keys = [.. keys.Select(JsonBuilder.Quote)], Keyed = byKey, Single = single,
        };
    }

    private Span<double> ValuesOf(int key, int series) => keyed.Slice(((key * KeyedCount) + series) * count, count);

    private Span<double> TotalOf(int series) => totals.Slice((series - KeyedCount) * count, count);

    // A running period has only its elapsed time. In its first second, that is too short to divide by.
    private void MeasureLengths(long untilMs)
    {
        var startMs = periods.StartOf(periods.First);
        for (var index = 0; index < count; index++)
        {
            var endMs = periods.StartOf(periods.First + index + 1);
            var elapsedMs = untilMs - startMs;
            lengths[index] = elapsedMs >= endMs - startMs ? endMs - startMs : elapsedMs >= 1_000 ? elapsedMs : double.NaN;
            startMs = endMs;
        }
    }

    // Returns false if no period has a value.
    private bool Fill(Span<double> values, int series, Aggregator?[] aggregators)
    {
        var chain = layout.Series[series].Aggregations;
        if (aggregators[chain[0]] is null) return false;
        var hasValue = false;
        foreach (var aggregation in chain) hasValue |= aggregators[aggregation]!.FillIn(values, periods.First, lengths);
        return hasValue;
    }

    private static void Add(ReadOnlySpan<double> part, Span<double> total)
    {
        for (var index = 0; index < total.Length; index++)
            if (!double.IsNaN(part[index]))
                total[index] = double.IsNaN(total[index]) ? part[index] : Math.Round(total[index] + part[index], 9) + 0.0;
    }

    /// <param name="first">Starts at the first key's series. The stride between keys is the length of all keyed series.</param>
    private GridColumn Interleave(ReadOnlySpan<double> first, int width, int zeroFromRow)
    {
        var buffer = Rent(count * width);
        for (var column = 0; column < width; column++)
        {
            var series = first.Slice(column * KeyedCount * count, count);
            for (var row = 0; row < count; row++)
                buffer[(row * width) + column] = row >= zeroFromRow && double.IsNaN(series[row]) ? 0 : series[row];
        }

        var interleaved = GridColumn.CopyOf(buffer.AsSpan(0, count * width), width);
        Return(buffer);
        return interleaved;
    }
}
