using System.Net.NetworkInformation;
using System.Text.Json.Nodes;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Storage.PostgreSql;
using Analytics.Actors.Storage.Sqlite;
using Analytics.Actors.Tests;
using Xunit.Abstractions;

namespace Analytics.Actors.Integration.Faults;

/// <summary>
/// Runs nodes of a released version and then current nodes, on the same brokers and store. ANALYTICS_TEST_RELEASE names the analytics.dll of each
/// release, as tests/build-release.sh prints it. The tests are skipped if it is not set.
/// </summary>
[Trait(Tier.Trait, Tier.Gate)]
public class UpgradeTests(ITestOutputHelper output)
{
    private const string Station = "station-0-0";

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(120);

    public static IEnumerable<object[]> Cases => Releases.Programs
        .SelectMany(program => new object[][] { [program, "PostgreSQL", true], [program, "SQLite", true], [program, "SQLite", false] });

    public static IEnumerable<object[]> RollingReleases => Releases.Programs.Where(Releases.HasRollingUpgrade).Select(program => new object[] { program });

    [ReleaseFact]
    public Task A_killed_node_of_the_last_release_is_continued_on_SQLite() => UpgradeAsync(Releases.Programs[^1], "SQLite", isKilled: true);

    [ReleaseTheory]
    [MemberData(nameof(Cases))]
    [Trait(Suite.Trait, Suite.Faults)]
    public Task Records_left_in_flight_by_an_earlier_release_count_once_after_an_upgrade(string release, string kind, bool isKilled) =>
        UpgradeAsync(release, kind, isKilled);

    [ReleaseFact]
    public Task A_rolling_upgrade_under_traffic_counts_every_record_once() => RollAsync(Releases.Programs[^1], killsFirst: true, nodeCount: 2);

    [ReleaseTheory]
    [MemberData(nameof(RollingReleases))]
    [Trait(Suite.Trait, Suite.Faults)]
    public Task A_graceful_rolling_upgrade_counts_every_record_once(string release) => RollAsync(release, killsFirst: false);

    /// <param name="isKilled">True to kill the release's nodes, false to stop them gracefully.</param>
    private async Task UpgradeAsync(string program, string kind, bool isKilled)
    {
        File.Exists(program).ShouldBeTrue($"ANALYTICS_TEST_RELEASE names {program}, which does not exist");
        var end = isKilled ? Signal.Kill : Signal.Terminate;
        var address = await SharedPostgreSql.CreateDatabaseAsync();
        await using var cluster = await Cluster.StartAsync(
            (folder, node) => kind == "SQLite" ? $"store.path={folder.File("cluster.db")}" : $"store.url={address};Application Name={node}");
        if (IsFirstRelease(program))
        {
            // That release sends events and results between shards through topics, and cannot create them on the embedded broker.
            await cluster.CreateTopicAsync($"{Cluster.Group}.station-events", Cluster.Shards);
            await cluster.CreateTopicAsync($"{Cluster.Group}.batch-results", Cluster.Shards);
        }

        await using var feed = new NumberedFeed(cluster, 1);
        var shards = cluster.StartNode("node-1", program: program);
        await cluster.StartedAsync(shards);
        // This node only routes. With the first release, what it sends after node-1 has ended stays unread in the internal topics.
        var router = cluster.StartNode("node-2", program: program, more: "roles=router");
        await cluster.StartedAsync(router);
        await cluster.UploadedAsync(20, Limit);
        var early = Releases.HasRollingUpgrade(program) ? null : await StartWaitingNodeAsync(cluster, feed);
        await shards.EndAsync(end);
        await feed.MoreAsync(60);
        await router.EndAsync(end);
        await feed.MoreAsync(20);

        cluster.StartNode("node-1");
        if (early is null) cluster.StartNode("node-3");
        var today = cluster.Nodes.Where(node => node.Name != "node-2").ToList();
        foreach (var node in today) await cluster.StartedAsync(node);
        await feed.MoreAsync(20);
        await feed.EndAsync();
        var verdict = await Verdict.OfUploadsAsync(cluster, feed.Count, isUpgraded: true);
        foreach (var node in today) await node.StopAsync();
        await using ICheckpointStore store = kind == "SQLite"
            ? new SqliteCheckpointStore(cluster.Database)
            : new PostgreSqlCheckpointStore(PostgreSqlAddress.Parse(address));
        await verdict.VerifyStoreAsync(cluster, store);
        output.WriteLine($"{verdict}");
        verdict.Wrong.ShouldBe("");
    }

