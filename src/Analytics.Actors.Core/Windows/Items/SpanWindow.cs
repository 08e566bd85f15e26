using System.Runtime.CompilerServices;
using System.Text.Json;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows.Tables;
using Analytics.Actors.Core.Windows.Validation;
using Google.Protobuf;

namespace Analytics.Actors.Core.Windows.Items;

/// <summary>
/// Collects the entries of one topic into spans, the tumbling event-time windows for which a module is called. Each station has its own
/// watermark, which is the time of its newest entry and advances with processing time while the station is idle. Spans therefore close
/// correctly for a station that lags and for history that is read again.
/// </summary>
/// <remarks>A span never reopens after its module call. A late entry causes a correction, or is rejected if it is too late for that. Spans never overlap, and
/// all topics of the module use the same spans. A span keeps its original length when the configured length changes.</remarks>
internal sealed class SpanWindow : TopicWindow
{
    /// <summary>How long a late entry waits for further late entries, in milliseconds, so that one correction covers them all.</summary>
    public const long CorrectionGatherMs = 1_000;

    // The state of a station without spans is dropped after this much inactivity.
    private const long IdleRetentionMs = 24 * 3_600_000;

    private readonly SpanRows spans = new();

    // The open spans, oldest first, and the closed ones with a pending correction. There is usually only one open span.
    private readonly List<SpanBucket> open = [];
    private SmallList<SpanBucket> corrected;
    private long newestMs = long.MinValue, arrivedMs, closedUntilMs = long.MinValue;
    private long skippedMs;

    // Closed spans before this time have been evicted, so they cannot be distinguished from spans without entries.
    private long keptFromMs = long.MinValue;

    public SpanWindow(WindowContext context) : base(context)
    {
    }

    private SpanConfiguration Configuration => Topic.Span!;

    public override bool IsEmpty => newestMs == long.MinValue;

    public override long? NewestTimeMs => IsEmpty ? null : newestMs;

    public override long SizeBytes => spans.All.Sum(static span => span.SizeBytes);

    /// <summary>The oldest span that the module has not been called for.</summary>
    public (long StartMs, long EndMs)? Oldest => open is [var span, ..] ? (span.StartMs, span.EndMs) : null;

    /// <summary>The span with the earliest pending correction, and the due time of that correction.</summary>
    public DueSpan? Correction => corrected is [var span, ..] ? new DueSpan(span.StartMs, span.EndMs, span.CorrectionDueMs!.Value) : null;

    /// <summary>
    /// Returns when the watermark reaches this time if no entry arrives, or <see cref="long.MinValue"/> if an entry has reached it.
    /// </summary>
    /// <param name="leastDelayMs">
    /// The lowest <see cref="DelayMs"/> of the module's topics. Once one of them is live again, a topic that has been silent since a backlog must not
    /// hold the spans back for the length of that backlog's gap.
    /// </param>
    public long ReachesAtMs(long timeMs, long leastDelayMs) =>
        timeMs <= newestMs ? long.MinValue : timeMs + WindowTimer.IdleDelayMs + Math.Max(DelayMs - skippedMs, leastDelayMs);

    /// <summary>How long after its event time the newest entry arrived.</summary>
    public long DelayMs => arrivedMs - newestMs;

    /// <summary>True if the span has an entry that is not from a warm record. The module is called only for such spans.</summary>
    public bool HasLiveEntries(long startMs) => Find(startMs) is { IsWarm: false } span && span.StartMs == startMs;

    /// <summary>Closes a span. Returns its entries and the number of the call, or null if the span has no entries in this topic.</summary>
    public (TopicWindow Entries, int Revision)? Take(long startMs, long endMs, long nowMs, bool isCalled = true)
    {
        closedUntilMs = Math.Max(closedUntilMs, endMs);
        if (Find(startMs) is not { } span || span.StartMs != startMs) return null;
        open.Remove(span);
        corrected.Remove(span);
        span.ClosedMs ??= nowMs;
        span.CorrectionDueMs = null;
        if (isCalled) span.Revision++;
        var entries = EntriesOf(span);
        span.Pack();
        spans.MarkChanged(span.Row);
        MarkChanged();
        return (entries, span.Revision);
    }

    public override WindowChange Apply(ReadOnlySpan<ReadOnlyMemory<byte>> items, long recordTimeMs, long nowMs) =>
        ReceiveCore(new WindowEvent(items, recordTimeMs), nowMs);

