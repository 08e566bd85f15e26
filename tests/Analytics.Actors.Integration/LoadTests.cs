using Analytics.Actors.Integration.Support;
using Xunit.Abstractions;

namespace Analytics.Actors.Integration;

/// <summary>Checks that a node's memory falls to the same level each time the records stop.</summary>
[Trait(Suite.Trait, Suite.Timing)]
public class LoadTests(ITestOutputHelper output)
{
    // Until the second pause, the windows fill and the JIT compiler works. After it, a healthy run grows by about 10 MB per pause, and less later.
    // A leak of 1 MB per second adds more than 40 MB.
    private const double GrowthMax = 35;

    // The node compacts only a heap of up to 128 MB, which twice as many stations can exceed.
    private const int Stations = 500;

    [Fact]
    public async Task Five_thousand_records_per_second_leak_no_memory()
    {
        var result = await LoadRun.RunAsync(program: null, Stations, pauses: 3);

        output.WriteLine($"{result.BestRate:0} records/s; memory: at most {result.Peak:0} MB, at rest {string.Join(", ", result.AtRest.Select(Whole))} MB");
        result.AtRest[2].ShouldBeLessThan(result.AtRest[1] + GrowthMax);

        static int Whole(double megabytes) => (int)megabytes;
    }
}
