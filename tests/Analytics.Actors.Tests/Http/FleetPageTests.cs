namespace Analytics.Actors.Tests.Http;

/// <summary>Tests the fleet's page, the state timeline and the charts in a real browser.</summary>
[Trait("Tier", "Full")]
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
            ("stations", ["6 guns at 5 stations", "2 guns are down", "3 d 0 h", "GroundFailure", "4 of 4", Markup, "<script>alert(2)</script>"]),
            ("stations?list=all", ["5 in total"]),
            ("station/faulted", ["Gun 2 has been faulted since", "3 d 0 h so far", "12 h 0 min", "the setting offlineAfter"]),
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
