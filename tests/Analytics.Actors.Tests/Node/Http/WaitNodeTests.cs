using System.Text;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Http.Stations;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine;
using Analytics.Actors.Tests.Kafka;
using Analytics.Actors.Tests.Tool.Cli;

namespace Analytics.Actors.Tests.Node.Http;

/// <summary>Tests how a running node reports topics that wait.</summary>
[Trait("Tier", "Component")]
public sealed class WaitNodeTests : IDisposable
{
    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("wait-test-");

    public void Dispose() => folder.Delete(recursive: true);

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Every_node_names_a_blocked_module_until_it_returns()
    {
        using var unblocked = new ManualResetEventSlim();
        using var broker = LiveNode.StartBroker(LiveNode.Meters);
        var options = LiveNode.Options(broker.BootstrapServers, folder.FullName) with { Limits = new LimitOptions { CallsInFlight = 1 } };
        await using var node = new LiveNode(options, LiveNode.Meters, BlockedUntil(unblocked));
        await using var peer = new LiveNode(options with { NodeId = "node-2" }, LiveNode.Meters, BlockedUntil(unblocked));
        await using var platform = new Platform(broker, LiveNode.Meters);
        await node.StartAsync();
        await peer.StartAsync();
        await LiveNode.WaitBalancedAsync(node, peer);
        var stations = Enumerable.Range(1, 200).Select(number => $"S{number}").Where(id => options.ShardOf(id).Value == 0).Take(2).ToList();
        try
        {
            foreach (var station in stations)
            {
                await platform.SendAsync("METERS", $$"""[{ "stationId": "{{station}}", "value": 1 }]""");
                await node.WaitAppliedAsync("METERS", 1);
            }

            const string Cause = "In shard 0, topic METERS waits for free capacity (backpressure).";
            await node.WaitUntilAsync("the wait", async () => (await CommandRun.AtAsync(node, "sources")).Output.Contains(Cause, StringComparison.Ordinal));
            (await CommandRun.AtAsync(peer, "sources")).Output.ShouldContain(Cause);
            (await CommandRun.AtAsync(peer, "station", stations[0], "why")).Output.ShouldContain(Cause);
            var why = (await CommandRun.AtAsync(node, "station", stations[1], "why")).Output;
            why.ShouldContain("Its first record may still be waiting.");
            why.ShouldContain("Module m has the most pending calls.");
            (await Task.WhenAll(node.ScrapeAsync(), peer.ScrapeAsync())).Sum(metrics => metrics.Value("data_analysis_owed_bytes")).ShouldBeGreaterThan(0);
            var api = new OpenApiValidator();
            foreach (var path in new[] { "/api/v1/sources", "/api/v1/shards", "/api/v1/stations/{id}/why" })
            {
                var response = await node.ReadAsync(api.RequestPath(path, stations[1]));
                response.ToJsonString().ShouldContain("\"reason\":\"capacity\"");
                api.Validate("GET", path, 200, response).ShouldBeEmpty();
            }
        }
        finally
        {
            unblocked.Set();
        }

        await node.WaitAppliedAsync("METERS", 2);
        await node.WaitUntilAsync("no wait", async () => (await node.ReadAsync("/api/v1/sources")).AsArray().All(line => line!["waits"] is null));
    }

    [Fact]
    public async Task In_a_backlog_the_view_of_a_stored_window_follows_the_reported_clock()
    {
        var pipeline = PipelineFiles.Valid(SmallPipelines.Build(
            """ "METERS": { "start": "earliest", "time": "at", "window": 9, "ttl": "10min" } """, """ "m": { "topics": ["METERS"] } """));
        using var unblocked = new ManualResetEventSlim();
        using var broker = LiveNode.StartBroker(pipeline);
        using var producer = new PartitionProducer(KafkaClientOptions.ForEmbeddedBroker(broker.BootstrapServers));
        var firstMs = DateTimeOffset.UtcNow.AddHours(-2).ToUnixTimeMilliseconds();
        foreach (var ms in new[] { firstMs, firstMs + 1_000, firstMs + 2_000 })
            await producer.SendAsync(new("METERS", 0), Encoding.UTF8.GetBytes($$"""{ "stationId": "S1", "at": {{ms}} }"""), null, timestampMs: ms);
        var options = LiveNode.Options(broker.BootstrapServers, folder.FullName) with { Limits = new LimitOptions { CallsInFlight = 1 } };
        await using var node = new LiveNode(options, pipeline, BlockedUntil(unblocked));
        try
        {
            await node.StartAsync();
            await node.WaitReadyAsync();
            var (facade, shard) = (new NodeFacade(node.Host), options.ShardOf("S1"));
            await node.WaitUntilAsync("a checkpoint", async () => (await facade.Stored.StationAsync(shard, "S1")).Count > 0);
            var context = await facade.Shards!.AskShard(shard, running => StationViews.ShardContext(running, "S1"));

            StationViews.Restore(facade, context!, await facade.Stored.StationAsync(shard, "S1"))!.Windows.ShouldHaveSingleItem().IsEmpty.ShouldBeFalse();
            ((long)(await node.ReadAsync("/api/v1/stations/S1/why"))["waits"]![0]!["clock"]!).ShouldBeInRange(firstMs, firstMs + 2_000);
        }
        finally
        {
            unblocked.Set();
        }
    }

    private static TestModule BlockedUntil(ManualResetEventSlim unblocked) => new("m", (_, cancellation) =>
    {
        unblocked.Wait(cancellation);
        return ModuleResult.Nothing;
    });
}
