using Analytics.Actors.Core.Nodes;
using Analytics.Actors.Core.Shards;
using Analytics.Actors.Core.Sources;

namespace Analytics.Actors.Core.Relay;

/// <summary>The subscriber's side of the streams: it executes the orders of the front fetches with a relay where possible, and otherwise with Kafka.</summary>
/// <remarks>Invariants: A streamed run is used only if it has this node's fingerprint, continues the stream without a gap and covers all shards of this
/// node. Every ordered fetch is served by Kafka or by a subscription that is known to be alive.</remarks>
internal sealed class SubscribedStreams(FetchSchedule fetches, FetchLimits limits)
{
    private const int BackoffFactorMax = 16;

    // A relay waits at half of its limit, so acknowledgements must come well before that.
    private const int AcknowledgementsPerLimit = 8;

    private readonly SortedList<TopicPartition, FrontSource> sources = [];
    private readonly SortedList<string, Relay> relays = new(StringComparer.Ordinal);
    private ShardSet shards = ShardSet.Empty;
    private bool isCongested;
    private long lastId;

    public RelayPeers Peers { get; private set; } = RelayPeers.None;

    /// <summary>The partitions that a relay currently streams to this node.</summary>
    public IEnumerable<TopicPartition> Streamed =>
        sources.Values.Where(source => source.Subscription is { IsAccepted: true }).Select(source => source.Partition);

    /// <summary>Returns the log end offset of a partition that has a subscription; otherwise null.</summary>
    public long? EndOf(TopicPartition partition) =>
        sources.GetValueOrDefault(partition) is { Subscription: not null } source ? source.LogEnd : null;

    public void Read(SharedFetch fetch, long nowMs, List<NodeEffect> effects)
    {
        if (!sources.TryGetValue(fetch.Opening.Partition, out var source)) sources.Add(fetch.Opening.Partition, source = new FrontSource(fetch));
        var relay = source.MaySubscribe(nowMs) ? Peers.RelayOf(fetch.Opening) : null;
        // A new subscription at the same relay replaces the old one.
        Unsubscribe(source, notifies: source.Subscription?.Relay != relay, effects);
        source.Reposition(fromKafka: relay is null, effects);
        if (relay is not null) Subscribe(source, relay, nowMs, effects);
    }

    public void Pause(TopicPartition partition, bool isPaused, List<NodeEffect> effects)
    {
        var source = sources[partition];
        source.SetPaused(isPaused, effects);
        if (source.Subscription is not { } subscription) return;
        subscription.ForgetTrend();
        long[] changed = [subscription.Id];
        SendDemand(relays[subscription.Relay], isPaused ? [] : changed, isPaused ? changed : [], isComplete: false, effects);
    }

    public void Stop(TopicPartition partition, List<NodeEffect> effects)
    {
        if (!sources.Remove(partition, out var source)) return;
        Unsubscribe(source, notifies: true, effects);
        source.StopFetching(effects);
    }

    public void UsePeers(RelayPeers peers, long nowMs, List<NodeEffect> effects)
    {
        Peers = peers;
        foreach (var source in sources.Values)
        {
            var relay = peers.RelayOf(source.Fetch.Opening);
            if (source.Subscription?.Relay == relay) continue;
            Unsubscribe(source, notifies: true, effects);
            source.BackoffMs = 0;
            if (relay is null || source.IsPaused) source.StartFetching(effects);
            else Subscribe(source, relay, nowMs, effects);
        }
    }

    /// <summary>Tells the relays which shards this node runs.</summary>
    public void UseShards(ShardSet running, List<NodeEffect> effects)
    {
        var hasGrown = !shards.Includes(running);
        shards = running;
        if (!hasGrown) return;
        foreach (var relay in relays.Values) SendDemand(relay, [], [], isComplete: false, effects);
        foreach (var fetch in fetches.All)
        {
            if (fetch.RefetchUncovered(running)) fetches.Touch(fetch);
        }
    }

    public void SetCongested(bool congested, List<NodeEffect> effects)
    {
        isCongested = congested;
        foreach (var source in sources.Values) source.Subscription?.ForgetTrend();
        foreach (var relay in relays.Values) AcknowledgeIfDue(relay, effects);
    }

