using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Node.Http.Fleet;

/// <summary>Divides the time of guns between the local days of the period.</summary>
internal sealed class FleetTrend
{
    private readonly FleetPeriod period;
    private readonly long[] endsMs;

    /// <param name="source">Supplies the time zone.</param>
    public FleetTrend(SourceViews source, long nowMs)
    {
        period = source.PeriodAt(nowMs);
        endsMs = [.. Enumerable.Range(period.FirstDay + 1, FleetPeriod.Days).Select(day => source.Clock.ToUtcMs(day * DayMs))];
        endsMs[^1] = long.MaxValue;
    }

    /// <summary>The times of each day, oldest first.</summary>
    public FleetFigures[] Days { get; } = new FleetFigures[FleetPeriod.Days];

    /// <summary>Adds the timeline of a gun. Returns the gun without it, because a snapshot stays in memory.</summary>
    public FleetGun Take(FleetGun gun)
    {
        var day = 0;
        foreach (var (interval, fromMs, untilMs) in FleetGun.Within(gun.Timeline, period))
        {
            for (var atMs = fromMs; atMs < untilMs; atMs = endsMs[day])
            {
                while (endsMs[day] <= atMs) day++;
                Days[day] = Days[day].Plus(interval.State, Math.Min(untilMs, endsMs[day]) - atMs);
            }
        }

        return gun with { Timeline = [] };
    }
}
