using Analytics.Actors.Core;

namespace Analytics.Actors.Engine.Checkpoints;

/// <summary>
/// How an outbox entry is produced: pipelined behind other in-flight entries, or alone after all earlier entries were acknowledged.
/// </summary>
internal enum SendMode
{
    /// <summary>
    /// Through the shared pipelined producer. It delivers to each partition in order and without gaps, and it fails permanently at the
    /// first undelivered message.
    /// </summary>
    Pipelined,

    /// <summary>Through a producer whose failure affects no other entry.</summary>
    Alone,
}

/// <summary>The delivery status of one send.</summary>
internal enum SendStatus
{
    /// <summary>The broker has stored the entry.</summary>
    Acknowledged,

    /// <summary>Delivery is unknown, for a reason unrelated to the entry.</summary>
    Interrupted,

    /// <summary>The broker rejected the entry or the produce batch that contained it.</summary>
    Refused,

    /// <summary>The entry was not sent, because another entry of its transaction cannot be.</summary>
    NotAttempted,
}

/// <summary>What a shard must do after a send has completed.</summary>
internal enum SendVerdict
{
    Nothing,

    /// <summary>All entries up to and including this one were delivered.</summary>
    Delivered,

    /// <summary>
    /// The broker rejected the entry when it was sent alone. It becomes a dead letter, and later entries wait for the checkpoint that
    /// records this.
    /// </summary>
    Undeliverable,
}

/// <summary>
/// Decides which outbox entries of a node's shards are produced to Kafka next, and how. Entries are pipelined in sequence order, and none
/// can arrive after a missing one. An entry sent in an earlier epoch may still arrive; its sequence number identifies it as a duplicate.
/// </summary>
/// <remarks>Invariants: A producer's first entry to a partition must be acknowledged before more follow, because a broker accepts any
/// sequence number from an unknown producer. The same applies after a long idle time, when the broker may have expired the producer's
/// state. After a producer fails, each shard resumes at its first unacknowledged entry. Rejected entries are retried one at a time to find
/// the faulty one. This class is not thread-safe; the host synchronizes access.</remarks>
/// <param name="forgottenAfterMs">How long a broker is guaranteed to keep an idle producer's state. The default of one hour is a fraction
/// of Kafka's own limit.</param>
internal sealed class OutputSender(long forgottenAfterMs = 3_600_000)
{
    private readonly Dictionary<(ShardId Shard, Epoch Epoch), Dictionary<TopicPartition, SendChannel>> shards = [];
    private readonly Dictionary<TopicPartition, Destination> destinations = [];
    private IReadOnlySet<string> missing = new HashSet<string>();
    private bool hasEnded;

    /// <summary>True if no pipelined producer is available, so every entry is sent alone.</summary>
    public bool IsAloneOnly { get; private set; }

    /// <summary>The generation number of the pipelined producer.</summary>
    public int Producer { get; private set; }

    /// <summary>
    /// Queues a shard's committed entries, which are in order per destination. Adds those that can be sent immediately to
    /// <paramref name="sends"/>.
    /// </summary>
    /// <param name="nowMs">The time of a monotonic clock.</param>
    public void Enqueue(ShardId shard, Epoch epoch, IReadOnlyList<OutboxEntry> entries, long nowMs, List<OutputSend> sends)
    {
        if (!shards.TryGetValue((shard, epoch), out var channels)) shards.Add((shard, epoch), channels = []);
        foreach (var entry in entries)
        {
            if (!channels.TryGetValue(entry.Destination, out var channel))
            {
                if (!destinations.TryGetValue(entry.Destination, out var destination))
                    destinations.Add(
                        entry.Destination, destination = new Destination { IsMissing = missing.Contains(entry.Destination.Topic) });
                channels.Add(entry.Destination, channel = new SendChannel(shard, epoch, destination));
            }

            channel.Waiting.Enqueue(entry);
            Pump(channel, nowMs, sends);
        }
    }

