using Confluent.Kafka;
using static Analytics.Actors.Kafka.KafkaNative;

namespace Analytics.Actors.Kafka;

/// <summary>Detects librdkafka's mock cluster, on which embedded brokers are based. Clients must query it differently from real brokers.</summary>
internal static class MockCluster
{
    /// <summary>The partition count of an auto-created topic.</summary>
    public const int DefaultPartitions = 4;

    /// <summary>Returns whether the client is connected to a mock cluster, or null if the brokers do not respond in time.</summary>
    public static bool? IsMock(Handle client, TimeSpan limit) => ClusterIdOf(client, limit) is { } id ? IsMock(id) : null;

    public static bool IsMock(string? clusterId) => clusterId?.StartsWith("mockCluster", StringComparison.Ordinal) == true;

    /// <summary>Returns null if the brokers do not report an id in time. Each start of a mock cluster has another id.</summary>
    public static string? ClusterIdOf(Handle client, TimeSpan limit) => ClusterIdOf(ClientOf(client).DangerousGetHandle(), limit);

    /// <inheritdoc cref="ClusterIdOf(Handle, TimeSpan)"/>
    public static string? ClusterIdOf(IntPtr pointer, TimeSpan limit)
    {
        var name = rd_kafka_clusterid(pointer, (int)limit.TotalMilliseconds);
        if (name == IntPtr.Zero) return null;
        var id = NativeClient.Text(name);
        rd_kafka_mem_free(pointer, name);
        return id;
    }
}
