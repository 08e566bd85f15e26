using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Stations.Recovery;

namespace Analytics.Actors.Engine.Stations;

/// <summary>
/// Tracks the calls of one shard's stations and batch handlers: pending calls (from trigger to outcome), running calls, and timed-out calls
/// whose code is still running.
/// </summary>
/// <param name="writeAheadCheckpoints">A value above 0 enables write-ahead attempts, because the previous owner may have crashed during
/// calls. A call then starts only after the checkpoint that records its attempt has committed. Otherwise a module that kills the process
/// would do so forever without being counted. This applies to new triggers until all timers are known and this many further checkpoints
/// have committed. By then the shard has passed the crash point, or the next owner starts closer to it. For event-time windows it applies
/// permanently, because each owner restarts their idle timeout. With 0, a call that had started counts as interrupted and not as an
/// attempt, and only a call that has crashed before needs a write-ahead attempt.</param>
/// <param name="busyCallsOf">See <see cref="Routing.ShardSettings.BusyCallsOf"/>.</param>
internal sealed class CallRegister(ShardOutputs outputs, int writeAheadCheckpoints = 0, Func<ModuleConfiguration, int>? busyCallsOf = null)
{
    private readonly Dictionary<long, (ICallOwner Owner, Trigger Trigger)> pending = [];
    private NamedItems<RunningCalls> running;

    // Calls whose code still runs after a timeout or cancellation, each with the queue that it blocks.
    private readonly Dictionary<CallId, (ICallOwner Owner, string Module)> stuck = [];

    // Calls that wait for a checkpoint to persist their attempt. The checkpoint in progress covers the first `committing` entries.
    private readonly List<ModuleCall> withheld = [];
    private int committing;

    // Triggers with this id or a higher one need no write-ahead attempt, unless they belong to an event-time window.
    private long firstTrusted = writeAheadCheckpoints > 0 ? long.MaxValue : 0;
    private long committed;

    private readonly CrashedCalls crashed = new(busyCallsOf);

    // The triggers whose last attempt waits for isolation, and the trigger that may run alone now.
    private readonly Queue<Trigger> suspects = new();
    private Trigger? isolated;
    private IsolatedOutcome isolatedOutcome;

    /// <summary>Whether the outcome of the isolated call has been persisted yet.</summary>
    private enum IsolatedOutcome { None, Unsaved, Committing }

    /// <summary>True if attempts are persisted before calls start, because the previous owner may have crashed during calls.</summary>
    public bool IsWriteAhead => writeAheadCheckpoints > 0;

    public long NextTriggerId { get; set; } = 1;

    /// <summary>The rows of ended calls, which the next checkpoint deletes.</summary>
    public List<EntityState> DeletedRows { get; } = [];

    public ModuleStandings Modules { get; } = new();

    public IEnumerable<(ICallOwner Owner, Trigger Trigger)> Pending => pending.Values;

    public int PendingCount => pending.Count;

    /// <summary>The estimated size of the inputs of all pending calls of stations.</summary>
    public long InputBytes { get; private set; }

    /// <summary>The load of the topics that the shard is reading. New calls count towards it. Null for live timers and messages.</summary>
    public TopicLoad? Cause { get; set; }

    /// <summary>The earliest input capture time of any pending call, in ms; null if no pending call has its input yet.</summary>
    public long? OldestPendingMs => pending.Values.Min(call => call.Owner.InputMsOf(call.Trigger));

    public int RunningCount { get; private set; }

    /// <summary>When the latest attempt has ended, in ms; 0 if none has.</summary>
    public long ReturnedMs { get; private set; }

    /// <summary>The pending calls of stations.</summary>
    public IEnumerable<(Station Station, Trigger Trigger)> OfStations =>
        from call in pending.Values where call.Owner is Station select ((Station)call.Owner, call.Trigger);

    /// <summary>True if a withheld call or the outcome of the isolated call waits for a checkpoint.</summary>
    public bool IsWaiting => withheld.Count > 0 || isolatedOutcome == IsolatedOutcome.Unsaved;

    /// <summary>True if a call has started or ended since the last checkpoint. The next owner would run that call again.</summary>
    public bool HasUnsavedProgress { get; private set; }

