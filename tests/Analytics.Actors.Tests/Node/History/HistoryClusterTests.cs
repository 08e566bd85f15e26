using System.Net;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tests.Node.Http;
using Analytics.Actors.Tests.Storage;
using static Analytics.Actors.Tests.Node.History.HistoryRig;

namespace Analytics.Actors.Tests.Node.History;

/// <summary>Tests the history on PostgreSQL while nodes and the database stop.</summary>
[Trait("Tier", "Gate")]
public sealed class HistoryClusterTests(PostgreSqlServer server) : IClassFixture<PostgreSqlServer>
{
    [Fact]
    public async Task The_other_node_continues_when_the_feeder_stops_and_a_node_without_shards_serves_queries()
    {
        await using var rig = new HistoryRig();
        var options = rig.Options with { Store = new StoreOptions { Url = server.NewSchema() } };
        string[] stations = [.. Enumerable.Range(0, 12).Select(number => $"s{number}")];
        await using var first = await rig.StartAsync(options);
        await using var second = await rig.StartAsync(options with { NodeId = "node-2" });
        await using var api = await rig.StartAsync(options with { NodeId = "node-3", Roles = new NodeRoles(Shard: false, Api: true) });
        await rig.SendAsync([1, 2], stations);
        foreach (var station in stations) await ExpectAsync(api, station, 1, 2);
        first.Log.Of("HistoryFeedStarted").ShouldHaveSingleItem();
        second.Log.Of("HistoryFeedStarted").ShouldBeEmpty();
        (await second.ReadAsync("/health"))["history"]!["node"]!.GetValue<string>().ShouldBe("node-1");

        await rig.SendAsync(Enumerable.Range(3, 10), stations);
        (await first.Host.StopAsync()).ShouldBeEmpty();
        await rig.SendAsync([13], stations);
        foreach (var station in stations) await ExpectAsync(api, station, [.. Enumerable.Range(1, 13)]);
        second.Log.Of("HistoryFeedStarted").ShouldHaveSingleItem();
    }

    [Fact]
    public async Task A_node_that_rejoins_with_a_new_actor_system_feeds_the_history_again()
    {
        await using var rig = new HistoryRig();
        await using var node = await rig.StartAsync(rig.Options with { Store = new StoreOptions { Url = server.NewSchema() } });
        await rig.SendAsync([1], "a");
        await ExpectAsync(node, "a", 1);
        var cluster = node.Host.Connections!.Membership.Cluster!;
        cluster.Down(cluster.SelfAddress);
        await node.WaitUntilAsync("a second feed", () => Task.FromResult(node.Log.Of("HistoryFeedStarted").Count == 2));
        await rig.SendAsync([2], "a");
        await ExpectAsync(node, "a", 1, 2);
    }

    [Fact]
    public async Task Results_flow_while_the_journal_is_unreachable_and_the_history_catches_up()
    {
        await using var rig = new HistoryRig();
        var options = rig.Options with { History = new StoreOptions { Url = server.NewSchema() } };
        server.Stop("immediate");
        await using var node = await StartAndCheckAsync();
        await ExpectAsync(node, "a", 1, 2);
        await WaitStatusAsync(node, "healthy");

        server.Stop("immediate");
        try
        {
            await rig.SendAsync([3], "a");
            await rig.Platform.ReadAsync(Output, 3);
            await WaitStatusAsync(node, "degraded");
            // A failed commit of the earlier offsets can degrade the node before the feed has read the new record.
            await node.WaitUntilAsync("a lag of 1", async () => (await node.ScrapeAsync()).Value("data_analysis_history_lag_records", "topic", Output) == 1);
        }
        finally
        {
            server.Start();
        }

        await ExpectAsync(node, "a", 1, 2, 3);

        async Task<LiveNode> StartAndCheckAsync()
        {
            try
            {
                var started = await rig.StartAsync(options);
                await rig.SendAsync([1, 2], "a");
                await rig.Platform.ReadAsync(Output, 2);
                await WaitStatusAsync(started, "degraded");
                (await started.ReadAsync("/health"))["problems"]!.ToString().ShouldContain("result history");
                (await started.GetAsync("/health/ready")).Status.ShouldBe(HttpStatusCode.OK);
                return started;
            }
            finally
            {
                server.Start();
            }
        }
    }
}