    /// <summary>
    /// Handles the completion of a send. Call it exactly once per send. Delay the call for an interrupted send that went alone, because the
    /// entry is retried immediately.
    /// </summary>
    public SendVerdict Complete(OutputSend send, SendStatus status, long nowMs, List<OutputSend> sends)
    {
        var channel = send.Channel;
        if (send.Mode == SendMode.Pipelined) UpdateDestination(send, status, nowMs, sends);
        if (channel.IsGone) return SendVerdict.Nothing;
        channel.InFlight--;
        var verdict = SendVerdict.Nothing;
        if (send.Mode == SendMode.Alone && status == SendStatus.Refused)
        {
            channel.Sent.Dequeue();
            channel.IsHeld = true;
            verdict = SendVerdict.Undeliverable;
        }
        else if (status == SendStatus.Acknowledged && !channel.IsInterrupted && ReferenceEquals(channel.Sent.Peek(), send.Entry))
        {
            channel.Sent.Dequeue();
            verdict = SendVerdict.Delivered;
        }
        else
        {
            channel.IsInterrupted = true;
            if (status == SendStatus.Refused) channel.AloneThrough = Math.Max(channel.AloneThrough, send.Entry.Sequence);
        }

        Pump(channel, nowMs, sends);
        return verdict;
    }

    /// <summary>
    /// Returns true if a partition with in-flight entries has been silent for so long that its broker may have expired the producer's
    /// state. The producer must then be closed, or later entries could arrive without the earlier ones. Call this several times per expiry
    /// period.
    /// </summary>
    public bool HasStalled(long nowMs)
    {
        if (hasEnded) return false;
        foreach (var destination in destinations.Values)
        {
            if (destination.OpenTo == Producer && destination.InFlight > 0 && destination.UsedMs <= nowMs - forgottenAfterMs) return true;
        }

        return false;
    }

    /// <summary>Resumes sending after the failed pipelined producer has been replaced.</summary>
    public void ProducerReplaced(long nowMs, List<OutputSend> sends)
    {
        Producer++;
        hasEnded = false;
        PumpAll(nowMs, sends);
    }

    /// <summary>Switches to sending every entry alone, including the queued ones, because no pipelined producer is available.</summary>
    public void SendAlone(long nowMs, List<OutputSend> sends)
    {
        IsAloneOnly = true;
        PumpAll(nowMs, sends);
    }

    /// <summary>Tries the pipelined producer again, starting with the next entry.</summary>
    public void TryPipelining() => IsAloneOnly = false;

    /// <summary>
    /// Sets the complete set of topics that do not exist. Their entries wait, because sending them would repeatedly fail the producer that
    /// all other topics share.
    /// </summary>
    public void SetMissingTopics(IReadOnlySet<string> topics, long nowMs, List<OutputSend> sends)
    {
        missing = topics;
        foreach (var (partition, destination) in destinations) destination.IsMissing = topics.Contains(partition.Topic);
        PumpAll(nowMs, sends);
    }

    /// <summary>Resumes a destination after the checkpoint with the rejected entry's dead letter or parts has committed.</summary>
    /// <param name="removedUpTo">The last entry that this checkpoint has removed.</param>
    public void Released(ShardId shard, Epoch epoch, TopicPartition destination, long removedUpTo, long nowMs, List<OutputSend> sends)
    {
        if (!shards.TryGetValue((shard, epoch), out var channels) || !channels.TryGetValue(destination, out var channel)) return;
        while (channel.Waiting.TryPeek(out var entry) && entry.Sequence <= removedUpTo) channel.Waiting.Dequeue();
        channel.IsHeld = false;
        Pump(channel, nowMs, sends);
    }

    /// <summary>Stops sending for a shard that was given up in this epoch. In-flight entries may still arrive.</summary>
    public void Abandon(ShardId shard, Epoch epoch)
    {
        if (!shards.Remove((shard, epoch), out var channels)) return;
        foreach (var channel in channels.Values) channel.IsGone = true;
    }

    // Updates the state of the destination and the producer, which all shards share.
    private void UpdateDestination(OutputSend send, SendStatus status, long nowMs, List<OutputSend> sends)
    {
        var destination = send.Channel.Destination;
        destination.InFlight--;
        if (send.Producer != Producer) return;
        if (status != SendStatus.Acknowledged)
        {
            hasEnded = true;
            return;
        }

        destination.UsedMs = nowMs;
        if (destination.OpenTo == Producer) return;
        destination.OpenTo = Producer;
        var waiting = destination.Waiting.ToArray();
        destination.Waiting.Clear();
        foreach (var channel in waiting) Pump(channel, nowMs, sends);
    }

    private void PumpAll(long nowMs, List<OutputSend> sends)
    {
        foreach (var channel in shards.Values.SelectMany(channels => channels.Values)) Pump(channel, nowMs, sends);
    }

