using Analytics.Actors.Core;
using Analytics.Actors.Engine.Shards;

namespace Analytics.Actors.Engine.Nodes;

/// <summary>
/// Runs the last attempt of a call alone on the node. A crash counts against every call in progress, so only a crash during an isolated
/// call shows which call is the cause.
/// </summary>
/// <remarks>
/// Invariant: from the checkpoint that records an isolated attempt until the checkpoint that records its outcome, the node dispatches no
/// other call. The code of a call that has timed out, or whose shard has closed, may still run, because nothing can stop it.
/// </remarks>
/// <param name="isCoordinated">The process has other shard executors, so an <see cref="IsolationCoordinator"/> grants the turns.</param>
internal sealed class CallIsolation(SortedList<ShardId, ShardSlot> slots, bool isCoordinated)
{
    // Two crashes under load can leave thousands of suspects. After this time the deferred calls get a turn.
    private const long TurnMs = 1_000;

    private Shard? current;
    private long? turnBeganMs;
    private Turn turn;
    private bool hasRequested, wasResumed;

    /// <summary>The part that this executor has in the coordinator's current turn.</summary>
    private enum Turn { None, Draining, Drained, Granted }

    /// <summary>Calls other than the isolated call stay in their shards.</summary>
    public bool IsDeferring { get; private set; }

    /// <summary>Handles a message of the coordinator.</summary>
    public void Handle(IsolationMessage message)
    {
        turn = message switch { CallsSuspended => Turn.Draining, IsolationGranted => Turn.Granted, CallsResumed => Turn.None };
        wasResumed |= message is CallsResumed;
    }

    /// <summary>Advances the isolation. Returns true if a shard has changed, or if deferred calls may be dispatched.</summary>
    public bool Settle(long nowMs, List<NodeEffect> effects) => isCoordinated ? SettleCoordinated(nowMs, effects) : SettleAlone(nowMs);

    private bool SettleAlone(long nowMs)
    {
        var hasChanged = false;
        if (ContinueTurn(nowMs, ref hasChanged)) return hasChanged;
        hasChanged |= IsDeferring;
        IsDeferring = false;
        return hasChanged;
    }

    private bool SettleCoordinated(long nowMs, List<NodeEffect> effects)
    {
        var hasChanged = false;
        if (turn == Turn.Granted && !ContinueTurn(nowMs, ref hasChanged))
        {
            turn = Turn.Drained;
            hasRequested = false;
            effects.Add(new ReleaseIsolation());
        }

        if (!hasRequested && FindSuspect() is not null)
        {
            hasRequested = true;
            effects.Add(new RequestIsolation());
        }

        // The next suspension may arrive together with the resumption. The deferred calls start nevertheless, and their outcomes cause the
        // next step.
        var defers = turn != Turn.None && !(wasResumed && turn == Turn.Draining && HasDeferredCalls());
        hasChanged |= defers != IsDeferring;
        IsDeferring = defers;
        wasResumed = false;
        if (defers && turn == Turn.Draining && !HasDispatchedCalls())
        {
            turn = Turn.Drained;
            effects.Add(new ReportCallsDrained());
        }

        return hasChanged;
    }

    // Starts the next isolated call if it may start. Returns false when the turn is over.
    private bool ContinueTurn(long nowMs, ref bool hasChanged)
    {
        if (current is not null && current.Calls.IsIsolating && slots.GetValueOrDefault(current.Id)?.Shard == current) return true;
        current = null;
        while (FindSuspect() is { } shard)
        {
            // An executor cannot see the deferred calls of other executors, so it assumes that there are some.
            if (turnBeganMs is { } began && Math.Abs(nowMs - began) >= TurnMs && (isCoordinated || HasDeferredCalls())) break;
            IsDeferring = true;
            if (HasDispatchedCalls()) return true;
            turnBeganMs ??= nowMs;
            shard.StartIsolatedCall(nowMs);
            hasChanged = true;
            // Otherwise the call has failed without running.
            if (!shard.Calls.IsIsolating) continue;
            current = shard;
            return true;
        }

        turnBeganMs = null;
        return false;
    }

    private bool HasDeferredCalls() => slots.Values.Any(slot => slot.Shard?.Outputs.Calls.Count > 0);

    private bool HasDispatchedCalls() => slots.Values.Any(slot => slot.Shard?.Calls.DispatchedCount > 0);

    /// <summary>Dispatches the calls of a shard that may run now.</summary>
    public void Dispatch(Shard shard, List<NodeEffect> effects)
    {
        var calls = shard.Outputs.Calls;
        if (!IsDeferring)
        {
            foreach (var call in calls) effects.Add(new BeginCall(call));
            calls.Clear();
        }
        else if (shard.Calls.IsClosed)
        {
            shard.Calls.DropUndispatched();
        }
        else if (shard == current && IndexOfIsolated(shard) is >= 0 and var index)
        {
            effects.Add(new BeginCall(calls[index]));
            calls.RemoveAt(index);
        }
    }

    // A separate method, because the closure would otherwise be allocated by every dispatch.
    private static int IndexOfIsolated(Shard shard) => shard.Outputs.Calls.FindIndex(call => shard.Calls.IsIsolated(call.Id));

    private Shard? FindSuspect()
    {
        for (var index = 0; index < slots.Count; index++)
        {
            if (slots.GetValueAtIndex(index).Shard is { Calls.HasSuspect: true } shard) return shard;
        }

        return null;
    }
}
