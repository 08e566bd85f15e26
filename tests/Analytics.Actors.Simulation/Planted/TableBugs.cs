using Analytics.Actors.Engine.Checkpoints;
using static Analytics.Actors.Simulation.PlantedBugs;

namespace Analytics.Actors.Simulation;

/// <summary>Planted bugs that let a window differ from its table. They run with the tables workload.</summary>
internal static class TableBugs
{
    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
        [.. Bugs.Select(make => (Func<PlantedBug>)(() => make() with { Workload = WorkloadKind.Tables }))];

    private static IEnumerable<Func<PlantedBug>> Bugs =>
    [
        WithoutRows("row-keys-not-stored", "table-follows-source: the actor of a key knows the station of its row after a takeover", "#keys"),
        WithoutRows("table-rows-not-stored", "table-follows-source: a station knows the keys of its rows after a takeover", "#rows"),
        InRows("truncation-not-stored", "table-follows-source: a truncation reaches the stations that are loaded later", EntityKind.Global, _ => null)
            .Favoring(faults => faults with { CrashAtEffect = 0.01 }, scenario => scenario with { Entities = 1, Records = 40 }),
    ];

    private static Func<PlantedBug> WithoutRows(string name, string breaks, string suffix) =>
        InRows(name, breaks, EntityKind.Window, row => row.Key.EndsWith(suffix, StringComparison.Ordinal) ? null : row)
            .Favoring(scenario: scenario => scenario with { Entities = 1 });
}
