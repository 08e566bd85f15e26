using System.Globalization;
using System.Net;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Tool.Evaluation;
using Analytics.Actors.Tool.Templates;
using Analytics.Actors.Tool.Terminal;
using static Analytics.Actors.Tool.Reporting.ReportFormat;

namespace Analytics.Actors.Tool.Reporting;

/// <summary>Writes a report as one HTML page that needs neither scripts nor a network. All text is escaped.</summary>
internal sealed class ReportPage(FleetReport report, TextWriter page)
{
    // Further chargers are in collapsed groups, which a browser does not lay out or print.
    private const int ChargersPerGroup = 50;
    private const int OutagesMax = 20, ErrorsMax = 15;

    private static readonly Dictionary<AttemptFailure, string> Meanings = new()
    {
        [AttemptFailure.NotAuthorized] = "The backend rejected the id.",
        [AttemptFailure.NoTransaction] = "No transaction started.",
        [AttemptFailure.NoEnergy] = "Less than 0.1 kWh was delivered.",
        [AttemptFailure.Fault] = "The gun or its charger had a fault.",
    };

    private readonly TimelineSvg timelines = new(report);

    public void Write()
    {
        page.Write($"""
            <!DOCTYPE html>
            <html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
            <meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
            <title>Charger report, {Encode(Period(report))}</title>
            <style>
            {Template.Read("report.css")}</style></head><body>
            <h1>Charger report</h1>
            <p class="note">{Encode(Period(report))}</p>

            """);
        WriteFigures();
        if (report.HasStatuses)
        {
            WriteChargers();
            WriteOutages();
            WriteFailures();
        }
        else
        {
            WriteStations();
        }

        WriteUse();
        page.WriteLine("<h2 id=\"warnings\">Warnings about the data</h2>");
        WriteList(report.Warnings, "There are no warnings.");
        page.WriteLine("<h2>How to read this report</h2>");
        string[] definitions = !report.HasStatuses ?
        [
            "The energy of a session is spread evenly over its charging time. A session counts in the hour in which it ends.",
            "A table of sessions has no statuses, so the report has no uptime, outages or failed attempts.",
        ] :
        [
            "Uptime is the time in which a gun (connector) was available or occupied, divided by the time in which its state was known.",
            "Utilization is the time in which a gun was occupied, divided by the time in which its state was known. Downtime is added up over the guns.",
            "An uptime is marked as mostly unknown if the state was known for less than half of the time.",
            "A charger is offline if it is silent for longer than its limit. The limit is a setting, or follows from the heartbeat "
                + "interval that was announced or observed. The default applies if no heartbeat has shown the interval.",
            "An attempt succeeds if a transaction delivers at least 0.1 kWh and does not end in a fault.",
            "No time is excluded, such as grid outages or maintenance. This report is not a certification.",
        ];
        WriteList([.. definitions, .. report.Assumptions], "");
        page.WriteLine("</body></html>");
    }

    private static string Encode(string text) => WebUtility.HtmlEncode(Tables.Visible(text));

    private static string Cells(params string[] texts) => string.Concat(texts.Select(text => $"<td>{Encode(text)}</td>"));

    private void WriteFigures()
    {
        var fleet = report.Fleet;
        var downCount = report.Guns.Count(gun => gun.Outages.Any(outage => outage.EndMs is null));
        var failedShare = fleet.Attempts == 0 ? null : (double?)fleet.FailedAttempts / fleet.Attempts;
        (string Name, string Value, string Detail)[] figures = !report.HasStatuses ?
        [
            ("Stations", Count(report.Chargers.Count), report.Guns[0].Gun is null ? "" : Count(report.Guns.Count, "gun")),
            ("Energy", $"{Kwh(fleet.EnergyKwh)} kWh", Count(fleet.Sessions, "session")),
        ] :
        [
            ("Uptime", UptimeText(
                fleet), $"{Count(report.Chargers.Count, "charger")}, {Count(report.Guns.Count(gun => gun.Timeline is not null), "gun")}"),
            ("Outages", Count(report.Guns.Sum(gun => gun.Outages.Count())), $"{Count(downCount, "gun")} down at the end"),
            ("Failed attempts", Percent(failedShare), $"{Count(fleet.FailedAttempts)} of {Count(fleet.Attempts)}"),
            ("Energy", $"{Kwh(fleet.EnergyKwh)} kWh", Count(fleet.Sessions, "session")),
            ("Utilization", Percent(fleet.Utilization), "of the time occupied"),
        ];
        page.WriteLine("<div class=\"figures\">");
        foreach (var (name, value, detail) in figures)
            page.WriteLine($"<div>{name}<b>{value}</b><span class=\"note\">{detail}</span></div>");
        page.WriteLine("</div>");
        if (report.Warnings.Count > 0)
            page.WriteLine(
                $"<p class=\"alert\">Some figures may be affected by <a href=\"#warnings\">{Count(report.Warnings.Count, "warning")}</a>.</p>");
    }

