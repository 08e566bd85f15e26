using System.Diagnostics;
using System.Globalization;

namespace Analytics.Actors.Simulation;

/// <summary>
/// The command line of the simulator. <c>--seeds N</c> runs seeds. <c>--torture</c> grows a cluster from 1 to 6 nodes and shrinks it again.
/// <c>--bugs</c> checks that the simulator finds the planted bugs, and <c>--rates</c> prints in how many seeds each bug shows.
/// An option such as <c>--telemetry</c> selects one <see cref="WorkloadKind"/>, or the planted bugs that use it.
/// Exit codes: 0 success, 2 bad arguments, 3 crash, 4 wrong data, 5 no progress.
/// </summary>
internal static class CommandLine
{
    private const string Workloads =
        "[--telemetry | --forecasts | --warm | --handlers | --liveness | --reliability | --sessions | --transactions | --backlog | --timestamps "
        + "| --outages | --models | --mirrors | --uploads | --billing | --control | --tables]";

    private const string Usage = $"--seeds N [--seed S] [--minutes M] [--nodes K] [--bug NAME] {Workloads} [--all] "
        + "| --torture [--seeds N] [--seed S] "
        + $"| (--bugs | --rates) [--bug NAME | --one-per-invariant] {Workloads} [--seeds N] [--seed S] [--nodes K]";

    // One seed in this many is run twice, and both runs must produce the same trace.
    private const int RepeatEvery = 50;

    // Each of the other workloads runs for one seed in this many, in addition to the standard workload.
    private static readonly int WorkloadEvery = Enum.GetValues<WorkloadKind>().Length - 1;

    public static int Run(string[] args)
    {
        try
        {
            var options = Options.Read(args);
            return options.SearchesBugs ? Search(options)
                : options.Tortures ? RebalanceTorture.RunAll(options.First, options.Seeds, Console.Out)
                : RunSeeds(options);
        }
        catch (FormatException wrong)
        {
            Console.Error.WriteLine($"{wrong.Message}; usage: {Usage}");
            return 2;
        }
    }

    private static int RunSeeds(Options options)
    {
        var begun = Stopwatch.StartNew();
        var limit = options.Minutes is { } minutes ? TimeSpan.FromMinutes(minutes) : TimeSpan.MaxValue;
        var last = options.Minutes is not null && !options.HasSeeds ? int.MaxValue : options.First + options.Seeds - 1;
        var next = options.First - 1;
        var total = new Totals();
        SimulationResult? worst = null;
        Parallel.For(0, Environment.ProcessorCount, _ =>
        {
            while (begun.Elapsed < limit && Interlocked.Increment(ref next) is var seed && seed <= last)
            {
                // After a failure only lower seeds matter, because the lowest failing seed is reported.
                if (Volatile.Read(ref worst) is { } known && known.Seed < seed) return;
                foreach (var makeBug in options.RunsOf(seed))
                {
                    var one = Stopwatch.StartNew();
                    var result = Simulator.Run(seed, makeBug(), options.Nodes);
                    var isSame = seed % RepeatEvery != 0 || Simulator.Run(seed, makeBug(), options.Nodes).TraceHash == result.TraceHash;
                    if (!isSame)
                        result = result with { Verdict = Verdict.WrongData,
                            Findings = [new Finding("a second run of the same seed has another trace"), .. result.Findings] };
                    lock (total)
                    {
                        total.Add(result, one.Elapsed);
                        if (result.Verdict != Verdict.Right && (worst is null || seed < worst.Seed)) worst = result;
                    }
                }
            }
        });

        if (worst is not null) return ReportFailure(worst, options);
        Console.WriteLine(total.Describe(options.First, begun.Elapsed));
        if (options is { HasSeeds: true, Seeds: 1 }) Console.WriteLine(Drawn(total.Last!));
        return 0;
    }

