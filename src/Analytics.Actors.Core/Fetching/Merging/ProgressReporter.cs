using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Progress;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Shards;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Fetching.Merging;

/// <summary>Reports to all shards how far this shard has read one group of device topics.</summary>
/// <remarks>Invariant: a report covers only committed events. A receiver could otherwise pass events that the next owner has yet to send.</remarks>
internal sealed class ProgressReporter(Shard shard, TopicGroup devices, GroupMerge merge, ReaderRequests requests)
{
    private const long AnnounceEveryMs = 2_000;

    private readonly string channel = MessageChannel.Of(devices);
    private readonly BrokerContact brokers = shard.Progress.Brokers;

    // The progress before the next checkpoint, in the checkpoint that is being committed, and in the store.
    private (long Checkpoint, Snapshot Snapshot) current, taken;
    private Snapshot committed;
    private long announcedMs;

    /// <summary>Follows the shard's checkpoints. Call it after the merge has run, and before each checkpoint.</summary>
    public void Settle(long nowMs)
    {
        if (current.Checkpoint <= shard.CheckpointNumber) taken = current;
        if (taken.Checkpoint > 0 && taken.Checkpoint <= shard.CommittedNumber)
        {
            committed = taken.Snapshot;
            taken = default;
        }

        current = (shard.CheckpointNumber + 1, new Snapshot(merge.Position, merge.AppliedUntilMs, merge.HasOldRecords(nowMs)));
        if (!shard.IsCommitting && !shard.Outputs.IsWaiting) committed = current.Snapshot;
        if (!merge.IsBehind(nowMs) || Math.Abs(nowMs - announcedMs) < AnnounceEveryMs) return;
        announcedMs = nowMs;
        for (var to = 0; to < shard.Settings.ShardCount; to++) Send(to, new ProgressReport { Channel = channel, HasBacklog = true });
    }

    public void Respond(int to, ProgressRequest request, long nowMs)
    {
        if (request.Channel != channel) return;
        requests.NeedsEnds |= brokers.LastMs < nowMs - request.AgeMs && brokers.IsRecent(nowMs);
        var report = new ProgressReport
        {
            Channel = channel,
            AskedMs = request.AskedMs,
            Sequence = shard.Messages.LastSequenceFor(to, channel),
            Position = PositionToReport() is { } position ? EventOrder.Of(position with { Index = int.MaxValue }) : null,
            HasBacklog = committed.HasBacklog || current.Snapshot.HasBacklog,
            IsBlocked = !brokers.IsRecent(nowMs) || (merge.Wait == WaitReason.Capacity && !shard.IsCommitting),
        };
        if (committed.CompleteMs > 0) report.CompleteAgeMs = Math.Max(0, nowMs - committed.CompleteMs);
        Send(to, report);
    }

    // Timestamps can go back within a partition. Two full senders could then each hold the events of the other one forever.
    private OrderKey? PositionToReport()
    {
        if (merge.Wait != WaitReason.Receivers) return committed.Position;
        OrderKey? oldest = null;
        for (var to = 0; to < shard.Settings.ShardCount; to++)
        {
            if (shard.Messages.PendingFor(to, channel) is not [var first, ..]) continue;
            var key = EventsEnvelope.Parser.ParseFrom(first.Value).Records[0].Order.Key;
            if (oldest?.Precedes(key) != true) oldest = key;
        }

        return oldest is { } pending && committed.Position?.Precedes(pending) != false ? pending : committed.Position;
    }

    private void Send(int to, ProgressReport report)
    {
        var message = shard.Messages.NewMessage(to);
        message.Progress = report;
        requests.Messages.Add(message);
    }

    private readonly record struct Snapshot(OrderKey? Position, long CompleteMs, bool HasBacklog);
}
