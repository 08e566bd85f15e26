using Analytics.Actors.Core;
using Analytics.Actors.Core.Fetching;
using Analytics.Actors.Core.Nodes;
using Analytics.Actors.Core.Relay;
using Analytics.Actors.Core.Shards;
using Analytics.Actors.Core.Sources;

namespace Analytics.Actors.Simulation;

/// <summary>Runs the production <see cref="FetchHub"/> of one process, and executes its effects on consumers, executors and peers.</summary>
internal sealed class HubHost
{
    private readonly SimulatedProcess process;
    private readonly FetchHub hub;
    private readonly Mailbox mailbox;
    private readonly Dictionary<TopicPartition, SourceOpening> openings = [];
    private readonly long startMs;
    private long tickAtMs = long.MaxValue;
    private bool isCongested;
    private int joins;

    public HubHost(SimulatedProcess process)
    {
        this.process = process;
        hub = new FetchHub(Cluster.Bug.OnHubLimits(Cluster.Scenario.Fetching));
        mailbox = new Mailbox(process);
        startMs = World.NowMs;
        CanRelay = !World.Chance(Cluster.Faults.CannotRelay);
    }

    /// <summary>False for a node of an older version, or one whose relay is switched off.</summary>
    public bool CanRelay { get; }

    /// <summary>The name by which the other hubs know this one. It changes when the process rejoins the cluster.</summary>
    public string Name => joins == 0 ? process.Name : $"{process.Name}/{joins}";

    public IReadOnlyList<TopicPartition> Streamed => hub.Streamed;

    private Cluster Cluster => process.Cluster;

    private World World => Cluster.World;

    // The hub uses a monotonic clock, so it does not see the node's clock being set.
    private long NowMs => World.NowMs - startMs;

    public SourceOpening? OpeningOf(TopicPartition partition) => openings.GetValueOrDefault(partition);

    public void Rejoin() => joins++;

    public void Open(SourceOpening opening) => Handle(new PartitionOpened(openings[opening.Partition] = opening));

    public void Handle(HubMessage message) => process.Post(() => mailbox.Post(() =>
    {
        if (Cluster.Bug.OnHubMessage(process, message) is not { } received) return;
        Cluster.Checkers.Streams.Received(process, received);
        if (received is ExecutorRequested { Executor: var executor, Request: var request })
            World.Log(() => $"{process.Name} executor {executor} {Describe(request)}");
        List<NodeEffect> effects = [];
        hub.Handle(received, NowMs, effects);
        Cluster.Bug.OnHubEffects(effects);
        foreach (var effect in effects) Execute(effect);
        PlanTick();
    }));

    /// <summary>Reports to the hub whether the mailbox of an executor is full.</summary>
    public void CheckCongestion()
    {
        if (isCongested == process.Executors.All.Any(executor => executor.IsCongested)) return;
        isCongested = !isCongested;
        Handle(new CongestionChanged(isCongested));
    }

    private void Execute(NodeEffect effect)
    {
        // An executor may have crashed the process while it handled an earlier effect.
        if (!process.IsAlive) return;
        switch (effect)
        {
            case ReadSource read: process.Sources.Read(read); break;
            case PauseSource pause: process.Sources.Pause(pause); break;
            case StopSource stop: process.Sources.Stop(stop); break;
            case SendToPeer send: Cluster.Relay.Send(process, send.Peer, send.Message); break;
            case StreamFellBack fallback:
                World.Note($"{process.Name} fetches {fallback.Partition} itself instead of from {fallback.Peer}: {fallback.Reason}");
                Cluster.Checkers.Streams.Fallbacks++;
                break;
            case DeliverRun deliver:
                World.Log(() => $"{process.Name} executor {deliver.Executor} {Describe(deliver)}");
                process.Handle(deliver.Arrived, process.Executors.All[deliver.Executor]);
                CheckCongestion();
                break;
            default: throw new InvalidOperationException(effect.ToString());
        }
    }

    private static string Describe(NodeEffect effect) => effect switch
    {
        ReadSource read => $"requests {read.Opening.Partition} from {read.From}, {read.Stream}",
        PauseSource pause => $"{(pause.Pause ? "pauses" : "resumes")} {pause.Partition}, {pause.Stream}",
        StopSource stop => $"stops {stop.Partition}, {stop.Stream}",
        DeliverRun { Arrived: var (run, stream) } => $"gets {run.Partition} {run.From} to {run.To}, {stream}, for shards {run.Shards?.ToString() ?? "all"}",
        AnnounceShard started => $"runs shard {started.Shard}",
        AbandonShard stopped => $"no longer runs shard {stopped.Shard}",
        _ => effect.ToString(),
    };

    private void PlanTick()
    {
        if (hub.NextDueMs is not { } due) return;
        var at = World.NowMs + Math.Max(1, due - NowMs);
        if (at >= tickAtMs) return;
        tickAtMs = at;
        World.After(at - World.NowMs, () => process.Post(() =>
        {
            if (tickAtMs != at) return;
            tickAtMs = long.MaxValue;
            Handle(new HubTimePassed());
        }));
    }
}