    private void Pump(SendChannel channel, long nowMs, List<OutputSend> sends)
    {
        if (channel.IsGone || channel.IsHeld || channel.Destination.IsMissing) return;
        if (channel.IsInterrupted)
        {
            if (channel.InFlight > 0) return;
            channel.Restart();
        }

        while (channel.Waiting.TryPeek(out var entry))
        {
            if (IsAloneOnly || entry.Sequence <= channel.AloneThrough)
            {
                if (channel.InFlight == 0) Send(channel, SendMode.Alone, sends);
                return;
            }

            // An entry that is in flight alone or through a failed producer may still fail, so nothing may follow it yet.
            if (hasEnded || (channel.InFlight > 0 && channel.SentBy != Producer)) return;
            var destination = channel.Destination;
            if (!destination.IsKnownTo(Producer, nowMs - forgottenAfterMs))
            {
                destination.Waiting.Add(channel);
                if (destination.OpeningBy == Producer && destination.InFlight > 0) return;
                destination.OpenTo = -1;
                destination.OpeningBy = Producer;
                Send(channel, SendMode.Pipelined, sends);
                return;
            }

            Send(channel, SendMode.Pipelined, sends);
        }
    }

    private void Send(SendChannel channel, SendMode mode, List<OutputSend> sends)
    {
        var entry = channel.Waiting.Dequeue();
        channel.Sent.Enqueue(entry);
        channel.InFlight++;
        channel.SentBy = mode == SendMode.Pipelined ? Producer : -1;
        if (mode == SendMode.Pipelined) channel.Destination.InFlight++;
        sends.Add(new OutputSend(channel, entry, mode, Producer));
    }

    /// <summary>The producer state of one topic partition, shared by all shards.</summary>
    internal sealed class Destination
    {
        /// <summary>The producer generation that the partition's broker knows; -1 if none.</summary>
        public int OpenTo { get; set; } = -1;

        /// <summary>The last producer generation that sent its first message to the partition.</summary>
        public int OpeningBy { get; set; } = -1;

        /// <summary>When the last message was acknowledged.</summary>
        public long UsedMs { get; set; }

        /// <summary>Number of messages in flight through a pipelined producer.</summary>
        public int InFlight { get; set; }

        /// <summary>True if the topic does not exist.</summary>
        public bool IsMissing { get; set; }

        /// <summary>The channels that wait for the acknowledgement of the producer's first message.</summary>
        public HashSet<SendChannel> Waiting { get; } = [];

        public bool IsKnownTo(int producer, long sinceMs) => OpenTo == producer && (InFlight > 0 || UsedMs > sinceMs);
    }

    /// <summary>The send queue of one shard and epoch for one destination.</summary>
    internal sealed class SendChannel(ShardId shard, Epoch epoch, Destination destination)
    {
        public ShardId Shard => shard;
        public Epoch Epoch => epoch;
        public Destination Destination => destination;

        /// <summary>The entries that were sent but not acknowledged, in order. They precede the waiting entries.</summary>
        public Queue<OutboxEntry> Sent { get; } = new();
        public Queue<OutboxEntry> Waiting { get; private set; } = new();

        /// <summary>Number of sends that have not completed.</summary>
        public int InFlight { get; set; }

        /// <summary>The producer generation of the in-flight entries; -1 if they were sent alone.</summary>
        public int SentBy { get; set; }

        /// <summary>True if a send failed. Sending restarts at the failed entry after all in-flight sends have completed.</summary>
        public bool IsInterrupted { get; set; }

        /// <summary>Entries up to and including this sequence number are sent alone.</summary>
        public long AloneThrough { get; set; } = -1;

        /// <summary>True while the channel waits for the checkpoint that dead-letters a rejected entry.</summary>
        public bool IsHeld { get; set; }
        public bool IsGone { get; set; }

        public void Restart()
        {
            Waiting = new Queue<OutboxEntry>(Sent.Concat(Waiting));
            Sent.Clear();
            IsInterrupted = false;
        }
    }
}

/// <summary>One send of an outbox entry, as scheduled by <see cref="OutputSender"/>.</summary>
internal sealed class OutputSend
{
    internal OutputSend(OutputSender.SendChannel channel, OutboxEntry entry, SendMode mode, int producer)
    {
        Channel = channel;
        Entry = entry;
        Mode = mode;
        Producer = producer;
    }

    internal OutputSender.SendChannel Channel { get; }

    public ShardId Shard => Channel.Shard;
    public Epoch Epoch => Channel.Epoch;
    public OutboxEntry Entry { get; }
    public SendMode Mode { get; }

    /// <summary>The generation number of the pipelined producer when the send started.</summary>
    public int Producer { get; }
}
