using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Checks the invariant <c>no-silent-loss</c>. Every unusable item becomes exactly one dead letter, and every other dead letter is
/// explained by an injected fault.
/// </summary>
internal sealed class DeadLetterChecker(Cluster cluster, Workload workload)
{
    // Faults cause late outcomes and failed calls, and a restored store receives outcomes of rolled-back work. Rejected outputs and late entries are
    // covered by the outbox and event-time checkers.
    private static readonly string[] Explained = ["late-answer", "call-failed", "output-refused", "late-entry"];

    public void Verify(Action<Finding> report)
    {
        var expected = workload.Expected.SelectMany(record =>
            record.BadItems.Select(index => (record.Partition.Topic, record.Partition.Partition, record.Offset, index))).ToHashSet();
        var seen = new HashSet<(string Store, (string, int, long, int))>();
        var found = new HashSet<(string, int, long, int)>();
        foreach (var (_, record) in Outputs.Distinct(cluster.Log, cluster.Settings.DeadLetterTopic))
        {
            var deadLetter = JsonDocument.Parse(record.Value).RootElement;
            var reason = deadLetter.GetProperty("reason").GetString()!;
            if (Explained.Contains(reason)) continue;
            _ = Origin.TryParse(record.Origin, out var origin);
            foreach (var place in PlacesOf(deadLetter))
            {
                var subject = $"{place.Topic}[{place.Partition}]";
                if (reason != "invalid-id" || !expected.Contains(place)) report(new Finding($"a dead letter that nothing explains: {deadLetter}", subject));
                // An output may be repeated under another store id, which its origin shows.
                else if (!seen.Add((origin.Store, place))) report(new Finding($"two dead letters of item {place}", subject));
                found.Add(place);
            }
        }

        foreach (var place in expected.Where(place => !found.Contains(place)
            && !cluster.Checkers.IsSkipped(new TopicPartition(place.Topic, place.Partition), place.Offset)))
            report(new Finding($"no dead letter of item {place}", $"{place.Topic}[{place.Partition}]"));
    }

    private static IEnumerable<(string Topic, int Partition, long Offset, int Index)> PlacesOf(JsonElement deadLetter)
    {
        var isList = deadLetter.GetProperty("detail").GetString()!.StartsWith("This dead letter lists", StringComparison.Ordinal);
        JsonElement[] items = isList ? [.. JsonElement.Parse(deadLetter.GetProperty("bytes").GetBytesFromBase64()).EnumerateArray()] : [deadLetter];
        return items.Select(item => (
            deadLetter.GetProperty("topic").GetString()!, deadLetter.GetProperty("partition").GetInt32(), deadLetter.GetProperty("offset").GetInt64(),
            item.GetProperty("index").GetInt32()));
    }
}

/// <summary>Reads an output topic with deduplication, as an external consumer would.</summary>
internal static class Outputs
{
    /// <param name="earlier">Outputs that a restore rolled back are ignored, because their sequence numbers may be reused in another order.</param>
    public static IEnumerable<(TopicPartition Partition, StoredRecord Record)> Distinct(SimulatedLog log, string topic, EarlierStores? earlier = null)
    {
        foreach (var partition in log.Partitions.Where(partition => partition.Topic == topic))
        {
            var highest = new Dictionary<string, long>();
            foreach (var record in log.AllRecords(partition))
            {
                if (!Origin.TryParse(record.Origin, out var origin) || earlier?.IsRolledBack(origin, topic) == true) continue;
                var run = $"{origin.Store}.{origin.Shard}.{origin.Partition}";
                if (highest.TryGetValue(run, out var known) && origin.Sequence <= known) continue;
                highest[run] = origin.Sequence;
                yield return (partition, record);
            }
        }
    }
}
