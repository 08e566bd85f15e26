using System.Diagnostics;
using System.Globalization;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Storage.PostgreSql;
using Analytics.Actors.Tests.Storage;
using Xunit.Abstractions;

namespace Analytics.Actors.Integration.Faults;

/// <summary>
/// Injects faults into three nodes, three brokers and PostgreSQL, each a process, while records flow. Afterwards every station and every batch
/// must match the input. The default tier injects three faults, and a thorough run injects one fault of each kind. ANALYTICS_FAULTS sets the
/// number of faults, ANALYTICS_SEED their order, and ANALYTICS_FREEZES the number of frozen owners.
/// </summary>
[Trait(Tier.Trait, Tier.Full)]
public class FaultTests(PostgreSqlServer server, ITestOutputHelper output) : IClassFixture<PostgreSqlServer>
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(120);

    private static readonly Fault[] ByPriority = [Fault.DatabaseCrash, Fault.Kill, Fault.DatabaseStop, Fault.BrokerDown, Fault.Freeze, Fault.Restart];

    private enum Fault
    {
        /// <summary>Sends SIGKILL to a node and restarts it.</summary>
        Kill,
        /// <summary>Sends SIGSTOP to a node, and SIGCONT after other nodes have taken over.</summary>
        Freeze,
        /// <summary>Sends SIGTERM to a node and restarts it.</summary>
        Restart,
        /// <summary>Stops PostgreSQL gracefully.</summary>
        DatabaseStop,
        /// <summary>Stops PostgreSQL as in a crash.</summary>
        DatabaseCrash,
        /// <summary>Stops a broker, which makes the partitions that it leads unavailable.</summary>
        BrokerDown,
    }

    [Fact]
    public async Task Every_record_counts_once_when_processes_are_killed_frozen_or_restarted()
    {
        var count = TestOptions.Number("ANALYTICS_FAULTS", TestOptions.IsThorough ? 6 : 3);
        var seed = TestOptions.Seed;
        var random = new Random(seed);
        var run = Stopwatch.StartNew();
        var faults = Draw(count, random);
        var takeovers = new List<double>();
        var address = server.NewSchema();
        await using var audit = await CommitAudit.StartAsync(address);
        await using var cluster = await Cluster.StartAsync(3, (_, node) => $"store.url={address};Application Name={node}");
        await using var feed = new NumberedFeed(cluster, seed);
        foreach (var name in new[] { "node-1", "node-2", "node-3" }) cluster.StartNode(name);
        await cluster.UploadedAsync(20, Limit);
        await cluster.SettledAsync(Limit, cluster.Nodes);
        output.WriteLine($"seed {seed}: {string.Join(", ", faults)}");
        foreach (var fault in faults)
        {
            output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{run.Elapsed.TotalSeconds:0} s: {fault}, after {feed.Count} records"));
            await feed.MoreAsync(random.Next(5, 40));
            var victim = cluster.Nodes[random.Next(cluster.Nodes.Count)];
            await cluster.StartedAsync(victim);
            var others = cluster.Nodes.Where(node => node != victim).ToList();
            switch (fault)
            {
                case Fault.Kill:
                    await victim.EndAsync(Signal.Kill);
                    // Half of the time, the node restarts before the cluster detects the failure.
                    if (random.Next(2) == 0) takeovers.Add(await TakenOverAsync(cluster, others));
                    cluster.StartNode(victim.Name);
                    break;
                case Fault.Freeze:
                    victim.Process.Send(Signal.Stop);
                    takeovers.Add(await TakenOverAsync(cluster, others));
                    await feed.MoreAsync(random.Next(5, 20));
                    victim.Process.Send(Signal.Continue);
                    break;
                case Fault.Restart:
                    await victim.StopAsync();
                    cluster.StartNode(victim.Name);
                    break;
                case Fault.DatabaseStop or Fault.DatabaseCrash:
                    await Task.Run(() => server.Stop(fault == Fault.DatabaseStop ? "fast" : "immediate"));
                    try
                    {
                        await feed.MoreAsync(random.Next(5, 60));
                    }
                    finally
                    {
                        // The other test of this class needs the server, even if this test fails.
                        await Task.Run(server.Start);
                    }

                    break;
                case Fault.BrokerDown:
                    var broker = random.Next(1, 4);
                    await cluster.BrokerDownAsync(broker);
                    await feed.MoreAsync(random.Next(5, 40));
                    await cluster.BrokerUpAsync(broker);
                    break;
            }

            // One time in three, the next fault is injected before the cluster has recovered from this one.
            if (random.Next(3) > 0) await cluster.SettledAsync(Limit, cluster.Nodes);
        }

        await cluster.SettledAsync(Limit, cluster.Nodes);
        await feed.EndAsync();
        var verdict = await Verdict.OfUploadsAsync(cluster, feed.Count);
        await Task.WhenAll(cluster.Nodes.Select(node => node.StopAsync()));
        await using (var store = new PostgreSqlCheckpointStore(PostgreSqlAddress.Parse(address))) await verdict.VerifyStoreAsync(cluster, store);
        var commits = await audit.ReadAsync();
        output.WriteLine(
            $"{count} faults ({string.Join(", ", faults.CountBy(fault => fault).OrderBy(kind => kind.Key).Select(kind => $"{kind.Value} {kind.Key}"))}) "
                + $"in {run.Elapsed.TotalSeconds:0} s");
        output.WriteLine($"{verdict}; {commits}");
        output.WriteLine($"until others ran all shards of a killed or frozen node: {Describe(takeovers)}");
        verdict.Wrong.ShouldBe("");
        commits.Stale.ShouldBe(0);
    }

    [Fact]
    public async Task A_frozen_owner_that_thaws_commits_nothing_stale_and_rejoins_by_itself()
    {
        var count = TestOptions.Number("ANALYTICS_FREEZES", TestOptions.IsThorough ? 2 : 1);
        var run = Stopwatch.StartNew();
        var takeovers = new List<double>();
        var rejoins = new List<double>();
        var address = server.NewSchema();
        await using var audit = await CommitAudit.StartAsync(address);
        await using var cluster = await Cluster.StartAsync(1, (_, node) => $"store.url={address};Application Name={node}");
        await using var feed = new NumberedFeed(cluster, 1);
        cluster.StartNode("node-1");
        cluster.StartNode("node-2");
        await cluster.UploadedAsync(20, Limit);
        for (var round = 0; round < count; round++)
        {
            await cluster.SettledAsync(Limit, cluster.Nodes);
            await feed.MoreAsync(10 + round % 7);
            var (owner, other) = (cluster.Nodes[round % 2], cluster.Nodes[1 - round % 2]);
            owner.Process.Send(Signal.Stop);
            takeovers.Add(await TakenOverAsync(cluster, [other]));
            await feed.MoreAsync(5);
            owner.Process.Send(Signal.Continue);
            var thawed = Stopwatch.StartNew();
            // The thawed node may still report its shards from before the freeze. Its report is current once the other node has released some shards.
            await Wait.UntilAsync(async () => (await other.RunningShardsAsync()).Count < Cluster.Shards, Limit, cluster.State);
            await cluster.SettledAsync(Limit, cluster.Nodes);
            rejoins.Add(thawed.Elapsed.TotalSeconds);
        }

        await feed.EndAsync();
        var verdict = await Verdict.OfUploadsAsync(cluster, feed.Count);
        var fenced = cluster.Nodes.Sum(node => node.Logged("ShardFenced: "));
        var ended = cluster.Nodes.Sum(
            node => node.Logged("Cannot write a checkpoint to the store") + node.Logged("The outcome of a checkpoint commit is unknown"));
        foreach (var node in cluster.Nodes) await node.StopAsync();
        await using (var store = new PostgreSqlCheckpointStore(PostgreSqlAddress.Parse(address))) await verdict.VerifyStoreAsync(cluster, store);
        var commits = await audit.ReadAsync();
        output.WriteLine(
            $"{count} owners frozen and thawed in {run.Elapsed.TotalSeconds:0} s: {commits}; of what thawed owners tried to commit {fenced} checkpoints "
                + $"were fenced, {ended} transactions had been ended by the database");
        output.WriteLine($"until the other ran all shards: {Describe(takeovers)}; from the thaw until it had shards again: {Describe(rejoins)}");
        output.WriteLine($"{verdict}");
        verdict.Wrong.ShouldBe("");
        commits.Stale.ShouldBe(0);
    }

    private static async Task<double> TakenOverAsync(Cluster cluster, IReadOnlyList<Cluster.ClusterNode> others)
    {
        var took = Stopwatch.StartNew();
        await cluster.SettledAsync(Limit, others);
        return took.Elapsed.TotalSeconds;
    }

    // Each kind comes once in a random order, followed by random kinds. A short run leaves out the kinds that other tests also cover.
    private static List<Fault> Draw(int count, Random random)
    {
        var kinds = Enum.GetValues<Fault>();
        var drawn = kinds.ToArray();
        random.Shuffle(drawn);
        var further = Enumerable.Range(0, Math.Max(0, count - drawn.Length)).Select(_ => kinds[random.Next(kinds.Length)]);
        return [.. drawn.Where(ByPriority.Take(count).Contains), .. further];
    }

    private static string Describe(List<double> seconds) => seconds.Count == 0 ? "none" : string.Create(
        CultureInfo.InvariantCulture, $"{seconds.Count} times, median {seconds.Order().ElementAt(seconds.Count / 2):0.0} s, at most {seconds.Max():0.0} s");
}
