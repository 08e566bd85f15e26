using Analytics.Actors.Core;
using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Nodes;
using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Routing;
using Analytics.Actors.Core.Shards;

namespace Analytics.Actors.Simulation;

/// <summary>
/// One simulated node process. It runs the production <see cref="NodeCore"/>, reads its sources, and executes its effects on the simulated log, store
/// and modules, possibly late, twice or never. A crash discards the process state, but records already sent can still arrive. A frozen process queues
/// its input until it thaws.
/// </summary>
internal sealed class SimulatedProcess
{
    private readonly Cluster cluster;
    private readonly NodeCore core;
    private ShardSettings settings;
    private readonly OutputSender sender;
    private SimulatedProducer producer;
    private bool isRenewing;
    private readonly Dictionary<(ShardId Shard, Epoch Epoch), List<ShardEvent>> uncommitted = [];
    private readonly Dictionary<(ShardId Shard, Epoch Epoch, long Number), List<ShardEvent>> committing = [];
    private readonly Dictionary<ShardId, RecoveredShard> readEarly = [];
    private readonly Queue<Action> waiting = new();
    private IReadOnlyList<ShardId> inCommit = [];
    private long clockAtDeathMs;
    private bool isSettlePlanned;
    private long tickAtMs = long.MaxValue;

    public SimulatedProcess(Cluster cluster, int node, int number, ShardSettings settings, bool linesUp = false)
    {
        AlignsShards = linesUp;
        this.cluster = cluster;
        this.settings = settings;
        Node = node;
        Name = $"node{node}.{number}";
        var scenario = cluster.Scenario;
        core = new NodeCore(new NodeSettings
        {
            Shards = settings,
            Seed = World.Random.Next(),
            CheckpointIntervalMs = scenario.CheckpointIntervalMs,
            UrgentIntervalMs = scenario.UrgentIntervalMs,
            UrgentIntervalMinMs = scenario.UrgentIntervalMs / 2,
            ReleaseLimitMs = scenario.ReleaseLimitMs,
        });
        // Well before brokers do.
        sender = new OutputSender(cluster.Bug.ForgetsNoProducer ? long.MaxValue : Network.ProducerForgottenMs / 3);
        producer = new SimulatedProducer(cluster, this, 0);
        Sources = new SourceHost(cluster, this);
        ScheduleRefresh();
        PlanStallCheck();
    }

    public Cluster Cluster => cluster;

    public int Node { get; }
    public string Name { get; }
    public SourceHost Sources { get; }
    public bool IsAlive { get; private set; } = true;
    public bool IsFrozen { get; private set; }

    /// <summary>True if the process only aligns all shards at the same positions. See <see cref="Alignment"/>.</summary>
    public bool AlignsShards { get; }

    /// <summary>Kafka's group has given this process up: it said nothing for too long.</summary>
    public bool IsExpelled { get; set; }

    /// <summary>Messages to the log that this process has not heard of.</summary>
    public List<Sending> Outstanding { get; } = [];

    /// <summary>The process's own clock.</summary>
    public long ClockMs => IsAlive ? cluster.ClockOf(Node) : clockAtDeathMs;

    public NodeCore Core => core;

    public ShardSettings Settings => settings;

    public SimulatedLog Log => cluster.Log;

    private World World => cluster.World;

    /// <summary>Checks the store for a new configuration version after a short delay.</summary>
    public void RefreshSoon() => World.After(World.Between(1, 50), () => Post(() =>
    {
        if (!Refresh()) World.After(World.Between(50, 300), () => Post(RefreshSoon));
    }));

    // A host polls periodically, and also when its router or a shard encounters another version.
    private void ScheduleRefresh() => World.After(World.Between(100, 2_000), () => Post(() =>
    {
        Refresh();
        ScheduleRefresh();
    }));

    private bool Refresh()
    {
        if (!cluster.Network.ToStore(Node).IsUp || cluster.Store.IsDown) return false;
        if (cluster.Store.Version <= settings.ConfigurationVersion) return true;
        settings = cluster.SettingsOf(cluster.Store.Version);
        World.Note($"{Name} takes over configuration version {settings.ConfigurationVersion}");
        Handle(new ConfigurationChanged(settings));
        Sources.OpenAll();
        return true;
    }

