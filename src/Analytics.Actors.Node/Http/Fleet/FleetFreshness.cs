using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Peers;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Node.Http.Fleet;

/// <summary>
/// Describes whether the stored states of guns still hold. Only a shard that keeps up with its source can confirm that they do.
/// </summary>
/// <param name="Silences">The silent sources of all shards.</param>
/// <param name="Sources">The progress of all shards in the sources that the states come from.</param>
internal sealed record FleetFreshness(long AtMs, IReadOnlyList<ShardSilence> Silences, IReadOnlyList<SourceFreshness> Sources)
{
    private const string Outdated = "so states may be outdated.";

    // The dashboard's overview highlights lag above the same number.
    private const long BacklogRecords = 1_000;
    private const long DelayMaxMs = 30_000;

    /// <summary>The nodes that did not respond.</summary>
    public IReadOnlyList<string> UnreachableNodes { get; private init; } = [];

    /// <summary>The reasons why the states may be old.</summary>
    public IEnumerable<string> Warnings => Failures.Concat(Backlogs(importAgeMs: 10 * MinuteMs));

    /// <summary>The reasons to pause notifications. Timestamps in a wrong time zone must not pause them forever.</summary>
    public IEnumerable<string> Delays => Failures.Concat(Backlogs(importAgeMs: DayMs));

    private IReadOnlyList<string> Failures { get; init; } = [];

    /// <param name="peers">Null to include only the shards of this node.</param>
    /// <param name="shardCount">The number of shards that should be running.</param>
    public static async Task<FleetFreshness> ReadAsync(
        IShardAccess node, INodeStatus status, NodePeers? peers, IReadOnlyList<SourceViews> views, int shardCount, CancellationToken cancellation)
    {
        var shards = await NodeApi.ShardsAsync(node);
        var others = peers is null ? new([], []) : await peers.AskAllAsync(ApiRoutes.Cluster.Shards, cancellation);
        shards.AddRange(others.Items());
        List<string> topics = [.. views.Select(view => view.Source)];
        var silences = shards.SelectMany(shard => shard.SilentSources ?? [], (shard, source) => new ShardSilence(shard.Shard, source.Topic, source.Since));
        var sources = shards.SelectMany(shard => SourceFreshness.Read(shard, topics));
        return new FleetFreshness(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), [.. silences], [.. sources])
        {
            Failures = [.. FailuresOf(status, topics, shardCount, shards)], UnreachableNodes = [.. others.Silent.Select(row => row.Entry.Node)],
        };
    }

    private static IEnumerable<string> FailuresOf(INodeStatus node, List<string> topics, int shardCount, List<ShardView> shards)
    {
        var running = shards.Where(shard => shard.IsRunning).DistinctBy(shard => shard.Shard).Count();
        if (running < shardCount)
            yield return $"Only {running} of {shardCount} shards are known to be running, {Outdated} Run: analytics cluster status";
        if (node.ReadConditions().BrokersAwayFor is not null)
            yield return $"Kafka is unreachable, {Outdated} Run: analytics cluster status";
        foreach (var topic in topics.Intersect(node.Observer.Metrics.StoppedPartitions.Keys.Select(partition => partition.Topic)))
            yield return $"A partition of topic {topic} is not being consumed, {Outdated} Run: analytics sources";
    }

    private IEnumerable<string> Backlogs(long importAgeMs)
    {
        if (Sources.MaxBy(source => source.Lag) is { Lag: > BacklogRecords } lagging)
            yield return FormattableString.Invariant($"A shard has a lag of {lagging.Lag:N0} records, {Outdated} Run: analytics sources");
        else if (Sources.MaxBy(source => source.DelayMs) is { DelayMs: > DelayMaxMs } delayed)
            yield return $"Records of topic {delayed.Topic} are waiting to be processed or stored, {Outdated} Run: analytics cluster status";
        else if (Sources.FirstOrDefault(source => source.IsReplaying && AtMs - source.NewestMs > importAgeMs) is { } old)
            yield return $"Topic {old.Topic} is receiving old records, so far up to {RecordTimestamp.Format(old.NewestMs)}, {Outdated}";
    }
}

/// <summary>A source in which a shard has seen no message of a charger since a time.</summary>
internal sealed record ShardSilence(int Shard, string Topic, long SinceMs);
