using Analytics.Actors.Core;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Progress;

namespace Analytics.Actors.Engine.Fetching.Merging;

/// <summary>One ordered input of a <see cref="GroupMerge"/>: a source partition, or the channel from one shard.</summary>
/// <remarks>All times are by this node's clock, apart from those in keys.</remarks>
internal abstract class MergeInput(GroupMerge merge, InputProgress progress)
{
    public GroupMerge Merge => merge;

    /// <summary>Names the input in diagnostics.</summary>
    public abstract string Name { get; }

    /// <summary>True if the next element is known. It is a record, or only a time up to which the input has no record for the shard.</summary>
    public bool HasHead { get; protected set; }

    public OrderKey Key { get; protected set; }

    /// <summary>The time of the head. An untimed head has the time 0 in its <see cref="Key"/>.</summary>
    public ArrivalTime Time { get; protected set; }

    /// <summary>The source partition of the head if it is a record for this shard, or else null.</summary>
    public TopicPartition? HeadSource { get; protected set; }

    public bool IsHeadWarm { get; protected set; }

    /// <summary>When the shard received the head.</summary>
    public long FetchedMs { get; protected set; }

    /// <summary>The earliest time at which the head is known to have been in the log.</summary>
    public long LoggedMs { get; protected set; }

    /// <summary>The input has delivered everything that was in the log at this time.</summary>
    public long CompleteMs => progress.CompleteMs;

    /// <summary>While the input has no head, its next record does not precede this key.</summary>
    public OrderKey Bound { get; protected set; }

    /// <summary>True if the input is known to have further records.</summary>
    public abstract bool HasMore { get; }

    /// <summary>True if the input delivers nothing until an operator acts.</summary>
    public virtual bool IsStopped => false;

    /// <summary>True if the merge has stopped waiting for the input.</summary>
    public bool IsStalled { get; set; }

    /// <summary>True if the head is a live record or has no time. It then waits only for the records that the shard already knows about.</summary>
    public bool IsHeadLive => Time.IsUntimed || RecordAge.IsLive(Key.TimeMs, FetchedMs);

    public bool IsSkipped => IsStalled || IsStopped;

    /// <summary>Since when the input has been awaited without delivering anything.</summary>
    public long? AwaitedSinceMs { get; set; }

    /// <summary>False while the shard must first deliver the messages that the input has caused.</summary>
    public virtual bool MayTake => true;

    /// <summary>True if the head must be taken regardless of older records.</summary>
    public virtual bool IsUrgent => false;

    /// <summary>True if much more follows the head.</summary>
    public abstract bool HasBacklog { get; }

    protected InputProgress Progress => progress;

    /// <summary>True if the input has no head, and may have records that were in the log at this time.</summary>
    public bool IsUnfetched(long loggedMs) => !HasHead && (HasMore || CompleteMs < loggedMs);

    /// <summary>Updates the head and <see cref="CompleteMs"/>. Only the merge calls this, because it sorts its inputs by their heads.</summary>
    public abstract void FindHead(long nowMs);

    /// <summary>Passes the head to the shard. Returns false if the head must wait.</summary>
    public abstract bool TryApplyHead(in MergeStep step, long nowMs);

    /// <summary>Asks for what is needed to raise <see cref="CompleteMs"/> to a time. Returns when to call again, or null.</summary>
    public abstract long? Request(long completeMs, long nowMs);

    /// <summary>Forgets all times, after the node's clock was set back.</summary>
    public abstract void ClockSetBack(long nowMs);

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
