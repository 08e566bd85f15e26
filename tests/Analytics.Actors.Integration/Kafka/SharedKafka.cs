using Analytics.Actors.Integration.Support;
using Confluent.Kafka.Admin;

namespace Analytics.Actors.Integration.Kafka;

/// <summary>One broker of the current Kafka version, shared by all tests that start with new topics. These tests run sequentially.</summary>
public sealed class SharedKafka : IAsyncLifetime
{
    internal const string User = "node";

    private KafkaServer? server;

    internal KafkaServer Server => server ?? throw new InvalidOperationException("only for tests that need a real Kafka");

    /// <summary>The node settings that authenticate as <see cref="User"/>, to whom ACLs apply.</summary>
    internal string[] UserSettings =>
    [
        $"kafka.bootstrapServers={Server.UsersBootstrap}", "kafka.common.security.protocol=SASL_PLAINTEXT",
        "kafka.common.sasl.mechanism=PLAIN", $"kafka.common.sasl.username={User}", $"kafka.common.sasl.password={User}",
    ];

    /// <summary>Replaces all ACLs with full rights of <see cref="User"/> to the group's own resources.</summary>
    internal static async Task GrantOnlyGroupAsync(KafkaAdmin admin)
    {
        await admin.RevokeAllAsync();
        await admin.GrantAsync(User, ResourceType.Group, Cluster.Group, AclOperation.All);
        await admin.GrantAsync(User, ResourceType.Topic, Cluster.Group, AclOperation.All);
    }

    // By default, brokers check retention only every few minutes.
    public async Task InitializeAsync()
    {
        if (RealKafka.Current.SkipReason() is null)
            server = await KafkaServer.StartAsync(settings: ["log.retention.check.interval.ms=500", "log.initial.task.delay.ms=500"], hasUsers: true);
    }

    public async Task DisposeAsync()
    {
        if (server is not null) await server.DisposeAsync();
    }
}

/// <summary>The collection of tests that share one real Kafka broker.</summary>
[CollectionDefinition(Name)]
public sealed class RealKafkaTests : ICollectionFixture<SharedKafka>
{
    public const string Name = "real Kafka";
}
