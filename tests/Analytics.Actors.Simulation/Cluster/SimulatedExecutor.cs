using Analytics.Actors.Core;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Shards;

namespace Analytics.Actors.Simulation;

/// <summary>One shard executor of a process: a mailbox and a production <see cref="NodeCore"/>. It can stall while the other executors continue.</summary>
internal sealed class SimulatedExecutor
{
    private readonly Cluster cluster;
    private readonly SimulatedProcess process;
    private readonly Mailbox mailbox;
    private readonly StoreClient store;
    private readonly TurnChecker turns;
    private IReadOnlyList<ShardId> inCommit = [];
    private bool isSettlePlanned;
    private long tickAtMs = long.MaxValue;

    public SimulatedExecutor(SimulatedProcess process, int index, int count)
    {
        (cluster, this.process, Index) = (process.Cluster, process, index);
        mailbox = new Mailbox(process);
        store = new StoreClient(cluster, process, this);
        turns = new TurnChecker(cluster, process);
        var scenario = cluster.Scenario;
        Core = new NodeCore(new NodeSettings
        {
            Shards = process.Settings,
            Seed = World.Random.Next(),
            CheckpointIdleMs = scenario.CheckpointIdleMs,
            CheckpointDeferMs = scenario.CheckpointDeferMs,
            CheckpointWaitingMs = scenario.CheckpointWaitingMs,
            UrgentIntervalMinMs = scenario.CheckpointWaitingMs / 2,
            ReleaseLimitMs = scenario.ReleaseLimitMs,
            Executors = cluster.Bug.IsolatesPerExecutor ? 1 : count,
            Fetching = cluster.Bug.OnExecutorLimits(scenario.Fetching),
            Meter = cluster.Bug.MeasuresNoWork ? null : new FailingMeter(cluster, turns),
            TurnCostMax = turns.CostMax,
        });
    }

    public int Index { get; }

    public NodeCore Core { get; }

    public bool IsIdle => mailbox.IsIdle;

    private World World => cluster.World;

    public void Post(NodeMessage message) => mailbox.Post(() => Handle(message));

    public void Stall(long forMs)
    {
        if (mailbox.IsStalled) return;
        World.Note($"{process.Name}: executor {Index} stalls for {forMs} ms");
        process.HaltedMs = Math.Max(process.HaltedMs, World.NowMs + forMs);
        mailbox.Stall();
        World.After(forMs, () => process.Post(mailbox.Resume));
    }

    private void Handle(NodeMessage message)
    {
        List<NodeEffect> effects = [];
        if (message is RunArrived read) cluster.Checkers.Read(process, this, read);
        if (message is TimePassed) turns.TurnsStart();
        // In half of the runs, the shards take all modules for fast ones, so that live records wait for calls too.
        if (message is CallReturned { Outcome.DurationUs: 0 } returned && World.Seed / 2 % 2 == 0)
            message = returned with { Outcome = returned.Outcome with { DurationUs = 1 } };
        Core.Handle(message, process.ClockMs, effects);
        if (message is CommitFinished) cluster.Checkers.OnCommitFinished(process, inCommit);
        // A host may handle several messages before it settles.
        if (World.Chance(0.7)) Core.Settle(process.ClockMs, effects);
        else if (!isSettlePlanned)
        {
            isSettlePlanned = true;
            After(World.Between(0, 3), Settle);
        }

        ExecuteAll(effects);
    }

    private void After(long delayMs, Action action) => World.After(delayMs, () => process.Post(() => mailbox.Post(action)));

    private void Settle()
    {
        isSettlePlanned = false;
        List<NodeEffect> effects = [];
        Core.Settle(process.ClockMs, effects);
        ExecuteAll(effects);
    }

    private void ExecuteAll(List<NodeEffect> effects)
    {
        Observe(effects);
        foreach (var effect in effects)
        {
            foreach (var actual in cluster.Bug.OnEffect(process, effect))
            {
                if (World.Chance(cluster.Faults.CrashAtEffect)) process.Crash();
                if (!process.IsAlive) return;
                switch (actual)
                {
                    case ShardFailed { Failure: var failure } when failure.InnerException!.Message != FailingMeter.Message: throw failure;
                    case TakeOver takeOver: store.TakeOverShard(takeOver.Shard); break;
                    case ShardLoad load: store.LoadRows(load); break;
                    case Commit commit: store.CommitCheckpoints(commit.Checkpoints); break;
                    default: process.Execute(this, actual); break;
                }
            }
        }

        PlanTick();
    }

    private void Observe(List<NodeEffect> effects)
    {
        List<ShardEvent> events = [];
        Core.TakeEvents(events);
        foreach (var happened in events)
        {
            cluster.Checkers.OnEvent(process, happened);
            turns.Observe(happened, Core.Find(happened.Shard)?.Epoch);
            if (Core.Find(happened.Shard) is { } shard) process.Events.Add(happened, shard.Epoch);
        }

        cluster.Checkers.Settled(process, this);
        foreach (var effect in effects)
        {
            if (effect is not Commit commit) continue;
            inCommit = [.. commit.Checkpoints.Select(checkpoint => checkpoint.Shard)];
            foreach (var checkpoint in commit.Checkpoints)
            {
                var shard = Core.Find(checkpoint.Shard);
                if (shard?.Epoch == checkpoint.Epoch) cluster.Checkers.Versions[(shard.Id, shard.Epoch)] = shard.ConfigurationVersion;
                process.Events.Requested(checkpoint, shard);
            }
        }
    }

    // A host reads its clock at least every 500 ms, because the clock may have been set.
    private void PlanTick()
    {
        if (Core.NextDueMs is not { } due) return;
        var at = World.NowMs + Math.Clamp(due - process.ClockMs, 1, 500);
        if (at >= tickAtMs) return;
        tickAtMs = at;
        After(at - World.NowMs, () =>
        {
            if (tickAtMs != at) return;
            tickAtMs = long.MaxValue;
            if (Core.NextDueMs <= process.ClockMs) Handle(new TimePassed());
            else Settle();
        });
    }
}
