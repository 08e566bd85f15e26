using System.Runtime.InteropServices;
using Analytics.Actors.Core.Batches;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Grids;
using Analytics.Actors.Core.Windows.Items;
using Analytics.Actors.Core.Windows.Samples;

namespace Analytics.Actors.Core.Stations;

/// <summary>
/// The actor for one charging station. It owns the station's windows and pending module calls. It receives station events and call outcomes. It emits
/// module calls, outcomes for batches and dead letters through the shard's outputs.
/// </summary>
/// <remarks>Invariants: Calls of one module never overlap. Every batch that an event refers to receives exactly one outcome. A trigger's input is the
/// content of the windows when it fired, regardless of when the call runs.</remarks>
internal sealed partial class Station : ICallOwner
{
    private const string RemovedReason = "a record without a value (tombstone) deleted the station's data for this topic";

    private readonly StationKey key;
    private StationWindows windows = new();
    private StationCalls calls;
    private StationSeconds seconds;
    private StationSpans spans = new();
    private StationPeriods periods = new();
    private StationIntervals intervals;
    private bool isDirty;

    public Station(string id, StationContext context)
    {
        Id = id;
        key = new StationKey(id);
        Context = context;
    }

    public string Id { get; }

    internal StationContext Context { get; }

    public NamedItems<TopicWindow> Windows => windows.All;

    /// <summary>The number of pending calls: waiting, queued or running.</summary>
    public int TriggerCount => calls.Count;

    public bool IsDirty => isDirty || windows.IsDirty || States is { IsDirty: true } || StationForecast.IsDirty(Forecasts) || !WakeIsSaved;

    /// <summary>The pending calls, for diagnostics.</summary>
    public IReadOnlyList<OpenCall> OpenCalls => OpenCall.Of(calls.Queues);

    /// <summary>True if an operator has paused the station. Windows are still updated, but triggers report no result.</summary>
    public bool IsPaused { get; internal set; }

    /// <summary>
    /// True if the station's own row must be written. That row holds the inputs of pending calls whose windows have changed since the capture.
    /// </summary>
    internal bool CoreIsDirty
    {
        get => isDirty || (windows.IsDirty && calls.Count > 0);
        set => isDirty = value;
    }

    internal bool WasSaved { get; set; }

    /// <summary>The persisted time at which the station must be loaded for a timer, in ms; null if never.</summary>
    internal long? SavedWakeMs { get; set; }

    /// <summary>True if the persisted wake time lets a new owner load the station in time. Loading it early is harmless.</summary>
    internal bool WakeIsSaved => NextDueMs is { } due ? SavedWakeMs <= due : SavedWakeMs is null;

    /// <summary>The number of the checkpoint that holds the station's last change.</summary>
    internal long SavedIn { get; set; }

    /// <summary>True if the station is in the list that the shard's next checkpoint saves.</summary>
    internal bool IsListed { get; set; }

    /// <summary>The station's entry in the shard's timer queue.</summary>
    internal StationTimer? WakeTimer { get; set; }

    /// <summary>True if the shard's station count includes this station.</summary>
    internal bool IsCounted { get; set; }

    /// <summary>When a record, timer or call last used the station, in ms.</summary>
    internal long LastUsedMs { get; set; }

    /// <summary>The links of the LRU list of resident stations. See <c>ResidentStations</c>.</summary>
    internal Station? UsedBefore { get; set; }
    internal Station? UsedAfter { get; set; }

    /// <summary>When the station was last moved to the end of the LRU list, in ms.</summary>
    internal long PlacedMs { get; set; }

    /// <summary>The station's index in the table of resident stations.</summary>
    internal int TableIndex { get; set; }

    /// <summary>True if the station may be passivated: its state is saved and nothing is pending.</summary>
    internal bool CanPassivate => !IsDirty && HasNoPendingWork && windows.SilenceDueMs == DueTimes.Never;

    /// <summary>True if the station may be deleted: it has no data, no private state, no pending or stuck calls, and is not paused.</summary>
    public bool IsEmpty => windows.IsEmpty && !IsPaused && HasNoPendingWork && !HasModuleState;

    private bool HasNoPendingWork => calls.IsIdle && !seconds.HasWaiting;

