using Analytics.Actors.Core.Times;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Charging.Uptime;

/// <summary>Turns weekly opening hours into times. Chargers with the same hours share the result. It may be used by several threads.</summary>
internal sealed class OpeningCalendar(LocalClock clock, UtcRange time)
{
    private (IReadOnlyList<WeeklyPeriod> Periods, List<long> Bounds)[] known = [];

    /// <summary>Returns the times at which a charger alternately opens and closes, or null if it is always open.</summary>
    public List<long>? BoundsOf(IReadOnlyList<WeeklyPeriod> periods)
    {
        if (periods.Count == 0) return null;
        var cached = known;
        if (Array.Find(cached, entry => entry.Periods.SequenceEqual(periods)).Bounds is { } bounds) return bounds;
        var spans = SpansOfOneOffset().ToList();
        bounds = Bounds.Of(periods.SelectMany(period => spans.SelectMany(span => Occurrences(period, span))));
        known = [.. cached.TakeLast(15), (periods, bounds)];
        return bounds;
    }

    // Each span with a constant UTC offset is handled separately, so a skipped local time never counts and a repeated one counts twice.
    private IEnumerable<UtcRange> SpansOfOneOffset()
    {
        for (var startMs = Math.Max(0, time.FromMs); startMs < time.UntilMs;)
        {
            var endMs = Math.Min(time.UntilMs, clock.NextTransitionAfter(startMs));
            yield return new UtcRange(startMs, endMs);
            startMs = endMs;
        }
    }

    private IEnumerable<UtcRange> Occurrences(WeeklyPeriod period, UtcRange span)
    {
        var offsetMs = clock.OffsetAt(span.FromMs);
        for (var day = (span.FromMs + offsetMs) / DayMs - 1; day * DayMs - offsetMs < span.UntilMs; day++)
        {
            // 1970-01-01 was a Thursday.
            if (period.Setting.Days?.Contains(OpeningHours.DayNames[(day + 10) % 7]) == false) continue;
            var openMs = Math.Max(span.FromMs, day * DayMs - offsetMs + period.FromMs);
            var closeMs = Math.Min(span.UntilMs, day * DayMs - offsetMs + period.ToMs);
            if (openMs < closeMs) yield return new UtcRange(openMs, closeMs);
        }
    }
}
