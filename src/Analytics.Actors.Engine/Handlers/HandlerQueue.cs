using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Stations;

namespace Analytics.Actors.Engine.Handlers;

/// <summary>Runs the pending calls of one batch handler in one shard, under the <see cref="AttemptPolicy"/>.</summary>
/// <remarks>Invariant: the calls never overlap, and they end in the order in which they were queued. Only a failed call that is set aside can be
/// overtaken. A timed-out call blocks the queue until its code returns.</remarks>
internal sealed class HandlerQueue(ModuleConfiguration module, CallRegister register, HandlerRows rows, HandlerOutcomes outcomes) : ICallOwner
{
    private readonly LinkedList<HandlerCall> calls = new();
    private readonly ModuleConfiguration handler = module.Handler!;
    private HandlerCall? running;
    private bool isStuck;

    public string Id => "";

    /// <summary>The name of the handler: <c>MODULE.handler</c>.</summary>
    public string Name => handler.Name;

    /// <summary>The pending calls, oldest first.</summary>
    public IReadOnlyCollection<HandlerCall> Calls => calls;

    /// <summary>The size of the results of all pending calls.</summary>
    public long Bytes { get; private set; }

    /// <summary>When the next call may start, in ms; null if a call is running or the next one waits for something other than time.</summary>
    public long? NextDueMs => running is null && !isStuck && !register.IsClosed && !register.IsHolding && !register.Modules.IsSuspended(Name)
        && Next is { IsCommitted: true, Trigger.IsQueuedAfterCrash: false } next ? next.Trigger.RetryDueMs : null;

    private HandlerCall? Next
    {
        get
        {
            var node = calls.First;
            while (node is { Value.IsSetAside: true }) node = node.Next;
            // A revision must not overtake an earlier one of its batch.
            for (var before = node?.Previous; before is not null; before = before.Previous)
                if (before.Value.BatchId == node!.Value.BatchId) return null;
            return node?.Value;
        }
    }

    /// <summary>Returns the state of a pending call, for diagnostics: running, retry or queued.</summary>
    public string StateOf(HandlerCall call) => call == running ? "running" : call.Trigger.RetryDueMs > 0 ? "retry" : "queued";

    public void Add(HandlerCall call)
    {
        calls.AddLast(call);
        Bytes += call.Bytes;
        register.Add(call.Trigger, this);
    }

    /// <summary>Starts the next call if it is due. A call that has crashed the process too often fails instead.</summary>
    public void Start(long nowMs)
    {
        while (NextDueMs <= nowMs)
        {
            var call = Next!;
            if (AttemptPolicy.CrashFailureOf(handler, call.Trigger) is { } reason)
            {
                Finish(call, new CallOutcome(CallOutcomeKind.Error, default, reason), nowMs);
            }
            else if (!AttemptPolicy.TryQueueAfterCrash(register, handler, call.Trigger))
            {
                running = call;
                rows.Change(call);
                AttemptPolicy.Begin(register, this, handler, call.Trigger, call.ToInput(), nowMs);
            }
        }
    }

    public void CallReturned(Trigger trigger, CallOutcome outcome, bool releases, long nowMs)
    {
        var call = Find(trigger);
        if (call == running) (running, isStuck) = (null, !releases);
        call.IsSetAside = false;
        if (AttemptPolicy.TryScheduleRetry(handler, trigger, call.BatchId, outcome, nowMs))
        {
            if (outcome.Kind != CallOutcomeKind.Deferred) outcomes.Retry(call, outcome);
            rows.Change(call);
        }
        else
        {
            if (outcome.IsSuccess) register.Modules.Succeeded(Name);
            Finish(call, outcome, nowMs);
        }

        Start(nowMs);
    }

    public void CallReleased(string module, long nowMs)
    {
        isStuck = false;
        Start(nowMs);
    }

    public void StartWaitingCall(long nowMs) => Start(nowMs);

    public bool HasWorked(string module) => register.Modules.Worked.Contains(Name);

    public void SetAside(Trigger trigger, long nowMs)
    {
        if (running?.Trigger != trigger) return;
        running.IsSetAside = true;
        running = null;
        Start(nowMs);
    }

    public void ModuleResumed(string module, long nowMs)
    {
        foreach (var call in calls)
            if (call != running && !call.IsSetAside && AttemptPolicy.RestoreAttempts(call.Trigger)) rows.Change(call);
        Start(nowMs);
    }

    public bool MayProbe(Trigger trigger, bool mustBeNext) => running is null && !isStuck && (!mustBeNext || calls.First!.Value.Trigger == trigger);

    // Only a committed call has the same input for every owner.
    public ModuleInput? TryBuildInput(Trigger trigger, long nowMs) => Find(trigger) is { IsCommitted: true } call ? call.ToInput() : null;

    // Only the oldest call of the shard is of interest, so the time of this queue's oldest call serves for all its calls.
    public long? InputMsOf(Trigger trigger) => calls.First!.Value.State.CreatedMs;

    /// <summary>Limits the retry delay to its own duration from the current time, in case the clock was set back.</summary>
    public void LimitTimers(long nowMs)
    {
        if (Next is { } next) AttemptPolicy.LimitRetryDelay(handler, next.Trigger, nowMs);
    }

    /// <summary>Interrupts the calls without an outcome for a graceful stop. An interrupted call does not count as an attempt.</summary>
    public void Interrupt()
    {
        foreach (var call in calls.Where(call => call == running || call.IsSetAside))
        {
            call.IsSetAside = false;
            AttemptPolicy.Interrupt(call.Trigger);
            rows.Change(call);
        }

        running = null;
    }

    private HandlerCall Find(Trigger trigger) => running?.Trigger == trigger ? running : calls.First(call => call.Trigger == trigger);

    private void Finish(HandlerCall call, in CallOutcome outcome, long nowMs)
    {
        calls.Remove(call);
        Bytes -= call.Bytes;
        register.Remove(call.Trigger);
        rows.Delete(call);
        outcomes.Finish(call, module, outcome, nowMs);
    }
}
