using System.Globalization;
using System.Text.Json;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Tests.Tool.Cli;

namespace Analytics.Actors.Tests.Node.Http;

/// <summary>Tests the dashboard from a user's point of view, in a real browser.</summary>
[Trait("Tier", "Component")]
public sealed class DashboardTests(Browser browser, LiveNodeFixture fixture) : IClassFixture<Browser>, IClassFixture<LiveNodeFixture>
{
    private static readonly string Odd = Uri.EscapeDataString(LiveNodeFixture.Odd);

    /// <summary>Each page, with a text that appears only if the page has loaded its data.</summary>
    public static TheoryData<string, string> Pages => new()
    {
        { "", "load_prediction" },
        { "stations", LiveNodeFixture.Odd },
        { $"station/{Odd}", "SCHEDULE-STATION-PARAM" },
        { "modules", "station_guidance" },
        { "module/load_prediction", LiveNodeFixture.Plain },
        { "dead-letters", "not-json" },
        { "configuration", "Version 1 (active)" },
        { "no-such-page", "Page not found" },
    };

    [BrowserTheory]
    [MemberData(nameof(Pages))]
    [Trait("Tier", "Gate")]
    public async Task Each_page_shows_its_data_fits_the_viewport_and_contacts_only_its_node(string page, string text)
    {
        foreach (var (width, scheme) in new[] { (1_400, "light"), (400, "dark") })
        {
            await using var shown = await browser.OpenAsync(fixture.Node.Server.Address!, page, width, scheme);
            await shown.WaitForTextAsync(text);
            (await shown.Page.EvaluateExpressionAsync<int>("document.documentElement.scrollWidth - innerWidth")).ShouldBeLessThanOrEqualTo(0, $"{width} wide");
            shown.Errors.ShouldBeEmpty();
        }
    }

    [BrowserFact]
    [Trait("Tier", "Gate")]
    public async Task A_station_shows_its_power_as_a_time_series_that_is_readable_by_keyboard()
    {
        await using var shown = await browser.OpenAsync(fixture.Node.Server.Address!, $"station/{LiveNodeFixture.Plain}");
        await shown.WaitAsync("document.querySelector('.plot')");
        await shown.Page.FocusAsync(".plot");
        await shown.Page.Keyboard.PressAsync("ArrowLeft");
        await shown.WaitAsync("/ · Connector 2: [0-9]/.test(document.querySelector('.reading').textContent)");
        shown.Errors.ShouldBeEmpty();
    }

    [BrowserFact]
    [Trait("Tier", "Gate")]
    public async Task The_list_links_to_a_dead_letter_that_shows_its_payload()
    {
        await using var shown = await browser.OpenAsync(fixture.Node.Server.Address!, "dead-letters");
        await shown.WaitForTextAsync("not-json");
        await shown.Page.ClickAsync("main td a");
        await shown.WaitForTextAsync("{ this is not JSON");
        shown.Page.Url.ShouldContain("#/dead-letters/");
    }

