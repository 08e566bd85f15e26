using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Storage.PostgreSql;
using Analytics.Actors.Tests.Storage;
using Xunit.Abstractions;
using ClusterNode = Analytics.Actors.Integration.Support.Cluster.ClusterNode;

namespace Analytics.Actors.Integration.Faults;

/// <summary>
/// Runs three node processes on PostgreSQL that relay their source partitions to each other. Each partition must have one fetching node, and every
/// record must count once when that node is killed or frozen.
/// </summary>
[Trait(Tier.Trait, Tier.Full)]
public sealed partial class RelayTests(PostgreSqlServer server, ITestOutputHelper output) : IClassFixture<PostgreSqlServer>, IDisposable
{
    private const string Streamed = "data_analysis_relay_streamed_partitions", Fallbacks = "data_analysis_relay_fallbacks_total";
    private const string Sent = "data_analysis_relay_sent_bytes_total", Received = "data_analysis_relay_received_bytes_total";

    // The partitions of the feed and of the topic for replayed dead letters.
    private const int SourcePartitions = 2 * Cluster.Partitions;

    private const int WaitingMax = 100;
    private const string Loopback = "cluster.host=127.0.0.1";

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(120);

    private readonly HttpClient http = new() { Timeout = Limit };

    public void Dispose() => http.Dispose();

    [Fact]
    public async Task One_node_fetches_each_partition_and_its_failure_loses_and_doubles_nothing()
    {
        var address = server.NewSchema();
        await using var cluster = await Cluster.StartAsync(1, (_, _) => $"store.url={address}");
        await using var feed = new NumberedFeed(cluster, TestOptions.Seed, WaitingMax);
        foreach (var name in new[] { "node-1", "node-2", "node-3" }) cluster.StartNode(name, more: Loopback);
        await cluster.UploadedAsync(20, Limit);

        var killed = await AwaitRelayingAsync(cluster, feed, cluster.Nodes);
        await killed.EndAsync(Signal.Kill);
        List<ClusterNode> survivors = [.. cluster.Nodes.Where(node => node != killed)];
        await AwaitRelayingAsync(cluster, feed, survivors);
        (await SumAsync(survivors, Fallbacks)).ShouldBeGreaterThan(0);
        await cluster.StartedAsync(cluster.StartNode(killed.Name, more: Loopback));

        var frozen = await AwaitRelayingAsync(cluster, feed, cluster.Nodes);
        frozen.Process.Send(Signal.Stop);
        await AwaitRelayingAsync(cluster, feed, [.. cluster.Nodes.Where(node => node != frozen)]);
        frozen.Process.Send(Signal.Continue);
        await Wait.UntilAsync(() => frozen.Logged("MemberRemoved: ") > 0, Limit, cluster.State);
        await AwaitRelayingAsync(cluster, feed, cluster.Nodes);

        await VerifyAsync(cluster, feed, address);
    }

    [Fact]
    public async Task Nodes_that_do_not_relay_or_split_differently_fetch_for_themselves()
    {
        var address = server.NewSchema();
        await using var cluster = await Cluster.StartAsync(1, (_, _) => $"store.url={address}");
        await using var feed = new NumberedFeed(cluster, TestOptions.Seed, WaitingMax);
        var usual = cluster.StartNode("usual", more: Loopback);
        cluster.StartNode("off", more: [Loopback, "cluster.relay=false"]);
        // No record refers to a schema, so the registry does not have to answer.
        using var registry = new TcpListener(IPAddress.Loopback, 0);
        registry.Start();
        var different = cluster.StartNode("different", more: [Loopback, $"kafka.schemaRegistry.url=http://{registry.LocalEndpoint}"]);
        await cluster.SettledAsync(Limit, cluster.Nodes);
        await Wait.UntilAsync(() => usual.Logged("RelayMismatch: ") > 0 && different.Logged("RelayMismatch: ") > 0, Limit, cluster.State);
        await cluster.UploadedAsync(feed.Count + 20, Limit);

        (await SumAsync(cluster.Nodes, Streamed) + await SumAsync(cluster.Nodes, Received)).ShouldBe(0);
        cluster.Nodes.Select(node => node.Logged("RelayMismatch: ")).ShouldBe([1, 0, 1]);
        await VerifyAsync(cluster, feed, address);
    }

