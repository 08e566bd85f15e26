using Analytics.Actors.Core.Batches;
using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Forecasts;
using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Stations;
using Google.Protobuf;

namespace Analytics.Actors.Core.Shards;

/// <summary>
/// Saves a shard's own state and restores it at takeover. Stations have separate rows (<see cref="StationRows"/>) and are loaded on demand.
/// </summary>
internal sealed class ShardRecovery(
    PipelineConfiguration pipeline, ShardOutputs outputs, CallRegister calls, GlobalWindows globals, ShardStations stations, PartitionCursors logs,
    BatchRegister batches, DedupOffsets marks, MessageReceiver receiver, Deduplicator repeats, ShardScores scores)
{
    /// <summary>Fills what is new with what a takeover read.</summary>
    public void Load(RecoveredShard recovered)
    {
        var state = ShardState.Parser.ParseFrom(recovered.ShardState);
        calls.NextTriggerId = Math.Max(1, state.NextTrigger);
        repeats.MissingRecords = state.MissingRecords;
        batches.LateOutcomes = state.LateAnswers;
        outputs.DeadLetters.Restore(state.LastLetter, state.LastLetterMs);
        foreach (var clock in state.WindowClocks) batches.Restore(clock);
        stations.Count = state.Stations;
        scores.Restore(state.Scores);
        foreach (var destination in state.Destinations)
        {
            outputs.Outbox.Restore(new TopicPartition(destination.Topic, destination.Partition), destination.NextSequence);
        }

        outputs.Outbox.Restore(state.LastTold);
        receiver.ReshardSequence = state.ToldBefore;
        foreach (var position in recovered.Positions) logs.Restore(position);
        foreach (var rewound in state.Rewound) logs.Restore(new TopicPartition(rewound.Topic, rewound.Partition), rewound.ReadUntil);
        foreach (var mark in recovered.DedupOffsets) marks.Restore(mark);
        foreach (var entry in recovered.Outbox) outputs.Outbox.Restore(entry);
        foreach (var entity in recovered.Entities)
        {
            if (entity.Kind == EntityKind.Global && pipeline.Topics.TryGetValue(entity.Key, out var topic)) globals.Restore(topic, entity.State!);
        }

        foreach (var batch in BatchStateMessage.Load(recovered.Entities.Where(entity => entity.Kind == EntityKind.Batch))) batches.Restore(batch);
    }

    public byte[] Save()
    {
        var state = new ShardState
        {
            NextTrigger = calls.NextTriggerId,
            MissingRecords = repeats.MissingRecords,
            LateAnswers = batches.LateOutcomes,
            LastLetter = outputs.DeadLetters.LastNumber,
            LastLetterMs = outputs.DeadLetters.LastTimeMs,
            LastTold = outputs.Outbox.LastMessageSequence,
            ToldBefore = receiver.ReshardSequence,
            Stations = stations.Count,
        };
        state.WindowClocks.AddRange(batches.SaveClocks());
        state.Scores.AddRange(scores.Save());
        state.Rewound.AddRange(logs.SaveRewound());
        foreach (var (destination, next) in outputs.Outbox.NextSequences)
        {
            state.Destinations.Add(new DestinationState { Topic = destination.Topic, Partition = destination.Partition, NextSequence = next });
        }

        return state.ToByteArray();
    }
}
