using System.Text;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Shards;

namespace Analytics.Actors.Simulation;

/// <summary>Planted bugs that lose, leak or misapply the private states of modules, or that falsify the provenance of uploads.</summary>
internal static class StateBugs
{
    private const string Provenance = "exactly-once-state: the versions and the record time of an upload survive a takeover";

    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
    [
        PlantedBugs.InRows("state-not-saved", "exactly-once-state: a module's state commits with its outcome",
            EntityKind.Window, row => IsState(row) ? null : row),
        () => new("state-not-loaded", "exactly-once-state: a station is loaded with the states of its modules")
        {
            OnEffect = (_, effect) =>
                [effect is LoadStations load ? load with { WindowKeys = [.. load.WindowKeys.Where(key => ModuleStateRows.ModuleOf(key) is null)] } : effect],
        },
        PlantedBugs.InCheckpoint("state-not-deleted", "exactly-once-state: an empty object and the command forget delete a module's state",
            checkpoint => checkpoint with { Entities = [.. checkpoint.Entities.Where(row => !IsState(row) || row.State is not null)] }),
        StateOfFailedAttempt,
        StaleStateForQueuedCall,
        () => new("state-in-upload", "exactly-once-state: a module's state never leaves its station")
        {
            OnMessage = (_, message) =>
            [
                message is CallReturned { Outcome: { Kind: CallOutcomeKind.Result, State.Length: > 2 } outcome } returned
                    && Encoding.UTF8.GetString(outcome.Json.Span).Contains(Workload.Watch + "_saw", StringComparison.Ordinal)
                    ? returned with { Outcome = outcome with { Json = (byte[])[.. outcome.Json.Span[..^1], (byte)',', .. outcome.State.Span[1..]] } }
                    : message,
            ],
        },
        InBatches("version-not-stored", batch => batch.Version = ""),
        InBatches("versions-merged", batch =>
        {
            foreach (var outcome in batch.Outcomes) outcome.ClearVersion();
        }),
        InBatches("pipeline-version-not-stored", batch => batch.ClearPipelineVersion()),
        InCalls("record-time-of-capture", call =>
        {
            foreach (var batch in call.Batches) batch.RecordMs = call.CapturedMs;
        }),
        InCalls("timer-time-not-stored", call => call.RecordMs = 0),
    ];

    private static bool IsState(EntityState row) => row.Kind == EntityKind.Window && ModuleStateRows.ModuleOf(row.Key) is not null;

    private static Func<PlantedBug> InBatches(string name, Action<BatchState> change) =>
        PlantedBugs.InRows(name, Provenance, EntityKind.Batch, row => row.Edit(BatchState.Parser, change));

    private static Func<PlantedBug> InCalls(string name, Action<TriggerState> change) =>
        PlantedBugs.InRows(name, Provenance, EntityKind.Station, row => row.Edit(StationState.Parser, station => station.Triggers.ToList().ForEach(change)));

    // The retry of a call receives the state that the failed attempt returned.
    private static PlantedBug StateOfFailedAttempt()
    {
        var left = new Dictionary<CallId, ReadOnlyMemory<byte>>();
        return new PlantedBug("state-of-failed-attempt", "exactly-once-state: a failed attempt leaves the module's state unchanged")
        {
            OnMessage = (_, message) =>
            {
                if (message is CallReturned { Outcome: { Kind: CallOutcomeKind.Error, State.Length: > 2 } outcome, Call: var id })
                    left[id with { Attempt = id.Attempt + 1 }] = outcome.State;
                return [message];
            },
            OnEffect = (_, effect) => [effect is BeginCall begin && left.Remove(begin.Call.Id, out var state) ? WithState(begin, state) : effect],
        };
    }

    // A call that was triggered while the previous one ran receives the state from the time of its trigger.
    private static PlantedBug StaleStateForQueuedCall()
    {
        var previous = new Dictionary<(string Station, string Module), ModuleCall>();
        CallId? returned = null;
        return new PlantedBug("stale-state-for-queued-call", "exactly-once-state: a call receives the state that the previous call returned")
        {
            OnMessage = (_, message) =>
            {
                returned = (message as CallReturned)?.Call;
                return [message];
            },
            OnEffect = (_, effect) =>
            {
                if (effect is not BeginCall { Call: var call } begin) return [effect];
                var before = previous.GetValueOrDefault((call.Input.Station, call.Module.Name));
                previous[(call.Input.Station, call.Module.Name)] = call;
                var wasQueued = before is not null && before.Id == returned;
                return [wasQueued ? WithState(begin, before!.Input.State) : effect];
            },
        };
    }

    private static BeginCall WithState(BeginCall begin, ReadOnlyMemory<byte> state)
    {
        var input = begin.Call.Input;
        input = new ModuleInput(input.Station, input.TimeMs, input.Fragments, input.Quality) { Span = input.Span, State = state };
        return begin with { Call = begin.Call with { Input = input } };
    }
}
