using System.Runtime.CompilerServices;
using System.Text;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Json;

namespace Analytics.Actors.Core.Windows.Samples;

/// <summary>One stored value of a sample. Series that read the same field in the same way share a column.</summary>
/// <param name="IsSpanLength">True if the column holds the length of a delta's span in milliseconds, and <paramref name="Path"/> is its
/// end.</param>
internal sealed record SampleColumn(string Signature, string Path, FieldSelection Series, bool IsKeyed, bool IsSpanLength)
{
    public SeriesKind Kind { get; } = Series.Sampling?.Kind ?? SeriesKind.Value;

    /// <summary>The <c>max</c> of a counter limits its rate, so it does not apply to readings.</summary>
    public NumberRules? Numbers { get; } = Series is { Sampling.Kind: SeriesKind.Counter, Numbers: { } rules }
        ? rules with { Max = null } : Series.Numbers;

    public byte[][] States { get; } = [.. (Series.Sampling?.States ?? []).Select(Encoding.UTF8.GetBytes)];
    public byte[]? Default { get; } = Series.Default is null ? null : Encoding.UTF8.GetBytes(Series.Default);
}

/// <summary>One way of turning a column into a value per period.</summary>
/// <param name="LengthColumn">The column with the span length of a delta, or -1.</param>
/// <param name="RateMax">The highest plausible increase of a counter per hour.</param>
internal sealed record Aggregation(string Signature, int Column, int LengthColumn, SeriesSampling Sampling, bool IsKeyed, double RateMax)
{
    public required SampleLayout Layout { get; init; }

    /// <summary>
    /// True for a delta among the row series. Its amounts are stored with the key of their item, and summed over all keys.
    /// </summary>
    public bool IsRowTotal => !IsKeyed && Sampling.Kind == SeriesKind.Delta;
}

/// <summary>A series of the module input. A period takes the value of the first aggregation that has one.</summary>
/// <param name="IsZeroWhenIdle">True for sessions with <c>"fill": "zero"</c>. A period without a session is then a measured 0.</param>
internal sealed record SampledSeries(int[] Aggregations, bool IsKeyed, bool IsZeroWhenIdle);

/// <summary>What a sampled grid reads from items and computes from them. It is compiled once per topic.</summary>
internal sealed class SampleLayout
{
    /// <summary>The item fields with which devices pass a <see cref="SamplePhase"/> and a handover between stations.</summary>
    public const string PhaseField = "_phase", HandoverField = "_handover";

    /// <summary>In a grid that tracks transactions, this register removes the sample with the same time and phase.</summary>
    public const double Withdrawn = -1;

    private static readonly ConditionalWeakTable<TopicConfiguration, SampleLayout> Known = new();
    private readonly List<SampleColumn> columns = [];
    private readonly List<Aggregation> aggregations = [];

    private SampleLayout(TopicConfiguration topic)
    {
        var grid = topic.Grid!;
        Series = [.. grid.KeyedSeries.Select(series => Add(series, true, topic.Fill)), .. grid.RowSeries.Select(series => Add(series, false, topic.Fill))];
        Columns = [.. columns];
        Aggregations = [.. aggregations];
        FirstOfEachColumn = [.. aggregations.Index().DistinctBy(aggregation => aggregation.Item.Column).Select(first => first.Index)];
        HasCounter = columns.Exists(column => column.Kind == SeriesKind.Counter);
        HasState = columns.Exists(column => column.Kind == SeriesKind.State);
        SessionColumns = [.. aggregations.Where(aggregation => SessionSeries.Is(aggregation.Sampling)).Select(aggregation => aggregation.Column)];
        RowSeriesCount = grid.RowSeries.Count;
        TracksTransactions = topic.View is { TracksTransactions: true };
        HoldMs = TracksTransactions ? 1 : aggregations.Max(aggregation => aggregation.Sampling switch
        {
            { Kind: SeriesKind.Counter } or { Kind: SeriesKind.Delta, Until: not null } => 0,
            { Kind: SeriesKind.Gauge } gauge => gauge.MaxGapMs,
            _ => 1,
        });
        CountsGapsAsZero = topic.Fill == FillStrategy.Zero || TracksTransactions;

        string[] keys = grid.Keys is null ? [] : [.. grid.KeyParts, grid.Keys];
        Locator = new FieldLocator([PhaseField, HandoverField, topic.TimeField ?? PhaseField, topic.IdField ?? PhaseField, .. keys,
            .. columns.Select(column => column.Path)]);
        var slots = Locator.Slots;
        PhaseSlot = slots[0];
        HandoverSlot = slots[1];
        TimeSlot = topic.TimeField is null ? -1 : slots[2];
        IdSlot = topic.IdField is null ? -1 : slots[3];
        KeySlots = slots[4..(4 + keys.Length)];
        ColumnSlots = slots[(4 + keys.Length)..];
    }

