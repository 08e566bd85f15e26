using System.Net;
using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Storage.Sqlite;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine;
using Analytics.Actors.Tests.Node.Http;

namespace Analytics.Actors.Tests.Tool.Cli;

/// <summary>Tests the commands that pause, resume and forget stations on running nodes, including stations that are not in memory.</summary>
[Trait("Tier", "Component")]
public sealed class StationCommandTests : IDisposable
{
    private const string Station = "Süd/2 \"x\"";

    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("station-orders-");

    public void Dispose() => folder.Delete(recursive: true);

    [Fact]
    public async Task An_operator_pauses_resumes_and_forgets_a_station()
    {
        var pipeline = PipelineFiles.Valid(SmallPipelines.OneModule(topicOptions: "\"start\": \"earliest\""));
        using var broker = LiveNode.StartBroker(pipeline);
        // The limit passivates idle stations.
        var options = LiveNode.Options(broker.BootstrapServers, folder.FullName) with { Limits = new LimitOptions { Entities = 1 } };
        await using var node = new LiveNode(options, pipeline, EchoModule());
        await node.StartAsync();
        await node.WaitReadyAsync();
        await using var platform = new Platform(broker, pipeline);
        var batches = 0;
        Task SendAsync(int value) => platform.SendAsync("METERS", $$"""[{"stationId":"Süd/2 \"x\"","value":{{value}}},{"stationId":"S2","value":{{value}}}]""");
        async Task<System.Text.Json.Nodes.JsonNode> NextUploadAsync() => (await platform.ReadAsync("MODULE-OUTPUT-M", ++batches))[^1];

        await SendAsync(1);
        (await NextUploadAsync())["stations"]!.AsArray().Count.ShouldBe(2);
        var run = await CommandRun.AtAsync(node, "station", Station, "pause", "--by", "anna");
        run.Code.ShouldBe(0, run.Error);
        run.Output.ShouldStartWith($"Station \"{Station}\" (shard ");
        run.Output.ShouldContain("on node-1) is paused. Its windows are still updated, but module calls are skipped.");
        (await CommandRun.AtAsync(node, "station", Station)).Lines[0].ShouldEndWith("PAUSED");
        (await CommandRun.AtAsync(node, "stations")).Output.ShouldContain("PAUSED");
        (await CommandRun.AtAsync(node, "log", "tail", "--station", Station)).Output
            .ShouldContain($"StationSteered: Station {Station} executed the command Pause, requested by anna.");

        await SendAsync(2);
        (await NextUploadAsync())["missing"]!.AsArray().ShouldHaveSingleItem()!.GetValue<string>().ShouldBe(Station);
        run = await CommandRun.AtAsync(node, "station", Station);
        run.Output.ShouldMatch("m +no result +0  METERS:0:1 +the station is paused");
        run.Output.ShouldContain("value 2");

        (await CommandRun.AtAsync(node, "station", Station, "resume")).Output.ShouldContain("was resumed. Its next record triggers module calls again.");
        await SendAsync(3);
        (await NextUploadAsync())["missing"]!.AsArray().ShouldBeEmpty();

        run = await CommandRun.AtAsync(node, "station", Station, "forget");
        (run.Code, run.Error.Trim()).ShouldBe((2, $"All state of station \"{Station}\" will be deleted. Add --yes to confirm."));
        (await CommandRun.AtAsync(node, "station", Station, "forget", "--yes")).Code.ShouldBe(0);
        run = await CommandRun.AtAsync(node, "station", Station, "pause");
        (run.Code, run.Error.Trim()).ShouldBe((1, $"Station \"{Station}\" was not found. Check the id with \"analytics stations\"."));
        (await node.ReadAsync("/api/v1/stations"))["station_count"]!.GetValue<int>().ShouldBe(1);
        await SendAsync(4);
        (await NextUploadAsync())["missing"]!.AsArray().ShouldBeEmpty();
        (await node.ReadAsync("/api/v1/stations"))["station_count"]!.GetValue<int>().ShouldBe(2);
    }

