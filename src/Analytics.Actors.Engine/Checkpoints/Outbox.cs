using Analytics.Actors.Core;

namespace Analytics.Actors.Engine.Checkpoints;

/// <summary>
/// A shard's transactional outbox, for Kafka topics and for other shards. An entry gets its destination and sequence number when it is
/// added. It may be sent only after its checkpoint has committed, and it is removed when it is acknowledged. <see cref="OutputSender"/> and
/// <see cref="MessageSender"/> do the sending.
/// </summary>
/// <remarks>Sequence numbers are contiguous for each topic partition. Entries for other shards share one counter, because they have too
/// many destinations to keep a counter for each.</remarks>
internal sealed class Outbox
{
    private readonly Dictionary<TopicPartition, OutboxChannel> channels = [];

    // The channels to Kafka partitions, in order of creation.
    private readonly List<(TopicPartition Destination, OutboxChannel Channel)> partitions = [];
    private readonly List<OutboxEntry> added = [];
    private readonly List<OutboxEntry> sendable = [];
    private readonly List<OutboxEntry> sendableMessages = [];

    // Pending bytes for other shards, by the source partition that caused them.
    private readonly Dictionary<TopicPartition, long> waitingOf = [];
    private readonly HashSet<TopicPartition> removed = [];

    // After the broker rejects an entry, its destination is held until a checkpoint has removed that entry. Then it is released.
    private readonly List<HeldDestination> held = [];
    private readonly List<OutboxAcknowledgement> released = [];

    // Outputs whose checkpoint was rejected. They are never sent.
    private int notCommitted;

    /// <summary>Total size of the unacknowledged entries.</summary>
    public long Bytes { get; private set; }

    /// <summary>Number of unacknowledged entries.</summary>
    public int Count { get; private set; }

    /// <summary>Total size of the unacknowledged entries for Kafka topics.</summary>
    public long OutputBytes { get; private set; }
    public int OutputCount { get; private set; }

    /// <summary>Number of committed outputs that have not been acknowledged.</summary>
    public int UnacknowledgedCount => OutputCount - added.Count(entry => !MessageChannel.Is(entry.Destination)) - notCommitted;

    /// <summary>The sequence number of the last entry for another shard.</summary>
    public long LastMessageSequence { get; private set; }

    /// <summary>
    /// Backpressure limit: the shard stops reading a source partition when its pending messages to other shards exceed this size.
    /// </summary>
    public long BytesOfSourceMax
    {
        get;
        set
        {
            field = value;
            BackpressureVersion++;
        }
    } = long.MaxValue;

    /// <summary>Changes whenever backpressure on a source partition starts or ends.</summary>
    public int BackpressureVersion { get; private set; }

    /// <summary>
    /// True if messages that belong to no source partition are pending. They must be delivered before the shard reads any source.
    /// </summary>
    public bool HasPriorityMessages => waitingOf.ContainsKey(default);

    /// <summary>Returns true if the pending messages that a source partition caused exceed their limit.</summary>
    public bool IsFull(TopicPartition source) =>
        waitingOf.Count > 0 && waitingOf.TryGetValue(source, out var bytes) && bytes > BytesOfSourceMax;

    /// <summary>Returns the size of the pending messages that a source partition caused.</summary>
    public long PendingBytesOf(TopicPartition source) => waitingOf.GetValueOrDefault(source);

    /// <summary>Returns the last pending entry of each channel of station events.</summary>
    public IEnumerable<OutboxEntry> LastPendingEvents() =>
        from pair in channels
        where pair.Value.Entries.Count > 0 && pair.Key.Topic.StartsWith(MessageChannel.Events, StringComparison.Ordinal)
        select pair.Value.Entries.Last().Entry;

    /// <summary>Returns the unacknowledged entries of the matching destinations, in order for each destination.</summary>
    public IEnumerable<OutboxEntry> PendingFor(Predicate<TopicPartition> matches) =>
        from pair in channels where pair.Value.Entries.Count > 0 && matches(pair.Key) from queued in pair.Value.Entries select queued.Entry;

    /// <summary>True if a channel has entries that its receiver has not acknowledged.</summary>
    public bool HasEntriesFor(TopicPartition channel) => channels.GetValueOrDefault(channel)?.Entries.Count > 0;

    public bool IsAcknowledged(OutboxEntry entry) => channels[entry.Destination].AcknowledgedUpTo >= entry.Sequence;

    /// <summary>True if entries wait for a checkpoint, because they are new or because they follow a rejected entry.</summary>
    public bool IsWaiting => added.Count > 0 || held.Count > 0;

    /// <summary>True if acknowledged entries are still in the store, where a new owner would find and resend them.</summary>
    public bool HasAcknowledged => removed.Count > 0;

