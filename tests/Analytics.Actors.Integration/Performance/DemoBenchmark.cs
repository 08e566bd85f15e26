using System.Text.Json;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Tests;
using Xunit.Abstractions;

namespace Analytics.Actors.Integration.Performance;

/// <summary>Runs the <c>demo</c> command for long enough to measure its latency.</summary>
[Trait(Suite.Trait, Suite.Performance)]
public class DemoBenchmark(ITestOutputHelper output)
{
    [Fact]
    public Task Two_hundred_simulated_stations() => Comparison.RunAsync(output, async build =>
    {
        using var folder = new TestFolder();
        var report = await DemoReports.RunAsync(build.Program, folder, 0, "--duration", "30s", "--stations", "200");
        DemoReports.CheckPassed(report);
        DemoReports.CheckSimulatedFleet(report);
        var mining = report.GetProperty("modules").EnumerateArray()
            .Single(module => module.GetProperty("module").GetString() == DemoReports.KeepsOnlyRecentOrders);
        return
        [
            LatencyOf(report, "200 stations"),
            new Figure("demo: stations whose orders were mined in time, %", 100 * mining.GetProperty("called_share").GetDouble(), "> 95"),
        ];
    });

    [SharedDataFact]
    public Task Real_data() => Comparison.RunAsync(output, async build =>
    {
        using var folder = new TestFolder();
        var report = await DemoReports.RunAsync(build.Workshop, folder, 0, "--data", SharedData.Path("data"), "--duration", "15s");
        DemoReports.CheckRealData(report);
        return [LatencyOf(report, "real data")];
    });

    private static Figure LatencyOf(JsonElement report, string source) =>
        new($"demo: p99 latency with {source}, ms", report.GetProperty("latency_ms").GetProperty("p99").GetInt64(), "< 2,000");
}