    public SampleColumn[] Columns { get; }
    public Aggregation[] Aggregations { get; }

    /// <summary>The index of the first aggregation of each column that has any.</summary>
    public int[] FirstOfEachColumn { get; }

    /// <summary>The keyed series, then the row series.</summary>
    public SampledSeries[] Series { get; }

    public bool HasCounter { get; }
    public bool HasState { get; }
    public int RowSeriesCount { get; }
    public bool HasRowSeries => RowSeriesCount > 0;

    /// <summary>The columns with the amounts of a <see cref="SessionSeries"/>.</summary>
    public int[] SessionColumns { get; }

    /// <summary>
    /// How far beyond its end a sample describes time. It is 0 for totals, whose sample on a boundary says nothing about the next period.
    /// </summary>
    public long HoldMs { get; }

    /// <summary>True if the samples have a <see cref="SamplePhase"/>.</summary>
    public bool TracksTransactions { get; }

    /// <summary>True if a mean is taken over the whole period. Otherwise it is taken over the time that samples cover.</summary>
    public bool CountsGapsAsZero { get; }

    public FieldLocator Locator { get; }
    public int PhaseSlot { get; }
    public int HandoverSlot { get; }
    public int TimeSlot { get; }
    public int IdSlot { get; }

    /// <summary>The slots of the key's prefixes, followed by the slot of the key.</summary>
    public int[] KeySlots { get; }
    public int[] ColumnSlots { get; }

    public static SampleLayout For(TopicConfiguration topic) => Known.GetValue(topic, static topic => new SampleLayout(topic));

    /// <summary>True if all values that a sample has belong to deltas.</summary>
    public bool HasOnlyAmounts(ReadOnlySpan<double> values)
    {
        for (var column = 0; column < values.Length; column++)
            if (Columns[column].Kind != SeriesKind.Delta && !double.IsNaN(values[column])) return false;
        return true;
    }

    private SampledSeries Add(FieldSelection first, bool isKeyed, FillStrategy fill)
    {
        List<int> chain = [];
        for (var series = first; series is not null; series = series.Sampling?.Fallback)
        {
            var sampling = series.Sampling ?? SeriesSampling.None;
            var signature = FormattableString.Invariant(
                $"{isKeyed} {series.Source} {sampling.Kind} {series.Numbers?.Scale ?? 1} {string.Join('|', sampling.States)}");
            var column = ColumnOf(new SampleColumn(signature, series.Source, series, isKeyed, false));
            var length = sampling.Until is { } until
                ? ColumnOf(new SampleColumn($"{isKeyed} {until} length", until, series, isKeyed, true)) : -1;
            var rateMax = series.Numbers?.Max ?? double.MaxValue;
            var added = new Aggregation($"{signature} {sampling.Aggregate} {sampling.Until}", column, length, sampling, isKeyed, rateMax)
            {
                Layout = this,
            };
            var index = aggregations.FindIndex(known => known.Signature == added.Signature && known.Sampling.MaxGapMs == sampling.MaxGapMs
                && known.RateMax == added.RateMax);
            if (index < 0) aggregations.Add(added);
            chain.Add(index < 0 ? aggregations.Count - 1 : index);
        }

        return new SampledSeries([.. chain], isKeyed, fill == FillStrategy.Zero && SessionSeries.Is(first.Sampling));
    }

    private int ColumnOf(SampleColumn column)
    {
        var index = columns.FindIndex(known => known.Signature == column.Signature
            && (column.IsSpanLength
                || (known.Numbers?.ToString() == column.Numbers?.ToString() && known.Series.Default == column.Series.Default)));
        if (index < 0) columns.Add(column);
        return index < 0 ? columns.Count - 1 : index;
    }
}
