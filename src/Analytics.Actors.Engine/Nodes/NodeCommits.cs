using System.Runtime.InteropServices;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Batches;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Shards;

namespace Analytics.Actors.Engine.Nodes;

/// <summary>
/// Schedules an executor's group commits. One commit is in progress at a time. A commit starts when somebody waits for it (<see cref="Shard.AwaitedMs"/>)
/// and the <see cref="CommitPause"/> has ended. Any other change starts one after the checkpoint interval. While records keep arriving, a shard that
/// <see cref="Shard.MayDefer"/> joins no commit until its deferral ends.
/// </summary>
/// <param name="drawPauseMs">Returns the delay before a retry.</param>
internal sealed class NodeCommits(NodeSettings settings, SortedList<ShardId, ShardSlot> slots, Func<int> drawPauseMs)
{
    // All deferrals end after this many checkpoint intervals without records, because a longer wait would gather nothing.
    private const int QuietIntervals = 2;

    private readonly CommitPause pause = new(settings, slots);
    private readonly List<OutcomeLinger> lingers = [];
    private IReadOnlyList<ShardCheckpoint>? inFlight;

    // Why the last commit failed. Each reason is logged once, because the store may be unavailable for hours.
    private string? loggedFailure;
    private long lastMs, recordsMs;

    /// <summary>When the failed commit is retried, in ms.</summary>
    public long? RetryMs { get; private set; }

    /// <summary>When the next commit is due, in ms. Null if no shard has changes or a commit is in progress.</summary>
    public long? DueMs
    {
        get
        {
            if (inFlight is not null) return null;
            long? awaitedMs = null, changedMs = null;
            for (var index = 0; index < slots.Count; index++)
            {
                if (slots.GetValueAtIndex(index) is not { IsDirty: true, Shard: not null } slot) continue;
                awaitedMs = DueTimes.Earlier(awaitedMs, slot.AwaitedMs);
                changedMs = DueTimes.Earlier(changedMs, slot.MayDefer ? DeferralEndMs(slot) : lastMs);
            }

            return DueTimes.Earlier(
                awaitedMs is { } neededMs ? Math.Max(neededMs, pause.EndMs(lastMs)) : null,
                changedMs is { } readyMs ? Math.Max(readyMs, lastMs + settings.CheckpointIdleMs) : null);
        }
    }

    public void RecordsArrived(long nowMs)
    {
        recordsMs = nowMs;
        pause.RecordsArrived(nowMs);
    }

    /// <summary>Shifts the timers after the clock was set back by this amount.</summary>
    public void SetBack(long ms)
    {
        lastMs -= ms;
        recordsMs -= ms;
        RetryMs -= ms;
        pause.SetBack(ms);
    }

    /// <inheritdoc cref="OutcomeLinger.Settle"/>
    public void SettleOutcomes()
    {
        for (var index = 0; index < slots.Count; index++)
            if (slots.GetValueAtIndex(index).Shard is { } shard) lingers.Add(shard.Linger);
        foreach (var linger in lingers) linger.Settle(CollectionsMarshal.AsSpan(lingers));
        lingers.Clear();
    }

    /// <summary>True if a commit should start now.</summary>
    public bool IsDue(long nowMs)
    {
        if (inFlight is not null) return false;
        for (var index = 0; index < slots.Count; index++)
            if (slots.GetValueAtIndex(index).ReleaseIsDue(nowMs)) return true;
        return DueMs <= nowMs;
    }

    /// <summary>Takes the shard's checkpoint if it belongs to the commit that starts now.</summary>
    public void AddCheckpoint(ShardSlot slot, List<ShardCheckpoint> checkpoints, long nowMs)
    {
        if (slot.Shard is not { } shard) return;
        var release = slot.ReleaseIsDue(nowMs);
        // The final checkpoint reverts the attempts of running calls, so the next owner does not count them.
        if (release) slot.CallsUnfinished = shard.Calls.RunningCount;
        var isIntervalOver = slot.CheckpointMs + settings.CheckpointIdleMs <= nowMs;
        var isDeferralOver = DeferralEndMs(slot) <= nowMs;
        var hasReason = release || (shard.IsDirty && (isDeferralOver || !shard.MayDefer)) || (shard.HasAcknowledged && isIntervalOver);
        if (!hasReason) return;
        if (isDeferralOver)
        {
            shard.EndDeferral();
            slot.DeferredSinceMs = nowMs;
        }

        slot.CheckpointMs = nowMs;
        checkpoints.Add(shard.TakeCheckpoint(release, nowMs));
        slot.IsEnding |= release;
        slot.Refresh();
    }

    public void Start(List<ShardCheckpoint> checkpoints, long nowMs, List<NodeEffect> effects)
    {
        lastMs = nowMs;
        inFlight = checkpoints;
        effects.Add(new Commit(checkpoints));
    }

    /// <summary>Retries the failed commit if its delay has elapsed.</summary>
    public void RetryIfDue(long nowMs, List<NodeEffect> effects)
    {
        if (!(RetryMs <= nowMs)) return;
        RetryMs = null;
        effects.Add(new Commit(inFlight!));
    }

    /// <summary>Handles a completed commit.</summary>
    /// <returns>The outcome of each checkpoint whose shard still runs on this node.</returns>
    public List<(ShardSlot Slot, long Number, CheckpointOutcome Outcome)> Finish(
        IReadOnlyList<CheckpointOutcome> outcomes, long nowMs, List<NodeEffect> effects)
    {
        if (inFlight is not { } checkpoints) return [];
        if (loggedFailure is not null) effects.Add(new Warn("The store is accepting checkpoints again."));
        loggedFailure = null;
        pause.Committed(checkpoints, nowMs - lastMs);
        lastMs = nowMs;
        List<(ShardSlot Slot, long Number, CheckpointOutcome Outcome)> running = new(checkpoints.Count);
        foreach (var (checkpoint, outcome) in TakeInFlight().Zip(outcomes))
            if (SlotOf(checkpoint) is { } slot) running.Add((slot, checkpoint.Number, outcome));
        return running;
    }

    public void ScheduleRetry(string reason, long nowMs, List<NodeEffect> effects)
    {
        if (inFlight is null) return;
        if (reason != loggedFailure)
            effects.Add(new Warn($"Cannot write a checkpoint to the store; retrying until it succeeds. Cause: {reason}"));
        loggedFailure = reason;
        RetryMs = nowMs + drawPauseMs();
    }

    /// <summary>Handles a commit whose outcome is unknown.</summary>
    /// <returns>The shards in the commit that still run on this node.</returns>
    public List<ShardSlot> Lose(string reason, List<NodeEffect> effects)
    {
        if (inFlight is null) return [];
        effects.Add(new Warn($"The outcome of a checkpoint commit is unknown; reloading its shards from the store. Cause: {reason}"));
        return [.. TakeInFlight().Select(SlotOf).OfType<ShardSlot>()];
    }

    private long DeferralEndMs(ShardSlot slot) =>
        Math.Min(slot.DeferredSinceMs + settings.CheckpointDeferMs, recordsMs + (QuietIntervals * settings.CheckpointIdleMs));

    private IReadOnlyList<ShardCheckpoint> TakeInFlight()
    {
        var taken = inFlight!;
        inFlight = null;
        return taken;
    }

    private ShardSlot? SlotOf(ShardCheckpoint checkpoint) =>
        slots.TryGetValue(checkpoint.Shard, out var slot) && slot.Shard?.Epoch == checkpoint.Epoch ? slot : null;
}
