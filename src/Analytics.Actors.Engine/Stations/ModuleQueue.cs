using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Engine.Stations;

/// <summary>
/// The pending calls of one module for one station, in trigger order. A call waits for missing topics, waits for the outputs of its
/// dependencies, is ready, or is running. At most one call runs. A timed-out call blocks the queue until its code returns.
/// </summary>
internal sealed class ModuleQueue(string module) : INamed
{
    /// <summary>
    /// The value of <see cref="WaitUntilMs"/> after dependent modules have stopped waiting for the calls behind a stuck call.
    /// </summary>
    public const long GivenUp = long.MinValue;

    // Most queues hold at most one call, and allocate no list. A trigger that waits for outputs keeps its position in the ready list.
    private SmallList<Trigger> ready;
    private List<Trigger>? waiting;

    public string Name => module;

    /// <summary>The number of triggers that wait for missing topics.</summary>
    public int WaitingCount => waiting?.Count ?? 0;

    public Trigger? Running { get; set; }

    /// <summary>True if the code of an earlier call is still running after a timeout or cancellation.</summary>
    public bool IsStuck { get; set; }

    /// <summary>
    /// While the queue is stuck, the time in ms until which dependent modules wait for its calls, or <see cref="GivenUp"/>.
    /// </summary>
    public long WaitUntilMs { get; set; }

    /// <summary>Whether the last call has failed. Null if no call has ended since the station was loaded, unless a failure was stored.</summary>
    public bool? HasFailed { get; set; }

    /// <summary>
    /// True if the latest trigger has ended without a result, so that the stored output belongs to earlier data. It is tracked only for a module in
    /// <see cref="Core.Pipeline.ExecutionPlans.Coupled"/>.
    /// </summary>
    public bool LacksResult { get; set; }

    /// <summary>Set with <see cref="LacksResult"/> if that trigger has failed or was skipped because of a failure.</summary>
    public Core.Protocol.FailedDependency? Failure { get; set; }

    /// <summary>The latest windows in which a result has superseded all failed calls. Further results need not repeat that.</summary>
    public Queue<string>? SupersededWindows { get; set; }

    /// <summary>The module's latest result if no window stores it. It is used only for diagnostics.</summary>
    public ReadOnlyMemory<byte> LastResult { get; set; }

    /// <summary>Null if no call has ended since the station was loaded. Only the answers to questions use it.</summary>
    public EndedCall? LastCall { get; set; }

    public int Count => ready.Count + WaitingCount + (Running is null ? 0 : 1);

    /// <summary>True if a call is running or will start without further records or timers of the station's clock.</summary>
    public bool IsBusy => Running is not null || Next is not null;

    /// <summary>The trigger that has its input and waits for no other call of the module, or null.</summary>
    public Trigger? Next => Running is null && !IsStuck && ready.Count > 0 && ready[0].Phase == CallPhase.Ready ? ready[0] : null;

    /// <summary>All triggers, with the running trigger first.</summary>
    public IEnumerable<Trigger> All => (Running is null ? [] : new[] { Running }).Concat(ready).Concat(waiting ?? []);

    /// <summary>Returns the trigger at a position of <see cref="All"/>.</summary>
    public Trigger this[int index] =>
        Running is not null && index-- == 0 ? Running : index < ready.Count ? ready[index] : waiting![index - ready.Count];

    /// <summary>The newest trigger whose call has not started. A coalescing module reuses this trigger.</summary>
    public Trigger? Latest => ready.Count > 0 && ready[^1] is { Attempts: 0, IsOfTimer: false } ? ready[^1] : WaitingCount > 0 ? waiting![^1] : null;

    /// <summary>
    /// The next trigger, if it does not call the module. It reports no result once all earlier triggers have their outcomes.
    /// </summary>
    public Trigger? Skippable =>
        Running is null && ready.Count > 0 && ready[0] is { Phase: CallPhase.Awaiting, IsSkipped: true, IsAwaiting: false } next ? next : null;

    /// <summary>The first of the triggers that wait for no topic and are not running.</summary>
    public Trigger? First => ready.Count > 0 ? ready[0] : null;

    /// <summary>The trigger whose outcome comes last.</summary>
    public Trigger? Last => Count == 0 ? null : this[Count - 1];

    /// <summary>Returns when a retry or the end of a wait for a stuck call is due, in ms; null if there is none.</summary>
    /// <param name="canStart">True if calls are allowed to start.</param>
    public long? NextDueMs(bool canStart)
    {
        if (ready.Count == 0) return null;
        if (IsStuck) return WaitUntilMs == GivenUp ? null : WaitUntilMs;
        return canStart && Next is { IsQueuedAfterCrash: false } next ? next.RetryDueMs : null;
    }

    public void ForgetOutcomes()
    {
        LastCall = null;
        LastResult = default;
    }

    public void Add(Trigger trigger) => ready.Add(trigger);

    /// <summary>Moves a trigger that has waited for topics ahead of the newer triggers that have not started.</summary>
    public void EndWait(int index)
    {
        var trigger = waiting![index];
        waiting.RemoveAt(index);
        Insert(trigger, other => other.Attempts == 0 && other.Id > trigger.Id);
    }

    /// <summary>Moves the last trigger, which a timer has caused, ahead of the triggers of later records.</summary>
    public void MoveAhead(Trigger trigger)
    {
        if (ready.Count == 0 || ready[^1] != trigger) return;
        ready.RemoveAt(ready.Count - 1);
        Insert(trigger, other => other.FollowsTimer(trigger.RecordMs));
    }

    public void AddWaiting(Trigger trigger)
    {
        trigger.MoveTo(CallPhase.Waiting);
        waiting ??= [];
        waiting.Add(trigger);
    }

    public Trigger Waiting(int index) => waiting![index];

    /// <summary>Returns a trigger to the front of the queue, because outcomes are reported in trigger order.</summary>
    public void PutBack(Trigger trigger)
    {
        trigger.MoveTo(CallPhase.Ready);
        ready.Prepend(trigger);
    }

    public void Remove(Trigger trigger)
    {
        if (!ready.Remove(trigger)) waiting?.Remove(trigger);
    }

    /// <summary>Marks the next trigger as running and returns it. Returns null if no call may start yet.</summary>
    public Trigger? TakeNext(long nowMs)
    {
        if (Next is not { IsQueuedAfterCrash: false } next || next.RetryDueMs > nowMs) return null;
        next.MoveTo(CallPhase.Running);
        Running = next;
        ready.RemoveAt(0);
        return Running;
    }

    public List<Trigger> TakeAll()
    {
        var all = All.ToList();
        Running = null;
        ready = default;
        waiting = null;
        return all;
    }

    /// <summary>Removes the triggers that have crashed the process too often, and returns them with the reason for their failure.</summary>
    public List<(Trigger Trigger, string Reason)> TakeCrashed(ModuleConfiguration configuration)
    {
        List<(Trigger, string)> crashed = [];
        for (var index = 0; index < ready.Count; index++)
        {
            if (AttemptPolicy.CrashFailureOf(configuration, ready[index]) is not { } reason) continue;
            crashed.Add((ready[index], reason));
            ready.RemoveAt(index--);
        }

        return crashed;
    }

    private void Insert(Trigger trigger, Predicate<Trigger> isNewer)
    {
        SmallList<Trigger> newer = default;
        while (ready.Count > 0 && ready[^1] is var last && isNewer(last))
        {
            newer.Add(last);
            ready.RemoveAt(ready.Count - 1);
        }
        ready.Add(trigger);
        for (var place = newer.Count - 1; place >= 0; place--) ready.Add(newer[place]);
    }
}
