using Analytics.Actors.Integration.Support;
using Xunit.Abstractions;

namespace Analytics.Actors.Integration.Performance;

/// <summary>Measures the rate and the memory of a node in a <see cref="LoadRun"/>.</summary>
[Trait(Suite.Trait, Suite.Performance)]
public class LoadBenchmark(ITestOutputHelper output)
{
    [Fact]
    public Task A_thousand_stations_at_five_thousand_records_per_second() => Comparison.RunAsync(output, async build =>
    {
        var result = await LoadRun.RunAsync(build.Program, stations: 1_000, pauses: 2);
        return
        [
            new Figure("load: best ten seconds, records/s", result.BestRate, "> 4,900"),
            new Figure("load: peak memory, MB", result.Peak, "< 370"),
            new Figure("load: memory at rest, MB", result.AtRest[1], "< 260"),
        ];
    });
}
