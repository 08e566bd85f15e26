namespace Analytics.Actors.Core.Checkpoints;

/// <summary>How an entry leaves: behind others that are still under way, or after all before it have arrived.</summary>
internal enum SendWay
{
    /// <summary>
    /// Through the producer that takes many at once: what it sends to a partition arrives in order and without a gap, and the first
    /// message that does not arrive ends it.
    /// </summary>
    Many,

    /// <summary>Through one whose failures concern nobody else.</summary>
    Alone,
}

/// <summary>How a send ended.</summary>
internal enum SendEnd
{
    /// <summary>The broker has the entry.</summary>
    Acknowledged,

    /// <summary>It may or may not have it, for no fault of the entry.</summary>
    Interrupted,

    /// <summary>It does not take the entry, or the batch in which that came.</summary>
    Refused,
}

/// <summary>What follows for the shard from the end of a send.</summary>
internal enum SendVerdict
{
    Nothing,

    /// <summary>Everything up to this entry has arrived.</summary>
    Arrived,

    /// <summary>The entry was refused alone: it is a dead letter, and what is behind it waits for the checkpoint that says so.</summary>
    Undeliverable,
}

/// <summary>
/// Decides what of the outboxes of a node's shards is sent next, and how: in order of the sequences, many at a time, and none can
/// arrive behind a missing one. An entry that was handed to an earlier epoch may still arrive, and its sequence tells.
/// </summary>
/// <remarks>
/// Must keep true: what goes to a partition through one producer begins with an entry that is sent alone, because a broker takes any
/// sequence from a producer that it does not know; so does what follows a long silence, after which it may have forgotten it. After
/// a producer has ended, each shard's entries go on from the first that was not acknowledged; through what was refused they go one at
/// a time, so that the one at fault is found. Not safe for concurrent use: the host guards it.
/// </remarks>
/// <param name="forgottenAfterMs">How long a broker is sure to know a producer that sends nothing; an hour by default, a fraction of Kafka's own.</param>
internal sealed class OutputSender(long forgottenAfterMs = 3_600_000)
{
    private readonly Dictionary<(ShardId Shard, Epoch Epoch), Dictionary<TopicPartition, Lane>> shards = [];
    private readonly Dictionary<TopicPartition, Destination> destinations = [];
    private IReadOnlySet<string> missing = new HashSet<string>();
    private bool hasEnded;

    /// <summary>Nobody may have a producer that takes many: everything goes alone.</summary>
    public bool IsAloneOnly { get; private set; }

    /// <summary>The number of the producer that takes many.</summary>
    public int Producer { get; private set; }

    /// <summary>Committed entries of a shard, in order per destination; those to be sent now are added to <paramref name="sends"/>.</summary>
    /// <param name="nowMs">Of a clock that is not set.</param>
    public void Enqueue(ShardId shard, Epoch epoch, IReadOnlyList<OutboxEntry> entries, long nowMs, List<OutputSend> sends)
    {
        if (!shards.TryGetValue((shard, epoch), out var lanes)) shards.Add((shard, epoch), lanes = []);
        foreach (var entry in entries)
        {
            if (!lanes.TryGetValue(entry.Destination, out var lane))
            {
                if (!destinations.TryGetValue(entry.Destination, out var destination))
                    destinations.Add(entry.Destination, destination = new Destination { IsMissing = missing.Contains(entry.Destination.Topic) });
                lanes.Add(entry.Destination, lane = new Lane(shard, epoch, destination));
            }

            lane.Waiting.Enqueue(entry);
            GoOn(lane, nowMs, sends);
        }
    }