    /// <summary>Ids and texts come from untrusted records.</summary>
    [BrowserFact]
    [Trait("Tier", "Gate")]
    public async Task Markup_in_data_stays_text_and_a_command_runs_after_one_confirmation()
    {
        const string Station = "<img src=x onerror=alert(1)>";
        const string Markup = "<script>alert(2)</script>";
        await using var own = await OwnNode.StartAsync(new TestModule("m", (input, _) => input.Station == Station
            ? throw new InvalidOperationException(Markup)
            : ModuleResult.Write(writer => writer.WriteString("text", Markup))));
        await own.Platform.SendAsync("METERS", JsonSerializer.Serialize(new[] { new { stationId = Station, value = 1 }, new { stationId = "other", value = 2 } }));
        await own.Node.WaitUntilAsync("answers", async () => (await own.Node.ReadAsync("/api/v1/answers")).AsArray().Count == 2);

        foreach (var page in new[] { "", "stations", $"station/{Uri.EscapeDataString(Station)}", "module/m" })
        {
            await using var shown = await browser.OpenAsync(own.Node.Server.Address!, page);
            await shown.WaitForTextAsync(page.Length == 0 ? Markup : Station);
            (await shown.Page.EvaluateExpressionAsync<int>("document.querySelectorAll('main img, main script').length")).ShouldBe(0, page);
            shown.Errors.ShouldBeEmpty(page);
        }

        await using var station = await browser.OpenAsync(own.Node.Server.Address!, $"station/{Uri.EscapeDataString(Station)}");
        await station.WaitForTextAsync("Pause");
        await station.PressAsync("Pause");
        await station.Page.TypeAsync("dialog input", "anna");
        await station.Page.EvaluateExpressionAsync("document.querySelector('dialog .strong').click()");
        await station.WaitForTextAsync("Paused.");
        (await own.Node.ReadAsync($"/api/v1/station?id={Uri.EscapeDataString(Station)}"))["paused"]!.GetValue<bool>().ShouldBeTrue();
        await own.Node.WaitUntilAsync("who gave the order is told", async () => (await own.Node.ReadAsync("/api/v1/events")).ToJsonString().Contains("anna"));
    }

    [BrowserFact]
    [Trait("Tier", "Gate")]
    public async Task An_empty_node_shows_empty_states_and_a_page_keeps_its_data_while_the_node_is_unreachable()
    {
        await using var own = await OwnNode.StartAsync(TestModule.Summary("m"));
        (string Page, string Text)[] pages =
        [
            ("", "No records were received"), ("stations", "No stations yet."), ("station/nobody", "Station \"nobody\" was not found."),
            ("dead-letters", "No dead letters."),
        ];
        foreach (var (page, text) in pages)
        {
            await using var empty = await browser.OpenAsync(own.Node.Server.Address!, page);
            await empty.WaitForTextAsync(text);
            empty.Errors.ShouldBeEmpty(page);
        }

        await using var shown = await browser.OpenAsync(own.Node.Server.Address!, "modules");
        await own.Node.Server.StopAsync();
        await shown.WaitForTextAsync("unreachable");
        (await shown.TextAsync()).ShouldContain("Open batches");
    }

    [BrowserFact]
    [Trait("Tier", "Gate")]
    public async Task A_healthy_station_begins_with_OK_even_during_a_call_and_a_failing_station_does_not()
    {
        using var release = new ManualResetEventSlim();
        await using var own = await OwnNode.StartAsync(new TestModule("m", (input, cancellation) =>
        {
            if (input.Station == "failing") throw new InvalidOperationException("no model");
            release.Wait(cancellation);
            return ModuleResult.Write(writer => writer.WriteNumber("kw", 1));
        }));
        await own.Platform.SendAsync("METERS", """[{"stationId":"S1","value":1}]""");
        await own.Node.WaitAppliedAsync("METERS", 1);
        await using var shown = await browser.OpenAsync(own.Node.Server.Address!, "station/S1");
        await ShouldBeOkAsync("OK. Module calls are in progress.");
        release.Set();
        await ShouldBeOkAsync("OK. All modules have results.");

        await own.Platform.SendAsync("METERS", """[{"stationId":"failing","value":1}]""");
        await using var failing = await browser.OpenAsync(own.Node.Server.Address!, "station/failing");
        await failing.WaitForTextAsync("Module m failed");
        (await failing.TextAsync()).ShouldStartWith("failing");
        (await failing.Page.QuerySelectorAllAsync("main .alarm")).ShouldHaveSingleItem();

        async Task ShouldBeOkAsync(string summary)
        {
            await shown.WaitForTextAsync(summary);
            (await shown.TextAsync()).ShouldStartWith("OK", Case.Sensitive);
            (await shown.Page.QuerySelectorAllAsync("main .alarm, main .bad, main .warn")).ShouldBeEmpty();
            (await CommandRun.AtAsync(own.Node, "station", "S1", "why")).Lines[0].ShouldBe(summary);
        }
    }

