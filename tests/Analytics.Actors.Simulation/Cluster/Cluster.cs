using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Positions;
using Analytics.Actors.Engine.Routing;

namespace Analytics.Actors.Simulation;

/// <summary>
/// The simulated cluster: nodes that crash and restart, one log, one store, and a coordinator. The coordinator moves shards either gracefully or
/// without notifying the previous owner.
/// </summary>
internal sealed partial class Cluster
{
    private readonly SimulatedProcess?[] processes;
    private readonly long[] clockSkewMs;
    private long lowestSkewMs, highestSkewMs;
    private readonly Dictionary<ShardId, SimulatedProcess> shardOwners = [];
    private readonly Dictionary<ShardId, SimulatedProcess> moving = [];
    private int started;
    private bool isRestoring;
    private bool isStopping;

    public Cluster(World world, Scenario scenario, ShardSettings settings, Faults faults, PlantedBug bug)
    {
        World = world;
        Scenario = scenario;
        Settings = settings;
        Faults = faults;
        Bug = bug;
        processes = new SimulatedProcess?[scenario.Nodes];
        clockSkewMs = new long[scenario.Nodes];
        Network = new Network(this, scenario.Nodes);
        Messenger = new Messenger(this);
        Modules = new SimulatedModules(this);
        Checkers = new Checkers(this);
        Store = new SimulatedStore(this, settings.StoreId);
        Transactions = new TransactionCoordinator(this);
        Log.Landed += Landed;
        Log.Stabilized += Wake;
    }

    public World World { get; }
    public Scenario Scenario { get; }
    public ShardSettings Settings { get; private set; }

    /// <summary>Returns the settings that a node runs with this configuration version.</summary>
    public ShardSettings SettingsOf(long version) =>
        Bug.OnSettings(Settings with
        {
            Pipeline = PipelineOf?.Invoke(version) ?? Workload.Version(Settings.Pipeline, version), ConfigurationVersion = version,
        });

    /// <summary>Returns the pipeline of a version. If null, the versions are those of the standard workload.</summary>
    public Func<long, PipelineConfiguration>? PipelineOf { get; init; }

    /// <summary>Creates the pool and the supervisor of a process. If null, <see cref="Modules"/> runs the calls, and nothing is suspended.</summary>
    public Func<SimulatedProcess, SimulatedPool>? CreatePool { get; init; }

    public Faults Faults { get; set; }
    public PlantedBug Bug { get; }
    public Network Network { get; }
    public Messenger Messenger { get; }
    public SimulatedModules Modules { get; }
    public SimulatedLog Log { get; } = new();
    public TransactionCoordinator Transactions { get; }
    public SimulatedStore Store { get; }
    public Checkers Checkers { get; }

    /// <summary>All source partitions. A partition of a keyed topic is read only by its shard, and the others are read by every node.</summary>
    public required IReadOnlyList<TopicPartition> Sources { get; set; }

    /// <summary>Returns true if a starting node may use the brokers of the log.</summary>
    public Func<bool> AdmitsBrokers { get; set; } = () => true;

    public IEnumerable<SimulatedProcess> Alive => processes.OfType<SimulatedProcess>().Where(process => process.IsAlive);

    /// <summary>Describes what keeps the cluster from becoming idle, for the failure report.</summary>
    public IEnumerable<string> PendingWork =>
        Alive.SelectMany(process => process.PendingWork)
            .Concat(Enumerable.Range(0, processes.Length).Where(node => processes[node] is null && IsWanted(node)).Select(node => $"node {node} is down"))
            .Concat(Enumerable.Range(0, Settings.ShardCount).Select(shard => new ShardId(shard)).Where(shard => !shardOwners.ContainsKey(shard))
                .Select(shard => $"shard {shard} has no owner"))
            .Concat(Checkers.OpenWindows)
            .Concat(moving.Keys.Select(shard => $"shard {shard} is moving"))
            .Concat(resharding is null ? [] : ["the number of shards is changing"]);

    /// <summary>True if every process has released all its shards after <see cref="Stop"/>.</summary>
    public bool IsStopped => Alive.All(process => process.IsStopped);