    /// <summary>Describes the pending work of this process. Interval calls recur forever and are excluded.</summary>
    public IEnumerable<string> PendingWork
    {
        get
        {
            if (core.ConfigurationVersion < cluster.Store.Version)
                yield return $"{Name} runs configuration version {core.ConfigurationVersion} of {cluster.Store.Version}";
            if (IsFrozen || IsExpelled) yield return $"{Name} is frozen or expelled";
            foreach (var waits in Sources.PendingWork) yield return waits;
            foreach (var (shard, phase) in core.Phases)
            {
                if (phase != ShardPhase.Running) yield return $"{Name}: shard {shard} is {phase}";
            }

            foreach (var shard in core.Running)
            {
                if (shard.ArrivalCount > 0 || !shard.IsScanned) yield return $"{Name}: shard {shard.Id} waits for stations";
                // An answer whose manifest retention took away waits for the next manifest of its partition.
                if (shard.Batches.Batches.Values.Any(batch => batch.IsOpen || !cluster.Checkers.HasSkipped))
                    yield return $"{Name}: shard {shard.Id} has {shard.Batches.Batches.Count} batches";
                if (shard.Batches.WaitingRevisions > 0) yield return $"{Name}: shard {shard.Id} has {shard.Batches.WaitingRevisions} revisions to send";
                if (shard.Handlers.PendingCount > 0) yield return $"{Name}: shard {shard.Id} has {shard.Handlers.PendingCount} handler calls";
                if (shard.Calls.Stuck.Any()) yield return $"{Name}: shard {shard.Id} has calls past their time";
                var owed = shard.Stations.Values.Sum(station => station.Queues.Where(queue => queue.Key != Workload.Watch).Sum(queue => queue.Value.Count));
                if (shard.Stations.Values.Any(station => station.WaitingForSecond.Count > 0))
                    yield return $"{Name}: shard {shard.Id} waits for seconds to close";
                if (owed > 0) yield return $"{Name}: shard {shard.Id} owes {owed} calls";
            }
        }
    }

    /// <summary>Nothing of this process is under way any more: it was told to stop, and has.</summary>
    public bool IsStopped => !core.Phases.Any();

    /// <summary>Runs an action in the process: immediately, after the process thaws, or never if it has crashed.</summary>
    public void Post(Action action)
    {
        if (!IsAlive) return;
        if (IsFrozen) waiting.Enqueue(action);
        else action();
    }

    /// <summary>Posts an action to the process after one millisecond.</summary>
    public void PostSoon(Action action) => World.After(1, () => Post(action));

    public void HandleSoon(NodeMessage message) => World.After(1, () => Handle(message));

    public void Crash()
    {
        if (!IsAlive) return;
        World.Note($"{Name} crashes");
        clockAtDeathMs = ClockMs;
        IsAlive = false;
        Sources.Close();
        cluster.Crashed(this);
    }

    public void Freeze()
    {
        World.Note($"{Name} freezes");
        IsFrozen = true;
    }

    public void Thaw()
    {
        if (!IsAlive || !IsFrozen) return;
        World.Note($"{Name} thaws with {waiting.Count} messages waiting");
        IsFrozen = false;
        while (IsAlive && !IsFrozen && waiting.TryDequeue(out var action)) action();
        cluster.Thawed(this);
    }

    /// <summary>Delivers a message to the core of this process.</summary>
    public void Handle(NodeMessage message) => Post(() =>
    {
        foreach (var heard in cluster.Bug.OnMessage(this, message))
        {
            if (!IsAlive) return;
            List<NodeEffect> effects = [];
            if (heard is RunArrived read) cluster.Checkers.Read(this, read);
            core.Handle(heard, ClockMs, effects);
            if (heard is CommitFinished) cluster.Checkers.OnCommitFinished(this, inCommit);
            // A host may take several facts before it settles.
            if (World.Chance(0.7)) core.Settle(ClockMs, effects);
            else if (!isSettlePlanned)
            {
                isSettlePlanned = true;
                World.After(World.Between(0, 3), () => Post(SettleLater));
            }

            ExecuteAll(effects);
        }
    });

