using Analytics.Actors.Core;
using Analytics.Actors.Integration.Support;

namespace Analytics.Actors.Integration.ExactlyOnce;

/// <summary>Judges the output topics as a read_committed consumer has read them, without deduplication.</summary>
internal static class CommittedOutputs
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    /// <summary>Stops the nodes and reads every partition to its end, because a repeat can follow the last expected output.</summary>
    /// <param name="running">The nodes that still run. The default is all nodes.</param>
    public static async Task StopAndReadAllAsync(Cluster cluster, IReadOnlyList<Cluster.ClusterNode>? running = null)
    {
        await Task.WhenAll((running ?? cluster.Nodes).Select(node => node.StopAsync()));
        using var admin = new KafkaAdmin(cluster.Bootstrap);
        foreach (var topic in (string[])[Cluster.Evaluation, Cluster.Guidance, Cluster.DeadLetters])
        {
            for (var partition = 0; partition < Cluster.Partitions; partition++)
            {
                var end = (await admin.RangeAsync(topic, partition)).End;
                await Wait.UntilAsync(
                    () => cluster.Reader.PositionOf(topic, partition) >= end, Limit, () => $"{topic}[{partition}] is read to {end}");
            }
        }
    }

    /// <summary>Describes each record that does not follow the previous record of its shard and partition.</summary>
    /// <param name="allowsGaps">True if a topic has rejected an output, whose sequence number is then missing.</param>
    public static List<string> Faults(Cluster cluster, bool allowsGaps = false)
    {
        List<string> faults = [];
        Dictionary<(string Topic, int Partition, int Shard), long> highest = [];
        foreach (var record in cluster.Reader.Records.Where(record => record.Topic != Cluster.Feed))
        {
            Origin.TryParse(record.Origin, out var origin).ShouldBeTrue();
            var channel = (record.Topic, record.Partition, origin.Shard.Value);
            var place = $"{origin} at {record.Topic}[{record.Partition}]:{record.Offset}";
            var previous = highest.GetValueOrDefault(channel, origin.Sequence - 1);
            if (origin.Sequence <= previous) faults.Add($"repeated or out of order: {place}");
            else if (origin.Sequence > previous + 1 && !allowsGaps) faults.Add($"after a gap: {place}");
            highest[channel] = Math.Max(previous, origin.Sequence);
        }

        return faults;
    }
}
