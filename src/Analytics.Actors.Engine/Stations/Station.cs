using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Devices;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Stations.Items;
using Analytics.Actors.Engine.Stations.Tables;
using Analytics.Actors.Engine.Stations.Timers;

namespace Analytics.Actors.Engine.Stations;

/// <summary>
/// The actor for one charging station. It receives station events, timers and call outcomes, and passes each of them to its components in a
/// fixed order. It knows no window type: see <see cref="TopicWindow.Receive"/>.
/// </summary>
/// <remarks>Invariants: Calls of one module never overlap. Every batch that an event refers to receives exactly one outcome. A trigger's
/// input is the content of the windows when it fired, regardless of when the call runs.</remarks>
internal sealed class Station(string id, StationContext context) : ICallOwner
{
    private const string RemovedReason = "a record without a value (tombstone) deleted the station's data for this topic";

    // A node may hold a million stations, so the components are embedded structs. Never copy one into a variable.
    internal StationWindows Windows;
    internal WindowTimers Timers = new();
    internal StationCalls Calls;
    internal StationSlots Slots;
    internal StationIntervals Intervals;
    internal StationEntry Entry;

    private readonly StationKey key = new(id);
    private bool isDirty;

    public string Id => id;

    public StationContext Context => context;

    /// <summary>The state that this id has as a device, or null. An id can be both, as it is without a lookup.</summary>
    public DeviceWindows? Device { get; set; }

    /// <summary>The private states of the station's modules; null if there are none and no deletion waits for a checkpoint.</summary>
    public ModuleStates? States { get; set; }

    /// <summary>The timers that the station's modules have set; null if they have set none since the station was loaded.</summary>
    public ModuleTimers? ModuleTimers { get; set; }

    /// <summary>Null if the station's modules have sent no item.</summary>
    public StationItems? Items { get; set; }

    public bool HasModuleTimers => ModuleTimers is { All.Count: > 0 };

    /// <summary>The forecasts that wait for their actual values, and the scores, for each module that declares a forecast.</summary>
    public StationForecast[] Forecasts { get; set; } = [];

    /// <summary>True if an operator has paused the station. Windows are still updated, but triggers report no result.</summary>
    public bool IsPaused { get; set; }

    /// <summary>True if the next checkpoint must write or delete a row.</summary>
    public bool IsDirty =>
        isDirty || HasChangedWindows || States is { IsDirty: true } || StationForecast.IsDirty(Forecasts) || !WakeIsSaved;

    /// <summary>
    /// True if the station's own row must be written. That row holds the inputs of pending calls whose windows have changed since the
    /// capture.
    /// </summary>
    public bool CoreIsDirty
    {
        get => isDirty || (HasChangedWindows && Calls.Count > 0);
        set => isDirty = value;
    }

    /// <summary>True if the persisted wake time lets a new owner load the station in time. Loading it early is harmless.</summary>
    public bool WakeIsSaved => NextDueMs is { } due ? Entry.SavedWakeMs <= due : Entry.SavedWakeMs is null;

    /// <summary>True if the station may be passivated: its state is saved and nothing is pending.</summary>
    public bool CanPassivate => !IsDirty && !HasPendingWork && !WindowTimers.HasExactTimer(this);

    /// <summary>True if the actor may be deleted: it has no data, no private state, no pending or stuck calls, and is not paused.</summary>
    public bool IsEmpty => !IsActive && !HasModuleState && !IsListedForGood && Device is not { IsEmpty: false };

    /// <summary>
    /// True if the pipeline has devices and this id has no state as a station. It is then not counted, and no module is called for it.
    /// </summary>
    public bool IsDeviceOnly => context.HasDevices && IsDormant && !HasModuleState;

    /// <summary>When the station's next timer is due on any clock, in ms; null if it has none.</summary>
    public long? NextDueMs => DueTimes.Earlier(NodeDueMs, Timers.DueMs);

    /// <summary>When the next of the timers is due that use the node's time even in a backlog, in ms; null if there is none.</summary>
    public long? NodeDueMs
    {
        get
        {
            var dueMs = Math.Min(Timers.RecheckDueMs, Intervals.DueMs);
            dueMs = Math.Min(dueMs, States?.ExpiresMs ?? DueTimes.Never);
            return DueTimes.Earlier(dueMs == DueTimes.Never ? null : dueMs, Calls.NextDueMs(context.Calls));
        }
    }

    private bool HasChangedWindows => Windows.IsDirty || Device is { IsDirty: true };

    private bool HasPendingWork => !Calls.IsIdle || Slots.HasWaiting || Items is { Unsent.Count: > 0 };