    [BrowserTheory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(21)]
    [InlineData(240)]
    [Trait("Suite", "scenarios")]
    public async Task Overview_charts_have_a_time_axis_with_any_number_of_samples(int samples)
    {
        await using var shown = await browser.OpenAsync(fixture.Node.Server.Address!, "modules");
        await shown.Page.EvaluateFunctionAsync("""
            samples => {
              const end = Math.floor(Date.now() / 15000) * 15000;
              const history = Array.from({ length: samples }, (_, index) =>
                ({ time: end - (samples - index) * 15000, records: 3, answers: 4, results: 4, errors: 0, dead_letters: 0, waited_ms: 1, longest_ms: 1 }));
              const original = fetch;
              window.fetch = (path, options) => path === "api/v1/history" ? Promise.resolve(Response.json(history)) : original(path, options);
              location.hash = "#/";
            }
            """, samples);
        await shown.WaitForTextAsync("Recent problems");
        var axes = await shown.Page.EvaluateExpressionAsync<string[]>(
            "[...document.querySelectorAll('.chart')].map(chart => [...chart.querySelectorAll('.times span')].map(label => label.innerText).join(' '))");
        axes.Length.ShouldBe(4);
        foreach (var axis in axes) axis.ShouldMatch(@"^[0-9:]{5,8}( [0-9:]{5,8})+$");
        shown.Errors.ShouldBeEmpty();
    }

    [BrowserFact]
    [Trait("Tier", "Gate")]
    public async Task No_legend_entry_is_blank_if_guns_series_or_tariff_periods_have_no_name()
    {
        await using var own = await OwnNode.StartAsync(new TestModule("m", (_, _) => ModuleResult.Write(writer =>
        {
            using var result = JsonDocument.Parse("""
                {
                  "time": ["2025-01-01 10:00:00", "2025-01-01 11:00:00"], "gunNo": ["1", "", " \u200b"], "power": [[1, 2, 3], [4, 5, 6]],
                  "": [7, 8], "total": [8, 9]
                }
                """);
            foreach (var field in result.RootElement.EnumerateObject()) field.WriteTo(writer);
        })));
        await own.Platform.SendAsync("METERS", """[{"stationId":"S1","value":1}]""");
        await using var shown = await browser.OpenAsync(own.Node.Server.Address!, "station/S1");
        await shown.WaitAsync("document.querySelector('.legend')");
        (await shown.Page.EvaluateExpressionAsync<string[]>("[...document.querySelectorAll('.legend .key')].map(key => key.innerText)"))
            .ShouldBe(["Connector 1", "Connector without id", "Connector without id", "Series 1", "total"]);

        var periods = await shown.Page.EvaluateFunctionAsync<string[]>("""
            async () => {
              const [{ timeChart }, { bandsOf, tariffOf }] = await Promise.all([import("./chart.js"), import("./courses.js")]);
              const bands = bandsOf(tariffOf({ fee: { feeNo: ["", null, "01"], peakElectricFee: 1 } }, { "01": "peak" }), 0, 86400000);
              const chart = timeChart({ name: "Power", series: [{ name: "load", points: [[0, 1], [86400000, 2]] }], bands });
              return [...chart.querySelectorAll(".legend .key")].map(key => key.textContent);
            }
            """);
        periods.ShouldBe(["Unnamed tariff period", "peak 1.00"]);
        shown.Errors.ShouldBeEmpty();
    }

