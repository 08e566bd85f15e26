using System.Globalization;
using System.Text.Json.Nodes;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tool.Cli;

namespace Analytics.Actors.Tests.Tool.Evaluation;

/// <summary>Runs <c>evaluate</c> on a project with Python modules, as the installed tool does.</summary>
[Trait("Tier", "Component")]
public sealed class EvaluateCommandTests : IDisposable
{
    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("analytics-evaluate-");

    public EvaluateCommandTests()
    {
        File.WriteAllText(PathOf("pipeline.json"), """
            {
              "timeZone": "UTC",
              "topics": { "LOAD": { "time": "time", "mode": "merge", "period": "1h", "window": 24,
                                    "shape": { "kind": "grid", "times": "time", "rowSeries": ["kw"] } } },
              "modules": {
                "last": { "code": "python:models:last", "topics": ["LOAD"], "forecast": { "values": "next", "of": "kw", "horizon": 2 } },
                "high": { "code": "python:models:high", "topics": ["LOAD"], "forecast": { "values": "next", "of": "kw", "horizon": 1 } },
                "misnamed": { "code": "python:models:last", "topics": ["LOAD"], "forecast": { "values": "nxet", "of": "kw" } },
                "undeclared": { "code": "python:models:last", "topics": ["LOAD"] }
              }
            }
            """);
        File.WriteAllText(Path.Combine(folder.CreateSubdirectory("modules").FullName, "models.py"), """
            def last(station_id, module_input):
                return {"next": [module_input["kw"][-1]] * 2}

            def high(station_id, module_input):
                return {"next": [module_input["kw"][-1] + 4]}
            """);
        var start = new DateTime(2025, 11, 1, 0, 0, 0, DateTimeKind.Utc);
        File.WriteAllLines(PathOf("load.csv"), Enumerable.Range(0, 72)
            .Select(hour => string.Create(CultureInfo.InvariantCulture, $"S1,{start.AddHours(hour):yyyy-MM-dd HH:mm:ss},{hour}")).Prepend("stationId,time,kw"));
    }

    public void Dispose() => folder.Delete(recursive: true);

    [Fact]
    public async Task Two_modules_are_scored_beside_yesterday_and_compared_on_their_common_periods()
    {
        var run = await EvaluateAsync("--module", "high", "--module", "last", "--report", PathOf("report.html"));
        run.Code.ShouldBe(0, run.Error);
        run.Output.ShouldContain("Calls: 49 scored; not scored: 23 window not yet full\nPeriods: 48 scored; not scored: 1 no measured value");
        run.Output.ShouldMatch(@"Comparison on the 48 periods .*\n.*\nlast +48 +1.00 .* -1.00 +95.8% +same time yesterday\n"
            + @"high +48 +3.00 .* 3.00 +87.5% +same time yesterday\nsame time yesterday +48 +24.00");
        (await File.ReadAllTextAsync(PathOf("report.html"))).ShouldContain("<svg");
    }

    [Fact]
    public async Task The_report_names_unit_version_and_dead_letters_and_out_writes_each_forecast()
    {
        await File.AppendAllTextAsync(PathOf("load.csv"), "0,2025-11-02 00:00:00,1\n");
        var run = await EvaluateAsync("--module", "last", "--json", "--report", PathOf("report.html"), "--out", PathOf("forecasts.csv"));
        run.Code.ShouldBe(0, run.Error);
        var version = (string)JsonNode.Parse(run.Output)!["modules"]![0]!["version"]!;
        version.ShouldMatch("^[0-9a-f]{12}$");
        var page = await File.ReadAllTextAsync(PathOf("report.html"));
        foreach (var text in (string[])[$"Errors are in kW; module version: {version}", "MAE by lead time, in kW", "Dead letters: 1.", "1 invalid-id"])
            page.ShouldContain(text);
        var lines = await File.ReadAllLinesAsync(PathOf("forecasts.csv"));
        lines.Length.ShouldBe(1 + 49 * 2);
        lines[0].ShouldBe("module,station,origin,time,lead,actual,forecast,mean,yesterday,last_week,mean_7d,median_7d,zero");
        lines[2].ShouldBe("last,S1,2025-11-01T23:00:00.000Z,2025-11-02T01:00:00.000Z,2,25,23,23,1,,,,0");
        lines[^1].ShouldBe("last,S1,2025-11-03T23:00:00.000Z,2025-11-04T01:00:00.000Z,2,,71,71,49,,,,0");
    }

