using Analytics.Actors.Integration.Support;
using Analytics.Actors.Tests;
using Xunit.Abstractions;

namespace Analytics.Actors.Integration.Performance;

/// <summary>Measures the dashboard's API requests, which block the shard loop while they run.</summary>
[Trait(Suite.Trait, Suite.Performance)]
public sealed class DashboardBenchmark(Browser browser, ITestOutputHelper output) : IClassFixture<Browser>
{
    private const int Stations = 100_000;

    private const string SlowestRequest =
        "Math.max(...performance.getEntriesByType('resource').filter(one => one.name.includes('/api/')).map(one => one.responseStart - one.requestStart))";

    [BrowserFact]
    public Task A_hundred_thousand_stations() => Comparison.RunAsync(output, async build =>
    {
        using var node = await ProgramNode.StartAsync(build.Program, Meters.Pipeline);
        using var producer = new SourceProducer(node.Bootstrap, ProgramNode.Partitions);
        foreach (var chunk in Enumerable.Range(0, Stations).Chunk(5_000)) await Meters.ChangeAsync(node, producer, chunk);

        var last = Meters.IdOf(Stations - 1);
        await using var list = await browser.OpenAsync(node.Address, "stations");
        await list.WaitForTextAsync("100,000 in total");
        await list.Page.EvaluateExpressionAsync("[...document.querySelectorAll('main a')].find(link => link.textContent === 'Next page').click()");
        await list.WaitForTextAsync(Meters.IdOf(99));
        await using var search = await browser.OpenAsync(node.Address, $"stations?prefix={last[..^1]}");
        await search.WaitForTextAsync(last);
        await using var overview = await browser.OpenAsync(node.Address, "");
        await overview.WaitForTextAsync("100,000");

        var slowestMs = await Task.WhenAll(new[] { list, search, overview }.Select(page => page.Page.EvaluateExpressionAsync<double>(SlowestRequest)));
        return [new Figure("dashboard: slowest request with 100,000 stations, ms", slowestMs.Max(), "< 2,000")];
    });
}