    public void UpdateEnds(IReadOnlyDictionary<TopicPartition, long> ends)
    {
        foreach (var (partition, end) in ends)
        {
            if (sources.TryGetValue(partition, out var source)) source.LogEnd = Math.Max(source.LogEnd ?? 0, end);
        }
    }

    public void Accepted(string peer, long id, long nowMs, List<NodeEffect> effects)
    {
        if (Find(peer, id, nowMs) is { } source) Accept(source, effects);
    }

    public void Ended(string peer, long id, long nowMs, List<NodeEffect> effects)
    {
        if (Find(peer, id, nowMs) is { } source) FallBack(source, FallbackReason.Ended, nowMs, effects);
    }

    public void Disconnected(string peer, long nowMs, List<NodeEffect> effects)
    {
        if (!relays.Remove(peer, out var relay)) return;
        foreach (var source in relay.Sources.Values.ToList()) FallBack(source, FallbackReason.Disconnected, nowMs, effects);
    }

    /// <summary>Passes a streamed run to its fetch, or releases it.</summary>
    public void Receive(string peer, StreamedRun streamed, long nowMs, List<NodeEffect> effects)
    {
        var run = streamed.Run;
        if (relays.TryGetValue(peer, out var relay))
        {
            relay.SentBytes = streamed.SentBytes;
            AcknowledgeIfDue(relay, effects);
        }

        if (Find(peer, streamed.Id, nowMs) is not { Subscription: { } subscription } source)
        {
            run.Release();
        }
        else if (streamed.Partition != source.Partition || streamed.Fingerprint != source.Fingerprint || run.From > subscription.ReceivedTo)
        {
            run.Release();
            FallBack(source, FallbackReason.Gap, nowMs, effects);
        }
        else if (run.Shards?.Includes(shards) == false)
        {
            // The relay sent the run before it learned of a new shard.
            run.Release();
            Unsubscribe(source, notifies: false, effects);
            Subscribe(source, peer, nowMs, effects);
        }
        else
        {
            Accept(source, effects);
            (subscription.ReceivedTo, subscription.StalledMs) = (Math.Max(subscription.ReceivedTo, run.To), null);
            source.LogEnd = Math.Max(source.LogEnd ?? 0, run.To + run.Behind);
            run.Bind(source.Fetch.Opening);
            fetches.Read(run, FetchStream.Front, nowMs, effects);
        }
    }

    public void Receive(string peer, RelayStatus status, long nowMs, List<NodeEffect> effects)
    {
        if (!relays.TryGetValue(peer, out var relay)) return;
        (relay.HeardMs, relay.SentBytes) = (nowMs, status.SentBytes);
        Dictionary<long, StreamStatus> served = [];
        foreach (var stream in status.Streams) served[stream.Id] = stream;
        foreach (var source in relay.Sources.Values.ToList())
        {
            var subscription = source.Subscription!;
            if (!served.TryGetValue(subscription.Id, out var stream))
            {
                if (subscription.IsAccepted) FallBack(source, FallbackReason.Ended, nowMs, effects);
            }
            else if (stream.SentTo > subscription.ReceivedTo)
            {
                FallBack(source, FallbackReason.Gap, nowMs, effects);
            }
            else
            {
                Accept(source, effects);
                if (stream.FetchedTo > subscription.FetchedTo) subscription.StalledMs = null;
                subscription.FetchedTo = stream.FetchedTo;
            }
        }
    }

    /// <summary>Gives up the streams that do not work, requests the missing ones, and sends the complete demand to each relay.</summary>
    public void Heartbeat(long nowMs, List<NodeEffect> effects)
    {
        foreach (var source in sources.Values)
        {
            if (source.Subscription is { } subscription)
            {
                if (FaultOf(source, subscription, nowMs) is { } reason) FallBack(source, reason, nowMs, effects);
            }
            else if (!source.IsPaused && source.MaySubscribe(nowMs) && Peers.RelayOf(source.Fetch.Opening) is { } relay)
            {
                Subscribe(source, relay, nowMs, effects);
            }
        }

        foreach (var relay in relays.Values.ToList())
        {
            var ids = relay.Sources.ToLookup(source => source.Value.IsPaused, source => source.Key);
            SendDemand(relay, [.. ids[false]], [.. ids[true]], isComplete: true, effects);
            if (relay.Sources.Count == 0) relays.Remove(relay.Name);
        }
    }

