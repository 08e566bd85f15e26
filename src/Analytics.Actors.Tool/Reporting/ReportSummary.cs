using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Tool.Terminal;
using static Analytics.Actors.Tool.Reporting.ReportFormat;

namespace Analytics.Actors.Tool.Reporting;

/// <summary>Writes the most important figures of a report for a terminal.</summary>
internal static class ReportSummary
{
    private const int RowsMax = 10, OutagesMax = 5, ErrorsMax = 5;

    public static string Headline(FleetReport report) => !report.HasStatuses
        ? $"{Count(report.Chargers.Count, "station")}, {Kwh(report.Fleet.EnergyKwh)} kWh in {Count(report.Fleet.Sessions, "session")}."
            + (report.CostColumn is null ? "" : $" The revenue is {Money(report.Fleet.Revenue)}.")
        : $"{Count(report.Chargers.Count, "charger")}, uptime {UptimeText(report.Fleet)}, {Count(report.Guns.Sum(gun => gun.Outages.Count()), "outage")}, "
        + Activity(report);

    public static void Write(FleetReport report, TextWriter output)
    {
        output.WriteLine($"{Period(report)}\n{Headline(report)}");
        if (!report.HasStatuses)
        {
            WriteStations(report, output);
            return;
        }

        output.WriteLine($"{report.Adjusted($"Connectors below the target of {Target(report)}")}: "
            + $"{Count(report.CountBelowTarget(report.Guns))} of {Count(report.RatedGunCount)}.");
        if (report.Halves() is { } halves)
        {
            output.WriteLine($"From the first half to the second: uptime {UptimeText(halves.First)} to {UptimeText(halves.Second)}"
                + (!report.HasActivity ? "."
                    : $", failed attempts {Percent(halves.First.FailedShare)} to {Percent(halves.Second.FailedShare)}."));
        }

        string[] adjusted = report.HasAdjustments ? [">ADJUSTED"] : [];
        WriteTable(report.GroupColumn?.ToUpperInvariant() ?? "", report.Groups.Select(group => (group.Label, group.Totals)), "worst groups");
        WriteTable("SITE", report.Sites.Select(site => (site.Label, site.Totals)), "worst sites");
        WriteTable("CHARGER", report.Chargers.Select(charger => (charger.Station, charger.Totals)), "worst chargers");

        var limits = report.Chargers.Where(charger => charger.Basis is not null).Select(charger => (
            charger.Station, charger.Basis!.OfflineAfterMs, ReliabilityJson.NameOf(charger.Basis.Source),
            string.Join(", ", report.WarningsOf(charger))));
        if (report.Chargers.Any(charger => charger.Basis is not null))
            output.WriteLine($"\n{OfflineLimitTable.Render(["OFFLINE AFTER", "SOURCE", "UPTIME WARNINGS", "CHARGERS"], limits)}");

        var longest = report.Outages.OrderByDescending(entry => entry.Outage.DownMs).Take(OutagesMax).Select(entry => (string[])
        [
            entry.Gun.Station, entry.Gun.Gun ?? "-", Local(entry.Outage.StartMs, report.Zone), Duration(entry.Outage.DownMs),
            entry.Outage.EndMs is null ? "no" : "yes",
            string.Join(' ', entry.Outage.ErrorCodes.Prepend(string.Join(", ", entry.Outage.Causes))),
        ]).ToList();
        if (longest.Count > 0)
            output.WriteLine(
                $"\n{report.Unadjusted("Longest outages")}\n{Tables.Render(["CHARGER", "CONNECTOR", "START", ">DURATION", "ENDED", "CAUSE"], longest)}");

        WriteFirst(output, ["EXCLUDED FROM", "UNTIL", "APPLIES TO", ">DOWNTIME", "REASON"], "excluded periods with the most downtime",
            report.Excluded.OrderByDescending(applied => applied.ExcludedMs).Select(applied => (string[])
            [
                Local(applied.Period.Time.FromMs, report.Zone), applied.UntilMs is { } untilMs ? Local(untilMs, report.Zone) : "-", applied.Scope,
                Duration(applied.ExcludedMs), applied.Period.Reason ?? "-",
            ]));
        if (report.Excluded.Count > 0) output.WriteLine(Calculation(report));

        List<string> lines = [];
        var failures = Totals.Failures.Where(failure => report.Fleet.CountOf(failure) > 0).OrderByDescending(report.Fleet.CountOf)
            .Select(failure => $"{ReliabilityJson.NameOf(failure)} {Count(report.Fleet.CountOf(failure))}");
        var errors = report.Errors.Take(ErrorsMax).Select(error => $"{Tables.Visible(error.Code)} {Count(error.Count)}");
        if (report.Fleet.FailedAttempts > 0) lines.Add($"Failed attempts: {string.Join(", ", failures)}");
        if (report.Errors.Count > 0) lines.Add($"Error codes: {string.Join(", ", errors)}");
        if (lines.Count + report.Warnings.Count > 0) output.WriteLine();
        lines.ForEach(output.WriteLine);
        WriteWarnings(report, output);

        void WriteTable(string name, IEnumerable<(string Name, Totals Totals)> rows, string what) => WriteFirst(
            output,
            [Tables.Visible(name).TrimStart('>'), ">UPTIME", .. adjusted, ">DOWNTIME", .. adjusted.Select(_ => ">EXCLUDED"), .. ActivityColumns(report)],
            what,
            rows.Select(row => (string[])
            [
                row.Name, PlainUptimeText(row.Totals), .. adjusted.Select(_ => AdjustedUptimeText(row.Totals)),
                Duration(row.Totals.DownMs), .. adjusted.Select(_ => Duration(row.Totals.Adjusted.ExcludedMs)), .. ActivityCells(report, row.Totals),
            ]));
    }

