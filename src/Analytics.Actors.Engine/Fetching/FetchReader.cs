using Analytics.Actors.Core;
using Analytics.Actors.Engine.Sources;

namespace Analytics.Actors.Engine.Fetching;

/// <summary>What the hub knows about one shard in one partition. A moving shard can briefly have a reader on two executors.</summary>
internal sealed class FetchReader(int executor, ShardId shard, ReaderPace pace)
{
    public int Executor => executor;
    public ShardId Shard => shard;
    public ReaderPace Pace => pace;

    /// <summary>The next offset to deliver. The shard may not have taken all earlier deliveries yet.</summary>
    public required long Position { get; set; }

    /// <summary>False while delivered runs wait at the shard.</summary>
    public bool IsReady { get; set; } = true;

    /// <summary>True if the shard is ready, but still has records to work on or prefers to wait for slower shards.</summary>
    public bool CanWait { get; set; }

    public bool Needs(RoutedRun run) => Position >= run.From && Position < run.To;
}

/// <summary>Tracks whether a reader is worth waiting for. It covers all partitions, because a reader that is busy with one cannot read another.</summary>
internal sealed class ReaderPace(FetchLimits limits)
{
    private const int PenaltyFactorMax = 64;

    private long? progressMs, leftMs;
    private long penaltyMs;

    public void Progressed(long nowMs) => progressMs = nowMs;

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
