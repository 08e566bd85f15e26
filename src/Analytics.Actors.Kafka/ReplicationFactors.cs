using Confluent.Kafka;

namespace Analytics.Actors.Kafka;

/// <summary>Derives the replication factors of topics from their metadata.</summary>
internal static class ReplicationFactors
{
    /// <summary>Returns the smallest replica count among the partitions of each topic.</summary>
    public static IReadOnlyDictionary<string, int> Of(IEnumerable<TopicMetadata> topics) =>
        topics.Where(topic => topic.Partitions.Count > 0)
        .ToDictionary(topic => topic.Topic, topic => topic.Partitions.Min(partition => partition.Replicas.Length), StringComparer.Ordinal);
}
