using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using static Analytics.Actors.Simulation.PlantedBugs;

namespace Analytics.Actors.Simulation;

/// <summary>Planted bugs that only delay results. They run with the liveness workload.</summary>
internal static class LivenessBugs
{
    private const string KeepsIdleTime = "timely-results: a takeover does not restart an idle timer";

    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
        [.. Bugs.Select(make => (Func<PlantedBug>)(() => make() with { Workload = WorkloadKind.Liveness }))];

    private static IEnumerable<Func<PlantedBug>> Bugs =>
    [
        WaitsForUnreadOutput("window-waits-for-unread-output", LivenessWorkload.MeterOutput),
        WaitsForUnreadOutput("grid-waits-for-unread-output", LivenessWorkload.LevelOutput),
        () => new("backlog-keeps-its-turn", "timely-results: a backlog does not starve other topics")
        {
            OnExecutorLimits = limits => limits with { TurnShare = double.PositiveInfinity },
        },
        () => new("idle-module-counts-as-busy", "timely-results: a backlog waits only for calls that are running")
        {
            OnSettings = settings => settings with { BusyCallsOf = _ => 0 },
        },
        OnLoad("window-idle-time-discarded", (state, nowMs) => state.Spans?.ArrivedMs = nowMs),
        OnLoad("grid-idle-time-discarded", (state, nowMs) => state.Sampled?.ArrivedMs = nowMs),
    ];

    // The shards expect a position in the output topic, but no host opens it.
    private static Func<PlantedBug> WaitsForUnreadOutput(string name, string output) => () =>
        new(name, "timely-results: an idle timer waits only for topics that the shard reads")
        {
            OnSettings = settings => settings with
            {
                Pipeline = settings.Pipeline with
                {
                    Topics = settings.Pipeline.Topics.ToDictionary(
                        topic => topic.Key, topic => topic.Key == output ? topic.Value with { External = true } : topic.Value),
                },
            },
        };

    // Changes the windows that a new owner loads.
    private static Func<PlantedBug> OnLoad(string name, Action<WindowState, long> change) => () => new(name, KeepsIdleTime)
    {
        OnMessage = (process, message) =>
        [
            message is StationsLoaded { Load.Epoch.Value: > 1 } loaded
                ? loaded with { Rows = Change(loaded.Rows, EntityKind.Window, row => Edit(row, state => change(state, process.ClockMs))) }
                : message,
        ],
    };

    // The further rows of a sampled grid have another format.
    private static EntityState Edit(EntityState row, Action<WindowState> change) =>
        row.Key.Contains('#', StringComparison.Ordinal) ? row : row.Edit(WindowState.Parser, change);
}
