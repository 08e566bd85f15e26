using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Tests.Tool.RecordFiles.Logs;
using PuppeteerSharp.Media;

namespace Analytics.Actors.Tests.Tool.Reporting;

/// <summary>Tests the layout of the report's page in a real browser, with long ids and markup in them.</summary>
[Trait("Suite", "tools")]
public sealed class ReportPageTests(Browser browser) : IClassFixture<Browser>, IDisposable
{
    private const string Worst = "DE*ABC*E0123456789012345678901234567890123456789", Site = "<img src=x>";

    private readonly LogFiles files = new();

    public void Dispose() => files.Dispose();

    [BrowserFact]
    public async Task The_first_screen_has_the_target_the_trend_and_the_worst_site()
    {
        await using var shown = await OpenAsync(1_280);
        var visible = await shown.Page.EvaluateExpressionAsync<string>("""
            [...document.querySelectorAll('.figures div, .trend > div, .sites tbody tr')].filter(part => part.getBoundingClientRect().bottom < 650)
              .map(part => part.innerText).join('|')
            """);
        visible.ShouldMatch(@"(?s)target of 97%\s1\sof 3 connectors.*-15\.83 points.*Uptime by day.*99\.16% until Nov 5, 00:00, and 83\.33%");
        visible.ShouldMatch($@"(?s)Failed attempts by day.*\|{Site}\s75\.00%.*\|north\s99\.37%");
        (await shown.Page.EvaluateExpressionAsync<string[]>(
            "[...document.links].filter(link => !document.querySelector(link.hash)).map(link => link.hash)")).ShouldBeEmpty();
        (await shown.Page.EvaluateExpressionAsync<string[]>("[...document.querySelectorAll('.rank')].map(cell => cell.innerText)"))
            .ShouldBe(["75.00%", "98.75%", "100.00%"]);
        shown.Errors.ShouldBeEmpty();
    }

    // A4 and Letter are 688 and 710 pixels wide within the margins.
    [BrowserTheory]
    [InlineData(390, MediaType.Screen, ".timeline, .chargers td, .sites td, figure, .figures div")]
    [InlineData(1_101, MediaType.Screen, ".timeline, .chargers td")]
    [InlineData(688, MediaType.Print, "td, th, li, figure, .figures div")]
    [InlineData(710, MediaType.Print, "td, th, li, figure, .figures div")]
    public async Task Nothing_is_clipped(int width, MediaType media, string parts)
    {
        await using var shown = await OpenAsync(width);
        await shown.Page.EmulateMediaTypeAsync(media);
        (await shown.Page.EvaluateFunctionAsync<string[]>("""
            parts => [...document.querySelectorAll(parts)].filter(part => part.getBoundingClientRect().right > innerWidth).map(part => part.outerHTML)
            """, parts)).ShouldBeEmpty();
        (await shown.Page.EvaluateExpressionAsync<int>("document.documentElement.scrollWidth - innerWidth")).ShouldBeLessThanOrEqualTo(0);
        (await shown.Page.EvaluateExpressionAsync<double>("document.querySelector('.timeline').getBoundingClientRect().width")).ShouldBeGreaterThan(150);
    }

    private async Task<BrowserPage> OpenAsync(int width)
    {
        var log = FleetQuestionTests.Fleet(b: Worst, errorCode: new string('E', 50)).Records("frames", (_, frame) => frame);
        var sites = files.Write("sites.csv", ["charger,site", "A,north", $"{Worst},{Site}", "C,north"]);
        var run = await CommandRun.RunAsync("report", "--records", files.Write("a.jsonl", log), "--sites", sites, "--out", files.PathOf("r.html"));
        run.Code.ShouldBe(0, run.Error);
        return await browser.OpenAsync(new Uri(files.PathOf("r.html")), null, width);
    }
}
