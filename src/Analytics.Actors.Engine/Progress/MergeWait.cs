namespace Analytics.Actors.Engine.Progress;

/// <summary>Why a merge applies no record.</summary>
internal enum WaitReason
{
    /// <summary>The merge has applied everything.</summary>
    None,

    /// <summary>A partition or another shard may have older records.</summary>
    Input,

    /// <summary>The shard is at a limit, or its turn is over.</summary>
    Capacity,

    /// <summary>Other shards must first acknowledge this shard's messages.</summary>
    Receivers,

    /// <summary>Stations are being loaded, or must first get the results of their dependencies.</summary>
    Stations,

    /// <summary>No broker responds, or the brokers have only just returned from a long outage.</summary>
    Brokers,
}

/// <summary>The state of one group of related topics in one shard, for diagnostics.</summary>
/// <param name="SinceMs">When the group last applied a record or had nothing to do.</param>
/// <param name="ClockMs">The time of the group's clock if it lags, or else null.</param>
/// <param name="Awaited">The partitions and shards that hold the group.</param>
/// <param name="Stalled">The partitions and shards that the group has stopped waiting for.</param>
internal sealed record MergeWait(
    IReadOnlyList<string> Topics, WaitReason Reason, long SinceMs, long? ClockMs, IReadOnlyList<string> Awaited, IReadOnlyList<string> Stalled);
