using Analytics.Actors.Core;
using Analytics.Actors.Core.Fetching;
using Analytics.Actors.Core.Nodes;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Relay;
using Analytics.Actors.Core.Sources;

namespace Analytics.Actors.Simulation;

/// <summary>Planted bugs in the streams between nodes, and in what the executors of a node share.</summary>
internal static class RelayBugs
{
    private const string Complete = "relay: a streamed run holds everything for its shards", ReleasedOnce = "relay: a run is released once, after its last use";

    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
    [
        InStreamed("stream-taken-by-uncovered-shard", "relay: a shard takes a streamed run only if the run covers it", (process, run) =>
        {
            var header = new StreamedRunHeader(run.From, run.To, run.Version, run.Last, run.Behind, run.Bytes, run.RecordCount);
            run.EndStreamed(header, new ShardSet(Enumerable.Range(0, process.Settings.ShardCount)), null);
        }),
        () => new("stream-of-other-rules", "relay: nodes share runs only if they split them with the same rules") { OnHubMessage = WithOwnFingerprint },
        InStreamed("stream-drops-events", Complete, (_, run) =>
        {
            foreach (ref var row in run.Events.Records.Span)
                if (row.Offset % 10 == 9) row.Events = default;
        }),
        InStreamed("stream-drops-manifests", Complete, (_, run) => ((List<(int, Manifest)>)run.Manifests).Clear()),
        InStreamed("stream-drops-outputs", Complete, (_, run) => ((List<(long, Origin)>)run.Outputs).Clear()),
        () => new("streamed-run-released-early", ReleasedOnce) { ReleasesFramesEarly = true },
        () => new("sent-run-never-released", ReleasedOnce) { KeepsSentRuns = true },
        WithoutFallback("no-fallback-from-silent-stream", "relay: a node fetches for itself if its relay is silent", FallbackReason.Silent),
        WithoutFallback("no-fallback-from-stalled-stream", "relay: a node fetches for itself if its relay cannot fetch", FallbackReason.Stalled),
        () => new("stream-without-limit", "7: the unacknowledged runs of a stream are bounded")
        {
            OnHubLimits = limits => limits with { InFlightBytes = long.MaxValue },
        },
        () => new("hub-never-pauses", "7: the hub stops fetching when no reader has room")
        {
            OnHubEffects = effects => effects.RemoveAll(effect => effect is PauseSource { Pause: true }),
            // This workload has enough records per partition to keep a shard full.
            Workload = WorkloadKind.Forecasts,
        },
        () => new("every-node-fetches", "relay: a calm cluster fetches each record once")
        {
            OnHubMessage = (_, message) => message is PeersChanged ? null : message,
        },
        NeverSubscribesAgain,
        () => new("isolation-per-executor", "5: the last attempt after crashes runs alone in its process") { IsolatesPerExecutor = true },
    ];

    private static Func<PlantedBug> InStreamed(string name, string breaks, Action<SimulatedProcess, RoutedRun> change) => () => new(name, breaks)
    {
        OnHubMessage = (process, message) =>
        {
            if (message is PeerMessageArrived { Message: StreamedRun streamed }) change(process, streamed.Run);
            return message;
        },
    };

    private static Func<PlantedBug> WithoutFallback(string name, string breaks, FallbackReason reason) => () => new(name, breaks)
    {
        OnHubEffects = effects =>
        {
            var partitions = effects.OfType<StreamFellBack>().Where(fallback => fallback.Reason == reason).Select(fallback => fallback.Partition).ToList();
            effects.RemoveAll(effect => effect is ReadSource read && partitions.Contains(read.Opening.Partition));
        },
    };

    private static PlantedBug NeverSubscribesAgain()
    {
        HashSet<(string Peer, TopicPartition Partition)> failed = [];
        return new PlantedBug("stream-never-resumed", "relay: a node returns to its relay after a fallback")
        {
            OnHubEffects = effects =>
            {
                failed.UnionWith(effects.OfType<StreamFellBack>().Select(fallback => (fallback.Peer, fallback.Partition)));
                effects.RemoveAll(effect => effect is SendToPeer { Message: Subscribe request } send && failed.Contains((send.Peer, request.Partition)));
            },
        };
    }

    private static HubMessage WithOwnFingerprint(SimulatedProcess process, HubMessage message) => message switch
    {
        PeerMessageArrived { Message: Subscribe request } arrived when process.Hub.OpeningOf(request.Partition) is { } own =>
            arrived with { Message = request with { Fingerprint = own.Fingerprint() } },
        PeerMessageArrived { Message: StreamedRun run } arrived when process.Hub.OpeningOf(run.Partition) is { } own =>
            arrived with { Message = run with { Fingerprint = own.Fingerprint() } },
        _ => message,
    };
}
