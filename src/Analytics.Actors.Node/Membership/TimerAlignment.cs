namespace Analytics.Actors.Node.Membership;

/// <summary>
/// Aligns a node's periodic tasks to multiples of their intervals, as <see cref="ClusterScheduler"/> does for Akka. One wake-up then serves all of them.
/// Wake-ups account for most of an idle node's CPU time.
/// </summary>
internal static class TimerAlignment
{
    /// <summary>Returns the time until the next multiple of the interval. The result is positive and at most the interval.</summary>
    /// <param name="time">The clock. A non-system clock wakes no thread, so the full interval is returned for it.</param>
    public static TimeSpan Until(TimeSpan interval, TimeProvider? time = null)
    {
        if (time is not null && time != TimeProvider.System) return interval;
        // The runtime's timers use TickCount64.
        var intervalMs = (long)interval.TotalMilliseconds;
        return TimeSpan.FromMilliseconds(intervalMs - (Environment.TickCount64 % intervalMs));
    }
}