    private bool HasModuleState => States is { IsEmpty: false };

    // Only this station can remove itself from a list without a ttl.
    private bool IsListedForGood =>
        Items is not null && Items.Listed.Exists(listed => context.Pipeline.Topics.GetValueOrDefault(listed.Topic) is { From.Count: > 0, TtlMs: null });

    private bool IsActive => !Windows.IsEmpty || IsPaused || HasPendingWork || HasModuleTimers;

    private bool IsDormant => !IsActive && Intervals.All.Count == 0;

    // Such a station exists only to keep its states, so timers and global topics must not call its modules.
    private bool HasOnlyModuleState => HasModuleState && IsDormant;

    /// <summary>Returns true if the station has this UTF-8 id.</summary>
    public bool HasId(ReadOnlySpan<byte> utf8) => key.Is(utf8, id);

    /// <summary>Applies a station event of one topic.</summary>
    public void Apply(TopicConfiguration topic, in StationEvent stationEvent, long nowMs) =>
        Apply([new TopicItems(topic, stationEvent)], stationEvent, nowMs);

    /// <summary>
    /// Applies the items of one or more declarations. All windows are updated first, and then each module is triggered once.
    /// </summary>
    /// <param name="source">The event of the record, which refers to the batches that the record has opened.</param>
    public void Apply(ReadOnlySpan<TopicItems> groups, in StationEvent source, long nowMs)
    {
        if (HasModuleTimers && groups is [var first, ..])
            ModuleTimers!.FireBefore(this, context.WindowContexts.Of(first.Topic).GroupClock, first.Event.TimestampMs, nowMs);
        context.Items.EventIndex = source.Place.Index;
        var triggers = new WindowTriggers(this, groups, context.Buffers.PendingBatchesOf(source), nowMs);
        SmallList<int> withSlots = default, withSpans = default;
        var isWarm = true;
        for (var index = 0; index < groups.Length; index++)
        {
            ref readonly var group = ref groups[index];
            isWarm &= group.Event.IsWarm;
            if (group.IsTombstone)
            {
                var emptiesTable = group.Topic.IsTable && !group.Event.IsWarm && Windows.Find(group.Topic.Name) is { IsEmpty: false };
                Remove(group.Topic, group.Event, nowMs);
                if (emptiesTable) ObsoleteResults.Delete(this, group.Topic, nowMs);
                continue;
            }

            // A slot that closes captures the other windows at once, so they are updated before it.
            var window = Windows.Of(this, group.Topic);
            if (group.IsRemoval) triggers.Add(window, new WindowChange(true, []) { Triggers = true }, index);
            else if (window.HasSlots) withSlots.Add(index);
            else Receive(window, groups, index, ref triggers, ref withSpans, nowMs);
        }

        foreach (var index in withSlots) Receive(Windows.Of(this, groups[index].Topic), groups, index, ref triggers, ref withSpans, nowMs);
        triggers.Begin();
        foreach (var index in withSpans) StationSpans.Gather(this, Windows.Of(this, groups[index].Topic).Context, groups[index].Event, nowMs);
        if (!groups.IsEmpty) Calls.Advance(this, nowMs);
        context.Items.EventIndex = null;
        if (groups.IsEmpty) return;
        Intervals.Start(this, isWarm, nowMs);
        Calls.Start(this, nowMs);
    }

    /// <summary>Clears the topic's window for a tombstone. No module is called, and pending calls keep their captured input.</summary>
    public void Remove(TopicConfiguration topic, in StationEvent stationEvent, long nowMs)
    {
        CallOutcomes.ReportNoResult(context.Outcomes, id, stationEvent, RemovedReason, nowMs);
        Slots.Cancel(this, topic.Name, RemovedReason, nowMs);
        if (Windows.Find(topic.Name) is not { } window) return;
        window.Retire();
        Windows.Clear(this, topic);
        DataRemoved(nowMs);
    }

    /// <summary>Stores a module's result in the window of its output topic. Returns false if the window does not accept it.</summary>
    /// <remarks>The window's trigger is ignored, because the execution plan of the call already contains the dependent modules.</remarks>
    public bool StoreResult(TopicConfiguration output, ReadOnlyMemory<byte> result, long nowMs)
    {
        using var item = new PooledBuffer();
        ResultItem.Write(id, result, item);
        var items = context.Buffers.ResultItem;
        items[0] = item.WrittenMemory;
        var window = Windows.Of(this, output);
        var stationEvent = new StationEvent(
            new SourcePartition(output.Name, 0, 0), new EventOffset(StationEvent.NoOffset, 0, 0), window.Context.GroupClock.At(nowMs),
                items, default, default, null);
        var change = Windows.Receive(this, window, stationEvent, nowMs);
        if (change.Changed) context.Outputs.ReportStored(id, output.Name);
        if (change.Changed) Intervals.Start(this, isWarm: false, nowMs);
        if (!change.IsFault) StationSpans.Gather(this, window.Context, stationEvent, nowMs);
        items[0] = default;
        return change.Changed;
    }

