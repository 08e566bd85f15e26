using System.Text.RegularExpressions;
using Analytics.Actors.Charging;
using Analytics.Actors.Tests.Tidy;

namespace Analytics.Actors.Tests.Node.Http.Fleet;

/// <summary>Tests the fleet's page, the state timeline and the charts in a real browser.</summary>
[Trait("Tier", "Gate")]
public sealed class FleetPageTests(Browser browser, FleetFixture fixture) : IClassFixture<Browser>, IClassFixture<FleetFixture>
{
    private const string Markup = FleetFixture.Markup;

    private const string Listed =
        "[...document.querySelectorAll('.filters + .scroll tbody tr')].map(row => row.cells[0].textContent).join()";

    [BrowserTheory]
    [InlineData(1_400, "light")]
    [InlineData(360, "dark")]
    public async Task The_pages_show_what_is_down_fit_the_viewport_and_keep_markup_as_text(int width, string scheme)
    {
        (string Page, string[] Texts)[] pages =
        [
            ("", ["6 connectors at 5 stations", "Cluster: healthy", "Uptime by day", "2 connectors below the target of 97 %", "Times in Europe/Berlin"]),
            ("overview", ["Recent problems"]),
            ("stations", ["2 connectors are down", "Connector 2 has been down for 3 d 0 h", "4 of 4", Markup, "<script>alert(2)</script>"]),
            ("stations?list=all", ["5 in total", "GroundFailure"]),
            ("station/faulted", ["Connector 2 has been faulted since", "3 d 0 h so far", "12 h 0 min", "the setting offlineAfter"]),
            ("station/flaky", ["no-transaction", "100.00 %", "No outages."]),
            ($"station/{Uri.EscapeDataString(Markup)}", ["<script>alert(2)</script>"]),
        ];
        foreach (var (page, texts) in pages)
        {
            await using var shown = await OpenAsync(page, width, scheme);
            foreach (var text in texts) await shown.WaitForTextAsync(text);
            (await shown.Page.EvaluateExpressionAsync<int>("document.documentElement.scrollWidth - innerWidth")).ShouldBeLessThanOrEqualTo(0, page);
            (await shown.Page.QuerySelectorAllAsync("main img, main script")).ShouldBeEmpty(page);
            shown.Errors.ShouldBeEmpty(page);
        }
    }

    [BrowserFact]
    [Trait("Suite", "scenarios")]
    public async Task The_list_is_sorted_by_its_headings_and_filtered_by_its_form_and_its_tiles()
    {
        await using var shown = await OpenAsync("stations");
        await ShouldListAsync($"faulted,{Markup},good,flaky,quiet");
        await shown.Page.ClickAsync("th a[href*='sort=uptime']");
        await ShouldListAsync($"faulted,quiet,{Markup},flaky,good");
        await shown.Page.ClickAsync("th a[href*='sort=uptime']");
        await ShouldListAsync($"flaky,good,{Markup},quiet,faulted");
        await shown.Page.TypeAsync("input[name=uptime]", "97");
        await shown.PressAsync("Apply");
        await ShouldListAsync("quiet,faulted");
        await shown.Page.SelectAsync("select[name=state]", "down");
        await ShouldListAsync("faulted");
        await shown.Page.ClickAsync(".filters a");
        await ShouldListAsync($"flaky,good,{Markup},quiet,faulted");
        await shown.Page.TypeAsync("input[name=failed]", "1");
        await shown.Page.SelectAsync("select[name=sort]", "failed");
        await ShouldListAsync("flaky,quiet");
        await shown.Page.ClickAsync("a.tile[href*='state=occupied']");
        await ShouldListAsync("good");
        shown.Errors.ShouldBeEmpty();

        Task ShouldListAsync(string stations) => shown.WaitAsync($"{Listed} === '{stations}'");
    }

    [BrowserFact]
    public async Task A_stations_page_begins_with_its_fault_in_the_stations_time_zone()
    {
        await using var shown = await OpenAsync("station/faulted");
        await shown.Page.EmulateTimezoneAsync("Asia/Tokyo");
        await shown.Page.ReloadAsync();
        await shown.WaitForTextAsync("Times in Europe/Berlin");
        var start = TimeZoneInfo.ConvertTimeBySystemTimeZoneId(fixture.Cluster.Now.AddHours(-50), "Europe/Berlin");
        (await shown.Page.EvaluateExpressionAsync<string>("document.querySelector('.diagnosis').innerText"))
            .ShouldStartWith(FormattableString.Invariant($"Connector 2 has been faulted since {start:yyyy-MM-dd HH:mm:ss}, in an outage"));
        (await shown.TextAsync()).ShouldNotMatch(@"\d\dZ");
    }

