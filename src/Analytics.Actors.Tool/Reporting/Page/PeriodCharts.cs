using Analytics.Actors.Core.Times;
using Analytics.Actors.Tool.Evaluation;
using static Analytics.Actors.Tool.Reporting.ReportFormat;

namespace Analytics.Actors.Tool.Reporting.Page;

/// <summary>Writes the charts of the report's page, by day and by hour of the day.</summary>
internal sealed class PeriodCharts(FleetReport report, TextWriter page)
{
    // The trend leaves room for the sites on the first screen.
    private const int TrendHeight = 170;

    private readonly SortedList<long, Totals> days = report.ByDay();

    /// <summary>Writes the uptime and the failed attempts by day, each with the figures of the two halves.</summary>
    public void WriteTrend()
    {
        if (days.Count == 0) return;
        var halves = report.Halves();
        page.Write("<div class=\"columns trend\"><div>");
        var title = report.HasAdjustments ? "Adjusted uptime by day (%)" : "Uptime by day (%)";
        page.Write(SvgChart.Lines(title, [.. days.Keys], Milliseconds.DayMs, DayLabel,
        [
            Series("Below the target", "bad", days, totals => report.IsBelowTarget(totals) ? 100 * AdjustedUptime(totals, 4) : null),
            Series("Uptime", "plain", days, totals => 100 * AdjustedUptime(totals, 4)),
            Series("Target", "target", days, _ => 100 * report.Target),
        ], new ChartAxis(TrendHeight, IncludesZero: false)));
        WriteHalves(UptimeText);
        page.Write("</div><div>");
        var name = report.HasActivity ? "Failed attempts" : "Utilization";
        page.Write(SvgChart.Columns($"{name} by day (%)", [.. days.Keys], Milliseconds.DayMs, DayLabel,
            Series(name, "plain", days, totals => 100 * (report.HasActivity ? totals.FailedShare : totals.Utilization)),
            new ChartAxis(TrendHeight)));
        if (report.Fleet.Attempts > 0) WriteHalves(totals => Percent(totals.FailedShare));
        page.WriteLine("</div></div>");

        void WriteHalves(Func<Totals, string> textOf) => page.WriteLine(halves is null ? ""
            : $"<p class=\"note\">{textOf(halves.First)} until {Local(halves.MiddleMs, report.Zone, "MMM d, HH:mm")}, "
                + $"and {textOf(halves.Second)} afterwards</p>");
    }

    public void WriteUse()
    {
        var hoursOfDay = report.ByHourOfDay();
        page.WriteLine("<div class=\"columns\">");
        if (report.HasActivity) WriteUse("day", days, Milliseconds.DayMs, DayLabel);
        WriteUse("hour of the day", hoursOfDay, Milliseconds.HourMs, localMs => Local(localMs, LocalClock.Utc, "HH:mm"));
        page.WriteLine("</div>");
        WriteNumbers("Day", days, "yyyy-MM-dd");
        WriteNumbers("Hour", hoursOfDay, "HH:mm");
    }

    private static string DayLabel(long localMs) => Local(localMs, LocalClock.Utc, "MMM d");

    private static ChartSeries Series(string name, string style, SortedList<long, Totals> periods, Func<Totals, double?> valueOf) =>
        new(name, style, [.. periods.Values.Select(totals => valueOf(totals) ?? double.NaN)]);

    private void WriteUse(string period, SortedList<long, Totals> byLocalMs, long stepMs, Func<long, string> label)
    {
        if (byLocalMs.Count == 0) return;
        // A period in which nothing is known is a gap, and not 0 kWh.
        if (report.HasActivity) Chart("Energy", "kWh", totals => totals is { Uptime: null, EnergyKwh: 0 } ? null : totals.EnergyKwh);
        if (report.HasStatuses) Chart("Utilization", "%", totals => 100 * totals.Utilization);

        void Chart(string name, string unit, Func<Totals, double?> valueOf) => page.Write(
            SvgChart.Columns(
                $"{name} by {period} ({unit})", [.. byLocalMs.Keys], stepMs, label, Series(unit, "plain", byLocalMs, valueOf)));
    }

    private void WriteNumbers(string period, SortedList<long, Totals> byLocalMs, string format)
    {
        page.WriteLine($"<details class=\"numbers\"><summary>{period} by {period.ToLowerInvariant()}, in numbers</summary>");
        string[] ofStatuses = report.HasStatuses ? [">Utilization", report.Unadjusted(">Uptime"), .. report.IfActivity(">Attempts", ">Failed")] : [];
        page.WriteTable([period, .. report.IfActivity(">kWh", ">Sessions"), .. ofStatuses], byLocalMs.Select(entry => (PageCell[])
        [
            Local(entry.Key, LocalClock.Utc, format), .. report.IfActivity(Kwh(entry.Value.EnergyKwh), Count(entry.Value.Sessions)),
            Percent(entry.Value.Utilization), report.UptimeCell(entry.Value), Count(entry.Value.Attempts),
            Count(entry.Value.FailedAttempts),
        ]), "There is no data.");
        page.WriteLine("</details>");
    }
}
