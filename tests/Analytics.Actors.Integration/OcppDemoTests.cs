using System.Text.Json;
using Analytics.Actors.Integration.Support;

namespace Analytics.Actors.Integration;

/// <summary>Runs <c>demo --ocpp</c> as a process.</summary>
[Trait(Tier.Trait, Tier.Full)]
public class OcppDemoTests
{
    [Fact]
    public async Task Every_charger_model_gets_the_right_energy_and_results_of_all_nine_modules()
    {
        using var folder = new TestFolder();
        var report = await DemoReports.RunAsync(folder, 0, "--ocpp", "--stations", "6", "--duration", "1s");
        report.GetProperty("verdict").GetString().ShouldBe("passed");
        report.GetProperty("modules").EnumerateArray().Select(module => module.GetProperty("stations_with_result").GetInt32())
            .ShouldBe(Enumerable.Repeat(6, 9));
        var energy = report.GetProperty("energy");
        energy.GetProperty("gun_hours").GetInt32().ShouldBeGreaterThanOrEqualTo(15 * 15 * 24);
        energy.GetProperty("charged_kwh").GetDouble().ShouldBeGreaterThan(1_000);
        energy.GetProperty("largest_error_kwh").GetDouble().ShouldBeLessThanOrEqualTo(0.01);
    }

    // Whether a dropped frame changes the energy depends on the time of day, so the ledger's own tests cover wrong energy.
    [Fact]
    public async Task Frames_that_the_node_drops_fail_the_demo()
    {
        using var folder = new TestFolder();
        var report = await DemoReports.RunAsync(folder, 1, "--ocpp", "--stations", "1", "--duration", "1s", "--fault", "drop=100");
        report.GetProperty("verdict").GetString().ShouldBe("failed");
        Failed(report).ShouldContain("every frame was applied exactly once");
    }

    private static IEnumerable<string> Failed(JsonElement report) => report.GetProperty("checks").EnumerateArray()
        .Where(check => !check.GetProperty("passed").GetBoolean()).Select(check => check.GetProperty("name").GetString()!);
}
