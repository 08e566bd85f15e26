using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Records.Timestamps;

/// <summary>The time at which a record takes its place in the merge by time.</summary>
/// <param name="Ms">For an untimed record, the time of its nearest neighbor in the partition, or 0 if no neighbor has one.</param>
/// <param name="IsUntimed">True if the record has no usable timestamp, so that it waits for no other record.</param>
internal readonly record struct ArrivalTime(long Ms, bool IsUntimed = false);

/// <summary>
/// Decides when the records of one partition arrived, for nodes and for offline runs. A timestamp is trusted unless it is later than the time at which
/// the record was known to be in the log. A partition cannot tell a late producer from a fast clock, and late producers are the common case.
/// </summary>
/// <param name="isEstimated">True to distrust also a timestamp that the following records contradict.</param>
internal sealed class ArrivalTimes(bool isEstimated)
{
    /// <summary>The number of following records that suffice to judge a timestamp.</summary>
    public const int Witnesses = 8;

    // Earlier times come from clocks that were never set.
    private const long Year2000Ms = 946_684_800_000;

    // Brokers reject timestamps that are further ahead by default. Such a timestamp says nothing about the producer's time.
    private const long SkewMaxMs = Milliseconds.HourMs;

    // The first trusted time after the records below this offset.
    private (long UntilOffset, long? TimeMs) nextTrusted;

    /// <summary>The time of the last timed record that was taken, or 0.</summary>
    public long PreviousMs { get; set; }

    /// <summary>Records from before this time are known to be late, so they contradict no timestamp.</summary>
    public long LateBeforeMs { get => Math.Max(field, PreviousMs); set; }

    /// <summary>False for an absent timestamp, and for that of a clock that was never set.</summary>
    public static bool IsSet(long timeMs) => timeMs >= Year2000Ms;

    /// <summary>Returns null if the time depends on the following records.</summary>
    /// <param name="loggedMs">A time at which the record was in the log.</param>
    public ArrivalTime? FindAlone(in LogRecord record, long loggedMs)
    {
        var timeMs = RecordTimestamp.Read(record.TimestampMs);
        if (!IsSet(timeMs)) return PreviousMs > 0 ? new ArrivalTime(PreviousMs, IsUntimed: true) : null;
        var isSuspect = isEstimated && timeMs - LateBeforeMs > RecordAge.LiveMs;
        return IsTrusted(timeMs, loggedMs) && !isSuspect ? new ArrivalTime(timeMs) : null;
    }

    /// <summary>Returns null if too few of the following records have been fetched.</summary>
    /// <param name="following">The fetched records after this one.</param>
    /// <param name="hasMore">True if further records can be fetched.</param>
    public ArrivalTime? Find(in LogRecord record, long loggedMs, IEnumerable<LogRecord> following, bool hasMore)
    {
        var timeMs = RecordTimestamp.Read(record.TimestampMs);
        if (isEstimated && IsTrusted(timeMs, loggedMs)) return Estimate(timeMs, following, hasMore);
        if (record.Offset >= nextTrusted.UntilOffset && !FindNextTrusted(loggedMs, following, hasMore)) return null;
        if (!IsSet(timeMs)) return new ArrivalTime(nextTrusted.TimeMs ?? 0, IsUntimed: true);
        if (nextTrusted.TimeMs is { } nextMs) return new ArrivalTime(nextMs);
        if (hasMore && timeMs - loggedMs > SkewMaxMs) return new ArrivalTime(PreviousMs, IsUntimed: true);
        // A slightly later timestamp keeps its order, because this node's clock may be the wrong one.
        return new ArrivalTime(timeMs - loggedMs > RecordAge.DeliveryMaxMs ? loggedMs : timeMs);
    }

    /// <summary>
    /// Returns the index of the record that decides when the last of these records is due. A late or an untimed record arrived after its newest
    /// predecessor, even if the reader skips that predecessor.
    /// </summary>
    public int FindAwaited(ReadOnlySpan<LogRecord> records, long loggedMs)
    {
        var awaited = records.Length - 1;
        var ownMs = RecordTimestamp.Read(records[awaited].TimestampMs);
        var isTrusted = IsTrusted(ownMs, loggedMs);
        if (isTrusted && isEstimated) return awaited;
        var newestMs = isTrusted ? ownMs + RecordAge.LiveMs : 0;
        for (var index = 0; index < records.Length - 1; index++)
        {
            var timeMs = RecordTimestamp.Read(records[index].TimestampMs);
            if (timeMs > newestMs && IsTrusted(timeMs, loggedMs)) (awaited, newestMs) = (index, timeMs);
        }

        return awaited;
    }

    private static bool IsTrusted(long timeMs, long loggedMs) => IsSet(timeMs) && timeMs - loggedMs <= RecordAge.LiveMs;

    private bool FindNextTrusted(long loggedMs, IEnumerable<LogRecord> following, bool hasMore)
    {
        var (count, lastOffset) = (0, 0L);
        foreach (var later in following)
        {
            (count, lastOffset) = (count + 1, later.Offset);
            nextTrusted = (later.Offset, RecordTimestamp.Read(later.TimestampMs));
            if (IsTrusted(nextTrusted.TimeMs.Value, loggedMs)) return true;
        }

        nextTrusted = (lastOffset - Witnesses, null);
        return count >= Witnesses || !hasMore;
    }

    private ArrivalTime? Estimate(long timeMs, IEnumerable<LogRecord> following, bool hasMore)
    {
        var witnesses = following.Take(Witnesses).Select(later => RecordTimestamp.Read(later.TimestampMs)).ToList();
        if (witnesses.Count < Witnesses && hasMore) return null;
        var fromMs = Math.Max(Year2000Ms, LateBeforeMs - RecordAge.LiveMs);
        var older = witnesses.FindAll(laterMs => laterMs >= fromMs && timeMs - laterMs > RecordAge.LiveMs);
        // A few older records are as likely to be the wrong ones.
        return new ArrivalTime(older.Count > 1 && 2 * older.Count >= witnesses.Count ? older.Min() : timeMs);
    }
}