    // The batches that wait for outcomes of this station, with their modules.
    private IEnumerable<(string Module, PendingBatch Debt)> PendingBatches =>
        calls.Queues.Values.SelectMany(queue => queue.All).SelectMany(trigger => trigger.Batches.Select(debt => (trigger.Module, debt)))
            .Concat(seconds.All.Values.SelectMany(waiting => waiting.Values).SelectMany(owed => owed));

    /// <summary>When the station's next timer is due, in ms; null if it has none.</summary>
    public long? NextDueMs
    {
        get
        {
            var first = Math.Min(windows.SilenceDueMs, Math.Min(spans.DueMs, periods.DueMs));
            if (States is { } states) first = Math.Min(first, states.ExpiresMs);
            var due = DueTimes.Earlier(first == DueTimes.Never ? null : first, calls.NextDueMs(!Context.Calls.IsHolding));
            if (intervals.IsSuspended) return due;
            foreach (ref readonly var interval in intervals.All.All) due = DueTimes.Earlier(due, interval.DueMs);
            return due;
        }
    }

    /// <summary>The time of the latest update of any window, in ms; null if there is no data.</summary>
    public long? NewestTimeMs => Windows.Values.Max(window => window.NewestTimeMs);

    /// <summary>The forecasts that wait for their actual values, and the scores, for each module that declares a forecast.</summary>
    internal StationForecast[] Forecasts { get; set; } = [];

    internal NamedItems<ModuleQueue> Queues => calls.Queues;

    internal NamedItems<WaitingSeconds> WaitingForSecond => seconds.All;

    internal NamedItems<Interval> Intervals => intervals.All;

    /// <summary>Prefetches the station object into the CPU cache before a record is applied.</summary>
    internal static void Prefetch(Station station) => Core.Prefetch.Object(station, 4 * 64);

    /// <summary>Prefetches the array of windows. The station itself should already be cached.</summary>
    internal void PrefetchWindows() => windows.All.Prefetch();

    /// <summary>Prefetches the first window. The array of windows should already be cached.</summary>
    internal void PrefetchFirstWindow()
    {
        if (windows.All.First is { } window) TopicWindow.Prefetch(window);
    }

    /// <summary>Returns true if the station has this UTF-8 id.</summary>
    internal bool HasId(ReadOnlySpan<byte> id) => key.Is(id, Id);

    /// <summary>The clock of the station's own time zone, if the station has reported one.</summary>
    internal LocalClock? Clock => windows.Clock;

    /// <summary>Returns the station's window of a topic, or null.</summary>
    internal TopicWindow? FindWindow(string topic) => windows.Find(topic);

    /// <summary>Applies one station event. Updates the window first, then triggers the modules.</summary>
    public void Apply(TopicConfiguration topic, in StationEvent part, long nowMs)
    {
        var window = windows.Of(this, topic);
        if (window is SampleWindow)
        {
            Apply([new TopicItems(topic, part)], part, nowMs);
            return;
        }

        var change = window is SecondsWindow ofSeconds
            ? ApplyOrders(ofSeconds, part, Context.Buffers.PendingBatchesOf(part), nowMs)
            : ApplyEntries(window, part, nowMs);
        NoteApplied(window, part, change, nowMs);
        calls.Advance(this, nowMs);
        intervals.Start(this, part.IsWarm, nowMs);
        calls.Start(this, nowMs);
    }

    /// <summary>Clears the topic's window for a tombstone. No module is called, and pending calls keep their captured input.</summary>
    public void Remove(TopicConfiguration topic, in StationEvent part, long nowMs)
    {
        ReportNoResult(Context.Outcomes, Id, part, RemovedReason, nowMs);
        CancelSeconds(topic.Name, RemovedReason, nowMs);
        if (FindWindow(topic.Name) is not { } window) return;
        window.Retire();
        windows.Empty(this, topic);
        ReviewForecasts();
        ReviewStates(nowMs);
    }

    /// <summary>
    /// Handles a change of a global topic. Calls that waited for it may proceed, and checkpoints must persist the inputs captured earlier.
    /// </summary>
    public void GlobalChanged(TopicConfiguration topic, bool triggers, long recordMs, long nowMs)
    {
        // An actor that was loaded for a buffered record may turn out to be a device.
        if ((Context.HasDevices && !IsCounted) || HasOnlyModuleState) return;
        if (TriggerCount > 0) isDirty = true;
        if (triggers) calls.Begin(this, Context.Pipeline.Plans.Of(topic.Name), [], [], recordMs, nowMs);
        AdvanceCalls(nowMs);
    }

