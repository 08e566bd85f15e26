using static Analytics.Actors.Tool.Reporting.ReportFormat;

namespace Analytics.Actors.Tool.Reporting;

/// <summary>The figures that the terminal and the page show for each row of a report on a table of sessions.</summary>
internal static class SessionColumns
{
    public static string[] Headings(FleetReport report) => [">Sessions", ">kWh", ">Hours", ">Mean duration", .. IfPriced(report, ">Revenue")];

    public static string[] Cells(FleetReport report, Totals totals) =>
        [Count(totals.Sessions), Kwh(totals.EnergyKwh), Hours(totals.SessionMs), Duration(totals.MeanSessionMs), .. IfPriced(report, Money(totals.Revenue))];

    private static string[] IfPriced(FleetReport report, string text) => report.CostColumn is null ? [] : [text];
}
