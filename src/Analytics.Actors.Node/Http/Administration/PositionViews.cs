using System.Text.Json.Nodes;
using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Http.Peers;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Node.Http.Administration;

/// <summary>Builds the JSON responses about source positions, lag and offset gaps.</summary>
internal static class PositionViews
{
    /// <summary>Lists the source partitions that this node reads, including the stopped ones.</summary>
    public static JsonArray Sources(
        IShardAccess node, IReadOnlyList<(TopicPartition Partition, long Next, long? End)> read, IReadOnlyDictionary<TopicPartition, PartitionRow> rows)
    {
        var misplaced = node.Observer.Metrics.MisplacedByPartition;
        return new JsonArray([.. WithStopped(node, read, rows).OrderBy(position => position.Partition).Select(position => (JsonNode)new JsonObject
        {
            ["topic"] = position.Partition.Topic,
            ["partition"] = position.Partition.Partition,
            ["shard"] = ShardOf(node, position.Partition),
            ["position"] = position.Next,
            ["end"] = position.End,
            ["lag"] = Lag(position.Next, position.End),
            ["warm"] = node.Progress.WarmAfter(position.Partition, position.Next),
            ["last_record"] = node.Observer.Sources.Read(position.Partition).LastRecordMs,
            ["records_per_second"] = Math.Round(node.Observer.Sources.Read(position.Partition).PerSecond, 1),
            ["incarnation"] = rows.GetValueOrDefault(position.Partition)?.Incarnation ?? 0,
            ["gap"] = Gap(rows.GetValueOrDefault(position.Partition)),
            ["misplaced"] = node.ShardSettings?.IsKeyed(position.Partition.Topic) == true ? misplaced.GetValueOrDefault(position.Partition) : null,
            ["stopped"] = node.Observer.Metrics.StoppedPartitions.GetValueOrDefault(position.Partition),
        })]);
    }

    /// <summary>
    /// Lists every partition that any node reads. This node's positions are current. The others come from the store and may be about a second old. The logs
    /// of other nodes' shards are listed only if they have a gap or a position that was set.
    /// </summary>
    public static JsonArray Positions(
        IShardAccess node, IReadOnlyList<(TopicPartition Partition, long Next, long? End)> sources, IReadOnlyDictionary<TopicPartition, PartitionRow> rows,
        int limit)
    {
        var here = sources.ToDictionary(position => position.Partition, position => (position.Next, position.End));
        var all = here.Keys.Concat(rows.Keys).Concat(node.Observer.Metrics.StoppedPartitions.Keys).Distinct().Order();
        return new JsonArray([.. all.Take(limit).Select(partition => (JsonNode)Line(partition))]);

        JsonObject Line(TopicPartition partition)
        {
            var row = rows.GetValueOrDefault(partition);
            var isHere = here.TryGetValue(partition, out var position);
            var next = isHere ? position.Next : row is { Next: >= 0 } ? row.Next : (long?)null;
            var stopped = node.Observer.Metrics.StoppedPartitions.GetValueOrDefault(partition);
            return new JsonObject
            {
                ["topic"] = partition.Topic,
                ["partition"] = partition.Partition,
                ["shard"] = ShardOf(node, partition),
                ["next"] = next,
                ["end"] = isHere ? position.End : null,
                ["lag"] = isHere ? Lag(position.Next, position.End) : null,
                ["here"] = isHere || stopped is not null,
                ["incarnation"] = row?.Incarnation ?? 0,
                ["gap"] = Gap(row),
                ["wanted"] = row is { IsSeekRequested: true },
                ["stopped"] = stopped ?? (row is { IsStopped: true } ? row.GapReason : null),
            };
        }
    }

