using System.Runtime.CompilerServices;
using System.Text.Json;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows.Grids;
using Analytics.Actors.Core.Windows.Items;
using Analytics.Actors.Core.Windows.Samples;
using Analytics.Actors.Core.Windows.Tables;
using Analytics.Actors.Core.Windows.Validation;
using Analytics.Actors.Core.Windows.Values;

namespace Analytics.Actors.Core.Windows;

/// <summary>The configuration, buffers and helpers that the windows of one topic share across all stations of a shard.</summary>
internal sealed class WindowContext(
    TopicConfiguration topic, LocalClock clock, long aheadMaxMs, ItemPool pool, StateWriter writer, GroupClock? groupClock = null)
{
    private GridRows? rows;
    private PeriodAxis? axis;
    private WindowContext? spanEntries;
    private byte[] projected = [];
    private double[]? largest;
    private OverwriteWarning? overwrites;
    private SampleReader? samples;

    public TopicConfiguration Topic => topic;
    public WindowPlan Plan { get; } = WindowPlan.For(topic);

    /// <summary>The validator for the times of the items that are being applied.</summary>
    public EventTimeValidator Times { get; } = new(clock, topic.TtlMs, aheadMaxMs, groupClock);

    /// <summary>The topic's time zone.</summary>
    public LocalClock Clock => clock;

    /// <summary>The clock that supplies the current time to the topic's windows.</summary>
    public GroupClock GroupClock { get; } = groupClock ?? new(0);

    /// <summary>The axis of a grid's periods, in the time zone of the current station event.</summary>
    public PeriodAxis Axis =>
        axis is not null && axis.Clock.Equals(Times.Clock) ? axis : axis = new PeriodAxis(Times.Clock, GridColumns.PeriodOf(topic));

    public ItemPool Pool => pool;

    /// <summary>The configurations of the event-time windows that collect the topic's entries.</summary>
    public TopicConfiguration[] Spans { get; init; } = [];

    /// <summary>The context for the entries within one span. It applies only to the context of an event-time window.</summary>
    public WindowContext SpanEntries =>
        spanEntries ??= new WindowContext(OfSpan(topic), clock, aheadMaxMs, pool, Writer, groupClock) { Cursor = Cursor };

    /// <summary>For a table, the rows that a station keeps.</summary>
    public RowRetention Retention => retention ??= RowRetention.Of(this);

    /// <summary>The modules that a record of the topic triggers, directly or through the outputs of other modules.</summary>
    public ExecutionPlan ExecutionPlan { get; init; } = ExecutionPlan.None;

    /// <summary>True if each item of the topic is an event that a module must see. Such an item is rejected if the window cannot show it.</summary>
    public bool NeedsEveryItem => Topic is { Mode: UpdateMode.Append, Shape: ShapeKind.Fields or ShapeKind.Flat, Scope: TopicScope.Station, View: null }
        && Topic is { OutputOf: null, IsSpanContent: false } && Spans.Length == 0 && !ExecutionPlan.IsEmpty;

    /// <inheritdoc cref="PipelineConfiguration.PrecedesUpgrade"/>
    public bool PrecedesUpgrade { get; init; }

    /// <summary>The writer that serializes window state.</summary>
    public StateWriter Writer { get; } = writer;

    /// <summary>The row buffer for applying a station event to a grid. The caller must clear it after use.</summary>
    public GridRows Rows => rows ??= new GridRows(Plan);

    /// <summary>
    /// The largest value of each grid series across all stations since the shard started on this node. Values that suggest another unit are
    /// excluded.
    /// </summary>
    public double[] Largest => largest ??= new double[Plan.Series.Length + Plan.RowSeries.Length];

    /// <summary>
    /// The cached advice for duplicate keys (index 0) and for repeated row times (index 1). See <see cref="GridAdvice"/>.
    /// </summary>
    public string?[] KeysAdvice { get; } = new string?[2];

    /// <summary>
    /// The values of <see cref="GridWindow.MissingSeries"/> that have been reported since the shard started on this node.
    /// </summary>
    public HashSet<string> ReportedMissing { get; } = [];

    /// <summary>The record that the shard is processing.</summary>
    public RecordCursor Cursor { get; init; } = new();

    /// <summary>Merges the partial updates of a topic in mode <c>merge</c>.</summary>
    public UpdateGroup Updates => field ??= new UpdateGroup(this);

    /// <summary>Detects records that erase data which mode <c>merge</c> would keep.</summary>
    public OverwriteWarning Overwrites => overwrites ??= new OverwriteWarning(this);

    /// <summary>What the device protocol shares between the windows of its devices.</summary>
    public object? ProtocolBuffers { get; set; }

    /// <summary>Reads the items of a sampled grid.</summary>
    public SampleReader Samples => samples ??= new SampleReader(topic, Times);

    /// <summary>The fast-path reader that parsed the current item, if the item is a whole record.</summary>
    public FastItemReader? FastReader { get; set; }

    /// <summary>Sets <see cref="FastReader"/> for a span window and for the windows of its spans.</summary>
    public void ShareFastReader(FastItemReader? reader) => FastReader = SpanEntries.FastReader = reader;

    /// <summary>Locates the plan's fields in an item. Returns false if the item is not an object.</summary>
    public bool TryLocate(ReadOnlySpan<byte> item, Span<JsonSlice> found) =>
        FastReader?.TryLocate(item, found) == true || Plan.Locator.TryLocate(item, found);

    // A span keeps all of its entries, regardless of the size of the topic's own window.
    private static TopicConfiguration OfSpan(TopicConfiguration topic) => topic with
    {
        Name = PipelineRules.ParseSpanName(topic.Name).Topic,
        Span = null, IsSpanContent = true, Pad = false, Window = EntriesOfSpanMax,
        Mode = topic.Shape == ShapeKind.Devices ? UpdateMode.Device : UpdateMode.Append,
    };

    private RowRetention? retention;

    private const int EntriesOfSpanMax = 1_000_000;

    /// <summary>Checks that the values have their declared types. A number that is out of range causes a warning.</summary>
    public Rejection? CheckFields(ReadOnlySpan<byte> item, ReadOnlySpan<JsonSlice> found)
    {
        if (!Plan.ChecksFields) return null;
        if (Plan.CheckFields(item, found) is { } wrong) return wrong;
        foreach (var field in Plan.Fields)
        {
            if (field.Numbers is not { } rules || found[field.Slot].Kind != JsonTokenType.Number) continue;
            rules.Apply(JsonText.ReadNumber(found[field.Slot].Of(item), out _), out var isBeyond);
            if (isBeyond) Times.Warn().OutOfRange++;
        }

        return null;
    }

    /// <summary>
    /// Returns the item with only the selected fields, if the shape allows that. This saves memory, because an event-time window holds many
    /// entries until it closes. The result is valid until the next call.
    /// </summary>
    [SkipLocalsInit]
    public ReadOnlySpan<byte> Project(ReadOnlySpan<byte> item)
    {
        if (Plan.ProjectedFields.Length == 0) return item;
        var found = JsonSlice.Buffer(stackalloc JsonSlice[64], Plan.Locator.SlotCount);
        if (!TryLocate(item, found)) return item;
        var maxLength = item.Length + 2;
        foreach (var (name, _) in Plan.ProjectedFields) maxLength += name.Length + 2;
        if (projected.Length < maxLength) projected = new byte[maxLength * 2];
        var length = 0;
        foreach (var (name, slot) in Plan.ProjectedFields)
        {
            if (!found[slot].IsPresent) continue;
            projected[length] = length == 0 ? (byte)'{' : (byte)',';
            length++;
            name.CopyTo(projected, length);
            length += name.Length;
            projected[length++] = (byte)':';
            var value = found[slot].Of(item);
            value.CopyTo(projected.AsSpan(length));
            length += value.Length;
        }

        if (length == 0) return "{}"u8;
        projected[length++] = (byte)'}';
        return projected.AsSpan(0, length);
    }

    /// <summary>The field name of a fragment that consists of a single field.</summary>
    public string[] FieldNames { get; } = topic.ShapeField is null ? [] : [topic.ShapeField];
}