    /// <summary>
    /// Handles a change of a global topic. Calls that waited for it may proceed, and checkpoints must persist the inputs captured earlier.
    /// </summary>
    public void GlobalChanged(TopicConfiguration topic, bool triggers, long recordMs, long nowMs)
    {
        // An actor that was loaded for a buffered record may turn out to be a device.
        if ((context.HasDevices && !Entry.IsCounted) || HasOnlyModuleState) return;
        if (Calls.Count > 0) isDirty = true;
        if (triggers) Calls.Begin(this, context.Pipeline.Plans.Of(topic.Name), [], [], recordMs, nowMs);
        AdvanceCalls(nowMs);
    }

    /// <summary>Fires the timers that are due. Slots close first, so that the call of an interval sees their entries.</summary>
    public void TimePassed(long nowMs)
    {
        WindowTimers.Fire(this, waitsForSources: false, nowMs);
        Intervals.TimePassed(this, nowMs);
        Calls.TimePassed(this, nowMs);
        StationSpans.TimePassed(this, nowMs);
        context.Derived.TimePassed(this, nowMs);
        WindowTimers.Fire(this, waitsForSources: true, nowMs);
        Timers.Clear();
        Timers.Schedule(this, nowMs);
        StationSpans.CallDue(this, null, nowMs);
        States?.ReviewRetention(this, nowMs);
        AdvanceCalls(nowMs);
    }

    /// <summary>Handles the end of a call. In a backlog, a call takes no time: its result and its dependent calls get the time of its start.</summary>
    public void CallReturned(Trigger trigger, CallOutcome outcome, bool releases, long nowMs)
    {
        using var pinned = context.ClockOf(context.Modules[trigger.Module]).PinToCall(trigger.BacklogTimeMs);
        context.Items.Returning = trigger.Place;
        Calls.Returned(this, trigger, outcome, releases, nowMs);
        States?.ReviewRetention(this, nowMs);
        AdvanceCalls(nowMs);
        context.Items.Returning = null;
    }

    public void CallReleased(string module, long nowMs)
    {
        Calls.Of(module).IsStuck = false;
        Calls.Start(this, nowMs);
    }

    public void StartWaitingCall(long nowMs) => Calls.Start(this, nowMs);

    public bool HasWorked(string module) =>
        Calls.Of(module).HasFailed is { } hasFailed ? !hasFailed : Entry.WasLoaded && context.Calls.Modules.Worked.Contains(module);

    public bool HasFailed(string module) => Calls.Of(module).HasFailed == true;

    public void ModuleResumed(string module, long nowMs)
    {
        var queue = Calls.Of(module);
        if (queue.WaitUntilMs != ModuleQueue.GivenUp) queue.WaitUntilMs = nowMs + context.Modules[module].CallTimeoutMs;
        if (queue.First is { } first) isDirty |= AttemptPolicy.RestoreAttempts(first);
        Calls.Start(this, nowMs);
    }

    public bool MayProbe(Trigger trigger, bool mustBeNext) =>
        trigger.Phase == CallPhase.Ready && Calls.Of(trigger.Module) is { Running: null, IsStuck: false } queue && (!mustBeNext || queue.Next == trigger);

    public ModuleInput? TryBuildInput(Trigger trigger, long nowMs)
    {
        try
        {
            return StationCalls.InputOf(this, context.Modules[trigger.Module], trigger, nowMs);
        }
        catch (Exception)
        {
            // The call itself reports the error when it starts.
            return null;
        }
    }

    /// <summary>
    /// Drops the entries past their TTL from all windows. If the station is then empty, also drops the interval timers that its first event
    /// started.
    /// </summary>
    public void Expire(long nowMs)
    {
        Windows.Expire(nowMs);
        DataRemoved(nowMs);
        if (Intervals.All.Count == 0 || IsActive) return;
        Intervals.Clear();
        isDirty = true;
    }

    /// <summary>
    /// Executes an operator's command. Pausing and forgetting report no result for all pending calls. Forgetting also deletes all state.
    /// </summary>
    public void Execute(StationCommand command, long nowMs)
    {
        isDirty = true;
        if (command == StationCommand.Resume)
        {
            IsPaused = false;
            return;
        }

        var reason = command == StationCommand.Forget ? "the station's state was deleted (forget)" : StationCalls.PausedReason;
        foreach (var running in Calls.CancelAll(this, reason, nowMs)) context.Calls.GiveUp(this, running);
        IsPaused = command == StationCommand.Pause;
        if (command == StationCommand.Forget) DeleteState(reason, nowMs);
        ModuleTimers?.Review(this, nowMs);
    }

