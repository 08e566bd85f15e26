using Analytics.Actors.Core;
using Analytics.Actors.Engine.Batches;
using Analytics.Actors.Engine.Handlers;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Stations;

namespace Analytics.Actors.Engine.Shards;

/// <summary>Measures the shard's unfinished work for backpressure.</summary>
internal sealed class ShardBacklog(
    ShardSettings settings, ShardOutputs outputs, CallRegister calls, BatchHandlers handlers, BatchRegister batches, PartitionCursors cursors)
{
    // A group may occupy this many times the free capacity. One group thus gets 80% of the shard, and several busy groups get equal shares.
    private const double ShareFactor = 4;

    private const double NearlyNothing = 0.01;

    // A shard can already be full when a bad record suspends a module. Only a probe with a newer record can end that suspension.
    private const double SuspendedCallsFactor = 1.2;

    // The channels whose events were refused for lack of capacity. They count as overtaken once this shard has read further records of its own.
    private readonly HashSet<InboundChannel> refused = [], overtaken = [];
    private long bytes, stationEvents;
    private int forwardedCount;

    /// <summary>The number of buffered records.</summary>
    public int Count { get; private set; }

    /// <summary>True if forwarded events that no merge has ordered are among the buffered records.</summary>
    public bool HasForwardedEvents => forwardedCount > 0;

    /// <summary>True if the shard has refused a message of another shard. The shard requests a retransmission when it has capacity again.</summary>
    public bool HasRefusedMessages { get; set; }

    /// <summary>True if the shard has refused forwarded events, and has not accepted them since.</summary>
    public bool HasRefusedEvents => refused.Count > 0;

    /// <summary>
    /// A fetched record for which a batch of another shard waits. Open batches do not pause reading before it, or two shards could wait for each other.
    /// </summary>
    public (SourcePartition Source, long Offset)? AwaitedRecord { get; set; }

    /// <summary>True if the shard would accept refused events now.</summary>
    public bool AcceptsRefusedEvents => WorkShare < 1 || overtaken.Count > 0;

    /// <summary>
    /// The highest utilization among the limits on pending calls, their inputs, outbox bytes, buffered records and open batches. Reading pauses at 1.
    /// Results that wait for a batch handler count as outbox bytes. A buffered record counts as one call for each of its stations.
    /// </summary>
    public double Fullness => Math.Max(WorkShare, BatchShare);

    /// <summary>True from the <see cref="Fullness"/> at which a single group of topics is paused.</summary>
    public bool IsNearLimit => Capacity(Fullness, Fullness) <= NearlyNothing;

    /// <summary>Like <see cref="IsNearLimit"/>, but without the open batches.</summary>
    public bool IsWorkNearLimit => Capacity(WorkShare, WorkShare) <= NearlyNothing;

    /// <summary>The utilization of the outbox by the messages and failed calls that the next checkpoint takes.</summary>
    public double UnsavedShare => (outputs.ForwardedBytes + outputs.DeadLetters.CallBytes) / (double)settings.OutboxBytesMax;

    // The utilization without open batches. It decides whether the shard accepts forwarded events, because an open batch may wait for those events.
    private double WorkShare => Math.Max(CallShare(calls.PendingCount + stationEvents, calls.InputBytes), BufferShare);

    private double BatchShare => calls.IsHolding || (AwaitedRecord is var (source, offset) && cursors.IsApproaching(source, offset)) ? 0 : batches.Fullness;

    // The highest utilization among the limits that all topics use in the same way.
    private double BufferShare =>
        Count == 0 ? OutboxShare : Math.Max(OutboxShare, Math.Max(Count / (double)settings.MailboxMessages, bytes / (double)settings.MailboxBytes));

    private double OutboxShare =>
        (outputs.Outbox.OutputBytes + outputs.ForwardedBytes + outputs.DeadLetters.CallBytes + (calls.IsHolding ? 0 : handlers.Bytes))
        / (double)settings.OutboxBytesMax;

    /// <summary>
    /// Returns by how much a group may raise <see cref="Fullness"/>. Buffered bytes and open batches are not tracked by group, so they
    /// count for every group with a backlog.
    /// </summary>
    public double CapacityFor(TopicLoad load, bool hasBacklog) =>
        Capacity(Fullness, Math.Max(CallShare(load.Calls + load.BufferedEvents, load.InputBytes), hasBacklog ? Math.Max(BufferShare, BatchShare) : 0));

    /// <summary>True if pending calls alone have used up the capacity of a group.</summary>
    public bool IsExhaustedBy(TopicLoad load) => Capacity(CallShare(calls.PendingCount, calls.InputBytes), CallShare(load.Calls, load.InputBytes)) <= 0;

    /// <summary>True if a lagging group may fire a timer. Buffered records do not count, because they wait for that timer.</summary>
    public bool HasCapacityForTimers(TopicLoad load) => !IsExhaustedBy(load) && OutboxShare < 1;

    /// <summary>
    /// Returns true if the shard accepts forwarded events of this channel. Waiting source records take free capacity before a resent message can arrive.
    /// A full shard therefore accepts one message of an overtaken channel, which its backlog would otherwise starve.
    /// </summary>
    public bool Admit(InboundChannel channel)
    {
        if (WorkShare < 1 || overtaken.Contains(channel))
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

    public void Add(WaitingRecord record) => Account(record, 1);

    public void Remove(WaitingRecord record) => Account(record, -1);

    // What the group adds also reduces the free capacity.
    private static double Capacity(double fullness, double own) => ((ShareFactor * (1 - fullness)) - own) / (ShareFactor + 1);

    private void Account(WaitingRecord record, int sign)
    {
        Count += sign;
        bytes += sign * record.Bytes;
        stationEvents += sign * record.Stations.Count;
        if (record.Load is null) forwardedCount += sign;
        else record.Load.BufferedEvents += sign * record.Stations.Count;
    }

    // A shard that holds its calls never completes them. They must not keep it from reading its last records again after a takeover.
    private double CallShare(long count, long inputBytes)
    {
        var share = calls.IsHolding ? 0 : Math.Max(count / (double)settings.CallsInFlight, inputBytes / (double)settings.CallBytes);
        return calls.Modules.Suspended.Count == 0 ? share : share / SuspendedCallsFactor;
    }
}
