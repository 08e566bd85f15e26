using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Charging;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Tool.Demo;
using Analytics.Actors.Tool.Demo.Verification;

namespace Analytics.Actors.Tests.Tool.Demo;

/// <summary>What the demo's report says about a module with a batch handler.</summary>
public class CustomModuleCheckTests
{
    private const string Pipeline = """
        {
          "topics": { "METERS": {} },
          "modules": {
            "peak": { "topics": ["METERS"], "code": "python:peak:peak", "batch": { "handler": "python:upload:handler" } },
            "plain": { "topics": ["METERS"], "code": "python:peak:peak" }
          }
        }
        """;

    [Theory]
    [InlineData("result", "3 x result")]
    [InlineData("error", "3 x error; add --keep DIR and look for HandlerFailed in the log")]
    [InlineData("timeout", "3 x timeout; add --keep DIR and look for HandlerFailed in the log")]
    public void A_module_with_a_handler_shows_the_outcomes_of_the_handler_instead_of_zero_stations(string outcome, string expected)
    {
        var report = FlawlessRun.OfFleet().Report() with { Modules = [new ModuleReport("peak", 10, 0), new ModuleReport("plain", 10, 9)] };
        var handlerCalls = new JsonObject { ["result"] = 0, ["nothing"] = 0, ["error"] = 0, ["timeout"] = 0, [outcome] = 3 };
        var calls = DemoNodeProcesses.CallsOf(
        [
            ApiJson.Read<ModuleView>($$"""{ "module": "peak", "calls": { "result": 12 }, "handler": { "calls": {{handlerCalls}} } }"""),
            ApiJson.Read<ModuleView>("""{ "module": "plain", "calls": { "result": 9 } }"""),
        ]);

        report = CustomModuleCheck.Apply(report, ChargingPipeline.Read(Encoding.UTF8.GetBytes(Pipeline), "pipeline.json").Configuration!, calls);

        var lines = report.ToText().Split('\n', StringSplitOptions.TrimEntries);
        lines.ShouldContain($"peak: 10 ready stations; handler: {expected}");
        lines.ShouldContain("plain: 9 of 10 ready stations");
        report.Verdict.ShouldBe(outcome == "result" ? "passed" : "failed");
        var modules = JsonNode.Parse(report.ToJson())!["modules"]!.AsArray();
        modules.Select(module => (string?)module!["handler_outcomes"]).ShouldBe([expected, null]);
    }

    [Theory]
    [InlineData(0, "failed")]
    [InlineData(1, "passed")]
    public void The_demo_fails_if_every_call_of_a_module_fails(int successes, string verdict)
    {
        var calls = new Dictionary<(string, string), long> { [("plain", "error")] = 30, [("plain", "timeout")] = 2, [("plain", "nothing")] = successes };
        var pipeline = ChargingPipeline.Read(Encoding.UTF8.GetBytes(Pipeline), "pipeline.json").Configuration!;
        CustomModuleCheck.Apply(FlawlessRun.OfFleet().Report() with { Modules = [] }, pipeline, calls).Verdict.ShouldBe(verdict);
    }
}