/// <summary>Creates and caches the window context of each topic on first use. Not thread-safe.</summary>
/// <param name="planOf">Returns the execution plan for the records of a topic. If null, records trigger no modules.</param>
internal sealed class WindowContexts(
    LocalClock timeZone, long aheadMaxMs, Func<TopicConfiguration, ExecutionPlan>? planOf = null,
    IReadOnlyDictionary<string, TopicConfiguration>? spans = null, GroupClocks? clocks = null)
{
    private readonly Dictionary<TopicConfiguration, WindowContext> contexts = new(ReferenceEqualityComparer.Instance);
    private readonly ItemPool pool = new();

    /// <inheritdoc cref="PipelineConfiguration.PrecedesUpgrade"/>
    public bool PrecedesUpgrade { get; init; }

    /// <summary>Serializes the shard's rows, one at a time.</summary>
    public StateWriter Writer { get; } = new();

    /// <summary>The record that the shard is processing.</summary>
    public RecordCursor Cursor { get; } = new();

    public WindowContext Of(TopicConfiguration topic)
    {
        if (contexts.TryGetValue(topic, out var context)) return context;
        contexts.Add(topic, context = new WindowContext(topic, topic.TimeZone ?? timeZone, topic.AheadMaxMs ?? aheadMaxMs, pool, Writer, clocks?.Of(topic))
        {
            Cursor = Cursor,
            PrecedesUpgrade = PrecedesUpgrade,
            ExecutionPlan = planOf?.Invoke(topic) ?? ExecutionPlan.None,
            Spans = spans?.Values.Where(span => PipelineRules.ParseSpanName(span.Name).Topic == topic.Name).ToArray() ?? [],
        });
        return context;
    }
}
