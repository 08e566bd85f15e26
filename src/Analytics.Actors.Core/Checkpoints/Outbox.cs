namespace Analytics.Actors.Core.Checkpoints;

/// <summary>
/// What waits to leave a shard: for topics, and for other shards. An entry gets its destination and sequence when it is added, may leave
/// only after the checkpoint that recorded it has committed, and goes when it is acknowledged. <see cref="OutputSender"/> and
/// <see cref="MessageSender"/> say how they are sent.
/// </summary>
/// <remarks>
/// Sequences to a topic follow each other without a hole. All entries for other shards are numbered together, because their destinations
/// are too many to keep a number for each.
/// </remarks>
internal sealed class Outbox
{
    private readonly Dictionary<TopicPartition, Lane> lanes = [];
    private readonly List<OutboxEntry> added = [];
    private readonly List<OutboxEntry> sendable = [];
    private readonly List<OutboxEntry> tellable = [];

    // Bytes for other shards, by the source partition of which they came.
    private readonly Dictionary<TopicPartition, long> waitingOf = [];
    private readonly HashSet<TopicPartition> removed = [];

    // Destinations where an entry was refused: the others wait there until a checkpoint has taken it out, and those where one has.
    private readonly List<TopicPartition> held = [];
    private readonly List<TopicPartition> released = [];

    // Entries whose checkpoint was not taken: they never leave.
    private int notCommitted;

    /// <summary>Bytes of all entries that have not been acknowledged.</summary>
    public long Bytes { get; private set; }

    /// <summary>Entries that have not been acknowledged.</summary>
    public int Count { get; private set; }

    /// <summary>The same of those for topics alone.</summary>
    public long OutputBytes { get; private set; }
    public int OutputCount { get; private set; }

    /// <summary>Outputs that may leave, or have left, and have not been acknowledged.</summary>
    public int LeavingCount => OutputCount - added.Count(entry => !MessageLane.Is(entry.Destination)) - notCommitted;

    /// <summary>The last sequence that an entry for another shard got.</summary>
    public long LastTold { get; private set; }

    /// <summary>Of one source partition so much may wait for other shards, before the shard reads no further there.</summary>
    public long BytesOfSourceMax
    {
        get;
        set
        {
            field = value;
            RoomVersion++;
        }
    } = long.MaxValue;

    /// <summary>Changes whenever a source partition has too much waiting, or no more.</summary>
    public int RoomVersion { get; private set; }

    /// <summary>Something of no source partition waits for other shards, or for this one: it comes before all that is read.</summary>
    public bool HasFirst => waitingOf.ContainsKey(default);

    /// <summary>Too much of what came of a source partition waits for other shards.</summary>
    public bool IsFull(TopicPartition source) => waitingOf.Count > 0 && waitingOf.TryGetValue(source, out var bytes) && bytes > BytesOfSourceMax;

    /// <summary>Something waits for a checkpoint to leave: entries that none holds yet, or those behind one that was refused.</summary>
    public bool IsWaiting => added.Count > 0 || held.Count > 0;

    /// <summary>No checkpoint has taken out yet what was acknowledged: another owner would send it once more.</summary>
    public bool HasAcknowledged => removed.Count > 0;

    /// <summary>The next sequence of each destination, for the shard's state.</summary>
    public IEnumerable<KeyValuePair<TopicPartition, long>> NextSequences =>
        lanes.Where(pair => !pair.Value.IsMessage).Select(pair => KeyValuePair.Create(pair.Key, pair.Value.NextSequence));

    public void Restore(TopicPartition destination, long nextSequence) => LaneOf(destination).NextSequence = nextSequence;

    public void Restore(long lastTold) => LastTold = Math.Max(LastTold, lastTold);

    /// <summary>Puts back an entry read at takeover; all of them are sent again.</summary>
    public void Restore(OutboxEntry entry) => (Enqueue(entry).IsMessage ? tellable : sendable).Add(entry);

    /// <summary>The sequence that the next entry for a destination has to have.</summary>
    public long NextSequence(TopicPartition destination) => LaneOf(destination) is { IsMessage: false } lane ? lane.NextSequence : LastTold + 1;

    /// <summary>Adds an entry with that sequence.</summary>
    public void Add(OutboxEntry entry)
    {
        Enqueue(entry);
        added.Add(entry);
    }

    /// <summary>The entries added since the last call, for a checkpoint.</summary>
    public IReadOnlyList<OutboxEntry> TakeAdded()
    {
        if (added.Count == 0) return [];
        OutboxEntry[] taken = [.. added];
        added.Clear();
        return taken;
    }

    /// <summary>What has been acknowledged since the last call, for a checkpoint.</summary>
    public IReadOnlyList<OutboxAcknowledgement> TakeRemoved()
    {
        if (removed.Count == 0) return [];
        var taken = removed.Order().Select(destination => new OutboxAcknowledgement(destination, lanes[destination].AcknowledgedUpTo)).ToList();
        removed.Clear();
        return taken;
    }

