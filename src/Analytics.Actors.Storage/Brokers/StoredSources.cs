using Analytics.Actors.Core;
using Analytics.Actors.Engine.Brokers;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Positions;
using Analytics.Actors.Engine.Routing;

namespace Analytics.Actors.Storage.Brokers;

/// <summary>What a switch of brokers reads from a stopped store.</summary>
/// <param name="ClusterId">Null if the store has recorded none.</param>
/// <param name="Sources">The partitions that have a position, ordered by topic and partition.</param>
internal sealed record StoredSources(string Group, string? ClusterId, long Shift, IReadOnlyList<StoredSource> Sources)
{
    /// <summary>The current configuration version, or null if no node has stored one.</summary>
    public required ConfigurationVersion? Configuration { get; init; }

    /// <summary>The rules that record when the consumption of each topic began.</summary>
    public required IReadOnlyList<RoutingRule> Starts { get; init; }

    public required IReadOnlyList<SkippedRecord> Skipped { get; init; }

    /// <summary>The partitions for which outputs wait in an outbox.</summary>
    public required IReadOnlySet<TopicPartition> Destinations { get; init; }

    /// <summary>The time of the last heartbeat of any node in Unix milliseconds, or null if the store has none.</summary>
    public required long? LastUsedMs { get; init; }

    /// <summary>Changes whenever a shard is taken over or commits, or the store is renewed.</summary>
    public required long Revision { get; init; }
}

/// <summary>What a node writes when its store takes the id of its brokers without a switch.</summary>
/// <param name="Expected">The id that the store had when the node decided.</param>
/// <param name="RestartsSources">True if the brokers do not have the logs that the positions refer to.</param>
internal sealed record BrokerAdoption(string? Expected, string ClusterId, bool RestartsSources)
{
    /// <summary>The time of the newest applied record. A restart of the sources erases the positions, but a return to their brokers must be noticed.</summary>
    public long? AppliedUntilMs { get; init; }

    /// <summary>The node whose proposal must still exist. An adoption deletes all proposals, so brokers with the expected id are adopted only once.</summary>
    public string? Proposer { get; init; }
}

/// <summary>What a switch of brokers writes. A partition without a row here restarts at its first record.</summary>
/// <param name="Revision">The <see cref="StoredSources.Revision"/> on which the switch is based.</param>
internal sealed record BrokerSwitch(long Revision, string ClusterId, StoreNumbering Numbering, string By)
{
    public IReadOnlyList<PartitionRow> Rows { get; init; } = [];
    public IReadOnlyList<ShardPosition> Positions { get; init; } = [];

    /// <summary>Rules that replace those of the same name.</summary>
    public IReadOnlyList<RoutingRule> Rules { get; init; } = [];

    /// <summary>The skipped records whose offsets name no record, or another one, after the switch.</summary>
    public IReadOnlyList<SkippedRecord> Unskipped { get; init; } = [];
}
