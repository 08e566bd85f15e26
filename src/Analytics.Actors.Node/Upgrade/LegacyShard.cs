using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Node.Upgrade;

/// <summary>A shard in the format of an earlier release, while the upgrade converts it to the current format.</summary>
internal sealed class LegacyShard(RecoveredShard recovered)
{
    private readonly ShardState state = ShardState.Parser.ParseFrom(recovered.ShardState);
    private readonly List<OutboxEntry> queued = [];
    private readonly List<OutboxAcknowledgement> removed = [];
    private readonly List<PartitionPosition> positions = [];
    private long number = recovered.CheckpointNumber;

    public ShardId Id => recovered.Shard;

    public IReadOnlyList<OutboxEntry> Outbox => recovered.Outbox;

    /// <summary>Whether the internal Kafka topics, through which the earlier release's nodes exchanged messages, must still be read.</summary>
    public bool HasUnreadTopics => !state.InternalTopicsRead;

    /// <summary>Whether the shard already had a checkpoint or has messages to write.</summary>
    public bool NeedsCheckpoint => number > 0 || queued.Count > 0;

    public long QueuedBytes { get; private set; }

    /// <summary>Returns the shard's position in a log, or null if the shard has read nothing from the log.</summary>
    public long? PositionIn(TopicPartition log, int incarnation = 0) =>
        recovered.Positions.FirstOrDefault(position => position.Partition == log && position.Incarnation == incarnation)?.Next;

    /// <summary>Converts a record of one of the two internal topics, sent or unsent, to a message from this shard to itself.</summary>
    /// <remarks>The shard deduplicates these records by their highest offset, so it drops a record that a later one has overtaken. Only a single
    /// channel of a single sender keeps them in order. The channel has priority, so that no new message overtakes them either.</remarks>
    /// <param name="isEvents">True for station events, false for manifests and outcomes.</param>
    public void Enqueue(bool isEvents, byte[] value, long timestampMs)
    {
        var channel = new TopicPartition(isEvents ? MessageChannel.Events : MessageChannel.Batches, Id.Value);
        queued.Add(new OutboxEntry(channel, ++state.LastMessageSequence, null, value, [], timestampMs));
        QueuedBytes += value.Length;
    }

    /// <summary>Removes a destination's outbox entries up to this sequence number, because they were sent or rerouted.</summary>
    public void Acknowledge(TopicPartition destination, long upTo) => removed.Add(new OutboxAcknowledgement(destination, upTo));

    /// <summary>Records that a log has been migrated up to this position.</summary>
    public void Advance(PartitionPosition position) => positions.Add(position);

    /// <param name="isLast">True if the shard's migration is complete.</param>
    public ShardCheckpoint TakeCheckpoint(bool isLast)
    {
        state.InternalTopicsRead |= isLast;
        var checkpoint = new ShardCheckpoint
        {
            Shard = Id, Epoch = recovered.Epoch, Number = ++number, ShardState = Google.Protobuf.MessageExtensions.ToByteArray(state),
            Entities = [], Positions = [.. positions], DedupOffsets = [], OutboxAdded = [.. queued], OutboxRemoved = [.. removed],
            // After a crash of the earlier release, the next owner must still run crash recovery.
            Release = isLast && recovered.ReleasedGracefully, Version = long.MaxValue,
        };
        queued.Clear();
        removed.Clear();
        positions.Clear();
        QueuedBytes = 0;
        return checkpoint;
    }
}
