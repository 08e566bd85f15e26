using Analytics.Actors.Tests.Workshop.Bench;

namespace Analytics.Actors.Tests.Node.Http;

/// <summary>Time limits for the dashboard's API requests, which block the shard loop while they run.</summary>
[Trait("Suite", "performance")]
[Collection(IsolatedTests.Name)]
public sealed class DashboardPerformanceTests(Browser browser) : IClassFixture<Browser>
{
    [BrowserFact]
    public Task With_a_hundred_thousand_stations_no_request_takes_two_seconds() => DashboardTests.BrowseStationsAsync(browser, 100_000, async page =>
    {
        var slowestMs = await page.Page.EvaluateExpressionAsync<double>(
            "Math.max(...performance.getEntriesByType('resource').filter(one => one.name.includes('/api/')).map(one => one.responseStart - one.requestStart))");
        slowestMs.ShouldBeLessThan(2_000);
    });
}
