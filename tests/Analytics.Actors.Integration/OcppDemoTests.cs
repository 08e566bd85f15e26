using System.Text.Json;
using Analytics.Actors.Integration.Support;

namespace Analytics.Actors.Integration;

/// <summary>Runs <c>demo --ocpp</c> as a process.</summary>
[Trait(Tier.Trait, Tier.Gate)]
public class OcppDemoTests
{
    [Fact]
    public async Task Every_charger_model_gets_the_right_energy_outages_and_attempts_and_results_of_all_ten_modules()
    {
        using var folder = new TestFolder();
        var report = await DemoReports.RunAsync(folder, 0, "--ocpp", "--stations", "6", "--duration", "1s");
        report.GetProperty("verdict").GetString().ShouldBe("passed");
        report.GetProperty("modules").EnumerateArray().Select(module => module.GetProperty("stations_with_result").GetInt32())
            .ShouldBe(Enumerable.Repeat(6, 10));
        var energy = report.GetProperty("energy");
        energy.GetProperty("gun_hours").GetInt32().ShouldBeGreaterThanOrEqualTo(15 * 16 * 24);
        energy.GetProperty("charged_kwh").GetDouble().ShouldBeGreaterThan(1_000);
        energy.GetProperty("largest_error_kwh").GetDouble().ShouldBeLessThanOrEqualTo(0.01);
        var reliability = report.GetProperty("reliability");
        var (outages, failures) = (Counts("planted_outages"), Counts("planted_failures"));
        outages.Keys.ShouldBe(["faulted", "offline", "unavailable"]);
        failures.Keys.ShouldBe(["fault", "no-energy", "no-transaction", "not-authorized"]);
        reliability.GetProperty("reported_outages").GetInt32().ShouldBe(outages.Values.Sum());
        reliability.GetProperty("reported_failures").GetInt32().ShouldBe(failures.Values.Sum());

        Dictionary<string, int> Counts(string name) => reliability.GetProperty(name).Deserialize<Dictionary<string, int>>()!;
    }

    [Fact]
    [Trait(Suite.Trait, Suite.Faults)]
    public async Task A_checksum_without_some_frames_fails_the_demo()
    {
        using var folder = new TestFolder();
        var report = await DemoReports.RunAsync(folder, 1, "--ocpp", "--stations", "1", "--duration", "1s", "--fault", "drop=100");
        report.GetProperty("verdict").GetString().ShouldBe("failed");
        Failed(report).ShouldContain("every frame was applied exactly once");
    }

    private static IEnumerable<string> Failed(JsonElement report) => report.GetProperty("checks").EnumerateArray()
        .Where(check => !check.GetProperty("passed").GetBoolean()).Select(check => check.GetProperty("name").GetString()!);
}