    [BrowserFact]
    public async Task The_download_has_the_stations_that_match_the_filters()
    {
        await using var shown = await OpenAsync("stations?prefix=fl");
        await shown.Page.EvaluateExpressionAsync("""
            URL.createObjectURL = file => { file.text().then(text => { window.saved = text; }); return location.href; };
            HTMLAnchorElement.prototype.click = function () { window.savedName = this.download; };
            """);
        await shown.PressAsync("Download CSV");
        await shown.WaitAsync("""window.savedName === "fleet.csv" && /^station,[^\n]*\n"flaky",[^\n]*,3,3,,true,1,0\n$/.test(window.saved)""");
    }

    [BrowserFact]
    public async Task Outages_precede_the_data_warnings_and_each_warning_has_a_meaning()
    {
        var source = await File.ReadAllTextAsync(Path.Combine(Repository.Root, "src/Analytics.Actors.Core/Windows/Validation/WindowWarnings.cs"));
        string[] kinds =
        [
            .. Enum.GetValues<ChargerWarningKind>().Select(ChargerWarning.NameOf),
            .. Regex.Matches(source, @"(?:yield return \(|Kind = )""([a-z-]+)""").Select(match => match.Groups[1].Value),
        ];
        kinds.ShouldContain("other-unit");
        await using var shown = await OpenAsync("modules");
        (await shown.Page.EvaluateFunctionAsync<string[]>("""
            async kinds => {
              const { meaningOf } = await import("./warnings.js");
              return kinds.filter(kind => meaningOf(kind) === meaningOf("a kind of a later release"));
            }
            """, [kinds])).ShouldBeEmpty("add them to warnings.js");
        (await shown.Page.EvaluateFunctionAsync<string[]>("""
            async () => {
              const [{ attention }, { zoneOf }] = await Promise.all([import("./attention.js"), import("./zones.js")]);
              const { fleet } = await (await fetch("api/v1/fleet")).json();
              const troubles = [{ station: "a", of: "UP", kind: "boot-loop", text: 'At 2025-01-01 23:00:00Z: "2025-01-01 23:00:00Z"' }];
              const rows = attention({ fleet, troubles, letters: [], prefix: "" }, zoneOf("+02:00")).querySelectorAll("tbody tr");
              return [rows[0].cells[0], ...rows[2].cells].map(cell => cell.textContent);
            }
            """)).ShouldBe([
                "faulted", "a", "The charger keeps restarting. It may not work although it counts as up.",
                "boot-loop in UP: At 2025-01-02 01:00:00: \"2025-01-01 23:00:00Z\"",
            ]);
    }

    [BrowserTheory]
    [InlineData("""
        {"changes":[{"gunNo":"2","change":"down","at":"2025-11-03T08:00:00Z","state":"faulted","errorCodes":["GroundFailure"]}],
         "last30Days":{"uptime":0.96999}}
        """, "Connector 2 went down at 2025-11-03 09:00 (faulted, GroundFailure) · uptime 96.99 % in 30 days")]
    [InlineData("""{"changes":[],"date":"2025-11-03","dayCompleted":true,"day":{"uptime":1},"last30Days":{"uptime":0.5}}""",
        "No connector changed · uptime 100.00 % on 2025-11-03 · uptime 50.00 % in 30 days")]
    [InlineData("""{"changes":[1,2]}""", null)]
    public async Task The_preview_of_a_reliability_result_has_the_change_and_the_uptime(string result, string? preview)
    {
        await using var shown = await OpenAsync("modules");
        (await shown.Page.EvaluateFunctionAsync<string?>("""
            async result => (await import("./guns.js")).reliabilityPreview(JSON.parse(result), (await import("./zones.js")).zoneOf("+01:00"))
            """, result)).ShouldBe(preview);
    }