    private FallbackReason? FaultOf(FrontSource source, Subscription subscription, long nowMs)
    {
        if (!subscription.IsAccepted) return Math.Abs(nowMs - subscription.RequestedMs) >= limits.SilenceMs / 2 ? FallbackReason.Silent : null;
        if (Math.Abs(nowMs - relays[subscription.Relay].HeardMs) >= limits.SilenceMs) return FallbackReason.Silent;
        var isWaiting = !source.IsPaused && !isCongested && source.LogEnd > subscription.ReceivedTo;
        subscription.StalledMs = isWaiting ? Math.Min(subscription.StalledMs ?? nowMs, nowMs) : null;
        var isLosingGround = subscription.IsLosingGround(isWaiting ? source.LogEnd - subscription.FetchedTo : null, limits, nowMs);
        return isLosingGround || nowMs - subscription.StalledMs >= limits.StallMs ? FallbackReason.Stalled : null;
    }

    private FrontSource? Find(string peer, long id, long nowMs)
    {
        if (!relays.TryGetValue(peer, out var relay)) return null;
        relay.HeardMs = nowMs;
        return relay.Sources.GetValueOrDefault(id);
    }

    private void Subscribe(FrontSource source, string peer, long nowMs, List<NodeEffect> effects)
    {
        var from = source.Fetch.FrontNext;
        if (!relays.TryGetValue(peer, out var relay)) relays.Add(peer, relay = new Relay(peer) { HeardMs = nowMs });
        source.Subscription = new Subscription(++lastId, peer, from, nowMs);
        relay.Sources.Add(lastId, source);
        effects.Add(new SendToPeer(peer, new Subscribe(lastId, source.Partition, source.Fingerprint, from, shards)));
        if (source.IsPaused) SendDemand(relay, [], [lastId], isComplete: false, effects);
    }

    private static void Accept(FrontSource source, List<NodeEffect> effects)
    {
        source.Subscription!.IsAccepted = true;
        source.StopFetching(effects);
    }

    private void Unsubscribe(FrontSource source, bool notifies, List<NodeEffect> effects)
    {
        if (source.Subscription is not { } subscription) return;
        source.Subscription = null;
        relays.GetValueOrDefault(subscription.Relay)?.Sources.Remove(subscription.Id);
        if (notifies) effects.Add(new SendToPeer(subscription.Relay, new Unsubscribe(subscription.Id)));
    }

    private void FallBack(FrontSource source, FallbackReason reason, long nowMs, List<NodeEffect> effects)
    {
        var subscription = source.Subscription!;
        Unsubscribe(source, notifies: reason is not (FallbackReason.Ended or FallbackReason.Disconnected), effects);
        var longestMs = BackoffFactorMax * limits.WaitMs;
        // A relay that is stalled or overloaded rarely recovers within a second.
        source.BackoffMs = reason == FallbackReason.Stalled ? longestMs
            : nowMs - subscription.RequestedMs > longestMs ? limits.WaitMs
            : Math.Clamp(2 * source.BackoffMs, limits.WaitMs, longestMs);
        source.FailedMs = nowMs;
        source.StartFetching(effects);
        effects.Add(new StreamFellBack(source.Partition, subscription.Relay, reason));
    }

    private void AcknowledgeIfDue(Relay relay, List<NodeEffect> effects)
    {
        if (!isCongested && Math.Abs(relay.SentBytes - relay.AcknowledgedBytes) >= limits.InFlightBytes / AcknowledgementsPerLimit)
            SendDemand(relay, [], [], isComplete: false, effects);
    }

    private void SendDemand(Relay relay, IReadOnlyList<long> active, IReadOnlyList<long> paused, bool isComplete, List<NodeEffect> effects)
    {
        if (!isCongested) relay.AcknowledgedBytes = relay.SentBytes;
        effects.Add(new SendToPeer(relay.Name, new Demand(relay.AcknowledgedBytes, shards, active, paused, isComplete)));
    }

    /// <summary>A node at which this node has subscriptions.</summary>
    private sealed class Relay(string name)
    {
        public string Name => name;
        public SortedList<long, FrontSource> Sources { get; } = [];
        public long HeardMs { get; set; }

        /// <summary>The total that the relay last reported.</summary>
        public long SentBytes { get; set; }

        public long AcknowledgedBytes { get; set; }
    }
}
