using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Tests.Tool.Cli;

namespace Analytics.Actors.Tests.Node.Http.Monitoring;

/// <summary>Tests what the overview shows after a node has gone.</summary>
[Trait("Tier", "Gate")]
public sealed class LostNodeTests : IAsyncLifetime
{
    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("lost-node-");
    private readonly EmbeddedBroker broker = LiveNode.StartBroker(LiveNode.Meters);
    private LiveNode node = null!;

    public Task InitializeAsync() => StartAsync();

    public async Task DisposeAsync()
    {
        await node.DisposeAsync();
        broker.Dispose();
        folder.Delete(recursive: true);
    }

    [Fact]
    public async Task The_last_hour_counts_each_record_and_upload_once_across_a_restart()
    {
        await using var platform = new Platform(broker, LiveNode.Meters);
        foreach (var total in (int[])[1, 2])
        {
            await platform.SendAsync("METERS", """[{"stationId": "S1", "value": 1}, {"stationId": "S2", "value": 2}]""");
            await node.WaitUntilAsync("the upload is counted", async () => await SumAsync("uploads") == total);
            await node.Host.Connections!.Activity.FlushAsync();
            (await SumAsync("records"), await SumAsync("results")).ShouldBe((total, 2 * total));
            await node.DisposeAsync();
            await StartAsync();
        }

        (await SumAsync("records"), await SumAsync("uploads")).ShouldBe((2, 2));
        (await node.ReadAsync("/api/v1/problems"))["counts"]!["node-lost"].ShouldBeNull();
    }

    [Fact]
    public async Task A_crashed_node_keeps_its_past_has_no_shards_and_is_a_recent_problem()
    {
        var store = node.Host.Context.Dependencies.Store;
        var own = node.Host.Connections!.Registrar.Member;
        var startMs = DateTimeOffset.UtcNow.AddMinutes(-5).ToUnixTimeMilliseconds();
        var stored = $$"""{"time":{{startMs}},"records":7,"answers":0,"results":0,"errors":0,"dead_letters":0,"waited_ms":0,"longest_ms":0}""";
        await store.SaveActivityAsync("crashed", [(startMs, stored)], 0, default);
        var entry = new NodeEntry("crashed", "crashed", "", "", [], NodeState.Running, 0, Shards: 3, new NodeLoad(5, 1, 0.5, 100), 1);
        await store.RegisterAsync(entry with { Member = own with { Address = "", Certificate = "" } }, default);

        JsonNode? problem = null;
        await node.WaitUntilAsync("the loss is reported", async () => (problem = (await node.ReadAsync("/api/v1/problems"))["problems"]!.AsArray()
            .FirstOrDefault(found => (string?)found!["kind"] == "node-lost")) is not null);
        ((string)problem!["text"]!).ShouldStartWith("Node crashed has sent no heartbeat since");
        (await SumAsync("records")).ShouldBe(7);
        var nodes = (await node.ReadAsync("/api/v1/nodes")).AsArray();
        (nodes.Sum(row => (int)row!["shards"]!), (double)nodes[0]!["records_per_second"]!).ShouldBe((LiveNode.Shards, 0));
        (await CommandRun.AtAsync(node, "cluster", "show")).Row("crashed").ShouldNotContain(cell => cell == "3" || cell == "50%");
    }

    private async Task StartAsync()
    {
        node = new LiveNode(broker, folder.FullName, LiveNode.Meters, new TestModule("m", (_, _) => ModuleResult.Write(writer => writer.WriteNumber("kw", 1))));
        await node.StartAsync();
        await node.WaitReadyAsync();
    }

    private async Task<int> SumAsync(string counter) => (await node.ReadAsync("/api/v1/history")).AsArray().Sum(step => (int)step![counter]!);
}