    /// <summary>Earlier releases treated padding as part of a station id.</summary>
    [Fact]
    [Trait("Tier", "Gate")]
    public async Task A_station_that_was_stored_with_trailing_spaces_in_its_id_can_be_forgotten()
    {
        const string Padded = "CP1  ";
        var pipeline = PipelineFiles.Valid(SmallPipelines.OneModule());
        var options = LiveNode.Options("", folder.FullName);
        await using (var store = new SqliteCheckpointStore(options.Store.Path!))
        {
            await store.OpenAsync(LiveNode.Group, LiveNode.Shards, default);
            var taken = await store.TakeOverAsync(new ShardId(Murmur2.Partition(Padded, LiveNode.Shards)), "before", default);
            var window = TopicWindows.Create(pipeline.Topics["METERS"], pipeline.TimeZone);
            window.Apply([Encoding.UTF8.GetBytes("""{"value":1}""")], 1, 1);
            (await store.CommitAsync(
                [
                    new ShardCheckpoint
                    {
                        Shard = taken.Shard, Epoch = taken.Epoch, Number = taken.CheckpointNumber + 1, ShardState = taken.ShardState,
                        Entities = [new EntityState(EntityKind.Window, Padded + '\u001f' + "METERS", window.Save())],
                        Positions = [], DedupOffsets = [], OutboxAdded = [], OutboxRemoved = [],
                    },
                ], default)).Count.ShouldBe(1);
        }

        using var broker = LiveNode.StartBroker(pipeline);
        await using var node = new LiveNode(LiveNode.Options(broker.BootstrapServers, folder.FullName), pipeline, EchoModule());
        await node.StartAsync();
        await node.WaitReadyAsync();
        (await CommandRun.AtAsync(node, "station", "CP1")).Code.ShouldBe(1, "it is another one");
        (await CommandRun.AtAsync(node, "station", Padded)).Output.ShouldContain("value 1");
        var run = await CommandRun.AtAsync(node, "station", Padded, "forget", "--yes");
        run.Code.ShouldBe(0, run.Error);
        (await CommandRun.AtAsync(node, "station", Padded)).Code.ShouldBe(1);
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Passivated_stations_are_listed_and_included_in_the_search_for_stale_stations()
    {
        var pipeline = PipelineFiles.Valid(SmallPipelines.OneModule(topicOptions: "\"start\": \"earliest\""));
        using var broker = LiveNode.StartBroker(pipeline);
        var options = LiveNode.Options(broker.BootstrapServers, folder.FullName) with { Limits = new LimitOptions { Entities = 1 } };
        await using var node = new LiveNode(options, pipeline, EchoModule());
        await node.StartAsync();
        await node.WaitReadyAsync();
        await using var platform = new Platform(broker, pipeline);
        var stations = Enumerable.Range(0, 40).Select(number => $"S{number:00}").ToList();
        foreach (var some in stations.Chunk(10)) await platform.SendAsync("METERS", SmallPipelines.Values(1, some));
        await platform.ReadAsync("MODULE-OUTPUT-M", 4);
        await node.WaitUntilAsync("few in memory",
            async () => (await node.ReadAsync("/api/v1/shards")).AsArray().Sum(shard => (int)shard!["stations_in_memory"]!) <= LiveNode.Shards);
        var run = await CommandRun.AtAsync(node, "stations");
        run.Lines[0].ShouldBe("40 stations");
        run.Lines.Skip(2).Select(line => line.Split(' ')[0]).ShouldBe(stations);
        run.Output.ShouldContain("in the database");
        (await CommandRun.AtAsync(node, "stations", "--prefix", "S1", "--after", "S14", "--limit", "3")).Lines.Skip(2).Select(line => line.Split(' ')[0])
            .Take(3).ShouldBe(["S15", "S16", "S17"]);

        await CommandRun.AtAsync(node, "station", "S20", "pause");
        await platform.SendAsync("METERS", SmallPipelines.Values(2, [.. stations.Where(station => station != "S20")]));
        await node.WaitAppliedAsync("METERS", 79);
        run = await CommandRun.AtAsync(node, "stations", "--stale", "--limit", "3");
        run.Row("S20")[^1].ShouldBe("PAUSED");
        run.Lines[1].ShouldStartWith("S20 ");
        run.Lines.Count.ShouldBe(4);
        run.Lines.Skip(2).Select(line => line.Split(' ')[0]).ShouldAllBe(station => stations.Contains(station));
        Murmur2.Partition("S20", LiveNode.Shards).ShouldBe(int.Parse(run.Row("S20")[2], null));
    }

    [Fact]
    public async Task A_command_is_rejected_if_it_could_be_a_cross_site_request_or_is_incomplete()
    {
        var pipeline = PipelineFiles.Valid(SmallPipelines.OneModule());
        await using var node = new LiveNode(LiveNode.Options("127.0.0.1:9", folder.FullName), pipeline);
        await node.Server.StartAsync(CancellationToken.None);
        async Task<HttpStatusCode> PostAsync(string body, string type = "application/json")
        {
            using var content = new StringContent(body, Encoding.UTF8, type);
            using var response = await node.Http.PostAsync(new Uri(node.Server.Address!, "/api/v1/station/pause"), content);
            return response.StatusCode;
        }

        (await PostAsync("""{"id":"S1","by":"anna"}""", "text/plain")).ShouldBe(HttpStatusCode.UnsupportedMediaType);
        foreach (var body in new[] { "{}", "[]", "no JSON", """{"id":"S1"}""", """{"id":7,"by":"anna"}""", """{"id":"","by":"anna"}""",
            "{\"id\":\"S1\",\"by\":\"a\\nb\"}" })
            (await PostAsync(body)).ShouldBe(HttpStatusCode.BadRequest, body);
        (await PostAsync("""{"id":"S1","by":"anna"}""")).ShouldBe(HttpStatusCode.ServiceUnavailable, "the node is starting");
    }

    private static TestModule EchoModule() =>
        new("m", (input, _) => Analytics.Actors.Core.Modules.ModuleResult.Write(writer => writer.WriteNumber("value", input.GetElement("value").GetInt32())));
}