    /// <summary>
    /// Rejects only late entries, because the topic's own window reports invalid items. The triggers come from <see cref="SpanSet"/>.
    /// </summary>
    protected override WindowChange ReceiveCore(in WindowEvent input, long nowMs)
    {
        var items = input.Items;
        List<RejectedItem>? rejected = null;
        var changed = false;
        var entries = Context.SpanEntries;
        Context.Times.Begin(input.TimestampMs, nowMs);
        for (var i = 0; i < items.Length; i++)
        {
            Rejection? reason;
            try
            {
                changed |= AddItem(input, i, nowMs, out reason);
            }
            catch (Exception cause)
            {
                reason = RecordFault.Of(
                    $"add the item to the event-time window of module {PipelineRules.ParseSpanName(Topic.Name).Module}", cause);
            }

            if (reason is { } why) (rejected ??= []).Add(new RejectedItem(i, why, items[i]));
        }

        // Discard the warnings, because the topic's own window has already reported them.
        if (Context.Times.HasWarnings) Context.Times.TakeWarnings();
        if (entries.Times.HasWarnings) entries.Times.TakeWarnings();
        if (changed) MarkChanged();
        return new WindowChange(changed, rejected ?? (IReadOnlyList<RejectedItem>)[]);
    }

    private bool AddItem(in WindowEvent input, int index, long nowMs, out Rejection? reason)
    {
        var item = input.Items.Slice(index, 1);
        reason = null;
        if (TimeOf(item[0].Span) is not { } timeMs) return false;
        var span = Find(timeMs);
        var isNew = span is null;
        span ??= Open(timeMs, input.Siblings);
        if (span is null)
        {
            if (!input.IsWarm) reason = TooLate(timeMs);
            return false;
        }

        try
        {
            // History corrects no result. The topic's own window has the entry.
            if (input.IsWarm && span.ClosedMs is not null) return false;
            var entries = EntriesOf(span);
            Context.SpanEntries.Times.ResolvedMs = timeMs;
            if (!entries.Apply(item, input.TimestampMs, nowMs).Changed) return false;
            span.IsWarm = input.IsWarm && (isNew || span.IsWarm);
            isNew = false;
        }
        finally
        {
            // No module is called for a window whose only entry cannot be used.
            if (isNew) Drop(span);
        }

        MarkChanged(span, nowMs);

        if (timeMs > newestMs)
        {
            newestMs = timeMs;
            arrivedMs = nowMs;
            skippedMs = 0;
        }

        return true;
    }

    // A closed span gets a correction.
    internal override bool TryRetract(ReadOnlyMemory<byte> item, long recordMs, long nowMs)
    {
        Context.Times.Begin(recordMs, nowMs);
        var entryMs = TimeOf(item.Span);
        Context.Times.TakeWarnings();
        if (entryMs is not { } timeMs || Find(timeMs) is not { } span) return true;
        var entries = EntriesOf(span);
        Context.SpanEntries.Times.ResolvedMs = timeMs;
        if (StoredItems.FormOf(Context.SpanEntries, item, recordMs, nowMs) is not { } stored) return true;
        if (Without(entries, stored) is not { } others) return false;
        span.Replace(others);
        if (others.IsEmpty && span.ClosedMs is null) Drop(span);
        else MarkChanged(span, nowMs);
        MarkChanged();
        return true;
    }

    private static TopicWindow? Without(TopicWindow entries, ByteString item)
    {
        // A list can be long, so it is not copied.
        if (entries is AppendWindow list) return list.TryRemove(item.Span) ? list : null;
        return StoredItems.Without(entries, entry => entry == item);
    }

    private void MarkChanged(SpanBucket span, long nowMs)
    {
        spans.MarkChanged(span.Row);
        if (span is not { ClosedMs: not null, CorrectionDueMs: null }) return;
        span.CorrectionDueMs = nowMs + CorrectionGatherMs;
        corrected.Add(span);
    }

    internal override void LimitTimers(long nowMs)
    {
        arrivedMs = Math.Min(arrivedMs, nowMs);
        foreach (var span in corrected) span.CorrectionDueMs = Math.Min(span.CorrectionDueMs!.Value, nowMs + CorrectionGatherMs);
    }

    internal override void Skip(BacklogGap gap)
    {
        skippedMs += gap.Skip(arrivedMs) - arrivedMs;
        arrivedMs = gap.Skip(arrivedMs);
    }

    public override bool Expire(long nowMs) => Expire(nowMs, default);

