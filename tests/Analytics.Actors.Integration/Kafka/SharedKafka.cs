using Analytics.Actors.Integration.Support;

namespace Analytics.Actors.Integration.Kafka;

/// <summary>One broker of the current Kafka version, shared by all tests that start with new topics. These tests run sequentially.</summary>
public sealed class SharedKafka : IAsyncLifetime
{
    private KafkaServer? server;

    internal KafkaServer Server => server ?? throw new InvalidOperationException("only for tests that need a real Kafka");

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
