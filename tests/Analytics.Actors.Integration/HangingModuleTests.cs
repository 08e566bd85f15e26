using Analytics.Actors.Integration.Support;
using Xunit.Abstractions;

namespace Analytics.Actors.Integration;

/// <summary>A Python module whose calls never return must not affect other modules.</summary>
public class HangingModuleTests(ITestOutputHelper log)
{
    private const string BusyLoop = "while True: pass";
    private const string Sleep = "import time; time.sleep(3600)";

    /// <summary>A latency below this value is measurement noise.</summary>
    private static readonly TimeSpan Noise = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(180);

    [Theory]
    [InlineData(BusyLoop)]
    [InlineData(Sleep)]
    [Trait(Tier.Trait, Tier.Gate)]
    public async Task Other_modules_return_results_while_a_module_hangs(string hang)
    {
        await using var run = await StartAsync(hang);

        // More stations than the module has workers, so further calls queue behind the calls that hang.
        await Task.WhenAll(Enumerable.Range(0, 50).Select(station => run.Producer.SendAsync("HANGING", null, $$"""[{"stationId":"s{{station}}"}]""")));
        await Wait.UntilAsync(() => run.Workers("hanging").Running.Count > 0, Limit, () => "a call of the hanging module runs");

        for (var record = 0; record < 10; record++) (await run.AskAsync()).ShouldBe(1);
        run.Workers("hanging").Running.ShouldNotBeEmpty();
    }

    [Theory]
    [Trait(Suite.Trait, Suite.Timing)]
    [InlineData(BusyLoop)]
    [InlineData(Sleep)]
    public async Task A_hanging_module_does_not_raise_the_latency_of_other_modules(string hang)
    {
        await using var run = await StartAsync(hang);
        await run.FlowAsync(TimeSpan.FromSeconds(1), false);
        var free = await run.FlowAsync(TimeSpan.FromSeconds(5), false);

        var p99 = await run.FlowAsync(TimeSpan.FromSeconds(5), true);

        log.WriteLine($"p99 {free.TotalMilliseconds:0} ms alone, {p99.TotalMilliseconds:0} ms beside a module that hangs");
        run.Workers("hanging").Running.ShouldNotBeEmpty();
        p99.ShouldBeLessThanOrEqualTo(2 * free > Noise ? 2 * free : Noise);
    }

    private static Task<PythonRun> StartAsync(string hang) =>
        PythonRun.StartAsync("def f(station_id, module_input):\n    return {'n': 1}\n", $"def f(station_id, module_input):\n    {hang}\n");
}
