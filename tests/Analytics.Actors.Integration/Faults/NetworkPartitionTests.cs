using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Tests.Storage;
using Xunit.Abstractions;

namespace Analytics.Actors.Integration.Faults;

/// <summary>
/// Tests network partitions, with three nodes, the broker and PostgreSQL each on its own host. A node loses the broker, the database, both, or the
/// other nodes, or stops receiving from one node. The cluster must continue without the node, the node must rejoin by itself, and every record must
/// be applied once. The long test has five partitions. Set ANALYTICS_CUTS=20 for more, including other kinds.
/// </summary>
[Trait(Tier.Trait, Tier.Gate)]
public class NetworkPartitionTests(ITestOutputHelper output)
{
    private const string Database = "database";
    private const int KindsByDefault = 5;
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(120);
    private static readonly string[] Names = ["node-1", "node-2", "node-3"];

    private enum Cut
    {
        /// <summary>All packets between the node and the broker are dropped.</summary>
        Broker,
        /// <summary>All packets between the node and the database are dropped.</summary>
        Database,
        /// <summary>The node loses both the broker and the database.</summary>
        Both,
        /// <summary>All packets between the node and the other nodes are dropped.</summary>
        Nodes,
        /// <summary>The node's requests reach the broker, but the responses are held until the partition ends.</summary>
        BrokerResponses,
        /// <summary>Packets from the broker to the node are dropped.</summary>
        BrokerToNode,
        /// <summary>Packets from the node to the broker are dropped.</summary>
        NodeToBroker,
        /// <summary>Packets from the database to the node are dropped, which causes commits with an unknown outcome.</summary>
        DatabaseToNode,
        /// <summary>Packets from the node to the database are dropped.</summary>
        NodeToDatabase,
        /// <summary>The broker's ports refuse the node's connections.</summary>
        BrokerRefuses,
        /// <summary>The latency between the node and the broker is a third of a second in each direction.</summary>
        BrokerFar,
    }

    [HostsFact]
    public Task The_shards_of_a_partitioned_node_fail_over_and_the_node_rejoins_by_itself() => RunAsync([Cut.Nodes], count: 1);

    [HostsFact]
    [Trait(Suite.Trait, Suite.Faults)]
    public Task The_cluster_recovers_from_partitions_between_nodes_broker_and_database() =>
        RunAsync(Enum.GetValues<Cut>(), TestOptions.Number("ANALYTICS_CUTS", KindsByDefault));

    private async Task RunAsync(Cut[] kinds, int count)
    {
        var run = Stopwatch.StartNew();
        using var network = new HostNetwork([Cluster.BrokerHost, Cluster.OperatorHost, Database, .. Names]);
        using var server = PostgreSqlServer.StartIn(network.Namespace(Database), $"{network.Address(Database)}");
        var address = server.Schema("hosts");
        await using var audit = await CommitAudit.StartAsync($"{server.Administration};Search Path=hosts");
        await using var cluster = await Cluster.StartAsync((_, node) => $"store.url={address};Application Name={node}", network);
        await using var feed = new NumberedFeed(cluster, 1);
        foreach (var name in Names) await cluster.StartedAsync(cluster.StartNode(name));
        await cluster.UploadedAsync(20, Limit);
        await cluster.SettledAsync(Limit, cluster.Nodes);
        List<(Cut Cut, string Node, DateTime At, double? TakenOver, double Back)> cuts = [];
        for (var number = 0; number < count; number++)
        {
            var cut = kinds[number % kinds.Length];
            var node = cluster.Nodes[number % Names.Length];
            var others = cluster.Nodes.Where(other => other != node).ToList();
            await feed.MoreAsync(20);
            var (at, took) = (DateTime.UtcNow, Stopwatch.StartNew());
            Make(cut, node.Name, true, cluster, network);
            double? takenOver = null;
            if (MovesShards(cut))
            {
                await cluster.SettledAsync(Limit, others);
                takenOver = took.Elapsed.TotalSeconds;
            }

            if (LosesDatabase(cut))
            {
                await Wait.UntilAsync(async () => await StatusAsync(node) == "unhealthy", Limit,
                    () => $"{node.Name} says that it is not healthy; {cluster.State()}");
            }

            await SeenAsync(others[number % others.Count], cut, node.Name, cluster);
            var before = await audit.ReadAsync();
            await feed.MoreAsync(20);
            if (!MovesShards(cut))
            {
                await WorksAsync(cluster, feed);
                (await audit.ReadAsync()).Takeovers.ShouldBe(before.Takeovers, $"{cut} of {node.Name}");
            }

            took.Restart();
            Make(cut, node.Name, false, cluster, network);
            await cluster.SettledAsync(Limit, cluster.Nodes);
            await SeenWholeAsync(others[number % others.Count], cluster);
            await WorksAsync(cluster, feed);
            cuts.Add((cut, node.Name, at, takenOver, took.Elapsed.TotalSeconds));
            output.WriteLine(string.Create(CultureInfo.InvariantCulture,
                $"{run.Elapsed.TotalSeconds:0} s: {cut} "
                    + $"of {node.Name}: {(takenOver is { } seconds ? $"others ran all shards after {seconds:0.0} s" : "no shard moved")}; whole "
                    + $"again {took.Elapsed.TotalSeconds:0.0} s after its end"));
        }

        await feed.EndAsync();
        output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{count} cuts in {run.Elapsed.TotalSeconds:0} s"));
        var moves = (await Pauses.OfRunAsync(cluster, cluster.Nodes, feed.Count, $"{server.Administration};Search Path=hosts", audit, output)).Moves;
        foreach (var one in cuts)
        {
            var taken = moves.Where(move => move.From == one.Node && move.At > one.At && (one.TakenOver is { } limit) && move.At < one.At.AddSeconds(limit + 1))
                .ToList();
            if (taken.Count > 0)
                output.WriteLine($"{one.Cut}: {taken.Count} shards with records waiting paused {Seconds.Describe(taken.Select(move => move.Pause))}");
        }
    }

