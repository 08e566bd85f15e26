using Analytics.Actors.Core.Shards.Intake;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Fetching.Merging;

/// <summary>One ordered input of a <see cref="GroupMerge"/>: a source partition, or the channel from one shard.</summary>
/// <remarks>All times are by this node's clock, apart from those in keys.</remarks>
internal abstract class MergeInput(GroupMerge merge)
{
    // An input with a steady lag never reaches its newest end, so the oldest end that it has not reached is kept too.
    private (long End, long TimeMs)? oldest, newest;

    public GroupMerge Merge => merge;

    /// <summary>Names the input in diagnostics.</summary>
    public abstract string Name { get; }

    /// <summary>True if the next element is known. It is a record, or only a time up to which the input has no record for the shard.</summary>
    public bool HasHead { get; protected set; }

    public OrderKey Key { get; protected set; }

    /// <summary>The topic of the head if it is a record for this shard, or else null.</summary>
    public string? HeadTopic { get; protected set; }

    public bool IsHeadWarm { get; protected set; }

    /// <summary>When the shard received the head.</summary>
    public long FetchedMs { get; protected set; }

    /// <summary>The earliest time at which the head is known to have been in the log.</summary>
    public long LoggedMs { get; protected set; }

    /// <summary>The input has delivered everything that was in the log at this time.</summary>
    public long CompleteMs { get; protected set; }

    /// <summary>While the input has no head, its next record does not precede this key.</summary>
    public OrderKey Bound { get; protected set; }

    /// <summary>True if the input is known to have further records.</summary>
    public abstract bool HasMore { get; }

    /// <summary>True if the input delivers nothing until an operator acts.</summary>
    public virtual bool IsStopped => false;

    /// <summary>True if the merge has stopped waiting for the input.</summary>
    public bool IsStalled { get; set; }

    /// <summary>Since when the input has been awaited without delivering anything.</summary>
    public long? AwaitedSinceMs { get; set; }

    /// <summary>False while the shard must first deliver the messages that the input has caused.</summary>
    public virtual bool MayTake => true;

    /// <summary>True if much more follows the head.</summary>
    public abstract bool HasBacklog { get; }

    /// <summary>Updates the head and <see cref="CompleteMs"/>. Only the merge calls this, because it sorts its inputs by their heads.</summary>
    public abstract void FindHead(long nowMs);

    /// <summary>Passes the head to the shard. Returns false if the head must wait.</summary>
    public abstract bool TryApplyHead(in MergeStep step, long nowMs);

    /// <summary>Asks for what is needed to raise <see cref="CompleteMs"/> to a time. Returns when to call again, or null.</summary>
    public abstract long? Request(long completeMs, long nowMs);

    /// <summary>Forgets all times, after the node's clock was set back.</summary>
    public virtual void ClockSetBack(long nowMs)
    {
        oldest = newest = null;
        CompleteMs = Math.Min(CompleteMs, nowMs);
        AwaitedSinceMs = null;
    }

    /// <summary>Notes that the input ended before this offset or sequence number at this time.</summary>
    protected void AddEnd(long end, long timeMs)
    {
        oldest ??= newest;
        if (end <= oldest?.End) oldest = null;
        newest = (end, timeMs);
    }

    protected void Reach(long next)
    {
        var reached = next >= newest?.End ? newest : next >= oldest?.End ? oldest : null;
        if (reached is not { } end) return;
        CompleteMs = Math.Max(CompleteMs, end.TimeMs);
        oldest = null;
        if (reached == newest) newest = null;
    }

    /// <summary>Ends the wait for the input.</summary>
    protected void Delivered()
    {
        AwaitedSinceMs = null;
        IsStalled = false;
    }

    /// <summary>Moves the clock to a head that is no record. Only a lagging clock needs that, and must first pass the buffered records.</summary>
    protected bool TryPass(in MergeStep step, long nowMs) =>
        merge.Intake.Buffered.Count > 0 ? !merge.Intake.Clock.IsLagging : merge.Intake.TryEnter(step, [], false, nowMs);
}