    /// <summary>
    /// Fires the timers due at <paramref name="nowMs"/>: closes idle seconds, starts calls that have waited long enough, and retries failed calls.
    /// </summary>
    public void TimePassed(long nowMs)
    {
        foreach (var window in windows.All.All)
        {
            if (window is not SecondsWindow ofSeconds || !(ofSeconds.IdleDueMs <= nowMs)) continue;
            Context.Outputs.Raise(new TimerFired(Context.Outputs.Shard, "order-second", Id));
            windows.Touch(window);
            var closes = ofSeconds.CloseDue(nowMs, !window.Context.ExecutionPlan.IsEmpty);
            windows.NoteSilence(ofSeconds);
            if (closes is { } closed) Deliver(window, closed, nowMs, nowMs);
        }

        intervals.TimePassed(this, ref calls, nowMs);
        calls.TimePassed(this, nowMs);
        spans.TimePassed(this, nowMs);
        ClosePeriods(nowMs);
        ReviewStates(nowMs);
        AdvanceCalls(nowMs);
    }

    /// <summary>Handles the end of a call. See <see cref="StationCalls.Returned"/>.</summary>
    public void CallReturned(Trigger trigger, CallOutcome outcome, bool releases, long nowMs)
    {
        calls.Returned(this, trigger, outcome, releases, nowMs);
        ReviewStates(nowMs);
        AdvanceCalls(nowMs);
    }

    /// <summary>Unblocks the module's queue after the code of a timed-out call has returned.</summary>
    public void CallReleased(string module, long nowMs)
    {
        QueueOf(module).IsStuck = false;
        calls.Start(this, nowMs);
    }

    /// <summary>
    /// Drops the entries past their TTL from all windows. If the station is then empty, also drops the interval timers that its first event started.
    /// </summary>
    public void Expire(long nowMs)
    {
        windows.Expire(nowMs);
        ReviewForecasts();
        ReviewStates(nowMs);
        if (intervals.All.Count == 0 || HasStationState) return;
        intervals.Clear();
        isDirty = true;
    }

    /// <summary>
    /// Pauses or forgets the station, and reports no result for all pending calls. Returns the running calls, which keep their queues blocked.
    /// Forgetting also deletes all state of the station.
    /// </summary>
    internal IReadOnlyList<Trigger> Cancel(StationCommand order, long nowMs)
    {
        var reason = order == StationCommand.Forget ? "the station's state was deleted (forget)" : StationCalls.PausedReason;
        var running = calls.CancelAll(this, reason, nowMs);
        IsPaused = order == StationCommand.Pause;
        isDirty = true;
        if (order != StationCommand.Forget) return running;
        CancelSeconds(null, reason, nowMs);
        intervals.Clear();
        foreach (var window in windows.All.All) windows.Empty(this, window.Topic);
        spans.Clear();
        periods.Reset(this);
        ReviewForecasts();
        States?.Clear(nowMs);
        ReviewStates(nowMs);
        return running;
    }

    /// <summary>Resumes the station, so the next trigger calls its modules again.</summary>
    internal void Unpause()
    {
        IsPaused = false;
        isDirty = true;
    }

    /// <summary>Interrupts the running calls for a graceful stop. An interrupted call does not count as an attempt.</summary>
    internal void Interrupt() => calls.Interrupt(this);

    /// <summary>Restores a window from its stored row.</summary>
    internal void Restore(WindowContext context, byte[] state, Func<int, byte[]?>? extraRow)
    {
        windows.UseClock(this, context);
        var window = TopicWindows.Load(context, state, extraRow);
        windows.Put(this, window);
        windows.FindClock(this, window);
    }

    internal void Restore(Interval interval) => intervals.Restore(interval);

    internal ModuleQueue QueueOf(string module) => calls.Of(module);

    internal WaitingSeconds WaitingOf(string topic) => seconds.Of(topic);

