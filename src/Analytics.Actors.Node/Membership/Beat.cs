namespace Analytics.Actors.Node.Membership;

/// <summary>
/// When those of a node who look at something again and again do so: at multiples of their intervals, as <see cref="ClusterTimer"/> has it for Akka. One
/// awakening then serves them all, and to be woken is most of what an idle node does.
/// </summary>
internal static class Beat
{
    /// <summary>How long until the next multiple of the interval: more than nothing, and no more than the interval.</summary>
    /// <param name="time">Another one than the system's wakes no thread: by it the whole interval passes.</param>
    public static TimeSpan Until(TimeSpan interval, TimeProvider? time = null)
    {
        if (time is not null && time != TimeProvider.System) return interval;
        // The clock by which the runtime's timers go.
        var intervalMs = (long)interval.TotalMilliseconds;
        return TimeSpan.FromMilliseconds(intervalMs - (Environment.TickCount64 % intervalMs));
    }
}
