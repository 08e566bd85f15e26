using Analytics.Actors.Core.Charging.Uptime;
using Analytics.Actors.Core.Times;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Node.Http.Fleet;

/// <summary>Divides the time of guns between the local days of a period.</summary>
internal sealed class FleetTrend(LocalClock clock, FleetPeriod period)
{
    private readonly long[] boundsMs =
        [.. Enumerable.Range(period.FirstDay, period.Days).Select(day => clock.ToUtcMs(day * DayMs)), period.UntilMs];

    private readonly UptimeDurations[] plain = new UptimeDurations[period.Days], adjusted = new UptimeDurations[period.Days];

    /// <summary>The times of each day, oldest first.</summary>
    public IEnumerable<FleetFigures> Days => plain.Zip(adjusted, (first, second) => new FleetFigures(first, second, null, null));

    /// <summary>Adds the times of a gun. Returns the gun without them, because a snapshot stays in memory.</summary>
    public FleetGun Add(FleetGun gun)
    {
        gun.Times.Plain?.AddTo(boundsMs, plain);
        gun.Times.Adjusted?.AddTo(boundsMs, adjusted);
        return gun with { Times = default };
    }
}
