using Analytics.Actors.Core.Shards;
using Analytics.Actors.Core.Sources;

namespace Analytics.Actors.Core.Fetching;

/// <summary>
/// Passes delivered runs to one shard, and divides the shard's capacity among the partitions. A run that does not fit waits for a turn. Topics take
/// turns, and so do the partitions of a topic.
/// </summary>
/// <remarks>
/// Invariants: A turn can end within a run, because one run can trigger more calls than the shard may hold, or exceed the shard's budget of work. The turns
/// of one topic stop before the shard is full, so a slow or blocked module leaves capacity for other topics. The shard can still be full of one topic's
/// calls, for example after a takeover.
/// The hub delivers nothing for a partition whose runs wait, so only the runs that were already on their way can queue here.
/// </remarks>
/// <param name="reports">Receives the reports for the hub.</param>
internal sealed class ShardReader(Shard shard, FetchLimits limits, List<ReaderReport> reports)
{
    // A topic may occupy this many times the free capacity. One topic thus gets 80% of the shard, and several busy topics get equal shares.
    private const double ShareFactor = 4;

    private readonly Dictionary<TopicPartition, Inbox> inboxes = [];

    // An inbox with runs is in one of these two lists. It waits for capacity in its topic's queue, or is blocked until the shard may read its partition.
    private readonly List<TopicQueue> turnOrder = [];
    private readonly List<Inbox> blocked = [];

    // The inboxes whose state may differ from their last report.
    private readonly Queue<Inbox> unreported = new();
    private (int Outbox, int Warming) blockingVersions;
    private long takenBytes;

    /// <summary>True if fetched records wait for capacity in the shard. One topic may wait although the shard is not full.</summary>
    public bool HasWaitingRuns => turnOrder.Count > 0;

    public void Open(SourceOpening opening)
    {
        Remove(opening.Partition);
        if (!opening.IsReadBy(shard.Id)) return;
        shard.Open(opening);
        var inbox = new Inbox(opening);
        inboxes.Add(opening.Partition, inbox);
        unreported.Enqueue(inbox);
    }

    public void Close(TopicPartition partition)
    {
        Remove(partition);
        shard.Warming.Remove(partition);
    }

    /// <summary>Stops reading all partitions and releases the waiting runs.</summary>
    public void Stop()
    {
        foreach (var partition in inboxes.Keys.ToList()) Remove(partition);
    }

    /// <summary>Passes a run to the shard, or retains it for a later turn. Ignores a run that does not contain the next offset.</summary>
    public void Receive(RoutedRun run, long nowMs)
    {
        if (!inboxes.TryGetValue(run.Partition, out var inbox) || !ReferenceEquals(inbox.Opening, run.Opening)) return;
        unreported.Enqueue(inbox);
        var next = NextOffset(inbox);
        // The hub takes the shard to be further ahead than it is, and would never deliver the missing records by itself.
        if (next < run.From) inbox.IsStarted = false;
        if (!(next >= run.From && next < run.To)) return;

        if (inbox.Runs.Count > 0)
        {
            inbox.Add(run);
            return;
        }

        var mayRead = shard.MayRead(inbox.Opening);
        var mustQueue = FindQueue(run.Partition.Topic) is not null;
        if (mayRead && TryTake(run, mustQueue ? 0 : FullnessMaxOf(run), nowMs)) return;

        inbox.Add(run);
        if (mayRead) Enqueue(inbox);
        else blocked.Add(inbox);
    }

    /// <summary>Gives turns while the shard has capacity, and reports the changes. Returns true if a partition had a turn.</summary>
    public bool Settle(long nowMs)
    {
        var hadTurn = false;
        while (NextTurn() is var (inbox, fullnessMax))
        {
            GiveTurn(inbox, fullnessMax, nowMs);
            hadTurn = true;
        }

        while (unreported.TryDequeue(out var changed)) Report(changed);
        return hadTurn;
    }

    // Returns null if the shard has no capacity for any waiting partition.
    private (Inbox Inbox, double FullnessMax)? NextTurn()
    {
        Unblock();
        for (var index = 0; index < turnOrder.Count; index++)
        {
            var queue = turnOrder[index];
            var inbox = queue.Inboxes[0];
            var fullnessMax = FullnessMaxOf(inbox.Runs.Peek());
            if (fullnessMax == 0) continue;
            queue.Inboxes.RemoveAt(0);
            turnOrder.RemoveAt(index);
            if (queue.Inboxes.Count > 0) turnOrder.Add(queue);
            return (inbox, fullnessMax);
        }

        return null;
    }

