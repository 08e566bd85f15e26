using Analytics.Actors.Node.Http;
using Analytics.Actors.Tool.Templates;
using static Analytics.Actors.Tool.Reporting.Page.PageWriter;
using static Analytics.Actors.Tool.Reporting.ReportFormat;

namespace Analytics.Actors.Tool.Reporting.Page;

/// <summary>Writes a report as one HTML page that needs neither scripts nor a network.</summary>
internal sealed class ReportPage(FleetReport report, TextWriter page)
{
    private static readonly string[] SessionDefinitions =
    [
        "The energy of a session is spread evenly over its charging time. A session counts in the hour in which it ends.",
        "The duration of a session lasts from its start to its end. A session without a plausible end has no duration.",
        "A table of sessions has no statuses, so the report has no uptime, outages or failed attempts.",
    ];

    private static readonly string[] StatusDefinitions =
    [
        "Uptime is the time in which a connector was available or occupied, divided by the time in which its state was known.",
        "Utilization is the time in which a connector was occupied, divided by the time in which its state was known.",
        "Downtime is added up over the connectors. The uptime of a charger or a site adds up the times of its connectors.",
        "An uptime is marked as mostly unknown if the state was known for less than half of the time.",
        "The adjusted uptime follows the rule and the excluded periods, and decides the target. It is shown where it differs.",
        "Outages, downtime and timelines are never adjusted. They include the time within excluded periods.",
        "A charger counts only within its dates of service. This report is not a certification.",
    ];

    private static readonly string[] ActivityDefinitions =
    [
        "A charger is offline if it is silent for longer than its limit. The limit is a setting, or follows from the heartbeat "
            + "interval that was announced or observed. The default applies if no heartbeat has shown the interval.",
        "An attempt succeeds if a transaction delivers at least 0.1 kWh and does not end in a fault.",
    ];

    public void Write()
    {
        List<Section> sections = [.. Sections()];
        page.Write($"""
            <!DOCTYPE html>
            <html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
            <meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
            <title>Charger report, {Encode(Period(report))}</title>
            <style>
            {DashboardPage.StateColors}{Template.Read("report.css")}</style></head><body>
            <header><h1>Charger report</h1><p class="note">{Encode(Period(report))}</p></header>
            <nav>{string.Join(' ', sections.Select(section => $"<a href=\"#{section.Id}\">{section.Link}</a>"))}</nav>

            """);
        WriteFigures();
        if (report.HasStatuses) new PeriodCharts(report, page).WriteTrend();
        foreach (var section in sections)
        {
            page.WriteLine($"<h2 id=\"{section.Id}\">{section.Title}</h2>");
            section.Write();
        }

        page.WriteLine("</body></html>");
    }

    private IEnumerable<Section> Sections()
    {
        var reliability = new ReliabilityTables(report, page);
        var sessions = new SessionTables(report, page);
        var column = report.GroupColumn;
        if (report.HasStatuses)
        {
            if (column is not null)
                yield return new("groups", Encode(column), $"By {Encode(column)}, worst first", () => reliability.WriteSites(column, report.Groups));
            if (report.Sites.Count > 0) yield return new("sites", "Sites", "Sites, worst first", () => reliability.WriteSites("Site", report.Sites));
            yield return new("chargers", "Chargers", "Chargers, worst first", new ChargerList(report, page).Write);
            yield return new("outages", "Outages", "Outages, longest first", reliability.WriteOutages);
            if (report.Excluded.Count > 0) yield return new("excluded", "Excluded periods", "Excluded periods", reliability.WriteExcluded);
            yield return report.HasActivity
                ? new("attempts", "Failed attempts", "Failed attempts and error codes", reliability.WriteFailures)
                : new("errors", "Error codes", "Error codes", reliability.WriteErrors);
        }
        else
        {
            if (column is not null)
                yield return new("groups", Encode(column), $"By {Encode(column)}, most energy first", () => sessions.WriteSites(column, report.Groups));
            if (report.Sites.Count > 0) yield return new("sites", "Sites", "Sites, most energy first", () => sessions.WriteSites("Site", report.Sites));
            yield return new("stations", "Stations", "Stations, most energy first", sessions.WriteStations);
        }

        yield return report.HasActivity
            ? new("energy", "Energy", report.HasStatuses ? "Energy and utilization" : "Energy", new PeriodCharts(report, page).WriteUse)
            : new("utilization", "Utilization", "Utilization", new PeriodCharts(report, page).WriteUse);
        yield return new(
            "warnings", "Warnings", "Warnings about the data", () => page.WriteList(report.Warnings, "There are no warnings."));
        yield return new("definitions", "Definitions", "How to read this report",
            () => page.WriteList(
                report.HasStatuses ? [.. StatusDefinitions, .. report.IfActivity(ActivityDefinitions)] : SessionDefinitions));
        yield return new("input", "Input", "How the input was read", () => page.WriteList(report.Assumptions));
    }

