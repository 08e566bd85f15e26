using Analytics.Actors.Core.Nodes;
using Analytics.Actors.Core.Shards;
using Analytics.Actors.Core.Sources;

namespace Analytics.Actors.Core.Relay;

/// <summary>The relay's side of the streams: it makes other nodes readers of this node's front fetches.</summary>
/// <remarks>Invariants: A subscriber receives only runs of an opening with its own fingerprint. At most <see cref="FetchLimits.InFlightBytes"/> plus
/// one run are unacknowledged per subscriber. The relay ends a lagging subscription, and the subscriber then fetches from Kafka.</remarks>
internal sealed class ServedStreams(FetchSchedule fetches, FetchLimits limits)
{
    private readonly SortedList<string, Subscriber> subscribers = new(StringComparer.Ordinal);

    // A slow node's penalty must outlast its subscriptions.
    private readonly Dictionary<string, ReaderPace> paces = new(StringComparer.Ordinal);

    public bool IsEmpty => subscribers.Count == 0;

    public void Subscribe(string peer, Subscribe request, RelayPeers peers, long nowMs, List<NodeEffect> effects)
    {
        if (!paces.TryGetValue(peer, out var pace)) paces.Add(peer, pace = new ReaderPace(limits));
        if (!subscribers.TryGetValue(peer, out var subscriber)) subscribers.Add(peer, subscriber = new Subscriber(peer, pace, limits));
        var replaced = subscriber.Streams.GetValueOrDefault(request.Partition);
        if (replaced?.Id >= request.Id || subscriber.ById.ContainsKey(request.Id)) return;
        (subscriber.HeardMs, subscriber.Shards) = (nowMs, request.Shards);
        if (fetches.Find(request.Partition) is not { Opening.Reader: null } fetch || peers.RelayOf(fetch.Opening) is not null
            || fetch.Opening.Fingerprint() != request.Fingerprint || request.From < fetch.Opening.First)
        {
            if (replaced is not null) Remove(replaced, effects);
            effects.Add(new SendToPeer(peer, new SubscriptionEnded(request.Id)));
            return;
        }

        var stream = new Stream(subscriber, fetch, request);
        // The new reader comes first, because a fetch without readers stops.
        fetch.Add(stream, nowMs);
        if (replaced is not null) Remove(replaced, effects);
        (subscriber.Streams[request.Partition], subscriber.ById[request.Id]) = (stream, stream);
        fetches.Touch(fetch);
    }

    public void Unsubscribe(string peer, long id, List<NodeEffect> effects)
    {
        if (subscribers.GetValueOrDefault(peer)?.ById.GetValueOrDefault(id) is { } stream) Remove(stream, effects);
    }

    public void Demand(string peer, Demand demand, long nowMs, List<NodeEffect> effects)
    {
        if (!subscribers.TryGetValue(peer, out var subscriber)) return;
        var room = subscriber.Room;
        (subscriber.HeardMs, subscriber.Shards) = (nowMs, demand.Shards);
        // A higher number refers to runs from before this node last forgot the subscriber.
        if (demand.ReceivedBytes <= subscriber.SentBytes) subscriber.ReceivedBytes = Math.Max(subscriber.ReceivedBytes, demand.ReceivedBytes);
        if (subscriber.Room != room) fetches.TouchAll();
        foreach (var id in demand.Active) SetPaused(subscriber, id, false);
        foreach (var id in demand.Paused) SetPaused(subscriber, id, true);
        if (!demand.IsComplete) return;
        HashSet<long> listed = [.. demand.Active, .. demand.Paused];
        foreach (var stream in subscriber.Streams.Values.Where(stream => !listed.Contains(stream.Id)).ToList()) End(stream, effects);
    }

    /// <summary>Answers the new subscriptions of a fetch that has just settled, and ends those that lag.</summary>
    public void Settled(SharedFetch fetch, List<NodeEffect> effects)
    {
        for (var index = 0; index < subscribers.Count; index++)
        {
            if (subscribers.GetValueAtIndex(index).Streams.GetValueOrDefault(fetch.Opening.Partition) is not { } stream) continue;
            if (stream.Next < fetch.FrontStart) End(stream, effects);
            else if (!stream.IsAccepted) effects.Add(new SendToPeer(stream.Subscriber.Name, new SubscriptionAccepted(stream.Id)));
            stream.IsAccepted = true;
        }
    }

