using Analytics.Actors.Core;
using Analytics.Actors.Engine.Fetching;

namespace Analytics.Actors.Simulation;

/// <summary>Planted bugs in what the executors of a node share.</summary>
internal static class ExecutorBugs
{
    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
    [
        () => new("delivered-run-never-released", "bounded-resources: a run is released after its last use")
        {
            OnHubEffects = effects =>
            {
                foreach (var deliver in effects.OfType<DeliverRun>()) deliver.Run.Retain();
            },
        },
        () => new("hub-never-pauses", "bounded-resources: the hub stops fetching when no reader has capacity")
        {
            OnHubEffects = effects => effects.RemoveAll(effect => effect is PauseSource { Pause: true }),
            // This workload has enough records per partition to keep a shard full.
            Workload = WorkloadKind.Forecasts,
        },
        FetchesTwice,
        () => new("turn-never-ends", "timely-results: a shard's turn ends when its budget is spent") { MeasuresNoWork = true },
        () => new("shard-failure-escapes", "shard-isolation: an exception out of a shard stops only that shard")
        {
            FailsBeyondShard = true,
            FavorFaults = faults => faults with { ShardFails = 0.02 },
        },
        () => new("isolation-per-executor", "crash-isolation: the last attempt after crashes runs alone in its process")
        {
            IsolatesPerExecutor = true,
            FavorScenario = scenario => scenario with { Nodes = 1, Poisons = 2 },
        },
    ];

    private static PlantedBug FetchesTwice()
    {
        HashSet<(SimulatedProcess Process, TopicPartition Partition, long To)> repeated = [];
        return new PlantedBug("run-fetched-twice", "bounded-resources: without faults, a node fetches each record once")
        {
            OnHubMessage = (process, message) =>
            {
                if (process.Cluster.Scenario.IsCalm && message is RunFetched(var run, var stream) && repeated.Add((process, run.Partition, run.To)))
                {
                    var again = new ReadSource(run.Opening, stream, run.From);
                    process.PostSoon(() => process.Sources.Read(again));
                }

                return message;
            },
        };
    }
}