    /// <summary>True once fault injection has ended.</summary>
    public bool IsHealing { get; private set; }

    /// <summary>True if no node clock has ever been skewed.</summary>
    public bool HasExactClocks { get; private set; } = true;

    /// <summary>Returns the end of a partition as the shards see it.</summary>
    public long StoredEnd(TopicPartition partition) => Settings.Numbering.Shift + Log.End(partition);

    /// <summary>Stores the numbering of a switch of brokers. No node may run.</summary>
    public void Renumber(StoreNumbering numbering) => Settings = Settings with { Numbering = numbering };

    public long ClockOf(int node) => World.NowMs + clockSkewMs[node];

    /// <summary>The most that a shard can have seen its clock go back, on one node or by moving to another.</summary>
    public long ClockSpreadMs => highestSkewMs - lowestSkewMs;

    public void SetClock(int node, long skewMs)
    {
        (lowestSkewMs, highestSkewMs) = (Math.Min(lowestSkewMs, skewMs), Math.Max(highestSkewMs, skewMs));
        World.Note($"the clock of node {node} goes from {clockSkewMs[node]} to {skewMs} ms off");
        clockSkewMs[node] = skewMs;
        HasExactClocks = false;
    }

    public void Start()
    {
        for (var node = 0; node < processes.Length; node++) if (IsWanted(node)) StartProcess(node);
        Rebalance();
        PlanRebalance();
        Checkers.Fetches.Start();
    }

    public void Crashed(SimulatedProcess process)
    {
        processes[process.Node] = null;
        Forget(process);
        PlanStart(process.Node);
        World.After(World.Between(50, 500), Rebalance);
    }

    /// <summary>Removes a process from its groups after its session has timed out. The process learns of that when it is reachable again.</summary>
    public void Expel(SimulatedProcess process)
    {
        if (!process.IsAlive || process.IsExpelled) return;
        World.Note($"{process.Name} is expelled from its groups");
        process.IsExpelled = true;
        Forget(process);
        Rebalance();
    }

    public void Thawed(SimulatedProcess process)
    {
        if (process.IsAlive && process.IsExpelled && Network.ToLog(process.Node).IsUp) Rejoin(process);
    }

    /// <summary>Lets an expelled process rejoin. It briefly continues with shards that it no longer owns, and then learns that it has lost them.</summary>
    public void Rejoin(SimulatedProcess process) => World.After(World.Between(0, 1_000), () => process.Post(() =>
    {
        if (!process.IsExpelled) return;
        World.Note($"{process.Name} joins again");
        process.IsExpelled = false;
        var lost = process.Executors.Assigned.Where(shard => shardOwners.GetValueOrDefault(shard) != process).ToList();
        if (lost.Count > 0) process.Handle(new ShardsLost(lost));
        Rebalance();
    }));

    /// <summary>Gives a shard to its new owner after the old owner has released it.</summary>
    public void Released(SimulatedProcess process, ShardId shard)
    {
        if (!moving.Remove(shard, out var next)) return;
        World.Note($"{process.Name} released shard {shard}");
        Give(shard, next);
    }

    /// <summary>Follows the documented procedure: stops all nodes, restores the backup under a new store id, and starts all nodes.</summary>
    public void RestoreBackup()
    {
        World.Note("the store's backup is to be restored: all nodes stop");
        isRestoring = true;
        foreach (var process in Alive.ToList()) process.Crash();
        World.After(300, () =>
        {
            var storeId = World.Random.NextInt64(1L << 48).ToString("x12", System.Globalization.CultureInfo.InvariantCulture);
            var earlier = Settings.StoreId;
            if (!Bug.KeepsStoreId) Settings = Settings with { StoreId = storeId };
            Store.Restore(Settings.StoreId);
            Checkers.BackupRestored();
            if (!Bug.KeepsStoreId) Settings = Settings with { EarlierStores = new EarlierStores(Store.EndsOf(earlier)) };
            World.Note($"the backup is restored, the store id is now {Settings.StoreId}");
            isRestoring = false;
        });
    }