    /// <summary>Ends the subscriptions to the partitions that are now assigned to other nodes.</summary>
    public void UsePeers(RelayPeers peers, List<NodeEffect> effects)
    {
        End(opening => peers.RelayOf(opening) is not null, effects);
        foreach (var gone in paces.Keys.Except(peers.Names).ToList()) paces.Remove(gone);
    }

    /// <summary>Ends the subscriptions to the matching partitions.</summary>
    public void End(Func<SourceOpening, bool> matches, List<NodeEffect> effects)
    {
        foreach (var stream in subscribers.Values.SelectMany(subscriber => subscriber.Streams.Values).Where(stream => matches(stream.Fetch.Opening)).ToList())
            End(stream, effects);
    }

    /// <summary>Forgets a subscriber without telling it.</summary>
    public void Forget(string peer, List<NodeEffect> effects)
    {
        if (!subscribers.Remove(peer, out var subscriber)) return;
        foreach (var stream in subscriber.Streams.Values.ToList()) Remove(stream, effects);
    }

    /// <summary>Sends the status to each subscriber, and forgets those that are silent.</summary>
    public void Heartbeat(long nowMs, List<NodeEffect> effects)
    {
        foreach (var subscriber in subscribers.Values.ToList())
        {
            if (Math.Abs(nowMs - subscriber.HeardMs) >= limits.SilenceMs) Forget(subscriber.Name, effects);
            List<StreamStatus> streams = [.. subscriber.Streams.Values.Select(stream => new StreamStatus(stream.Id, stream.Next, stream.Fetch.FrontNext))];
            effects.Add(new SendToPeer(subscriber.Name, new RelayStatus(subscriber.SentBytes, streams)));
        }
    }

    private void SetPaused(Subscriber subscriber, long id, bool isPaused)
    {
        if (!subscriber.ById.TryGetValue(id, out var stream) || stream.IsPaused == isPaused) return;
        stream.IsPaused = isPaused;
        fetches.Touch(stream.Fetch);
    }

    private void End(Stream stream, List<NodeEffect> effects)
    {
        Remove(stream, effects);
        effects.Add(new SendToPeer(stream.Subscriber.Name, new SubscriptionEnded(stream.Id)));
    }

    private void Remove(Stream stream, List<NodeEffect> effects)
    {
        stream.Subscriber.Streams.Remove(stream.Fetch.Opening.Partition);
        stream.Subscriber.ById.Remove(stream.Id);
        stream.Fetch.Remove(stream, effects);
        fetches.Touch(stream.Fetch);
    }

    /// <summary>A node that subscribes to partitions of this node.</summary>
    private sealed class Subscriber(string name, ReaderPace pace, FetchLimits limits)
    {
        public string Name => name;
        public ReaderPace Pace => pace;
        public SortedList<TopicPartition, Stream> Streams { get; } = [];
        public Dictionary<long, Stream> ById { get; } = [];
        public ShardSet Shards { get; set; } = ShardSet.Empty;
        public long HeardMs { get; set; }
        public long SentBytes { get; set; }
        public long ReceivedBytes { get; set; }

        /// <summary>Which runs may be sent. A backlog may use half of the limit, so that it does not delay fresh records.</summary>
        public (bool ForBacklog, bool ForFresh) Room =>
            (SentBytes - ReceivedBytes < limits.InFlightBytes / 2, SentBytes - ReceivedBytes < limits.InFlightBytes);
    }

    /// <summary>One subscription.</summary>
    private sealed class Stream(Subscriber subscriber, SharedFetch fetch, Subscribe request) : RunReader(subscriber.Pace)
    {
        public long Id => request.Id;
        public Subscriber Subscriber => subscriber;
        public SharedFetch Fetch => fetch;
        public long Next { get; private set; } = request.From;
        public bool IsPaused { get; set; }
        public bool IsAccepted { get; set; }

        public override bool UsesCatchUpFetch => false;

        public override long? PositionIn(SourceOpening opening) => Next;

        public override bool IsReady(SourceOpening opening) => !IsPaused && (fetch.HasBacklog ? subscriber.Room.ForBacklog : subscriber.Room.ForFresh);

        // The buffer may still hold runs that this node received as a subscriber, before it became the relay.
        public override bool Accepts(RoutedRun run) => run.Shards is null;

        public override bool Receive(RoutedRun run, long nowMs, List<NodeEffect> effects)
        {
            Next = run.To;
            subscriber.SentBytes += run.Weight;
            run.Retain();
            effects.Add(new SendToPeer(
                subscriber.Name, new StreamedRun(Id, request.Partition, request.Fingerprint, subscriber.SentBytes, subscriber.Shards, run)));
            return true;
        }
    }
}