    private static int ReportFailure(SimulationResult failed, Options options)
    {
        Console.WriteLine($"seed {failed.Seed}: {failed.Verdict}");
        Console.WriteLine(Drawn(failed));
        foreach (var finding in failed.Findings.Take(10)) Console.WriteLine("  " + finding.Text);
        if (failed.Findings.Count > 10) Console.WriteLine($"  and {failed.Findings.Count - 10} more");
        var failing = options.MakeBug() with { Workload = failed.Workload };
        var again = Simulator.Run(failed.Seed, failing, options.Nodes, keepsHistory: true);
        if (again.TraceHash != failed.TraceHash) Console.WriteLine($"  a second run has another trace: {again.TraceHash:x16}");
        var concerns = failed.Findings.Count > 0 ? failed.Findings[0].Concerns : [];
        var lines = options.ShowsAll || concerns.Count == 0 ? again.History : again.History.Where(line => Concerns(line, concerns)).ToList();
        Console.WriteLine(
            $"history of {(concerns.Count > 0 && !options.ShowsAll ? string.Join(", ", concerns) : "everything")} (ms, {lines.Count} "
                + $"of {again.History.Count} lines{(options.ShowsAll ? "" : "; all of them: --all")}):");
        foreach (var line in options.ShowsAll ? lines : lines.TakeLast(200))
            Console.WriteLine("  " + (line.Length > 300 && !options.ShowsAll ? line[..300] + " ..." : line));
        Console.WriteLine(
            $"repeat: dotnet run -c Release --project tests/Analytics.Actors.Simulation -- --seeds 1 "
                + $"--seed {failed.Seed}{(options.Nodes is { } nodes ? $" --nodes {nodes}" : "")}{(options.Bug is { } bug ? $" --bug {bug}" : "")}"
                + (failed.Workload == WorkloadKind.Standard ? "" : $" --{failed.Workload.ToString().ToLowerInvariant()}"));
        return (int)failed.Verdict;
    }

    private static string Drawn(SimulationResult result) =>
        $"trace {result.TraceHash:x16}, {result.VirtualMs / 1000.0:0.0} virtual seconds; {Scenario.Describe(result.Scenario)}; "
            + $"faults: {Scenario.Describe(result.Faults)}";

    // A name must match as a whole word, so S1 does not match S11.
    private static bool Concerns(string line, IReadOnlyList<string> names) => names.Any(name =>
    {
        for (var at = line.IndexOf(name, StringComparison.Ordinal); at >= 0; at = line.IndexOf(name, at + 1, StringComparison.Ordinal))
        {
            var end = at + name.Length;
            if ((at == 0 || !char.IsLetterOrDigit(line[at - 1])) && (end == line.Length || !char.IsLetterOrDigit(line[end]))) return true;
        }

        return line.Contains(" healing", StringComparison.Ordinal) || line.Contains("backup", StringComparison.Ordinal);
    });

    private static int Search(Options options)
    {
        var bugs = PlantedBugs.All.Where(make => options.Workload is null || make().Workload == options.Workload)
            .Where(make => options.Bug is null || make().Name == options.Bug);
        if (options.IsOnePerInvariant) bugs = bugs.DistinctBy(make => make().Invariant);
        return options.MeasuresRates
            ? BugSearch.MeasureRates([.. bugs], options.First, options.Seeds, options.Nodes, Console.Out)
            : BugSearch.FindAll([.. bugs], options.First, options.HasSeeds ? options.Seeds : BugSearch.SeedsMax, options.Nodes, Console.Out);
    }

    private sealed class Totals
    {
        private readonly List<double> seconds = [];
        private readonly HashSet<int> seeds = [];
        private int telemetryRuns;
        private long events, forwarded, uploads, revisions, timedOut, passivated, commands, virtualMs;

        // The combined trace hash of all seeds. It stays the same if a code change does not affect behavior.
        private ulong trace;

        public SimulationResult? Last { get; private set; }