    /// <summary>Calls that the host has received and that have not ended.</summary>
    public int DispatchedCount => RunningCount - outputs.Calls.Count - withheld.Count(call => FindRunning(call.Id) is not null);

    /// <summary>True if a call waits to run in isolation and calls are allowed to start.</summary>
    public bool HasSuspect
    {
        get
        {
            // Pausing or forgetting a station cancels its calls.
            while (suspects.TryPeek(out var next) && !pending.ContainsKey(next.Id)) suspects.Dequeue();
            return suspects.Count > 0 && !IsClosed && !IsHolding;
        }
    }

    /// <summary>
    /// True until the isolated call has ended and its outcome is committed. Until then, a crash would count against that call.
    /// </summary>
    public bool IsIsolating => isolated is not null && (isolated.RunningIn is not null || isolatedOutcome != IsolatedOutcome.None);

    public IEnumerable<(string Station, string Module)> Stuck => stuck.Values.Select(blocked => (blocked.Owner.Id, blocked.Module));

    /// <summary>True if the shard is being released, so no further call starts.</summary>
    public bool IsClosed { get; private set; }

    /// <summary>True if new calls are held back so that the shard's outbox can drain. The next owner runs the pending calls.</summary>
    public bool IsHolding { get; private set; }

    public long NextTrigger() => NextTriggerId++;

    public void Add(Trigger trigger, ICallOwner owner)
    {
        if (!pending.TryAdd(trigger.Id, (owner, trigger))) return;
        trigger.Load = Cause;
        Account(trigger, 1, trigger.InputBytes);
    }

    public void Remove(Trigger trigger)
    {
        if (!pending.Remove(trigger.Id, out var call)) return;
        Stop(trigger);
        Account(trigger, -1, -trigger.InputBytes);
        if (trigger.Row > 0) DeletedRows.Add(new EntityState(EntityKind.Call, CallRows.KeyOf(call.Owner.Id, trigger.Row), null));
    }

    /// <summary>Updates the size of a pending call after its input was pinned or captured. A checkpoint stores shared data once for each call.</summary>
    public void Measure(Trigger trigger)
    {
        var bytes = 0L;
        foreach (ref readonly var topic in trigger.Captured?.Topics ?? trigger.Pinned.AsSpan()) bytes += topic.Fragment?.SizeBytes ?? 0;
        Account(trigger, 0, bytes - trigger.InputBytes);
        trigger.InputBytes = bytes;
        trigger.IsInputSaved = false;
    }

    /// <summary>Counts a call whose input is complete towards the read-ahead of its cause.</summary>
    public void Ready(ModuleConfiguration module) => Cause?.ReadAhead.Add(RunningOf(module));

    /// <summary>Returns true if reading must wait for running calls. Calls that wait for a checkpoint keep no module busy.</summary>
    public bool IsAheadOfModules(TopicLoad load, bool isBacklog, long nowMs) => withheld.Count == 0 && load.ReadAhead.IsFarEnough(isBacklog, nowMs);

    /// <summary>Returns the number of running calls whose outcomes are about to arrive. See <see cref="RunningCalls.IsFast"/>.</summary>
    /// <remarks>Vectorized calls do not count, because their group may start only when the executor is idle.</remarks>
    public int CountFast(long nowMs)
    {
        var count = 0;
        foreach (var calls in running.All)
            if (!calls.IsVectorized && calls.IsFast(nowMs)) count += calls.Count;
        return withheld.Count == 0 ? count : 0;
    }

    public bool TryFind(long triggerId, out Trigger trigger)
    {
        var found = pending.TryGetValue(triggerId, out var pair);
        trigger = pair.Trigger;
        return found;
    }

    public (ICallOwner Owner, Trigger Trigger)? FindRunning(CallId call) =>
        pending.TryGetValue(call.Trigger, out var found) && found.Trigger.RunningIn is not null && IdOf(found.Trigger) == call ? found : null;

    public void Running(CallId call, long elapsedMs)
    {
        if (FindRunning(call) is var (_, trigger)) (trigger.Times ??= new CallTimes()).RunningMs = elapsedMs;
    }

    public bool MayRunIsolated(Trigger trigger) => trigger == isolated && isolatedOutcome == IsolatedOutcome.None;

    public bool IsIsolated(CallId call) => call.Trigger == isolated?.Id;

