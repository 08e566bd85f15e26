using System.Globalization;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Forecasts;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Peers;
using Analytics.Actors.Simulation;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Tool.Cli;
using static Analytics.Actors.Simulation.ForecastWorkload;

namespace Analytics.Actors.Tests.Node.Http;

/// <summary>Checks the scores that a real node shows in its API, metrics, commands and dashboard.</summary>
[Trait("Tier", "Component")]
public sealed class LiveScoreTests(Browser browser) : IClassFixture<Browser>, IDisposable
{
    // The same model as ForecastWorkload.Predict.
    private const string Model = """
        def forecast(station_id, module_input):
            window = module_input["kw"]
            return {"next": [None if value < 0 else sum(window) / 7 if lead % 2 else value for lead, value in enumerate(window)]}
        """;

    private static readonly string[] Stations = ["A", "B", "C"];

    private readonly string folder = Directory.CreateTempSubdirectory("scores").FullName;
    private readonly List<LoadRow> rows = [.. Stations.SelectMany((station, seed) => Draw(new Random(seed), station)).OrderBy(row => row.Number)];

    public void Dispose() => Directory.Delete(folder, true);

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Live_scores_equal_those_of_evaluate_and_of_the_reference_although_the_node_restarts()
    {
        var backtest = (await EvaluateAsync())["modules"]![0]!;
        // A backtest scores the last period when the records end. A node needs a newer period for that.
        rows.AddRange([.. rows.GroupBy(row => row.Station).Select(own => new LoadRow(own.Key, own.Max(row => row.Period) + 1, 0, 1))]);
        await RunAsync(restartAfter: rows.Count / 2, async node =>
        {
            var modules = await node.ReadAsync("/api/v1/modules");
            new OpenApiValidator().Validate("GET", "/api/v1/modules", 200, modules).ShouldBeEmpty();
            ShouldMatch(modules[0]!["scores"]!, backtest["overall"]!);
            ((double)modules[0]!["scores"]!["mae"]!).ShouldBe(ReferenceScores.Of(rows).Average(value => Math.Abs(value.Forecast - value.Actual)), 1e-9);
            foreach (var expected in backtest["by_station"]!.AsArray())
            {
                var station = await node.ReadAsync($"/api/v1/station?id={expected!["station"]}");
                new OpenApiValidator().Validate("GET", "/api/v1/station", 200, station).ShouldBeEmpty();
                ShouldMatch(station["modules"]![0]!["scores"]!, expected);
            }
        });
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public Task Metrics_and_commands_show_the_scores() => RunAsync(restartAfter: 0, async node =>
    {
        var values = ReferenceScores.Of(rows);
        var known = values.FindAll(value => value.Baseline is not null);
        var scraped = await node.ScrapeAsync();
        double Metric(string name, params string[] labels) => scraped.Value($"data_analysis_forecast_{name}_total", ["module", Module, .. labels]);
        Metric("values", "yesterday", "known").ShouldBe(known.Count);
        Metric("values", "yesterday", "missing").ShouldBe(values.Count - known.Count);
        Metric("absolute_error", "yesterday", "known").ShouldBe(known.Sum(value => Math.Abs(value.Forecast - value.Actual)), 1e-6);
        Metric("actual", "yesterday", "missing").ShouldBe(values.Where(value => value.Baseline is null).Sum(value => Math.Abs(value.Actual)), 1e-6);
        Metric("yesterday_absolute_error").ShouldBe(known.Sum(value => Math.Abs(value.Baseline!.Value - value.Actual)), 1e-6);
        Metric("error", "direction", "over").ShouldBe(values.Sum(value => Math.Max(0, value.Forecast - value.Actual)), 1e-6);
        Metric("error", "direction", "under").ShouldBe(values.Sum(value => Math.Max(0, value.Actual - value.Forecast)), 1e-6);

        ShouldList(await CommandRun.AtAsync(node, "modules", "list"), rows);
        ShouldList(await CommandRun.AtAsync(node, "station", "B"), rows.Where(row => row.Station == "B"));

        static void ShouldList(CommandRun run, IEnumerable<LoadRow> sent)
        {
            var cells = run.Lines.SkipWhile(line => !line.StartsWith("forecast scores", StringComparison.Ordinal)).ElementAt(2)
                .Split(' ', StringSplitOptions.RemoveEmptyEntries);
            var expected = ReferenceScores.Of(sent);
            cells[..2].ShouldBe([Module, expected.Count.ToString("N0", CultureInfo.InvariantCulture)], run.Output);
            double.Parse(cells[2], CultureInfo.InvariantCulture).ShouldBe(expected.Average(value => Math.Abs(value.Forecast - value.Actual)), 0.5);
        }
    });

    [BrowserFact]
    [Trait("Tier", "Gate")]
    public Task The_module_page_and_the_station_page_show_the_scores() => RunAsync(restartAfter: 0, async node =>
    {
        foreach (var (page, sent) in new[] { ($"module/{Module}", rows), ("station/B", rows.FindAll(row => row.Station == "B")) })
        {
            foreach (var width in (int[])[1_400, 400])
            {
                await using var shown = await browser.OpenAsync(node.Server.Address!, page, width, "light");
                await shown.WaitForTextAsync("Same time yesterday");
                var cells = await shown.Page.EvaluateExpressionAsync<string[]>(
                    "['Values', 'MAE'].map(name => document.querySelector(`td[data-name=${name}]`).textContent)");
                var expected = ReferenceScores.Of(sent);
                cells[0].ShouldBe(expected.Count.ToString("N0", CultureInfo.InvariantCulture));
                double.Parse(cells[1], CultureInfo.InvariantCulture).ShouldBe(expected.Average(value => Math.Abs(value.Forecast - value.Actual)), 0.5);
                var best = await shown.Page.EvaluateExpressionAsync<string[]>(
                    "[...document.querySelectorAll('td[data-name=\"Best baseline\"]')].map(cell => cell.textContent).filter(Boolean)");
                best.ShouldHaveSingleItem().ShouldBeOneOf("same time yesterday", "always zero");
                (await shown.Page.EvaluateExpressionAsync<int>("document.documentElement.scrollWidth - innerWidth")).ShouldBeLessThanOrEqualTo(0);
                shown.Errors.ShouldBeEmpty();
            }
        }
    });

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task After_a_reload_the_scores_of_the_old_version_are_not_shown()
    {
        var declared = JsonNode.Parse(ForecastWorkload.Pipeline)!;
        declared["modules"]![Module]!["code"] = "python:model:forecast";
        var file = Path.Combine(folder, "model.py");
        await File.WriteAllTextAsync(file, Model);
        var pipeline = PipelineFiles.Valid(declared.ToJsonString());
        using var broker = LiveNode.StartBroker(pipeline);
        await using var platform = new Platform(broker, pipeline);
        await using var node = new LiveNode(LiveNode.Options(broker.BootstrapServers, folder) with { Code = new() { Folders = [folder] } }, pipeline);
        await node.StartAsync();
        await node.WaitReadyAsync();
        foreach (var row in rows) await platform.SendAsync(Topic, row.ToJson());
        await platform.ReadAsync(pipeline.Modules[Module].OutputTopic, rows.Count);
        (await CountsAsync()).ShouldAllBe(count => count > 0);

        (await CommandRun.AtAsync(node, "modules", "reload", Module)).Code.ShouldBe(0);
        (await CountsAsync()).ShouldAllBe(count => count > 0, "The code is unchanged.");
        await File.WriteAllTextAsync(file, Model.Replace("/ 7", "/ 8", StringComparison.Ordinal));
        (await CommandRun.AtAsync(node, "modules", "reload", Module)).Code.ShouldBe(0);
        (await CountsAsync()).ShouldBe([0, 0]);

        async Task<long[]> CountsAsync() =>
        [
            (long)(await node.ReadAsync("/api/v1/modules"))[0]!["scores"]!["count"]!,
            (long)(await node.ReadAsync("/api/v1/station?id=B"))["modules"]![0]!["scores"]!["count"]!,
        ];
    }

    [Fact]
    public void The_cluster_adds_up_the_scores_of_the_newest_version()
    {
        static ScoresView Node(string version, long sinceMs, ForecastScores scores) => ScoreViews.Of("kw", new VersionScores(version, sinceMs, scores));
        var merged = ScoreViews.Merge([
            Node("old", 1, ForecastScores.Of(99, 99, 0)), ScoreViews.Of("kw", null),
            Node("new", 7, ForecastScores.Of(12, 14, 10)), Node("new", 5, ForecastScores.Of(24, double.NaN, 30))]);
        JsonNode.DeepEquals(JsonNode.Parse(ApiJson.Write(merged)), JsonNode.Parse("""
            {"of":"kw","version":"new","since":5,"count":2,"mae":4,"wape":0.2,"bias":-2,"mean_actual":20,
            "mean_count":2,"rmse":4.47213595499958,"mean_bias":-2,"skill":0.5,
            "yesterday":{"count":1,"mae":4,"wape":0.4,"bias":4,"mean_actual":10,"mean_count":1,"rmse":4,"mean_bias":4},
            "beside_yesterday":{"count":1,"mae":2,"wape":0.2,"bias":2,"mean_actual":10,"mean_count":1,"rmse":2,"mean_bias":2},
            "best_baseline":{"name":"yesterday","count":1,"mae":4,"skill":0.5}}
            """)).ShouldBeTrue(ApiJson.Write(merged));
    }

    private static void ShouldMatch(JsonNode live, JsonNode backtest)
    {
        string[] parts = ["yesterday", "beside_yesterday"];
        foreach (var (actual, expected) in parts.Select(part => (live[part]!, backtest[part]!)).Append((live, backtest)))
            foreach (var name in (string[])["count", "mae", "wape", "bias", "rmse", "mean_bias"])
                ((double)actual[name]!).ShouldBe((double)expected[name]!, 1e-9, name);
        ((double)live["skill"]!).ShouldBe((double)backtest["skill"]!, 1e-9);
    }

    private async Task<JsonNode> EvaluateAsync()
    {
        var (pipeline, records) = (Path.Combine(folder, "pipeline.json"), Path.Combine(folder, "records.jsonl"));
        var declared = JsonNode.Parse(ForecastWorkload.Pipeline)!;
        declared["modules"]![Module]!["code"] = "python:model:forecast";
        await File.WriteAllTextAsync(pipeline, declared.ToJsonString());
        await File.WriteAllTextAsync(Path.Combine(Directory.CreateDirectory(Path.Combine(folder, "modules")).FullName, "model.py"), Model);
        await File.WriteAllLinesAsync(records, rows.Select((row, index) =>
            new JsonObject { ["topic"] = Topic, ["timestamp"] = World.StartMs + index, ["value"] = JsonNode.Parse(row.ToJson()) }.ToJsonString()));
        var run = await CommandRun.RunAsync("evaluate", "--module", Module, "--pipeline", pipeline, "--records", records, "--json");
        run.Code.ShouldBe(0, run.Error);
        return JsonNode.Parse(run.Output)!;
    }

    private async Task RunAsync(int restartAfter, Func<LiveNode, Task> check)
    {
        var pipeline = PipelineFiles.Valid(ForecastWorkload.Pipeline);
        using var broker = LiveNode.StartBroker(pipeline);
        await using var platform = new Platform(broker, pipeline);
        var sent = 0;
        foreach (var count in ((int[])[restartAfter, rows.Count]).Where(count => count > 0))
        {
            await using var node = new LiveNode(broker, folder, pipeline, new TestModule(Module, (input, _) => ModuleResult.FromJson(ResultOf(input))));
            await node.StartAsync();
            await node.WaitReadyAsync();
            for (; sent < count; sent++) await platform.SendAsync(Topic, rows[sent].ToJson());
            await platform.ReadAsync(pipeline.Modules[Module].OutputTopic, count);
            if (count == rows.Count) await check(node);
        }
    }
}
