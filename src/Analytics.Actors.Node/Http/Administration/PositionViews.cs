using System.Text.Json.Nodes;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Http.Monitoring;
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
        return ApiJson.ToArray(WithStopped(node, read, rows).OrderBy(position => position.Partition).Select(position =>
        {
            var (partition, next, end) = position;
            var row = rows.GetValueOrDefault(partition);
            var rate = node.Observer.Sources.Read(partition);
            return new SourceView(
                partition.Topic, partition.Partition, ShardOf(node, partition), next, end, Lag(next, end), Warm: node.Progress.WarmAfter(partition, next),
                rate.LastRecordMs, Math.Round(rate.PerSecond, 1), row?.Incarnation ?? 0, Gap(row),
                Misplaced: node.ShardSettings?.IsKeyed(partition.Topic) == true ? misplaced.GetValueOrDefault(partition) : null,
                Stopped: node.Observer.Metrics.StoppedPartitions.GetValueOrDefault(partition));
        }));
    }

    /// <summary>
    /// Lists every partition that any node reads. This node's positions are current. The others come from the last checkpoints. The logs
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
                ["gap"] = ApiJson.ToObject(Gap(row)),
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
            ApiJson.ToObject(new StoredSourceView(
                row.Partition.Topic, row.Partition.Partition, row.Next, End: null, Lag: null, row.Incarnation, Gap(row),
                Stopped: row.IsStopped ? row.GapReason : null))!,
            null, responses.LongestSilence))).ToList();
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

    private static GapView? Gap(PartitionRow? row) => row is null || row.GapAtMs < 0 ? null : new GapView(
        From: row.GapFrom < 0 ? null : row.GapFrom, To: row.GapTo < 0 ? null : row.GapTo, row.GapReason,
        At: DateTimeOffset.FromUnixTimeMilliseconds(row.GapAtMs).ToString("O"));
}