    public static void WriteWarnings(FleetReport report, TextWriter output)
    {
        foreach (var warning in report.Warnings) output.WriteLine($"Warning: {Tables.Visible(warning)}");
    }

    private static string Activity(FleetReport report) => report.HasActivity
        ? $"{Count(report.Fleet.FailedAttempts)} of {Count(report.Fleet.Attempts, "attempt")} failed, "
            + $"{Kwh(report.Fleet.EnergyKwh)} kWh in {Count(report.Fleet.Sessions, "session")}."
        : $"utilization {Percent(report.Fleet.Utilization)}.";

    private static string[] ActivityColumns(FleetReport report) =>
        report.HasActivity ? [">ATTEMPTS", ">FAILED", ">SESSIONS", ">KWH"] : [">UTILIZATION"];

    private static string[] ActivityCells(FleetReport report, Totals totals) => report.HasActivity
        ? [Count(totals.Attempts), Count(totals.FailedAttempts), Count(totals.Sessions), Kwh(totals.EnergyKwh)]
        : [Percent(totals.Utilization)];

    private static void WriteStations(FleetReport report, TextWriter output)
    {
        var columns = Array.ConvertAll(SessionColumns.Headings(report), heading => heading.ToUpperInvariant());
        WriteFirst(output, [Tables.Visible(report.GroupColumn ?? "").ToUpperInvariant().TrimStart('>'), ">STATIONS", .. columns], "groups with the most energy",
            report.Groups.Select(group => Row(group.Label, Count(group.Chargers.Count), group.Totals)));
        WriteFirst(output, ["SITE", ">STATIONS", .. columns], "sites with the most energy",
            report.Sites.Select(site => Row(site.Label, Count(site.Chargers.Count), site.Totals)));
        WriteFirst(output, ["STATION", ">CONNECTORS", .. columns], "stations with the most energy",
            report.Chargers.Select(
                station => Row(station.Station, station.Guns[0].Gun is null ? "-" : Count(station.Guns.Count), station.Totals)));
        if (report.Warnings.Count > 0) output.WriteLine();
        WriteWarnings(report, output);

        string[] Row(string name, string parts, Totals totals) => [name, parts, .. SessionColumns.Cells(report, totals)];
    }

    private static void WriteFirst(TextWriter output, string[] columns, string what, IEnumerable<string[]> rows)
    {
        var first = rows.Take(RowsMax + 1).ToList();
        if (first.Count > 0) output.WriteLine($"\n{Tables.Render(columns, first.Take(RowsMax))}");
        if (first.Count > RowsMax) output.WriteLine($"These are the {RowsMax} {what}. Pass --out report.html for all of them.");
    }
}
