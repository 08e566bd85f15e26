using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Engine.Fetching.Merging;

/// <summary>
/// Decides whether a merge without records can wait for the slower shards of its node. Shards drift apart in a backlog, and each one that a shared
/// fetch leaves behind reads the records a second time.
/// </summary>
internal sealed class FetchPatience
{
    // A longer wait suggests a blocked shard, which would hold each partition in turn. The merge then stops waiting for a while.
    private const long WaitMaxMs = 5_000, SuspendedMs = 30_000;

    private readonly WaitBudget budget = new();
    private long exceededMs;

    public bool CanWait { get; private set; }

    /// <param name="waitedMs">How long the merge has waited for an input, or null if it does not wait for one.</param>
    /// <param name="reachedMs">The timestamp of the last record, or null if the merge has applied none since it was last idle.</param>
    public void Update(long? waitedMs, long? reachedMs, long nowMs)
    {
        budget.EndWait(nowMs);
        CanWait = false;
        if (reachedMs is not { } timeMs || !RecordAge.IsHistory(timeMs, nowMs)) return;
        if (waitedMs > WaitMaxMs) exceededMs = nowMs;
        if (nowMs - exceededMs > SuspendedMs) CanWait = waitedMs is null || budget.MayWait(timeMs, nowMs);
    }
}
