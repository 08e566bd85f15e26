using System.Runtime.CompilerServices;
using System.Text.Json;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows.Validation;

namespace Analytics.Actors.Core.Windows.Items;

/// <summary>
/// Collects the entries of one topic into spans, the tumbling event-time windows for which a module is called. Each station has its own
/// watermark, which is the time of its newest entry and advances with processing time while the station is idle. Spans therefore close
/// correctly for a station that lags and for history that is read again.
/// </summary>
/// <remarks>A span never reopens after its module call. A late entry is either kept for a correction or rejected. Spans never overlap, and
/// all topics of the module use the same spans. A span keeps its original length when the configured length changes.</remarks>
internal sealed class SpanWindow : TopicWindow
{
    /// <summary>How long a late entry waits for further late entries, in milliseconds, so that one correction covers them all.</summary>
    public const long CorrectionGatherMs = 1_000;

    // The state of a station without spans is dropped after this much inactivity.
    private const long IdleRetentionMs = 24 * 3_600_000;

    // Sorted by start time. There is usually only one span.
    private readonly List<Bucket> spans = [];
    private long newestMs = long.MinValue, arrivedMs, closedUntilMs = long.MinValue;
    private long skippedMs;

    // Closed spans before this time have been evicted, so they cannot be distinguished from spans without entries.
    private long keptFromMs = long.MinValue;

    // The end of the oldest open span, and the due time of the first correction. Both are cached because every record reads them.
    private long oldestEndMs = long.MaxValue, correctionDueMs = long.MaxValue;

    public SpanWindow(WindowContext context) : base(context)
    {
    }

    private SpanConfiguration Configuration => Topic.Span!;

    public override bool IsEmpty => newestMs == long.MinValue;

    public override long? NewestTimeMs => IsEmpty ? null : newestMs;

    public override long SizeBytes => spans.Sum(span => span.Entries.SizeBytes);

    /// <summary>The oldest span that the module has not been called for.</summary>
    public (long StartMs, long EndMs)? Oldest =>
        oldestEndMs < long.MaxValue && spans.Find(static span => span.ClosedMs is null) is { } span ? (span.StartMs, span.EndMs) : null;

    /// <summary>The span with the earliest pending correction, and the due time of that correction.</summary>
    public DueSpan? Correction =>
        correctionDueMs < long.MaxValue && spans.Find(span => span.CorrectionDueMs == correctionDueMs) is { } span
        ? new DueSpan(span.StartMs, span.EndMs, correctionDueMs)
        : null;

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
        span.ClosedMs ??= nowMs;
        span.CorrectionDueMs = null;
        span.Revision = span.Revision + (isCalled ? 1 : 0);
        if (Configuration.CorrectionMs is null) Evict(span);
        FindNext();
        MarkChanged();
        return (span.Entries, span.Revision);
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

        var times = Context.SpanEntries.Times;
        times.Clock = Context.Times.Clock;
        times.ResolvedMs = timeMs;
        try
        {
            // History corrects no result. The topic's own window has the entry.
            if ((input.IsWarm && span.ClosedMs is not null) || !span.Entries.Apply(item, input.TimestampMs, nowMs).Changed) return false;
            span.IsWarm = input.IsWarm && (isNew || span.IsWarm);
            isNew = false;
        }
        finally
        {
            // No module is called for a window whose only entry cannot be used.
            if (isNew) Drop(span);
        }

        if (span.ClosedMs is not null) correctionDueMs = Math.Min(correctionDueMs, span.CorrectionDueMs ??= nowMs + CorrectionGatherMs);
        if (timeMs > newestMs)
        {
            newestMs = timeMs;
            arrivedMs = nowMs;
            skippedMs = 0;
        }