    private void GiveTurn(Inbox inbox, double fullnessMax, long nowMs)
    {
        if (!shard.MayRead(inbox.Opening))
        {
            blocked.Add(inbox);
            return;
        }

        while (inbox.Runs.TryPeek(out var run) && shard.MayRead(inbox.Opening))
        {
            if (shard.FetchOffset(inbox.Opening) is null) inbox.Clear();
            else if (TryTake(run, fullnessMax, nowMs)) inbox.Runs.Dequeue().Release();
            else break;
        }

        // Even a partition that is now blocked goes to the end of the queue first, so that the other partitions are unblocked before it.
        if (inbox.Runs.Count > 0) Enqueue(inbox);
        else unreported.Enqueue(inbox);
    }

    // Returns false if the shard stopped before the end of the run.
    private bool TryTake(RoutedRun run, double fullnessMax, long nowMs)
    {
        if (!shard.Receive(run, fullnessMax, nowMs)) return false;
        takenBytes += run.Weight;
        if (takenBytes < limits.ProgressBytes) return true;
        takenBytes = 0;
        reports.Add(new ReaderProgressed(shard.Id));
        return true;
    }

    // Returns the fullness at which a turn of the run's topic would end, or 0 if the topic must wait.
    private double FullnessMaxOf(RoutedRun run)
    {
        if (shard.IsTurnOver) return 0;
        var fullness = shard.Fullness;
        var free = 1 - fullness;
        var ofTopic = shard.FullnessOf(run.Partition.Topic, limits.IsBacklog(run.Behind));
        // What the topic adds also reduces the free capacity.
        var capacity = ((ShareFactor * free) - ofTopic) / (ShareFactor + 1);
        return capacity > 0 ? fullness + capacity + (limits.TurnShare * free) : 0;
    }

    private void Unblock()
    {
        if (blocked.Count == 0) return;
        var versions = (shard.Outputs.Outbox.BackpressureVersion, shard.Warming.Version);
        if (versions == blockingVersions) return;
        blockingVersions = versions;
        for (var index = 0; index < blocked.Count; index++)
        {
            if (!shard.MayRead(blocked[index].Opening)) continue;
            Enqueue(blocked[index]);
            blocked.RemoveAt(index--);
        }
    }

    private void Enqueue(Inbox inbox)
    {
        var topic = inbox.Opening.Partition.Topic;
        var queue = FindQueue(topic);
        if (queue is null) turnOrder.Add(queue = new TopicQueue(topic));
        queue.Inboxes.Add(inbox);
    }

    private TopicQueue? FindQueue(string topic)
    {
        foreach (var queue in turnOrder)
        {
            if (queue.Topic == topic) return queue;
        }

        return null;
    }

    // Returns the offset that the next delivery must contain, or null if the shard cannot read on.
    private long? NextOffset(Inbox inbox)
    {
        if (shard.FetchOffset(inbox.Opening) is not { } offset) return null;
        return inbox.Runs.Count > 0 ? inbox.End : offset;
    }

    private void Report(Inbox inbox)
    {
        if (inbox.IsRemoved) return;
        var partition = inbox.Opening.Partition;
        if (NextOffset(inbox) is not { } next)
        {
            Remove(partition);
            return;
        }

        var isReady = inbox.Runs.Count == 0;
        var wasReady = inbox.WasReady || !inbox.IsStarted;
        if (!inbox.IsStarted) reports.Add(new ReaderStarted(shard.Id, inbox.Opening, next));
        if (isReady != wasReady) reports.Add(new ReadinessChanged(shard.Id, partition, isReady));
        inbox.IsStarted = true;
        inbox.WasReady = isReady;
    }

    private void Remove(TopicPartition partition)
    {
        if (!inboxes.Remove(partition, out var inbox)) return;
        reports.Add(new ReaderStopped(shard.Id, partition));
        inbox.IsRemoved = true;
        inbox.Clear();
        blocked.Remove(inbox);
        FindQueue(partition.Topic)?.Inboxes.Remove(inbox);
        turnOrder.RemoveAll(static queue => queue.Inboxes.Count == 0);
    }

    /// <summary>The consecutive runs of one partition that the shard has not completely taken.</summary>
    private sealed class Inbox(SourceOpening opening)
    {
        public SourceOpening Opening => opening;
        public Queue<RoutedRun> Runs { get; } = new();

        /// <summary>The offset after the last run.</summary>
        public long End { get; private set; }

        public bool IsRemoved { get; set; }

        // The state that was last reported to the hub.
        public bool IsStarted { get; set; }
        public bool WasReady { get; set; }

        public void Add(RoutedRun run)
        {
            run.Retain();
            Runs.Enqueue(run);
            End = run.To;
        }

        public void Clear()
        {
            while (Runs.TryDequeue(out var run)) run.Release();
        }
    }

    /// <summary>The partitions of one topic that wait for a turn, in order.</summary>
    private sealed record TopicQueue(string Topic)
    {
        public List<Inbox> Inboxes { get; } = [];
    }
}
