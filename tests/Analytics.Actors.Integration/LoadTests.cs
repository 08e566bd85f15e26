using Analytics.Actors.Integration.Support;
using Xunit.Abstractions;

namespace Analytics.Actors.Integration;

/// <summary>Checks that a node's memory falls to the same level each time the records stop.</summary>
[Trait(Suite.Trait, Suite.Timing)]
public class LoadTests(ITestOutputHelper output)
{
    // Five healthy runs grew by -11 to 17 MB. A run that leaked 1 MB per second grew by 60 MB.
    private const double GrowthMax = 35;

    [Fact]
    public async Task A_thousand_stations_at_five_thousand_records_per_second_leak_no_memory()
    {
        var result = await LoadRun.RunAsync(program: null);

        output.WriteLine($"{result.BestRate:0} records/s; memory: at most {result.Peak:0} MB, at rest {result.AtRest[0]:0} and {result.AtRest[1]:0} MB");
        result.AtRest[1].ShouldBeLessThan(result.AtRest[0] + GrowthMax);
    }
}
