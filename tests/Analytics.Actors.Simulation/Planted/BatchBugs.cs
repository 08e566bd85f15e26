using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Shards;

namespace Analytics.Actors.Simulation;

/// <summary>Planted bugs in the decision whether a batch waits. They run with the workload of slow models.</summary>
internal static class BatchBugs
{
    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
        [.. Bugs.Select(make => (Func<PlantedBug>)(() => make() with { Workload = WorkloadKind.Models }))];

    private static IEnumerable<Func<PlantedBug>> Bugs =>
    [
        OutageBugs.InModules("default-deadline", "whole-batches: a batch has no deadline unless the pipeline sets one",
            module => module with { Batch = module.Batch with { HasDeadline = true } }),
        OutageBugs.InModules("impatient-with-shards", "whole-batches: a batch waits for a failover",
            module => module with { Batch = module.Batch with { RetentionMs = 1 } }),
        Mistakes("queue-time-counts", "whole-batches: a queued call is no straggler", OutcomeDelay.Queued, OutcomeDelay.Stuck),
        Mistakes("slow-is-straggler", "whole-batches: a call as slow as the others is no straggler", OutcomeDelay.Running, OutcomeDelay.Stuck),
        Mistakes("unsent-is-skipped", "whole-batches: a batch waits for outcomes on their way", OutcomeDelay.Sending, OutcomeDelay.Skipped),
        Mistakes("unread-is-skipped", "whole-batches: a batch waits for a lagging shard", OutcomeDelay.Unread, OutcomeDelay.Skipped)
            .Favoring(scenario: scenario => scenario with { CallsInFlight = 3 }),
        Mistakes("await-skipped-records", "whole-batches: no batch stays open", OutcomeDelay.Skipped, OutcomeDelay.Unread)
            .Favoring(faults => faults with { TrimEveryMs = 3_000, CutFetchEveryMs = 2_000 }),
        () => new("no-stragglers", "whole-batches: a straggler does not delay the other stations")
        {
            OnMessage = (_, message) => message is CallRunning ? [] : [message],
        },
        () => new("last-outcome-lingers", "timely-results: an executor commits its outcomes when it has no more calls for their batch")
        {
            FavorScenario = scenario => scenario with { CheckpointIdleMs = 1_000 },
            OnEffect = (process, effect) =>
            {
                if (effect is BeginCall { Call.Id: var id } && process.Executors.Find(id.Shard) is { } shard && shard.Calls.TryFind(id.Trigger, out var call))
                    foreach (var batch in call.Batches) shard.Linger.CallAdded(call.Module, batch, process.ClockMs);
                return [effect];
            },
        },
    ];

    /// <summary>Creates a bug that changes the statuses that a shard sends to the batches of other shards.</summary>
    internal static Func<PlantedBug> InStatuses(string name, string breaks, Action<OutcomeStatus> edit) => () => new(name, breaks)
    {
        OnEffect = (_, effect) =>
        {
            foreach (var status in (effect as SendMessage)?.Message.Statuses ?? []) edit(status);
            return [effect];
        },
    };

    private static Func<PlantedBug> Mistakes(string name, string breaks, OutcomeDelay actual, OutcomeDelay reported) => InStatuses(name, breaks, status =>
    {
        if (status.Delay == actual) (status.Delay, status.OwnMs) = (reported, long.MaxValue);
    });
}
