using Analytics.Actors.Core;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Engine.Shards;

namespace Analytics.Actors.Simulation;

/// <summary>The shard executors of one process. The group routes messages to them, coordinates their call isolation, and combines their state.</summary>
internal sealed class ExecutorGroup
{
    private readonly SimulatedProcess process;
    private readonly SimulatedExecutor[] executors;
    private readonly SortedDictionary<ShardId, SimulatedExecutor> places = [];
    private readonly IsolationCoordinator isolation;
    private readonly OrderedChannel[] isolationChannels;

    public ExecutorGroup(SimulatedProcess process, int count)
    {
        this.process = process;
        isolation = new IsolationCoordinator(count);
        executors = [.. Enumerable.Range(0, count).Select(index => new SimulatedExecutor(process, index, count))];
        isolationChannels = [.. executors.Select(_ => new OrderedChannel(World))];
    }

    public IReadOnlyList<SimulatedExecutor> All => executors;

    /// <summary>Every shard that was ever assigned to the process, including an assignment that still waits in a mailbox.</summary>
    public IEnumerable<ShardId> Assigned => places.Keys;

    public IEnumerable<Shard> Running => executors.SelectMany(executor => executor.Core.Running);

    public IEnumerable<(ShardId Shard, ShardPhase Phase)> Phases => executors.SelectMany(executor => executor.Core.Phases);

    public long ConfigurationVersion => executors.Min(executor => executor.Core.ConfigurationVersion);

    /// <summary>True if every executor has handled all its messages.</summary>
    public bool IsIdle => executors.All(executor => executor.IsIdle);

    /// <summary>Each executor counts the shards of the others as not ready, so these are subtracted.</summary>
    public Alignment Alignment => executors.Select(executor => executor.Core.Alignment).Aggregate((sum, next) => new Alignment(
        sum.ShardsNotReady + next.ShardsNotReady - process.Settings.ShardCount, sum.Offsets + next.Offsets, sum.Partition ?? next.Partition,
        sum.Calls + next.Calls, sum.Outputs + next.Outputs, sum.Messages + next.Messages));

    private World World => process.Cluster.World;

    public Shard? Find(ShardId shard) => places.GetValueOrDefault(shard)?.Core.Find(shard);

    public IEnumerable<MergeWait> WaitsOf(ShardId shard) => All.SelectMany(executor => executor.Core.WaitsOf(shard));

    /// <summary>Passes a message to the executor of its shard, or to all executors if it concerns no shard.</summary>
    public void Route(NodeMessage message)
    {
        switch (message)
        {
            case ShardsAssigned assigned:
                foreach (var shard in assigned.Shards) Place(shard).Post(new ShardsAssigned([shard]));
                break;
            case ShardsRevoked revoked:
                foreach (var shards in revoked.Shards.GroupBy(Of)) shards.Key.Post(new ShardsRevoked([.. shards]));
                break;
            case ShardsLost lost:
                foreach (var shards in lost.Shards.GroupBy(Of)) shards.Key.Post(new ShardsLost([.. shards]));
                break;
            case SourceOpened or ConfigurationChanged or EpochsSeen or LogEndsSeen or StopRequested or BarrierReached or TimePassed
                or SupervisorMessage:
                foreach (var executor in executors) executor.Post(message);
                break;
            default:
                Of(ShardOf(message)).Post(message);
                break;
        }
    }

    /// <summary>Passes an effect to the isolation coordinator. Its messages reach each executor in order, but at different times.</summary>
    public void Coordinate(SimulatedExecutor from, IsolationEffect effect)
    {
        List<(int Executor, IsolationMessage Message)> messages = [];
        isolation.Handle(from.Index, effect, messages);
        foreach (var (index, message) in messages)
            isolationChannels[index].After(World.Between(0, 20), () => process.Handle(message, executors[index]));
    }

    private static ShardId ShardOf(NodeMessage message) => message switch
    {
        CallRunning running => running.Call.Shard,
        MessageArrived arrived => new ShardId(arrived.Message.To),
        CallReturned returned => returned.Call.Shard,
        CallReleased released => released.Call.Shard,
        CallsReplayed => Engine.Replays.ReplayUploads.Owner,
        CallDoubted doubted => doubted.Call.Shard,
        EvidenceCounted counted => counted.Shard,
        OutputsSent sent => sent.Shard,
        OutputRefused refused => refused.Shard,
        ClaimRequested claim => claim.Shard,
        StationCommandIssued command => command.Shard,
        _ => throw new InvalidOperationException($"{message.GetType().Name} must be addressed to an executor."),
    };

    // Any executor can respond for a shard that the process has never run.
    private SimulatedExecutor Of(ShardId shard) => places.GetValueOrDefault(shard) ?? executors[0];

    // A shard that returns to the process may get another executor, once its previous executor has forgotten it.
    private SimulatedExecutor Place(ShardId shard) =>
        places.TryGetValue(shard, out var known) && (!known.IsIdle || known.Core.Phases.Any(slot => slot.Shard == shard))
            ? known
            : places[shard] = executors[World.Random.Next(executors.Length)];
}
