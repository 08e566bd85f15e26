namespace Analytics.Actors.Core.Times;

/// <summary>
/// Limits how long a backlog waits for the results of dependencies, or for other shards. A slow module or shard could otherwise keep a group from
/// ever catching up.
/// </summary>
internal sealed class WaitBudget
{
    // The group may wait 1 ms for this many ms that its clock advances. It can save up the same share of its lag, within the limit.
    private const long SpeedMin = 10, SavedMaxMs = 300_000;

    // The time left for waiting, multiplied by SpeedMin.
    private long credit = SavedMaxMs * SpeedMin;
    private long? waitingSinceMs;
    private long seenClockMs;

    /// <summary>Starts or continues a wait. Returns false if no time is left.</summary>
    public bool MayWait(long clockMs, long nowMs)
    {
        EndWait(nowMs);
        credit = Math.Min(credit + Math.Max(0, clockMs - seenClockMs), Math.Min(nowMs - clockMs, SavedMaxMs * SpeedMin));
        seenClockMs = clockMs;
        if (credit < SpeedMin) return false;
        waitingSinceMs = nowMs;
        return true;
    }

    public void EndWait(long nowMs)
    {
        if (waitingSinceMs is { } sinceMs) credit -= SpeedMin * Math.Max(0, nowMs - sinceMs);
        waitingSinceMs = null;
    }
}
