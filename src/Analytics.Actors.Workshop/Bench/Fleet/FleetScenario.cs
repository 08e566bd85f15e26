namespace Analytics.Actors.Workshop.Bench.Fleet;

/// <summary>Measures what a fleet of chargers costs with the shipped OCPP pipeline, its modules and its result history.</summary>
internal sealed class FleetScenario : IBenchScenario
{
    public string Name => "fleet";

    public string Description => "CPU time, memory, WAL and latency of the shipped OCPP pipeline with its modules.";

    public IEnumerable<string> CaseNames => FleetCase.All.Select(one => one.Name);

    public async Task<IReadOnlyList<BenchFigure>> RunAsync(BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        if (options.BootstrapServers is null || options.PostgreSqlUrl is null || !OperatingSystem.IsLinux())
        {
            progress.Report("Skipped. This scenario needs Linux, --bootstrap HOST:PORT, and --postgres URL with a server that nothing else writes to.");
            return [];
        }

        List<BenchFigure> figures = [];
        foreach (var fleet in FleetCase.Select(options))
        {
            // The figures so far must not be lost if this case fails.
            if (figures.Count > 0) progress.Report($"results so far:\n{BenchCommand.Table(figures)}");
            List<FleetResult> results = [];
            while (results.Count < (options.GivenRuns ?? 1))
                results.Add(await new FleetRun(fleet, options, progress).RunAsync(cancellation).ConfigureAwait(false));

            var hasGoals = fleet is { Chargers: FleetCase.GoalChargers, WarmHours: 0 };
            figures.AddRange(results[0].Figures.Select((figure, index) => Medians.Figure(
                Name, $"{fleet.Label}: {figure.Name}", results.ConvertAll(result => result.Figures[index].Value), figure.Unit,
                hasGoals && figure.Goal is { } bound ? BenchGoal.AtMost(bound) : null)));
        }

        return figures;
    }
}
