using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Tool.Terminal;
using static Analytics.Actors.Tool.Reporting.ReportFormat;

namespace Analytics.Actors.Tool.Reporting;

/// <summary>Writes the most important figures of a report for a terminal.</summary>
internal static class ReportSummary
{
    private const int ChargersMax = 10, OutagesMax = 5, ErrorsMax = 5;

    public static string Headline(FleetReport report) => !report.HasStatuses
        ? $"{Count(report.Chargers.Count, "station")}, {Kwh(report.Fleet.EnergyKwh)} kWh in {Count(report.Fleet.Sessions, "session")}."
        : $"{Count(report.Chargers.Count, "charger")}, uptime {UptimeText(report.Fleet)}, {Count(report.Guns.Sum(gun => gun.Outages.Count()), "outage")}, "
        + $"{Count(report.Fleet.FailedAttempts)} of {Count(report.Fleet.Attempts, "attempt")} failed, "
        + $"{Kwh(report.Fleet.EnergyKwh)} kWh in {Count(report.Fleet.Sessions, "session")}.";

    public static void Write(FleetReport report, TextWriter output)
    {
        output.WriteLine($"{Period(report)}\n{Headline(report)}\n");
        if (!report.HasStatuses)
        {
            WriteStations(report, output);
            return;
        }

        output.WriteLine(Tables.Render(["CHARGER", ">UPTIME", ">DOWNTIME", ">ATTEMPTS", ">FAILED", ">SESSIONS", ">KWH"],
            report.Chargers.Take(ChargersMax).Select(charger => (string[])
            [
                charger.Station, UptimeText(charger.Totals), Duration(charger.Totals.DownMs), Count(charger.Totals.Attempts),
                Count(charger.Totals.FailedAttempts), Count(charger.Totals.Sessions), Kwh(charger.Totals.EnergyKwh),
            ])));
        if (report.Chargers.Count > ChargersMax)
            output.WriteLine($"These are the {ChargersMax} worst chargers. Pass --out report.html for all of them.");

        var limits = report.Chargers.Where(charger => charger.Basis is not null).Select(charger => (
            charger.Station, charger.Basis!.OfflineAfterMs, ReliabilityJson.NameOf(charger.Basis.Source),
            string.Join(", ", report.WarningsOf(charger))));
        output.WriteLine($"\n{OfflineLimitTable.Render(["OFFLINE AFTER", "SOURCE", "UPTIME WARNINGS", "CHARGERS"], limits)}");

        var longest = report.Outages.OrderByDescending(entry => entry.Outage.DownMs).Take(OutagesMax).Select(entry => (string[])
        [
            entry.Gun.Station, entry.Gun.Gun ?? "-", Local(entry.Outage.StartMs, report.Zone), Duration(entry.Outage.DownMs),
            entry.Outage.EndMs is null ? "no" : "yes",
            string.Join(' ', entry.Outage.ErrorCodes.Prepend(string.Join(", ", entry.Outage.Causes))),
        ]).ToList();
        if (longest.Count > 0)
            output.WriteLine($"\nLongest outages\n{Tables.Render(["CHARGER", "GUN", "START", ">DURATION", "ENDED", "CAUSE"], longest)}");

        List<string> lines = [];
        var failures = Totals.Failures.Where(failure => report.Fleet.CountOf(failure) > 0).OrderByDescending(report.Fleet.CountOf)
            .Select(failure => $"{ReliabilityJson.NameOf(failure)} {Count(report.Fleet.CountOf(failure))}");
        var errors = report.Errors.Take(ErrorsMax).Select(error => $"{Tables.Visible(error.Code)} {Count(error.Count)}");
        if (report.Fleet.FailedAttempts > 0) lines.Add($"Failed attempts: {string.Join(", ", failures)}");
        if (report.Errors.Count > 0) lines.Add($"Error codes: {string.Join(", ", errors)}");
        if (lines.Count + report.Warnings.Count > 0) output.WriteLine();
        lines.ForEach(output.WriteLine);
        WriteWarnings(report, output);
    }

    public static void WriteWarnings(FleetReport report, TextWriter output)
    {
        foreach (var warning in report.Warnings) output.WriteLine($"Warning: {Tables.Visible(warning)}");
    }

    private static void WriteStations(FleetReport report, TextWriter output)
    {
        output.WriteLine(Tables.Render(["STATION", ">GUNS", ">SESSIONS", ">KWH"], report.Chargers.Take(ChargersMax).Select(station => (string[])
            [station.Station, station.Guns[0].Gun is null ? "-" : Count(station.Guns.Count), Count(station.Totals.Sessions), Kwh(station.Totals.EnergyKwh)])));
        if (report.Chargers.Count > ChargersMax)
            output.WriteLine($"These are the {ChargersMax} stations with the most energy. Pass --out report.html for all of them.");
        if (report.Warnings.Count > 0) output.WriteLine();
        WriteWarnings(report, output);
    }
}
