using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Node.Http;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tests.Tool.Recompute;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Analytics.Actors.Tests.Modules.Code;

/// <summary>Tests batch handlers on a real node with real Python processes, through Kafka and the commands.</summary>
[Trait("Tier", "Component")]
public sealed class HandlerNodeTests : IAsyncLifetime
{
    private const string Output = "MODULE-OUTPUT-M";
    private const string Pipeline = """
        {
          "topics": { "METERS": { "envelope": "list", "fields": ["kw"], "start": "earliest" } },
          "modules": {
            "m": { "topics": ["METERS"], "code": "python:meter:f", "retries": 1, "retryDelay": "10ms", "callTimeout": "10min",
                   "batch": { "handler": "python:upload:handler", "deadline": "10min" } }
          }
        }
        """;

    // The first station's id selects the behavior.
    private const string Handler = """
        import asyncio, os, pathlib
        async def handler(batch_id, results_list, failed):
            await asyncio.sleep(0)
            first, marker = results_list[0]["station_id"], pathlib.Path(__file__).with_name("called")
            is_first_call = not marker.exists()
            marker.touch()
            if first == "none":
                return None
            if first == "raises":
                raise ValueError("the site is unknown")
            if first == "kills" or (first == "kills-once" and is_first_call):
                os._exit(3)
            return {"kwByStation": {result["station_id"]: result["kw"] for result in results_list}, "without": failed}
        """;

    private readonly RecomputeCluster cluster = new(Pipeline);

    private LiveNode Node => cluster.Node!;

    public async Task InitializeAsync()
    {
        await File.WriteAllTextAsync(cluster.PathOf("modules/upload.py"), Handler);
        await File.WriteAllTextAsync(cluster.PathOf("modules/meter.py"), "def f(station_id, module_input):\n    return {'kw': 2 * module_input['kw']}\n");
    }

    public async Task DisposeAsync() => await cluster.DisposeAsync();

    [Fact]
    public async Task The_returned_value_is_the_upload_and_None_uploads_nothing()
    {
        await cluster.StartNodeAsync();
        await SendAsync("""[{"stationId":"none","kw":1}]""");
        await Node.WaitUntilAsync("a call without a value", async () => (long)(await ModulesAsync())[0]!["handler"]!["calls"]!["nothing"]! == 1);
        var batch = await SendAsync("""[{"stationId":"S1","kw":1},{"stationId":"S2","kw":null},{"stationId":"S3","kw":3}]""");
        const string Payload = """{"kwByStation":{"S1":2,"S3":6},"without":["S2"]}""";
        (await UploadAsync()).ShouldBe(Payload);
        var upload = (await cluster.OutputsAsync("m")).ShouldHaveSingleItem();
        upload.Header(Header.Batch).ShouldBe(batch);
        upload.Record.Origin.ShouldNotBeNull();

        (await cluster.RunAsync("results", "m", "--station", "S3")).Output.ShouldEndWith($"{batch}: payload of the batch handler\n  {Payload}\n");
        JsonNode.Parse((await cluster.RunAsync("results", "m", "--json")).Lines[^1])!["payload"]!.ToJsonString().ShouldBe(Payload);
        (await cluster.RunAsync("results", "m", "--station", "S9")).Error.ShouldContain("The module has a batch handler");
        (await CommandRun.AtAsync(Node, "modules", "list")).Row("m.handler")[1..3].ShouldBe(["running", "python:upload:handler"]);
        new OpenApiValidator().Validate("get", "/api/v1/modules", 200, await ModulesAsync()).ShouldBeEmpty();
        (await Node.ReadAsync("/api/v1/stations")).ToJsonString().ShouldNotContain(batch);
    }

