using Analytics.Actors.Core;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Engine.Views;

namespace Analytics.Actors.Engine.Nodes;

/// <summary>What a query can read of the shards of one executor. Like all views, it is valid only during the query, on that executor's thread.</summary>
internal readonly struct ReadOnlyNode(NodeCore core)
{
    /// <inheritdoc cref="NodeCore.ConfigurationVersion"/>
    public long ConfigurationVersion => core.ConfigurationVersion;

    /// <inheritdoc cref="NodeCore.Alignment"/>
    public Alignment Alignment => core.Alignment;

    public IEnumerable<(ShardId Shard, ShardPhase Phase)> Phases => core.Phases;

    public IEnumerable<ReadOnlyShard> Running => core.Running.Select(shard => new ReadOnlyShard(shard));

    public ReadOnlyShard? Find(ShardId id) => core.Find(id) is { } shard ? new ReadOnlyShard(shard) : null;

    /// <inheritdoc cref="NodeCore.FailureOf"/>
    public Exception? FailureOf(ShardId shard) => core.FailureOf(shard);

    public bool HasWaitingRuns(ShardId shard) => core.HasWaitingRuns(shard);

    public IReadOnlyList<MergeWait> WaitsOf(ShardId shard) => core.WaitsOf(shard);

    /// <inheritdoc cref="NodeCore.AppliedByTopic"/>
    public Dictionary<string, long> AppliedByTopic() => core.AppliedByTopic();
}
