using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Fetching;
using Analytics.Actors.Engine.Nodes;
using static Analytics.Actors.Simulation.PlantedBugs;

namespace Analytics.Actors.Simulation;

/// <summary>Planted bugs that lose state during a takeover, or reload a station with a different state than it had.</summary>
internal static class RecoveryBugs
{
    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
    [
        InRecovered("marks-not-restored", "events-once: a takeover restores the deduplication offsets",
            recovered => recovered with { DedupOffsets = [] }),
        InRecovered("positions-not-restored", "exactly-once-state: a takeover restores the positions",
            recovered => recovered with { Positions = [] }),
        InRecovered("outbox-not-restored", "exactly-once-output: the next owner resends unacknowledged outputs",
            recovered => recovered with { Outbox = [] }),
        InRecovered("global-data-not-restored", "exactly-once-state: a takeover restores the global data",
            recovered => recovered with { Entities = Change(recovered.Entities, EntityKind.Global, _ => null) }),
        InRecovered("batches-not-restored", "one-outcome: a takeover restores the open batches",
            recovered => recovered with { Entities = Change(recovered.Entities, EntityKind.Batch, _ => null) }),
        InRecovered("care-not-taken", "crash-isolation: after a crash, a call starts only after its attempt has committed",
            recovered => recovered with { ReleasedGracefully = true }),
        InLoad("timer-lost-on-recovery", "exactly-once-state: an interval timer survives a takeover",
            row => row.Kind == EntityKind.Station ? row.Edit(StationState.Parser, state => state.Intervals.Clear()) : row),
        InLoad("triggers-not-recovered", "one-outcome: a trigger runs again until its outcome is stored",
            row => row.Kind == EntityKind.Station ? row.Edit(StationState.Parser, state => state.Triggers.Clear()) : row),
        InLoad("captured-input-not-recovered", "exactly-once-state: a restored trigger keeps its captured input",
            row => row.Kind == EntityKind.Station
            ? row.Edit(StationState.Parser, state =>
            {
                foreach (var topic in state.Triggers.SelectMany(trigger => trigger.Topics)) topic.Superseded = false;
            })
            : row),
        InLoad("station-taken-as-new", "exactly-once-state: a passivated station is loaded with its windows",
            row => row.Kind == EntityKind.Window ? null : row),
        () => new("owed-calls-not-searched", "one-outcome: a new owner scans the stations for pending calls")
        {
            OnMessage = (_, message) => [message is PageLoaded page ? page with { Rows = [] } : message],
        },
        StaleLoad,
        () => new("tariff-of-the-restart", "exactly-once-state: a restored trigger sees the tariff of its trigger time")
        {
            OnMessage = (process, message) => [message is StationsLoaded loaded
                ? loaded with { Rows = Change(loaded.Rows, EntityKind.Station, row => row.Edit(StationState.Parser, state =>
                {
                    foreach (var topic in state.Triggers.SelectMany(trigger => trigger.Topics)) topic.AsOfMs = process.ClockMs;
                })) }
                : message],
        },
        InRecovered("announced-tariff-not-restored", "exactly-once-state: a takeover restores the announced tariffs", recovered => recovered with
        {
            Entities = Change(recovered.Entities, EntityKind.Global, row => row.Key != Workload.Tariffs ? row : row.Edit(WindowState.Parser, state =>
            {
                if (state.Entries.Entries.Count > 1) state.Entries.Entries.RemoveAt(state.Entries.Entries.Count - 1);
            })),
        }),
        () => new("reading-begins-too-late", "exactly-once-state: reading resumes at the stored position")
        {
            OnEffect = (_, effect) =>
                [ChangeReports(effect, report => report is ReaderStarted { From: > 0 } started ? started with { From = started.From + 1 } : report)],
        },
    ];

    private static Func<PlantedBug> InLoad(string name, string breaks, Func<EntityState, EntityState?> change) => () => new PlantedBug(name, breaks)
    {
        OnMessage = (_, message) =>
            [message is StationsLoaded loaded ? loaded with { Rows = loaded.Rows.Select(change).OfType<EntityState>().ToList() } : message],
    };

    // A passivated station is reloaded with the state from its first load.
    private static PlantedBug StaleLoad()
    {
        var first = new Dictionary<(string, ShardId, Epoch, EntityKind, string), EntityState>();
        return new PlantedBug("stale-load", "exactly-once-state: a passivated station is loaded with its latest state")
        {
            OnMessage = (process, message) =>
            {
                if (message is not StationsLoaded loaded) return [message];
                var rows = loaded.Rows.Select(row =>
                {
                    var key = (process.Name, loaded.Load.Shard, loaded.Load.Epoch, row.Kind, row.Key);
                    first.TryAdd(key, row);
                    return first[key];
                });
                return [loaded with { Rows = rows.ToList() }];
            },
        };
    }
}
