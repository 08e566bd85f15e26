using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Batches;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Forecasts;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Engine.Shards.Outages;
using Analytics.Actors.Engine.Stations;
using Google.Protobuf;

namespace Analytics.Actors.Engine.Shards;

/// <summary>
/// Saves a shard's own state and restores it at takeover. Stations have separate rows (<see cref="StationRows"/>) and are loaded on demand.
/// </summary>
internal sealed class ShardRecovery(
    PipelineConfiguration pipeline, ShardOutputs outputs, CallRegister calls, GlobalWindows globals, ShardStations stations,
    PartitionCursors cursors,
    BatchRegister batches, DedupOffsets offsets, MessageReceiver receiver, Deduplicator deduplicator, ShardScores scores,
    ISourceObserver[] observers, ShardSuspensions suspensions, bool isExactlyOnce)
{
    private readonly StateWriter writer = new();

    /// <summary>Initializes a new shard from the state that the takeover read.</summary>
    public void Load(RecoveredShard recovered, long nowMs)
    {
        var state = ShardState.Parser.ParseFrom(recovered.ShardState);
        calls.NextTriggerId = Math.Max(1, state.NextTrigger);
        calls.Modules.Worked.AddRange(state.WorkedModules.Intersect(pipeline.Callables.Select(module => module.Name)));
        calls.Modules.WithTimers.AddRange(state.ModulesWithTimers.Intersect(pipeline.Modules.Keys));
        suspensions.Restore(state.Delayed, nowMs);
        deduplicator.MissingRecords = state.MissingRecords;
        batches.LateOutcomes = state.LateOutcomes;
        outputs.DeadLetters.Restore(state);
        foreach (var clock in state.WindowClocks) batches.Restore(clock);
        stations.Count = state.Stations;
        stations.Scan.RestoreLookupDigest(state.LookupDigest);
        scores.Restore(state.Scores);
        RestoreClocks(state, nowMs);
        outputs.Channels.Restore(state);
        if (isExactlyOnce) outputs.Claim.Restore(state.Writer);
        foreach (var destination in state.Destinations)
        {
            outputs.Outbox.Restore(new TopicPartition(destination.Topic, destination.Partition), destination.NextSequence);
        }

        outputs.Outbox.Restore(state.LastMessageSequence);
        receiver.ReshardSequence = state.ReshardedSequence;
        foreach (var position in recovered.Positions) cursors.Restore(position);
        foreach (var rewound in state.Rewound) cursors.Restore(new TopicPartition(rewound.Topic, rewound.Partition), rewound.ReadUntil);
        foreach (var dedup in recovered.DedupOffsets) offsets.Restore(dedup);
        foreach (var entry in recovered.Outbox) outputs.Outbox.Restore(entry);
        foreach (var entity in recovered.Entities)
        {
            if (entity.Kind != EntityKind.Global) continue;
            if (pipeline.Topics.TryGetValue(entity.Key, out var topic)) globals.Restore(topic, entity.State!);
            else if (pipeline.DeviceWindows.GetValueOrDefault(entity.Key)?.RowsOf is { } table) globals.Tables.Restore(table, entity.State!);
            else Array.Find(observers, observer => observer.Topic.Name == entity.Key)?.Restore(entity.State!);
        }

        foreach (var batch in BatchRows.Load(recovered.Entities.Where(entity => entity.Kind == EntityKind.Batch)))
            batches.Restore(batch);
    }

    /// <summary>
    /// Serializes a <see cref="ShardState"/>. Every checkpoint contains one, so its many destinations are written without message objects.
    /// </summary>
    public byte[] Save(long nowMs)
    {
        for (var index = calls.Modules.WithTimers.Count - 1; index >= 0; index--)
            writer.Text(ShardState.ModulesWithTimersFieldNumber, calls.Modules.WithTimers[index]);
        writer.Number(ShardState.ReplayedResultsFieldNumber, outputs.DeadLetters.ReplayedResults);
        writer.Number(ShardState.FailedWindowMsFieldNumber, outputs.DeadLetters.FailedWindowMs);
        Write(ShardState.DelayedFieldNumber, suspensions.Save(nowMs));
        for (var index = calls.Modules.Worked.Count - 1; index >= 0; index--) writer.Text(ShardState.WorkedModulesFieldNumber, calls.Modules.Worked[index]);
        Write(ShardState.MergedChannelsFieldNumber, outputs.Channels.All);
        writer.Number(ShardState.LookupDigestFieldNumber, stations.Scan.SavedLookupDigest);
        SaveClocks();
        writer.Text(ShardState.WriterFieldNumber, outputs.Claim.Writer);
        Write(ShardState.ScoresFieldNumber, scores.Save());
        Write(ShardState.RewoundFieldNumber, cursors.SaveRewound());
        writer.Number(ShardState.ReshardedSequenceFieldNumber, receiver.ReshardSequence);
        writer.Number(ShardState.LastMessageSequenceFieldNumber, outputs.Outbox.LastMessageSequence);
        writer.Number(ShardState.LastDeadLetterMsFieldNumber, outputs.DeadLetters.LastTimeMs);
        writer.Number(ShardState.LastDeadLetterFieldNumber, outputs.DeadLetters.LastNumber);
        Write(ShardState.WindowClocksFieldNumber, batches.SaveClocks());
        writer.Number(ShardState.StationsFieldNumber, stations.Count);
        writer.Number(ShardState.LateOutcomesFieldNumber, batches.LateOutcomes);
        writer.Number(ShardState.MissingRecordsFieldNumber, deduplicator.MissingRecords);
        for (var index = outputs.Outbox.PartitionCount - 1; index >= 0; index--)
        {
            var start = writer.Length;
            var (destination, next) = outputs.Outbox.NextSequenceAt(index);
            writer.Number(DestinationState.NextSequenceFieldNumber, next);
            writer.Number(DestinationState.PartitionFieldNumber, destination.Partition);
            writer.Text(DestinationState.TopicFieldNumber, destination.Topic);
            writer.Close(ShardState.DestinationsFieldNumber, start);
        }

        writer.Number(ShardState.NextTriggerFieldNumber, calls.NextTriggerId);
        return writer.Take();
    }

    /// <summary>Returns the start of the earliest backlog among stored clocks, or 0 if none has a backlog.</summary>
    public static long BacklogFromMsOf(IEnumerable<GroupClockState> clocks) =>
        clocks.Select(clock => clock.BacklogFromMs).Where(fromMs => fromMs > 0).DefaultIfEmpty().Min();

    private void RestoreClocks(ShardState state, long nowMs)
    {
        foreach (var group in outputs.Clocks.Groups?.All ?? [])
        {
            // If a new pipeline has united several groups, one of them may have a backlog.
            var parts = state.GroupClocks.Where(saved => group.Continues(saved.Group)).ToList();
            if (parts.Count > 0) outputs.Clocks.Of(group).Restore(parts.Min(saved => saved.TimeMs), BacklogFromMsOf(parts), nowMs);
        }
    }

    private void SaveClocks()
    {
        var groups = outputs.Clocks.Groups?.All ?? [];
        for (var index = groups.Count - 1; index >= 0; index--)
        {
            if (outputs.Clocks.Of(groups[index]) is not { StoredMs: > 0 } clock) continue;
            var start = writer.Length;
            writer.Number(GroupClockState.BacklogFromMsFieldNumber, clock.BacklogFromMs);
            writer.Number(GroupClockState.TimeMsFieldNumber, clock.StoredMs);
            writer.Text(GroupClockState.GroupFieldNumber, groups[index].Name);
            writer.Close(ShardState.GroupClocksFieldNumber, start);
        }
    }

    private void Write(int field, IEnumerable<IMessage> messages)
    {
        var all = messages.ToArray();
        for (var index = all.Length - 1; index >= 0; index--) writer.Message(field, all[index]);
    }
}
