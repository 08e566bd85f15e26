using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Node.Http.Fleet;

/// <summary>Divides the time of all guns between the local days of the period.</summary>
internal static class FleetTrend
{
    /// <summary>Returns the times of each day, oldest first.</summary>
    /// <param name="source">Supplies the time zone.</param>
    public static IReadOnlyList<(DateOnly Date, FleetFigures Figures)> Of(IEnumerable<FleetGun> guns, SourceViews source, long nowMs)
    {
        var period = source.PeriodAt(nowMs);
        long[] endsMs = [.. Enumerable.Range(period.FirstDay + 1, FleetPeriod.Days).Select(day => source.Clock.ToUtcMs(day * DayMs))];
        var upMs = new long[FleetPeriod.Days];
        var downMs = new long[FleetPeriod.Days];
        var unknownMs = new long[FleetPeriod.Days];
        foreach (var gun in guns)
        {
            var day = 0;
            foreach (var (interval, fromMs, untilMs) in FleetGun.Within(gun.Timeline, period))
            {
                var sums = interval.State.IsDown() ? downMs : interval.State == Availability.Unknown ? unknownMs : upMs;
                for (var atMs = fromMs; atMs < untilMs;)
                {
                    while (day + 1 < endsMs.Length && endsMs[day] <= atMs) day++;
                    var nextMs = day + 1 < endsMs.Length ? Math.Min(untilMs, endsMs[day]) : untilMs;
                    sums[day] += nextMs - atMs;
                    atMs = nextMs;
                }
            }
        }

        var firstDate = DateOnly.FromDateTime(DateTime.UnixEpoch).AddDays(period.FirstDay);
        return [.. upMs.Select((ms, day) => (firstDate.AddDays(day), new FleetFigures(ms, downMs[day], null, null, unknownMs[day])))];
    }
}
