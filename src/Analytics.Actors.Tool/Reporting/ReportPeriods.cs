using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Tool.Reporting;

/// <summary>The totals of the two halves of a report.</summary>
/// <param name="MiddleMs">The start of the second half, which is the full hour nearest to the middle of the report.</param>
internal sealed record ReportHalves(Totals First, Totals Second, long MiddleMs);

/// <summary>Adds up the hours of a report to longer periods.</summary>
internal static class ReportPeriods
{
    /// <summary>Returns the totals by the local time at which each day begins.</summary>
    public static SortedList<long, Totals> ByDay(this FleetReport report) =>
        By(report, localMs => LocalClock.Floor(localMs, Milliseconds.DayMs));

    /// <summary>Returns the totals by the local time since midnight.</summary>
    public static SortedList<long, Totals> ByHourOfDay(this FleetReport report) => By(report, localMs => localMs % Milliseconds.DayMs);

    /// <summary>Returns null if a half has no time with a known state.</summary>
    public static ReportHalves? Halves(this FleetReport report)
    {
        var middleMs = report.Zone.StartOfPeriod((report.FromMs + report.ToMs + Milliseconds.HourMs) / 2, Milliseconds.HourMs);
        var isLater = report.Hours.ToLookup(hour => hour.StartMs >= middleMs, hour => hour.Totals);
        var halves = new ReportHalves(Totals.Of(isLater[false]), Totals.Of(isLater[true]), middleMs);
        return halves is { First.Uptime: not null, Second.Uptime: not null } ? halves : null;
    }

    private static SortedList<long, Totals> By(FleetReport report, Func<long, long> periodOf) =>
        new(report.Hours.GroupBy(hour => periodOf(report.Zone.ToLocalMs(hour.StartMs)))
            .ToDictionary(period => period.Key, period => Totals.Of(period.Select(hour => hour.Totals))));
}
