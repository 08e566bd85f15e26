using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Windows.Samples;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Google.Protobuf;
using static Analytics.Actors.Simulation.PlantedBugs;

namespace Analytics.Actors.Simulation;

/// <summary>Planted bugs that break the invariants of sampled grids, lookups and OCPP chargers. They run with the telemetry workload.</summary>
internal static class TelemetryBugs
{
    private const string Lateness = "\"lateness\": \"5min\"";

    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
        [.. Bugs.Select(make => (Func<PlantedBug>)(() => make() with { Workload = WorkloadKind.Telemetry }))];

    private static IEnumerable<Func<PlantedBug>> Bugs =>
    [
        InPipeline("late-samples-rejected", "grid-from-samples: the order of samples does not matter", Lateness, "\"lateness\": \"1s\""),
        InPipeline("repeated-samples-counted", "grid-from-samples: repeats do not matter", Lateness, Lateness + ", \"id\": \"copy\""),
        InPipeline("counter-growth-discarded", "grid-from-samples: the increases of a counter add up to its growth",
            "\"kind\": \"counter\"", "\"kind\": \"counter\", \"max\": 200"),
        InPipeline("open-period-in-input", "grid-from-samples: an input holds closed periods only",
            Lateness, Lateness + ", \"openPeriod\": true"),
        InPipeline("call-per-sample", "one-outcome: a module is called once when periods close",
            Lateness, Lateness + ", \"triggers\": true"),
        InWindows("closed-period-not-stored", "exactly-once-state: a closed period stays closed after a takeover",
            state => state.Sampled?.ClosedUntilMs -= TelemetryPipeline.PeriodMs),
        InRows("journal-row-not-stored", "grid-from-samples: the journal rows hold every sample since the snapshot", EntityKind.Window,
            row => row.Key.EndsWith("#1", StringComparison.Ordinal) ? null : row),
        () => new("journal-row-not-loaded", "grid-from-samples: a station is restored from all journal rows")
        {
            OnMessage = (_, message) => [message is StationsLoaded loaded
                ? loaded with { Rows = [.. loaded.Rows.Where(row => !row.Key.EndsWith("#2", StringComparison.Ordinal))] } : message],
        },
        SnapshotPerCheckpoint,
        InWindows("held-items-not-stored", "one-station-per-item: a held item survives a takeover", state => state.Lookup?.Held.Clear()),
        InWindows("routes-not-stored", "one-station-per-item: energy is conserved when a device moves",
            state => state.Lookup?.Routes.Clear()),
        InWindows("transactions-not-stored", "ocpp-views-agree: a transaction keeps its connector after a takeover",
            state => state.Charger?.Transactions.Clear()),
        InSegments("start-not-stored", "ocpp-views-agree: a message belongs to the running transaction of its gun",
            segment => segment.StartMs = long.MaxValue),
        InSegments("readings-not-stored", "ocpp-views-agree: a register is checked against the readings around it", segment =>
        {
            foreach (var point in segment.Points.Where(point => point.Kind == PointKind.Reading)) point.ClearKwh();
        }),
        InSegments("reported-session-not-stored", "ocpp-views-agree: the sessions and the grid have the same energy",
            segment => segment.ReportedUntilMs = 0),
        InWindows("clock-offset-not-stored", "ocpp-views-agree: a queued message gets the offset of its charger's clock",
            state => state.Charger?.ClockOffsetMs = 0),
        InSegments("waiting-warning-lost", "ocpp-views-agree: an ignored reading raises a warning", segment =>
        {
            foreach (var point in segment.Points) point.Warned = uint.MaxValue;
        }),
        InForwarded("forwarded-item-doubled", "one-station-per-item: an item reaches its station once", record => [record, record]),
        InForwarded("handover-lost", "one-station-per-item: the new station continues from the last reading at the old station",
            record => record.Events[0].Items[0].ToStringUtf8().Contains("\"begin\"", StringComparison.Ordinal) ? [] : [record]),
        InForwarded("call-per-window", "one-outcome: a record calls a module once, however many windows it changes", OnePerItem),
    ];

    private static Func<PlantedBug> InPipeline(string name, string breaks, string piece, string replacement) => () => new PlantedBug(name, breaks)
    {
        OnSettings = settings => settings with
        {
            Pipeline = TelemetryPipeline.Of(settings.ConfigurationVersion, settings.IsKeyed(TelemetryPipeline.Telemetry), piece, replacement),
        },
    };

    // Only the first row of a window is a WindowState.
    private static Func<PlantedBug> InWindows(string name, string breaks, Action<WindowState> change) =>
        InRows(name, breaks, EntityKind.Window, row => row.Key[^2] == '#' ? row : row.Edit(WindowState.Parser, change));

    private static Func<PlantedBug> InSegments(string name, string breaks, Action<GunSegmentState> change) =>
        InWindows(name, breaks, state => state.Charger?.Segments.ToList().ForEach(change));

    private static Func<PlantedBug> InForwarded(string name, string breaks, Func<RecordEvents, IEnumerable<RecordEvents>> change) => () => new(name, breaks)
    {
        OnMessage = (_, message) =>
        {
            if (message is not MessageArrived arrived) return [message];
            var changed = arrived.Message.Clone();
            foreach (var entry in changed.Entries.Where(entry => entry.Channel.StartsWith(MessageChannel.Events, StringComparison.Ordinal)))
            {
                var records = EventsEnvelope.Parser.ParseFrom(entry.Value).Records.SelectMany(record => record.FromDevice ? change(record) : [record]);
                entry.Value = new EventsEnvelope { Records = { records } }.ToByteString();
            }

            return [new MessageArrived(changed)];
        },
    };

    private static IEnumerable<RecordEvents> OnePerItem(RecordEvents record) => record.Events[0].Items.Select((item, index) =>
    {
        var (single, stationEvent) = (record.Clone(), record.Events[0]);
        single.Events[0] = new RecordEvent { Station = stationEvent.Station, Index = stationEvent.Index
            + index, Items = { item }, ItemTopics = { stationEvent.ItemTopics[index] } };
        return single;
    });

    // Every change of a grid's first row also writes the unchanged snapshot.
    private static PlantedBug SnapshotPerCheckpoint()
    {
        var suffix = $"#{SampleWindow.ExtraRowCount}";
        var snapshots = new Dictionary<string, EntityState>();
        return InCheckpoint("snapshot-per-checkpoint", "bounded-resources: a new sample does not rewrite the snapshot of its grid", checkpoint =>
        {
            foreach (var row in checkpoint.Entities.Where(row => row.Key.EndsWith(suffix, StringComparison.Ordinal))) snapshots[row.Key] = row;
            var again = checkpoint.Entities.Select(row => snapshots.GetValueOrDefault(row.Key + suffix)).OfType<EntityState>();
            return checkpoint with { Entities = [.. checkpoint.Entities.Union(again)] };
        })();
    }
}
