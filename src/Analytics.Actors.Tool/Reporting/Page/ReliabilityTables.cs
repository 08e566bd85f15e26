using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;
using static Analytics.Actors.Tool.Reporting.ReportFormat;

namespace Analytics.Actors.Tool.Reporting.Page;

/// <summary>Writes the sites, the outages and the failed attempts of the report's page.</summary>
internal sealed class ReliabilityTables(FleetReport report, TextWriter page)
{
    private const int SitesPerGroup = 20, PeriodsPerGroup = 100, OutagesMax = 20, ErrorsMax = 15;

    private static readonly Dictionary<AttemptFailure, string> Meanings = new()
    {
        [AttemptFailure.NotAuthorized] = "The backend rejected the id.",
        [AttemptFailure.NoTransaction] = "No transaction started.",
        [AttemptFailure.NoEnergy] = "Less than 0.1 kWh was delivered.",
        [AttemptFailure.Fault] = "The connector or its charger had a fault.",
    };

    /// <param name="noun">What the chargers of a row have in common.</param>
    public void WriteSites(string noun, IReadOnlyList<SiteReport> sites)
    {
        // The bars fill their column only if a site is below the target, so that small differences do not look alarming.
        var worstShare = Math.Max(1 - report.Target, sites.Max(site => 1 - site.Totals.AdjustedUptime ?? 0));
        string[] columns =
        [
            noun, report.Unadjusted(">Uptime"), report.Adjusted("Time down"), report.Adjusted(">Connectors below target"),
            .. report.IfActivity(">Failed attempts"), ">Chargers", .. report.IfActivity(">Sessions", ">kWh"),
        ];
        page.WriteLine("<div class=\"sites\">");
        page.WriteGroups(sites, SitesPerGroup, PageWriter.Encode($"{noun}s"), first => $"with an uptime from {UptimeText(first.Totals)}",
            group => page.WriteTable(columns, group.Select(site => (PageCell[])
            [
                site.Label, report.UptimeCell(site.Totals), Bar(site.Totals),
                $"{Count(report.CountBelowTarget(site.Guns))} of {Count(FleetReport.CountRated(site.Guns))}",
                .. report.IfActivity(Percent(site.Totals.FailedShare)), Count(site.Chargers.Count), Count(site.Totals.Sessions),
                Kwh(site.Totals.EnergyKwh),
            ])));
        page.WriteLine("</div>");

        PageCell Bar(Totals totals) => new(totals.AdjustedUptime is not (< 1 and var uptime) ? "" : FormattableString.Invariant(
            $"<i class=\"bar{(report.IsBelowTarget(totals) ? " bad" : "")}\" style=\"width:{100 * (1 - uptime) / worstShare:0.#}%\"></i>"));
    }

    public void WriteOutages()
    {
        var longest = report.Outages.OrderByDescending(entry => entry.Outage.DownMs).ToList();
        if (longest.Count > OutagesMax)
            page.WriteLine($"<p class=\"note\">The {OutagesMax} longest of {Count(longest.Count)} outages.</p>");
        string[] excluded = report.Excluded.Count > 0 ? [">Of which excluded"] : [];
        string[] columns = ["Charger", "Connector", "Start", "End", ">Duration", .. excluded, "Cause", "Error codes"];
        page.WriteTable(columns, longest.Take(OutagesMax).Select(entry => (PageCell[])
        [
            entry.Gun.Station, entry.Gun.Gun ?? "-", Local(entry.Outage.StartMs, report.Zone),
            entry.Outage.EndMs is { } endMs ? Local(endMs, report.Zone) : "still down", Duration(entry.Outage.DownMs),
            .. excluded.Select(_ => Duration(entry.Gun.ExcludedMsOf(entry.Outage))),
            string.Join(", ", entry.Outage.Causes), string.Join(", ", entry.Outage.ErrorCodes),
        ]), "No connector was down.");
    }

    public void WriteExcluded()
    {
        page.WriteLine($"<p class=\"note\">{Calculation(report)}</p>");
        string[] columns = ["From", "Until", "Applies to", "Reason", ">Connectors", ">Excluded downtime", "Source"];
        page.WriteGroups(report.Excluded, PeriodsPerGroup, "Periods", first => $"from {Local(first.Period.Time.FromMs, report.Zone)}",
            group => page.WriteTable(columns, group.Select(applied => (PageCell[])
            [
                Local(applied.Period.Time.FromMs, report.Zone), applied.UntilMs is { } untilMs ? Local(untilMs, report.Zone) : "no end", applied.Scope,
                applied.Period.Reason ?? "-", Count(applied.Guns), Duration(applied.ExcludedMs), applied.Period.Place,
            ])));
    }

    public void WriteFailures()
    {
        var fleet = report.Fleet;
        page.WriteLine("<div class=\"columns\">");
        var failures = Totals.Failures.Where(failure => fleet.CountOf(failure) > 0).OrderByDescending(fleet.CountOf);
        page.WriteTable(["Reason", ">Attempts", "Meaning"],
            failures.Select(failure => (PageCell[])[ReliabilityJson.NameOf(failure), Count(fleet.CountOf(failure)), Meanings[failure]]),
            "No attempt failed.");
        WriteErrors();
        page.WriteLine("</div>");
    }

    public void WriteErrors() =>
        page.WriteTable(["Most frequent error codes", ">Times", ">Chargers", ">Outages", .. report.IfActivity(">Failed attempts")],
            report.Errors.Take(ErrorsMax).Select(error => (PageCell[])
                [error.Code, Count(error.Count), Count(error.Chargers), Count(error.Outages), Count(error.FailedAttempts)]),
            report.HasActivity ? "No charger reported an error." : "The input has no error codes.");
}
