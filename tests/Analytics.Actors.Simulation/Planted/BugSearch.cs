namespace Analytics.Actors.Simulation;

/// <summary>
/// Checks that the simulator finds planted bugs. No seed is recorded, because any change of the trace gives a seed another run. Instead, each
/// bug must show in so many seeds that a short search finds it from any first seed.
/// </summary>
internal static class BugSearch
{
    /// <summary>A search of this length misses a bug that shows in 3% of the seeds once in four million times.</summary>
    public const int SeedsMax = 500;

    /// <summary>Searches for each bug until a seed shows it. Returns the exit code.</summary>
    public static int FindAll(IReadOnlyList<Func<PlantedBug>> bugs, int first, int seeds, int? nodes, TextWriter output)
    {
        List<int> needed = [];
        var next = -1;
        Parallel.For(0, Environment.ProcessorCount, _ =>
        {
            while (Interlocked.Increment(ref next) is var index && index < bugs.Count)
            {
                var bug = bugs[index]();
                var found = Enumerable.Range(first, seeds).Select(seed => Simulator.Run(seed, bugs[index](), nodes))
                    .FirstOrDefault(result => result.Verdict != Verdict.Right);
                var problem = found is null ? $"not found in {seeds} seeds. Set its FavorScenario or FavorFaults."
                    : Simulator.Run(found.Seed, bug.Fixed(), nodes) is { Verdict: not Verdict.Right } control
                        ? $"seed {found.Seed} also fails without the bug: {FirstLine(control)}"
                        : null;
                lock (needed)
                {
                    if (problem is null) needed.Add(found!.Seed - first + 1);
                    output.WriteLine(problem is null
                        ? $"{bug.Name} (breaks {bug.Breaks}): found by seed {found!.Seed}: {FirstLine(found)}"
                        : $"FAILED   {bug.Name} (breaks {bug.Breaks}): {problem}");
                }
            }
        });

        needed.Sort();
        var effort = needed.Count > 0 ? $"; seeds needed: median {needed[needed.Count / 2]}, most {needed[^1]}, total {needed.Sum()}" : "";
        output.WriteLine($"{needed.Count} of {bugs.Count} planted bugs found{effort}");
        return needed.Count == bugs.Count ? 0 : (int)Verdict.WrongData;
    }

    /// <summary>Prints in how many of the seeds each bug shows.</summary>
    public static int MeasureRates(IReadOnlyList<Func<PlantedBug>> bugs, int first, int seeds, int? nodes, TextWriter output)
    {
        foreach (var make in bugs)
        {
            var count = ParallelEnumerable.Range(first, seeds).Count(seed => Simulator.Run(seed, make(), nodes).Verdict != Verdict.Right);
            output.WriteLine($"{make().Name} shows in {count} of {seeds} seeds");
        }

        return 0;
    }

    private static string FirstLine(SimulationResult result) =>
        result.Findings[0].Text.Split('\n')[0] is var line && line.Length > 200 ? line[..200] + " ..." : line;
}
