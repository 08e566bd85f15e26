namespace Analytics.Actors.Kafka.Identity;

/// <summary>
/// The Kafka cluster that all clients of a node must be connected to. An address can come to name other brokers at any time, and librdkafka then only
/// logs a warning. Each client therefore compares the cluster id of its own connections with this one.
/// </summary>
internal sealed class ExpectedCluster
{
    /// <summary>Stands for the id of any embedded broker, which gets a new one with each start.</summary>
    public const string Embedded = "embedded";

    private volatile string? id;

    /// <summary>Null until the store's cluster is known. Any brokers are accepted meanwhile.</summary>
    public string? Id { get => id; set => id = value; }

    /// <summary>Returns the id under which a store records the cluster that reports this id.</summary>
    public static string IdOf(string reported) => MockCluster.IsMock(reported) ? Embedded : reported;

    /// <summary>Returns why a client must not use its brokers, or null if it may.</summary>
    /// <param name="client">The native client. A client that has received no metadata yet has nothing to contradict the id.</param>
    public string? RefusalOf(IntPtr client)
    {
        if (id is not { } expected || MockCluster.ClusterIdOf(client, TimeSpan.Zero) is not { } reported || IdOf(reported) == expected) return null;
        return $"The brokers belong to Kafka cluster {IdOf(reported)}, but the store belongs to cluster {expected}.";
    }

    /// <exception cref="BrokerUnavailableException">The client is connected to another cluster.</exception>
    public void Require(Confluent.Kafka.Handle client)
    {
        if (RefusalOf(KafkaNative.ClientOf(client).DangerousGetHandle()) is { } refusal) throw new BrokerUnavailableException(refusal);
    }
}