    /// <summary>The next sequence number of each topic partition, for the shard's persisted state.</summary>
    public IEnumerable<KeyValuePair<TopicPartition, long>> NextSequences => Enumerable.Range(0, PartitionCount).Select(NextSequenceAt);

    /// <summary>The number of topic partitions that have a sequence.</summary>
    public int PartitionCount => partitions.Count;

    /// <summary>Returns one element of <see cref="NextSequences"/>.</summary>
    public KeyValuePair<TopicPartition, long> NextSequenceAt(int index) =>
        new(partitions[index].Destination, partitions[index].Channel.NextSequence);

    public void Restore(TopicPartition destination, long nextSequence) => ChannelOf(destination).NextSequence = nextSequence;

    public void Restore(long lastMessageSequence) => LastMessageSequence = Math.Max(LastMessageSequence, lastMessageSequence);

    /// <summary>Restores an entry that a takeover read. Every restored entry is sent again.</summary>
    public void Restore(OutboxEntry entry) => (Enqueue(entry).IsMessage ? sendableMessages : sendable).Add(entry);

    /// <summary>Returns the sequence number that the next entry for a destination must have.</summary>
    public long NextSequence(TopicPartition destination) =>
        ChannelOf(destination) is { IsMessage: false } channel ? channel.NextSequence : LastMessageSequence + 1;

    /// <summary>Adds an entry, which must have the next sequence number of its destination.</summary>
    public void Add(OutboxEntry entry)
    {
        Enqueue(entry);
        added.Add(entry);
    }

    /// <summary>Returns the entries added since the last call, for a checkpoint.</summary>
    public IReadOnlyList<OutboxEntry> TakeAdded()
    {
        if (added.Count == 0) return [];
        OutboxEntry[] taken = [.. added];
        added.Clear();
        return taken;
    }

    /// <summary>Returns the acknowledgements received since the last call, for a checkpoint.</summary>
    public IReadOnlyList<OutboxAcknowledgement> TakeRemoved()
    {
        if (removed.Count == 0) return [];
        var taken = new OutboxAcknowledgement[removed.Count];
        var count = 0;
        foreach (var destination in removed)
            taken[count++] = new OutboxAcknowledgement(destination, channels[destination].AcknowledgedUpTo);
        Array.Sort(taken, static (left, right) => left.Destination.CompareTo(right.Destination));
        removed.Clear();
        return taken;
    }

    /// <summary>
    /// Returns the destinations that rejected an entry since the last call. The checkpoint being taken removes those entries.
    /// </summary>
    public IReadOnlyList<HeldDestination> TakeHeld()
    {
        if (held.Count == 0) return [];
        HeldDestination[] taken = [.. held];
        held.Clear();
        return taken;
    }

    /// <summary>Makes the entries of a committed checkpoint sendable, and releases the destinations that waited for it.</summary>
    public void Committed(IReadOnlyList<OutboxEntry> entries, IReadOnlyList<HeldDestination> waited)
    {
        for (var index = 0; index < entries.Count; index++)
            (MessageChannel.Is(entries[index].Destination) ? sendableMessages : sendable).Add(entries[index]);
        for (var index = 0; index < waited.Count; index++)
            released.Add(new OutboxAcknowledgement(waited[index].Destination, channels[waited[index].Destination].AcknowledgedUpTo));
    }

    /// <summary>
    /// Handles a rejected checkpoint. Its entries are never sent, and any later checkpoint records only acknowledgements.
    /// </summary>
    public void NotCommitted(IReadOnlyList<OutboxEntry> entries, IReadOnlyList<HeldDestination> waited)
    {
        notCommitted += entries.Count(entry => !MessageChannel.Is(entry.Destination));
        held.AddRange(waited);
    }

    /// <summary>
    /// Returns all acknowledgements so far. Rejected and withdrawn entries are excluded, because their replacements have not been committed.
    /// </summary>
    public IReadOnlyList<OutboxAcknowledgement> AllAcknowledged() =>
    [
        .. channels.OrderBy(channel => channel.Key)
            .Select(channel => new OutboxAcknowledgement(channel.Key, LastBeforeRefusal(channel.Key) ?? channel.Value.AcknowledgedUpTo))
            .Where(acknowledged => acknowledged.UpToSequence >= 0),
    ];

    private long? LastBeforeRefusal(TopicPartition destination) => held.Find(one => one.Destination == destination)?.RefusedSequence - 1;

    /// <summary>Returns the destinations that were released since the last call, each with the last entry that has left the outbox.</summary>
    public IReadOnlyList<OutboxAcknowledgement> TakeReleased()
    {
        if (released.Count == 0) return [];
        OutboxAcknowledgement[] taken = [.. released];
        released.Clear();
        return taken;
    }

