using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Hosting.Consuming;
using Analytics.Actors.Node.Hosting.Loop;
using Analytics.Actors.Node.Http.Fleet;
using Analytics.Actors.Node.Http.Peers;

namespace Analytics.Actors.Node.Http.Monitoring;

/// <summary>Builds the JSON responses about the cluster, shard ownership and deduplication offsets.</summary>
internal static class ClusterViews
{
    public static JsonObject Cluster(IClusterAccess node, IReadOnlyList<ShardStatus> phases) => new()
    {
        ["group"] = node.Options.Group,
        ["kafka"] = node.Options.Kafka.BootstrapServers,
        ["store_id"] = node.StoreId,
        ["shard_count"] = node.Options.Shards,
        ["nodes"] = new JsonArray(new JsonObject
        {
            ["node"] = node.Options.NodeId,
            ["version"] = NodeApi.Version,
            ["started"] = node.StartedAt.ToString("O"),
            ["shards"] = new JsonArray([.. phases.Select(slot => (JsonNode)slot.Shard.Value)]),
        }),
    };

    /// <summary>Lists all nodes from their stored rows, with the shards of the nodes that responded.</summary>
    public static JsonObject Merged(ClusterResponses responses, IReadOnlyList<NodeRow> rows)
    {
        var cluster = responses.Received[0].Body.AsObject();
        var reported = responses.Received.SelectMany(response => response.Body["nodes"] as JsonArray ?? []).OfType<JsonObject>()
            .Select(entry => entry.DeepClone().AsObject()).ToList();
        foreach (var entry in reported)
        {
            if (rows.FirstOrDefault(row => row.Entry.Node == entry["node"]?.ToString()) is { } row) entry["state"] = OverviewApi.State(row);
        }

        var silent = rows.Where(row => reported.All(entry => entry["node"]?.ToString() != row.Entry.Node)).Select(row => ClusterMerge.Stale(
            new JsonObject
            {
                ["version"] = row.Entry.Version,
                ["started"] = DateTimeOffset.FromUnixTimeMilliseconds(row.Entry.StartedMs).ToString("O"),
                ["shards"] = new JsonArray(),
                ["state"] = OverviewApi.State(row),
            }, row.Entry.Node, row.AgeMs / 1000.0));
        cluster.Remove("node");
        cluster["nodes"] = ClusterMerge.Order(reported.Concat(silent), "node");
        return cluster;
    }

    /// <summary>Lists the shards of all nodes. A shard that no node reported shows its last owner.</summary>
    public static JsonArray WithOwners(IClusterAccess node, ClusterResponses responses, IReadOnlyList<ShardOwnerRow> owners)
    {
        var lines = responses.Received.SelectMany(ClusterMerge.Take).ToList();
        var reported = lines.Select(line => (int)ClusterMerge.Number(line["shard"])).ToHashSet();
        var ages = responses.Silent.ToDictionary(row => row.Entry.Node, row => row.AgeMs / 1000.0);
        for (var number = 0; number < node.Options.Shards; number++)
        {
            if (reported.Contains(number)) continue;
            var owner = owners.FirstOrDefault(row => row.Shard.Value == number);
            var isOwned = owner.Owner is { Length: > 0 } && !owner.IsReleased;
            lines.Add(ClusterMerge.Stale(
                ApiJson.ToObject(new StoredShardView(number, isOwned ? "unknown" : "unowned", owner.Epoch.Value))!,
                isOwned ? owner.Owner : null, isOwned && ages.TryGetValue(owner.Owner, out var age) ? age : null));
        }

        return ClusterMerge.Order(lines, "shard", "epoch");
    }

    /// <summary>Describes the shards of one executor. Runs on that executor's thread.</summary>
    /// <param name="lags">The number of unread records of each shard.</param>
    public static List<ShardView> Shards(ReadOnlyNode core, ILookup<ShardId, (string Topic, long Records)> lags, WaitingRecords waiting)
    {
        return [.. core.Phases.Select(slot =>
        {
            var (id, phase) = slot;
            var shard = core.Find(id);
            var waits = TopicWait.Capture(core, id);
            return new ShardView(
                id.Value, NodeHealth.Name(phase), shard?.Epoch.Value, shard?.CheckpointNumber,
                Stations: shard?.StationCount, StationsInMemory: shard?.ResidentCount,
                Lag: lags.Contains(id) ? lags[id].Sum(lag => lag.Records) : null, WaitingRecords: shard?.ArrivalCount,
                Batches: shard?.Batches.UnfinishedCount, Outbox: shard?.OutboxCount, OutboxBytes: shard?.OutboxBytes,
                RunningCalls: shard?.Calls.RunningCount, Full: shard is null ? null : shard.IsFull || core.HasWaitingRuns(id),
                MissingRecords: shard?.MissingRecords, RepeatedParts: shard?.DuplicateEvents, LateOutcomes: shard?.Batches.LateOutcomes,
                SilentSources: NullIfEmpty(shard?.SilentSources.Select(source => new SilentSourceView(source.Topic, source.SinceMs))),
                Waits: NullIfEmpty(waits.Select(wait => wait.ToView())),
                OcppSources: shard is null ? null : NullIfEmpty(SourceFreshness.Describe(shard, lags[id], waiting, waits)));
        })];

        static List<T>? NullIfEmpty<T>(IEnumerable<T>? items) => items?.ToList() is { Count: > 0 } list ? list : null;
    }

    /// <summary>Merges the executors' lines in shard order.</summary>
    public static JsonArray DedupOffsets(IEnumerable<List<JsonNode>> executors, int limit) =>
        new([.. executors.SelectMany(lines => lines).OrderBy(line => (int)line["shard"]!).Take(limit)]);

    /// <summary>Describes the deduplication offsets of one executor. Runs on that executor's thread.</summary>
    public static List<JsonNode> DedupOffsetLines(ReadOnlyNode core, int limit) =>
    [
        .. core.Running.SelectMany(shard => shard.Applied.OrderBy(offset => offset.Source)
            .Select(offset => (JsonNode)new JsonObject
        {
            ["shard"] = shard.Id.Value,
            ["topic"] = offset.Source.Topic,
            ["incarnation"] = offset.Source.Incarnation,
            ["partition"] = offset.Source.Partition,
            ["highest_offset"] = offset.HighestOffset,
            ["applied_count"] = offset.Count,
            ["applied_hash"] = offset.Hash.ToString("x16", System.Globalization.CultureInfo.InvariantCulture),
        })).Take(limit),
    ];
}
