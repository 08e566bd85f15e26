using Analytics.Actors.Kafka;

namespace Analytics.Actors.Workshop.Bench;

/// <summary>Creates the topics of a benchmark on an embedded broker or on the user's brokers. Disposing it removes what it created.</summary>
internal interface IBenchTopics : IAsyncDisposable
{
    /// <summary>The Kafka options of the node under test and of all other clients.</summary>
    KafkaClientOptions Kafka { get; }

    /// <summary>The prefix of the nodes' group names.</summary>
    string GroupPrefix { get; }

    /// <summary>Returns the name on the brokers for a topic name that workloads use.</summary>
    string NameOf(string topic);

    /// <summary>Creates an empty topic. The name is the one that the workloads use.</summary>
    Task CreateAsync(string topic, int partitions, CancellationToken cancellation);

    /// <summary>Creates the internal topics of a node's group. The node of the previous group must have stopped.</summary>
    /// <param name="endNode">Stops the group's node if it is still running at disposal.</param>
    Task CreateGroupAsync(string group, int shards, Func<Task> endNode, CancellationToken cancellation);
}
