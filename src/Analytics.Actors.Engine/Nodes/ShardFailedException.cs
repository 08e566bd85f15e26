using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;

namespace Analytics.Actors.Engine.Nodes;

/// <summary>An invariant of a shard is broken, outside the processing of a record.</summary>
internal sealed class ShardFailedException(ShardId shard, Exception cause) : Exception($"Shard {shard} failed: {RecordFault.Describe(cause)}", cause)
{
    public ShardId Shard => shard;
}
