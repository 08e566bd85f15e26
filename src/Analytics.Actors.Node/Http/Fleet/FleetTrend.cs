using Analytics.Actors.Charging.Uptime;
using Analytics.Actors.Core.Times;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Node.Http.Fleet;

/// <summary>Divides the time of guns between the local days of a period.</summary>
internal sealed class FleetTrend
{
    private readonly long[] boundsMs;
    private readonly UptimeDurations[] plain, adjusted;

    public FleetTrend(LocalClock clock, FleetPeriod period)
        : this([.. Enumerable.Range(period.FirstDay, period.Days).Select(day => clock.ToUtcMs(day * DayMs)), period.UntilMs])
    {
    }

    private FleetTrend(long[] boundsMs) =>
        (this.boundsMs, plain, adjusted) = (boundsMs, new UptimeDurations[boundsMs.Length - 1], new UptimeDurations[boundsMs.Length - 1]);

    /// <summary>A trend without days. It counts nothing, so threads can share it.</summary>
    public static FleetTrend Empty { get; } = new([0]);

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