        public void Add(SimulationResult result, TimeSpan took)
        {
            Last = result;
            seeds.Add(result.Seed);
            if (result.Workload == WorkloadKind.Telemetry) telemetryRuns++;
            seconds.Add(took.TotalSeconds);
            events += result.Checkers.EventsApplied;
            forwarded += result.Checkers.EventsForwarded;
            uploads += result.Checkers.Uploads;
            revisions += result.Checkers.Revisions;
            timedOut += result.Checkers.BatchesTimedOut;
            passivated += result.Checkers.Passivated;
            commands += result.Checkers.StationCommands;
            virtualMs += result.VirtualMs;
            trace ^= result.TraceHash;
        }

        public string Describe(int first, TimeSpan elapsed) => string.Create(CultureInfo.InvariantCulture,
            $"{seeds.Count} seeds from {first}: right, {virtualMs / 3_600_000.0:0.0} virtual hours in {elapsed.TotalSeconds:0} s ({events} events "
                + $"applied, {forwarded} forwarded to another shard, {uploads} uploads, {revisions} of them revisions, {timedOut} batches by "
                + $"deadline, {passivated} stations passivated, {commands} station commands, "
                + $"{telemetryRuns} telemetry runs; a seed "
                + $"takes {seconds.Order().ElementAt(seconds.Count / 2):0.00} s in the median); trace {trace:x16}");
    }

    private sealed record Options
    {
        public int Seeds { get; private init; } = 200;
        public bool HasSeeds { get; private init; }
        public int First { get; private init; } = 1;
        public int? Nodes { get; private init; }
        public double? Minutes { get; private init; }
        public string? Bug { get; private init; }
        public bool SearchesBugs { get; private init; }
        public bool Tortures { get; private init; }
        public bool MeasuresRates { get; private init; }
        public bool IsOnePerInvariant { get; private init; }
        public bool ShowsAll { get; private init; }
        public WorkloadKind? Workload { get; private init; }

        public PlantedBug MakeBug() => Bug is null ? PlantedBug.None : PlantedBugs.Find(Bug)!();

        /// <summary>Returns the bug of each run of a seed. The bug also selects the workload.</summary>
        public IEnumerable<Func<PlantedBug>> RunsOf(int seed)
        {
            yield return Workload is { } selected ? () => MakeBug() with { Workload = selected } : MakeBug;
            var additional = (WorkloadKind)((seed % WorkloadEvery) + 1);
            if (Workload is null && Bug is null) yield return () => PlantedBug.None with { Workload = additional };
        }

        public static Options Read(string[] args)
        {
            var options = new Options();
            for (var at = 0; at < args.Length; at++)
            {
                var name = args[at];
                string? Value() => at + 1 < args.Length && !args[at + 1].StartsWith("--", StringComparison.Ordinal) ? args[++at] : null;
                int Number(int least) => int.TryParse(Value(), NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number >= least
                    ? number
                    : throw new FormatException($"{name} wants a number of at least {least}");
                options = name switch
                {
                    "--seeds" => options with { Seeds = Number(1), HasSeeds = true },
                    "--seed" => options with { First = Number(0) },
                    "--nodes" => options with { Nodes = Number(1) },
                    "--minutes" => options with { Minutes = Number(1) },
                    "--one-per-invariant" => options with { IsOnePerInvariant = true },
                    "--torture" => options with { Tortures = true },
                    "--telemetry" or "--forecasts" or "--warm" or "--handlers" or "--liveness" or "--reliability" or "--sessions"
                        or "--transactions" or "--backlog" or "--timestamps" or "--outages" or "--models" or "--mirrors" or "--uploads"
                        or "--billing" or "--control" or "--tables" =>
                        options with { Workload = Enum.Parse<WorkloadKind>(name[2..], ignoreCase: true) },
                    "--all" => options with { ShowsAll = true },
                    "--bug" => options with { Bug = Value() is { } bug && PlantedBugs.Find(bug) is not null
                        ? bug
                        : throw new FormatException($"--bug wants one of {string.Join(", ", PlantedBugs.All.Select(make => make().Name))}") },
                    "--bugs" or "--rates" => options with { SearchesBugs = true, MeasuresRates = name == "--rates" },
                    _ => throw new FormatException($"{name} is not an option"),
                };
            }

            return options;
        }
    }
}
