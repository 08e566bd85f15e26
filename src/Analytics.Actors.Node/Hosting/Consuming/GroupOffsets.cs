using Analytics.Actors.Core;
using Analytics.Actors.Kafka;

namespace Analytics.Actors.Node.Hosting.Consuming;

/// <summary>
/// The committed offsets for the partitions with <c>"start": "group:NAME"</c>. The Python library commits under <c>NAME</c>, or under
/// <c>NAME-TOPIC</c> if it runs one consumer per topic.
/// </summary>
internal sealed class GroupOffsets
{
    private readonly Dictionary<TopicPartition, long?> offsets = [];
    private readonly SortedDictionary<string, string> refusals = new(StringComparer.Ordinal);

    /// <summary>The offsets of the partitions that were looked up. Null means that neither group has committed one.</summary>
    public IReadOnlyDictionary<TopicPartition, long?> Offsets => offsets;

    /// <summary>The problems that do not prevent a start.</summary>
    public List<string> Warnings { get; } = [];

    /// <summary>Fetches the offsets. If the brokers do not respond, the result has no partitions.</summary>
    /// <param name="groups">The configured group of each partition.</param>
    public static async Task<GroupOffsets> FetchAsync(IReadOnlyDictionary<TopicPartition, string> groups, PositionLookup lookup)
    {
        var found = new GroupOffsets();
        try
        {
            foreach (var group in groups.GroupBy(partition => partition.Value, partition => partition.Key))
            {
                var shared = new Commits(group.Key, await lookup.CommittedAsync(group.Key, [.. group]).ConfigureAwait(false));
                foreach (var topic in group.GroupBy(partition => partition.Topic))
                {
                    var name = $"{group.Key}-{topic.Key}";
                    found.Add([.. topic], shared, new Commits(name, await lookup.CommittedAsync(name, [.. topic]).ConfigureAwait(false)));
                }
            }

            return found;
        }
        catch (BrokerUnavailableException)
        {
            return new GroupOffsets();
        }
    }

    /// <summary>Returns why a partition must not start, or null if it may.</summary>
    /// <remarks>One refused topic holds all of them, because modules would otherwise be called without that topic.</remarks>
    public string? RefusalOf(TopicPartition partition) => refusals.Count == 0 || !offsets.ContainsKey(partition) ? null
        : refusals.GetValueOrDefault(partition.Topic) ?? $"It starts together with topic {refusals.Keys.First()}, whose start offsets are not known yet.";

    private void Add(List<TopicPartition> partitions, Commits shared, Commits own)
    {
        var topic = partitions[0].Topic;
        foreach (var partition in partitions.OrderBy(partition => partition.Partition))
        {
            var (first, second) = (shared.Of(partition), own.Of(partition));
            offsets[partition] = first ?? second;
            if (first is null || second is null || first == second) continue;
            refusals.TryAdd(topic,
                $"Consumer groups {shared.Group} and {own.Group} have committed different offsets for {partition}: {first} and {second}. "
                + $"Keep the group that your service used last, which is {own.Group} in multi_consumer_mode. Delete the other group's offsets with "
                + $"\"kafka-consumer-groups.sh --bootstrap-server HOST:PORT --delete-offsets --group GROUP --topic {topic}\". "
                + "Consumption then starts without a restart.");
        }

        if (Array.Find([shared, own], commits => commits.Offsets is null) is not { } denied) return;
        var problem = $"Cannot fetch the offsets of consumer group {denied.Group}: group authorization failed.";
        if (partitions.Exists(partition => offsets[partition] is not null)) Warnings.Add($"{problem} Topic {topic} starts at the offsets of the other group.");
        else refusals.TryAdd(topic, $"{problem} Add an ACL that allows Describe on that group.");
    }

    /// <param name="Offsets">Null if the ACLs deny access to the group.</param>
    private sealed record Commits(string Group, Dictionary<TopicPartition, long>? Offsets)
    {
        public long? Of(TopicPartition partition) => Offsets is not null && Offsets.TryGetValue(partition, out var offset) ? offset : null;
    }
}
