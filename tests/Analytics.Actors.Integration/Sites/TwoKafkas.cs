using System.Net;
using Analytics.Actors.Integration.Support;

namespace Analytics.Actors.Integration.Sites;

/// <summary>The Kafka clusters of two sites, and an address that can move from one to the other like a DNS name.</summary>
public sealed class TwoKafkas : IAsyncLifetime
{
    private readonly RealKafka distribution;
    private KafkaServer? first, second;
    private Forwarder? name;

    public TwoKafkas() : this(RealKafka.Current)
    {
    }

    internal TwoKafkas(RealKafka distribution) => this.distribution = distribution;

    internal bool HaveSameId { get; init; }

    internal KafkaServer A => first!;
    internal KafkaServer B => second!;

    /// <summary>The address that <see cref="MoveAliasTo"/> moves.</summary>
    internal string Alias { get; } = $"127.0.0.1:{FreePorts.Find(1)}";

    public async Task InitializeAsync()
    {
        if (distribution.SkipReason() is not null) return;
        name = new Forwarder(null, null, IPEndPoint.Parse(Alias), null, new IPEndPoint(IPAddress.Loopback, 0));
        first = await KafkaServer.StartAsync(distribution, alias: Alias);
        second = await KafkaServer.StartAsync(distribution, alias: Alias, clusterId: HaveSameId ? first.ClusterId : null);
        MoveAliasTo(first);
    }

    public async Task DisposeAsync()
    {
        name?.Dispose();
        foreach (var server in new[] { first, second }.OfType<KafkaServer>()) await server.DisposeAsync();
    }

    /// <summary>Ends the open connections, so that the clients reconnect to the other cluster.</summary>
    internal void MoveAliasTo(KafkaServer server)
    {
        name!.Target = new IPEndPoint(IPAddress.Loopback, server.AliasPort);
        name.IsCut = true;
        name.IsCut = false;
    }
}

/// <summary>The collection of tests that share two Kafka clusters. Each test has its own group and topics.</summary>
[CollectionDefinition(Name)]
public sealed class TwoKafkasTests : ICollectionFixture<TwoKafkas>
{
    public const string Name = "two Kafka clusters";
}
