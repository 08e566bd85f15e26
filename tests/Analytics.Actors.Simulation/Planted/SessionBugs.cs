using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using static Analytics.Actors.Simulation.PlantedBugs;

namespace Analytics.Actors.Simulation;

/// <summary>Planted bugs that break the rules for a series of sessions. They run with the session workload.</summary>
internal static class SessionBugs
{
    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
        [.. Bugs.Select(make => (Func<PlantedBug>)(() => make() with { Workload = WorkloadKind.Sessions }))];

    private static IEnumerable<Func<PlantedBug>> Bugs =>
    [
        InPipeline("idle-period-not-measured", "session-energy: an idle period is a measured 0",
            "\"fill\": \"zero\"", "\"fill\": \"missing\""),
        InPipeline("label-final-too-early", "session-energy: a label is final only after lateness", "\"16s\"", "\"8s\""),
        InPipeline("silent-station-not-called", "session-energy: the clock closes idle periods too", "\"clock\"", "\"period\""),
        InPipeline("clock-does-not-stop", "session-energy: the clock closes idle periods only until the ttl", "\"2min\"", "\"135s\""),
        InRows("first-session-not-stored", "session-energy: an idle period is a measured 0, even after a takeover", EntityKind.Window,
            row => row.Key.EndsWith("SESSIONS", StringComparison.Ordinal) ? row.Edit(WindowState.Parser, state => state.Sampled?.OldestMs = 0) : row),
    ];

    private static Func<PlantedBug> InPipeline(string name, string breaks, string piece, string replacement) => () => new PlantedBug(name, breaks)
    {
        OnSettings = settings => settings with { Pipeline = SessionSimulator.PipelineWith(piece, replacement) },
    };
}
