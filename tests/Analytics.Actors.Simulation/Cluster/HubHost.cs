using Analytics.Actors.Core;
using Analytics.Actors.Engine.Fetching;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Sources;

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
        if (received is ReadersReported reported)
            World.Log(() => $"{process.Name} executor {reported.Executor}: {string.Join("; ", reported.Reports.Select(Describe))}");
        List<HubEffect> effects = [];
        hub.Handle(received, NowMs, effects);
        Cluster.Bug.OnHubEffects(effects);
        foreach (var effect in effects) Execute(effect);
        PlanTick();
    }));

    private void Execute(HubEffect effect)
    {
        // An executor may have crashed the process while it handled an earlier effect.
        if (!process.IsAlive) return;

        // A missing case leaves this variable unassigned, which fails the build.
        Exception unhandled;
        switch (effect)
        {
            case ReadSource read: process.Sources.Read(read); return;
            case PauseSource pause: process.Sources.Pause(pause); return;
            case StopSource stop: process.Sources.Stop(stop); return;
            case DeliverRun(var executor, var run, var stream, var shards):
                World.Log(() =>
                    $"{process.Name} executor {executor} gets {run.Partition} {run.From} to {run.To}, {stream}, for shards {string.Join(',', shards)}");
                process.Handle(new RunArrived(run, shards), process.Executors.All[executor]);
                return;
            case null: unhandled = new ArgumentNullException(nameof(effect)); break;
        }

        throw unhandled;
    }

    private static string Describe(ReaderReport report) => $"shard {report.Shard} " + report switch
    {
        ReaderStarted started => $"reads {started.Opening.Partition} from {started.From}",
        ReadinessChanged changed => $"is {(changed.IsReady ? "ready for" : "busy with")} {changed.Partition}",
        ReaderStopped stopped => $"stops reading {stopped.Partition}",
        ShardEnded => "has ended",
        _ => "makes progress",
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
