namespace Analytics.Actors.Engine.Fetching;

/// <summary>
/// Decides when a fetch stops waiting for the readers that keep its buffer full. Time in which the fetch waits adds to the delay, and other
/// time reduces it. A reader therefore cannot avoid the limit by taking one run now and then.
/// </summary>
internal sealed class FetchDelay(FetchLimits limits)
{
    // The trend of the lag is judged over this many times the longest wait.
    private const int TrendFactor = 10;

    private long delayMs, seenMs;
    private bool isWaiting;
    private (long Ms, long Lag)? sample;

    /// <summary>When the delay reaches the limit, in ms. Null if the fetch is not waiting.</summary>
    public long? DueMs => isWaiting ? seenMs + limits.WaitMs - delayMs : null;

    /// <summary>
    /// Accounts for the time since the last call. Returns true if the fetch is waiting and the delay has reached the limit.
    /// </summary>
    public bool Update(bool waits, long nowMs)
    {
        var elapsedMs = Math.Max(0, nowMs - seenMs);
        delayMs = Math.Clamp(isWaiting ? delayMs + elapsedMs : delayMs - elapsedMs, 0, limits.WaitMs);
        isWaiting = waits;
        seenMs = nowMs;
        return waits && delayMs == limits.WaitMs;
    }

    /// <summary>
    /// Extends the wait if the readers are working off a backlog, because a second fetch would take the processor from them. Returns false
    /// if there is no backlog, if it grows, or if a reader is too slow.
    /// </summary>
    /// <param name="untilMs">See <see cref="ReaderPace.PatienceEndMs"/>.</param>
    public bool TryExtend(long untilMs, long lag, long nowMs)
    {
        var periodMs = TrendFactor * limits.WaitMs;
        if (sample is null || Math.Abs(nowMs - sample.Value.Ms) >= 2 * periodMs) sample = (nowMs, lag);
        var (sampledMs, sampledLag) = sample.Value;
        if (untilMs <= nowMs || !limits.IsBacklog(Math.Max(lag, sampledLag))) return false;
        if (nowMs - sampledMs >= periodMs)
        {
            if (lag > sampledLag) return false;
            sample = (nowMs, lag);
        }

        delayMs = Math.Max(0, limits.WaitMs - (untilMs - nowMs));
        return true;
    }

    public void Reset()
    {
        delayMs = 0;
        isWaiting = false;
        sample = null;
    }
}
