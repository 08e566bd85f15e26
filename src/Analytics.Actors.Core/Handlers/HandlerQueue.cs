using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Stations;

namespace Analytics.Actors.Core.Handlers;

/// <summary>Runs the pending calls of one batch handler in one shard, under the <see cref="AttemptPolicy"/>.</summary>
/// <remarks>Invariant: the calls never overlap, and they end in the order in which they were queued. A timed-out call blocks the queue until its code
/// returns.</remarks>
internal sealed class HandlerQueue(ModuleConfiguration module, CallRegister register, HandlerRows rows, HandlerOutcomes outcomes) : ICallOwner
{
    private readonly Queue<HandlerCall> calls = new();
    private readonly ModuleConfiguration handler = module.Handler!;
    private bool isRunning, isStuck;

    public string Id => "";

    /// <summary>The name of the handler: <c>MODULE.handler</c>.</summary>
    public string Name => handler.Name;

    /// <summary>The pending calls, oldest first.</summary>
    public IReadOnlyCollection<HandlerCall> Calls => calls;

    /// <summary>The size of the results of all pending calls.</summary>
    public long Bytes { get; private set; }

    /// <summary>When the oldest call may start, in ms; null if it is running or waits for something other than time.</summary>
    public long? NextDueMs => !isRunning && !isStuck && !register.IsClosed && !register.IsHolding
        && calls.TryPeek(out var next) && next is { IsCommitted: true, Trigger.AwaitsIsolation: false } ? next.Trigger.RetryDueMs : null;

    /// <summary>Returns the state of a pending call, for diagnostics: running, retry or queued.</summary>
    public string StateOf(HandlerCall call) => isRunning && call == calls.Peek() ? "running" : call.Trigger.RetryDueMs > 0 ? "retry" : "queued";

    public void Add(HandlerCall call)
    {
        calls.Enqueue(call);
        Bytes += call.State.Upload.Length;
        register.Add(call.Trigger, this);
    }

    /// <summary>Starts the oldest call if it is due. A call that has crashed the process too often fails instead.</summary>
    public void Start(long nowMs)
    {
        while (NextDueMs <= nowMs)
        {
            var call = calls.Peek();
            if (AttemptPolicy.CrashFailureOf(handler, call.Trigger) is { } reason)
            {
                Finish(new CallOutcome(CallOutcomeKind.Error, default, reason), nowMs);
            }
            else if (!AttemptPolicy.TryAwaitIsolation(register, handler, call.Trigger))
            {
                isRunning = true;
                rows.Change(call);
                AttemptPolicy.Begin(register, handler, call.Trigger, call.ToInput(), nowMs);
            }
        }
    }

    public void CallReturned(Trigger trigger, CallOutcome outcome, bool releases, long nowMs)
    {
        isRunning = false;
        isStuck = !releases;
        if (AttemptPolicy.TryScheduleRetry(handler, trigger, outcome, nowMs))
        {
            outcomes.Retry(calls.Peek(), outcome);
            rows.Change(calls.Peek());
        }
        else
        {
            Finish(outcome, nowMs);
        }

        Start(nowMs);
    }

    public void CallReleased(string module, long nowMs)
    {
        isStuck = false;
        Start(nowMs);
    }

    public void StartIsolatedCall(long nowMs) => Start(nowMs);

    // Only the oldest call of the shard is of interest, so the time of this queue's oldest call serves for all its calls.
    public long? InputMsOf(Trigger trigger) => calls.Peek().State.CreatedMs;

    /// <summary>Limits the retry delay to its own duration from the current time, in case the clock was set back.</summary>
    public void LimitTimers(long nowMs)
    {
        if (calls.TryPeek(out var next)) AttemptPolicy.LimitRetryDelay(handler, next.Trigger, nowMs);
    }

    /// <summary>Interrupts the running call for a graceful stop. An interrupted call does not count as an attempt.</summary>
    public void Interrupt()
    {
        if (!isRunning) return;
        isRunning = false;
        AttemptPolicy.Interrupt(calls.Peek().Trigger);
        rows.Change(calls.Peek());
    }

    private void Finish(in CallOutcome outcome, long nowMs)
    {
        var call = calls.Dequeue();
        Bytes -= call.State.Upload.Length;
        register.Remove(call.Trigger);
        rows.Delete(call);
        outcomes.Finish(call, module, outcome, nowMs);
    }
}
