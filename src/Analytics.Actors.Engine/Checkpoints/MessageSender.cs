using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Google.Protobuf;

namespace Analytics.Actors.Engine.Checkpoints;

/// <summary>
/// Sends outbox entries to other shards with at-least-once delivery. Each channel is sent in order, and entries are resent until the
/// receiver has committed their effects. The transport may lose, delay, duplicate or reorder messages.
/// </summary>
/// <param name="lingerMs">How long a receiver may delay an acknowledgement that this sender does not need yet.</param>
internal sealed class MessageSender(long lingerMs = 0)
{
    /// <summary>The limit of in-flight bytes per channel. One entry may exceed it.</summary>
    public const int InFlightBytesMax = 256 * 1024;

    // Resends can start early because the receiver is normally close. A receiver that is being taken over requests a resend when it is
    // ready.
    private const long ResendFirstMs = 500, ResendMaxMs = 2_000;

    private readonly SortedDictionary<TopicPartition, OutboundChannel> channels = [];
    private readonly List<OutboundChannel> touched = [];

    // The last acknowledged entry of each channel. A fenced owner of the receiver lacks it, and must not continue with later entries.
    private readonly Dictionary<TopicPartition, long> acknowledged = [];

    /// <summary>When the next resend is due, in ms; null if nothing is in flight.</summary>
    public long? DueMs { get; private set; }

    /// <summary>A channel of batches needs no prompt acknowledgement while it has at most this many bytes in flight.</summary>
    public long LingerBytesMax { get; set; }

    /// <summary>Appends a committed entry to its channel.</summary>
    public void Add(OutboxEntry entry)
    {
        if (!channels.TryGetValue(entry.Destination, out var channel))
            channels.Add(entry.Destination, channel = new OutboundChannel(entry.Destination));
        channel.Waiting.Add(entry);
        Touch(channel);
    }

    /// <summary>Removes a channel's entries up to and including this sequence number, whose effects the receiver has committed.</summary>
    public void Acknowledge(TopicPartition name, long upToSequence)
    {
        if (!channels.TryGetValue(name, out var channel)) return;
        var count = 0;
        while (count < channel.Waiting.Count && channel.Waiting[count].Sequence <= upToSequence) count++;
        if (count == 0) return;
        acknowledged[name] = channel.Waiting[count - 1].Sequence;
        channel.Waiting.RemoveRange(0, count);
        channel.InFlight = Math.Max(0, channel.InFlight - count);
        channel.RepeatMs = null;
        channel.PauseMs = ResendFirstMs;
        if (channel.Waiting.Count > 0) Touch(channel);
        else channels.Remove(name);
    }

    /// <summary>Resends all unacknowledged entries to a shard that has capacity again or has just been taken over.</summary>
    public void Resend(ShardId receiver)
    {
        foreach (var channel in channels.Values)
        {
            if (channel.Name.Partition != receiver.Value) continue;
            channel.InFlight = 0;
            channel.RepeatMs = null;
            Touch(channel);
        }
    }

    /// <summary>Returns the unacknowledged entries of a channel, oldest first.</summary>
    public IReadOnlyList<OutboxEntry> PendingIn(TopicPartition name) => channels.GetValueOrDefault(name)?.Waiting ?? [];

    /// <summary>Returns the sequence number of a channel's last entry, or 0 if this sender has had none.</summary>
    public long LastIn(TopicPartition name) => PendingIn(name) is [.., var last] ? last.Sequence : acknowledged.GetValueOrDefault(name);

    /// <summary>Collects the entries that are due to be sent.</summary>
    public void Take(long nowMs, List<(ShardId To, MessageEntry Message)> messages)
    {
        if (IsDue(DueMs, nowMs))
        {
            DueMs = null;
            foreach (var channel in channels.Values)
            {
                if (IsDue(channel.RepeatMs, nowMs))
                {
                    channel.InFlight = 0;
                    channel.RepeatMs = null;
                    channel.PauseMs = Math.Min(2 * channel.PauseMs, ResendMaxMs);
                }

                Touch(channel);
            }
        }

        foreach (var channel in touched)
        {
            channel.IsTouched = false;
            Take(channel, nowMs, messages);
            if (channel.RepeatMs is { } due && !(DueMs <= due)) DueMs = due;
        }

        touched.Clear();
    }

    private void Take(OutboundChannel channel, long nowMs, List<(ShardId To, MessageEntry Message)> messages)
    {
        var afterAcknowledged = acknowledged.GetValueOrDefault(channel.Name, -1) + 1;
        var (bytes, lingerBytes) = (0L, MessageChannel.IsOfBatches(channel.Name.Topic) ? LingerBytesMax : 0);
        for (var index = 0; index < channel.InFlight; index++) bytes += channel.Waiting[index].Value.Length;
        for (; channel.InFlight < channel.Waiting.Count; channel.InFlight++)
        {
            var entry = channel.Waiting[channel.InFlight];
            // A channel stops only after an entry that has asked for a prompt acknowledgement.
            if (bytes > lingerBytes && bytes + entry.Value.Length > InFlightBytesMax) break;
            bytes += entry.Value.Length;
            messages.Add((new ShardId(channel.Name.Partition), new MessageEntry
            {
                Channel = channel.Name.Topic,
                Sequence = entry.Sequence,
                After = channel.InFlight > 0 ? channel.Waiting[channel.InFlight - 1].Sequence + 1 : afterAcknowledged,
                Value = UnsafeByteOperations.UnsafeWrap(entry.Value),
                AckMayLinger = bytes <= lingerBytes,
            }));
        }

        // The timer belongs to the oldest entry, so later entries do not postpone its resend.
        if (channel.InFlight > 0) channel.RepeatMs ??= nowMs + Math.Min(channel.PauseMs + (lingerBytes > 0 ? lingerMs : 0), ResendMaxMs);
    }

    // A due time that is too far ahead means that the clock was set back.
    private static bool IsDue(long? dueMs, long nowMs) => dueMs <= nowMs || dueMs > nowMs + ResendMaxMs;

    private void Touch(OutboundChannel channel)
    {
        if (channel.IsTouched) return;
        channel.IsTouched = true;
        touched.Add(channel);
    }

    private sealed class OutboundChannel(TopicPartition name)
    {
        public TopicPartition Name => name;

        /// <summary>The unacknowledged entries, in order. Those at the front are in flight.</summary>
        public List<OutboxEntry> Waiting { get; } = [];
        public int InFlight { get; set; }
        public long? RepeatMs { get; set; }
        public long PauseMs { get; set; } = ResendFirstMs;
        public bool IsTouched { get; set; }
    }
}