    /// <summary>Resumes the pending calls and timers after the station has been loaded.</summary>
    internal void Resume(long nowMs)
    {
        foreach (var (module, debt) in PendingBatches.Where(owed => owed.Debt.IsHome)) Context.Outcomes.OpenLocalBatch(module, debt, Id, true, nowMs);
        var isWarm = intervals.IsSuspended;
        intervals.Resume(this);
        LimitTimers(nowMs);
        calls.Resume(this, nowMs);
        if (Context.SpanModules.Length > 0) spans.Call(this, nowMs, nowMs);
        calls.Advance(this, nowMs);
        if (!IsDeviceOnly && !HasOnlyModuleState) intervals.Start(this, isWarm, nowMs);
        calls.Start(this, nowMs);
    }

    /// <summary>Limits every timer to its own duration from the current time, after the clock was set back.</summary>
    internal void ClockSetBack(long nowMs)
    {
        LimitTimers(nowMs);
        if (Context.SpanModules.Length > 0) spans.Call(this, nowMs, nowMs);
        AdvanceCalls(nowMs);
    }

    /// <summary>Starts the call that waited for isolation. The node has no other call in progress.</summary>
    public void StartIsolatedCall(long nowMs) => calls.Start(this, nowMs);

    internal void Saved()
    {
        isDirty = false;
        windows.Saved();
    }

    /// <summary>Reports no result to every batch of a station event.</summary>
    public static void ReportNoResult(OutcomeRouter outcomes, string station, in StationEvent part, string reason, long nowMs)
    {
        foreach (var batch in part.Batches.Span) outcomes.Route(station, batch.Module, part.Pending(batch), Outcome.Nothing, default, reason, 0, nowMs);
    }

    // The following members are for the structs that the station consists of.

    internal TopicWindow WindowOf(TopicConfiguration topic) => windows.Of(this, topic);

    internal WindowChange Apply(TopicWindow window, in StationEvent part, long nowMs) => windows.Apply(this, window, part, nowMs);

    /// <summary>See <see cref="ISourceProgress.IdleClockMs"/>. A module's output is not idle while the station has pending calls of that module.</summary>
    internal long IdleClockMs(string topic, long nowMs) =>
        Context.Pipeline.Topics[topic].OutputOf is { } producer && calls.Queues.TryGetValue(producer, out var queue) && queue is { Count: > 0, IsStuck: false }
            ? long.MinValue
            : Context.Progress.IdleClockMs(topic, nowMs);

    internal void Touch(TopicWindow window) => windows.Touch(window);

    internal void Begin(ExecutionPlan wave, CapturedTopic[] pinned, long recordMs, long nowMs, EventSpan span) =>
        calls.Begin(this, wave, [], pinned, recordMs, nowMs, span);

    /// <summary>Stores a module's result in the window of its output topic. Returns false if the window does not accept it.</summary>
    internal bool StoreResult(TopicConfiguration output, ReadOnlyMemory<byte> result, long nowMs)
    {
        using var item = new PooledBuffer();
        UploadWriter.WriteItem(Id, result, item);
        var items = Context.Buffers.ResultItem;
        items[0] = item.WrittenMemory;
        var part = new StationEvent(new SourcePartition(output.Name, 0, 0), new EventOffset(-1, 0, 0), nowMs, items, default, default, null);
        var window = windows.Of(this, output);
        var change = windows.Apply(this, window, part, nowMs);
        if (change.Changed) Context.Outputs.ReportStored(Id, output.Name);
        periods.Note(this, window);
        NoteApplied(window, part, change, nowMs);
        items[0] = default;
        return change.Changed;
    }

    internal void Reject(in StationEvent part, IReadOnlyList<RejectedItem> rejected, long nowMs)
    {
        for (var index = 0; index < rejected.Count; index++)
        {
            var item = rejected[index];
            Context.Outputs.Reject(part.ToDeadLetter(item.Index, item.Form, Id, item.Reason, item.Bytes, nowMs));
        }
    }

    private WindowChange ApplyEntries(TopicWindow window, in StationEvent part, long nowMs)
    {
        var change = windows.Apply(this, window, part, nowMs);
        if (part.IsWarm) return change;
        if (change.Changed)
            calls.Begin(this, window.Context.ExecutionPlan, Context.Buffers.PendingBatchesOf(part), [], part.TimestampMs, nowMs, null, part.TraceParent);
        else
            ReportNoResult(Context.Outcomes, Id, part, change.Rejected is [var first, ..] ? $"invalid: {first.Reason}" : window.Context.Times.SkipReason,
                nowMs);
        return change;
    }