    /// <inheritdoc cref="CrashedCalls.TryQueue"/>
    public bool TryQueueCrashed(ModuleConfiguration module, Trigger trigger)
    {
        trigger.IsQueuedAfterCrash = crashed.TryQueue(module, trigger);
        return trigger.IsQueuedAfterCrash;
    }

    /// <summary>Starts a queued call of <see cref="CrashedCalls"/> for which there is room, and returns its owner; null if there is none.</summary>
    public ICallOwner? StartCrashed(long nowMs)
    {
        while (crashed.TakeNext() is { } next)
        {
            // Pausing or forgetting a station cancels its calls.
            if (!pending.TryGetValue(next.Id, out var call)) continue;
            next.IsQueuedAfterCrash = false;
            call.Owner.StartWaitingCall(nowMs);
            return call.Owner;
        }

        return null;
    }

    public void AwaitIsolation(Trigger trigger)
    {
        trigger.IsQueuedAfterCrash = true;
        suspects.Enqueue(trigger);
    }

    /// <summary>Starts the call that has waited longest for isolation, and returns its owner. Requires <see cref="HasSuspect"/>.</summary>
    public ICallOwner StartIsolated(long nowMs)
    {
        isolated = suspects.Dequeue();
        isolated.IsQueuedAfterCrash = false;
        var owner = pending[isolated.Id].Owner;
        owner.StartWaitingCall(nowMs);
        // The call of a suspended module asks for isolation again.
        if (!IsIsolating) isolated = null;
        return owner;
    }

    /// <summary>Leaves the calls that the host has not received to the next owner.</summary>
    public void DropUndispatched()
    {
        foreach (var call in outputs.Calls) Stop(FindRunning(call.Id)?.Trigger);
        outputs.Calls.Clear();
    }

    public void Begin(ModuleConfiguration module, Trigger trigger, ModuleInput input, ICallOwner owner)
    {
        var call = CallOf(module, trigger, input, owner);
        (trigger.RunningIn = RunningOf(module)).Began(trigger.BeganMs);
        RunningCount++;
        if (trigger.Crashes > 0) crashed.Began(module, trigger);
        HasUnsavedProgress = true;
        if (trigger.Id < firstTrusted || trigger.Crashes > 0 || (IsWriteAhead && trigger.Span is not null)) withheld.Add(call);
        else outputs.Calls.Add(call);
    }

    public ModuleCall CallOf(ModuleConfiguration module, Trigger trigger, ModuleInput input, ICallOwner owner) => new(IdOf(trigger), module, input)
    {
        TraceParents = trigger.Traces.All,
        RecordMs = trigger.KnownRecordMs ?? input.TimeMs,
        Order = OrderOf(trigger),
        HasWorked = !trigger.IsReplay && owner.HasWorked(module.Name),
        IsExpectedToWork = !trigger.IsReplay && !owner.HasFailed(module.Name) && Modules.Worked.Contains(module.Name),
        IsRepeat = trigger.IsRepeat,
        IsIsolated = MayRunIsolated(trigger),
    };

    /// <summary>Passes the outcome of a call to its owner and returns that owner; null if the outcome is no longer needed.</summary>
    /// <param name="releases">False for a timed-out call whose code is still running. That call keeps its queue blocked.</param>
    public ICallOwner? Returned(CallId call, CallOutcome outcome, bool releases, long nowMs)
    {
        if (call.Epoch != outputs.Epoch) return null;
        // The station was paused or forgotten during the call. The outcome is discarded, but the queue can be unblocked.
        if (FindRunning(call) is not var (owner, trigger)) return releases ? Released(call, nowMs) : null;
        trigger.RunningIn!.Returned(outcome.DurationUs, nowMs);
        Stop(trigger);
        (HasUnsavedProgress, ReturnedMs) = (true, nowMs);
        if (!releases) stuck[call] = (owner, trigger.Module);
        if (MayRunIsolated(trigger)) isolatedOutcome = IsolatedOutcome.Unsaved;
        owner.CallReturned(trigger, outcome, releases, nowMs);
        return owner;
    }

    /// <summary>
    /// Unblocks the queue of a stuck call whose code has returned. Returns the call's owner, or null if the call was not stuck.
    /// </summary>
    public ICallOwner? Released(CallId call, long nowMs)
    {
        if (!stuck.Remove(call, out var blocked)) return null;
        blocked.Owner.CallReleased(blocked.Module, nowMs);
        return blocked.Owner;
    }

