namespace Analytics.Actors.Engine.Progress;

/// <summary>The end of a partition or of a channel at one time, by this node's clock.</summary>
/// <param name="Next">The offset or the sequence number after the last record.</param>
internal readonly record struct InputEnd(long Next, long TimeMs);

/// <summary>Compares the ends of a partition or of a channel with the position up to which a shard has received it.</summary>
internal sealed class InputProgress
{
    private PendingEnds<InputEnd> pending;

    /// <summary>The first end that this owner of the shard has seen.</summary>
    public InputEnd? First { get; private set; }

    public InputEnd? Last { get; private set; }

    /// <summary>True if only one end has been added.</summary>
    public bool IsNew { get; private set; }

    /// <summary>The shard has received everything that the input held at this time.</summary>
    public long CompleteMs { get; private set; }

    public void Add(InputEnd end)
    {
        IsNew = First is null;
        First ??= end;
        Last = end;
        pending.Add(end, isUnchanged: end.Next <= pending.Oldest?.Next);
    }

    /// <summary>Notes that the shard has received everything before this offset or sequence number.</summary>
    public void Reach(long next)
    {
        if (pending.TakeReached(next, static (end, next) => next >= end.Next) is { } reached) CompleteMs = Math.Max(CompleteMs, reached.TimeMs);
    }

    /// <summary>True if the input is known to have a record at this offset or after it.</summary>
    public bool HasRecordsFrom(long offset) => offset < Last?.Next;

    /// <summary>Returns the earliest time at which the records before an offset are known to have been in the log.</summary>
    public long LoggedMs(long untilOffset, long nowMs) => untilOffset <= Last?.Next ? Last.Value.TimeMs : nowMs;

    public void ClockSetBack(long nowMs)
    {
        pending = default;
        CompleteMs = Math.Min(CompleteMs, nowMs);
        if (Last is { } last) Last = last with { TimeMs = Math.Min(last.TimeMs, nowMs - 1) };
    }
}
