using System.Diagnostics;
using System.Globalization;
using Analytics.Actors.Integration.Support;
using Xunit.Abstractions;

namespace Analytics.Actors.Integration.Faults;

/// <summary>
/// Starts and stops node processes while records flow. No record may be lost or applied twice, and shards that do not move must keep running.
/// The cluster grows from one node to six, and shrinks again. ANALYTICS_REBALANCES sets the number of such
/// rounds, and ANALYTICS_SEED selects the moments at which nodes join and leave.
/// </summary>
public class RebalanceTests(ITestOutputHelper output)
{
    private const int NodesMax = 6;

    // The limit for the p90 waiting time of records whose shard does not move, in seconds. With six nodes on a busy machine, it detects only a stall.
    private const double WaitMax = 20;
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(120);

    [Fact]
    [Trait(Suite.Trait, Suite.Faults)]
    public async Task Nodes_join_and_leave_at_any_moment_and_every_record_counts_once()
    {
        var rounds = TestOptions.Number("ANALYTICS_REBALANCES", 1);
        var seed = TestOptions.Seed;
        var random = new Random(seed);
        var run = Stopwatch.StartNew();
        var address = await SharedPostgreSql.CreateDatabaseAsync();
        await using var audit = await CommitAudit.StartAsync(address);
        await using var cluster = await Cluster.StartAsync((_, node) => $"store.url={address};Application Name={node}");
        cluster.ToleratesPauses = true;
        await using var feed = new NumberedFeed(cluster, seed);
        var stopped = Enumerable.Range(1, NodesMax).Select(number => string.Create(CultureInfo.InvariantCulture, $"node-{number}")).ToList();
        List<Cluster.ClusterNode> nodes = [];
        await StartOneAsync();
        await cluster.SettledAsync(Limit, nodes);
        for (var round = 0; round < rounds; round++)
        {
            while (nodes.Count < NodesMax)
            {
                await feed.MoreAsync(random.Next(1, 40));
                await StartOneAsync();
            }

            while (nodes.Count > 1)
            {
                await feed.MoreAsync(random.Next(1, 40));
                var leaving = nodes[random.Next(nodes.Count)];
                nodes.Remove(leaving);
                stopped.Add(leaving.Name);
                await leaving.StopAsync();
            }

            await cluster.SettledAsync(Limit, nodes);
            output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"round {round + 1}: {run.Elapsed.TotalSeconds:0} s, {feed.Count} records"));
        }

        await feed.EndAsync();
        output.WriteLine(
            string.Create(CultureInfo.InvariantCulture,
                $"{rounds} rounds from one node to {NodesMax} and back in {run.Elapsed.TotalSeconds:0} s, seed {seed}"));
        var pauses = await Pauses.OfRunAsync(cluster, nodes, feed.Count, address, audit, output);
        pauses.Others.Order().ElementAt(pauses.Others.Count * 9 / 10).ShouldBeLessThan(WaitMax);

        async Task StartOneAsync()
        {
            var name = stopped[random.Next(stopped.Count)];
            stopped.Remove(name);
            var node = cluster.StartNode(name);
            nodes.Add(node);
            await cluster.StartedAsync(node);
        }
    }

    [Fact]
    [Trait(Suite.Trait, Suite.Faults)]
    public async Task Sixty_four_shards_are_spread_evenly_and_a_fourth_node_takes_only_its_share()
    {
        const int Shards = 64;
        const int StablePolls = 10;
        var address = await SharedPostgreSql.CreateDatabaseAsync();
        await using var audit = await CommitAudit.StartAsync(address, Shards);
        await using var cluster = await Cluster.StartAsync((_, node) => $"store.url={address};Application Name={node}", shards: Shards);
        cluster.ToleratesPauses = true;
        foreach (var name in new[] { "node-1", "node-2", "node-3" }) await cluster.StartedAsync(cluster.StartNode(name));
        var three = await SpreadAsync(21, 22);
        var changesBefore = await audit.ReadChangesAsync();
        await cluster.StartedAsync(cluster.StartNode("node-4"));
        var four = await SpreadAsync(16, 16);
        var moved = three.Where(shard => four[shard.Key] != shard.Value).ToList();
        output.WriteLine($"three nodes: {Counts(three.Values)}; with a fourth: {Counts(four.Values)}, {moved.Count} shards moved");
        moved.ShouldAllBe(shard => four[shard.Key] == "node-4");
        moved.Count.ShouldBe(16);

        // A shard that keeps its owner is neither released nor taken over, so it never pauses.
        var interrupted = (await audit.ReadChangesAsync()).Except(changesBefore).Where(change => change.IsRelease || change.Owner is not null);
        interrupted.Select(change => change.Shard).Distinct().ShouldBe(moved.Select(shard => shard.Key), ignoreOrder: true);
        foreach (var node in cluster.Nodes) await node.StopAsync();

        async Task<IReadOnlyDictionary<int, string>> SpreadAsync(int least, int most)
        {
            IReadOnlyDictionary<int, string> owners = new Dictionary<int, string>();
            // The last shards move one by one, so the counts may be right before all moves have finished.
            var stable = 0;
            await Wait.UntilAsync(
                async () =>
                {
                    owners = await audit.ReadOwnersAsync();
                    var running = await Task.WhenAll(cluster.Nodes.Select(async node => (node.Name, Shards: await node.RunningShardsAsync())));
                    var isSpread = running.All(node => node.Shards.Count >= least && node.Shards.Count <= most
                        && node.Shards.All(shard => owners.GetValueOrDefault(shard) == node.Name));
                    stable = isSpread && running.Sum(node => node.Shards.Count) == Shards ? stable + 1 : 0;
                    return stable == StablePolls;
                },
                Limit, () => $"{cluster.Nodes.Count} nodes own {least} to {most} shards each: {Counts(owners.Values)}");
            return owners;
        }

        static string Counts(IEnumerable<string> owners) =>
            string.Join(", ", owners.CountBy(owner => owner).OrderBy(node => node.Key).Select(node => $"{node.Key} {node.Value}"));
    }
}
