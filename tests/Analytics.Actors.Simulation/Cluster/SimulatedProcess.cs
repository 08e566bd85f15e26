using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Fetching;
using Analytics.Actors.Engine.Fetching.Merging;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Engine.Shards.Outages;

namespace Analytics.Actors.Simulation;

/// <summary>
/// One simulated node process. It runs one to four executors behind one fetch hub, and executes their effects on the simulated log, store
/// and modules, possibly late, twice or never. A crash discards the state of all executors, but records already sent can still arrive. A frozen
/// process queues its input until it thaws.
/// </summary>
internal sealed class SimulatedProcess
{
    private const int ExecutorsMax = 4;

    private readonly Cluster cluster;
    private ShardSettings settings;
    private readonly OutputSender sender;
    private readonly TransactionHost? transactions;
    private SimulatedProducer producer;
    private bool isRenewing;
    private readonly Queue<Action> waiting = new();
    private long clockAtDeathMs;

    public SimulatedProcess(Cluster cluster, int node, int number, ShardSettings settings, bool alignsShards = false)
    {
        AlignsShards = alignsShards;
        this.cluster = cluster;
        this.settings = settings;
        Node = node;
        Name = $"node{node}.{number}";
        Executors = new ExecutorGroup(this, World.Random.Next(1, ExecutorsMax + 1));
        Hub = new HubHost(this);
        Pool = cluster.CreatePool?.Invoke(this);
        // The sender gives up a producer well before the brokers forget it.
        sender = new OutputSender(cluster.Bug.ForgetsNoProducer ? long.MaxValue : Network.ProducerForgottenMs / 3);
        producer = new SimulatedProducer(cluster, this, 0);
        transactions = settings.IsExactlyOnce ? new TransactionHost(cluster, this) : null;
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

    /// <summary>The cluster has removed this process, because it was silent for too long.</summary>
    public bool IsExpelled { get; set; }

    /// <summary>Records that this process has sent and whose delivery report is pending.</summary>
    public List<Sending> Outstanding { get; } = [];

    /// <summary>The process's own clock.</summary>
    public long ClockMs => IsAlive ? cluster.ClockOf(Node) : clockAtDeathMs;

    public ExecutorGroup Executors { get; }

    public HubHost Hub { get; }

    public SimulatedPool? Pool { get; }

    public CheckpointEvents Events { get; } = new();

    /// <summary>See <see cref="ReadEarly"/>.</summary>
    public Dictionary<ShardId, RecoveredShard> EarlyReads { get; } = [];

    /// <summary>The last time at which the process or one of its executors was known not to run.</summary>
    public long HaltedMs { get; set; }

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
        settings = cluster.SettingsOf(cluster.Store.Version) with { IsExactlyOnce = settings.IsExactlyOnce };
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
            if (Executors.ConfigurationVersion < cluster.Store.Version)
                yield return $"{Name} runs configuration version {Executors.ConfigurationVersion} of {cluster.Store.Version}";
            if (IsFrozen || IsExpelled) yield return $"{Name} is frozen or expelled";
            if (!Executors.IsIdle) yield return $"{Name} has a stalled executor";
            foreach (var waits in Sources.PendingWork) yield return waits;
            foreach (var (shard, phase) in Executors.Phases)
            {
                if (phase != ShardPhase.Running) yield return $"{Name}: shard {shard} is {phase}";
            }

            foreach (var shard in Executors.Running)
            {
                if (cluster.Store.EpochOf(shard.Id) is var stored && shard.Epoch != stored)
                    yield return $"{Name}: shard {shard.Id} runs in epoch {shard.Epoch}, but the store has epoch {stored}";
                foreach (var wait in Executors.WaitsOf(shard.Id).Where(wait => wait.ClockMs is not null || wait.Stalled.Count > 0))
                    yield return $"{Name}: shard {shard.Id} lags in {wait.Topics[0]}: {wait.Reason} {string.Join(", ", wait.Awaited.Concat(wait.Stalled))}";
                if (shard.ArrivalCount > 0 || !shard.IsScanned) yield return $"{Name}: shard {shard.Id} waits for stations";
                // If retention deleted an outcome's manifest, the outcome waits for the next manifest of its partition.
                if (shard.Batches.Batches.Values.Any(batch => batch.IsOpen || !cluster.Checkers.HasSkipped))
                    yield return $"{Name}: shard {shard.Id} has {shard.Batches.Batches.Count} batches";
                if (shard.Batches.WaitingRevisions > 0) yield return $"{Name}: shard {shard.Id} has {shard.Batches.WaitingRevisions} revisions to send";
                if (shard.Handlers.PendingCount > 0) yield return $"{Name}: shard {shard.Id} has {shard.Handlers.PendingCount} handler calls";
                if (shard.Calls.Stuck.Any()) yield return $"{Name}: shard {shard.Id} has calls past their time";
                var pending = shard.Stations.Values.Sum(station => station.Calls.Queues.Where(queue => queue.Key != Workload.Watch).Sum(queue => queue.Value.Count));
                if (shard.Stations.Values.Any(station => station.Slots.All.Count > 0))
                    yield return $"{Name}: shard {shard.Id} waits for seconds to close";
                if (pending > 0) yield return $"{Name}: shard {shard.Id} owes {pending} calls";
            }
        }
    }

    /// <summary>True if the process has no shard and no unhandled message.</summary>
    public bool IsStopped => Executors.IsIdle && !Executors.Phases.Any();

    /// <summary>Runs an action in the process: immediately, after the process thaws, or never if it has crashed.</summary>
    public void Post(Action action)
    {
        if (!IsAlive) return;
        if (IsFrozen) waiting.Enqueue(action);
        else action();
    }

    /// <summary>Posts an action to the process after one millisecond.</summary>
    public void PostSoon(Action action) => World.After(1, () => Post(action));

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
        (IsFrozen, HaltedMs) = (false, World.NowMs);
        while (IsAlive && !IsFrozen && waiting.TryDequeue(out var action)) action();
        cluster.Thawed(this);
    }

    /// <summary>Delivers a message to an executor.</summary>
    /// <param name="to">The executor that waits for the message. If null, the content of the message selects the executors.</param>
    public void Handle(NodeMessage message, SimulatedExecutor? to = null) => Post(() =>
    {
        foreach (var received in cluster.Bug.OnMessage(this, message))
        {
            if (received is SourceOpened opened) Hub.Open(opened.Opening);
            if (to is null) Executors.Route(received);
            else to.Post(received);
        }
    });

    /// <summary>Returns the shard's events that this checkpoint makes durable.</summary>
    public IReadOnlyList<ShardEvent> EventsOf(ShardCheckpoint checkpoint) => Events.Of(checkpoint);

    /// <summary>Returns the state from the start of the takeover, for one planted bug.</summary>
    public RecoveredShard? ReadEarly(ShardId shard) => EarlyReads.Remove(shard, out var read) ? read : null;

    /// <summary>Executes an effect of an executor on the components that all executors share.</summary>
    public void Execute(SimulatedExecutor from, NodeEffect effect)
    {
        switch (effect)
        {
            case SendMessage send: Send(send.Message); break;
            case ReportReaders report: Hub.Handle(new ReadersReported(from.Index, report.Reports)); break;
            case AnnounceShard: break;
            case RequestLogEnds: Sources.SeeEnds(isPeriodic: false); break;
            case IsolationEffect isolation: Executors.Coordinate(from, isolation); break;
            case SupervisorEffect supervised: Pool!.Supervisor.Handle(supervised, World.NowMs); break;
            case BeginCall begin when Pool is not null: Pool.Begin(begin.Call); break;
            case BeginCall begin:
                cluster.Modules.Call(this, begin.Call);
                break;
            case OutputEffect output when transactions is not null:
                transactions.Handle(output);
                break;
            case SendOutputs send:
                cluster.Checkers.Repeats?.HeldWithoutTransactions(send.Entries);
                if (cluster.Bug.SendsWithoutWaiting) SendWithoutWaiting(send);
                else Send(sends => sender.Enqueue(send.Shard, send.Epoch, send.Entries, World.NowMs, sends));
                break;
            case ReleaseOutputs release:
                Send(sends => sender.Released(release.Shard, release.Epoch, release.Destination, release.RemovedUpTo, World.NowMs, sends));
                break;
            case ReleaseShard release:
                cluster.Released(this, release.Shard);
                break;
            case AbandonShard abandon:
                sender.Abandon(abandon.Shard, abandon.Epoch);
                Pool?.Abandon(abandon);
                transactions?.Abandon(abandon.Shard, abandon.Epoch);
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

    /// <summary>Sends a message from a shard of this process to another shard.</summary>
    public void Send(ShardMessage message)
    {
        World.Log(() =>
            $"{Name}: shard {message.From} "
                + $"to {message.To}: {string.Join(", ", message.Entries.Select(entry => $"{entry.Channel} {entry.Sequence} after {entry.After}"))} "
                + $"heard {string.Join(", ", message.Acks.Select(acknowledgement => $"{acknowledgement.Channel} {acknowledgement.UpTo}"))}{(message.Asks ? " asks" : "")}");
        cluster.Messenger.Send(this, message);
    }

    /// <summary>Ends the pipelined producer and replaces it.</summary>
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
            var refused = new OutputRefused(send.Shard, send.Epoch, entry.Destination, entry.Sequence, "simulated", cluster.Network.IsTooLarge(entry));
            World.After(World.Between(0, 15), () => Handle(refused));
            if (cluster.Bug.SendsAfterRefused) sender.Released(send.Shard, send.Epoch, entry.Destination, entry.Sequence, World.NowMs, sends);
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
    private void SendWithoutWaiting(SendOutputs command)
    {
        foreach (var entry in command.Entries)
        {
            producer.Send(entry, Header.OriginOf(entry), end =>
            {
                if (end == SendStatus.Acknowledged) Handle(new OutputsSent(command.Shard, command.Epoch, entry.Destination, entry.Sequence));
            });
        }
    }
}
