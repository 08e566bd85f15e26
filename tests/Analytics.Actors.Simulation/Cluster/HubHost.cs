using Analytics.Actors.Core;
using Analytics.Actors.Core.Fetching;
using Analytics.Actors.Core.Nodes;
using Analytics.Actors.Core.Shards;
using Analytics.Actors.Core.Sources;

namespace Analytics.Actors.Simulation;

/// <summary>Runs the production <see cref="FetchHub"/> of one process, and executes its effects on consumers and executors.</summary>
internal sealed class HubHost
{
    private readonly SimulatedProcess process;
    private readonly FetchHub hub;
    private readonly Mailbox mailbox;
    private readonly Dictionary<TopicPartition, SourceOpening> openings = [];
    private readonly long startMs;
    private long tickAtMs = long.MaxValue;

    public HubHost(SimulatedProcess process)
    {
        this.process = process;
        hub = new FetchHub(Cluster.Scenario.Fetching);
        mailbox = new Mailbox(process);
        startMs = World.NowMs;
    }

    private Cluster Cluster => process.Cluster;

    private World World => Cluster.World;

    // The hub uses a monotonic clock, so it does not see the node's clock being set.
    private long NowMs => World.NowMs - startMs;

    public SourceOpening? OpeningOf(TopicPartition partition) => openings.GetValueOrDefault(partition);

    public void Open(SourceOpening opening) => Handle(new PartitionOpened(openings[opening.Partition] = opening));

    public void Handle(HubMessage message) => process.Post(() => mailbox.Post(() =>
    {
        if (Cluster.Bug.OnHubMessage(process, message) is not { } received) return;
        if (received is ExecutorRequested { Executor: var executor, Request: var request })
            World.Log(() => $"{process.Name} executor {executor} {Describe(request)}");
        List<NodeEffect> effects = [];
        hub.Handle(received, NowMs, effects);
        Cluster.Bug.OnHubEffects(effects);
        foreach (var effect in effects) Execute(effect);
        PlanTick();
    }));

    private void Execute(NodeEffect effect)
    {
        // An executor may have crashed the process while it handled an earlier effect.
        if (!process.IsAlive) return;
        switch (effect)
        {
            case ReadSource read: process.Sources.Read(read); break;
            case PauseSource pause: process.Sources.Pause(pause); break;
            case StopSource stop: process.Sources.Stop(stop); break;
            case DeliverRun deliver:
                World.Log(() => $"{process.Name} executor {deliver.Executor} {Describe(deliver)}");
                process.Handle(deliver.Arrived, process.Executors.All[deliver.Executor]);
                break;
            default: throw new InvalidOperationException(effect.ToString());
        }
    }

    private static string Describe(NodeEffect effect) => effect switch
    {
        ReadSource read => $"requests {read.Opening.Partition} from {read.From}, {read.Stream}",
        PauseSource pause => $"{(pause.Pause ? "pauses" : "resumes")} {pause.Partition}, {pause.Stream}",
        StopSource stop => $"stops {stop.Partition}, {stop.Stream}",
        DeliverRun { Arrived: var (run, stream) } => $"gets {run.Partition} {run.From} to {run.To}, {stream}",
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
