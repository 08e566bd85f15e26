using Analytics.Actors.Core;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Routing;

namespace Analytics.Actors.Engine.Outputs;

/// <summary>Identifies a batch that waits for a station's outcome, and the source record that announced the batch.</summary>
/// <param name="WindowStartMs">The start of the event-time window in Unix milliseconds; null for the batch of a single record.</param>
/// <param name="IsHome">True if the batch is in the station's own shard.</param>
internal readonly record struct PendingBatch(string BatchId, SourcePartition Source, long Offset, long? WindowStartMs = null, bool IsHome = false)
{
    /// <summary>The trace context of the source record; null if it has none.</summary>
    public string? TraceParent { get; init; }

    /// <summary>True if the source record is being read again after an operator rewound the position.</summary>
    public bool IsReprocessed { get; init; }

    /// <summary>The timestamp of that record, or the time of the timer that opened the batch, in Unix milliseconds; 0 or less if unknown.</summary>
    public long RecordMs { get; init; }

    /// <summary>True if the batch is in the shard that owns all batches of its source partition. See <see cref="Batches.BatchOrder"/>.</summary>
    public bool IsOrdered { get; init; }

    /// <summary>Returns the shard that holds the module's batch for a given shard count; null if it is the station's shard.</summary>
    public int? ShardOf(string module, int shards) => this switch
    {
        { IsHome: true } => null,
        { WindowStartMs: not null } => EventWindow.ShardOf(Source.Topic, module, shards),
        { IsOrdered: true } => Placement.OfPartition(Source.Topic, Source.Partition, shards),
        _ => Murmur2.Partition(BatchId, shards),
    };
}