    /// <summary>Collects the entries for Kafka topics that have committed since the last call, in order per destination.</summary>
    public void TakeSendable(List<OutboxEntry> taken)
    {
        taken.AddRange(sendable);
        sendable.Clear();
    }

    /// <summary>Passes the entries for other shards that have committed since the last call to the sender.</summary>
    public void TakeMessages(MessageSender to)
    {
        foreach (var entry in sendableMessages) to.Add(entry);
        sendableMessages.Clear();
    }

    /// <summary>Removes a destination's entries up to and including this sequence number. Stale acknowledgements are ignored.</summary>
    public void Acknowledged(TopicPartition destination, long upToSequence)
    {
        if (!channels.TryGetValue(destination, out var channel) || upToSequence <= channel.AcknowledgedUpTo) return;
        var before = channel.Entries.Count;
        while (channel.Entries.TryPeek(out var entry) && entry.Sequence <= upToSequence)
        {
            channel.Entries.Dequeue();
            channel.AcknowledgedUpTo = entry.Sequence;
            Tally(channel, -1, -entry.Bytes);
        }

        if (channel.Entries.Count < before) removed.Add(destination);
    }

    /// <summary>
    /// Handles an entry that the broker rejected after it accepted all earlier ones. Returns the entry, or null if it was already removed.
    /// </summary>
    public OutboxEntry? Refused(TopicPartition destination, long sequence)
    {
        Acknowledged(destination, sequence - 1);
        if (!channels.TryGetValue(destination, out var channel) || !channel.Entries.TryPeek(out var entry) || entry.Sequence != sequence)
            return null;
        Acknowledged(destination, sequence);
        held.Add(new HeldDestination(destination, sequence));
        return entry.Entry;
    }

    /// <summary>Removes and returns the entries that wait behind a rejected one. None of them can be sent before the next checkpoint has committed.</summary>
    public List<OutboxEntry> Withdraw(TopicPartition destination)
    {
        Invariant.Require(held.Exists(one => one.Destination == destination));
        List<OutboxEntry> withdrawn = [.. channels[destination].Entries.Select(queued => queued.Entry)];
        Acknowledged(destination, long.MaxValue);
        added.RemoveAll(entry => entry.Destination == destination);
        return withdrawn;
    }

    private OutboxChannel Enqueue(OutboxEntry entry)
    {
        var channel = ChannelOf(entry.Destination);
        if (channel.IsMessage) Restore(entry.Sequence);
        else channel.NextSequence = Math.Max(channel.NextSequence, entry.Sequence + 1);
        channel.Entries.Enqueue((entry, entry.Sequence, entry.Value.Length));
        Tally(channel, 1, entry.Value.Length);
        return channel;
    }

    private void Tally(OutboxChannel channel, int entries, long bytes)
    {
        Count += entries;
        Bytes += bytes;
        if (channel.IsMessage)
        {
            AddWaiting(channel.Source, bytes);
        }
        else
        {
            OutputCount += entries;
            OutputBytes += bytes;
        }
    }

    private void AddWaiting(TopicPartition source, long bytes)
    {
        var before = waitingOf.GetValueOrDefault(source);
        var now = before + bytes;
        if (now > 0) waitingOf[source] = now;
        else waitingOf.Remove(source);
        if (before > BytesOfSourceMax != now > BytesOfSourceMax || (now <= 0 && source == default)) BackpressureVersion++;
    }

    private OutboxChannel ChannelOf(TopicPartition destination)
    {
        if (channels.TryGetValue(destination, out var channel)) return channel;
        channels.Add(destination, channel = new OutboxChannel(destination));
        if (!channel.IsMessage) partitions.Add((destination, channel));
        return channel;
    }

    private sealed class OutboxChannel(TopicPartition destination)
    {
        /// <summary>True if the destination is another shard.</summary>
        public readonly bool IsMessage = MessageChannel.Is(destination);

        /// <summary>The source partition that the messages originate from.</summary>
        public readonly TopicPartition Source = MessageChannel.Is(destination)
            ? MessageChannel.SourceOf(destination.Topic) ?? default : default;

        /// <summary>Sequence and size are stored inline, because an entry has left the CPU cache by the time it is acknowledged.</summary>
        public readonly Queue<(OutboxEntry Entry, long Sequence, int Bytes)> Entries = new();
        public long NextSequence;
        public long AcknowledgedUpTo = -1;
    }
}

/// <summary>A destination whose entries wait until the replacement of a rejected entry has committed.</summary>
internal sealed record HeldDestination(TopicPartition Destination, long RefusedSequence);
