using Analytics.Actors.Core;
using Analytics.Actors.Core.Fetching;
using Analytics.Actors.Core.Relay;
using Analytics.Actors.Core.Sources;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Checks the shared fetches. A relay stays within its limit of unacknowledged bytes. A streamed run names the outputs that the log has in its range.
/// A shard whose own node is healthy does not wait long for another node. Streams resume after the faults, and a calm cluster fetches each
/// record once.
/// </summary>
internal sealed class StreamChecker(Cluster cluster)
{
    /// <summary>By this time all nodes of a calm run have their shards and their streams.</summary>
    public const long SettledMs = World.StartMs + 5_000;

    private const int PollMs = 1_000;
    private const double FetchesPerRecordMax = 1.1;

    // A subscriber learns of new records from a poll every two seconds, and its own fetch may then be two seconds late. The rest is a margin.
    private const long FallbackMs = 7_000;
    private const long ResumeMs = 40_000;

    private readonly Dictionary<(SimulatedProcess Relay, string Peer), long> acknowledged = [];
    private readonly HashSet<(TopicPartition Partition, long Offset)> records = [];
    private Dictionary<(SimulatedProcess Process, ShardId Shard, Epoch Epoch, TopicPartition Partition, long Offset), long> waitingSince = [];
    private long fetches;

    public long RunsStreamed { get; private set; }

    public long Fallbacks { get; set; }

    private World World => cluster.World;

    public void Start() => World.After(PollMs, () =>
    {
        VerifyProgress();
        Start();
    });

    /// <summary>A consumer has fetched a record of a partition that all shards read.</summary>
    public void Fetched(TopicPartition partition, StoredRecord record)
    {
        if (!cluster.Scenario.IsCalm || World.NowMs < SettledMs) return;
        records.Add((partition, record.Offset));
        fetches++;
    }

    public void Sent(SimulatedProcess relay, string peer, StreamedRun streamed)
    {
        RunsStreamed++;
        var before = streamed.SentBytes - streamed.Run.Weight;
        // The count restarts when a relay has forgotten the subscriber.
        if (before == 0) acknowledged[(relay, peer)] = 0;
        if (before - acknowledged.GetValueOrDefault((relay, peer)) is var inFlight && inFlight >= cluster.Scenario.Fetching.InFlightBytes)
            Report($"{relay.Name} streams another run to {peer} while {inFlight} bytes are unacknowledged", relay.Name);
    }

    public void Received(SimulatedProcess process, HubMessage message)
    {
        if (message is PeerMessageArrived { Message: Demand demand, Peer: var peer })
            acknowledged[(process, peer)] = Math.Max(acknowledged.GetValueOrDefault((process, peer)), demand.ReceivedBytes);
    }

    /// <summary>An executor receives a run.</summary>
    public void Delivered(SimulatedProcess process, RoutedRun run)
    {
        if (run.Shards is null) return;
        // A missing origin matters only if a later copy of the output concerns another shard, so the other checkers would rarely see it.
        foreach (var row in run.Events.Records.Span)
        {
            var offset = row.Offset;
            if (row.Origin.Length > 0 && !run.Outputs.Any(output => output.Offset == offset))
                Report($"{process.Name}: a streamed run of {run.Partition} does not list offset {offset} as an output", $"{run.Partition}");
        }
    }

    /// <summary>Checks in an idle cluster that the nodes return to their relays. It waits for the longest pause between two subscriptions.</summary>
    public void VerifyStreamsResume()
    {
        for (var limitMs = World.NowMs + ResumeMs; World.NowMs < limitMs && cluster.Relay.MissingStreams.Any();) World.Run(World.NowMs + PollMs);
        foreach (var missing in cluster.Relay.MissingStreams) Report($"{missing}, long after the last fault", missing.Split(' ')[0]);
    }

    /// <summary>Checks at the end of a calm run that the nodes have shared their fetches.</summary>
    public void VerifySharing()
    {
        if (fetches > FetchesPerRecordMax * records.Count) Report($"the nodes of a calm run fetched {records.Count} records {fetches} times", "reads");
    }

    private void VerifyProgress()
    {
        var earlier = waitingSince;
        waitingSince = [];
        foreach (var process in cluster.Alive.Where(IsHealthy))
        {
            foreach (var shard in process.Executors.Running.Where(shard => shard.Fullness < 0.5))
            {
                foreach (var partition in cluster.Sources)
                {
                    if (!(shard.PositionOf(partition) < cluster.Log.End(partition)) || !process.Sources.IsCurrent(partition)
                        || process.Hub.OpeningOf(partition) is not { } opening || !opening.IsReadBy(shard.Id)
                        || shard.FetchOffset(opening) is not { } offset || offset >= cluster.Log.End(partition)) continue;
                    var key = (process, shard.Id, shard.Epoch, partition, offset);
                    var waitedMs = World.NowMs - (waitingSince[key] = earlier.GetValueOrDefault(key, World.NowMs));
                    if (waitedMs == cluster.Scenario.Fetching.StallMs + FallbackMs)
                        Report($"{process.Name} is healthy, but shard {shard.Id} has waited {waitedMs} ms for offset {offset} of {partition}", $"{partition}");
                }
            }
        }
    }

    private bool IsHealthy(SimulatedProcess process) =>
        !process.IsFrozen && process.HaltedMs < World.NowMs - PollMs && cluster.Network.CanFetch(process.Node) && cluster.Network.ToStore(process.Node).IsUp
        && !cluster.Store.IsDown;

    private void Report(string text, string concern) => cluster.Checkers.Report(new Finding(text, concern));
}
