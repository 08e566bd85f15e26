using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Nodes;

namespace Analytics.Actors.Simulation;

/// <summary>Planted bugs that lose, misroute or mishandle the outcomes of module calls.</summary>
internal static class CallBugs
{
    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
    [
        LateOutcomeIntoWrongBatch,
        OutcomeOfEarlierEpoch,
        () => new("last-attempt-not-alone", "crash-isolation: the last attempt after crashes runs alone")
        {
            // The nodes allow more deaths than the checkers know of, so they do not isolate the attempt.
            OnSettings = settings => settings with
            {
                Pipeline = settings.Pipeline with
                {
                    Modules = settings.Pipeline.Modules.ToDictionary(module => module.Key, module => module.Value with { Retries = module.Value.Retries + 2 }),
                },
            },
        },
        () => new("late-call-releases-its-place", "one-outcome: a timed-out call blocks the next call until its code returns")
        {
            OnMessage = (_, message) => [message is CallReturned { Releases: false } returned ? returned with { Releases = true } : message],
        },
        () => new("waiting-counts-as-work", "one-outcome: time in a queue does not count towards a call's timeout")
        {
            OnMessage = (_, message) => [message is CallReturned returned ? returned with { Outcome = returned.Outcome with { DurationMs = 60_000 } } : message],
        },
        () => new("answers-swapped", "one-outcome: an outcome goes to the station that made the call") { OnMessage = Swap() },
        () => new("call-lost", "one-outcome: every trigger gets an outcome")
        {
            OnEffect = (_, effect) => effect is BeginCall { Call.Id.Trigger: var trigger } && trigger % 20 == 19 ? [] : [effect],
        },
    ];

    // The result of a timed-out call is mistaken for the result of the next call of the same station and module.
    private static PlantedBug LateOutcomeIntoWrongBatch()
    {
        var calls = new Dictionary<CallId, ModuleCall>();
        var late = new Dictionary<(string Station, string Module), ModuleCall>();
        return new PlantedBug("late-answer-into-wrong-batch", "one-outcome: a late result never goes to the batch of another call")
        {
            OnEffect = (_, effect) =>
            {
                if (effect is BeginCall begin) calls[begin.Call.Id] = begin.Call;
                return [effect];
            },
            OnMessage = (_, message) =>
            {
                if (message is CallReleased released && calls.TryGetValue(released.Call, out var ended)) late[(ended.Input.Station, ended.Module.Name)] = ended;
                if (message is not CallReturned { Outcome.Kind: CallOutcomeKind.Result } returned || !calls.TryGetValue(returned.Call, out var call))
                    return [message];
                return [late.Remove((call.Input.Station, call.Module.Name), out var earlier)
                    ? returned with { Outcome = SimulatedModules.ResultOf(earlier) }
                    : message];
            },
        };
    }

    // The outcome of a call from an earlier epoch is attributed to the current call of the same station and module.
    private static PlantedBug OutcomeOfEarlierEpoch()
    {
        var calls = new Dictionary<CallId, ModuleCall>();
        var currentCalls = new Dictionary<(string Process, string Station, string Module), CallId>();
        return new PlantedBug("answer-of-earlier-epoch", "one-outcome: an outcome counts only for its own trigger, attempt and epoch")
        {
            OnEffect = (process, effect) =>
            {
                if (effect is not BeginCall { Call: var call }) return [effect];
                calls[call.Id] = call;
                currentCalls[(process.Name, call.Input.Station, call.Module.Name)] = call.Id;
                return [effect];
            },
            FavorFaults = _ => Faults.None with { CallSlow = 0.3, CallLate = 0.2, CommitResponseLost = 0.2 },
            OnMessage = (process, message) => [message is CallReturned returned && calls.TryGetValue(returned.Call, out var call)
                ? returned with { Call = currentCalls[(process.Name, call.Input.Station, call.Module.Name)] }
                : message],
        };
    }

    // Swaps the outcomes of two consecutive calls.
    private static Func<SimulatedProcess, NodeMessage, IEnumerable<NodeMessage>> Swap()
    {
        CallReturned? held = null;
        return (_, message) =>
        {
            if (message is not CallReturned { Outcome.Kind: CallOutcomeKind.Result } returned) return [message];
            if (held is not { } first)
            {
                held = returned;
                return [];
            }

            held = null;
            return [first with { Outcome = returned.Outcome }, returned with { Outcome = first.Outcome }];
        };
    }
}
