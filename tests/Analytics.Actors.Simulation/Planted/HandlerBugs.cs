using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Handlers;
using Analytics.Actors.Engine.Nodes;
using Google.Protobuf;
using static Analytics.Actors.Simulation.PlantedBugs;

namespace Analytics.Actors.Simulation;

/// <summary>Planted bugs that break the rules of batch handlers. They run with the batch handler workload.</summary>
internal static class HandlerBugs
{
    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
        [.. Bugs.Select(make => (Func<PlantedBug>)(() => make() with { Workload = WorkloadKind.Handlers }))];

    private static IEnumerable<Func<PlantedBug>> Bugs =>
    [
        InRecovered("handler-calls-not-restored", "one-handler-outcome: a pending call survives a takeover",
            recovered => recovered with { Entities = Change(recovered.Entities, EntityKind.HandlerCall, _ => null) }),
        InRows("handler-input-not-stored", "one-handler-outcome: a call starts only after its input is stored",
            EntityKind.HandlerCall, _ => null),
        InCheckpoint("handler-call-not-deleted", "one-handler-outcome: the checkpoint with the outcome deletes the call", checkpoint => checkpoint with
        {
            Entities =
                [.. checkpoint.Entities.Where(row => row is not { Kind: EntityKind.HandlerCall, State: null } || HandlerRows.CallOf(row.Key).IsAttempts)],
        }),
        InRows("handler-attempts-not-stored", "crash-isolation: after a crash, an attempt is stored before it starts",
            EntityKind.HandlerCall,
            row => HandlerRows.CallOf(row.Key).IsAttempts ? null : row),
        InCalls("handler-calls-reordered", "one-handler-outcome: calls end in the order of their batches and revisions",
            call => call.Sequence = -call.Sequence),
        InCalls("handler-results-changed", "one-handler-outcome: a restored call has the results of its batch",
            call => call.Upload = ByteString.CopyFromUtf8(call.Upload.ToStringUtf8().Replace("\"S1\"", "\"S0\"", StringComparison.Ordinal))),
        InCalls("handler-completeness-lost", "one-handler-outcome: a payload has the headers of its batch revision",
            call => call.Upload = ByteString.CopyFromUtf8(
                call.Upload.ToStringUtf8().Replace("\"complete\":true", "\"complete\":false", StringComparison.Ordinal))),
        InCheckpoint("handler-letter-truncated", "no-silent-loss: the dead letter of a failed handler holds all results", checkpoint => checkpoint with
        {
            DeadLettersAdded = [.. checkpoint.DeadLettersAdded
                .Select(deadLetter => deadLetter.Reason.Code == DeadLetter.HandlerFailed ? deadLetter with { Bytes = deadLetter.Bytes[..100] } : deadLetter)],
        }),
        () => new("handler-calls-overlap", "one-handler-outcome: a timed-out call blocks the next call until its code returns")
        {
            OnMessage = (process, message) => [message is CallReturned { Releases: false } returned && process.Executors.Find(returned.Call.Shard) is { } shard
                && shard.Handlers.Queues.Any(queue => queue.Calls.Any(call => call.Trigger.Id == returned.Call.Trigger))
                    ? returned with { Releases = true }
                    : message],
        },
        InHandlers("handler-not-isolated", "crash-isolation: a handler's last attempt after crashes runs alone",
            handler => handler with { Retries = handler.Retries + 2 }),
        InHandlers("handler-bypassed", "one-handler-outcome: every upload is a value that the handler returned", _ => null),
        () => new("reshard-leaves-handler-calls", "one-handler-outcome: a pending call follows its batch to another shard")
        {
            OnReshard = rows => new ReshardBugs.Rows(rows) { Hidden = EntityKind.HandlerCall },
            FavorFaults = _ => Faults.None with { CallSlow = 0.5 },
        },
    ];

    private static Func<PlantedBug> InCalls(string name, string breaks, Action<HandlerCallState> change) =>
        InRows(name, breaks, EntityKind.HandlerCall, row => HandlerRows.CallOf(row.Key).IsAttempts ? row : row.Edit(HandlerCallState.Parser, change));

    private static Func<PlantedBug> InHandlers(string name, string breaks, Func<ModuleConfiguration, ModuleConfiguration?> change) => () => new(name, breaks)
    {
        OnSettings = settings => settings with
        {
            Pipeline = settings.Pipeline with
            {
                Modules = settings.Pipeline.Modules.ToDictionary(
                    module => module.Key, module => module.Value with { Handler = module.Value.Handler is { } handler ? change(handler) : null }),
            },
        },
    };
}
