using Analytics.Actors.Core;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Engine.Nodes;

/// <summary>
/// Limits the rate of the commits that somebody waits for. The pause after a commit is a multiple of its duration. The multiple depends on the work that
/// the next commit can gather by waiting: none, the results of running calls, or further changes to the same rows. A commit also waits for the
/// fast calls of the latest records, for at most the duration of the last commit.
/// </summary>
internal sealed class CommitPause(NodeSettings settings, SortedList<ShardId, ShardSlot> slots)
{
    private const int ResultsFactor = 2, StateFactor = 8, BacklogFactor = 16;

    // Live results wait only for a commit with this much state of stations, and beyond this time only with the factor for results.
    private const int LargeStateBytes = 256 * 1024;
    private const long LiveMaxMs = 100;

    // The overhead of a row or an output in addition to its payload.
    private const int RowBytes = 200;

    // Each output partition costs a broker request. The partitions are counted in a sample of the outputs.
    private const int PartitionsPerMs = 4, OutputsSampled = 200;

    private readonly long minMs = Math.Min(settings.UrgentIntervalMinMs, settings.CheckpointWaitingMs);
    private readonly HashSet<TopicPartition> sampledPartitions = [];
    private long tookMs, resultsMs = settings.CheckpointWaitingMs, stateMs;

    // When the last records arrived before somebody began to wait. Later records do not extend the wait.
    private long awaitedRecordsMs;

    public void RecordsArrived(long nowMs)
    {
        for (var index = 0; index < slots.Count; index++)
            if (slots.GetValueAtIndex(index).AwaitedMs <= nowMs) return;
        awaitedRecordsMs = nowMs;
    }

    public void SetBack(long ms) => awaitedRecordsMs -= ms;

    public void Committed(IReadOnlyList<ShardCheckpoint> checkpoints, long durationMs)
    {
        tookMs = durationMs;
        resultsMs = Math.Clamp((ResultsFactor * tookMs) + (PartitionsOf(checkpoints) / PartitionsPerMs), minMs, settings.CheckpointWaitingMs);
        var writingMs = tookMs * LargeStateShareOf(checkpoints);
        stateMs = (long)Math.Max(ResultsFactor * writingMs, Math.Min(StateFactor * writingMs, LiveMaxMs));
    }

    /// <summary>Returns when the pause after the last commit ends.</summary>
    public long EndMs(long committedMs) => Math.Max(RateLimitEndMs(committedMs), FastCallsEndMs());

    // Outcomes that just miss a commit wait for all of it, and then need one of their own. With a distant database, that takes longer than their calls.
    private long FastCallsEndMs()
    {
        for (var index = 0; index < slots.Count; index++)
            if (slots.GetValueAtIndex(index).Shard?.Calls.CountFast(awaitedRecordsMs) > 0) return awaitedRecordsMs + Math.Min(tookMs, LiveMaxMs);
        return 0;
    }

    private long RateLimitEndMs(long committedMs)
    {
        bool hasCalls = false, hasRecords = false, isLive = false;
        var backlogMs = 0L;
        for (var index = 0; index < slots.Count; index++)
        {
            if (slots.GetValueAtIndex(index) is not { Shard: { } shard } slot) continue;
            hasCalls |= shard.Calls.RunningCount > 0;
            hasRecords |= shard.HasUnsavedRecords && !slot.MayDefer;
            isLive |= slot.NeedsPromptCommit || RecordAge.IsLive(slot.LastLiveMs, committedMs);
            backlogMs = Math.Max(backlogMs, slot.LastBacklogMs);
        }

        var endMs = committedMs + (hasRecords ? Math.Max(resultsMs, stateMs) : hasCalls ? resultsMs : minMs - tookMs);
        if (isLive) return endMs;
        // A backlog that has stalled may be waiting for this commit.
        var stalledMs = backlogMs + (hasCalls ? LiveMaxMs : 0) + settings.CheckpointWaitingMs;
        return Math.Max(endMs, Math.Min(committedMs + (BacklogFactor * tookMs), stalledMs));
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

    // Outputs are written once however long the pause is, so their share of a commit does not count.
    private static double LargeStateShareOf(IReadOnlyList<ShardCheckpoint> checkpoints)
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

        return stateBytes < LargeStateBytes ? 0 : (double)stateBytes / (stateBytes + outputBytes);
    }
}