    /// <summary>Drops the spans whose correction period has ended. Resets the state of a station that has been idle for a day.</summary>
    /// <param name="siblings">The station's windows. A correction in any topic of the module needs the span's entries of all topics.</param>
    public override bool Expire(long nowMs, NamedItems<TopicWindow> siblings)
    {
        var dropped = 0;
        while (dropped < spans.All.Count && IsFinal(spans.All[dropped], nowMs, siblings)) dropped++;
        if (dropped > 0)
        {
            keptFromMs = Math.Max(keptFromMs, spans.All[dropped - 1].EndMs);
            spans.EvictOldest(dropped);
        }

        var isForgotten = !IsEmpty && spans.All.Count == 0 && nowMs - arrivedMs > IdleRetentionMs + Configuration.LengthMs;
        if (isForgotten)
        {
            newestMs = long.MinValue;
            closedUntilMs = long.MinValue;
            keptFromMs = long.MinValue;
        }

        if (dropped == 0 && !isForgotten) return false;
        MarkChanged();
        return true;
    }

    public override SmallList<(int Number, byte[]? State)> TakeChangedRows()
    {
        SmallList<(int, byte[]?)> rows = default;
        if (!Configuration.HasOneRow) spans.Spill();
        for (var row = SpanRows.Count - 1; row > 0; row--)
        {
            if (!spans.HasChanged(row)) continue;
            var stored = spans.SpansOf(row);
            Write(stored, Context.Writer);
            rows.Add((row, stored.Count == 0 ? null : Context.Writer.Take()));
        }

        if (!IsEmpty) Save(spans.SpansOf(0), Context.Writer);
        rows.Add((0, IsEmpty ? null : Context.Writer.Take()));
        spans.MarkSaved();
        return rows;
    }

    private protected override void Save(StateWriter state) => Save([.. spans.All], state);

    private static void Write(List<SpanBucket> stored, StateWriter state)
    {
        var entries = stored.ConvertAll(static span => span.SaveEntries());
        for (var index = stored.Count - 1; index >= 0; index--) stored[index].Write(entries[index], state);
    }

    private void Save(List<SpanBucket> stored, StateWriter state)
    {
        Write(stored, state);
        state.Number(SpansState.SkippedMsFieldNumber, skippedMs);
        if (keptFromMs != long.MinValue) state.OptionalNumber(SpansState.KeptFromMsFieldNumber, keptFromMs);
        if (closedUntilMs != long.MinValue) state.OptionalNumber(SpansState.OverUntilMsFieldNumber, closedUntilMs);
        state.Number(SpansState.ArrivedMsFieldNumber, arrivedMs);
        state.OptionalNumber(SpansState.NewestMsFieldNumber, newestMs);
        state.Close(WindowState.SpansFieldNumber, 0);
    }

    /// <param name="extraRow">Returns the row with a number above 0, or null.</param>
    internal void Restore(SpansState state, Func<int, byte[]?>? extraRow)
    {
        newestMs = state.NewestMs;
        arrivedMs = state.ArrivedMs;
        skippedMs = state.SkippedMs;
        if (state.HasOverUntilMs) closedUntilMs = state.OverUntilMs;
        else if (state.HasOverBeforeMs) closedUntilMs = EndOf(state.OverBeforeMs - 1);
        keptFromMs = state.HasKeptFromMs ? state.KeptFromMs : state.HasOverBeforeMs ? closedUntilMs : long.MinValue;
        for (var row = SpanRows.Count - 1; row > 0; row--)
        {
            if (extraRow?.Invoke(row) is not { } bytes) continue;
            var stored = SpansState.Parser.ParseFrom(bytes).Spans;
            foreach (var saved in stored.Where(saved => saved.EndMs > keptFromMs)) Restore(saved, row);
        }

        foreach (var saved in state.Spans) Restore(saved, row: 0);
        foreach (var span in spans.All.Where(static span => span.CorrectionDueMs is not null).OrderBy(static span => span.CorrectionDueMs)) corrected.Add(span);
        spans.MarkSaved();
        MarkChanged();
    }

    protected override InputFragment? ShapeCore() => null;

    private long EndOf(long startMs) => Context.Times.Clock.EndOfPeriod(startMs, Configuration.LengthMs);

    private void Restore(SpanState saved, int row)
    {
        var span = new SpanBucket(saved.StartMs, saved.EndMs > 0 ? saved.EndMs : EndOf(saved.StartMs), saved.Window.ToByteArray())
        {
            ClosedMs = saved.OverMs > 0 ? saved.OverMs : null,
            CorrectionDueMs = saved.CorrectionDueMs > 0 ? saved.CorrectionDueMs : null,
            Revision = saved.Revision,
            IsWarm = saved.Warm,
        };
        spans.Restore(span, row);
        if (span.ClosedMs is null) open.Add(span);
    }

