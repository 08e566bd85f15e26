using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using static Analytics.Actors.Simulation.PlantedBugs;

namespace Analytics.Actors.Simulation;

/// <summary>Planted bugs that give an ordinary pipeline wrong results. They run with the billing workload.</summary>
internal static class BillingBugs
{
    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
        [.. Bugs.Select(make => (Func<PlantedBug>)(() => make() with { Workload = WorkloadKind.Billing }))];

    private static IEnumerable<Func<PlantedBug>> Bugs =>
    [
        InPipeline("previous-result-used", "consistent-inputs: a dependent has the result for its own record",
            "\"dependsOn\": [\"cost\"]", "\"dependsOn\": [{ \"module\": \"cost\", \"wait\": false }]"),
        InRows("trigger-data-not-stored", "consistent-inputs: a waiting call keeps the data of its trigger after a takeover", EntityKind.Station, row =>
            row.Edit(StationState.Parser, station =>
            {
                foreach (var trigger in station.Triggers.Where(trigger => trigger.IncompleteDueMs > 0)) trigger.Topics.Clear();
            })).Favoring(faults => faults with { CrashAtEffect = 0.004 }),
        InPipeline("first-reading-closes", "complete-periods: a period waits for every key that still reports",
            "\"lateness\": \"1min\"", "\"lateness\": \"1min\", \"triggers\": \"clock\""),
        () => new("batches-placed-by-hash", "ordered-uploads: one shard owns the batches of a source partition")
        {
            OnSettings = settings => settings with { Pipeline = settings.Pipeline.BeforeUpgrade() },
        },
        InRows("batch-order-not-stored", "ordered-uploads: a batch keeps its place after a takeover", EntityKind.Batch,
            row => row.Edit(BatchState.Parser, batch => batch.Batch?.Ordered = false)).Favoring(faults => faults with { CrashAtEffect = 0.004 }),
    ];

    private static Func<PlantedBug> InPipeline(string name, string breaks, string piece, string replacement) => () => new PlantedBug(name, breaks)
    {
        OnSettings = settings => settings with { Pipeline = BillingWorkload.With(piece, replacement) },
    };
}
