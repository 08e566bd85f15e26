using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Shards;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Nodes;

/// <summary>
/// Schedules a node's group commits. One commit is in progress at a time. An urgent shard starts a commit after a short pause, and any other
/// change starts one after the checkpoint interval. While records keep arriving, a shard that <see cref="Shard.MayDefer"/> joins no commit
/// until its deferral ends. While the executor processes only a backlog, the pause is long enough for commits to take a small share of its time.
/// </summary>
/// <param name="drawPauseMs">Returns the delay before a retry.</param>
internal sealed class NodeCommits(NodeSettings settings, SortedList<ShardId, ShardSlot> slots, Func<int> drawPauseMs)
{
    // A commit with this many bytes of station and window state is followed by a longer pause, even if results are waiting. Otherwise a
    // busy node would spend its time rewriting the same rows. The pause is shorter when outputs make up more of the commit.
    private const int LargeCommitBytes = 256 * 1024;

    // The overhead of a row or an output in addition to its payload.
    private const int RowBytes = 200;

    // The pause after a large commit is this multiple of its duration, up to the limit below. It is never shorter than the ordinary
    // multiple.
    private const int PausePerLargeCommit = 8;
    private const long PauseMaxMs = 100;

    // The pause in a backlog is this multiple of the last commit's duration, up to the checkpoint interval.
    private const int PausePerBacklogCommit = 16;

    // Results accumulate for this multiple of the last commit's duration, plus 1 ms per this many output partitions. Each partition costs a
    // broker request.
    private const int PausePerCommit = 2, PartitionsPerMs = 4;

    // The number of outputs sampled to estimate how many partitions a commit writes to.
    private const int OutputsSampled = 200;

    // With more pending calls, outcomes are still arriving, and a commit would soon be followed by another.
    private const int DrainedCallsMax = 64;

    // All deferrals end after this many checkpoint intervals without records, because a longer wait would gather nothing.
    private const int QuietIntervals = 2;

    private readonly HashSet<TopicPartition> sampledPartitions = [];
    private IReadOnlyList<ShardCheckpoint>? inFlight;

    // Why the last commit failed. Each reason is logged once, because the store may be unavailable for hours.
    private string? loggedFailure;
    private long lastMs, recordsMs;

    // The minimum pause after the last commit while results are waiting, in ms.
    private long pauseMs = settings.UrgentIntervalMs;

    // The end of the pause after the last large commit. Commits that only drain results may start earlier, but they do not shorten this
    // pause.
    private long largePauseEndMs = long.MinValue;

    private long backlogPauseMs;

    // False after a commit that was expected to only drain results has turned out to be large.
    private bool mayDrain;

    /// <summary>When the failed commit is retried, in ms.</summary>
    public long? RetryMs { get; private set; }

    /// <summary>When the next commit is due, in ms. Null if no shard has changes or a commit is in progress.</summary>
    public long? DueMs
    {
        get
        {
            if (inFlight is not null) return null;
            var hasUrgent = false;
            long? otherMs = null;
            for (var index = 0; index < slots.Count; index++)
            {
                if (slots.GetValueAtIndex(index) is not { IsDirty: true, Shard: not null } slot) continue;
                hasUrgent |= slot.IsUrgent;
                if (!slot.IsUrgent) otherMs = DueTimes.Earlier(otherMs, slot.MayDefer ? DeferralEndMs(slot) : lastMs);
            }

            long? urgentMs = !hasUrgent ? null : IsDraining() ? lastMs : Math.Max(lastMs + pauseMs, largePauseEndMs);
            if (hasUrgent) urgentMs = Math.Max(urgentMs!.Value, BacklogPauseEndMs());
            return DueTimes.Earlier(urgentMs, otherMs is { } readyMs ? Math.Max(readyMs, lastMs + settings.CheckpointIntervalMs) : null);
        }
    }

    public void RecordsArrived(long nowMs) => recordsMs = nowMs;

    /// <summary>Shifts the timers after the clock was set back by this amount.</summary>
    public void SetBack(long ms)
    {
        lastMs -= ms;
        recordsMs -= ms;
        RetryMs -= ms;
        if (largePauseEndMs > long.MinValue) largePauseEndMs -= ms;
    }

