using System.Globalization;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Hosting.Consuming;
using Analytics.Actors.Node.Hosting.Loop;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Fleet;
using Analytics.Actors.Node.Http.Peers;

namespace Analytics.Actors.Node.Http.Monitoring;

/// <summary>Builds the responses about the cluster, shard ownership and deduplication offsets.</summary>
internal static class ClusterViews
{
    public static ClusterView Cluster(IClusterAccess node, IReadOnlyList<ShardStatus> phases) => new(
        node.Options.Group, node.Options.Kafka.BootstrapServers, node.StoreId, node.Options.Shards,
        [new ClusterNodeView(node.Options.NodeId, NodeApi.Version, node.StartedAt, [.. phases.Select(slot => slot.Shard.Value)])], node.Options.NodeId);

    /// <summary>Lists all nodes from their stored rows, with the shards of the nodes that responded.</summary>
    public static ClusterView Merged(ClusterResponses<ClusterView> responses, IReadOnlyList<NodeRow> rows)
    {
        var states = rows.ToDictionary(row => row.Entry.Node, OverviewApi.State);
        var reported = responses.Received.SelectMany(response => response.Body.Nodes).Select(node => node with { State = states.GetValueOrDefault(node.Node) });
        var stored = rows.Select(row => new ClusterNodeView(
            row.Entry.Node, row.Entry.Version, DateTimeOffset.FromUnixTimeMilliseconds(row.Entry.StartedMs), [], OverviewApi.State(row))
        {
            Stale = true, AgeSeconds = row.AgeMs / 1000.0,
        });
        var nodes = reported.UnionBy(stored, node => node.Node).OrderBy(node => node.Node, StringComparer.Ordinal);
        return responses.Received[0].Body with { Nodes = [.. nodes], Node = null };
    }

    /// <summary>Lists the shards of all nodes. A shard that no node reported shows its last owner.</summary>
    public static List<ShardView> WithOwners(IClusterAccess node, ClusterResponses<List<ShardView>> responses, IReadOnlyList<ShardOwnerRow> owners)
    {
        var lines = responses.Items().ToList();
        var ages = responses.Silent.ToDictionary(row => row.Entry.Node, row => row.AgeMs / 1000.0);
        foreach (var number in Enumerable.Range(0, node.Options.Shards).Except(lines.ConvertAll(line => line.Shard)))
        {
            var owner = owners.FirstOrDefault(row => row.Shard.Value == number);
            var isOwned = owner.Owner is { Length: > 0 } && !owner.IsReleased;
            lines.Add(new ShardView(number, isOwned ? owner.Owner : null, isOwned ? "unknown" : "unowned", owner.Epoch.Value)
            {
                Stale = true, AgeSeconds = isOwned && ages.TryGetValue(owner.Owner, out var age) ? age : null,
            });
        }

        return [.. lines.OrderBy(line => line.Shard).ThenBy(line => line.Epoch)];
    }

    /// <summary>Describes the shards of one executor. Runs on that executor's thread.</summary>
    /// <param name="lags">The number of unread records of each shard.</param>
    public static List<ShardView> Shards(ReadOnlyNode core, string node, ILookup<ShardId, (string Topic, long Records)> lags, WaitingRecords waiting) =>
    [
        .. core.Phases.Select(slot =>
        {
            var (id, phase) = slot;
            var shard = core.Find(id);
            var waits = TopicWait.Capture(core, id);
            return new ShardView(id.Value, node, NodeHealth.Name(phase), shard?.Epoch.Value)
            {
                Checkpoint = shard?.CheckpointNumber,
                Stations = shard?.StationCount,
                StationsInMemory = shard?.ResidentCount,
                Lag = lags.Contains(id) ? lags[id].Sum(lag => lag.Records) : null,
                WaitingRecords = shard?.ArrivalCount,
                Batches = shard?.Batches.UnfinishedCount,
                Outbox = shard?.OutboxCount,
                OutboxBytes = shard?.OutboxBytes,
                RunningCalls = shard?.Calls.RunningCount,
                Full = shard is null ? null : shard.IsFull || core.HasWaitingRuns(id),
                MissingRecords = shard?.MissingRecords,
                RepeatedParts = shard?.DuplicateEvents,
                LateAnswers = shard?.Batches.LateOutcomes,
                SilentSources = shard?.SilentSources.Select(source => new SilentSourceView(source.Topic, source.SinceMs)).NullIfEmpty(),
                Waits = TopicWait.ToViews(waits),
                OcppSources = shard is null ? null : SourceFreshness.Describe(shard, lags[id], waiting, waits).NullIfEmpty(),
            };
        }),
    ];

    public static List<MarkView> FirstDedupOffsets(IEnumerable<MarkView> marks, int limit) =>
        [.. marks.OrderBy(mark => mark.Shard).ThenBy(mark => mark.Topic, StringComparer.Ordinal).ThenBy(mark => mark.Partition).Take(limit)];

    /// <summary>Describes the deduplication offsets of one executor. Runs on that executor's thread.</summary>
    public static List<MarkView> DedupOffsets(ReadOnlyNode core, string node, int limit) =>
    [
        .. core.Running.SelectMany(shard => shard.Applied.OrderBy(offset => offset.Source).Select(offset => new MarkView(
            shard.Id.Value, node, offset.Source.Topic, offset.Source.Incarnation, offset.Source.Partition, offset.HighestOffset, offset.Count,
            offset.Hash.ToString("x16", CultureInfo.InvariantCulture)))).Take(limit),
    ];
}
