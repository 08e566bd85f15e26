using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Fetching;
using Analytics.Actors.Engine.Nodes;

namespace Analytics.Actors.Simulation;

/// <summary>Planted bugs that allow several owners of a shard, or let an owner assume the outcome of a commit.</summary>
internal static class OwnershipBugs
{
    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
    [
        () => new("commit-without-fence", "single-owner: a checkpoint commits only in its epoch, after its predecessor")
        {
            StoreWithoutFence = true,
        },
        () => new("takeover-reads-before-it-raises", "single-owner: a takeover raises the epoch before it reads any state")
        {
            ReadsBeforeRaising = true,
        },
        () => new("takeover-raises-nothing", "single-owner: every takeover raises the epoch") { RaisesNoEpoch = true },
        () => new("fence-ignored", "single-owner: a fenced owner gives up its shard")
        {
            OnMessage = (_, message) => [message is CommitFinished finished ? AllCommitted(finished.Outcomes.Count) : message],
        },
        () => Outcome("unknown-taken-as-committed", "single-owner: a commit with an unknown outcome causes a new takeover",
            message => message is CommitUnknown),
        () => Outcome("failed-taken-as-committed", "exactly-once-state: the changes of a failed commit are committed again",
            message => message is CommitFailed),
        () => new("failed-commit-forgotten", "timely-results: a failed commit is retried")
        {
            OnMessage = (_, message) => message is CommitFailed ? [] : [message],
        },
        FencedNeverReturns,
        () => new("store-id-not-renewed", "exactly-once-output: a restored backup gets a new store id") { KeepsStoreId = true },
        () => new("pause-ignored", "bounded-resources: fetching pauses when all shards of a source are full")
        {
            OnEffect = (_, effect) => [PlantedBugs.ChangeReports(effect, report => report is ReadinessChanged ? null : report)],
            FavorScenario = scenario => scenario with { Shards = 2, Records = 200, CallsInFlight = 3, OutboxBytesMax = 2_000, Fetching = FetchLimits.Default },
            FavorFaults = _ => Faults.None with { CallSlow = 0.5, CallHangs = 0.1 },
        },
        () => new("stations-never-passivated", "bounded-resources: the number of stations in memory has a limit")
        {
            OnSettings = settings => settings with { Entities = 10_000 },
        },
    ];

    private static CommitFinished AllCommitted(int count) => new(Enumerable.Repeat(CheckpointOutcome.Committed, count).ToList());

    private static PlantedBug Outcome(string name, string breaks, Func<NodeMessage, bool> isTaken) =>
        new(name, breaks) { OnCommitEnded = (count, outcome) => isTaken(outcome) ? AllCommitted(count) : outcome };

    // A fenced owner waits for another node to take the shard over, but Kafka has not reassigned the shard.
    private static PlantedBug FencedNeverReturns()
    {
        var fenced = new HashSet<(string, ShardId)>();
        return new PlantedBug("fenced-owner-never-returns", "timely-results: a fenced node takes over again if the shard is still assigned to it")
        {
            OnMessage = (process, message) =>
            {
                if (message is ShardsAssigned assigned) fenced.ExceptWith(assigned.Shards.Select(shard => (process.Name, shard)));
                return [message];
            },
            OnEffect = (process, effect) =>
            {
                if (effect is AbandonShard abandon) fenced.Add((process.Name, abandon.Shard));
                return effect is TakeOver again && fenced.Contains((process.Name, again.Shard)) ? [] : [effect];
            },
        };
    }
}
