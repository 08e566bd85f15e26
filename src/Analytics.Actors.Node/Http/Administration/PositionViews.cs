using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Peers;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Node.Http.Administration;

/// <summary>Builds the responses about source positions, lag and offset gaps.</summary>
internal static class PositionViews
{
    /// <summary>Lists the source partitions that this node reads, including the stopped ones.</summary>
    public static List<SourceView> Sources(
        IShardAccess node, IReadOnlyList<(TopicPartition Partition, long Next, long? End)> read, IReadOnlyDictionary<TopicPartition, PartitionRow> rows)
    {
        var misplaced = node.Observer.Metrics.MisplacedByPartition;
        return [.. WithStopped(node, read, rows).OrderBy(position => position.Partition).Select(position =>
        {
            var (partition, next, end) = position;
            var row = rows.GetValueOrDefault(partition);
            var rate = node.Observer.Sources.Read(partition);
            return new SourceView(
                partition.Topic, partition.Partition, node.Options.NodeId, ShardOf(node, partition), next, end, Lag(next, end),
                rate.LastRecordMs, row?.Incarnation ?? 0, Gap(row),
                Misplaced: node.ShardSettings?.IsKeyed(partition.Topic) == true ? misplaced.GetValueOrDefault(partition) : null,
                Stopped: node.Observer.Metrics.StoppedPartitions.GetValueOrDefault(partition),
                Warm: node.Progress.WarmAfter(partition, next), RecordsPerSecond: Math.Round(rate.PerSecond, 1));
        })];
    }

    /// <summary>
    /// Lists every partition that any node reads. This node's positions are current. The others come from the last checkpoints. The logs
    /// of other nodes' shards are listed only if they have a gap or a position that was set.
    /// </summary>
    public static List<PositionView> Positions(
        IShardAccess node, IReadOnlyList<(TopicPartition Partition, long Next, long? End)> sources, IReadOnlyDictionary<TopicPartition, PartitionRow> rows,
        int limit)
    {
        var here = sources.ToDictionary(position => position.Partition, position => (position.Next, position.End));
        var all = here.Keys.Concat(rows.Keys).Concat(node.Observer.Metrics.StoppedPartitions.Keys).Distinct().Order();
        return [.. all.Take(limit).Select(Line)];

        PositionView Line(TopicPartition partition)
        {
            var row = rows.GetValueOrDefault(partition);
            var isHere = here.TryGetValue(partition, out var position);
            var next = isHere ? position.Next : row is { Next: >= 0 } ? row.Next : (long?)null;
            var stopped = node.Observer.Metrics.StoppedPartitions.GetValueOrDefault(partition);
            return new PositionView(
                partition.Topic, partition.Partition, node.Options.NodeId, ShardOf(node, partition), next, End: isHere ? position.End : null,
                Lag: isHere ? Lag(position.Next, position.End) : null, Here: isHere || stopped is not null, row?.Incarnation ?? 0, Gap(row),
                Wanted: row is { IsSeekRequested: true }, Stopped: stopped ?? (row is { IsStopped: true } ? row.GapReason : null));
        }
    }

    /// <summary>Lists the source partitions of all nodes. Partitions that no node reported come from the store.</summary>
    public static IEnumerable<SourceView> WithStored(
        IShardAccess node, ClusterResponses<List<SourceView>> responses, IReadOnlyDictionary<TopicPartition, PartitionRow> rows)
    {
        var known = responses.Items().Select(line => (line.Topic, line.Partition)).ToHashSet();
        var stored =
            from row in rows.Values
            let partition = row.Partition
            where row.Next >= 0 && node.Pipeline.FindKafkaTopic(partition.Topic) is not null && !known.Contains((partition.Topic, partition.Partition))
            select new SourceView(
                partition.Topic, partition.Partition, Node: null, ShardOf(node, partition), row.Next, End: null, Lag: null, LastRecord: null,
                row.Incarnation, Gap(row), Misplaced: null, Stopped: row.IsStopped ? row.GapReason : null)
            {
                Stale = true, AgeSeconds = responses.LongestSilence,
            };
        return responses.Items().Concat(stored).OrderBy(line => line.Topic, StringComparer.Ordinal).ThenBy(line => line.Partition);
    }

    /// <summary>Lists each partition once, as reported by the node that reads it, or otherwise from the store.</summary>
    public static List<PositionView> Merged(ClusterResponses<List<PositionView>> responses, int limit) =>
    [
        .. responses.Items().GroupBy(line => (line.Topic, line.Partition))
            .Select(alike => alike.FirstOrDefault(line => line.Here) ?? alike.First() with { Node = null, Stale = true, AgeSeconds = responses.LongestSilence })
            .OrderBy(line => line.Topic, StringComparer.Ordinal).ThenBy(line => line.Partition).Take(limit),
    ];

    /// <summary>Describes the result of setting positions.</summary>
    public static List<PositionSetView> Set(IReadOnlyList<PartitionRow> rows) =>
    [
        .. rows.OrderBy(row => row.Partition)
            .Select(row => new PositionSetView(row.Partition.Topic, row.Partition.Partition, row.GapFrom < 0 ? null : row.GapFrom, row.Next, row.Incarnation)),
    ];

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
        At: DateTimeOffset.FromUnixTimeMilliseconds(row.GapAtMs));
}