    /// <summary>A send has ended. To be told once of each; of one alone that was interrupted after a pause, because it goes again at once.</summary>
    public SendVerdict Ended(OutputSend send, SendEnd end, long nowMs, List<OutputSend> sends)
    {
        var lane = send.Lane;
        if (send.Way == SendWay.Many) Noted(send, end, nowMs, sends);
        if (lane.IsGone) return SendVerdict.Nothing;
        lane.UnderWay--;
        var verdict = SendVerdict.Nothing;
        if (send.Way == SendWay.Alone && end == SendEnd.Refused)
        {
            lane.Sent.Dequeue();
            lane.IsHeld = true;
            verdict = SendVerdict.Undeliverable;
        }
        else if (end == SendEnd.Acknowledged && !lane.IsInterrupted && ReferenceEquals(lane.Sent.Peek(), send.Entry))
        {
            lane.Sent.Dequeue();
            verdict = SendVerdict.Arrived;
        }
        else
        {
            lane.IsInterrupted = true;
            if (end == SendEnd.Refused) lane.AloneThrough = Math.Max(lane.AloneThrough, send.Entry.Sequence);
        }

        GoOn(lane, nowMs, sends);
        return verdict;
    }

    /// <summary>
    /// Something is under way to a partition from which nothing has been heard for so long that its broker may have forgotten the producer:
    /// that has to be ended, or what follows could arrive without it. To be asked a few times in the time that brokers are sure to remember.
    /// </summary>
    public bool HasStalled(long nowMs)
    {
        if (hasEnded) return false;
        foreach (var destination in destinations.Values)
        {
            if (destination.OpenTo == Producer && destination.UnderWay > 0 && destination.UsedMs <= nowMs - forgottenAfterMs) return true;
        }

        return false;
    }

    /// <summary>The producer that takes many has ended, and there is another one.</summary>
    public void Renewed(long nowMs, List<OutputSend> sends)
    {
        Producer++;
        hasEnded = false;
        GoOnAll(nowMs, sends);
    }

    /// <summary>Nobody may have a producer that takes many: what waits for one goes alone too.</summary>
    public void SendAlone(long nowMs, List<OutputSend> sends)
    {
        IsAloneOnly = true;
        GoOnAll(nowMs, sends);
    }

    /// <summary>Whether somebody may have one is tried again, with the next.</summary>
    public void TryMany() => IsAloneOnly = false;

    /// <summary>
    /// These topics are not there, and all others are: what is to go to them waits. Sent, it would end one producer after another, through
    /// which everything else goes.
    /// </summary>
    public void Miss(IReadOnlySet<string> topics, long nowMs, List<OutputSend> sends)
    {
        missing = topics;
        foreach (var (partition, destination) in destinations) destination.IsMissing = topics.Contains(partition.Topic);
        GoOnAll(nowMs, sends);
    }

    /// <summary>The checkpoint has committed in which the entry that was refused is a dead letter: what is behind it may leave.</summary>
    public void Released(ShardId shard, Epoch epoch, TopicPartition destination, long nowMs, List<OutputSend> sends)
    {
        if (!shards.TryGetValue((shard, epoch), out var lanes) || !lanes.TryGetValue(destination, out var lane)) return;
        lane.IsHeld = false;
        GoOn(lane, nowMs, sends);
    }

    /// <summary>The shard was given up in this epoch: what is under way may arrive, nothing more follows.</summary>
    public void Abandon(ShardId shard, Epoch epoch)
    {
        if (!shards.Remove((shard, epoch), out var lanes)) return;
        foreach (var lane in lanes.Values) lane.IsGone = true;
    }

    // What the end of a send tells of its destination and its producer, whoever sent it.
    private void Noted(OutputSend send, SendEnd end, long nowMs, List<OutputSend> sends)
    {
        var destination = send.Lane.Destination;
        destination.UnderWay--;
        if (send.Producer != Producer) return;
        if (end != SendEnd.Acknowledged)
        {
            hasEnded = true;
            return;
        }

        destination.UsedMs = nowMs;
        if (destination.OpenTo == Producer) return;
        destination.OpenTo = Producer;
        var waiting = destination.Waiting.ToArray();
        destination.Waiting.Clear();
        foreach (var lane in waiting) GoOn(lane, nowMs, sends);
    }

    private void GoOnAll(long nowMs, List<OutputSend> sends)
    {
        foreach (var lane in shards.Values.SelectMany(lanes => lanes.Values)) GoOn(lane, nowMs, sends);
    }

