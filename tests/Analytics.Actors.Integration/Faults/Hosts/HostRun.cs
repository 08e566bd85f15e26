using System.Net;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Storage.PostgreSql;
using Analytics.Actors.Tests.Storage;

namespace Analytics.Actors.Integration.Faults.Hosts;

/// <summary>The Kafka and the PostgreSQL server that all runs on separate hosts share. They start with the first run.</summary>
public sealed class HostServers : IAsyncLifetime
{
    private readonly Lazy<Task<KafkaServer>> kafka = new(() => KafkaServer.StartAsync(alias: HostRun.BrokerAddress));
    private readonly Lazy<PostgreSqlServer> database = new();

    internal Task<KafkaServer> Kafka => kafka.Value;

    internal PostgreSqlServer Database => database.Value;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        if (database.IsValueCreated) database.Value.Dispose();
        if (kafka is { IsValueCreated: true, Value.IsCompletedSuccessfully: true }) await (await kafka.Value).DisposeAsync();
    }
}

/// <summary>
/// A cluster on separate hosts, with a steady feed. The nodes know the broker and the database by name. A forwarder on the host of that name ends their
/// connections, and a spare host can replace it.
/// </summary>
internal sealed class HostRun : IAsyncDisposable
{
    public const string Broker = Cluster.BrokerHost, Database = "database", Spare = "spare";
    public const string BrokerAddress = Broker + ":9092";

    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(120);

    private const int BrokerPort = 9092, DatabasePort = 5432;

    private readonly HostServers servers;
    private readonly string schema = $"hosts_{Guid.NewGuid():n}";
    private readonly List<Forwarder> forwarders = [];
    private NumberedFeed? feed;

    public HostRun(HostServers servers)
    {
        this.servers = servers;
        Network = new HostNetwork(Broker, Database, Spare, Cluster.OperatorHost, "node-1", "node-2", "node-3");
    }

    public HostNetwork Network { get; }

    public Cluster Cluster { get; private set; } = null!;

    /// <summary>True to let the database's name resolve only to an IPv6 address.</summary>
    public bool UsesIPv6 { get; init; }

    /// <summary>False if the test needs the failure detector.</summary>
    public bool ToleratesPauses { get; init; } = true;

    /// <summary>Returns the settings of one node.</summary>
    public Func<string, string[]> SettingsOf { get; init; } = _ => [];

    public Cluster.ClusterNode this[int number] => Cluster.Nodes.Single(node => node.Name == $"node-{number}");

    /// <summary>Starts nodes one after the other, and waits until they share the shards and upload.</summary>
    public async Task StartAsync(int nodes)
    {
        var kafka = await servers.Kafka;
        if (UsesIPv6) Network.AddIPv6();
        Serve(Broker, Broker, Network.Address(Broker), kafka.AliasPort);
        Serve(Database, Database, UsesIPv6 ? Network.IPv6Address(Database) : Network.Address(Database), servers.Database.Port);
        servers.Database.Schema(schema);
        StepDatabaseClock(0);
        // With pg_catalog at the end, the function in the schema replaces the server's clock.
        var url = $"Host={Database};Username=postgres;Database=postgres;SSL Mode=Disable;Search Path={schema},pg_catalog";
        Cluster = await Cluster.StartOnHostsAsync(kafka, Network, $"store.url={url}", $"kafka.bootstrapServers={BrokerAddress}");
        Cluster.ToleratesPauses = ToleratesPauses;
        feed = new NumberedFeed(Cluster, 1);
        for (var number = 1; number <= nodes; number++) await Cluster.StartedAsync(StartNode(number));
        await WorksAsync([.. Cluster.Nodes]);
    }

    public Cluster.ClusterNode StartNode(int number, params IReadOnlyList<string> more) =>
        Cluster.StartNode($"node-{number}", more: [.. SettingsOf($"node-{number}"), .. more]);

    /// <summary>Moves the name of a service to the spare host. The old address drops all packets.</summary>
    public async Task MoveAsync(string service)
    {
        Serve(service, Spare, Network.Address(Spare), service == Broker ? (await servers.Kafka).AliasPort : servers.Database.Port);
        foreach (var node in Cluster.Nodes) Cut(node.Name, service);
    }

    public void Cut(string first, string second)
    {
        Network.DropPackets(first, second);
        Network.DropPackets(second, first);
    }

    public void StepDatabaseClock(int seconds) => servers.Database.Execute($"""
        CREATE OR REPLACE FUNCTION {schema}.clock_timestamp() RETURNS timestamptz LANGUAGE sql
        AS 'SELECT pg_catalog.clock_timestamp() + make_interval(secs => {seconds})'
        """);

    /// <summary>Waits until exactly these nodes run the shards, and records that are sent from now on are uploaded.</summary>
    public async Task WorksAsync(params Cluster.ClusterNode[] on)
    {
        await Cluster.SettledAsync(Limit, on);
        await feed!.MoreAsync(2 * Cluster.Partitions);
        await Cluster.UploadedAsync(feed.Count, Limit);
    }

    /// <summary>Waits until <c>cluster status</c> prints the text.</summary>
    public async Task ReportsAsync(Cluster.ClusterNode asked, string text)
    {
        var status = "";
        await Wait.UntilAsync(async () => (status = await Cluster.StatusAsync(asked)).Contains(text, StringComparison.Ordinal), Limit, () => $"{text} in {status}");
    }

    /// <summary>Waits until the history of a station has a further result.</summary>
    public async Task KeepsHistoryAsync()
    {
        var count = 0;
        await Wait.UntilAsync(async () => (count = await CountAsync()) > 0, Limit, () => $"the history responds; {Cluster.State()}");
        await Wait.UntilAsync(async () => await CountAsync() > count, Limit, () => $"the history grows beyond {count} results; {Cluster.State()}");

        async Task<int> CountAsync() => (await this[1].HistoryAsync("station-0-0")).Count;
    }

    /// <summary>Returns how often the nodes have logged the text, in all their processes.</summary>
    public int Logged(string text) => Cluster.Nodes.SelectMany(node => node.AllLines).Count(line => line.Contains(text, StringComparison.Ordinal));

    /// <summary>Stops the feed and the nodes, and asserts that every record was applied once.</summary>
    public async Task<Verdict> VerifyAsync()
    {
        await feed!.EndAsync();
        var verdict = await Verdict.OfUploadsAsync(Cluster, feed.Count);
        foreach (var node in Cluster.Nodes.Where(node => !node.Process.HasExited)) await node.StopAsync();
        await using var store = new PostgreSqlCheckpointStore(PostgreSqlAddress.Parse(servers.Database.Schema(schema)), PostgreSqlServer.Patient);
        await verdict.VerifyStoreAsync(Cluster, store);
        verdict.Wrong.ShouldBe("");
        return verdict;
    }

    public async ValueTask DisposeAsync()
    {
        if (feed is not null) await feed.DisposeAsync();
        if (Cluster is not null) await Cluster.DisposeAsync();
        forwarders.ForEach(forwarder => forwarder.Dispose());
        Network.Dispose();
    }

    private void Serve(string service, string host, IPAddress address, int localPort)
    {
        var port = service == Broker ? BrokerPort : DatabasePort;
        forwarders.Add(new Forwarder(Network, host, new IPEndPoint(address, port), null, new IPEndPoint(IPAddress.Loopback, localPort)));
        Network.SetName(service, address);
    }
}
