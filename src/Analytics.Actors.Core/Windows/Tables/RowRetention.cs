using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Google.Protobuf;

namespace Analytics.Actors.Core.Windows.Tables;

/// <summary>Which rows of a table a station keeps: those that its windows show, and spare ones that take the place of deleted rows.</summary>
/// <param name="Count">The newest rows, which are always kept.</param>
/// <param name="SpanMs">Further rows are kept if they are less than this much older than the newest row.</param>
internal readonly record struct RowRetention(int Count, long SpanMs)
{
    public const int Spare = 32, RowsMax = 10_000;

    // A series retracts a sample without its row. The rows only serve the updates that follow an insert closely.
    private const int OfSeries = 4;

    private const int SuppliersMax = 64;

    public static RowRetention Of(WindowContext context)
    {
        var topic = context.Topic;
        var periodMs = topic.PeriodMs ?? 0;
        var correctableMs = context.Spans.Select(span => span.Span!.LengthMs + span.Span.CorrectionMs).DefaultIfEmpty(0).Max();
        return topic switch
        {
            { Grid.IsSampled: true, IdField: null } => new(OfSeries, 0),
            { Grid.IsSampled: true } => new(Spare, topic.Window * periodMs + topic.LatenessMs),
            { Grid: not null } => new(Spare, (topic.Window + Spare) * periodMs),
            { Shape: ShapeKind.Devices } or { Shape: ShapeKind.Aligned, Mode: UpdateMode.Merge } => new(RowsMax, 0),
            _ => new(topic.Window + Spare, correctableMs),
        };
    }

    /// <summary>Returns the rows that can affect the window, in their order. The others are kept for event-time windows.</summary>
    public static IEnumerable<RowState> Shown(TopicConfiguration topic, IList<RowState> rows)
    {
        var count = topic.Window + Spare;
        if (rows.Count <= count || topic.Shape != ShapeKind.Fields || topic.Mode == UpdateMode.Merge) return rows;
        if (topic.TimeField is null) return rows.Skip(rows.Count - count);
        var sinceMs = rows.Select(row => row.TimeMs).OrderDescending().ElementAt(count - 1);
        return rows.Where(row => row.TimeMs >= sinceMs);
    }

    /// <summary>Returns the oldest of more than <paramref name="count"/> rows, but no row that still supplies a field of a merged window.</summary>
    public static RowState? FindDroppable(TopicConfiguration topic, IList<RowState> rows, int count)
    {
        var keepsSuppliers = topic is { Mode: UpdateMode.Merge, Grid: null } && rows.Count <= count + SuppliersMax;
        if (!keepsSuppliers) return topic.TimeField is null ? rows[0] : rows.MinBy(row => row.TimeMs);
        var ordered = topic.TimeField is null ? rows : [.. rows.OrderBy(row => row.TimeMs)];
        return ordered.Take(rows.Count - count).Where((row, index) => row.Items.All(item => IsOverwritten(item, ordered, index))).FirstOrDefault();
    }

    /// <summary>True if the window shows several entries of the same station and device.</summary>
    public static bool KeepsHistory(TopicConfiguration topic) =>
        topic.Window > 1 || topic.Mode == UpdateMode.Second || topic.Shape is ShapeKind.Grid or ShapeKind.Aligned or ShapeKind.Tariff;

    /// <summary>True if the window can be computed again from the rows. Other windows have timers, and retract a row themselves.</summary>
    public static bool IsRebuilt(TopicConfiguration topic) => topic is { Grid: null or { IsSampled: false }, Mode: not UpdateMode.Second };

    private static bool IsOverwritten(ByteString item, IList<RowState> rows, int index)
    {
        for (var field = new ItemFields(item.Span); field.MoveNext();)
        {
            var later = rows.Count - 1;
            while (later > index && !ItemFields.Has(rows[later].Items[^1].Span, field.Name, orNull: false)) later--;
            if (field.HasValue && later == index) return false;
        }

        return true;
    }
}
