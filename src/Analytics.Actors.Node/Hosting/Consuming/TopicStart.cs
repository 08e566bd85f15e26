using System.Text.Json;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Node.Hosting.Consuming;

/// <summary>
/// The state of a source topic at the moment when the cluster began to consume it. It defines <c>latest</c> for all nodes, however late a partition
/// opens. The store keeps it as JSON in a pinned rule, so the property names are a stored format.
/// </summary>
/// <param name="AtMs">The time before the brokers were queried.</param>
/// <param name="TopicId">Kafka's topic id; empty if it is unknown.</param>
/// <param name="Ends">
/// The end offset of each partition, or null for a partition whose broker did not respond. The list is empty if the topic did not exist, and null if
/// the brokers did not describe the topic.
/// </param>
internal sealed record TopicStart(long AtMs, string TopicId, IReadOnlyList<long?>? Ends)
{
    public static TopicStart FromRule(string rule) => JsonSerializer.Deserialize<TopicStart>(rule)!;

    public static string TopicOf(RoutingRule rule) => rule.Name[RoutingRule.StartPrefix.Length..];

    public RoutingRule ToRule(string topic) => new(RoutingRule.StartPrefix + topic, JsonSerializer.Serialize(this));

    /// <summary>Returns true if the partition was added, or its topic was created or re-created, after this moment.</summary>
    public bool Precedes(int partition, string topicId) => partition >= Ends?.Count || (TopicId.Length > 0 && topicId.Length > 0 && TopicId != topicId);

    public long? EndOf(int partition) => Ends?.ElementAtOrDefault(partition);
}
