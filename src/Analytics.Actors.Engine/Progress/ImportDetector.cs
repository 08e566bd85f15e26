using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;

namespace Analytics.Actors.Engine.Progress;

/// <summary>
/// Detects imports, which are producers that write old records now. While an import runs, the end offsets do not show how far the timestamps have
/// come, so they prove no idleness.
/// </summary>
internal sealed class ImportDetector(PartitionCursors cursors, int clockCount)
{
    // When each group last received a record of an import, by the index of its clock.
    private readonly long[] receivedMs = new long[clockCount];

    /// <summary>True if a record is so much older than a current clock that its timestamp cannot be the time of its arrival.</summary>
    public static bool IsImported(GroupClock clock, long timeMs, long nowMs) =>
        nowMs - clock.LimitMs < RecordAge.DeliveryMaxMs && RecordAge.IsHistory(timeMs, clock.At(nowMs));

    /// <summary>Notes a record of a partition. An old record belongs to an import if it was written after the takeover.</summary>
    public void Observe(GroupClock clock, InputProgress partition, in OrderKey key, long nowMs)
    {
        if (partition.First is not { } first || key.Offset < first.Next) return;
        if (RecordAge.IsHistory(key.TimeMs, first.TimeMs)) receivedMs[clock.Index] = nowMs;
    }

    /// <summary>True while an import writes to the topics of a group.</summary>
    public bool IsRunning(TopicGroup? group, long nowMs) => group is not null && Math.Abs(nowMs - receivedMs[group.Index]) < GroupClock.ImportPauseMs;

    /// <summary>Returns the newest timestamp of a source of devices while its records arrive late, or else <see cref="long.MaxValue"/>.</summary>
    public long ReplayedUntilMs(ISourceObserver source, long nowMs)
    {
        var newestMs = source.State.NewestMs;
        if (source.ArrivedMs - newestMs <= 2 * WindowTimer.IdleDelayMs) return long.MaxValue;
        var isArriving = nowMs - source.ArrivedMs is >= 0 and < GroupClock.ImportPauseMs;
        return isArriving || UnappliedRunEnds(source).Any() ? newestMs : long.MaxValue;
    }

    /// <summary>Returns the ends of the runs that an observer has seen, but that the shard has not completely applied.</summary>
    public IEnumerable<(PartitionCursor Cursor, long End)> UnappliedRunEnds(ISourceObserver source)
    {
        foreach (var read in source.State.Partitions)
        {
            var cursor = cursors.Of(new TopicPartition(source.Topic.SourceName, read.Partition));
            if (cursor.Incarnation == read.Incarnation && cursor.Next < read.NextOffset) yield return (cursor, read.NextOffset);
        }
    }
}
