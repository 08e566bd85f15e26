using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Stations;

namespace Analytics.Actors.Engine.Shards;

/// <summary>
/// Exchanges messages with other shards: the station events of misplaced records, and the manifests and outcomes of batches.
/// </summary>
internal sealed class ShardMessages(
    ShardSettings settings, ShardOutputs outputs, CallRegister calls, PartitionCursors cursors, ShardBacklog backlog, Arrivals arrivals,
    BatchInbox batches,
    MessageReceiver receiver)
{
    // The target size of one message to a shard.
    private const int MessageBytes = 64 * 1024;

    // Minimum interval between resend requests, because each request resends everything that is in flight.
    private const long ResendRequestMs = 500;

    private readonly Outbox outbox = outputs.Outbox;
    private readonly int shard = outputs.Shard.Value;
    private readonly MessageSender sender = new(settings.LingerMs);
    private readonly List<(ShardId To, MessageEntry Entry)> entries = [];
    private readonly List<(ShardId To, MessageAck Ack)> acks = [];

    // The messages that are being assembled, by receiving shard.
    private readonly SortedList<int, (ShardMessage Message, long Bytes)> messages = [];
    private long? askedMs;

    /// <summary>The time in milliseconds of the next resend, or null if nothing is unacknowledged.</summary>
    public long? NextDueMs => sender.DueMs;

    /// <summary>Processes the entries and acknowledgements in a message from another shard.</summary>
    public void Receive(ShardMessage message, long nowMs)
    {
        if (message.StoreId != settings.StoreId) return;
        for (var index = 0; index < message.Acks.Count; index++)
        {
            var ack = message.Acks[index];
            var channel = new TopicPartition(ack.Channel, message.From);
            outbox.Acknowledged(channel, ack.UpTo);
            sender.Acknowledge(channel, ack.UpTo);
        }

        if (message.Asks) sender.Resend(new ShardId(message.From));
        if (calls.IsClosed) return;
        for (var index = 0; index < message.Entries.Count; index++)
        {
            var entry = message.Entries[index];
            // Accepting a source's entry at this point would make entries that were sent earlier look like duplicates.
            if (outbox.HasPriorityMessages && MessageChannel.SourceOf(entry.Channel) is not null)
            {
                backlog.HasRefusedMessages = true;
                continue;
            }

            if (cursors.AwaitedVersion is not null) break;
            if (receiver.Next(message.From, entry) is not { } channel) continue;
            if (entry.Channel.StartsWith(MessageChannel.Events, StringComparison.Ordinal)) ReceiveEvents(channel, entry, nowMs);
            else ReceiveBatches(channel, entry, nowMs);
        }

        backlog.MessageReceived();
    }

    /// <summary>Collects the messages that are due to be sent to other shards.</summary>
    public void Take(long nowMs, List<NodeEffect> effects)
    {
        outbox.TakeMessages(sender);
        // A source partition has one channel to each shard, and together they must stay well below its limit.
        sender.LingerBytesMax = Math.Min(MessageBytes, outbox.BytesOfSourceMax / (2 * settings.ShardCount));
        sender.Take(nowMs, entries);
        receiver.TakeAcks(acks);
        var asks = !calls.IsClosed
            && (askedMs is not { } before
                || (backlog.HasRefusedMessages && Math.Abs(nowMs - before) >= ResendRequestMs && backlog.AcceptsRefusedEvents
                    && batches.HasCapacity));
        if (entries.Count + acks.Count > 0 || asks) Send(asks, nowMs, effects);
    }

    public ShardMessage NewMessage(int to) => new() { StoreId = settings.StoreId, From = shard, To = to };

    public InboundChannel ChannelFrom(int from, string name) => receiver.ChannelOf(from, name);

    /// <summary>Returns the committed entries of a channel that the receiver has not acknowledged, oldest first.</summary>
    public IReadOnlyList<OutboxEntry> PendingFor(int to, string channel)
    {
        outbox.TakeMessages(sender);
        return sender.PendingIn(new TopicPartition(channel, to));
    }

    /// <inheritdoc cref="MessageSender.LastIn"/>
    public long LastSequenceFor(int to, string channel)
    {
        outbox.TakeMessages(sender);
        return sender.LastIn(new TopicPartition(channel, to));
    }

    private void Send(bool asks, long nowMs, List<NodeEffect> effects)
    {
        ShardMessage MessageTo(int to, long bytes = 0)
        {
            var message = messages.TryGetValue(to, out var begun) ? begun.Message : NewMessage(to);
            messages[to] = (message, begun.Bytes + bytes);
            return message;
        }

        if (asks)
        {
            askedMs = nowMs;
            backlog.HasRefusedMessages = false;
            for (var other = 0; other < settings.ShardCount; other++)
                if (other != shard) MessageTo(other).Asks = true;
        }

        foreach (var (to, ack) in acks) MessageTo(to.Value).Acks.Add(ack);
        foreach (var (to, entry) in entries)
        {
            // A large entry is sent alone, because it may reach the message size limit by itself.
            if (messages.TryGetValue(to.Value, out var begun) && begun.Bytes + entry.Value.Length > MessageBytes)
            {
                effects.Add(new SendMessage(begun.Message));
                messages.Remove(to.Value);
            }

            MessageTo(to.Value, entry.Value.Length).Entries.Add(entry);
        }

        for (var index = 0; index < messages.Count; index++) effects.Add(new SendMessage(messages.GetValueAtIndex(index).Message));
        messages.Clear();
        entries.Clear();
        acks.Clear();
    }

    private void ReceiveEvents(InboundChannel channel, MessageEntry entry, long nowMs)
    {
        if (channel.Unmerged is { } unmerged) unmerged.Enqueue((entry, nowMs));
        else if (!backlog.Admit(channel) || !arrivals.TryApplyEntry(channel, entry, null, arrivals.IntakeOf(null), default, nowMs)) return;
        channel.Next = entry.Sequence + 1;
    }

    private void ReceiveBatches(InboundChannel channel, MessageEntry entry, long nowMs)
    {
        var record = new LogRecord(batches.Log, entry.Sequence, 0, entry.Value.Memory);
        if (WireMessages.Read(BatchEnvelope.Parser, entry.Value.Span, out var failure) is not { } envelope)
        {
            outputs.Reject(BatchInbox.BadEnvelope(record, failure, nowMs));
        }
        else if (!batches.CanAccept(envelope))
        {
            backlog.HasRefusedMessages = true;
            return;
        }
        else
        {
            if (envelope.Manifests.Count > 0 && !cursors.MayTake(envelope.Manifests.Max(manifest => manifest.Rules))) return;
            batches.Apply(envelope, record, nowMs);
        }

        channel.Next = entry.Sequence + 1;
        receiver.Applied(channel, entry.Sequence, isAwaited: !entry.AckMayLinger);
        outputs.CommitBy(nowMs + settings.LingerMs);
    }
}