        return true;
    }

    internal override void LimitTimers(long nowMs)
    {
        arrivedMs = Math.Min(arrivedMs, nowMs);
        foreach (var span in spans)
            if (span.CorrectionDueMs > nowMs + CorrectionGatherMs) span.CorrectionDueMs = nowMs + CorrectionGatherMs;
        FindNext();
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
        var dropped = spans.FindAll(span => span.ClosedMs + (Configuration.CorrectionMs ?? 0) < nowMs && !AwaitsCorrection(span, siblings));
        foreach (var span in dropped) Evict(span);
        var isForgotten = !IsEmpty && spans.Count == 0 && nowMs - arrivedMs > IdleRetentionMs + Configuration.LengthMs;
        if (isForgotten)
        {
            newestMs = long.MinValue;
            closedUntilMs = long.MinValue;
            keptFromMs = long.MinValue;
        }

        if (dropped.Count == 0 && !isForgotten) return false;
        MarkChanged();
        return true;
    }

    private protected override void Save(StateWriter state)
    {
        // Save the spans' windows first, because they use the same writer.
        var saved = spans.ConvertAll(static span => span.Entries.Save());
        for (var index = spans.Count - 1; index >= 0; index--)
        {
            var mark = state.Length;
            var span = spans[index];
            state.Number(SpanState.WarmFieldNumber, span.IsWarm ? 1 : 0);
            state.Number(SpanState.EndMsFieldNumber, span.EndMs);
            state.Bytes(SpanState.WindowFieldNumber, saved[index]);
            state.Number(SpanState.RevisionFieldNumber, span.Revision);
            state.Number(SpanState.CorrectionDueMsFieldNumber, span.CorrectionDueMs ?? 0);
            state.Number(SpanState.OverMsFieldNumber, span.ClosedMs ?? 0);
            state.OptionalNumber(SpanState.StartMsFieldNumber, span.StartMs);
            state.Close(SpansState.SpansFieldNumber, mark);
        }

        state.Number(SpansState.SkippedMsFieldNumber, skippedMs);
        if (keptFromMs != long.MinValue) state.OptionalNumber(SpansState.KeptFromMsFieldNumber, keptFromMs);
        if (closedUntilMs != long.MinValue) state.OptionalNumber(SpansState.OverUntilMsFieldNumber, closedUntilMs);
        state.Number(SpansState.ArrivedMsFieldNumber, arrivedMs);
        state.OptionalNumber(SpansState.NewestMsFieldNumber, newestMs);
        state.Close(WindowState.SpansFieldNumber, 0);
    }

    internal void Restore(SpansState state)
    {
        newestMs = state.NewestMs;
        arrivedMs = state.ArrivedMs;
        skippedMs = state.SkippedMs;
        if (state.HasOverUntilMs) closedUntilMs = state.OverUntilMs;
        else if (state.HasOverBeforeMs) closedUntilMs = EndOf(state.OverBeforeMs - 1);
        keptFromMs = state.HasKeptFromMs ? state.KeptFromMs : state.HasOverBeforeMs ? closedUntilMs : long.MinValue;
        foreach (var saved in state.Spans)
        {
            var span = Add(saved.StartMs, saved.EndMs > 0 ? saved.EndMs : EndOf(saved.StartMs), saved.Window.Span);
            span.ClosedMs = saved.OverMs > 0 ? saved.OverMs : null;
            span.CorrectionDueMs = saved.CorrectionDueMs > 0 ? saved.CorrectionDueMs : null;
            span.Revision = saved.Revision;
            span.IsWarm = saved.Warm;
        }

        FindNext();

        MarkChanged();
    }

    protected override InputFragment? ShapeCore() => null;

    private long EndOf(long startMs) => Context.Times.Clock.EndOfPeriod(startMs, Configuration.LengthMs);

    private bool AwaitsCorrection(Bucket span, NamedItems<TopicWindow> siblings) => span.CorrectionDueMs is not null
        || Topic.SpanSiblings.Any(name => siblings.TryGetValue(name, out var other) && ((SpanWindow)other).Find(span.StartMs)?.CorrectionDueMs is not null);

    private Bucket? Find(long timeMs)
    {
        // Search from the newest span, which is the usual match.
        for (var index = spans.Count - 1; index >= 0; index--)
            if (spans[index].StartMs <= timeMs) return timeMs < spans[index].EndMs ? spans[index] : null;
        return null;
    }

    // Opens the span for a time, with the bounds that the module's other topics use, or else with the part of the period that adjacent
    // spans leave free. Returns null if the span has closed and cannot be corrected.
    private Bucket? Open(long timeMs, NamedItems<TopicWindow> siblings)
    {
        var startMs = Context.Times.Clock.StartOfPeriod(timeMs, Configuration.LengthMs);
        var endMs = EndOf(startMs);
        var (untilMs, fromMs) = (closedUntilMs, keptFromMs);
        Bucket? nextClosed = null;
        for (var topic = -1; topic < Topic.SpanSiblings.Count; topic++)
        {
            TopicWindow? sibling = this;
            if (topic >= 0 && !siblings.TryGetValue(Topic.SpanSiblings[topic], out sibling)) continue;
            var window = (SpanWindow)sibling;
            (untilMs, fromMs) = (Math.Max(untilMs, window.closedUntilMs), Math.Max(fromMs, window.keptFromMs));
            if (window.Find(timeMs) is { } same) return Add(same.StartMs, same.EndMs, default, same.ClosedMs);
            foreach (var span in window.spans)
            {
                if (span.EndMs <= timeMs)
                {
                    startMs = Math.Max(startMs, span.EndMs);
                    continue;
                }

                endMs = Math.Min(endMs, span.StartMs);
                if (span.ClosedMs is not null && !(nextClosed?.StartMs <= span.StartMs)) nextClosed = span;
            }
        }

        if (timeMs >= untilMs) return Add(Math.Max(startMs, untilMs), endMs);
        // The span had no entries when it closed. It closed no later than the next closed span, so it takes that span's closing time.
        return nextClosed is null || timeMs < fromMs
            ? null : Add(Math.Max(startMs, fromMs), Math.Min(endMs, untilMs), default, nextClosed.ClosedMs);
    }

    private void Evict(Bucket span)
    {
        spans.Remove(span);
        keptFromMs = Math.Max(keptFromMs, span.EndMs);
    }

    private Bucket Add(long startMs, long endMs, ReadOnlySpan<byte> state = default, long? closedMs = null)
    {
        Context.SpanEntries.Times.Clock = Context.Times.Clock;
        var span = new Bucket(startMs, endMs,
            state.IsEmpty
                ? TopicWindows.Create(Context.SpanEntries) : TopicWindows.Load(Context.SpanEntries, state)) { ClosedMs = closedMs };
        var place = spans.Count;
        while (place > 0 && spans[place - 1].StartMs > startMs) place--;
        spans.Insert(place, span);
        if (closedMs is null) oldestEndMs = Math.Min(oldestEndMs, endMs);
        return span;
    }

    private void Drop(Bucket span)
    {
        spans.Remove(span);
        FindNext();
    }

    private void FindNext()
    {
        oldestEndMs = long.MaxValue;
        correctionDueMs = long.MaxValue;
        foreach (var span in spans)
        {
            if (span.ClosedMs is null) oldestEndMs = Math.Min(oldestEndMs, span.EndMs);
            correctionDueMs = Math.Min(correctionDueMs, span.CorrectionDueMs ?? long.MaxValue);
        }
    }

    // Returns null if the item's time cannot be parsed.
    [SkipLocalsInit]
    private long? TimeOf(ReadOnlySpan<byte> item)
    {
        if (Plan.TimeSlot < 0) return Context.Times.SpanMs(null);
        var found = JsonSlice.Buffer(stackalloc JsonSlice[64], Plan.Locator.SlotCount);
        if (ItemValidator.Kind(item) != JsonTokenType.StartObject || !Context.TryLocate(item, found)) return null;
        return ItemValidator.ReadTime(item, found[Plan.TimeSlot], out var time) is null ? Context.Times.SpanMs(time) : null;
    }

    private Rejection TooLate(long timeMs) => new(
        "late-entry",
        $"The entry with event time {RecordTimestamp.Format(timeMs)} arrived after module \"{PipelineRules.ParseSpanName(Topic.Name).Module}\" "
        + "was called for its window. Increase \"lateness\" to wait longer, or set \"late\": { \"correct\": ... } to call the module again.");

    private sealed class Bucket(long startMs, long endMs, TopicWindow entries)
    {
        public long StartMs => startMs;
        public long EndMs => endMs;
        public TopicWindow Entries => entries;

        /// <summary>When the module was first called for this span, or null if the span is still open.</summary>
        public long? ClosedMs { get; set; }

        /// <summary>When the module is called again for late entries, or null if there are none.</summary>
        public long? CorrectionDueMs { get; set; }

        /// <summary>The number of module calls for this span so far.</summary>
        public int Revision { get; set; }

        /// <summary>True if all entries are from warm records.</summary>
        public bool IsWarm { get; set; }
    }
}
