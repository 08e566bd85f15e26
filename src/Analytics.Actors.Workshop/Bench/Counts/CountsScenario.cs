using Analytics.Actors.Workshop.Bench.InProcess;

namespace Analytics.Actors.Workshop.Bench.Counts;

/// <summary>
/// Counts the work of the main job and of the shipped OCPP pipeline on virtual time. The counts do not depend on the machine or its load, so they can show a
/// small change.
/// </summary>
internal sealed class CountsScenario : InProcessScenario
{
    private const int Hour = 3_600, MeasuredSeconds = 6 * Hour, MeasuredValues = 100;
    private const string MainCase = "main", ModelCase = "model";

    private static readonly int[] Windows = [24, 168];
    private static readonly (string Name, int Days)[] Ages = [("week", 7), ("quarter", 90)];

    public override string Name => "counts";

    public override string Description => "Commits, and bytes allocated and checkpointed, of the main job and of the OCPP pipeline, on virtual time.";

    public override IEnumerable<string> CaseNames => [MainCase, ModelCase, .. Ages.Select(age => age.Name)];

    protected override IReadOnlyList<BenchFigure> Run(BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        List<BenchFigure> figures = [];
        foreach (var window in options.Selects(MainCase) ? Windows : [])
        {
            progress.Report($"{Name}: {MainCase}, window {window}");
            var lists = new CountedLists(options.Stations ?? 1_000, window);
            lists.Run(window);
            var (allocated, checkpointed) = lists.Run(MeasuredValues);
            Add($"{MainCase}, window {window}, allocated", allocated, "bytes/event");
            Add($"{MainCase}, window {window}, checkpointed", checkpointed, "bytes/event");
        }

        if (options.Selects(ModelCase))
        {
            var (commits, rows) = CountedModel.Run();
            Add($"{ModelCase}, commits", commits, "commits/batch");
            Add($"{ModelCase}, checkpointed", rows, "rows/event");
        }

        foreach (var (age, days) in Ages.Where(age => options.Selects(age.Name)))
        {
            progress.Report($"{Name}: {age}");
            var fleet = new CountedFleet(options.Stations ?? 24);
            for (var hour = 0; hour < 24 * days; hour++)
            {
                cancellation.ThrowIfCancellationRequested();
                fleet.CatchUp(Hour);
            }

            // The first live hours give each row a patch of a typical size.
            fleet.RunLive(MeasuredSeconds / 2);
            var live = fleet.RunLive(MeasuredSeconds);
            AddPerFrame($"{age}, live", live);
            Add($"{age}, live, written to entity", live.WrittenBytes / (fleet.Chargers * (MeasuredSeconds / (double)Hour)), "bytes/charger-hour");
            AddPerFrame($"{age}, backlog", fleet.CatchUp(MeasuredSeconds));
        }

        return figures;

        void AddPerFrame(string phase, WorkCounts counts)
        {
            Add($"{phase}, allocated", counts.AllocatedBytes / (double)counts.Frames, "bytes/frame");
            Add($"{phase}, checkpointed", counts.CheckpointedBytes / (double)counts.Frames, "bytes/frame");
            Add($"{phase}, timers", counts.TimerChecks / (double)counts.Frames, "checks/frame");
        }

        void Add(string variant, double value, string unit) => figures.Add(new BenchFigure(Name, variant, value, unit, null, null, 1));
    }
}
