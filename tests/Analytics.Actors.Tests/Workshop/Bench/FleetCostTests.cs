using System.Diagnostics;
using System.Text.Json.Nodes;
using Analytics.Actors.Tool.Terminal;
using Analytics.Actors.Workshop.Bench;

namespace Analytics.Actors.Tests.Workshop.Bench;

/// <summary>Guards the work of the main job and of the shipped OCPP pipeline. After a deliberate change, record the figures that the failure prints.</summary>
[Trait("Tier", "Gate")]
public sealed class FleetCostTests
{
    private static readonly Dictionary<string, double> Recorded = new()
    {
        ["main, window 24, allocated"] = 2_604,
        ["main, window 24, checkpointed"] = 228,
        ["main, window 168, allocated"] = 2_588,
        ["main, window 168, checkpointed"] = 1_408,
        ["model, commits"] = 1.48,
        ["model, checkpointed"] = 4.08,
        ["week, live, allocated"] = 27_786,
        ["week, live, checkpointed"] = 9_199,
        ["week, live, timers"] = 0.147,
        ["week, live, written to entity"] = 25_722,
        ["week, backlog, allocated"] = 15_524,
        ["week, backlog, checkpointed"] = 4_919,
        ["week, backlog, timers"] = 0.024,
    };

    [Fact]
    public async Task No_count_is_more_than_5_percent_above_its_recorded_figure()
    {
        // Optimized code allocates less, and other tests would share the pools. A process of its own, without tiers, always gives the same counts.
        var start = SelfLauncher.Of(typeof(BenchScenarios).Assembly, ["bench", "counts", "--cases", "main,model,week", "--json"]);
        start.Environment["DOTNET_TieredCompilation"] = "0";
        start.Environment["DOTNET_ReadyToRun"] = "0";
        using var bench = Process.Start(start)!;
        var (output, error) = (bench.StandardOutput.ReadToEndAsync(), bench.StandardError.ReadToEndAsync());
        await bench.WaitForExitAsync();
        bench.ExitCode.ShouldBe(0, await error);

        var counts = JsonNode.Parse(await output)!.AsArray().ToDictionary(figure => $"{figure!["variant"]}", figure => (double)figure!["value"]!);

        counts.Keys.ShouldBe(Recorded.Keys, ignoreOrder: true);
        counts.Where(count => count.Value > 1.05 * Recorded[count.Key]).ShouldBeEmpty();
        // An outdated figure would hide the next regression.
        counts.Where(count => count.Value < 0.9 * Recorded[count.Key]).ShouldBeEmpty();
    }
}
