using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Engine.Shards;

namespace Analytics.Actors.Engine.Fetching.Merging;

/// <summary>
/// The events that the devices or a module of one shard have forwarded to this shard. While there are none, the sender's progress takes their place.
/// The receiver asks for it only while it waits, so live traffic needs no further messages.
/// </summary>
/// <param name="isRetired">See <see cref="MergedChannels"/>.</param>
internal sealed class ChannelInput(GroupMerge merge, Shard shard, InboundChannel channel, bool isRetired, ReaderRequests requests)
    : MergeInput(merge, new InputProgress())
{
    // The pause between requests grows while the responses stay the same. It is longer if only the clock waits.
    private const long PollMinMs = 20, PollWithoutRecordsMs = 250, PollMaxMs = 1_000;

    private readonly Queue<(MessageEntry Entry, long ReceivedMs)> entries = channel.Unmerged ??= new();
    private ProgressReport report = new();
    private EventsEnvelope? envelope;
    private long reportMs, askedMs, neededMs, pollMs = PollMinMs;

    public override string Name => $"shard {channel.From}";

    public override bool HasMore => report.HasBacklog || report.Sequence >= channel.Next || IsRelaying;

    public override bool HasBacklog => report.HasBacklog;

    public override bool IsUrgent => report.IsJammed && entries.TryPeek(out var next) && next.Entry.Sequence <= report.Sequence;

    /// <summary>True if the channel is retired, and neither of the two shards has entries for the other one.</summary>
    public bool IsDrained => isRetired && entries.Count == 0 && HasEnded && !IsSending;

    private bool HasEnded => report.IsFinal && channel.Committed >= report.Sequence;

    private bool IsSending => shard.Outputs.HasEventsFor(channel.From, channel.Name);

    // The devices of a shard keep using its retired channel to itself until that channel is empty.
    private bool IsRelaying => isRetired && channel.From == shard.Id.Value && IsSending;

    private bool IsCaughtUp => !report.HasBacklog && CompleteMs >= neededMs;

    /// <summary>Takes note of any message from the sender, after the shard has accepted its entries. Returns false if nothing has changed.</summary>
    public bool Receive(ShardMessage message, long nowMs)
    {
        if (message.Asks) pollMs = PollMinMs;
        if (message.Progress is not { } progress || progress.Channel != channel.Name) return entries.Count > 0 || message.Asks;
        if (progress.AskedMs == 0) report = new ProgressReport(report) { HasBacklog = true };
        else if (progress.AskedMs >= report.AskedMs && progress.AskedMs <= askedMs) Accept(progress, nowMs);
        return true;
    }

    public override void FindHead(long nowMs)
    {
        if (entries.TryPeek(out var next))
        {
            Progress.Reach(next.Entry.Sequence);
            envelope ??= WireMessages.Read(EventsEnvelope.Parser, next.Entry.Value.Span, out _);
            var record = envelope?.Records.FirstOrDefault();
            SetHead(record?.Order?.Key ?? default, new TopicPartition(record?.Topic ?? "", record?.Partition ?? 0), next.ReceivedMs);
            Delivered();
            return;
        }

        Progress.Reach(channel.Next);
        HasHead = false;
        // The position of a sender that has caught up would be wrong for a later import.
        if (report.Position is not { } position || IsCaughtUp) Bound = default;
        else if (report.Sequence < channel.Next && position.Key != Bound) SetHead(position.Key, null, reportMs);
    }

    public override bool TryApplyHead(in MergeStep step, long nowMs)
    {
        if (HeadSource is null)
        {
            if (!TryPass(step, nowMs)) return false;
            Bound = report.Position.Key;
            return true;
        }

        if (!shard.Arrivals.TryApplyEntry(channel, entries.Peek().Entry, envelope, Merge.Intake, step, nowMs)) return false;
        entries.Dequeue();
        envelope = null;
        pollMs = PollMinMs;
        return true;
    }

    public override long? Request(long completeMs, long nowMs)
    {
        if (completeMs > neededMs && IsCaughtUp) report = new ProgressReport(report) { Position = null };
        neededMs = Math.Max(neededMs, completeMs);
        var pauseMs = Merge.HasRecords ? pollMs : Math.Max(pollMs, PollWithoutRecordsMs);
        if (nowMs - askedMs >= pauseMs) Ask(nowMs);
        return askedMs + pauseMs;
    }

    /// <summary>Asks now and then while the sender is not awaited, to learn when its backlog ends or it responds again.</summary>
    public void Refresh(long nowMs)
    {
        var awaitsEnd = isRetired && !report.IsFinal;
        var isOutdated = IsStalled || report.HasBacklog || awaitsEnd;
        if (isOutdated && nowMs - askedMs >= PollMaxMs) Ask(nowMs);
    }

    /// <summary>Leaves the merge. Later entries are applied on arrival.</summary>
    public void Close()
    {
        channel.Unmerged = null;
        Merge.Remove(this);
    }

    public override void ClockSetBack(long nowMs)
    {
        Progress.ClockSetBack(nowMs);
        report = new ProgressReport(report) { AskedMs = 0 };
        for (var count = entries.Count; count > 0; count--) entries.Enqueue((entries.Dequeue().Entry, nowMs));
        reportMs = nowMs;
        askedMs = neededMs = 0;
    }

    private void SetHead(in OrderKey key, TopicPartition? source, long receivedMs)
    {
        FetchedMs = LoggedMs = receivedMs;
        Key = key;
        Time = new ArrivalTime(key.TimeMs);
        HeadSource = source;
        HasHead = true;
    }

    private void Accept(ProgressReport progress, long nowMs)
    {
        var hasMoved = !Equals(progress.Position, report.Position);
        if (hasMoved) reportMs = nowMs;
        if (hasMoved || !progress.IsBlocked) Delivered();
        // The sender has responded after the request, so this time is never too late.
        if (progress.IsFinal) Progress.Add(new InputEnd(progress.Sequence + 1, long.MaxValue));
        else if (progress.HasCompleteAgeMs) Progress.Add(new InputEnd(progress.Sequence + 1, progress.AskedMs - progress.CompleteAgeMs));
        var hasCaughtUp = progress is { HasBacklog: false, HasCompleteAgeMs: true } && progress.AskedMs - progress.CompleteAgeMs >= neededMs;
        if (hasMoved || hasCaughtUp) pollMs = PollMinMs;
        // A merge loses its position through a late input, or by being idle. It then passes the sender's position again.
        if (!HasHead && Merge.IsShortOf(Bound)) Bound = default;
        report = progress;
    }

    private void Ask(long nowMs)
    {
        var message = shard.Messages.NewMessage(channel.From);
        message.ProgressRequest = new ProgressRequest { Channel = channel.Name, AskedMs = nowMs, AgeMs = nowMs - neededMs };
        if (isRetired) message.ProgressRequest.RetiredIn = shard.ConfigurationVersion;
        requests.Messages.Add(message);
        askedMs = nowMs;
        pollMs = Math.Min(pollMs * 3 / 2, PollMaxMs);
    }
}
