using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Simulation;

/// <summary>Planted bugs that break the dependency order in which modules are called for a record.</summary>
internal static class DependencyBugs
{
    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
    [
        InModule("dependent-not-waiting", "one-outcome: a module is called after its dependencies", Workload.Third,
            module => module with { NotAwaited = [Workload.SecondOutput] }),
        InModule("dependent-not-called", "one-outcome: a module's result triggers the modules that depend on it", Workload.Second,
            module => module with { TriggerTopics = [Workload.Orders] }),
        InModule("dependent-alone", "one-outcome: the results of a dependent module go to the record's batch", Workload.Second,
            module => module with { Batch = module.Batch with { Kind = BatchKind.None } }),
        PlantedBugs.InRows("awaited-forgotten", "one-outcome: a call still waits for its dependencies after a takeover", EntityKind.Station, row =>
            row.Edit(StationState.Parser, station =>
            {
                foreach (var trigger in station.Triggers) trigger.Awaits.Clear();
            })),
        PlantedBugs.InRows("output-not-kept", "exactly-once-state: a station stores the results that its dependent modules read", EntityKind.Window, row =>
            row.Key.EndsWith(Workload.FirstOutput, StringComparison.Ordinal) ? null : row),
    ];

    private static Func<PlantedBug> InModule(string name, string breaks, string module, Func<ModuleConfiguration, ModuleConfiguration> change) =>
        () => new PlantedBug(name, breaks)
    {
        OnSettings = settings => settings with
        {
            Pipeline = settings.Pipeline with { Modules = settings.Pipeline.Modules.ToDictionary(known => known.Key,
                known => known.Key == module ? change(known.Value) : known.Value, StringComparer.Ordinal) },
        },
    };
}
