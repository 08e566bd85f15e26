using System.Globalization;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Engine.Checkpoints;

/// <summary>
/// Names the channels for messages between shards. Each source partition has its own channel, so a shard that must wait in one partition does not
/// block the others. The names are not valid Kafka topic names, so they cannot collide with a topic.
/// </summary>
internal static class MessageChannel
{
    /// <summary>The prefix of the channels for the manifests and outcomes of batches.</summary>
    public const string Batches = "batches/";

    /// <summary>Station events that were read from another shard's partition.</summary>
    public const string Events = "parts/";

    /// <summary>Returns the name of the channel for the messages that a source partition causes.</summary>
    public static string Of(string kind, TopicPartition source) => string.Create(CultureInfo.InvariantCulture, $"{kind}{source.Topic}/{source.Partition}");

    /// <summary>Returns the name of the channel for all events that the devices of a group forward. The group takes the place of a source partition.</summary>
    public static string Of(TopicGroup devices) => OfGroup(devices.Name);

    public static string OfGroup(string name) => Of(Events, SourceOfGroup(name));

    public static TopicPartition SourceOf(TopicGroup devices) => SourceOfGroup(devices.Name);

    public static TopicPartition SourceOfGroup(string name) => new(name, 0);

    /// <summary>Returns true if the destination is a shard and not a topic.</summary>
    public static bool Is(TopicPartition destination) => destination.Topic.Contains('/', StringComparison.Ordinal);

    /// <summary>Returns true for the channel of the batches of a source partition.</summary>
    public static bool IsOfBatches(string channel) => channel.StartsWith(Batches, StringComparison.Ordinal) && channel.IndexOf('/', Batches.Length) > 0;

    /// <summary>Returns the source partition of a channel, or null if it has none. A channel without a source partition has priority.</summary>
    public static TopicPartition? SourceOf(string channel) =>
        channel.Split('/') is [_, var topic, var partition] ? new TopicPartition(topic, int.Parse(partition, CultureInfo.InvariantCulture)) : null;
}