    private static async Task<Cluster.ClusterNode> StartWaitingNodeAsync(Cluster cluster, NumberedFeed feed)
    {
        var node = cluster.StartNode("node-3");
        await Wait.UntilAsync(() => node.Logged("Nodes of an earlier release (node-1, node-2)") > 0, Limit, () => $"node-3 waits; {node.Process.State()}");
        await cluster.UploadedAsync(feed.Count + 20, Limit);
        return node;
    }

    /// <summary>
    /// Replaces the nodes of a release one by one, while records of an unkeyed topic arrive and both modules keep a history. Each new
    /// node takes the port of its predecessor.
    /// </summary>
    /// <param name="killsFirst">True to kill the first node.</param>
    private async Task RollAsync(string program, bool killsFirst, int nodeCount = 3)
    {
        var address = await SharedPostgreSql.CreateDatabaseAsync();
        await using var cluster = await Cluster.StartAsync((_, node) => $"store.url={address};Application Name={node}");
        // A killed node needs no failure detector, because its successor has the same address.
        cluster.ToleratesPauses = true;
        var pipeline = JsonNode.Parse(await File.ReadAllTextAsync(cluster.Pipeline))!;
        foreach (var (_, module) in pipeline["modules"]!.AsObject()) module!["history"] = "1d";
        await File.WriteAllTextAsync(cluster.Pipeline, pipeline.ToJsonString());
        await using var feed = new NumberedFeed(cluster, 1, 100);
        using ReservedPort first = new(), second = new(), third = new();
        var ports = new[] { first, second, third }.Take(nodeCount).Index().ToDictionary(port => $"node-{port.Index + 1}", port => port.Item.Number);
        var settings = ports.ToDictionary(
            node => node.Key, node => new[] { "cluster.host=127.0.0.1", $"cluster.port={node.Value}" });
        var storedResults = 0;
        foreach (var (name, more) in settings) cluster.StartNode(name, program: program, more: more);
        await AwaitResultsAsync();

        foreach (var node in cluster.Nodes.ToList())
        {
            await node.EndAsync(killsFirst && node == cluster.Nodes[0] ? Signal.Kill : Signal.Terminate);
            await cluster.StartedAsync(cluster.StartNode(node.Name, more: settings[node.Name]));
            await AwaitResultsAsync();
        }

        await feed.EndAsync();
        var verdict = await Verdict.OfUploadsAsync(cluster, feed.Count, isUpgraded: true);
        await verdict.VerifyHistoryAsync(cluster.Nodes[0]);
        await Task.WhenAll(cluster.Nodes.Select(node => node.StopAsync()));
        await using var store = new PostgreSqlCheckpointStore(PostgreSqlAddress.Parse(address));
        await verdict.VerifyStoreAsync(cluster, store);
        output.WriteLine($"{verdict}");
        verdict.Wrong.ShouldBe("");
        cluster.Nodes.SelectMany(node => node.AllLines).ShouldNotContain(line => line.Contains("MemberRemoved: ", StringComparison.Ordinal));

        async Task AwaitResultsAsync()
        {
            await cluster.SettledAsync(Limit, cluster.Nodes);
            // A node that cannot share its port with the reservation takes another port.
            await Wait.UntilAsync(
                () => !ports.Values.Except(IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners().Select(listener => listener.Port)).Any(),
                Limit, () => $"the nodes listen on their reserved ports; {cluster.State()}");
            await cluster.UploadedAsync(feed.Count + 20, Limit);
            // The history must advance in a mixed cluster, and nodes of both versions must read what the others have written.
            foreach (var node in cluster.Nodes)
            {
                var count = 0;
                await Wait.UntilAsync(async () => (count = (await node.HistoryAsync(Station)).Count) > storedResults, Limit,
                    () => $"more than {storedResults} results of {Station} in the history; {node.Name} {node.Process.State()}");
                storedResults = count;
            }
        }
    }

    // Every later release has the node in a separate library.
    private static bool IsFirstRelease(string program) => !File.Exists(Path.Combine(Path.GetDirectoryName(program)!, "Analytics.Actors.Node.dll"));
}