    [BrowserFact]
    public async Task The_timeline_draws_each_state_at_its_time()
    {
        const string Marks = """
            [...document.querySelectorAll('.timeline rect')].map(mark =>
              `${mark.classList[1]} ${Math.round(mark.x.baseVal.value * HOURS / 1000)} ${Math.round(mark.width.baseVal.value * HOURS / 1000)}`).join()
            """;
        await using var shown = await OpenAsync("station/faulted");
        (await MarksAsync(168)).ShouldBe("available 68 100,available 68 28,unavailable 96 22,faulted 118 50");
        var start = TimeZoneInfo.ConvertTimeBySystemTimeZoneId(fixture.Cluster.Now.AddHours(-50), "Europe/Berlin");
        (await shown.Page.EvaluateExpressionAsync<string>("document.querySelector('rect.faulted title').textContent"))
            .ShouldBe(FormattableString.Invariant($"faulted from {start:yyyy-MM-dd HH:mm} to now, GroundFailure"));
        await shown.Page.ClickAsync(".timeline a[href$='24h']");
        await shown.WaitAsync("document.querySelectorAll('.timeline rect').length === 2");
        (await MarksAsync(24)).ShouldBe("available 0 24,faulted 0 24");

        Task<string> MarksAsync(int hours) => shown.Page.EvaluateExpressionAsync<string>(Marks.Replace("HOURS", $"{hours}", StringComparison.Ordinal));
    }

    [BrowserTheory]
    [InlineData("[[0, 5], [1, 5], [2, null], [3, null], [4, 5], [5, 5]]", "0-200,800-1000")]
    [InlineData("[[0, 5], [1, 5], [4, 5], [5, 5]]", "0-200,800-1000")]
    [InlineData("[[0, 5], [1, 5], [2, 0], [3, 0], [4, 5], [5, 5]]", "0-1000")]
    [InlineData("[[0, 5], [1, 5], [2, null], [3, 5], [4, null], [5, null]]", "0-200,598-602")]
    [InlineData("[[0, 5], [0.7, 5], [5, 5]]", "0-1000")]
    [Trait("Suite", "scenarios")]
    public async Task Missing_hours_are_gaps_in_lines_and_in_stacked_areas(string points, string extents)
    {
        await using var shown = await OpenAsync("modules");
        var drawn = await shown.Page.EvaluateFunctionAsync<string[]>("""
            async hours => {
              const { timeChart } = await import("./chart.js");
              const points = JSON.parse(hours).map(([hour, value]) => [hour * 3600000, value]);
              return [true, false].map(stacked => {
                const chart = timeChart({ name: "Power", series: [{ name: "Gun 1", points, stacked }] });
                document.body.append(chart);
                return [...chart.querySelectorAll(".plot .tone")].map(mark => mark.getBBox()).map(box => `${box.x}-${box.x + box.width}`).join();
              });
            }
            """, points);
        drawn.ShouldBe([extents, extents]);
    }

    [BrowserFact]
    public async Task A_mostly_unknown_uptime_is_marked()
    {
        await using var shown = await OpenAsync("modules");
        (await shown.Page.EvaluateFunctionAsync<string>(
            """async () => (await import("./guns.js")).uptimeText({ uptime: 1, mostly_unknown: true }).textContent"""))
            .ShouldBe("100.00 % (mostly unknown)");
    }

    [BrowserFact]
    public async Task The_time_labels_of_a_narrow_chart_are_neither_clipped_nor_crowded()
    {
        await using var shown = await OpenAsync("modules");
        var labels = await shown.Page.EvaluateFunctionAsync<string[]>("""
            async () => {
              const { timeChart } = await import("./chart.js");
              const range = ["17:27:47", "17:32:13"].map(time => Date.parse(`2025-01-01T${time}Z`));
              const chart = timeChart({ name: "Records", series: [], range });
              chart.style.width = "15.5rem";
              document.body.prepend(chart);
              return [...chart.querySelectorAll(".times span")].filter(label => label.offsetParent).map(label => {
                const box = label.getBoundingClientRect();
                const isWhole = [box.left + 1, box.right - 1].every(x => document.elementsFromPoint(x, box.top + box.height / 2).includes(label));
                return isWhole ? label.textContent : `${label.textContent} is clipped`;
              });
            }
            """);
        labels.ShouldBe(["17:28", "17:30", "17:32"]);
    }

    private Task<BrowserPage> OpenAsync(string page, int width = 1_400, string scheme = "light") =>
        browser.OpenAsync(fixture.Node.Server.Address!, page, width, scheme);
}
