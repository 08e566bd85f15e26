using System.Globalization;
using Confluent.Kafka;
using Confluent.Kafka.Admin;

namespace Analytics.Actors.Kafka.Lookups;

/// <summary>The options of those topics that the brokers have described.</summary>
internal sealed class TopicConfigurations(Dictionary<string, Dictionary<string, ConfigEntryResult>> byTopic)
{
    public const string SizeOption = "max.message.bytes";

    public static TopicConfigurations None { get; } = new([]);

    /// <summary>The max.message.bytes of each topic, which applies after compression.</summary>
    public IReadOnlyDictionary<string, int> SizeLimits => byTopic.Keys.Where(topic => Find(topic, SizeOption) is not null)
        .ToDictionary(topic => topic, topic => int.Parse(Find(topic, SizeOption)!, CultureInfo.InvariantCulture), StringComparer.Ordinal);

    /// <summary>Omits the topics for which the request fails. It needs the optional ACL DescribeConfigs for each topic.</summary>
    public static async Task<TopicConfigurations> ReadAsync(IAdminClient admin, IEnumerable<string> topics, TimeSpan timeout)
    {
        var resources = topics.Distinct().Select(topic => new ConfigResource { Type = ResourceType.Topic, Name = topic });
        try
        {
            var described = await admin.DescribeConfigsAsync(resources, new DescribeConfigsOptions { RequestTimeout = timeout }).ConfigureAwait(false);
            return new(described.ToDictionary(topic => topic.ConfigResource.Name, topic => topic.Entries));
        }
        catch (DescribeConfigsException partly)
        {
            return new(partly.Results.Where(topic => !topic.Error.IsError).ToDictionary(topic => topic.ConfigResource.Name, topic => topic.Entries));
        }
        catch (KafkaException)
        {
            return None;
        }
    }

    /// <summary>Returns the value of an option, or null if it is unknown.</summary>
    public string? Find(string topic, string option) => byTopic.GetValueOrDefault(topic)?.GetValueOrDefault(option)?.Value;

    /// <summary>Returns null if the topic has not been described.</summary>
    public bool? IsCompacted(string topic) => Find(topic, "cleanup.policy")?.Contains("compact", StringComparison.OrdinalIgnoreCase);
}