    /// <summary>Lists the source partitions of all nodes. Partitions that no node reported come from the store.</summary>
    public static JsonArray WithStored(IShardAccess node, ClusterResponses responses, IReadOnlyDictionary<TopicPartition, PartitionRow> rows)
    {
        var reported = ClusterMerge.List(responses);
        var known = reported.Select(line => (line!["topic"]?.ToString(), (int)ClusterMerge.Number(line["partition"]))).ToHashSet();
        var stored = rows.Values.Where(row => row.Next >= 0 && node.Pipeline.FindKafkaTopic(row.Partition.Topic) is not null
            && !known.Contains((row.Partition.Topic, row.Partition.Partition)));
        var lines = reported.Select(line => line!.AsObject()).Concat(stored.Select(row => ClusterMerge.Stale(
            new JsonObject
            {
                ["topic"] = row.Partition.Topic,
                ["partition"] = row.Partition.Partition,
                ["position"] = row.Next,
                ["end"] = null,
                ["lag"] = null,
                ["incarnation"] = row.Incarnation,
                ["gap"] = Gap(row),
                ["stopped"] = row.IsStopped ? row.GapReason : null,
            }, null, responses.LongestSilence))).ToList();
        reported.Clear();
        return ClusterMerge.Order(lines, "topic", "partition");
    }

    /// <summary>Lists each partition once, as reported by the node that reads it, or otherwise from the store.</summary>
    public static JsonArray Merged(ClusterResponses responses, int limit)
    {
        var reported = ClusterMerge.List(responses);
        var lines = reported.Select(line => line!.AsObject()).GroupBy(line => (line["topic"]?.ToString(), (int)ClusterMerge.Number(line["partition"])))
            .Select(group =>
                group.FirstOrDefault(line => ClusterMerge.IsTrue(line["here"])) ?? ClusterMerge.Stale(group.First(), null, responses.LongestSilence))
            .ToList();
        reported.Clear();
        return ClusterMerge.First(ClusterMerge.Order(lines, "topic", "partition"), limit);
    }

    /// <summary>Describes the result of setting positions.</summary>
    public static JsonArray Set(IReadOnlyList<PartitionRow> rows) => new(
    [
        .. rows.OrderBy(row => row.Partition).Select(row => (JsonNode)new JsonObject
        {
            ["topic"] = row.Partition.Topic,
            ["partition"] = row.Partition.Partition,
            ["from"] = row.GapFrom < 0 ? null : row.GapFrom,
            ["next"] = row.Next,
            ["incarnation"] = row.Incarnation,
        }),
    ]);

    private static IEnumerable<(TopicPartition Partition, long Next, long? End)> WithStopped(
        IShardAccess node, IReadOnlyList<(TopicPartition Partition, long Next, long? End)> read, IReadOnlyDictionary<TopicPartition, PartitionRow> rows)
    {
        var known = read.Select(position => position.Partition).ToHashSet();
        bool IsReportedHere(TopicPartition partition) => node.ShardSettings is { } settings && node.Shards!.Runs(settings.ReporterOf(partition));
        return read.Concat(node.Observer.Metrics.StoppedPartitions.Keys
            .Where(partition => !known.Contains(partition) && node.Pipeline.FindKafkaTopic(partition.Topic) is not null && IsReportedHere(partition))
            .Select(partition => (partition, Math.Max(0, rows.GetValueOrDefault(partition)?.GapFrom ?? 0), (long?)null)));
    }

    // Returns the shard that reads the partition, or null if all shards read it.
    private static int? ShardOf(IShardAccess node, TopicPartition partition) => node.ShardSettings?.ReaderOf(partition)?.Value;

    private static long? Lag(long next, long? end) => end is { } known ? Math.Max(0, known - next) : null;

    private static JsonObject? Gap(PartitionRow? row) => row is null || row.GapAtMs < 0 ? null : new JsonObject
    {
        ["from"] = row.GapFrom < 0 ? null : row.GapFrom,
        ["to"] = row.GapTo < 0 ? null : row.GapTo,
        ["reason"] = row.GapReason,
        ["at"] = DateTimeOffset.FromUnixTimeMilliseconds(row.GapAtMs).ToString("O"),
    };
}