    /// <summary>Abandons a running call that has been removed. If the call was dispatched, it blocks its queue until its code returns.</summary>
    public void GiveUp(Station station, Trigger trigger)
    {
        var call = IdOf(trigger);
        if (withheld.Exists(waiting => waiting.Id == call) || outputs.Calls.RemoveAll(waiting => waiting.Id == call) > 0)
            station.Calls.Of(trigger.Module).IsStuck = false;
        else stuck[call] = (station, trigger.Module);
    }

    /// <summary>Returns the id of the first batch that waits for a running call; empty if there is none.</summary>
    public string BatchOf(CallId call) =>
        call.Epoch == outputs.Epoch && TryFind(call.Trigger, out var trigger) && trigger.Batches.Count > 0
            ? trigger.Batches[0].BatchId : "";

    public void Hold() => IsHolding = true;

    /// <summary>Stops new calls. Running calls may finish, and calls that wait for a checkpoint are left to the next owner.</summary>
    public void Close()
    {
        IsClosed = true;
        foreach (var call in withheld) Stop(FindRunning(call.Id)?.Trigger);
        withheld.Clear();
        committing = 0;
    }

    /// <summary>Clears the running calls after their owners have requeued them.</summary>
    public void Interrupted()
    {
        foreach (var (_, trigger) in pending.Values) Stop(trigger);
        withheld.Clear();
    }

    public void CheckpointTaken()
    {
        HasUnsavedProgress = false;
        DeletedRows.Clear();
        committing = withheld.Count;
        if (isolatedOutcome == IsolatedOutcome.Unsaved) isolatedOutcome = IsolatedOutcome.Committing;
    }

    /// <param name="isScanned">True if the timers of all stations are known.</param>
    public void CheckpointCommitted(bool isScanned)
    {
        // Skip the calls of stations that were paused or forgotten during the commit.
        for (var index = 0; index < committing; index++)
        {
            if (FindRunning(withheld[index].Id) is not null) outputs.Calls.Add(withheld[index]);
        }

        withheld.RemoveRange(0, committing);
        committing = 0;
        if (isolatedOutcome == IsolatedOutcome.Committing)
        {
            isolated = null;
            isolatedOutcome = IsolatedOutcome.None;
        }

        if (isScanned && ++committed == writeAheadCheckpoints) firstTrusted = NextTriggerId;
    }

    private static CallOrder OrderOf(Trigger trigger)
    {
        // A coalesced call is as urgent as its oldest batch.
        var batch = trigger.Batches.Count > 0 ? trigger.Batches[0] : default;
        var recordMs = batch.RecordMs > 0 ? batch.RecordMs : trigger.RecordMs;
        var readMs = trigger.Captured?.NodeTimeMs ?? recordMs;
        // A producer with a fast clock must not wait behind all others.
        var timeMs = recordMs > 0 && RecordAge.IsLive(readMs, recordMs) ? recordMs : readMs;
        return new CallOrder(batch.Source.Topic, RecordAge.IsHistory(timeMs, readMs), timeMs, unchecked((int)(batch.Offset << 10) + batch.Source.Partition));
    }

    private RunningCalls RunningOf(ModuleConfiguration module)
    {
        if (running.TryGetValue(module.Name, out var calls)) return calls;
        // A coalescing module makes fewer calls if the shard reads ahead.
        var busyCount = module.Coalesce == CoalescePolicy.Latest ? null : busyCallsOf?.Invoke(module);
        running.Set(calls = new RunningCalls(module.Name, busyCount ?? int.MaxValue, isVectorized: module.MaxStations > 0));
        return calls;
    }

    private void Stop(Trigger? trigger)
    {
        if (trigger?.RunningIn is not { } calls) return;
        calls.Count--;
        RunningCount--;
        crashed.Stopped(trigger);
        trigger.RunningIn = null;
    }

    private CallId IdOf(Trigger trigger) => new(outputs.Shard, outputs.Epoch, trigger.Id, trigger.Attempts);

    private void Account(Trigger trigger, int calls, long bytes)
    {
        InputBytes += bytes;
        trigger.Load?.Add(calls, bytes);
    }
}
