using System.Text.Json;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Tests;

namespace Analytics.Actors.Integration;

/// <summary>Runs the <c>demo</c> command for long enough to measure its latency.</summary>
[Trait(Suite.Trait, Suite.Performance)]
public class DemoLatencyTests
{
    private const int LatencyMsMax = 2_000;

    [Fact]
    public async Task The_p99_latency_of_two_hundred_simulated_stations_is_below_two_seconds()
    {
        var report = await RunAsync("--duration", "30s", "--stations", "200");
        DemoReports.CheckPassed(report);
        report.GetProperty("modules").EnumerateArray().Single(module => module.GetProperty("module").GetString() == DemoReports.KeepsOnlyRecentOrders)
            .GetProperty("called_share").GetDouble().ShouldBeGreaterThanOrEqualTo(0.95);
        DemoReports.CheckSimulatedFleet(report);
    }

    [SharedDataFact]
    public async Task The_p99_latency_of_real_data_is_below_two_seconds() =>
        DemoReports.CheckRealData(await RunAsync("--data", SharedData.Path("data"), "--duration", "15s"));

    private static async Task<JsonElement> RunAsync(params string[] arguments)
    {
        using var folder = new TestFolder();
        var report = await DemoReports.RunAsync(folder, 0, arguments);
        report.GetProperty("latency_ms").GetProperty("p99").GetInt64().ShouldBeLessThan(LatencyMsMax);
        return report;
    }
}