    private void WriteStations()
    {
        page.WriteLine("<h2>Stations, most energy first</h2>");
        WriteTable(["Station", "Gun", ">Sessions", ">kWh"], report.Chargers.SelectMany(station => station.Guns)
            .Select(gun => (string[])[gun.Station, gun.Gun ?? "-", Count(gun.Totals.Sessions), Kwh(gun.Totals.EnergyKwh)]),
            "There is no session.");
    }

    private void WriteChargers()
    {
        page.WriteLine("<h2>Chargers, worst first</h2><div class=\"legend\">");
        foreach (var name in Totals.States.Select(ReliabilityJson.NameOf)) page.Write($"<span><i class=\"{name}\"></i>{name}</span>");
        page.WriteLine("</div>");
        foreach (var (index, group) in report.Chargers.Chunk(ChargersPerGroup).Index())
        {
            var ranks = $"{Count(index * ChargersPerGroup + 1)} to {Count(index * ChargersPerGroup + group.Length)}";
            if (index > 0)
                page.WriteLine($"<details><summary>Chargers {ranks}, with an uptime from {UptimeText(group[0].Totals)}</summary>");
            page.WriteLine("<div class=\"table\"><table class=\"chargers\"><thead><tr><th>Charger</th><th>Gun</th><th>Uptime</th>"
                + $"<th class=\"states\">{timelines.Axis()}</th><th>Downtime</th><th>Attempts</th><th>Failed</th>"
                + "<th>Sessions</th><th>kWh</th><th>Offline after</th></tr></thead>");
            foreach (var charger in group) WriteCharger(charger);
            page.WriteLine(index > 0 ? "</table></div></details>" : "</table></div>");
        }

        if (report.Guns.Any(gun => gun.Gun == ChargerIds.WholeCharger))
            page.WriteLine("<p class=\"note\">Gun 0 stands for the charger, where its messages name no connector.</p>");
    }

    private void WriteCharger(ChargerReport charger)
    {
        var rowspan = $"rowspan=\"{charger.Guns.Count.ToString(CultureInfo.InvariantCulture)}\"";
        var limit = charger.Basis is { } basis ? $"{Duration(basis.OfflineAfterMs)}, {ReliabilityJson.NameOf(basis.Source)}" : "-";
        var warnings = string.Concat(report.WarningsOf(charger).Select(kind => $"<br><a href=\"#warnings\">{Encode(kind)}</a>"));
        page.Write("<tbody>");
        foreach (var (index, gun) in charger.Guns.Index())
        {
            var totals = gun.Totals;
            var name = index == 0 ? $"<th {rowspan}>{Encode(charger.Station)}</th>" : "";
            var trust = index == 0 ? $"<td {rowspan}>{Encode(limit)}{warnings}</td>" : "";
            var durations = Totals.States.Where(state => totals.MsOf(state) > 0)
                .Select(state => $"{ReliabilityJson.NameOf(state)} {Duration(totals.MsOf(state))}");
            var states = gun.Timeline is null
                ? "<td></td>" : $"<td title=\"{Encode(string.Join(", ", durations))}\">{timelines.Of(gun.Timeline)}</td>";
            var attempts = Cells(Count(totals.Attempts), Count(totals.FailedAttempts));
            page.WriteLine($"<tr>{name}{Cells(gun.Gun ?? "-", UptimeText(totals))}{states}{Cells(Duration(totals.DownMs))}{attempts}"
                + $"{Cells(Count(totals.Sessions), Kwh(totals.EnergyKwh))}{trust}</tr>");
        }

        page.WriteLine("</tbody>");
    }

    private void WriteOutages()
    {
        var longest = report.Outages.OrderByDescending(entry => entry.Outage.DownMs).ToList();
        page.WriteLine(
            $"<h2>{(longest.Count > OutagesMax ? $"The {OutagesMax} longest of {Count(longest.Count)} outages" : "Outages")}</h2>");
        WriteTable(["Charger", "Gun", "Start", "End", ">Duration", "Cause", "Error codes"], longest.Take(OutagesMax).Select(entry => (string[])
        [
            entry.Gun.Station, entry.Gun.Gun ?? "-", Local(entry.Outage.StartMs, report.Zone),
            entry.Outage.EndMs is { } endMs ? Local(endMs, report.Zone) : "still down", Duration(entry.Outage.DownMs),
            string.Join(", ", entry.Outage.Causes), string.Join(", ", entry.Outage.ErrorCodes),
        ]), "No gun was down.");
    }