    private bool IsFinal(SpanBucket span, long nowMs, NamedItems<TopicWindow> siblings) =>
        span.ClosedMs + Configuration.CorrectionMs < nowMs && !AwaitsCorrection(span, siblings);

    private bool AwaitsCorrection(SpanBucket span, NamedItems<TopicWindow> siblings) => span.CorrectionDueMs is not null
        || Topic.SpanSiblings.Any(name => siblings.TryGetValue(name, out var other) && ((SpanWindow)other).Find(span.StartMs)?.CorrectionDueMs is not null);

    private SpanBucket? Find(long timeMs) => spans.Find(timeMs);

    private TopicWindow EntriesOf(SpanBucket span)
    {
        Context.SpanEntries.Times.Clock = Context.Times.Clock;
        return span.Unpack(Context.SpanEntries);
    }

    // Opens the span for a time, with the bounds that the module's other topics use, or else with the part of the period that adjacent
    // spans leave free. Returns null if the span has closed and cannot be corrected.
    private SpanBucket? Open(long timeMs, NamedItems<TopicWindow> siblings)
    {
        var startMs = Context.Times.Clock.StartOfPeriod(timeMs, Configuration.LengthMs);
        var endMs = EndOf(startMs);
        var (untilMs, fromMs) = (closedUntilMs, keptFromMs);
        SpanBucket? nextClosed = null;
        for (var topic = -1; topic < Topic.SpanSiblings.Count; topic++)
        {
            TopicWindow? sibling = this;
            if (topic >= 0 && !siblings.TryGetValue(Topic.SpanSiblings[topic], out sibling)) continue;
            var window = (SpanWindow)sibling;
            (untilMs, fromMs) = (Math.Max(untilMs, window.closedUntilMs), Math.Max(fromMs, window.keptFromMs));
            if (window.Find(timeMs) is { } same) return Add(same.StartMs, same.EndMs, same.ClosedMs);
            var index = window.spans.IndexAfter(timeMs);
            if (index > 0) startMs = Math.Max(startMs, window.spans.All[index - 1].EndMs);
            if (index == window.spans.All.Count) continue;
            var next = window.spans.All[index];
            endMs = Math.Min(endMs, next.StartMs);
            if (next.ClosedMs is not null && !(nextClosed?.StartMs <= next.StartMs)) nextClosed = next;
        }

        if (timeMs >= untilMs) return Add(Math.Max(startMs, untilMs), endMs);
        // The span had no entries when it closed. It closed no later than the next closed span, so it takes that span's closing time.
        return nextClosed is null || timeMs < fromMs
            ? null : Add(Math.Max(startMs, fromMs), Math.Min(endMs, untilMs), nextClosed.ClosedMs);
    }

    private SpanBucket Add(long startMs, long endMs, long? closedMs = null)
    {
        var span = new SpanBucket(startMs, endMs, []) { ClosedMs = closedMs };
        spans.Insert(span);
        if (closedMs is not null) return span;
        var place = open.Count;
        while (place > 0 && open[place - 1].StartMs > startMs) place--;
        open.Insert(place, span);
        return span;
    }

    private void Drop(SpanBucket span)
    {
        spans.Remove(span);
        open.Remove(span);
    }

    // Returns null if the item's time cannot be parsed.
    [SkipLocalsInit]
    private long? TimeOf(ReadOnlySpan<byte> item)
    {
        if (Plan.TimeSlot < 0) return Context.Times.SpanMs(null);
        var found = JsonSlice.Buffer(stackalloc JsonSlice[64], Plan.Locator.SlotCount);
        if (ItemValidator.Kind(item) != JsonTokenType.StartObject || !Context.TryLocate(item, found)) return null;
        if (ItemValidator.ReadTime(item, found[Plan.TimeSlot], out var time) is not null) return null;
        return time is { IsUtc: false } && Topic.LacksTimeZone ? null : Context.Times.SpanMs(time);
    }

    private Rejection TooLate(long timeMs) => new(
        "late-entry",
        $"The entry with event time {RecordTimestamp.Format(timeMs)} arrived more than {DurationText.Of(Configuration.CorrectionMs)} after module "
        + $"\"{PipelineRules.ParseSpanName(Topic.Name).Module}\" was called for its window. "
        + $"To accept such entries, increase \"late\": {{ \"correct\": ... }}.");
}
