using Analytics.Actors.Core.Shards;
using Analytics.Actors.Core.Sources;

namespace Analytics.Actors.Core.Nodes;

/// <summary>A reader of a <see cref="SharedFetch"/>: a shard, or one fetch stream of an executor.</summary>
internal abstract class RunReader(ReaderPace pace)
{
    public ReaderPace Pace => pace;

    /// <summary>False if the reader is known to lag, so the front fetch never goes back for it.</summary>
    public virtual bool MayRewindFront => true;

    /// <summary>Returns the offset that the reader needs next, also under backpressure. Null if the reader cannot read this opening at all.</summary>
    public abstract long? PositionIn(SourceOpening opening);

    /// <summary>Returns true if the reader wants its next run now.</summary>
    public abstract bool IsReady(SourceOpening opening);

    /// <summary>
    /// Offers a run that contains the reader's position. Returns false if the reader takes none of it. A reader that keeps the run must retain it.
    /// </summary>
    public abstract bool Receive(RoutedRun run, long nowMs, List<NodeEffect> effects);
}

/// <summary>Tracks whether a reader is worth waiting for. It covers all partitions, because a reader that is busy with one cannot read another.</summary>
internal sealed class ReaderPace(FetchLimits limits)
{
    private const int PenaltyFactorMax = 64;

    private long bytes;
    private long? progressMs, leftMs;
    private long penaltyMs;

    public void Took(RoutedRun run, long nowMs)
    {
        bytes += run.Weight;
        if (bytes >= limits.ProgressBytes) (bytes, progressMs) = (0, nowMs);
    }

    /// <summary>Returns the time until which the reader's recent progress justifies waiting for it.</summary>
    public long PatienceEndMs(long nowMs) => progressMs <= nowMs ? progressMs.Value + limits.WaitMs : long.MinValue;

    /// <summary>Records that a fetch went on without the reader. The penalty doubles if this happens again soon after the last penalty.</summary>
    public void LeftBehind(long nowMs)
    {
        if (IsSlow(nowMs)) return;
        var longestMs = PenaltyFactorMax * limits.WaitMs;
        penaltyMs = nowMs - leftMs < penaltyMs + longestMs ? Math.Min(2 * penaltyMs, longestMs) : limits.WaitMs;
        leftMs = nowMs;
    }

    /// <summary>True during the penalty. No fetch of faster readers goes back for a slow reader.</summary>
    public bool IsSlow(long nowMs) => nowMs >= leftMs && nowMs < leftMs + penaltyMs;
}
