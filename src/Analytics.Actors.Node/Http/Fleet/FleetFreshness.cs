using System.Globalization;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Charging;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Http.Peers;
using Microsoft.AspNetCore.Http;

namespace Analytics.Actors.Node.Http.Fleet;

/// <summary>
/// Describes whether the stored states of guns still hold. Only a shard that keeps up with its source can confirm that they do.
/// </summary>
/// <param name="Silences">The silent sources of all shards.</param>
/// <param name="Delays">The warnings about shards that do not keep up.</param>
/// <param name="UnreachableNodes">The nodes that did not respond.</param>
internal sealed record FleetFreshness(
    IReadOnlyList<(string Topic, long SinceMs)> Silences, IReadOnlyList<string> Delays, IReadOnlyList<string> UnreachableNodes)
{
    // The dashboard's overview highlights lag above the same number.
    private const long BacklogRecords = 1_000;

    /// <param name="peers">Null to include only the shards of this node.</param>
    /// <param name="shardCount">The number of shards that should be running.</param>
    public static async Task<FleetFreshness> ReadAsync(
        IShardAccess node, INodeStatus status, NodePeers? peers, int shardCount, CancellationToken cancellation)
    {
        List<JsonObject> shards = [.. (await NodeApi.ShardsAsync(node)).OfType<JsonObject>()];
        var (responses, silent) = peers is null
            ? ([], [])
            : await peers.AskAllAsync("/api/v1/shards", response => response.Status == StatusCodes.Status200OK, cancellation);
        shards.AddRange(responses.SelectMany(ClusterMerge.Take));
        var silences = shards.SelectMany(shard => shard["silent_sources"] as JsonArray ?? [])
            .Select(source => ((string)source!["topic"]!, (long)ClusterMerge.Number(source["since"])));
        return new FleetFreshness([.. silences], [.. DelaysOf(status, shardCount, shards)], [.. silent.Select(row => row.Entry.Node)]);
    }

    private static IEnumerable<string> DelaysOf(INodeStatus node, int shardCount, List<JsonObject> shards)
    {
        const string Outdated = "so states may be outdated.";
        var running = shards.Where(shard => (string?)shard["phase"] == "running")
            .DistinctBy(shard => ClusterMerge.Number(shard["shard"])).Count();
        if (running < shardCount)
            yield return $"Only {running} of {shardCount} shards are known to be running, {Outdated} Run: analytics cluster status";
        if (node.ReadConditions().BrokersAwayFor is not null)
            yield return $"Kafka is unreachable, {Outdated} Run: analytics cluster status";
        var sources = node.Pipeline.DeviceWindows.Values.Where(protocol => protocol.HasReliability).Select(protocol => protocol.SourceName);
        foreach (var topic in sources.Intersect(node.Observer.Metrics.StoppedPartitions.Keys.Select(partition => partition.Topic)))
            yield return $"A partition of topic {topic} is not being consumed, {Outdated} Run: analytics sources";
        if (shards.Select(shard => ClusterMerge.Number(shard["lag"])).DefaultIfEmpty().Max() is > BacklogRecords and var lag)
            yield return string.Create(
                CultureInfo.InvariantCulture, $"A shard has a lag of {lag:N0} records, {Outdated} Run: analytics sources");
    }
}
