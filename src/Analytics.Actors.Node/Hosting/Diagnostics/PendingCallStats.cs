using Analytics.Actors.Engine.Views;

namespace Analytics.Actors.Node.Hosting.Diagnostics;

/// <summary>Statistics of a node's pending module calls, which are running or queued.</summary>
/// <param name="OldestSeconds">The age of the oldest pending call, or null if there is none.</param>
/// <param name="DoneInSeconds">The estimated time to complete these calls at the rate of the last minute. Null if no call completed in that
/// minute.</param>
internal readonly record struct PendingCallStats(int Count, double? OldestSeconds, double? DoneInSeconds)
{
    /// <summary>Runs on the thread of the shard's executor.</summary>
    public static (int Count, long? OldestMs) Sample(ReadOnlyShard shard) => (shard.Calls.PendingCount, shard.Calls.OldestPendingMs);

    public static PendingCallStats Of(IReadOnlyList<(int Count, long? OldestMs)> shards, RecentActivity hour, long nowMs)
    {
        var count = shards.Sum(shard => shard.Count);
        var pace = hour.OutcomesPerSecond(nowMs);
        return new PendingCallStats(count, (nowMs - shards.Min(shard => shard.OldestMs)) / 1000.0,
            count == 0 ? 0 : pace > 0 ? count / pace : null);
    }
}