    /// <summary>Deletes the private state and the timers of a module. A running call is repeated, because its outcome would bring the state back.</summary>
    public void ResetState(string module, long nowMs)
    {
        isDirty = true;
        ModuleTimers.Cancel(this, module);
        if (States is null || States.Of(module).IsEmpty) return;
        States.Set(module, [], nowMs);
        States.ReviewRetention(this, nowMs);
        if (Calls.Queues.TryGetValue(module, out var queue)) queue.Running?.HasDeletedState = true;
    }

    /// <summary>Resumes the pending calls and timers after the station has been loaded.</summary>
    public void Resume(long nowMs)
    {
        foreach (var (module, batch) in Calls.Batches.Concat(Slots.BatchesOf(null)))
            if (batch.IsHome) context.Outcomes.OpenLocalBatch(module, batch, id, true, nowMs);
        var isWarm = Intervals.IsSuspended;
        Intervals.Resume(this);
        LimitTimers(nowMs);
        Calls.Resume(this, nowMs);
        StationSpans.CallDue(this, null, nowMs);
        Calls.Advance(this, nowMs);
        if (!IsDeviceOnly && !HasOnlyModuleState) Intervals.Start(this, isWarm, nowMs);
        Calls.Start(this, nowMs);
    }

    /// <summary>Limits every timer to its own duration from the current time, after the clock was set back.</summary>
    public void ClockSetBack(long nowMs)
    {
        LimitTimers(nowMs);
        StationSpans.CallDue(this, null, nowMs);
        AdvanceCalls(nowMs);
    }

    /// <summary>Signals that a checkpoint has taken the changed rows.</summary>
    public void Saved()
    {
        isDirty = false;
        Windows.Saved();
        Device?.Saved();
    }

    private void Receive(TopicWindow window, ReadOnlySpan<TopicItems> groups, int index, ref WindowTriggers triggers,
        ref SmallList<int> withSpans, long nowMs)
    {
        var change = Windows.Receive(this, window, groups[index].Event, nowMs, groups[index].Samples.Span);
        if (groups[index].Edit is { IsStale: true } edit)
        {
            window = edit.Refill(window);
            Windows.Replace(this, window);
        }

        triggers.Add(window, change, index);
        if (window.Context.Spans.Length > 0 && !change.IsFault) withSpans.Add(index);
    }

    private void DeleteState(string reason, long nowMs)
    {
        Slots.Cancel(this, null, reason, nowMs);
        Intervals.Clear();
        foreach (var window in Windows.All.All) Windows.Clear(this, window.Topic);
        context.Derived.Forget(this, nowMs);
        Device?.Clear();
        Timers.Clear();
        States?.Clear(nowMs);
        ModuleTimers.Cancel(this, null);
        context.Items.Unlist(this, nowMs);
        foreach (var queue in Calls.Queues.All) queue.ForgetOutcomes();
        context.Outputs.Recent.Forget(Id);
        DataRemoved(nowMs);
    }

    /// <summary>Drops what a station keeps only while it has data, if it has none left.</summary>
    public void DataRemoved(long nowMs)
    {
        // A row that holds only these flags would never be deleted.
        foreach (var queue in Calls.Queues.All)
        {
            var hasFlags = queue.HasFailed == true || queue.LacksResult;
            if (!hasFlags || !Windows.IsEmpty) continue;
            queue.HasFailed = null;
            queue.LacksResult = false;
            queue.Failure = null;
            isDirty = true;
        }

        if (Forecasts.Length > 0 && Windows.IsEmpty) StationForecast.Clear(Forecasts);
        States?.ReviewRetention(this, nowMs);
    }

    private void LimitTimers(long nowMs)
    {
        foreach (var window in Windows.All.All) window.LimitTimers(nowMs);
        Device?.LimitTimers(nowMs);
        Timers.Clear();
        Timers.Schedule(this);
        Intervals.LimitTimers(this, nowMs);
        Calls.LimitTimers(this, nowMs);
        // A buffered record may be about to bring the station's data back, so an overdue retention is left to the timer.
        if (States?.ExpiresMs > nowMs) States.ReviewRetention(this, nowMs);
    }

    private void AdvanceCalls(long nowMs)
    {
        Calls.Advance(this, nowMs);
        Calls.Start(this, nowMs);
    }
}
