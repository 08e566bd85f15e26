using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Kafka;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.Topics;

/// <summary>The Kafka brokers and the pipeline that a command works with.</summary>
/// <param name="Kafka">The client options from the node configuration, including TLS and SASL.</param>
/// <param name="Group">The cluster's name, which prefixes its consumer groups.</param>
/// <param name="Node">A client for a running node of this cluster; null if no node responds.</param>
internal sealed record KafkaTarget(KafkaClientOptions Kafka, PipelineConfiguration Pipeline, string Group, HttpClient? Node) : IDisposable
{
    public static readonly TimeSpan DefaultLookupTimeout = TimeSpan.FromSeconds(15);

    /// <summary>How long a command that reads past records waits for the brokers to return partitions and offsets.</summary>
    public TimeSpan LookupTimeout { get; init; } = DefaultLookupTimeout;

    /// <summary>The folders and interpreters in which this machine finds module code. They never come from a node.</summary>
    public CodeOptions Code { get; init; } = new();

    /// <summary>The version of <see cref="Pipeline"/> in the cluster, or 0 if the pipeline comes from a file.</summary>
    public long PipelineVersion { get; init; }

    /// <summary>The store id in the <c>aa-origin</c> header of the cluster's outputs, or null if no node responds.</summary>
    public string? StoreId { get; init; }

    /// <summary>What the cluster adds to the offsets of these brokers since a switch. Offline runs add it too, so that batch ids match.</summary>
    public long OffsetShift { get; init; }

    public void Dispose() => Node?.Dispose();

    /// <param name="all">The existing topics.</param>
    /// <param name="remedy">A sentence that explains how to create the topic.</param>
    public BadArgumentsException NoTopic(string topic, IEnumerable<string> all, string remedy = "") =>
        SourceOf(topic) is { } source ? new($"{topic} is a declaration of the pipeline and not a Kafka topic. Use its source, {source}.")
        : HasSenders(topic) ? new($"{topic} is not a Kafka topic. It receives the items of {string.Join(", ", Pipeline.Topics[topic].From)}.")
        : new($"Topic {topic} does not exist at {Kafka.BootstrapServers}, or this user is not authorized to see it.{remedy}"
            + NameHint.DidYouMean(topic, Pipeline.FindKafkaTopic(topic) is not null ? all : all.Concat(TopicNames(Pipeline))));

    /// <summary>Returns the source of the declaration with this name, or null if no declaration of this name reads another topic.</summary>
    public string? SourceOf(string name) => Pipeline.Topics.GetValueOrDefault(name)?.Source is { } source && source != name ? source : null;

    public bool HasSenders(string name) => Pipeline.Topics.GetValueOrDefault(name) is { From.Count: > 0 };

    /// <summary>Returns the names of the Kafka topics of a pipeline.</summary>
    public static IEnumerable<string> TopicNames(PipelineConfiguration pipeline) => pipeline.KafkaTopics.Select(topic => topic.Name);
}
