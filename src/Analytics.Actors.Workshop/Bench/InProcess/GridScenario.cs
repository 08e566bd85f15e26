using Analytics.Actors.Tool.Demo.Fleet;
using Analytics.Actors.Workshop.Bench.Workloads;

namespace Analytics.Actors.Workshop.Bench.InProcess;

/// <summary>Measures decoding hourly pushes of 168 hours and 8 guns and storing them in the windows of their stations.</summary>
internal sealed class GridScenario : InProcessScenario
{
    public override string Name => "grid";

    public override string Description =>
        "Decoding and storing hourly pushes of 69.7 KB, compared with only parsing their tokens and numbers.";

    protected override IReadOnlyList<BenchFigure> Run(BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        var stations = options.Stations ?? 100;
        var pushes = options.Records ?? 2_000;
        var workload = new GridWorkload(stations);
        // Two hours of pushes, which follow the calendar and the parameters.
        var ring = new RecordRing(workload, 1 + stations, 2 * stations, 16, perRun: 10);
        progress.Report($"{stations} stations, {pushes} pushes per run, {ring.Bytes / (double)ring.Count:0} bytes each");
        var clock = new SteppedClock(ring.LastMs + 3_600_000, recordsPerMs: 1);
        var core = new CoreDriver(GridOnly(workload), clock.NowMs, new CoreDriverOptions());
        var values = ring.Values.ToList();
        var megabytes = ring.Bytes / 1e6 / ring.Count;
        var figure = Measurements.Compare(
            Name, "push decoded and stored", "MB/s", options.Runs,
            () => megabytes * Measurements.Rate(() => ring.Read(core, pushes, clock)),
            () => megabytes * Measurements.Rate(() => ReadNumbers(values)),
            BenchGoal.AtLeast(300), cancellation);
        if (core.Applied != clock.Count)
            throw new BenchFailedException($"{clock.Count} pushes were read, but {core.Applied} were applied.");
        return [figure];
    }

    private static int ReadNumbers(List<ReadOnlyMemory<byte>> values)
    {
        var sum = 0.0;
        foreach (var value in values) sum += PlainDecode.Numbers(value.Span);
        if (sum <= 0) throw new BenchFailedException("The decoded pushes contain no power values.");
        return values.Count;
    }

    /// <summary>Returns a pipeline with only the pushes and no module, so that no input is shaped.</summary>
    internal static Core.Pipeline.PipelineConfiguration GridOnly(GridWorkload workload)
    {
        var all = workload.Configuration(keyed: true);
        return all with
        {
            Topics = all.Topics.Where(topic => topic.Key == ScheduleTopics.RealtimeData).ToDictionary(),
            Modules = new Dictionary<string, Core.Pipeline.ModuleConfiguration>(),
        };
    }
}
