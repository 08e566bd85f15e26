using System.Diagnostics;
using System.Globalization;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Storage.PostgreSql;
using Xunit.Abstractions;

namespace Analytics.Actors.Integration.Faults;

/// <summary>Freezes the owner of shards until another node has taken over. ANALYTICS_FREEZES sets the number of rounds.</summary>
[Trait(Suite.Trait, Suite.Faults)]
public class FrozenOwnerTests(ITestOutputHelper output)
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(120);

    [Fact]
    public async Task A_frozen_owner_that_thaws_commits_nothing_stale_and_rejoins_by_itself()
    {
        var count = TestOptions.Number("ANALYTICS_FREEZES", 2);
        var run = Stopwatch.StartNew();
        var takeovers = new List<double>();
        var rejoins = new List<double>();
        var address = await SharedPostgreSql.CreateDatabaseAsync();
        await using var audit = await CommitAudit.StartAsync(address);
        await using var cluster = await Cluster.StartAsync((_, node) => $"store.url={address};Application Name={node}");
        await using var feed = new NumberedFeed(cluster, 1);
        cluster.StartNode("node-1");
        cluster.StartNode("node-2");
        foreach (var node in cluster.Nodes) await cluster.StartedAsync(node);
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

    private static string Describe(List<double> seconds) => seconds.Count == 0 ? "none" : string.Create(
        CultureInfo.InvariantCulture, $"{seconds.Count} times, median {seconds.Order().ElementAt(seconds.Count / 2):0.0} s, at most {seconds.Max():0.0} s");
}