    [BrowserFact]
    [Trait("Suite", "scenarios")]
    public async Task Short_calls_are_shown_in_microseconds_in_the_dashboard_and_the_CLI()
    {
        await using var own = await OwnNode.StartAsync(new TestModule("m", (_, _) => ModuleResult.Write(writer => writer.WriteNumber("kw", 1))));
        var sent = 0;
        // The first call includes just-in-time compilation, and any call may be preempted.
        await own.Node.WaitUntilAsync("a call takes less than 1 ms", async () =>
        {
            await own.Platform.SendAsync("METERS", """[{"stationId":"S1","value":1}]""");
            await own.Platform.ReadAsync("MODULE-OUTPUT-M", ++sent);
            return (long)(await own.Node.ReadAsync("/api/v1/answers"))[0]!["took_us"]! is > 0 and < 999;
        });
        var call = (await own.Node.ReadAsync("/api/v1/station?id=S1"))["answers"]![0]!;
        ((long)call["took_ms"]!).ShouldBe(0);

        const string Zero = @"(?<![0-9.])0(\.0+)? ?ms\b";
        var duration = $"{call["took_us"]} µs";
        foreach (var (page, text) in new[] { ("station/S1", duration), ("module/m", duration), ("", "Mean duration") })
        {
            await using var shown = await browser.OpenAsync(own.Node.Server.Address!, page);
            await shown.WaitForTextAsync(text);
            (await shown.TextAsync()).ShouldNotMatch(Zero);
        }

        var station = (await CommandRun.AtAsync(own.Node, "station", "S1")).Output;
        station.ShouldContain(duration);
        station.ShouldNotMatch(Zero);
        var modules = (await CommandRun.AtAsync(own.Node, "modules", "list")).Output;
        modules.ShouldMatch("[0-9] [µm]s");
        modules.ShouldNotMatch(Zero);
    }

    [BrowserFact]
    [Trait("Suite", "scenarios")]
    public async Task Many_stations_are_listed_page_by_page_and_found()
    {
        const int Stations = 5_000;
        await using var own = await OwnNode.StartAsync(new TestModule("m", (_, _) => ModuleResult.Nothing));
        await own.Platform.SendAsync(
            "METERS", JsonSerializer.Serialize(Enumerable.Range(0, Stations).Select(number => new { stationId = $"S{number:D6}", value = number })));

        await own.Node.WaitAppliedAsync("METERS", Stations);
        var (total, last) = (Stations.ToString("N0", CultureInfo.InvariantCulture), $"S{Stations - 1:D6}");
        await using var shown = await browser.OpenAsync(own.Node.Server.Address!, "stations");
        await shown.WaitForTextAsync($"{total} in total");
        await shown.Page.EvaluateExpressionAsync("[...document.querySelectorAll('main a')].find(link => link.textContent === 'Next page').click()");
        await shown.WaitForTextAsync("S000099");
        await using var found = await browser.OpenAsync(own.Node.Server.Address!, $"stations?prefix={last[..^1]}");
        await found.WaitForTextAsync(last);
        await using var overview = await browser.OpenAsync(own.Node.Server.Address!, "");
        await overview.WaitForTextAsync(total);
        foreach (var page in new[] { shown, found, overview }) page.Errors.ShouldBeEmpty();
    }

    /// <summary>A node with one topic and one module, and a producer for that topic.</summary>
    private sealed record OwnNode(Analytics.Actors.Kafka.Embedded.EmbeddedBroker Broker, DirectoryInfo Folder, LiveNode Node, Platform Platform) : IAsyncDisposable
    {
        public static async Task<OwnNode> StartAsync(IModule module)
        {
            var broker = LiveNode.StartBroker(LiveNode.Meters);
            var folder = Directory.CreateTempSubdirectory("dashboard-test-");
            var node = new LiveNode(broker, folder.FullName, LiveNode.Meters, module);
            await node.StartAsync();
            await node.WaitReadyAsync();
            return new OwnNode(broker, folder, node, new Platform(broker, LiveNode.Meters));
        }

        public async ValueTask DisposeAsync()
        {
            await Platform.DisposeAsync();
            await Node.DisposeAsync();
            Broker.Dispose();
            Folder.Delete(recursive: true);
        }
    }
}