    private static bool MovesShards(Cut cut) => cut != Cut.BrokerFar;

    private static bool LosesDatabase(Cut cut) => cut is Cut.Database or Cut.DatabaseToNode or Cut.NodeToDatabase;

    private static void Make(Cut cut, string node, bool isCut, Cluster cluster, HostNetwork network)
    {
        Action<string, string> change = isCut ? network.DropPackets : network.AllowPackets;
        if (cut is Cut.Broker or Cut.Both or Cut.BrokerToNode) change(Cluster.BrokerHost, node);
        if (cut is Cut.Broker or Cut.Both or Cut.NodeToBroker) change(node, Cluster.BrokerHost);
        if (cut is Cut.Database or Cut.Both or Cut.DatabaseToNode) change(Database, node);
        if (cut is Cut.Database or Cut.Both or Cut.NodeToDatabase) change(node, Database);
        foreach (var other in Names.Where(other => cut == Cut.Nodes && other != node))
        {
            change(node, other);
            change(other, node);
        }

        foreach (var forwarder in cluster.ForwardersOf(node))
        {
            if (cut == Cut.BrokerResponses) forwarder.HoldsResponses = isCut;
            if (cut == Cut.BrokerRefuses) forwarder.IsCut = isCut;
            if (cut == Cut.BrokerFar) forwarder.Delay = TimeSpan.FromMilliseconds(isCut ? 333 : 0);
        }
    }

    // Waits until another node's API shows the partition: which node has vanished or is unreachable, and where the shards run.
    private static Task SeenAsync(Cluster.ClusterNode other, Cut cut, string node, Cluster cluster) => Wait.UntilAsync(
        async () =>
        {
            if ((LosesDatabase(cut) || cut == Cut.Both) && await ValueAsync(other, "nodes", node, "state") != "vanished") return false;
            if (cut == Cut.Nodes && await ValueAsync(other, "status", node, "status") != "unreachable") return false;
            if (!MovesShards(cut)) return true;
            if (await other.GetAsync("api/v1/shards") is not { ValueKind: JsonValueKind.Array } shards) return false;
            var running = shards.EnumerateArray()
                .Where(shard => shard.GetProperty("phase").GetString() == "running" && shard.GetProperty("node").GetString() != node);
            return running.Select(shard => shard.GetProperty("shard").GetInt32()).Order().SequenceEqual(Enumerable.Range(0, Cluster.Shards));
        },
        Limit, () => $"{other.Name} tells of {cut} of {node}; {cluster.State()}");

    // Waits until another node's API shows all nodes as running and healthy.
    private static Task SeenWholeAsync(Cluster.ClusterNode other, Cluster cluster)
    {
        var seen = "";
        return Wait.UntilAsync(
            async () =>
            {
                foreach (var name in Names)
                {
                    var (state, status) = (await ValueAsync(other, "nodes", name, "state"), await ValueAsync(other, "status", name, "status"));
                    if (state == "running" && status == "healthy") continue;
                    seen = $"{name} is {state} and {status}: {await other.GetAsync("api/v1/status")}";
                    return false;
                }

                return true;
            },
            Limit, () => $"{other.Name} tells that all nodes are well; {seen}; {cluster.State()}");
    }

    private static async Task<string?> ValueAsync(Cluster.ClusterNode asked, string list, string node, string field) =>
        await asked.GetAsync($"api/v1/{list}") is { ValueKind: JsonValueKind.Array } lines
            ? lines.EnumerateArray().Where(line => line.GetProperty("node").GetString() == node).Select(line => line.GetProperty(field).GetString())
        .FirstOrDefault()
            : null;

    // Checks that newly sent records are processed end to end.
    private static async Task WorksAsync(Cluster cluster, NumberedFeed feed)
    {
        await feed.MoreAsync(Cluster.Partitions);
        await cluster.UploadedAsync(feed.Count, Limit);
    }

    private static async Task<string?> StatusAsync(Cluster.ClusterNode node) => (await node.GetAsync("health?scope=node"))?.GetProperty("status").GetString();
}