    private void WriteFigures()
    {
        page.WriteLine("<div class=\"figures\">");
        foreach (var (name, value, detail, isBad) in report.HasStatuses ? StatusFigures() : SessionFigures())
            page.WriteLine($"<div>{name}<b{(isBad ? " class=\"bad\"" : "")}>{value}</b><span class=\"note\">{Encode(detail)}</span></div>");
        page.WriteLine("</div>");
        if (report.Warnings.Count == 0) return;
        var warnings = Count(report.Warnings.Count, "warning");
        page.WriteLine($"<p class=\"alert\">Some figures may be affected by <a href=\"#warnings\">{warnings}</a>.</p>");
    }

    private IEnumerable<Figure> StatusFigures()
    {
        var fleet = report.Fleet;
        var below = report.CountBelowTarget(report.Guns);
        var downCount = report.Guns.Count(gun => gun.Outages.Any(outage => outage.EndMs is null));
        var chargers = Count(report.Chargers.Count, "charger");
        var isAdjusted = report.HasAdjustments;
        yield return isAdjusted
            ? new("Adjusted uptime", AdjustedUptimeText(fleet), $"{PlainUptimeText(fleet)} unadjusted, {chargers}", report.IsBelowTarget(fleet))
            : new("Uptime", UptimeText(fleet), chargers, report.IsBelowTarget(fleet));
        yield return new(
            $"Below the target of {Target(report)}", Count(below), $"of {Count(report.RatedGunCount, "connector")}{(isAdjusted ? ", by adjusted uptime" : "")}",
            below > 0);
        var change = report.Halves() is { } halves ? UptimeChange(halves, isAdjusted) : null;
        yield return new(isAdjusted ? "Change in adjusted uptime" : "Change in uptime", Points(change),
            change is null ? "too little time with a known state" : "from the first half to the second", change < 0);
        if (report.HasActivity)
            yield return new("Failed attempts", Percent(fleet.FailedShare), $"{Count(fleet.FailedAttempts)} of {Count(fleet.Attempts)}");
        yield return new(
            report.Unadjusted("Outages"), Count(report.Guns.Sum(gun => gun.Outages.Count())), $"{Count(downCount, "connector")} down at the end");
        yield return report.HasActivity
            ? new("Energy", $"{Kwh(fleet.EnergyKwh)} kWh", $"{Count(fleet.Sessions, "session")}, {Percent(fleet.Utilization)} utilization")
            : new("Utilization", Percent(fleet.Utilization), "of the time with a known state");
    }

    private IEnumerable<Figure> SessionFigures()
    {
        var fleet = report.Fleet;
        yield return new("Stations", Count(report.Chargers.Count), report.Guns[0].Gun is null ? "" : Count(report.Guns.Count, "connector"));
        yield return new("Energy", $"{Kwh(fleet.EnergyKwh)} kWh", Count(fleet.Sessions, "session"));
        yield return new("Mean duration", Duration(fleet.MeanSessionMs), $"{Hours(fleet.SessionMs)} hours in total");
        if (report.CostColumn is { } column) yield return new("Revenue", Money(fleet.Revenue), $"the sum of {column}");
    }

    private sealed record Section(string Id, string Link, string Title, Action Write);

    private sealed record Figure(string Name, string Value, string Detail, bool IsBad = false);
}
