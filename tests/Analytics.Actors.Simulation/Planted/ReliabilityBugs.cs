using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using static Analytics.Actors.Simulation.PlantedBugs;

namespace Analytics.Actors.Simulation;

/// <summary>Planted bugs that break the invariants of the views availability and attempts. They run with the reliability workload.</summary>
internal static class ReliabilityBugs
{
    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
        [.. Bugs.Select(make => (Func<PlantedBug>)(() => make() with { Workload = WorkloadKind.Reliability }))];

    private static IEnumerable<Func<PlantedBug>> Bugs =>
    [
        () => new("offline-timer-ignores-lag", "one-gun-state: a timer waits until the shard has read all partitions")
        {
            OnSettings = settings => settings with { ReportsLogEnds = false },
        },
        InRows("source-activity-not-stored", "one-gun-state: a silent source makes no charger offline, even after a takeover",
            EntityKind.Global, _ => null),
        InRows("witnesses-not-stored", "one-gun-state: the heartbeats of other chargers show that a source is silent", EntityKind.Global,
            row => row.Edit(SourceActivityState.Parser, state =>
            {
                foreach (var partition in state.Partitions) partition.Witnesses.Clear();
            })),
        InChargers("last-contact-not-stored", "one-gun-state: a takeover makes no charger offline", state => state.LastMs = state.FirstMs),
        InChargers("statuses-not-stored", "one-gun-state: a gun returns to its status after a silence",
            state => Remove(state, ChargerEventKind.Status)),
        InChargers("closed-silence-not-stored", "one-gun-state: a transaction that was queued offline counts as occupied time",
            state => state.Silences.Clear()),
        InChargers("transaction-not-stored", "one-gun-state: a charging attempt counts once",
            state => Remove(state, ChargerEventKind.Transaction)),
        InChargers("unjudged-silence-dropped", "lag-independence: a silence is kept until it has been judged", state =>
        {
            foreach (var silence in state.Silences.Where(silence => silence.DueMs > 0 && silence.UntilMs > 0).ToList()) state.Silences.Remove(silence);
        }),
        InChargers("heartbeat-interval-not-stored", "lag-independence: a takeover does not change the limit for a silence",
            state => state.Heartbeat = new Cadence()).Favoring(scenario: ReloadsChargers),
        InChargers("queued-energy-not-stored", "lag-independence: a late judgment keeps the time in which a gun delivered energy",
            RemoveQueuedEnergy).Favoring(scenario: ReloadsChargers),
        InRows("placement-not-stored", "one-gun-station: a site loses its guns when the lookup is removed", EntityKind.Window,
            row => !row.Key.EndsWith("#ocpp", StringComparison.Ordinal) ? row
                : row.Edit(WindowState.Parser, state => state.Charger.Placements.Clear())),
        () => new("silence-by-arrival-time", "one-gun-state: silence is measured in record timestamps")
        {
            OnSource = (process, record) => [record with { TimestampMs = process.ClockMs }],
        },
    ];

    private static Func<PlantedBug> InChargers(string name, string breaks, Action<ReliabilityState> change) => InRows(name, breaks, EntityKind.Window,
        row => !row.Key.EndsWith("#ocpp", StringComparison.Ordinal) ? row : row.Edit(WindowState.Parser, state => change(state.Charger.Reliability)));

    private static Scenario ReloadsChargers(Scenario scenario) => scenario with { IsOfflineBacklog = true, Entities = 1, CheckpointIdleMs = 100 };

    // A transaction shows the same time as its delivery, so both must go.
    private static void RemoveQueuedEnergy(ReliabilityState state)
    {
        Remove(state, ChargerEventKind.Delivery);
        foreach (var known in state.Events.Where(known => known.Kind == ChargerEventKind.Transaction))
        {
            if (state.Silences.Any(silence => silence.FromMs < known.TimeMs && known.TimeMs < silence.UntilMs)) known.ClearKwh();
        }
    }

    private static void Remove(ReliabilityState state, ChargerEventKind kind)
    {
        foreach (var known in state.Events.Where(known => known.Kind == kind).ToList()) state.Events.Remove(known);
    }
}