    private void WriteFailures()
    {
        var fleet = report.Fleet;
        page.WriteLine("<div class=\"columns\"><section><h2>Failed attempts by reason</h2>");
        var failures = Totals.Failures.Where(failure => fleet.CountOf(failure) > 0).OrderByDescending(fleet.CountOf);
        WriteTable(["Reason", ">Attempts", "Meaning"],
            failures.Select(failure => (string[])[ReliabilityJson.NameOf(failure), Count(fleet.CountOf(failure)), Meanings[failure]]),
            "No attempt failed.");
        page.WriteLine("</section><section><h2>Most frequent error codes</h2>");
        WriteTable(["Code", ">Times", ">Chargers", ">Outages", ">Failed attempts"], report.Errors.Take(ErrorsMax).Select(error => (string[])
            [error.Code, Count(error.Count), Count(error.Chargers), Count(error.Outages), Count(error.FailedAttempts)]),
            "No charger reported an error.");
        page.WriteLine("</section></div>");
    }

    private void WriteUse()
    {
        var days = By(localMs => LocalClock.Floor(localMs, Milliseconds.DayMs));
        var hoursOfDay = By(localMs => localMs % Milliseconds.DayMs);
        page.WriteLine($"<section><h2>{(report.HasStatuses ? "Energy and utilization" : "Energy")}</h2><div class=\"columns\">");
        WriteCharts("day", days, Milliseconds.DayMs, "MMM d");
        WriteCharts("hour of the day", hoursOfDay, Milliseconds.HourMs, "HH:mm");
        page.WriteLine("</div></section>");
        WritePeriods("Day", days, "yyyy-MM-dd");
        WritePeriods("Hour", hoursOfDay, "HH:mm");

        SortedList<long, Totals> By(Func<long, long> periodOf) =>
            new(report.Hours.GroupBy(hour => periodOf(report.Zone.ToLocalMs(hour.StartMs)))
            .ToDictionary(period => period.Key, period => Totals.Of(period.Select(hour => hour.Totals))));
    }

    private void WriteCharts(string period, SortedList<long, Totals> byLocalMs, long stepMs, string format)
    {
        if (byLocalMs.Count == 0) return;
        // A period in which nothing is known is a gap, and not 0 kWh.
        Chart($"Energy by {period}", "kWh", totals => totals is { Uptime: null, EnergyKwh: 0 } ? null : totals.EnergyKwh);
        if (report.HasStatuses) Chart($"Utilization by {period}", "%", totals => 100 * totals.Utilization);

        void Chart(string title, string unit, Func<Totals, double?> valueOf) => page.Write(SvgChart.Columns(
            $"{title} ({unit})", [.. byLocalMs.Keys], stepMs, localMs => Local(localMs, LocalClock.Utc, format),
            new ChartSeries(unit, "occupied", [.. byLocalMs.Values.Select(totals => valueOf(totals) ?? double.NaN)])));
    }

    private void WritePeriods(string period, SortedList<long, Totals> byLocalMs, string format)
    {
        page.WriteLine($"<details class=\"numbers\"><summary>{period} by {period.ToLowerInvariant()}, in numbers</summary>");
        WriteTable(Known([period, ">kWh", ">Utilization", ">Uptime", ">Sessions", ">Attempts", ">Failed"]), byLocalMs.Select(entry => Known(
        [
            Local(entry.Key, LocalClock.Utc, format), Kwh(entry.Value.EnergyKwh), Percent(entry.Value.Utilization), UptimeText(entry.Value),
            Count(entry.Value.Sessions), Count(entry.Value.Attempts), Count(entry.Value.FailedAttempts),
        ])), "There is no data.");
        page.WriteLine("</details>");

        string[] Known(string[] cells) => report.HasStatuses ? cells : [cells[0], cells[1], cells[4]];
    }

    // Columns whose name begins with > are numeric.
    private void WriteTable(string[] columns, IEnumerable<string[]> rows, string ifEmpty)
    {
        var body = string.Concat(rows.Select(row => Row("td", row)));
        page.WriteLine(body.Length == 0 ? $"<p>{ifEmpty}</p>"
            : $"<div class=\"table\"><table><thead>{Row("th", columns.Select(column => column.TrimStart('>')))}</thead><tbody>\n{body}</tbody></table></div>");

        string Row(string cell, IEnumerable<string> texts) => "<tr>"
            + string.Concat(
                texts.Zip(columns, (text, column) => $"<{cell}{(column[0] == '>' ? " class=\"number\"" : "")}>{Encode(text)}</{cell}>"))
            + "</tr>\n";
    }

    private void WriteList(IReadOnlyList<string> lines, string ifEmpty) =>
        page.WriteLine(
            lines.Count == 0 ? $"<p>{ifEmpty}</p>" : $"<ul>\n{string.Concat(lines.Select(line => $"<li>{Encode(line)}</li>\n"))}</ul>");
}
