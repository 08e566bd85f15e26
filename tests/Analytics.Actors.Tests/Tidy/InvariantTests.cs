using System.Text.RegularExpressions;
using Analytics.Actors.Simulation;

namespace Analytics.Actors.Tests.Tidy;

/// <summary>Keeps the invariants in docs/architecture.md and the planted bugs of the simulator consistent.</summary>
public partial class InvariantTests
{
    private static readonly string[] WithoutPlantedBug =
    [
        // A single run cannot show a violation. SimulatorTests compares the traces of two runs.
        "determinism",
        // The simulator injects no exceptions into Core.
        "contained-exceptions",
        // A rehearsal only reads the store, and sends no message to Core. DeploymentOnKafkaTests checks it under traffic.
        "rehearsal-changes-nothing",
        // The simulator sets clocks back, but no checker measures the resulting delay of a timer.
        "clock-setback",
    ];

    [Fact]
    public void Every_planted_bug_names_an_invariant()
    {
        var invariants = ReadInvariants();
        Bugs().Where(bug => !invariants.Contains(bug.Invariant)).Select(bug => bug.Name)
            .ShouldBeEmpty("Start the description of each bug with the name of an invariant in docs/architecture.md and a colon.");
    }

    [Fact]
    public void Every_invariant_that_the_simulator_can_check_has_a_planted_bug() =>
        ReadInvariants().Except(Bugs().Select(bug => bug.Invariant))
            .ShouldBe(WithoutPlantedBug, ignoreOrder: true, $"Plant a bug for each new invariant, or update {nameof(WithoutPlantedBug)}.");

    private static IEnumerable<PlantedBug> Bugs() => PlantedBugs.All.Select(make => make());

    private static List<string> ReadInvariants() =>
    [
        .. File.ReadLines(Path.Combine(Repository.Root, "docs", "architecture.md"))
            .SkipWhile(line => line != "## Invariants").Skip(1).TakeWhile(line => !line.StartsWith('#'))
            .Where(line => line.StartsWith("- ", StringComparison.Ordinal))
            .Select(line => NamedItem().Match(line) is { Success: true } match ? match.Groups["name"].Value : line),
    ];

    [GeneratedRegex("^- `(?<name>[a-z-]+)`: ")]
    private static partial Regex NamedItem();
}
