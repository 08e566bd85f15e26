using System.Globalization;
using System.Text.Json.Nodes;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tool.Evaluation;

namespace Analytics.Actors.Tests.Tool.Evaluation;

/// <summary>Checks that <c>--every</c> selects among the forecasts and examples of a full run, and changes none of them.</summary>
public sealed class SkippedCallTests : IDisposable
{
    private const int Hours = 30;

    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("analytics-every-");

    public SkippedCallTests()
    {
        const string Forecast = """ "forecast": { "values": "next", "of": "kw", "horizon": 1 } """;
        File.WriteAllText(PathOf("pipeline.json"), $$"""
            {
              "timeZone": "UTC",
              "topics": { "LOAD": { "time": "time", "mode": "merge", "period": "1h", "window": 1,
                                    "shape": { "kind": "grid", "times": "time", "rowSeries": ["kw"] } } },
              "modules": {
                "rare": { "code": "python:models:rare", "topics": ["LOAD"], {{Forecast}} },
                "own": { "code": "python:models:own", "topics": ["LOAD"], "requires": ["LOAD"], {{Forecast}},
                         "dependsOn": [{ "module": "own", "wait": false }] },
                "source": { "code": "python:models:source", "topics": ["LOAD"], {{Forecast}} },
                "reader": { "code": "python:models:reader", "topics": ["LOAD"], "dependsOn": ["source"], {{Forecast}} }
              }
            }
            """);
        File.WriteAllText(Path.Combine(folder.CreateSubdirectory("modules").FullName, "models.py"), """
            def rare(station_id, module_input, state):
                if module_input["kw"][-1] == 7:
                    state["seen"] = 7
                return {"next": state.get("seen", 0)}

            def own(station_id, module_input):
                return {"next": module_input.get("next", 0) + 1}

            def source(station_id, module_input):
                return {"next": module_input["kw"][-1]}

            def reader(station_id, module_input, state):
                state["sum"] = state.get("sum", 0) + module_input.get("next", 0)
                return {"next": state["sum"]}
            """);
        var start = new DateTime(2025, 11, 1, 0, 0, 0, DateTimeKind.Utc);
        File.WriteAllLines(PathOf("load.csv"), Enumerable.Range(0, Hours)
            .Select(hour => string.Create(CultureInfo.InvariantCulture, $"S1,{start.AddHours(hour):yyyy-MM-dd HH:mm:ss},{hour}")).Prepend("stationId,time,kw"));
    }

    public void Dispose() => folder.Delete(recursive: true);

    [Fact]
    public void Every_makes_all_calls_of_code_that_may_keep_state()
    {
        var calls = 0;
        var rig = new BacktestRig(60, 1, [new TestForecast("m", 1, _ => new { next = calls++ })], options => options with { EveryMs = 6 * 3_600_000 });
        for (var hour = 0; hour < Hours; hour++) rig.Send("S1", hour, hour);
        var result = rig.Finish()[0];
        (calls, result[CallFate.Scored], result[CallFate.Skipped], result.Scores.Overall.All.Bias).ShouldBe((Hours, 6, Hours - 6, -1));
    }

    [Fact]
    [Trait("Suite", "tools")]
    public async Task Every_keeps_the_forecasts_of_modules_with_state_with_their_own_result_and_with_a_reader()
    {
        var rows = await RunAsync("evaluate", "--module", "rare", "--module", "own", "--module", "source", "--module", "reader");
        ForecastsOf("rare").ShouldBe([0, 7, 7]);
        ForecastsOf("own").ShouldBe([1, 13, 25]);
        ForecastsOf("reader").ShouldBe([0, 78, 300]);

        IEnumerable<int> ForecastsOf(string module) => rows.Where(row => (string?)row["module"] == module).Select(row => (int)row["forecast"]!);
    }

    [Fact]
    [Trait("Suite", "tools")]
    public async Task Every_keeps_the_exported_inputs_that_depend_on_earlier_calls() =>
        (await RunAsync("export", "--module", "own")).Select(row => (int?)row["input"]!["next"]).ShouldBe([null, 12, 24]);

    private string PathOf(string name) => Path.Combine(folder.FullName, name);

    private async Task<List<JsonNode>> RunAsync(params string[] arguments)
    {
        var run = await CommandRun.RunAsync(
            [.. arguments, "--every", "12h", "--pipeline", PathOf("pipeline.json"), "--records", PathOf("load.csv"), "--out", PathOf("out.jsonl")]);
        run.Code.ShouldBe(0, run.Error);
        return [.. (await File.ReadAllLinesAsync(PathOf("out.jsonl"))).Select(line => JsonNode.Parse(line)!)];
    }
}