    // Charging orders are grouped by second. Their batches wait until the last of those seconds closes.
    private WindowChange ApplyOrders(SecondsWindow window, in StationEvent part, ReadOnlySpan<(string Module, PendingBatch Debt)> pending, long nowMs)
    {
        windows.UseClock(this, window.Context);
        SecondsChange change;
        var isFault = false;
        try
        {
            change = window.Add(part.Items.Span, part.TimestampMs, nowMs, !window.Context.ExecutionPlan.IsEmpty, part.IsWarm);
        }
        catch (Exception cause)
        {
            (change, isFault) = (new SecondsChange(default, default, 0, window.RejectAfter(cause, part.Items.Span)), true);
        }

        windows.NoteSilence(window);
        window.TrackRecord(nowMs, change.Joined.Count == 0);
        if (change.Joined.Count == 0)
        {
            var why = change.Rejected.Count > 0 ? change.Rejected[0].Reason.ToString() : "the record contains no charging order for the station";
            foreach (var (module, batch) in pending) CallOutcomes.ReportNoResult(this, module, batch, "invalid: " + why, nowMs);
        }
        else
        {
            windows.Touch(window);
            if (pending.Length > 0)
            {
                seconds.Add(window.Topic.Name, change.Joined[^1], pending, Context.Buffers);
                isDirty = true;
            }
        }

        if (change.Late > 0) Context.Outputs.Raise(new OrderLate(Context.Outputs.Shard, Id, window.Topic.Name, change.Late));
        for (var index = 0; index < change.Closed.Count; index++) Deliver(window, change.Closed[index], part.TimestampMs, nowMs);
        return new WindowChange(change.Joined.Count > 0, change.Rejected) { IsFault = isFault };
    }

    private void Deliver(TopicWindow window, ClosedSecond closed, long recordMs, long nowMs)
    {
        if (closed.IsWarm) return;
        var owed = seconds.Take(window.Topic.Name, closed.Second);
        isDirty |= owed is not null;
        var wave = window.Context.ExecutionPlan;
        calls.Begin(this, wave, CollectionsMarshal.AsSpan(owed), wave.IsEmpty ? [] : [Inputs.Pin(window, closed.Fragment!)], recordMs, nowMs);
        if (owed is not null) Context.Buffers.Return(owed);
    }

    private void CancelSeconds(string? topic, string reason, long nowMs)
    {
        if (!seconds.HasWaiting) return;
        foreach (var (module, debt) in seconds.TakeAll(topic))
        {
            CallOutcomes.ReportNoResult(this, module, debt, reason, nowMs);
            isDirty = true;
        }
    }

    private void NoteApplied(TopicWindow window, in StationEvent part, in WindowChange change, long nowMs)
    {
        if (window is GridWindow grid)
        {
            windows.CompareCapacity(grid);
            grid.WarnMissingSeries();
        }

        ReportWarnings(window, window.Topic.Name);
        Reject(part, change.Rejected, nowMs);
        if (window.Context.Spans.Length > 0 && !change.IsFault) spans.Gather(this, window.Context, part, nowMs);
    }

    private void ReportWarnings(TopicWindow window, string topic)
    {
        if (window.Context.Times.HasWarnings) Context.Outputs.Raise(new WarningsRaised(Context.Outputs.Shard, Id, topic, window.Context.Times.TakeWarnings()));
    }

    private void LimitTimers(long nowMs)
    {
        windows.LimitTimers(nowMs);
        periods.Reset(this);
        intervals.LimitTimers(this, nowMs);
        calls.LimitTimers(this, nowMs);
        // A buffered record may be about to bring the station's data back, so an overdue retention is left to the timer.
        if (States is { } states && states.ExpiresMs > nowMs) ReviewStates(nowMs);
    }

    private void ReviewForecasts()
    {
        if (Forecasts.Length > 0 && !HasData) StationForecast.Clear(Forecasts);
    }

    private void AdvanceCalls(long nowMs)
    {
        calls.Advance(this, nowMs);
        calls.Start(this, nowMs);
    }
}
