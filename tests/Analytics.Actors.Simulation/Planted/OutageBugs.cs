using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Engine.Shards.Outages;
using Google.Protobuf;

namespace Analytics.Actors.Simulation;

/// <summary>Planted bugs in the suspension of modules and in their failed calls. They run with the outage workload.</summary>
internal static class OutageBugs
{
    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
        [.. Bugs.Select(make => (Func<PlantedBug>)(() => make() with { Workload = WorkloadKind.Outages }))];

    private static IEnumerable<Func<PlantedBug>> Bugs =>
    [
        InModules("never-suspend", "outage-transparent: a node suspends a module that fails for three stations", module => module with { MaxPauseMs = 0 }),
        InEffects("no-shared-evidence", "outage-transparent: the failures on all nodes count together", effect => effect is ReportEvidence ? null : effect),
        InState("forget-worked-modules", "outage-transparent: the next owner finds a suspension again", state => state.WorkedModules.Clear()),
        () => new("deferral-is-failure", "outage-transparent: the calls of a suspended module stay pending")
        {
            OnMessage = (_, message) =>
            [
                message is CallReturned { Outcome: { Kind: CallOutcomeKind.Deferred, Reason.Length: > 0 } outcome } returned
                    ? returned with { Outcome = outcome with { Kind = CallOutcomeKind.Error } } : message,
            ],
        },
        BatchBugs.InStatuses("no-extended-deadlines", "outage-transparent: the deadlines in other shards do not run", status => status.ExtendsDeadline = false),
        PlantedBugs.Favoring(
            InState("forget-delayed-modules", "outage-transparent: the deadlines do not run after a takeover", state => state.Delayed.Clear()),
            faults => faults with { RebalanceEveryMs = 500 }),
        InEffects("no-probes", "outage-transparent: a probe ends a suspension", effect => effect is ReportHeldCalls held ? held with { Offer = null } : effect),
        () => new("probe-only-oldest", "outage-transparent: the newest input shows that only some records are bad")
        {
            OnMessage = (_, message) => [message is HeldCallsRequested { Probe: not null } request ? request with { Probe = ProbeKind.Oldest } : message],
        },
        InModules("unlimited-pause", "outage-transparent: maxPause limits the harm to other modules", module => module with { MaxPauseMs = long.MaxValue }),
        InEffects("broken-module-pauses", "outage-transparent: a module that has never worked pauses no other module",
            effect => effect is ReportHeldCalls held ? held with { HasWorked = true } : effect),
        () => new("stale-workers", "outage-transparent: a failed probe renews the workers") { KeepsWorkers = true },
        () => new("own-instance-refutes", "outage-transparent: a success in an instance of its own is no evidence") { TrustsOwnInstances = true },
        InEffects("older-success-refutes", "outage-transparent: a success for an older record is no evidence about a newer one",
            effect => effect is BeginCall begin ? new BeginCall(begin.Call with { RecordMs = World.StartMs }) : effect),
        InDeadLetters("discard-failed-calls", "failures-kept: a failed call becomes a dead letter", one => one.Reason.Code == DeadLetter.CallFailed ? null : one),
        InDeadLetters("discard-skipped-calls", "failures-kept: a skipped dependent is kept", one => one.Reason.Code == DeadLetter.CallSkipped ? null : one),
        InDeadLetters("keep-no-state", "failures-kept: a dead letter has the private state", one => one.Call is null ? one
            : one with { Bytes = new KeptCallState(KeptCallState.Parser.ParseFrom(one.Bytes.Span)) { State = ByteString.Empty }.ToByteArray() }),
        InDeadLetters("drop-uncounted", "failures-kept: dropped calls are counted", one => one.Call is null ? one : one with { Call = one.Call with { Count = 0 } }),
        PlantedBugs.InCheckpoint("replay-stays-open", "replay-once: the checkpoint of the upload closes the dead letter",
            checkpoint => checkpoint with { DeadLettersChanged = [] }),
        PlantedBugs.InCheckpoint("replay-forgets-output", "replay-once: the skipped dependents get the replayed result",
            checkpoint => checkpoint with { DeadLettersChanged = [.. checkpoint.DeadLettersChanged.Select(change => change with { Output = null })] }),
        () => new("old-code-blocks", "outage-transparent: no call waits for withdrawn code") { IgnoresReloads = true },
    ];

    private static Func<PlantedBug> InEffects(string name, string breaks, Func<NodeEffect, NodeEffect?> change) =>
        () => new(name, breaks) { OnEffect = (_, effect) => change(effect) is { } changed ? [changed] : [] };

    private static Func<PlantedBug> InDeadLetters(string name, string breaks, Func<DeadLetter, DeadLetter?> change) => PlantedBugs.InCheckpoint(
        name, breaks, checkpoint => checkpoint with { DeadLettersAdded = [.. checkpoint.DeadLettersAdded.Select(change).OfType<DeadLetter>()] });

    private static Func<PlantedBug> InState(string name, string breaks, Action<ShardState> edit) => PlantedBugs.InRecovered(name, breaks, recovered =>
    {
        var state = ShardState.Parser.ParseFrom(recovered.ShardState);
        edit(state);
        return recovered with { ShardState = state.ToByteArray() };
    });

    internal static Func<PlantedBug> InModules(string name, string breaks, Func<ModuleConfiguration, ModuleConfiguration> change) => () => new(name, breaks)
    {
        OnSettings = settings => settings with
        {
            Pipeline = settings.Pipeline with
            {
                Modules = new OrderedDictionary<string, ModuleConfiguration>(settings.Pipeline.Modules.Select(module => KeyValuePair.Create(
                    module.Key, change(module.Value) with { Handler = module.Value.Handler is { } handler ? change(handler) : null }))),
            },
        },
    };
}
