namespace Analytics.Actors.Integration.Support;

/// <summary>
/// A clock that follows the records of a replay: a base time that the test sets, plus the real time since then. After the first second the clock runs
/// slowly, so that a stalled machine does not make a batch time out. Timestamps and timers use the system clock.
/// </summary>
internal sealed class EventClock(DateTimeOffset start) : TimeProvider
{
    private const double SlowedTo = 1.0 / 20;
    private static readonly TimeSpan RealTime = TimeSpan.FromSeconds(1);

    private readonly Lock gate = new();
    private DateTimeOffset from = start;
    private long setAt = System.GetTimestamp();

    public override DateTimeOffset GetUtcNow()
    {
        lock (gate)
        {
            var elapsed = System.GetElapsedTime(setAt);
            return from + (elapsed <= RealTime ? elapsed : RealTime + (elapsed - RealTime) * SlowedTo);
        }
    }

    /// <summary>Advances the clock. A time in the past is ignored.</summary>
    public void MoveTo(DateTimeOffset time)
    {
        lock (gate)
        {
            if (time <= GetUtcNow()) return;
            from = time;
            setAt = System.GetTimestamp();
        }
    }
}