    /// <summary>
    /// Waits until records have passed through the pipeline while every partition had exactly one fetching node, and returns the node that has sent the most.
    /// A busy machine can delay a heartbeat, so a period with a fallback does not count.
    /// </summary>
    private async Task<ClusterNode> AwaitRelayingAsync(Cluster cluster, NumberedFeed feed, IReadOnlyList<ClusterNode> nodes)
    {
        await cluster.SettledAsync(Limit, nodes);
        var (sent, state) = (Array.Empty<double>(), "");
        await Wait.UntilAsync(
            async () =>
            {
                var fallbacks = await SumAsync(nodes, Fallbacks);
                if (!await IsFetchedOnceAsync()) return false;
                var before = await Task.WhenAll(nodes.Select(node => SumAsync([node], Sent)));
                await cluster.UploadedAsync(feed.Count + 20, Limit);
                sent = [.. (await Task.WhenAll(nodes.Select(node => SumAsync([node], Sent)))).Zip(before, (now, then) => now - then)];
                return await IsFetchedOnceAsync() && await SumAsync(nodes, Fallbacks) == fallbacks;
            },
            Limit, () => $"each partition is fetched once; {state}; {cluster.State()}");
        output.WriteLine($"{state}; bytes sent: {string.Join(", ", sent)}");
        sent.Max().ShouldBeGreaterThan(0);
        return nodes[Array.IndexOf(sent, sent.Max())];

        async Task<bool> IsFetchedOnceAsync()
        {
            var streamed = await SumAsync(nodes, Streamed);
            state = $"{nodes.Count} nodes, {SourcePartitions} partitions, {streamed} streams, fallbacks: {string.Join(' ', await ReadAsync(nodes, Fallbacks))}";
            return streamed == SourcePartitions * (nodes.Count - 1);
        }
    }

    private async Task VerifyAsync(Cluster cluster, NumberedFeed feed, string address)
    {
        await feed.EndAsync();
        var verdict = await Verdict.OfUploadsAsync(cluster, feed.Count);
        await Task.WhenAll(cluster.Nodes.Select(node => node.StopAsync()));
        await using (var store = new PostgreSqlCheckpointStore(PostgreSqlAddress.Parse(address))) await verdict.VerifyStoreAsync(cluster, store);
        output.WriteLine($"{verdict}");
        verdict.Wrong.ShouldBe("");
        cluster.Nodes.SelectMany(node => node.AllLines).Where(line => RelayError().IsMatch(line)).ShouldBeEmpty();
    }

    private async Task<double> SumAsync(IReadOnlyList<ClusterNode> nodes, string metric) => (await ReadAsync(nodes, metric)).Sum(sample => sample.Value);

    private async Task<List<(string Labels, double Value)>> ReadAsync(IReadOnlyList<ClusterNode> nodes, string metric)
    {
        var pages = await Task.WhenAll(nodes.Select(node => http.GetStringAsync(new Uri(MetricsAddress().Match(node.Process.Output).Groups[1].Value))));
        return
        [
            .. pages.SelectMany(page => Sample().Matches(page)).Where(sample => sample.Groups[1].Value == metric)
                .Select(sample => (sample.Groups[2].Value, double.Parse(sample.Groups[3].Value, CultureInfo.InvariantCulture))),
        ];
    }

    [GeneratedRegex(@"metrics on (http://[0-9.]+:[0-9]+/metrics)")]
    private static partial Regex MetricsAddress();

    [GeneratedRegex(@"^(\w+)(\{.*\})? (\S+)$", RegexOptions.Multiline)]
    private static partial Regex Sample();

    [GeneratedRegex("\"event\":\"(RelayFailed|RelayDataInvalid)\"")]
    private static partial Regex RelayError();
}