    [Fact]
    public async Task Out_never_overwrites_the_records()
    {
        var run = await EvaluateAsync("--module", "last", "--out", PathOf("load.csv"));
        (run.Code, run.Error.Contains("also the input", StringComparison.Ordinal)).ShouldBe((2, true), run.Error);
    }

    [Fact]
    public async Task Since_scores_only_the_time_after_the_training_period()
    {
        var run = await EvaluateAsync("--module", "last", "--since", "2025-11-03T00:00:00Z", "--json");
        run.Code.ShouldBe(0, run.Error);
        var module = JsonNode.Parse(run.Output)!["modules"]![0]!;
        module["by_lead"]!.AsArray().Select(lead => ((int)lead!["count"]!, (double)lead["mae"]!)).ShouldBe([(23, 1d), (22, 2d)]);
        ((string?)module["by_station"]![0]!["station"], (double)module["overall"]!["yesterday"]!["bias"]!).ShouldBe(("S1", -24d));
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task The_count_of_dead_letters_follows_the_tables()
    {
        await File.AppendAllTextAsync(PathOf("load.csv"), "0,2025-11-02 00:00:00,1\n");
        using var terminal = new StringWriter();

        var code = await CommandRoot.RunAsync(["evaluate", "--module", "last", "--pipeline", PathOf("pipeline.json"), "--records", PathOf("load.csv")],
            CommandRun.Context(), terminal, terminal, CancellationToken.None);

        code.ShouldBe(0);
        terminal.ToString().ShouldMatch(@"(?s)STATION .*\nDead letters: 1\n  1 invalid-id[^\n]*\n\z");
    }

    [Theory]
    [InlineData("--module undeclared", 2, "\"forecast\": { \"values\": \"loadForecast\", \"of\": \"kw\" }")]
    [InlineData("--module misnamed", 1, "no list of numbers in the field \"nxet\". The first result has the fields: next.")]
    [InlineData("--module lsat", 2, "Did you mean \"last\"?")]
    [InlineData("--json", 2, "requires --module NAME")]
    [InlineData("--module last --report missing/report.html", 2, "does not exist")]
    [InlineData("--module last --report load.csv", 2, "ends with .html")]
    [InlineData("--module last --out forecasts.txt", 2, "must end with .csv, .parquet or .jsonl")]
    [InlineData("--module last --out missing/forecasts.csv", 2, "Check that the directory exists")]
    [InlineData("--module last --every 0h", 2, "--every 0h")]
    [InlineData("--module last --page day.html", 2, "--page requires --data")]
    [InlineData("--module last --data measurements", 2, "--records cannot be combined with --data")]
    public async Task A_mistake_gets_a_message_with_the_remedy(string arguments, int code, string message)
    {
        var run = await EvaluateAsync(arguments.Split(' '));
        run.Error.ShouldContain(message);
        run.Code.ShouldBe(code);
    }

    [Fact]
    public async Task Only_the_evaluation_on_published_data_needs_the_workshop_tool()
    {
        WorkshopTool.IsNeeded(["evaluate", "--module", "last", "--records", "load.csv"]).ShouldBeFalse();
        WorkshopTool.IsNeeded(["evaluate", "--module", "pv_prediction", "--data=measurements"]).ShouldBeTrue();
        var run = await CommandRun.InWorkshopAsync("evaluate", "--data", folder.FullName, "--module", "last", "--stations", "--json");
        run.Code.ShouldBe(2);
        run.Error.ShouldContain("pv_prediction");
    }

    private string PathOf(string name) => Path.Combine(folder.FullName, name);

    private Task<CommandRun> EvaluateAsync(params string[] arguments) =>
        CommandRun.RunAsync(["evaluate", "--pipeline", PathOf("pipeline.json"), "--records", PathOf("load.csv"), .. arguments]);
}