    /// <summary>What the shard told that this checkpoint made lasting.</summary>
    public IReadOnlyList<ShardEvent> EventsOf(ShardCheckpoint checkpoint) =>
        committing.TryGetValue((checkpoint.Shard, checkpoint.Epoch, checkpoint.Number), out var events) ? events : [];

    /// <summary>For one planted bug: the state as it was when the takeover began.</summary>
    public RecoveredShard? ReadEarly(ShardId shard) => readEarly.Remove(shard, out var read) ? read : null;

    private void SettleLater()
    {
        isSettlePlanned = false;
        List<NodeEffect> effects = [];
        core.Settle(ClockMs, effects);
        ExecuteAll(effects);
    }

    private void ExecuteAll(List<NodeEffect> effects)
    {
        List<ShardEvent> events = [];
        core.TakeEvents(events);
        foreach (var happened in events)
        {
            cluster.Checkers.OnEvent(this, happened);
            var epoch = core.Find(happened.Shard)?.Epoch;
            if (epoch is null) continue;
            if (!uncommitted.TryGetValue((happened.Shard, epoch.Value), out var list)) uncommitted.Add((happened.Shard, epoch.Value), list = []);
            list.Add(happened);
        }

        cluster.Checkers.Settled(this);
        foreach (var effect in effects.OfType<Commit>())
        {
            inCommit = effect.Checkpoints.Select(checkpoint => checkpoint.Shard).ToList();
            foreach (var checkpoint in effect.Checkpoints)
            {
                if (core.Find(checkpoint.Shard) is { } shard && shard.Epoch == checkpoint.Epoch)
                    cluster.Checkers.Versions[(shard.Id, shard.Epoch)] = shard.ConfigurationVersion;
                // What it did since its last checkpoint counts for nothing: others do it again.
                if (core.Find(checkpoint.Shard) is { IsOutdated: true })
                {
                    uncommitted.Remove((checkpoint.Shard, checkpoint.Epoch));
                    committing[(checkpoint.Shard, checkpoint.Epoch, checkpoint.Number)] = [];
                    continue;
                }

                // The same checkpoint is ordered again after a failure: what was told since then belongs to the next one.
                if (committing.ContainsKey((checkpoint.Shard, checkpoint.Epoch, checkpoint.Number))) continue;
                uncommitted.Remove((checkpoint.Shard, checkpoint.Epoch), out var list);
                committing.Add((checkpoint.Shard, checkpoint.Epoch, checkpoint.Number), list ?? []);
            }
        }

        foreach (var effect in effects)
        {
            foreach (var ordered in cluster.Bug.OnEffect(this, effect))
            {
                if (World.Chance(cluster.Faults.CrashAtEffect)) Crash();
                if (!IsAlive) return;
                Execute(ordered);
            }
        }

        PlanTick();
    }

    private void Execute(NodeEffect effect)
    {
        switch (effect)
        {
            case TakeOver takeOver:
                TakeOverShard(takeOver.Shard);
                break;
            case AnnounceShard: break;
            case SendMessage send: Send(send.Message); break;
            case ReadSource read: Sources.Read(read); break;
            case PauseSource pause: Sources.Pause(pause); break;
            case StopSource stop: Sources.Stop(stop); break;
            case ShardLoad load:
                LoadRows(load);
                break;
            case BeginCall begin:
                cluster.Modules.Call(this, begin.Call);
                break;
            case Commit commit:
                CommitCheckpoints(commit.Checkpoints);
                break;
            case SendOutputs send:
                if (cluster.Bug.SendsWithoutWaiting) SendWithoutWaiting(send);
                else Send(sends => sender.Enqueue(send.Shard, send.Epoch, send.Entries, World.NowMs, sends));
                break;
            case ReleaseOutputs release:
                Send(sends => sender.Released(release.Shard, release.Epoch, release.Destination, World.NowMs, sends));
                break;
            case ReleaseShard release:
                cluster.Released(this, release.Shard);
                break;
            case AbandonShard abandon:
                sender.Abandon(abandon.Shard, abandon.Epoch);
                break;
            case ReadConfiguration:
                RefreshSoon();
                break;
            case StationCommandEnded ended:
                cluster.Checkers.CommandEnded(this, ended);
                break;
            case Warn warn:
                World.Note($"{Name}: {warn.Text}");
                break;
            default:
                throw new InvalidOperationException(effect.ToString());
        }
    }

