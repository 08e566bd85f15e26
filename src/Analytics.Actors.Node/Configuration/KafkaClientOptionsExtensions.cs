using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Authentication;

namespace Analytics.Actors.Node.Configuration;

/// <summary>Converts a node's options to the options of its Kafka clients.</summary>
internal static class KafkaClientOptionsExtensions
{
    public static KafkaClientOptions ToKafkaClientOptions(this NodeOptions options) => new()
    {
        BootstrapServers = options.Kafka.BootstrapServers,
        ClientId = options.NodeId,
        MaxRecordBytes = options.MaxRecordBytes,
        ConsumerQueueKilobytesMax = options.Limits.QueuedMaxMessagesKbytes,
        // The client.id is always the node id.
        Common = options.Kafka.Common.Where(option => option.Key != "client.id").ToDictionary(),
        Consumer = options.Kafka.Consumer,
        Producer = options.Kafka.Producer,
        SchemaRegistry = options.Kafka.SchemaRegistry,
        Tokens = options.Kafka.Token is { } source ? new BrokerTokens(source, TimeProvider.System) : null,
    };
}