    private void GoOn(Lane lane, long nowMs, List<OutputSend> sends)
    {
        if (lane.IsGone || lane.IsHeld || lane.Destination.IsMissing) return;
        if (lane.IsInterrupted)
        {
            if (lane.UnderWay > 0) return;
            lane.BeginAgain();
        }

        while (lane.Waiting.TryPeek(out var entry))
        {
            if (IsAloneOnly || entry.Sequence <= lane.AloneThrough)
            {
                if (lane.UnderWay == 0) Send(lane, SendWay.Alone, sends);
                return;
            }

            // What is still on its way alone, or through a producer that has ended, may yet fail.
            if (hasEnded || (lane.UnderWay > 0 && lane.SentBy != Producer)) return;
            var destination = lane.Destination;
            if (!destination.IsKnownTo(Producer, nowMs - forgottenAfterMs))
            {
                destination.Waiting.Add(lane);
                if (destination.OpeningBy == Producer && destination.UnderWay > 0) return;
                destination.OpenTo = -1;
                destination.OpeningBy = Producer;
                Send(lane, SendWay.Many, sends);
                return;
            }

            Send(lane, SendWay.Many, sends);
        }
    }

    private void Send(Lane lane, SendWay way, List<OutputSend> sends)
    {
        var entry = lane.Waiting.Dequeue();
        lane.Sent.Enqueue(entry);
        lane.UnderWay++;
        lane.SentBy = way == SendWay.Many ? Producer : -1;
        if (way == SendWay.Many) lane.Destination.UnderWay++;
        sends.Add(new OutputSend(lane, entry, way, Producer));
    }

    /// <summary>A partition that shards write to.</summary>
    internal sealed class Destination
    {
        /// <summary>The producer that the partition's broker knows; -1: none of ours.</summary>
        public int OpenTo { get; set; } = -1;

        /// <summary>The producer whose first message is, or was, on its way there.</summary>
        public int OpeningBy { get; set; } = -1;

        /// <summary>When the last message arrived.</summary>
        public long UsedMs { get; set; }

        /// <summary>Messages on their way through a producer that takes many.</summary>
        public int UnderWay { get; set; }

        /// <summary>There is no such topic.</summary>
        public bool IsMissing { get; set; }

        /// <summary>Those that wait for the first message to arrive.</summary>
        public HashSet<Lane> Waiting { get; } = [];

        public bool IsKnownTo(int producer, long sinceMs) => OpenTo == producer && (UnderWay > 0 || UsedMs > sinceMs);
    }

    /// <summary>The way of one shard, in one epoch, to a destination.</summary>
    internal sealed class Lane(ShardId shard, Epoch epoch, Destination destination)
    {
        public ShardId Shard => shard;
        public Epoch Epoch => epoch;
        public Destination Destination => destination;

        /// <summary>Handed out and not acknowledged, in order; behind them what was not handed out yet.</summary>
        public Queue<OutboxEntry> Sent { get; } = new();
        public Queue<OutboxEntry> Waiting { get; private set; } = new();

        /// <summary>Sends whose end has not been told.</summary>
        public int UnderWay { get; set; }

        /// <summary>The producer through which they go; -1: they go alone.</summary>
        public int SentBy { get; set; }

        /// <summary>One has not arrived: what is under way ends first, then it begins again with that one.</summary>
        public bool IsInterrupted { get; set; }

        /// <summary>Up to this sequence entries go alone.</summary>
        public long AloneThrough { get; set; } = -1;

        /// <summary>Waits for the checkpoint that makes a refused entry a dead letter.</summary>
        public bool IsHeld { get; set; }
        public bool IsGone { get; set; }

        public void BeginAgain()
        {
            Waiting = new Queue<OutboxEntry>(Sent.Concat(Waiting));
            Sent.Clear();
            IsInterrupted = false;
        }
    }
}

/// <summary>An entry on its way, as <see cref="OutputSender"/> ordered it.</summary>
internal sealed class OutputSend
{
    internal OutputSend(OutputSender.Lane lane, OutboxEntry entry, SendWay way, int producer) => (Lane, Entry, Way, Producer) = (lane, entry, way, producer);

    internal OutputSender.Lane Lane { get; }

    public ShardId Shard => Lane.Shard;
    public Epoch Epoch => Lane.Epoch;
    public OutboxEntry Entry { get; }
    public SendWay Way { get; }

    /// <summary>The number of the producer that takes many, at the time.</summary>
    public int Producer { get; }
}