    /// <summary>A shard of this process tells another one something.</summary>
    public void Send(ShardMessage message)
    {
        World.Log(() =>
            $"{Name}: shard {message.From} "
                + $"to {message.To}: {string.Join(", ", message.Told.Select(told => $"{told.Lane} {told.Sequence} after {told.After}"))} "
                + $"heard {string.Join(", ", message.Heard.Select(heard => $"{heard.Lane} {heard.UpTo}"))}{(message.Asks ? " asks" : "")}");
        cluster.Messenger.Send(this, message);
    }

    /// <summary>The producer that takes many ends for a reason of its own; another one follows.</summary>
    public void EndProducer() => Post(() =>
    {
        producer.End("it starts again");
        Renew(sender.Producer);
    });

    private void Send(Action<List<OutputSend>> decide)
    {
        List<OutputSend> sends = [];
        decide(sends);
        foreach (var send in sends)
        {
            if (send.Mode == SendMode.Pipelined)
            {
                producer.Send(send.Entry, Header.OriginOf(send.Entry), end => Ended(send, end));
                continue;
            }

            var isRefused = cluster.Network.IsRefused(send.Entry);
            if (isRefused) World.After(World.Between(2, 15), () => Post(() => Ended(send, SendStatus.Refused)));
            else cluster.Network.Produce(this, send.Entry.Destination, send.Entry.Key, send.Entry.Value, Header.OriginOf(send.Entry), send.Entry.TimestampMs,
                (sent, _) => Ended(send, sent ? SendStatus.Acknowledged : SendStatus.Interrupted));
        }
    }

    private void Ended(OutputSend send, SendStatus end) => Send(sends =>
    {
        var entry = send.Entry;
        var verdict = sender.Complete(send, cluster.Bug.SendsNextAfterFailure && end == SendStatus.Interrupted ? SendStatus.Acknowledged : end, World.NowMs, sends);
        if (end == SendStatus.Acknowledged && verdict == SendVerdict.Delivered)
            World.After(World.Between(0, 15), () => Handle(new OutputsSent(send.Shard, send.Epoch, entry.Destination, entry.Sequence)));
        if (verdict == SendVerdict.Undeliverable)
        {
            World.After(World.Between(0, 15), () => Handle(new OutputRefused(send.Shard, send.Epoch, entry.Destination, entry.Sequence, "simulated")));
            if (cluster.Bug.SendsAfterRefused) sender.Released(send.Shard, send.Epoch, entry.Destination, World.NowMs, sends);
        }

        if (send.Mode == SendMode.Pipelined && end != SendStatus.Acknowledged) Renew(send.Producer);
    });

    private void PlanStallCheck() => World.After(Network.ProducerForgottenMs / 6, () => Post(() =>
    {
        if (sender.HasStalled(World.NowMs)) EndProducer();
        PlanStallCheck();
    }));

    private void Renew(int ended)
    {
        if (isRenewing || ended != sender.Producer) return;
        isRenewing = true;
        World.After(World.Between(1, 50), () => Post(() =>
        {
            isRenewing = false;
            producer = new SimulatedProducer(cluster, this, ended + 1);
            Send(sends => sender.ProducerReplaced(World.NowMs, sends));
        }));
    }

    // For one planted bug.
    private void SendWithoutWaiting(SendOutputs order)
    {
        foreach (var entry in order.Entries)
        {
            producer.Send(entry, Header.OriginOf(entry), end =>
            {
                if (end == SendStatus.Acknowledged) Handle(new OutputsSent(order.Shard, order.Epoch, entry.Destination, entry.Sequence));
            });
        }
    }

