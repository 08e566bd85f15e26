using System.CommandLine;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tool.Cli;
using Analytics.Actors.Tool.Cli.Administration;

namespace Analytics.Actors.Tests.Node.Http;

/// <summary>Tests complete nodes whose topics were re-created, and positions that an operator sets while a node runs.</summary>
[Trait("Tier", "Component")]
public sealed class PositionNodeTests : IDisposable
{
    private const string Meter = "SCHEDULE-DEVICE-METER";
    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("positions-");

    public void Dispose() => folder.Delete(recursive: true);

    [Fact]
    public async Task After_all_topics_are_recreated_the_new_records_are_read_and_the_gap_is_shown()
    {
        var pipeline = LiveNode.Pipeline("""{ "load_prediction": { "topics": ["SCHEDULE-DEVICE-METER"], "batch": "none" } }""", [Meter]);
        using (var broker = LiveNode.StartBroker(pipeline))
        await using (var node = NewNode(broker, pipeline))
        {
            await node.StartAsync();
            await node.WaitReadyAsync();
            await using var platform = new Platform(broker, pipeline);
            for (var station = 0; station < 20; station++) await platform.SendAsync(Meter, $$"""{"stationId": "S{{station}}", "meterPower": 1}""");
            await node.WaitAppliedAsync(Meter, 20);
            await node.Host.StopAsync();
        }

        using var newBroker = LiveNode.StartBroker(pipeline);
        await using var second = NewNode(newBroker, pipeline);
        await using (var platform = new Platform(newBroker, pipeline))
        {
            for (var station = 0; station < 3; station++) await platform.SendAsync(Meter, $$"""{"stationId": "S{{station}}", "meterPower": 2}""");
        }

        await second.StartAsync();
        await second.WaitReadyAsync();
        await second.WaitAppliedAsync(Meter, 3);
        (await second.ReadAsync("/health"))["status"]!.GetValue<string>().ShouldBe("healthy");
        JsonNode source = new JsonObject();
        await second.WaitUntilAsync("the position is that of the new log",
            async () => (source = (await Positions(second, Meter))[0])["next"]!.GetValue<long>() == 3);
        source["incarnation"]!.GetValue<int>().ShouldBe(1);
        source["gap"]!["from"]!.GetValue<long>().ShouldBe(20);
        source["gap"]!["to"]!.GetValue<long>().ShouldBe(0);
        const string Moment = @"\d{4}-\d\d-\d\d \d\d:\d\d:\d\dZ";
        (await RunAsync("show", "--address", second.Address)).ShouldMatch($"  gap {Moment}: 20 to 0, recreated: ");
        (await CommandRun.AtAsync(second, "sources")).Output.ShouldMatch($"  gap at {Moment}: recreated: ");
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task With_out_of_range_policies_a_node_resumes_automatically_and_shows_the_gaps()
    {
        var pipeline = LiveNode.Pipeline("""{ "load_prediction": { "topics": ["SCHEDULE-DEVICE-METER"], "batch": "none" } }""", [Meter], "earliest");
        using (var broker = LiveNode.StartBroker(pipeline))
        await using (var node = NewNode(broker, pipeline))
        {
            await node.StartAsync();
            await node.WaitReadyAsync();
            await using var platform = new Platform(broker, pipeline);
            for (var station = 0; station < 20; station++) await platform.SendAsync(Meter, $$"""{"stationId": "S{{station}}", "meterPower": 1}""");
            await node.WaitAppliedAsync(Meter, 20);
            await node.Host.StopAsync();
        }

        using var newBroker = LiveNode.StartBroker(pipeline);
        await using (var platform = new Platform(newBroker, pipeline))
        {
            // The new log is longer than the old one, so its end does not reveal that the topic was re-created.
            for (var station = 0; station < 25; station++) await platform.SendAsync(Meter, $$"""{"stationId": "S{{station}}", "meterPower": 2}""");
        }

        var options = LiveNode.Options(newBroker.BootstrapServers, folder.FullName) with { InternalOutOfRange = StartKind.Earliest };
        await using var second = new LiveNode(options, pipeline, new TestModule("load_prediction", (_, _) => ModuleResult.Nothing));
        await second.StartAsync();
        await second.WaitReadyAsync();
        await second.WaitAppliedAsync(Meter, 25);
        (await second.ReadAsync("/health"))["status"]!.GetValue<string>().ShouldBe("healthy");
        (await Positions(second, Meter))[0]["gap"]!["reason"]!.GetValue<string>().ShouldStartWith("recreated");
        var metrics = await second.ScrapeAsync();
        metrics.Value("data_analysis_gaps_total", "topic", Meter, "reason", "recreated").ShouldBe(1);
        (await second.ReadAsync("/api/v1/problems"))["counts"]!["gap"]!.GetValue<long>().ShouldBe(1);
    }

    [Fact]
    public async Task Setting_a_position_back_while_the_node_runs_reprocesses_the_records()
    {
        var pipeline = LiveNode.Pipeline("""{ "load_prediction": { "topics": ["SCHEDULE-DEVICE-METER"], "batch": "none" } }""", [Meter]);
        using var broker = LiveNode.StartBroker(pipeline);
        await using var node = NewNode(broker, pipeline);
        await node.StartAsync();
        await node.WaitReadyAsync();
        await using var platform = new Platform(broker, pipeline);
        for (var station = 0; station < 5; station++) await platform.SendAsync(Meter, $$"""{"stationId": "S{{station}}", "meterPower": 1}""");
        await node.WaitAppliedAsync(Meter, 5);

        var rewound = await RunAsync("set", Meter, "--to", "earliest", "--partition", "0", "--address", node.Address);
        rewound.ShouldStartWith("Warning: if this moves the position back");
        rewound.ShouldContain("resumes at offset 0");
        await node.WaitAppliedAsync(Meter, 10);
        await platform.SendAsync(Meter, """{"stationId": "S0", "meterPower": 3}""");
        await node.WaitAppliedAsync(Meter, 11);
        (await node.ReadAsync("/api/v1/counters"))["parts_applied"]![Meter]!.GetValue<long>().ShouldBe(11);
        (await node.ReadAsync("/api/v1/counters"))["missing_records"]!.GetValue<long>().ShouldBe(0);
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Setting_a_position_forward_skips_the_records_in_between()
    {
        var pipeline = LiveNode.Pipeline("""{ "load_prediction": { "topics": ["SCHEDULE-DEVICE-METER"], "batch": "none" } }""", [Meter]);
        using var broker = LiveNode.StartBroker(pipeline);
        await using var platform = new Platform(broker, pipeline);
        await using (var first = NewNode(broker, pipeline))
        {
            await first.StartAsync();
            await first.WaitReadyAsync();
            await platform.SendAsync(Meter, """{"stationId": "before", "meterPower": 1}""");
            await first.WaitAppliedAsync(Meter, 1);
            await first.Host.StopAsync();
        }

        for (var count = 0; count < 3; count++) await platform.SendAsync(Meter, """{"stationId": "skipped", "meterPower": 2}""");
        // A node without shards leaves these records unread.
        var options = LiveNode.Options(broker.BootstrapServers, folder.FullName) with { Roles = new NodeRoles(Shard: false, Api: true) };
        await using (var api = new LiveNode(options, pipeline))
        {
            await api.StartAsync();
            await api.WaitReadyAsync();
            (await RunAsync("set", Meter, "--to", "latest", "--partition", "0", "--address", api.Address)).ShouldContain("resumes at offset 4 instead of 1");
            await api.Host.StopAsync();
        }

        await platform.SendAsync(Meter, """{"stationId": "after", "meterPower": 3}""");
        await using var node = NewNode(broker, pipeline);
        await node.StartAsync();
        await node.WaitReadyAsync();
        await node.WaitUntilAsync("all shards have passed the last record", async () => (long?)(await Positions(node, Meter))[0]["next"] == 5);
        await node.WaitAppliedAsync(Meter, 1);
        (await node.ReadAsync("/api/v1/counters"))["parts_applied"]![Meter]!.GetValue<long>().ShouldBe(1);
    }

    [Fact]
    public async Task An_invalid_position_request_is_rejected_with_the_expected_form()
    {
        var pipeline = LiveNode.Pipeline("""{ "load_prediction": { "topics": ["SCHEDULE-DEVICE-METER"], "batch": "none" } }""", [Meter]);
        using var broker = LiveNode.StartBroker(pipeline);
        await using var node = NewNode(broker, pipeline);
        await node.StartAsync();
        await node.WaitReadyAsync();
        foreach (var (body, status, expected) in new[]
        {
            ("""{"topic": "NOPE", "to": "latest", "partition": "all"}""", HttpStatusCode.BadRequest, Meter),
            ("""{"topic": "SCHEDULE-DEVICE-METER", "to": "yesterday", "partition": 0}""", HttpStatusCode.BadRequest, "earliest, latest, or a timestamp"),
            ("""{"topic": "SCHEDULE-DEVICE-METER", "to": "latest"}""", HttpStatusCode.BadRequest, "NUMBER or \"all\""),
            ("""{"topic": "SCHEDULE-DEVICE-METER", "to": "latest", "partition": 2}""", HttpStatusCode.BadRequest, "partitions are 0 to 1"),
            ("""{"topic": "SCHEDULE-DEVICE-METER"}""", HttpStatusCode.BadRequest, "partition: is required"),
            ("""{"topic": "SCHEDULE-DEVICE-METER", "partition": 0}""", HttpStatusCode.BadRequest, "to: is required"),
            ("""{"topic": "SCHEDULE-DEVICE-METER", "to": "latest", "partition": true}""", HttpStatusCode.BadRequest, "partition: must be a number or"),
            ("""{"topic": "SCHEDULE-DEVICE-METER", "to": "latest", "partition": "one"}""", HttpStatusCode.BadRequest, "partition: must be a number or"),
            ("""{"topic": 5, "to": "latest", "partition": 0}""", HttpStatusCode.BadRequest, "topic: must be a string"),
            ("""{"topic": "A", "topic": "B", "to": "latest", "partition": 0}""", HttpStatusCode.BadRequest, "must be"),
            ("[1]", HttpStatusCode.BadRequest, "must be"),
            ("{", HttpStatusCode.BadRequest, "must be"),
        })
        {
            using var content = new StringContent(body, Encoding.UTF8, "application/json");
            using var response = await node.Http.PostAsync(new Uri(node.Server.Address!, "/api/v1/positions"), content);
            response.StatusCode.ShouldBe(status, body);
            JsonNode.Parse(await response.Content.ReadAsStringAsync())!["error"]!.GetValue<string>().ShouldContain(expected);
        }

        using var form = new StringContent("topic=SCHEDULE-DEVICE-METER&to=latest", Encoding.UTF8, "application/x-www-form-urlencoded");
        using var refused = await node.Http.PostAsync(new Uri(node.Server.Address!, "/api/v1/positions"), form);
        refused.StatusCode.ShouldBe(HttpStatusCode.UnsupportedMediaType, "a page of another site can send a form");
        (await new NodeFacade(node.Host).Stored.PositionsAsync()).Values.ShouldAllBe(row => row.Incarnation == 0);
        await Should.ThrowAsync<BadArgumentsException>(() => RunAsync("set", Meter, "--partition", "all", "--to", "yesterday", "--address", node.Address));
    }

    private static async Task<IReadOnlyList<JsonNode>> Positions(LiveNode node, string topic) =>
        (await node.ReadAsync("/api/v1/positions")).AsArray().Where(line => line!["topic"]!.GetValue<string>() == topic).ToList()!;

    private LiveNode NewNode(EmbeddedBroker broker, PipelineConfiguration pipeline) =>
        new(broker, folder.FullName, pipeline, new TestModule("load_prediction", (_, _) => ModuleResult.Nothing));

    private static async Task<string> RunAsync(params string[] arguments)
    {
        var output = new StringWriter();
        var parsed = new RootCommand { new PositionCommands(CliContext.Default).Command() }.Parse(["positions", .. arguments]);
        var code = await parsed.InvokeAsync(new InvocationConfiguration { Output = output, Error = output, EnableDefaultExceptionHandler = false });
        code.ShouldBe(0, output.ToString());
        return output.ToString();
    }
}
