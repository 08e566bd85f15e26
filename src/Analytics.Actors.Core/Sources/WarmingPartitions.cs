using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Core.Sources;

/// <summary>
/// The source partitions in which a shard has warm history left to read. Live records of the topics that feed the same modules wait for
/// that history. Otherwise the first calls would see half-filled windows, and the history would arrive after newer data.
/// </summary>
/// <remarks>Invariant: history never waits, so partitions cannot wait for each other.</remarks>
internal sealed class WarmingPartitions(PipelineConfiguration pipeline)
{
    private readonly Dictionary<TopicPartition, long> untilOffsets = [];

    // For each module, the Kafka topics that its input comes from, directly or through its dependencies.
    private List<HashSet<string>>? inputs;

    // The topics whose live records wait. Null after a change.
    private HashSet<string>? waiting;

    public bool IsEmpty => untilOffsets.Count == 0;

    /// <summary>Increases whenever a partition stops warming, so that the waiting partitions are checked again.</summary>
    public int Version { get; private set; }

    /// <summary>Registers an opened partition with the shard's position in it.</summary>
    public void Open(SourceOpening opening, long position)
    {
        var until = Math.Min(opening.WarmUntil, opening.Barrier ?? long.MaxValue);
        // A partition that is stopped until an operator decides must not stop the others.
        if (position >= until || position < opening.First)
        {
            Remove(opening.Partition);
            return;
        }

        untilOffsets[opening.Partition] = until;
        waiting = null;
    }

    /// <summary>Notes the shard's new position. Returns true if the shard has just finished its last warm history.</summary>
    public bool Advance(TopicPartition partition, long position)
    {
        if (IsEmpty || !untilOffsets.TryGetValue(partition, out var until) || position < until) return false;
        Remove(partition);
        return IsEmpty;
    }

    public void Remove(TopicPartition partition)
    {
        if (untilOffsets.Remove(partition))
        {
            waiting = null;
            Version++;
        }
    }

    /// <summary>True if the live records of this Kafka topic must wait.</summary>
    public bool Delays(string topic) => !IsEmpty && (waiting ??= FindWaiting()).Contains(topic);

    private HashSet<string> FindWaiting()
    {
        inputs ??= [.. pipeline.Modules.Values.Where(module => module.Enabled).Select(module => pipeline.UpstreamSources(module.Topics))];
        var warming = untilOffsets.Keys.Select(partition => partition.Topic).ToHashSet(StringComparer.Ordinal);
        return inputs.Where(topics => topics.Overlaps(warming)).SelectMany(topics => topics).ToHashSet(StringComparer.Ordinal);
    }
}