    // The epoch is raised and committed before anything is read; the answer may be lost, and the epoch stays raised.
    private void TakeOverShard(ShardId shard)
    {
        var store = cluster.Store;
        var generation = store.Generation;
        if (cluster.Bug.ReadsBeforeRaising) readEarly[shard] = store.Peek(shard);
        World.After(World.Between(1, 50), () =>
        {
            if (!IsAlive || store.Generation != generation) return;
            var link = cluster.Network.ToStore(Node);
            if (!link.To || store.IsDown)
            {
                World.After(World.Between(1, 300), () => Handle(new TakeOverFailed(shard, "the store cannot be reached")));
                return;
            }

            var isLost = World.Chance(cluster.Faults.TakeOverFails);
            if (isLost && World.Chance(0.5))
            {
                World.After(World.Between(1, 30), () => Handle(new TakeOverFailed(shard, "simulated, the epoch is as it was")));
                return;
            }

            var recovered = store.TakeOver(shard, this);
            World.After(World.Between(1, 50), () => Post(() =>
            {
                if (isLost || !link.From) Handle(new TakeOverFailed(shard, "simulated, the epoch was raised"));
                else if (store.Generation == generation) Handle(new ShardTakenOver(recovered));
            }));
        });
    }

    private void LoadRows(ShardLoad load)
    {
        var store = cluster.Store;
        var generation = store.Generation;
        World.After(World.Between(1, World.Chance(cluster.Faults.LoadSlow) ? 1_000 : 30), () =>
        {
            if (!IsAlive || store.Generation != generation) return;
            var fails = !cluster.Network.ToStore(Node).IsUp || store.IsDown || World.Chance(cluster.Faults.TakeOverFails);
            NodeMessage loaded = fails ? new LoadFailed(load, "simulated") : store.Load(load);
            World.After(World.Between(1, 20), () => Handle(loaded));
        });
    }

    private void CommitCheckpoints(IReadOnlyList<ShardCheckpoint> checkpoints)
    {
        var store = cluster.Store;
        var generation = store.Generation;
        var faults = cluster.Faults;
        var delay = World.Chance(faults.CommitSlow) ? World.Between(100, 4_000) : World.Between(1, 20);
        var isGivenUp = World.Chance(faults.CommitLandsLate);
        if (isGivenUp)
        {
            // The connection is lost while the transaction is on its way: the node gives the shards up, and then it commits.
            World.After(World.Between(1, 20), () => Handle(new CommitUnknown("simulated, on its way")));
            delay = World.Between(20, 1_500);
        }

        World.After(delay, () =>
        {
            // The order was given: it may reach the store although the process is gone.
            if (store.Generation != generation || (!IsAlive && World.Chance(0.5))) return;
            var link = cluster.Network.ToStore(Node);
            if (!link.To || store.IsDown || World.Chance(faults.CommitFails))
            {
                if (!isGivenUp) World.After(World.Between(1, 300), () => Handle(new CommitFailed("simulated")));
                return;
            }

            var isLost = !link.From || World.Chance(faults.CommitAnswerLost);
            if (isLost && !isGivenUp && World.Chance(0.3))
            {
                World.After(World.Between(1, 300), () => Handle(new CommitUnknown("simulated, not committed")));
                return;
            }

            var outcomes = store.Commit(this, checkpoints);
            if (isGivenUp) return;
            World.After(World.Between(1, isLost ? 300 : 20), () => Handle(isLost ? new CommitUnknown("simulated, committed") : new CommitFinished(outcomes)));
        });
    }

    // A host looks at its clock at least every 500 ms: it may have been set.
    private void PlanTick()
    {
        if (core.NextDueMs is not { } due) return;
        var at = World.NowMs + Math.Clamp(due - ClockMs, 1, 500);
        if (at >= tickAtMs) return;
        tickAtMs = at;
        World.After(at - World.NowMs, () => Post(() =>
        {
            if (tickAtMs != at) return;
            tickAtMs = long.MaxValue;
            if (core.NextDueMs <= ClockMs) Handle(new TimePassed());
            else SettleLater();
        }));
    }
}
