using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Routing;
using Analytics.Actors.Core.Stations;

namespace Analytics.Actors.Core.Shards;

/// <summary>Exchanges messages with other shards: the station events of misplaced records, and the manifests and outcomes of batches.</summary>
internal sealed class ShardMessages(
    ShardSettings settings, ShardOutputs outputs, CallRegister calls, PartitionCursors logs, ShardBacklog backlog, Arrivals arrivals, BatchInbox batches,
    MessageReceiver receiver)
{
    // The target size of one message to a shard.
    private const int MessageBytes = 64 * 1024;

    // Minimum interval between resend requests, because each request resends everything that is in flight.
    private const long ResendRequestMs = 500;

    private readonly Outbox outbox = outputs.Outbox;
    private readonly int shard = outputs.Shard.Value;
    private readonly MessageSender sender = new();
    private readonly List<(ShardId To, Told Told)> told = [];
    private readonly List<(ShardId To, Heard Heard)> heard = [];

    // The messages that are being assembled, by receiving shard.
    private readonly SortedList<int, (ShardMessage Message, long Bytes)> messages = [];
    private long? askedMs;

    /// <summary>The time in milliseconds of the next resend, or null if nothing is unacknowledged.</summary>
    public long? NextDueMs => sender.DueMs;

    /// <summary>Processes the entries and acknowledgements in a message from another shard.</summary>
    public void Receive(ShardMessage message, long nowMs)
    {
        if (message.StoreId != settings.StoreId) return;
        for (var index = 0; index < message.Heard.Count; index++)
        {
            var known = message.Heard[index];
            var lane = new TopicPartition(known.Lane, message.From);
            outbox.Acknowledged(lane, known.UpTo);
            sender.Acknowledge(lane, known.UpTo);
        }

        if (message.Asks) sender.Resend(new ShardId(message.From));
        if (calls.IsClosed) return;
        for (var index = 0; index < message.Told.Count; index++)
        {
            var entry = message.Told[index];
            // Accepting a source's entry at this point would make entries that were sent earlier look like duplicates.
            if (outbox.HasPriorityMessages && MessageChannel.SourceOf(entry.Lane) is not null)
            {
                backlog.HasRefusedMessages = true;
                continue;
            }

            if (logs.AwaitedVersion is not null) return;
            if (receiver.Next(message.From, entry) is not { } lane) continue;
            if (entry.Lane.StartsWith(MessageChannel.Events, StringComparison.Ordinal)) ReceiveEvents(lane, entry, nowMs);
            else ReceiveBatches(lane, entry, nowMs);
        }
    }

    /// <summary>Collects the messages that are due to be sent to other shards.</summary>
    public void Take(long nowMs, List<NodeEffect> effects)
    {
        outbox.TakeMessages(sender);
        sender.Take(nowMs, told);
        receiver.TakeAcks(heard);
        var asks = !calls.IsClosed
            && (askedMs is not { } before
                || (backlog.HasRefusedMessages && Math.Abs(nowMs - before) >= ResendRequestMs && backlog.Fullness < 1 && batches.HasCapacity));
        if (told.Count + heard.Count > 0 || asks) Send(asks, nowMs, effects);
    }

    private void Send(bool asks, long nowMs, List<NodeEffect> effects)
    {
        ShardMessage MessageTo(int to, long bytes = 0)
        {
            var message = messages.TryGetValue(to, out var begun) ? begun.Message : new ShardMessage { StoreId = settings.StoreId, From = shard, To = to };
            messages[to] = (message, begun.Bytes + bytes);
            return message;
        }

        if (asks)
        {
            (askedMs, backlog.HasRefusedMessages) = (nowMs, false);
            for (var other = 0; other < settings.ShardCount; other++)
                if (other != shard) MessageTo(other).Asks = true;
        }

        foreach (var (to, known) in heard) MessageTo(to.Value).Heard.Add(known);
        foreach (var (to, entry) in told)
        {
            // A large entry is sent alone, because it may reach the message size limit by itself.
            if (messages.TryGetValue(to.Value, out var begun) && begun.Bytes + entry.Value.Length > MessageBytes)
            {
                effects.Add(new SendMessage(begun.Message));
                messages.Remove(to.Value);
            }

            MessageTo(to.Value, entry.Value.Length).Told.Add(entry);
        }

        for (var index = 0; index < messages.Count; index++) effects.Add(new SendMessage(messages.GetValueAtIndex(index).Message));
        messages.Clear();
        told.Clear();
        heard.Clear();
    }

    private void ReceiveEvents(InboundChannel lane, Told entry, long nowMs)
    {
        if (backlog.Fullness >= 1) backlog.HasRefusedMessages = true;
        else if (arrivals.Take(lane, entry, nowMs)) lane.Next = entry.Sequence + 1;
    }

    private void ReceiveBatches(InboundChannel lane, Told entry, long nowMs)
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
            if (envelope.Manifests.Count > 0 && !logs.MayTake(envelope.Manifests.Max(manifest => manifest.Rules))) return;
            batches.Take(envelope, record, nowMs);
        }

        lane.Next = entry.Sequence + 1;
        receiver.Applied(lane, entry.Sequence);
    }
}