    [Theory]
    [InlineData("raises", "ValueError: the site is unknown (upload.py:10, in handler)")]
    [InlineData("kills", "process")]
    [Trait("Tier", "Gate")]
    public async Task A_handler_that_always_fails_leaves_a_dead_letter_that_the_corrected_handler_replays(string station, string reason)
    {
        await cluster.StartNodeAsync();
        var batch = await SendAsync($$"""[{"stationId":"{{station}}","kw":4}]""");
        await Node.WaitUntilAsync("a dead letter", async () => (await Node.ReadAsync("/api/v1/dead-letters")).AsArray().Count == 1);
        var id = (string)(await Node.ReadAsync("/api/v1/dead-letters?reason=handler-failed"))[0]!["id"]!;
        var shown = (await CommandRun.AtAsync(Node, "dead-letters", "show", id)).Output;
        shown.ShouldContain(reason);
        shown.ShouldContain(station);
        (await Node.ReadAsync("/health")).ToJsonString().ShouldNotContain($"station {batch}");

        await File.WriteAllTextAsync(cluster.PathOf("modules/upload.py"), "def handler(batch_id, results):\n    return {batch_id: results[0]['kw']}\n");
        (await CommandRun.AtAsync(Node, "modules", "reload", "m")).Code.ShouldBe(0);
        (await CommandRun.AtAsync(Node, "dead-letters", "replay", id)).Code.ShouldBe(0);
        (await UploadAsync()).ShouldBe($$"""{"{{batch}}":8}""");
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task A_call_whose_process_dies_is_repeated_in_a_new_process()
    {
        await cluster.StartNodeAsync();
        await SendAsync("""[{"stationId":"kills-once","kw":1}]""");
        (await UploadAsync()).ShouldBe("""{"kwByStation":{"kills-once":2},"without":[]}""");
        (await Node.ReadAsync("/api/v1/dead-letters")).AsArray().ShouldBeEmpty();
    }

    [Fact]
    public async Task A_handler_without_code_degrades_the_node_and_loses_no_results()
    {
        File.Delete(cluster.PathOf("modules/upload.py"));
        await cluster.StartNodeAsync();
        await SendAsync("""[{"stationId":"S1","kw":1}]""");
        await Node.Log.WaitFor("ModuleSuspended");
        (await Node.GetAsync("/health")).Body.ToJsonString().ShouldContain("Module m.handler is not running: upload.py was not found");
        (await CommandRun.AtAsync(Node, "modules", "list")).Output.ShouldContain("- m.handler on node-1: upload.py was not found");

        await File.WriteAllTextAsync(cluster.PathOf("modules/upload.py"), Handler);
        (await CommandRun.AtAsync(Node, "modules", "reload", "m")).Code.ShouldBe(0);
        (await UploadAsync()).ShouldBe("""{"kwByStation":{"S1":2},"without":[]}""");
        (await Node.ReadAsync("/api/v1/dead-letters")).AsArray().ShouldBeEmpty();
    }

    [Theory]
    [InlineData("\"python:upload:absent\"", "upload has no attribute absent")]
    [InlineData("true", "no batch handler is registered")]
    [Trait("Tier", "Gate")]
    public async Task Config_apply_refuses_a_handler_that_cannot_run(string handler, string reason)
    {
        await cluster.StartNodeAsync();
        await File.WriteAllTextAsync(cluster.PathOf("next.json"), Pipeline.Replace("\"python:upload:handler\"", handler, StringComparison.Ordinal));
        var applied = await CommandRun.AtAsync(Node, "config", "apply", cluster.PathOf("next.json"));
        applied.Code.ShouldNotBe(0);
        (applied.Output + applied.Error).ShouldContain(reason);
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Recompute_writes_the_results_without_calling_the_handler_and_does_not_publish()
    {
        await cluster.StartNodeAsync();
        await SendAsync("""[{"stationId":"S1","kw":1}]""");
        await UploadAsync();
        File.Delete(cluster.PathOf("modules/called"));
        (await cluster.RecomputeAsync("m", "--since", "1h")).ShouldHaveSingleItem()["stations"]!.ToJsonString().ShouldBe("""[{"kw":2,"station_id":"S1"}]""");
        var published = await cluster.RunAsync("recompute", "--module", "m", "--since", "1h", "--publish", "--yes");
        published.Code.ShouldBe(2);
        published.Error.ShouldContain("--publish: Module m has a batch handler");
        File.Exists(cluster.PathOf("modules/called")).ShouldBeFalse();
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Recompute_with_the_handler_publishes_each_payload_once_and_reports_the_failures()
    {
        var batch = await SendAsync("""[{"stationId":"S1","kw":1}]""");
        await SendAsync("""[{"stationId":"raises","kw":1}]""");
        await cluster.StartNodeAsync();
        await UploadAsync();
        string[] command = ["recompute", "--module", "m", "--since", "1h", "--publish", "--with-handler", "--yes"];

        var first = await cluster.RunAsync(command);
        (first.Code, first.Output.Contains("Published 1 upload ", StringComparison.Ordinal)).ShouldBe((1, true), first.Output + first.Error);
        first.Error.ShouldContain("The handler failed for 1 upload, last: ValueError: the site is unknown");
        var payload = (await cluster.OutputsAsync("m")).Single(record => record.Header(Header.Recomputed) == "true");
        (Encoding.UTF8.GetString(payload.Record.Value.Span), payload.Header(Header.Batch)).ShouldBe(("""{"kwByStation":{"S1":2},"without":[]}""", batch));

        await File.WriteAllTextAsync(cluster.PathOf("modules/upload.py"), "def handler(batch_id, results, revision):\n    return {'revision': revision}\n");
        var second = await cluster.RunAsync(command);
        (second.Code, second.Output.Contains("Skipping 1 upload", StringComparison.Ordinal)).ShouldBe((0, true), second.Output + second.Error);
        (await cluster.OutputsAsync("m")).Select(record => Encoding.UTF8.GetString(record.Record.Value.Span)).ShouldContain("""{"revision":1000002}""");
        (await cluster.RunAsync(command)).Output.ShouldContain("There is nothing to publish.");
    }

    [Fact]
    public async Task An_application_registers_its_handler_as_a_service()
    {
        var text = Pipeline.Replace("\"python:upload:handler\"", "true", StringComparison.Ordinal);
        await File.WriteAllTextAsync(cluster.PathOf("pipeline.json"), text);
        var builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings { ContentRootPath = cluster.PathOf("") });
        builder.Services.AddAnalytics(node =>
        {
            (node.File, node.Akka) = ("node.json", (akka, _) => akka.WithTestTimeouts());
            (node.Settings["cluster.port"], node.Settings["shards"]) = ("0", "4");
        });
        builder.Services.AddSingleton<IBatchHandler>(new UserHandler(new UserHandler.Options()));
        using var host = builder.Build();
        await host.StartAsync();
        await using var platform = new Platform(cluster.Broker, PipelineFiles.Valid(text));
        var batch = await SendAsync("""[{"stationId":"S1","kw":1},{"stationId":"S2","kw":2}]""");
        (await platform.ReadAsync(Output, 1))[0].ToJsonString().ShouldBe($$"""{"of":"m {{batch}} 1 2 kW","stations":"S1,S2","failed":"","total":6}""");
        await host.StopAsync();
    }

    private Task<string> SendAsync(string value) => cluster.SendAsync("METERS", 0, value, RecomputeCluster.NowMs - 1_000);

    private Task<JsonNode> ModulesAsync() => Node.ReadAsync("/api/v1/modules");

    private async Task<string> UploadAsync()
    {
        await using var platform = new Platform(cluster.Broker, cluster.Pipeline);
        await platform.ReadAsync(Output, 1);
        return Encoding.UTF8.GetString((await cluster.OutputsAsync("m"))[0].Record.Value.Span);
    }
}
