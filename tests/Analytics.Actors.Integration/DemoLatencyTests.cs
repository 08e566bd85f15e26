using System.Text.Json;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Tests;

namespace Analytics.Actors.Integration;

/// <summary>Runs of the verb <c>demo</c> that are long enough for what they say of latency; so nothing runs beside them.</summary>
[Collection(MeasuringTests.Name)]
[Trait("Category", MeasuringTests.Category)]
public class DemoLatencyTests
{
    private const int LatencyMsMax = 2_000;

    /// <summary>Other work on the machine can make one run slow; a system that is slow makes all of them slow.</summary>
    private const int Attempts = 3;

    [Fact]
    public async Task Two_hundred_simulated_stations_lose_and_double_nothing()
    {
        var report = await RunAsync("--duration", "30s", "--stations", "200");
        report.GetProperty("stations").GetInt32().ShouldBeGreaterThan(180);
        // Bad records come on purpose, and every one must have become a dead letter.
        report.GetProperty("bad_records").EnumerateObject().Count(kind => kind.Value.GetInt64() > 0).ShouldBeGreaterThanOrEqualTo(8);
        report.GetProperty("bad_records").EnumerateObject().Sum(kind => kind.Value.GetInt64()).ShouldBeGreaterThanOrEqualTo(20);
        report.GetProperty("dead_letters").GetInt64().ShouldBeGreaterThanOrEqualTo(20);
        new[] { "load_prediction", "evaluation_model", "station_guidance" }.ShouldBeSubsetOf(DemoReports.Modules(report));
    }

    [SharedDataFact]
    public async Task Real_data_lose_and_double_nothing()
    {
        var report = await RunAsync("--data", SharedData.Path("data"), "--duration", "15s");
        report.GetProperty("stations").GetInt32().ShouldBe(37);
        new[] { "load_prediction", "evaluation_model" }.ShouldBeSubsetOf(DemoReports.Modules(report));
    }

    /// <summary>Each run must have passed; one of them, whose report is given back, in time.</summary>
    private static async Task<JsonElement> RunAsync(params string[] arguments)
    {
        for (var attempt = 1; ; attempt++)
        {
            using var folder = new TestFolder();
            var report = await DemoReports.RunAsync(folder, 0, arguments);
            DemoReports.CheckPassed(report);
            var p99 = report.GetProperty("latency_ms").GetProperty("p99").GetInt64();
            if (p99 < LatencyMsMax) return report;
            if (attempt == Attempts) p99.ShouldBeLessThan(LatencyMsMax, $"in each of {Attempts} attempts");
        }
    }
}