    /// <summary>Starts a commit if one is due.</summary>
    public void StartIfDue(long nowMs, List<NodeEffect> effects)
    {
        if (inFlight is not null) return;
        var isDue = DueMs <= nowMs;
        for (var index = 0; index < slots.Count; index++)
        {
            var slot = slots.GetValueAtIndex(index);
            if (slot.Shard is null) continue;
            isDue |= slot.ReleaseIsDue(nowMs);
        }

        if (!isDue) return;
        List<ShardCheckpoint> checkpoints = [];
        foreach (var slot in slots.Values)
        {
            if (slot.Shard is not { } shard) continue;
            var release = slot.ReleaseIsDue(nowMs);
            // The final checkpoint reverts the attempts of running calls, so the next owner does not count them.
            if (release) slot.CallsUnfinished = shard.Calls.RunningCount;
            var isIntervalOver = slot.CheckpointMs + settings.CheckpointIntervalMs <= nowMs;
            var isDeferralOver = DeferralEndMs(slot) <= nowMs;
            var hasReason = release || (shard.IsDirty && (isDeferralOver || !shard.MayDefer)) || (shard.HasAcknowledged && isIntervalOver);
            if (!hasReason) continue;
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
        var tookMs = nowMs - lastMs;
        backlogPauseMs = Math.Min(PausePerBacklogCommit * tookMs, settings.CheckpointIntervalMs);
        var costMs = (PausePerCommit * tookMs) + (PartitionsOf(checkpoints) / PartitionsPerMs);
        pauseMs = Math.Min(settings.UrgentIntervalMs, Math.Max(settings.UrgentIntervalMinMs, costMs));
        if (Math.Min(PauseAfter(checkpoints, tookMs), settings.CheckpointIntervalMs) is > 0 and var largePauseMs)
        {
            mayDrain = lastMs >= largePauseEndMs;
            largePauseEndMs = nowMs + largePauseMs;
        }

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
        Math.Min(slot.DeferredSinceMs + settings.DeferralMaxMs, recordsMs + (QuietIntervals * settings.CheckpointIntervalMs));

    // The pause ends early if the backlog has ended or stalls, because the shards may be waiting for this commit.
    private long BacklogPauseEndMs()
    {
        var workedMs = long.MinValue;
        for (var index = 0; index < slots.Count; index++)
        {
            var slot = slots.GetValueAtIndex(index);
            if (slot.NeedsPromptCommit || RecordAge.IsLive(slot.LastLiveMs, lastMs)) return long.MinValue;
            workedMs = Math.Max(workedMs, slot.LastBacklogMs);
        }

        return Math.Min(lastMs + backlogPauseMs, workedMs + settings.UrgentIntervalMs);
    }

    private IReadOnlyList<ShardCheckpoint> TakeInFlight()
    {
        var taken = inFlight!;
        inFlight = null;
        return taken;
    }

    private ShardSlot? SlotOf(ShardCheckpoint checkpoint) =>
        slots.TryGetValue(checkpoint.Shard, out var slot) && slot.Shard?.Epoch == checkpoint.Epoch ? slot : null;

    // True if no record has followed a large commit and its calls have finished. The next commit then only moves results towards their
    // uploads. It rewrites none of the large commit's windows, and a pause would gather nothing.
    private bool IsDraining()
    {
        if (!mayDrain || lastMs >= largePauseEndMs) return false;
        var pending = 0;
        for (var index = 0; index < slots.Count; index++)
        {
            if (slots.GetValueAtIndex(index) is not { Shard: { } shard } slot) continue;
            var isDeferred = slot.MayDefer && DeferralEndMs(slot) > lastMs;
            if ((shard.HasUnsavedRecords && !isDeferred) || (pending += shard.Calls.PendingCount) > DrainedCallsMax) return false;
        }

        return true;
    }

    private int PartitionsOf(IReadOnlyList<ShardCheckpoint> checkpoints)
    {
        sampledPartitions.Clear();
        for (int shard = 0, sampled = 0; shard < checkpoints.Count; shard++)
        {
            var added = checkpoints[shard].OutboxAdded;
            for (var index = 0; index < added.Count && sampled < OutputsSampled; index++, sampled++)
                if (!MessageChannel.Is(added[index].Destination)) sampledPartitions.Add(added[index].Destination);
        }

        return sampledPartitions.Count;
    }

    private static long PauseAfter(IReadOnlyList<ShardCheckpoint> checkpoints, long tookMs)
    {
        long stateBytes = 0, outputBytes = 0;
        foreach (var checkpoint in checkpoints)
        {
            var added = checkpoint.OutboxAdded;
            var entities = checkpoint.Entities;
            for (var index = 0; index < added.Count; index++) outputBytes += RowBytes + added[index].Value.Length;
            for (var index = 0; index < entities.Count; index++)
                if (entities[index].Kind is EntityKind.Window or EntityKind.Station)
                    stateBytes += RowBytes + (entities[index].State?.Length ?? 0);
        }

        if (stateBytes < LargeCommitBytes) return 0;
        var stateMs = (double)tookMs * stateBytes / (stateBytes + outputBytes);
        return (long)Math.Max(PausePerCommit * stateMs, Math.Min(PausePerLargeCommit * stateMs, PauseMaxMs));
    }
}
