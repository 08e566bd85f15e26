using Analytics.Actors.Workshop.Bench;
using Analytics.Actors.Workshop.Bench.InProcess;

namespace Analytics.Actors.Tests.Workshop.Bench;

/// <summary>Runs the benchmarks that need no Kafka at a small scale. Each benchmark fails by itself if a record was not applied.</summary>
[Collection(IsolatedTests.Name), Trait(IsolatedTests.Trait, IsolatedTests.Name)]
[Trait("Tier", "Gate")]
public sealed class InProcessScenarioTests
{
    public static TheoryData<string, int> Scenarios => new()
    {
        { "decode", 2 }, { "grid", 1 }, { "inputs", 7 }, { "memory", 1 }, { "recovery", 1 }, { "allocations", 2 },
    };

    [Theory]
    [MemberData(nameof(Scenarios))]
    public async Task A_small_run_reports_the_expected_figures(string name, int figures)
    {
        var scenario = InProcessScenario.All.Single(scenario => scenario.Name == name);
        var options = new BenchOptions { Runs = 1, Records = 1_000, Stations = name switch { "recovery" => 1_000, "memory" => 500, _ => 20 } };

        var found = await scenario.RunAsync(options, new Silent(), CancellationToken.None);

        found.Count.ShouldBe(figures);
        found.ShouldAllBe(figure => figure.Scenario == name && figure.Value > 0 && figure.Runs == 1);
        found.ShouldAllBe(figure => figure.Limit == null || figure.Ratio == figure.Value / figure.Limit);
        found.Select(figure => figure.Variant).ShouldBeUnique();
    }

    private sealed class Silent : IBenchProgress
    {
        public void Report(string line) { }
    }
}
