using System.Text.RegularExpressions;
using Analytics.Actors.Simulation;

namespace Analytics.Actors.Tests.Tidy;

/// <summary>Keeps the invariants in docs/architecture.md and docs/internals and the planted bugs of the simulator consistent.</summary>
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
        // The host binds the values of a plain class, outside the engine. InputBindingTests and StateProperties check it.
        "binding-loses-nothing",
        // The host answers questions, outside the engine. QuestionQueueTests and ClientFailoverTests check it.
        "answers-are-current",
        // The simulator sets clocks back, but no checker measures the resulting delay of a timer.
        "clock-setback",
    ];

    [Fact]
    public void Every_planted_bug_names_an_invariant()
    {
        var invariants = ReadInvariants();
        Bugs().Where(bug => !invariants.Contains(bug.Invariant)).Select(bug => bug.Name)
            .ShouldBeEmpty("Start the description of each bug with the name of an invariant in docs/architecture.md or docs/internals, and a colon.");
    }

    [Fact]
    public void Every_invariant_that_the_simulator_can_check_has_a_planted_bug() =>
        ReadInvariants().Except(Bugs().Select(bug => bug.Invariant))
            .ShouldBe(WithoutPlantedBug, ignoreOrder: true, $"Plant a bug for each new invariant, or update {nameof(WithoutPlantedBug)}.");

    private static IEnumerable<PlantedBug> Bugs() => PlantedBugs.All.Select(make => make());

    private static List<string> ReadInvariants()
    {
        List<string> names = [];
        var isInvariant = false;
        var pages = Repository.Files("docs/internals", "*.md").Append(Path.Combine(Repository.Root, "docs", "architecture.md"));
        foreach (var line in pages.SelectMany(File.ReadLines))
        {
            if (line.StartsWith('#')) isInvariant = line.TrimStart('#') == " Invariants";
            if (isInvariant && line.StartsWith("- ", StringComparison.Ordinal))
                names.Add(NamedItem().Match(line) is { Success: true } match ? match.Groups["name"].Value : line);
        }

        names.ShouldBeUnique();
        return names;
    }

    [GeneratedRegex("^- `(?<name>[a-z-]+)`: ")]
    private static partial Regex NamedItem();
}