    /// <summary>Ends all faults. Every node comes up, and the cluster must then become idle with correct results.</summary>
    public void Heal()
    {
        Faults = Faults.None;
        IsHealing = true;
        World.Note("healing");
        Network.Heal();
        Log.IsDown = false;
        Store.IsDown = false;
        for (var node = 0; node < clockSkewMs.Length; node++) clockSkewMs[node] = 0;
        foreach (var process in Alive.ToList())
        {
            process.Thaw();
            if (process.IsExpelled) Rejoin(process);
        }
    }

    /// <summary>Stops every process gracefully.</summary>
    public void Stop()
    {
        World.Note("stopping");
        isStopping = true;
        foreach (var process in Alive.ToList()) process.Handle(new StopRequested());
    }

    private void Landed(TopicPartition partition, StoredRecord record)
    {
        Checkers.Landed(partition, record);
        Wake(partition);
    }

    private void Wake(TopicPartition partition)
    {
        foreach (var process in Alive) process.Sources.Landed(partition);
    }

    private void PlanStart(int node) => World.After(World.Between(100, 3_000), () => StartProcess(node));

    private void StartProcess(int node)
    {
        if (!IsWanted(node)) return;
        if (isRestoring || !MayStart(node) || !AdmitsBrokers() || Store.IsDown || !Network.ToStore(node).IsUp)
        {
            PlanStart(node);
            return;
        }

        var settings = SettingsOf(Store.Version) with { IsExactlyOnce = World.Chance(Scenario.ExactlyOnceShare) };
        var process = processes[node] = new SimulatedProcess(this, node, ++started, settings, alignsShards: resharding is not null);
        World.Note($"{process.Name} starts");
        if (process.AlignsShards) PollBarrier(process, false);
        Rebalance();
    }

    private void Forget(SimulatedProcess process)
    {
        foreach (var shard in shardOwners.Where(pair => pair.Value == process).Select(pair => pair.Key).ToList()) shardOwners.Remove(shard);
    }

    private void PlanRebalance()
    {
        if (Faults.RebalanceEveryMs == 0) return;
        World.After(World.Between(Faults.RebalanceEveryMs / 2, Faults.RebalanceEveryMs * 2), () =>
        {
            if (Faults.RebalanceEveryMs > 0) Rebalance();
            PlanRebalance();
        });
    }

    private void Rebalance()
    {
        var members = Alive.Where(process => !process.IsExpelled && IsWanted(process.Node)).ToList();
        if (members.Count == 0 || isStopping || isEnding) return;
        if (Wanted is not null)
        {
            BalanceStickily(members);
            return;
        }

        for (var number = 0; number < Settings.ShardCount; number++)
        {
            var shard = new ShardId(number);
            if (moving.ContainsKey(shard)) continue;
            var target = members[World.Random.Next(members.Count)];
            if (!shardOwners.TryGetValue(shard, out var owner)) Give(shard, target);
            else if (World.Chance(0.3) && owner != target) Move(shard, owner, target);
        }
    }

    private void Move(ShardId shard, SimulatedProcess owner, SimulatedProcess target)
    {
        if (World.Chance(Faults.LoseSilently))
        {
            // The old owner is notified late, so two processes believe that they own the shard.
            World.Note($"shard {shard} moves from {owner.Name} to {target.Name} without notice");
            Give(shard, target);
            World.After(World.Between(100, 3_000), () => owner.Post(() =>
            {
                if (shardOwners.GetValueOrDefault(shard) != owner) owner.Handle(new ShardsLost([shard]));
            }));
            return;
        }

        moving.Add(shard, target);
        owner.Handle(new ShardsRevoked([shard]));
        // Like Kafka, the coordinator does not wait indefinitely for the release.
        World.After(2_500, () =>
        {
            if (!moving.TryGetValue(shard, out var still) || still != target) return;
            moving.Remove(shard);
            owner.Handle(new ShardsLost([shard]));
            Give(shard, target);
        });
    }

    private void Give(ShardId shard, SimulatedProcess target)
    {
        if (!target.IsAlive || target.IsExpelled)
        {
            shardOwners.Remove(shard);
            World.After(100, Rebalance);
            return;
        }

        shardOwners[shard] = target;
        World.Note($"{target.Name} is given shard {shard}");
        target.Handle(new ShardsAssigned([shard]));
    }
}
