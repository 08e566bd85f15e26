namespace Analytics.Actors.Core.Windows.Samples;

/// <summary>How regularly a key reports one series. A period waits for a key whose next value is missing, until that value is overdue.</summary>
/// <param name="LastMs">The time of the last value, or 0 if no further value is expected.</param>
/// <param name="IntervalMs">The expected time between two values, or 0 if it is unknown.</param>
internal readonly record struct Cadence(long LastMs, long IntervalMs)
{
    private const long HourMs = 3_600_000;

    /// <summary>The interval shrinks slowly, so that an additional value does not make the next regular one look overdue.</summary>
    public Cadence After(long timeMs, long periodMs)
    {
        if (LastMs == 0 || timeMs <= LastMs) return this with { LastMs = Math.Max(LastMs, timeMs) };
        var gapMs = Math.Min(timeMs - LastMs, Math.Max(periodMs, HourMs));
        return new Cadence(timeMs, Math.Max(gapMs, IntervalMs - (IntervalMs / 8)));
    }

    /// <summary>Like <see cref="After"/>, but an outage at most doubles the interval, which also says which periods the key has passed.</summary>
    public Cadence SteadyAfter(long timeMs, long periodMs) => After(timeMs, periodMs) is var next && IntervalMs > 0 && next.IntervalMs > 2 * IntervalMs
        ? next with { IntervalMs = 2 * IntervalMs } : next;

    public long OverdueMs(long periodMs) => LastMs + ((IntervalMs > 0 ? IntervalMs : periodMs) * 11 / 10);
}
