using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Engine.Batches;

/// <summary>What an overdue batch knows about its absent outcomes. It is not stored, because the next owner asks again.</summary>
/// <remarks><see cref="BatchEndRule"/> shows the protocol.</remarks>
/// <param name="id">Distinguishes the responses from those that predate a takeover or a further record of the batch.</param>
/// <param name="places">See <see cref="OutcomeStatusRequest.Places"/>.</param>
internal sealed class BatchWait(long id, RecordPlace[] places)
{
    /// <summary>The shortest interval between two rounds of requests.</summary>
    public const long RoundMs = 500;

    public long Id => id;
    public RecordPlace[] Places => places;

    /// <summary>The shards that were asked in this round, each with its response once it has arrived.</summary>
    public Dictionary<int, OutcomeStatus?> Responses { get; } = [];

    /// <summary>The number of outcomes that the batch lacks from each shard; null if an outcome has arrived since they were counted.</summary>
    public SortedList<int, int>? Outstanding { get; set; }

    /// <summary>The latest reason for the wait, and the shard that it concerns.</summary>
    public (int Shard, OutcomeStatus Status)? Reason { get; set; }

    public long RoundStartMs { get; set; }
    public long DueMs { get; set; }

    /// <summary>The time since the last outcome.</summary>
    public long QuietMs { get; private set; }

    /// <summary>How long the batch has waited only for shards that are silent or make no progress.</summary>
    public long StalledMs { get; private set; }

    /// <summary>Rounds end at multiples of their length, so that the requests of many batches share a message.</summary>
    public static long EndOfRound(long lengthMs, long nowMs) => nowMs - (nowMs % lengthMs) + lengthMs;

    /// <summary>Adds the round that has ended to the waiting times. Its planned length excludes a time in which this process was frozen.</summary>
    public void CountRound(bool isStalled)
    {
        var lengthMs = Math.Max(0, DueMs - RoundStartMs);
        QuietMs += lengthMs;
        StalledMs = isStalled ? StalledMs + lengthMs : 0;
    }

    public void OutcomeArrived(bool isLast, long nowMs)
    {
        Outstanding = null;
        QuietMs = 0;
        DueMs = Math.Min(DueMs, isLast ? nowMs : EndOfRound(RoundMs, nowMs));
    }
}
