using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Engine.Stations.Items;

namespace Analytics.Actors.Engine.Fetching.Merging;

/// <summary>Reports to all shards how far this shard has come with the causes of one link: its records, its timers and its pending calls.</summary>
/// <remarks>Invariant: a report covers only committed events. A receiver could otherwise pass events that the next owner has yet to send.</remarks>
internal sealed class ProgressReporter(Shard shard, GroupLink link, GroupMerge merge, ReaderRequests requests)
{
    private const long AnnounceEveryMs = 2_000;

    private readonly BrokerContact brokers = shard.Progress.Brokers;

    // Null for the link of devices, which need no calls.
    private readonly SendingGroup? calls = link is ItemLink ? shard.Items.GroupOf(merge.Intake.Clock) : null;

    // The newest event that this shard has left in the retired channels of the same merge.
    private readonly OrderKey? retiredUntil = shard.Outputs.Channels.Retired
        .Where(retired => shard.Outputs.Channels.ReceiverOf(retired) == link.To).Select(retired => MessageChannel.OfGroup(retired.Group))
        .SelectMany(name => Enumerable.Range(0, shard.Settings.ShardCount).SelectMany(to => shard.Messages.PendingFor(to, name))).Max(KeyOf);

    // The progress before the next checkpoint, in the checkpoint that is being committed, and in the store.
    private (long Checkpoint, Snapshot Snapshot) current, taken;
    private Snapshot committed;
    private long announcedMs;

    public string Channel { get; } = MessageChannel.OfGroup(link.Name);

    private bool HasLateItem =>
        calls is not null && merge.NextItem is { } next && OldestPendingOf(link) is { } sent && (next with { Hops = next.Hops + 1 }).Precedes(sent);

    /// <summary>Reports the end of a channel that this shard's pipeline no longer has. A shard with an older pipeline may yet get that channel.</summary>
    public static void RespondForRetired(Shard shard, int to, ProgressRequest request, ReaderRequests requests)
    {
        if (!request.HasRetiredIn || shard.ConfigurationVersion < request.RetiredIn) return;
        var message = shard.Messages.NewMessage(to);
        var sequence = shard.Messages.LastSequenceFor(to, request.Channel);
        message.Progress = new ProgressReport { Channel = request.Channel, AskedMs = request.AskedMs, Sequence = sequence, IsFinal = true };
        requests.Messages.Add(message);
    }

    /// <summary>Follows the shard's checkpoints. Call it after the merge has run, and before each checkpoint.</summary>
    public void Settle(long nowMs)
    {
        if (current.Checkpoint <= shard.CheckpointNumber) taken = current;
        if (taken.Checkpoint > 0 && taken.Checkpoint <= shard.CommittedNumber)
        {
            committed = taken.Snapshot;
            taken = default;
        }

        current = (shard.CheckpointNumber + 1, TakeSnapshot(nowMs));
        if (!shard.IsCommitting && !shard.Outputs.IsUrgent) committed = current.Snapshot;
        var hasOldCalls = calls?.Oldest is { } oldest && !RecordAge.IsLive(oldest.SinceMs, nowMs);
        if (!(merge.IsBehind(nowMs) || hasOldCalls) || Math.Abs(nowMs - announcedMs) < AnnounceEveryMs) return;
        announcedMs = nowMs;
        for (var to = 0; to < shard.Settings.ShardCount; to++) Send(to, new ProgressReport { Channel = Channel, HasBacklog = true });
    }

    public void Respond(int to, ProgressRequest request, long nowMs)
    {
        requests.NeedsEnds |= brokers.LastMs < nowMs - request.AgeMs && brokers.IsRecent(nowMs);
        merge.Request(nowMs - request.AgeMs, nowMs);
        var isFull = merge.Wait == WaitReason.Capacity && !shard.IsCommitting && calls?.AwaitsCall != true;
        var report = new ProgressReport
        {
            Channel = Channel,
            AskedMs = request.AskedMs,
            Sequence = shard.Messages.LastSequenceFor(to, Channel),
            Position = PositionToReport() is { } position ? EventOrder.Of(position) : null,
            HasBacklog = committed.HasBacklog || current.Snapshot.HasBacklog,
            IsBlocked = !brokers.IsRecent(nowMs) || isFull,
            IsJammed = merge.Wait == WaitReason.Receivers && HasLateItem,
        };
        if (committed.CompleteMs > 0) report.CompleteAgeMs = Math.Max(0, nowMs - committed.CompleteMs);
        Send(to, report);
    }

    private Snapshot TakeSnapshot(long nowMs)
    {
        if (calls is null) return new Snapshot(merge.Position, merge.AppliedUntilMs, merge.HasOldRecords(nowMs));
        // Only the scan finds the calls of the previous owner.
        if (!shard.IsScanned) return new Snapshot(null, 0, merge.HasOldRecords(nowMs));
        // The items of the last cause have one more hop, and further timers or items of that moment may follow.
        if ((calls.Oldest?.Key ?? merge.Position) is not { } reached) return new Snapshot(null, merge.AppliedUntilMs, merge.HasOldRecords(nowMs));
        var position = reached with { Hops = reached.Hops + 1 };
        if (calls.Oldest is null) return new Snapshot(position, merge.AppliedUntilMs, merge.HasOldRecords(nowMs));
        var hasBacklog = merge.HasOldRecords(nowMs) || !RecordAge.IsLive(reached.TimeMs, nowMs);
        return new Snapshot(position, Math.Min(merge.AppliedUntilMs, reached.TimeMs - 1), hasBacklog);
    }

    // A sender that waits for its receivers must not hold them. It reports a position that lets them take its oldest event, and all its
    // retired events. Timestamps can go back within a partition, so its own position may be too early for that.
    private OrderKey? PositionToReport()
    {
        if (merge.Wait != WaitReason.Receivers) return AfterRecord(committed.Position);
        // The receivers of one link can wait for the items that another link causes.
        var links = calls is null ? [link] : merge.Outgoing.Where(other => other is ItemLink);
        return AfterRecord(((OrderKey?[])[committed.Position, links.Max(OldestPendingOf), retiredUntil]).Max());
    }

    private OrderKey? OldestPendingOf(GroupLink pending) => Enumerable.Range(0, shard.Settings.ShardCount)
        .SelectMany(to => shard.Messages.PendingFor(to, MessageChannel.OfGroup(pending.Name)).Take(1)).Min(KeyOf);

    // The devices of a shard forward all events of a record at once.
    private OrderKey? AfterRecord(OrderKey? position) => position is { } key && calls is null ? key with { Index = int.MaxValue } : position;

    private static OrderKey? KeyOf(OutboxEntry entry) => EventsEnvelope.Parser.ParseFrom(entry.Value).Records[0].Order?.Key;

    private void Send(int to, ProgressReport report)
    {
        var message = shard.Messages.NewMessage(to);
        message.Progress = report;
        requests.Messages.Add(message);
    }

    private readonly record struct Snapshot(OrderKey? Position, long CompleteMs, bool HasBacklog);
}
