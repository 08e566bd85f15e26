using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Storage.Sqlite;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Node.Http;
using Analytics.Actors.Tool.Cli.Processes;

namespace Analytics.Actors.Tests.Tool.Cli;

/// <summary>Tests the history's route, command and dashboard cards, <c>station ID forget</c> and restores, on a real node with a SQLite journal.</summary>
[Trait("Tier", "Component")]
public sealed class HistoryCommandTests(Browser browser) : IClassFixture<Browser>, IAsyncLifetime
{
    private const string Odd = "SÜD/2 &?#%2F+=", Topic = "LOAD";
    private const int Hours = 12, Gap = 7;

    private const string Declared = """
        {
          "timeZone": "+08:00", "stationIdCase": "upper",
          "topics": {
            "LOAD": { "start": "earliest", "envelope": "list", "time": "t", "mode": "merge", "period": "1h", "window": 12, "fill": "zero", "allowZeroId": true,
              "shape": { "kind": "grid", "times": "t", "rowSeries": ["kw"] } }
          },
          "modules": {
            "ahead": { "topics": ["LOAD"], "coalesce": "every", "history": "90d", "forecast": { "values": "next", "of": "kw", "horizon": 3 } },
            "latest": { "topics": ["LOAD"], "coalesce": "every", "history": "90d", "batch": "none" },
            "plain": { "topics": ["LOAD"] }
          }
        }
        """;

    private static readonly PipelineConfiguration Pipeline = PipelineFiles.Valid(Declared);

    private readonly string folder = Directory.CreateTempSubdirectory("history").FullName;
    private readonly EmbeddedBroker broker = LiveNode.StartBroker(Pipeline);
    private readonly long firstMs = (DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() / 3_600_000 - Hours - 3) * 3_600_000;
    private LiveNode node = null!;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await node.DisposeAsync();
        broker.Dispose();
        Directory.Delete(folder, true);
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task The_route_pages_and_the_command_prints_every_format()
    {
        await FillAsync("0", Odd);
        var path = $"/api/v1/stations/{Uri.EscapeDataString(Odd.ToLowerInvariant())}/history";
        var all = await node.ReadAsync(path);
        new OpenApiValidator().Validate("GET", "/api/v1/stations/{id}/history", 200, all).ShouldBeEmpty();
        new OpenApiValidator().Validate("GET", "/api/v1/station", 200, await node.ReadAsync("/api/v1/station?id=0")).ShouldBeEmpty();
        List<string> paged = [];
        for (var before = ""; before is not null;)
        {
            var page = await node.ReadAsync($"{path}?limit=3&before={before}");
            paged.InsertRange(0, Results(page).Select(entry => entry.ToJsonString()));
            before = (string?)page["next"];
        }

        paged.ShouldBe(Results(all).Select(entry => entry.ToJsonString()));
        var forecasts = Results(JsonNode.Parse((await CommandRun.AtAsync(node, "history", Odd.ToLowerInvariant(), "--module", "ahead", "--json")).Output)!);
        forecasts.Select(entry => ((long)entry["forecast_start"]!, (int)entry["result"]!["next"]![0]!)).Order()
            .ShouldBe(Sent.Select(hour => (firstMs + (hour + 1) * 3_600_000L, hour + 101)));

        (await CommandRun.AtAsync(node, "history", "0", "--module", "latest", "--spreadsheet")).Output.ShouldContain("\n\"=\"\"0\"\"\",");
        var csv = await CommandRun.AtAsync(node, "history", "0", "--module", "latest", "--since", "1h", "--csv");
        csv.Lines[0].ShouldEndWith(",result.negated,result.note");
        csv.Lines.Skip(1).ShouldAllBe(line => line.StartsWith("0,latest,", StringComparison.Ordinal));
        csv.Lines.Count.ShouldBe(Hours);
        csv.Output.ShouldContain(",-11,'=<b>1</b>\n");
        (await CommandRun.AtAsync(node, "history", "0")).Lines.Count.ShouldBe(1 + 2 * (Hours - 1));

        // The same clock time in UTC would lie seven hours in the future.
        var anHourAgo = $"{DateTime.UtcNow.AddHours(7):s}";
        (await CommandRun.AtAsync(node, "history", "0", "--until", anHourAgo)).Output.ShouldContain("no stored results in this time range");
    }