    /// <summary>Where entries were refused since the last call; a checkpoint is about to take them out.</summary>
    public IReadOnlyList<TopicPartition> TakeHeld()
    {
        if (held.Count == 0) return [];
        TopicPartition[] taken = [.. held];
        held.Clear();
        return taken;
    }

    /// <summary>A checkpoint with these entries has committed: they may leave, and so may what waited for it.</summary>
    public void Committed(IReadOnlyList<OutboxEntry> entries, IReadOnlyList<TopicPartition> waited)
    {
        foreach (var entry in entries) (MessageLane.Is(entry.Destination) ? tellable : sendable).Add(entry);
        released.AddRange(waited);
    }

    /// <summary>The checkpoint with these entries was not taken and none will be again, but for what has left.</summary>
    public void NotCommitted(IReadOnlyList<OutboxEntry> entries, IReadOnlyList<TopicPartition> waited)
    {
        notCommitted += entries.Count(entry => !MessageLane.Is(entry.Destination));
        held.AddRange(waited);
    }

    /// <summary>
    /// All that was ever acknowledged. An entry that was refused stays: nothing tells of it yet.
    /// </summary>
    public IReadOnlyList<OutboxAcknowledgement> AllAcknowledged() =>
    [
        .. lanes.OrderBy(lane => lane.Key)
            .Select(lane => new OutboxAcknowledgement(lane.Key, held.Contains(lane.Key) ? lane.Value.AcknowledgedUpTo - 1 : lane.Value.AcknowledgedUpTo))
            .Where(acknowledged => acknowledged.UpToSequence >= 0),
    ];

    /// <summary>Takes the destinations where nothing waits for a checkpoint any more.</summary>
    public IReadOnlyList<TopicPartition> TakeReleased()
    {
        if (released.Count == 0) return [];
        TopicPartition[] taken = [.. released];
        released.Clear();
        return taken;
    }

    /// <summary>Takes the entries for topics that have committed since the last call, in order per destination.</summary>
    public void TakeSendable(List<OutboxEntry> taken)
    {
        taken.AddRange(sendable);
        sendable.Clear();
    }

    /// <summary>The same for other shards.</summary>
    public void TakeTellable(MessageSender to)
    {
        foreach (var entry in tellable) to.Add(entry);
        tellable.Clear();
    }

    /// <summary>The receiver has everything of a destination up to this sequence. A late echo changes nothing.</summary>
    public void Acknowledged(TopicPartition destination, long upToSequence)
    {
        if (!lanes.TryGetValue(destination, out var lane) || upToSequence <= lane.AcknowledgedUpTo) return;
        var before = lane.Entries.Count;
        while (lane.Entries.TryPeek(out var entry) && entry.Sequence <= upToSequence)
        {
            lane.Entries.Dequeue();
            lane.AcknowledgedUpTo = entry.Sequence;
            Tally(lane, -1, -entry.Bytes);
        }

        if (lane.Entries.Count < before) removed.Add(destination);
    }

    /// <summary>The broker has everything of a destination before this sequence, and does not take this entry. Null: it is not here any more.</summary>
    public OutboxEntry? Refused(TopicPartition destination, long sequence)
    {
        Acknowledged(destination, sequence - 1);
        if (!lanes.TryGetValue(destination, out var lane) || !lane.Entries.TryPeek(out var entry) || entry.Sequence != sequence) return null;
        Acknowledged(destination, sequence);
        held.Add(destination);
        return entry.Entry;
    }

    private Lane Enqueue(OutboxEntry entry)
    {
        var lane = LaneOf(entry.Destination);
        if (lane.IsMessage) Restore(entry.Sequence);
        else lane.NextSequence = Math.Max(lane.NextSequence, entry.Sequence + 1);
        lane.Entries.Enqueue((entry, entry.Sequence, entry.Value.Length));
        Tally(lane, 1, entry.Value.Length);
        return lane;
    }

    private void Tally(Lane lane, int entries, long bytes)
    {
        Count += entries;
        Bytes += bytes;
        if (lane.IsMessage)
        {
            AddWaiting(lane.Source, bytes);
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
        if (before > BytesOfSourceMax != now > BytesOfSourceMax || (now <= 0 && source == default)) RoomVersion++;
    }

    private Lane LaneOf(TopicPartition destination)
    {
        if (!lanes.TryGetValue(destination, out var lane)) lanes.Add(destination, lane = new Lane(destination));
        return lane;
    }

    private sealed class Lane(TopicPartition destination)
    {
        /// <summary>It goes to another shard.</summary>
        public readonly bool IsMessage = MessageLane.Is(destination);

        /// <summary>Of which source partition it tells.</summary>
        public readonly TopicPartition Source = MessageLane.Is(destination) ? MessageLane.SourceOf(destination.Topic) ?? default : default;

        /// <summary>With all that an acknowledgement asks of them: by then they have left the processor's cache.</summary>
        public readonly Queue<(OutboxEntry Entry, long Sequence, int Bytes)> Entries = new();
        public long NextSequence;
        public long AcknowledgedUpTo = -1;
    }
}
