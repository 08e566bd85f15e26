using Analytics.Actors.Integration.Support;
using Analytics.Actors.Tests.Storage;

namespace Analytics.Actors.Integration.Kafka;

/// <summary>Three brokers that end abandoned transactions and expire idle transactional ids within seconds.</summary>
public sealed class ReplicatedKafka : IAsyncLifetime
{
    private KafkaServer? server;

    internal KafkaServer Server => server ?? throw new InvalidOperationException("only for tests that need a real Kafka");

    public async Task InitializeAsync()
    {
        if (RealKafka.Current.SkipReason() is not null) return;
        server = await KafkaServer.StartAsync(brokers: 3, settings:
        [
            "min.insync.replicas=2", "transactional.id.expiration.ms=5000",
            "transaction.remove.expired.transaction.cleanup.interval.ms=500",
            "transaction.abort.timed.out.transaction.cleanup.interval.ms=1000",
        ]);
    }

    public async Task DisposeAsync()
    {
        if (server is not null) await server.DisposeAsync();
    }
}

/// <summary>The tests that share three brokers and a PostgreSQL server. They run sequentially, and restart each server that they stop.</summary>
[CollectionDefinition(Name)]
public sealed class ReplicatedKafkaTests : ICollectionFixture<ReplicatedKafka>, ICollectionFixture<PostgreSqlServer>
{
    public const string Name = "three Kafka brokers";
}
