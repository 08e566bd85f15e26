using System.Diagnostics;
using System.Text.Json.Nodes;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Testing;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Modules.Workers;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tool.Demo.Verification;

namespace Analytics.Actors.Tests.Modules.Code;

/// <summary>Tests the offline commands, the test kits and the demo's ledger with a module that has a batch handler.</summary>
[Trait("Tier", "Component")]
public sealed class OfflineHandlerTests : IAsyncLifetime
{
    private const string Records = """
        {"topic": "T", "timestamp": 1762225200000, "value": [{"stationId": "S1", "kw": 2}, {"stationId": "S2", "kw": 3}]}
        {"topic": "T", "timestamp": 1762225201000, "value": [{"stationId": "S3", "kw": 0}]}
        """;

    // The payload uses the names of the standard format for other purposes.
    private readonly ModuleFolder folder = new ModuleFolder().Write("records.jsonl", Records)
        .Write("pipeline.json", """
            { "topics": { "T": { "envelope": "list", "fields": ["kw"] } },
              "modules": { "m": { "topics": ["T"], "code": "python:m:f", "batch": { "handler": "python:h:handler" } },
                           "next": { "topics": ["T"], "dependsOn": ["m"], "code": "python:m:f" } } }
            """)
        .Write("modules/m.py", "def f(station_id, module_input):\n    return {'kw': module_input['kw']}\n")
        .Write("modules/h.py", """
            def handler(batch_id, results):
                total = sum(result["kw"] for result in results)
                return {"module": 7, "stations": total} if total else None
            """);

    private string PipelineFile => Path.Combine(folder.Root, "pipeline.json");
    private string RecordsFile => Path.Combine(folder.Root, "records.jsonl");

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await folder.DisposeAsync();

    [Fact]
    public async Task Trace_shows_each_handler_call_and_its_outcome()
    {
        var run = await CommandRun.RunAsync("trace", "--pipeline", PipelineFile, "--records", RecordsFile);
        run.Lines.Where(line => JsonNode.Parse(line) is { } effect && ((string)effect["event"]! is "handler" or "no-upload" || effect["handler"] is not null))
            .ShouldBe([
                """{"event":"handler","module":"m","batch":"T:0:0","revision":1,"results":[{"kw":2,"station_id":"S1"},{"kw":3,"station_id":"S2"}],"""
                + "\"failed\":[],\"missing\":[],\"expected_count\":2}",
                """{"event":"upload","topic":"MODULE-OUTPUT-M","key":"T:0:0","handler":"m","value":{"module":7,"stations":5}}""",
                """{"event":"handler","module":"m","batch":"T:0:1","revision":1,"results":[{"kw":0,"station_id":"S3"}],"""
                + "\"failed\":[],\"missing\":[],\"expected_count\":1}",
                """{"event":"no-upload","module":"m","batch":"T:0:1","reason":""}""",
            ]);
    }

    [Fact]
    public async Task A_pipeline_run_has_the_results_and_the_payloads()
    {
        var run = await PipelineRun.OfAsync(PipelineFile, Records);
        run.UploadsOf("m").ShouldHaveSingleItem().GetRawText().ShouldBe("""{"module":7,"stations":5}""");
        foreach (var module in (string[])["m", "next"]) run.ResultsOf(module).Select(result => result.GetProperty("kw").GetInt32()).ShouldBe([2, 3, 0]);

        run = await PipelineRun.OfAsync(PipelineFile, Records, [], [new UserHandler(new UserHandler.Options())]);
        run.UploadsOf("m").Select(upload => upload.GetProperty("total").GetInt32()).ShouldBe([5, 0]);
        run.HandlerCallsOf("m").Select(batch => batch.BatchId).ShouldBe(["T:0:0", "T:0:1"]);
    }

    [Fact]
    public async Task A_built_in_module_can_have_a_Python_handler_with_settings()
    {
        var pipeline = PipelineFiles.DefaultJson();
        var module = pipeline["modules"]!["load_prediction"]!.DeepClone();
        (module["batch"], module["settings"]) = (JsonNode.Parse("""{"handler": "python:h:handler"}"""), JsonNode.Parse("""{"site": "berlin"}"""));
        pipeline["modules"] = new JsonObject { ["load_prediction"] = module };
        folder.Write("pipeline.json", pipeline.ToJsonString())
            .Write("modules/h.py", "def handler(b, results, settings):\n    return {settings['site']: len(results[0]['loadForecast'])}\n");
        const string Record = """
            {"topic": "SCHEDULE-STATION-REALTIME-DATA", "timestamp": 1762225200000, "value": {"realTimeData": [{"stationId": "S1",
            "sendTime": "2025-11-04 11:00:00", "gunPower": {"gunNo": ["1"], "outputPowerPerGunAvg": [10], "outputPowerPerGunMax": [30]}}]}}
            """;
        var run = await PipelineRun.OfAsync(PipelineFile, Record.ReplaceLineEndings(" "));
        run.UploadsOf("load_prediction").ShouldHaveSingleItem().GetRawText().ShouldBe("""{"berlin":24}""");
    }

    [Fact]
    public async Task The_Python_test_kit_has_the_results_and_the_payloads()
    {
        var trace = await CommandRun.RunAsync("trace", "--pipeline", PipelineFile, "--records", RecordsFile);
        folder.Write("trace.jsonl", trace.Output).Write("kit.py", """
            import json
            from analytics_actors.testing import Run
            run = Run([json.loads(line) for line in open("trace.jsonl")])
            print(run.uploads("m"), [[result["kw"] for result in run.results(name)] for name in ("m", "next")], [call[0] for call in run.handler_calls("m")])
            """);
        using var python = Process.Start(new ProcessStartInfo("python3", ["-B", "kit.py"])
        {
            WorkingDirectory = folder.Root, RedirectStandardOutput = true, Environment = { ["PYTHONPATH"] = Path.Combine(AppContext.BaseDirectory, "python") },
        })!;
        (await python.StandardOutput.ReadToEndAsync()).ShouldBe("[{'module': 7, 'stations': 5}] [[2, 3, 0], [2, 3, 0]] ['T:0:0', 'T:0:1']\n");
    }

    [Theory]
    [InlineData("modules", "try", "m")]
    [InlineData("modules", "try", "next")]
    [InlineData("export", "--module", "next", "--out", "-")]
    [Trait("Tier", "Gate")]
    public async Task Commands_that_need_only_results_do_not_load_the_handler(params string[] words)
    {
        File.Delete(Path.Combine(folder.Root, "modules", "h.py"));
        var run = await CommandRun.RunAsync([.. words, "--pipeline", PipelineFile, "--records", RecordsFile]);
        run.Code.ShouldBe(0, run.Error);
        run.Output.ShouldContain("kw");
        run.Error.ShouldNotContain("m.handler");
    }

    [Fact]
    public void The_demo_counts_a_custom_payload_without_checking_its_format()
    {
        var ledger = new DemoLedger(InputFiles.Pipeline(PipelineFile), 1);
        ledger.UploadRead(new UploadRecord("MODULE-OUTPUT-M", 0, 0, "000000000000.0.0.1", """{"stations":5}"""u8.ToArray(), 0));
        (ledger.Progress().UploadsRead, ledger.Progress().UploadFaults).ShouldBe((1, 0));
    }
}
