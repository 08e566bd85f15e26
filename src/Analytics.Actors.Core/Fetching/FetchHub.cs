using Analytics.Actors.Core.Nodes;
using Analytics.Actors.Core.Relay;
using Analytics.Actors.Core.Shards;
using Analytics.Actors.Core.Sources;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Fetching;

/// <summary>
/// The state machine that shares each source partition among the executors of a node and among the nodes of a cluster. It merges their requests into
/// one <see cref="SharedFetch"/> per partition, and decides whether the runs come from Kafka or from another node.
/// </summary>
/// <remarks>The hub holds no state that must survive. Each shard accepts only the records at its own position, so a fault here can delay a record
/// but cannot lose or repeat it.</remarks>
internal sealed class FetchHub
{
    private readonly FetchLimits limits;
    private readonly FetchSchedule fetches = new();
    private readonly ExecutorReaders executors;
    private readonly ServedStreams served;
    private readonly SubscribedStreams subscribed;
    private readonly HashSet<(int Executor, ShardId Shard)> running = [];
    private readonly List<SharedFetch> settled = [];

    // The effects of the shared fetches, before the orders of the front fetches are directed to Kafka or a relay.
    private readonly List<NodeEffect> pending = [];
    private long heartbeatMs;

    public FetchHub(FetchLimits limits)
    {
        // The hub waits longer than an executor, so that an executor leaves a slow shard behind before the hub leaves that executor behind.
        this.limits = limits with { WaitMs = 2 * limits.WaitMs, ProgressBytes = 2 * limits.ProgressBytes };
        executors = new ExecutorReaders(fetches, this.limits);
        served = new ServedStreams(fetches, this.limits);
        subscribed = new SubscribedStreams(fetches, limits);
    }

    /// <inheritdoc cref="SubscribedStreams.Streamed"/>
    public IReadOnlyList<TopicPartition> Streamed => [.. subscribed.Streamed];

    /// <summary>When the hub needs <see cref="HubTimePassed"/>, in ms; null if it only waits for messages.</summary>
    public long? NextDueMs => DueTimes.Earlier(fetches.DueMs, HasPeers ? heartbeatMs + limits.HeartbeatMs : null);

    private bool HasPeers => subscribed.Peers.Names.Count > 1 || !served.IsEmpty;

    /// <inheritdoc cref="SubscribedStreams.EndOf"/>
    public long? EndOf(TopicPartition partition) => subscribed.EndOf(partition);

    public void Handle(HubMessage message, long nowMs, List<NodeEffect> effects)
    {
        heartbeatMs = Math.Min(heartbeatMs, nowMs);
        switch (message)
        {
            case RunFetched fetched: fetches.Read(fetched.Run, fetched.Stream, nowMs, pending); break;
            case ExecutorRequested requested: Execute(requested.Executor, requested.Request, nowMs, effects); break;
            case PeerMessageArrived arrived: Receive(arrived.Peer, arrived.Message, nowMs, effects); break;
            case PartitionOpened opened: Open(opened.Opening); break;
            case PartitionClosed closed: Close(closed.Partition); break;
            case PeersChanged changed:
                subscribed.UsePeers(new RelayPeers(changed.Self, changed.Peers), nowMs, effects);
                served.UsePeers(subscribed.Peers, pending);
                break;
            case PeerDisconnected lost:
                subscribed.Disconnected(lost.Peer, nowMs, effects);
                served.Forget(lost.Peer, pending);
                break;
            case StreamEndsSeen seen: subscribed.UpdateEnds(seen.Ends); break;
            case CongestionChanged changed: subscribed.SetCongested(changed.IsCongested, effects); break;
            case HubTimePassed: break;
            default: throw new ArgumentOutOfRangeException(nameof(message), message, "Unknown hub message type.");
        }

        Settle(nowMs, effects);
        if (!HasPeers || nowMs < heartbeatMs + limits.HeartbeatMs) return;
        heartbeatMs = nowMs;
        subscribed.Heartbeat(nowMs, effects);
        served.Heartbeat(nowMs, pending);
        Settle(nowMs, effects);
    }

    private void Open(SourceOpening opening)
    {
        if (fetches.Find(opening.Partition)?.Opening.Incarnation > opening.Incarnation) return;
        Close(opening.Partition);
        fetches.Add(new SharedFetch(opening, limits));
    }

    private void Close(TopicPartition partition)
    {
        served.End(opening => opening.Partition == partition, pending);
        fetches.Remove(partition, pending);
    }

    private void Execute(int executor, NodeEffect request, long nowMs, List<NodeEffect> effects)
    {
        switch (request)
        {
            case ReadSource read: executors.Read(executor, read, nowMs, pending); break;
            case PauseSource pause: executors.Pause(executor, pause); break;
            case StopSource stop: executors.Stop(executor, stop, pending); break;
            case AnnounceShard started:
                running.Add((executor, started.Shard));
                UseRunningShards(effects);
                break;
            case AbandonShard stopped:
                running.Remove((executor, stopped.Shard));
                UseRunningShards(effects);
                break;
            default: throw new ArgumentOutOfRangeException(nameof(request), request, "The hub does not handle this effect.");
        }
    }

    private void UseRunningShards(List<NodeEffect> effects) => subscribed.UseShards(new ShardSet(running.Select(entry => entry.Shard.Value)), effects);

    private void Receive(string peer, RelayMessage message, long nowMs, List<NodeEffect> effects)
    {
        switch (message)
        {
            case StreamedRun run: subscribed.Receive(peer, run, nowMs, effects); break;
            case SubscriptionAccepted accepted: subscribed.Accepted(peer, accepted.Id, nowMs, effects); break;
            case SubscriptionEnded ended: subscribed.Ended(peer, ended.Id, nowMs, effects); break;
            case RelayStatus status: subscribed.Receive(peer, status, nowMs, effects); break;
            case Subscribe subscribe: served.Subscribe(peer, subscribe, subscribed.Peers, nowMs, pending); break;
            case Unsubscribe unsubscribe: served.Unsubscribe(peer, unsubscribe.Id, pending); break;
            case Demand demand: served.Demand(peer, demand, nowMs, pending); break;
            default: throw new ArgumentOutOfRangeException(nameof(message), message, "Unknown relay message type.");
        }
    }

    private void Settle(long nowMs, List<NodeEffect> effects)
    {
        // Ending a subscription changes its fetch again.
        do
        {
            DirectOrders(nowMs, effects);
            settled.Clear();
            fetches.Settle(nowMs, pending, settled);
            DirectOrders(nowMs, effects);
            foreach (var fetch in settled) served.Settled(fetch, pending);
        }
        while (fetches.IsAnyTouched);

        DirectOrders(nowMs, effects);
    }

    private void DirectOrders(long nowMs, List<NodeEffect> effects)
    {
        foreach (var effect in pending)
        {
            switch (effect)
            {
                case ReadSource { Stream: FetchStream.Front } read: subscribed.Read(fetches.Find(read.Opening.Partition)!, nowMs, effects); break;
                case PauseSource { Stream: FetchStream.Front } pause: subscribed.Pause(pause.Partition, pause.Pause, effects); break;
                case StopSource { Stream: FetchStream.Front } stop: subscribed.Stop(stop.Partition, effects); break;
                default: effects.Add(effect); break;
            }
        }

        pending.Clear();
    }
}
