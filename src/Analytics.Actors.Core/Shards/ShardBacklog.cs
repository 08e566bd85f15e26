using Analytics.Actors.Core.Handlers;
using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Routing;
using Analytics.Actors.Core.Stations;

namespace Analytics.Actors.Core.Shards;

/// <summary>Buffers the records that wait for their stations to be loaded, and measures the shard's unfinished work for backpressure.</summary>
internal sealed class ShardBacklog(ShardSettings settings, ShardOutputs outputs, CallRegister calls, BatchHandlers handlers)
{
    private readonly Queue<WaitingRecord> waiting = new();
    private readonly Dictionary<string, TopicLoad> loads = new(StringComparer.Ordinal);

    // The channels whose events were refused for lack of capacity. They count as overtaken once this shard has read further records of its own.
    private readonly HashSet<InboundChannel> refused = [], overtaken = [];
    private long bytes, stationEvents;
    private int forwardedCount;

    /// <summary>The number of buffered records.</summary>
    public int Count => waiting.Count;

    /// <summary>The oldest buffered record, or null if there is none.</summary>
    public WaitingRecord? Oldest => waiting.TryPeek(out var record) ? record : null;

    /// <summary>True if events that another shard forwarded are among the buffered records.</summary>
    public bool HasForwardedEvents => forwardedCount > 0;

    /// <summary>True if the shard has refused a message of another shard. The shard requests a retransmission when it has capacity again.</summary>
    public bool HasRefusedMessages { get; set; }

    /// <summary>True if the shard would accept refused events now.</summary>
    public bool AcceptsRefusedEvents => Fullness < 1 || overtaken.Count > 0;

    /// <summary>
    /// The highest utilization among the limits on pending calls, outbox bytes and buffered records. Reading pauses at 1 or more. Results that wait
    /// for a batch handler count as outbox bytes. A buffered record counts as one call for each of its stations.
    /// </summary>
    public double Fullness => Math.Max(CallShare(calls.PendingCount + stationEvents), BufferShare);

    // The highest utilization among the limits that all topics use in the same way.
    private double BufferShare
    {
        get
        {
            var outboxBytes = outputs.Outbox.OutputBytes + outputs.ForwardedBytes + (calls.IsHolding ? 0 : handlers.Bytes);
            var share = outboxBytes / (double)settings.OutboxBytesMax;
            if (waiting.Count == 0) return share;
            return Math.Max(share, Math.Max(waiting.Count / (double)settings.ArrivalsMax, bytes / (double)settings.ArrivalBytesMax));
        }
    }

    /// <summary>
    /// Returns the part of <see cref="Fullness"/> that counts for a topic. Buffered bytes are not tracked by topic, so they count for every topic
    /// with a backlog.
    /// </summary>
    public double FullnessOf(string topic, bool hasBacklog) => Math.Max(CallShare(LoadOf(topic).Calls), hasBacklog ? BufferShare : 0);

    /// <summary>Attributes new calls to a source topic, or to none.</summary>
    public void AttributeCalls(string? topic) => calls.Cause = topic is null ? null : LoadOf(topic);

    /// <summary>
    /// Returns true if the shard accepts forwarded events of this channel. Waiting source records take free capacity before a resent message can arrive.
    /// A full shard therefore accepts one message of an overtaken channel, which its backlog would otherwise starve.
    /// </summary>
    public bool Admit(InboundChannel channel)
    {
        if (Fullness < 1 || overtaken.Contains(channel))
        {
            refused.Remove(channel);
            return true;
        }

        HasRefusedMessages = true;
        refused.Add(channel);
        return false;
    }

    /// <summary>Ends the priority of the channels that were admitted for a message.</summary>
    public void MessageReceived()
    {
        if (overtaken.Count > 0) overtaken.IntersectWith(refused);
    }

    public void SourceRecordsRead()
    {
        if (refused.Count > 0) overtaken.UnionWith(refused);
    }

    public void Add(WaitingRecord record)
    {
        waiting.Enqueue(record);
        Account(record, 1);
    }

    public void RemoveOldest() => Account(waiting.Dequeue(), -1);

    /// <summary>Discards the buffered records. The shard's next owner reads them again.</summary>
    public void Clear()
    {
        while (waiting.Count > 0) RemoveOldest();
    }

    private void Account(WaitingRecord record, int sign)
    {
        bytes += sign * record.Bytes;
        stationEvents += sign * record.Stations.Count;
        if (record.Kind == ArrivalKind.ForwardedEvents) forwardedCount += sign;
        else LoadOf(record.Record.Partition.Topic).Calls += sign * record.Stations.Count;
    }

    // A shard that holds its calls never completes them. They must not keep it from reading its last records again after a takeover.
    private double CallShare(long count) => calls.IsHolding ? 0 : count / (double)settings.CallsMax;

    private TopicLoad LoadOf(string topic)
    {
        if (!loads.TryGetValue(topic, out var load)) loads.Add(topic, load = new TopicLoad());
        return load;
    }
}