    [Fact]
    public async Task Bad_requests_name_the_value_and_the_remedy()
    {
        await StartAsync(Pipeline);
        foreach (var (query, text) in new[]
        {
            ("id=", "A station id is required"), ("id=0&module=ahaed", "\"ahead\""), ("id=0&module=plain", "Modules with a history: ahead, latest"),
            ("id=0&limit=10001", "from 1 to 10000"), ("id=0&since=soon", "since: value \"soon\""), ("id=0&since=5&until=5", "earlier than until"),
            ("id=0&before=1_-1", "before: value \"1_-1\""),
        })
        {
            var (status, body) = await node.GetAsync($"/api/v1/station/history?{query}");
            status.ShouldBe(HttpStatusCode.BadRequest, query);
            ((string)body["error"]!).ShouldContain(text);
        }

        (await CommandRun.AtAsync(node, "history", "0", "--json", "--csv")).Error.ShouldContain("cannot be combined");
        (await CommandRun.AtAsync(node, "history", "0", "--json", "--spreadsheet")).Error.ShouldContain("cannot be combined with --spreadsheet");
        (await CommandRun.AtAsync(node, "history", "nobody")).Output.ShouldContain("Station \"NOBODY\" has no stored results.");
    }

    [Fact]
    public async Task A_pipeline_without_a_history_explains_how_to_enable_one()
    {
        await StartAsync(PipelineFiles.Valid(Declared.Replace("\"history\": \"90d\",", "", StringComparison.Ordinal)));
        var run = await CommandRun.AtAsync(node, "history", "0");
        (run.Code, run.Error.Trim()).ShouldBe((1, "No module keeps a history. Add \"history\": \"90d\" to the module in the pipeline."));
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Forget_deletes_the_history_even_if_the_station_has_no_state()
    {
        await FillAsync("A", "B", "C");
        (await CommandRun.AtAsync(node, "station", "a", "forget", "--yes")).Output.ShouldContain("was deleted with its history");
        await node.Host.Running!.Admin.Stations.ExecuteAsync("B", StationCommand.Forget, "anna");
        (await CountAsync("B")).ShouldBe(2 * (Hours - 1));
        (await CommandRun.AtAsync(node, "station", "B", "forget", "--yes")).Code.ShouldBe(0);
        (await CountAsync("A"), await CountAsync("B"), await CountAsync("C")).ShouldBe((0, 0, 2 * (Hours - 1)));
        (await CommandRun.AtAsync(node, "station", "B", "forget", "--yes")).Error.ShouldContain("was not found");
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task A_failing_journal_fails_forget_with_a_message_about_what_was_deleted()
    {
        await FillAsync("A");
        using (var writer = SqliteSession.Open(JournalPath, TestTimeouts.Sqlite, readOnly: false))
        {
            writer.Run("CREATE TRIGGER refuse BEFORE DELETE ON history_journal BEGIN SELECT RAISE(ABORT, 'refused'); END");
            var run = await CommandRun.AtAsync(node, "station", "A", "forget", "--yes");
            run.Code.ShouldBe(1);
            run.Error.ShouldStartWith("The state of station \"A\" was deleted, but deleting its history failed: ");
            writer.Run("DROP TRIGGER refuse");
        }

        await node.WaitUntilAsync("a repeated forget", async () =>
            !(await CommandRun.AtAsync(node, "station", "A", "forget", "--yes")).Error.Contains("failed", StringComparison.Ordinal));
        (await CountAsync("A")).ShouldBe(0);
    }

    [Theory]
    [InlineData("in the backup")]
    [InlineData("ahead")]
    [InlineData("lost")]
    [Trait("Tier", "Gate")]
    public async Task After_a_restore_each_result_appears_once_if_the_journal_is(string journal)
    {
        await FillAsync("A");
        var options = LiveNode.Options(broker.BootstrapServers, folder);
        using var backup = new MemoryStream();
        await using (var store = journal == "in the backup" ? StoreCommands.ConnectWithJournal(options, TextWriter.Null) : options.Store.Connect())
            await store.BackUpAsync(backup, CancellationToken.None);
        await SendAsync([Hours, Hours + 1], "A");
        await node.WaitUntilAsync("the results after the backup", async () => await CountAsync("A") == 2 * (Hours + 1));
        await node.DisposeAsync();
        if (journal != "ahead") Array.ForEach(Directory.GetFiles(folder, "node.history.*"), File.Delete);

        backup.Position = 0;
        await using (var store = StoreCommands.ConnectWithJournal(options, TextWriter.Null))
        {
            await store.RestoreAsync(backup, CancellationToken.None);
            await store.RenewAsync(force: false, CancellationToken.None);
        }

        File.Exists(JournalPath).ShouldBe(journal != "lost");
        await StartAsync(Pipeline);
        await SendAsync([Hours + 2], "A");
        await node.WaitUntilAsync("the newest results", async () => await CountAsync("A") >= 2 * (Hours + 2) && (await NegatedAsync()).Contains(-Hours - 2));
        (await NegatedAsync()).OrderDescending().ShouldBe(Sent.Concat([Hours, Hours + 1, Hours + 2]).Select(hour => -hour));
        (await CountAsync("A")).ShouldBe(2 * (Hours + 2));

        async Task<IEnumerable<int>> NegatedAsync() =>
            Results(await node.ReadAsync("/api/v1/station/history?id=A&module=latest")).Select(entry => (int)entry["result"]!["negated"]!);
    }

    [BrowserFact]
    [Trait("Tier", "Gate")]
    public async Task The_station_page_draws_the_forecasts_of_a_lead_time_against_the_measured_values()
    {
        await FillAsync(Odd);
        foreach (var width in (int[])[1_400, 400])
        {
            await using var shown = await browser.OpenAsync(node.Server.Address!, $"station/{Uri.EscapeDataString(Odd)}", width);
            await shown.WaitForTextAsync("Forecast 1 h ahead");
            await shown.WaitForTextAsync("negated -11 · note =<b>1</b>");
            foreach (var lead in (int[])[1, 3])
            {
                await shown.Page.SelectAsync(".past select", $"{lead}");
                await shown.WaitForTextAsync($"Forecast {lead} h ahead");
                var series = JsonNode.Parse(await shown.Page.EvaluateExpressionAsync<string>("document.querySelector('.past figure').dataset.drawn"))![1]!;
                Points(series[0]!).ShouldBe(Sent.Select(hour => (hour, hour)));
                Points(series[1]!).ShouldBe(Sent.Select(hour => (hour + lead, hour + 100 + lead)));
            }

            (await shown.Page.EvaluateExpressionAsync<int>("document.documentElement.scrollWidth - innerWidth")).ShouldBeLessThanOrEqualTo(0);
            shown.Errors.ShouldBeEmpty();
        }

        // The chart's times are local.
        IEnumerable<(int Hour, int Value)> Points(JsonNode series) => series["points"]!.AsArray().Where(point => point![1] is not null)
            .Select(point => ((int)(((long)point![0]! - firstMs) / 3_600_000) - 8, (int)point[1]!));
    }

    private string JournalPath => Path.Combine(folder, "node.history.db");

    private static IEnumerable<int> Sent => Enumerable.Range(0, Hours).Where(hour => hour != Gap);

    private static List<JsonNode> Results(JsonNode page) => [.. page["results"]!.AsArray().OfType<JsonNode>()];

    private async Task<int> CountAsync(string station) => Results(await node.ReadAsync($"/api/v1/station/history?id={Uri.EscapeDataString(station)}")).Count;

    private async Task StartAsync(PipelineConfiguration pipeline)
    {
        node = new LiveNode(LiveNode.Options(broker.BootstrapServers, folder), pipeline,
            Module("ahead", kw => new { next = (int[])[kw + 101, kw + 102, kw + 103] }), Module("latest", kw => new { negated = -kw, note = "=<b>1</b>" }),
            Module("plain", kw => new { kw }));
        await node.StartAsync();
        await node.WaitReadyAsync();
        if (ReferenceEquals(pipeline, Pipeline))
            await node.WaitUntilAsync("the history", async () => (await node.GetAsync("/api/v1/station/history?id=0")).Status == HttpStatusCode.OK);

        static TestModule Module(string name, Func<int, object> result) => new(name, (input, _) =>
            ModuleResult.FromJson(JsonSerializer.SerializeToUtf8Bytes(result((int)input.GetElement("kw").EnumerateArray().Last().GetDouble()))));
    }

    private async Task FillAsync(params string[] stations)
    {
        await StartAsync(Pipeline);
        await SendAsync(Sent, stations);
        foreach (var station in stations) await node.WaitUntilAsync($"the history of {station}", async () => await CountAsync(station) == 2 * (Hours - 1));
    }

    // Each station measures the number of the hour.
    private async Task SendAsync(IEnumerable<int> hours, params string[] stations)
    {
        await using var platform = new Platform(broker, Pipeline);
        foreach (var hour in hours)
        {
            var time = DateTime.UnixEpoch.AddMilliseconds(firstMs).AddHours(8 + hour);
            await platform.SendAsync(Topic, JsonSerializer.Serialize(stations.Select(station => new { stationId = station, t = $"{time:s}", kw = hour })));
        }
    }
}
