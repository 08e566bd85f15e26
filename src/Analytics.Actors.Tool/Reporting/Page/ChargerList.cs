using Analytics.Actors.Charging.Reliability;
using Analytics.Actors.Core.Charging.Reliability;
using static Analytics.Actors.Tool.Reporting.Page.PageWriter;
using static Analytics.Actors.Tool.Reporting.ReportFormat;

namespace Analytics.Actors.Tool.Reporting.Page;

/// <summary>Writes the chargers of the report's page, with the timeline of each connector.</summary>
internal sealed class ChargerList(FleetReport report, TextWriter page)
{
    private const int ChargersPerGroup = 50;

    private readonly string[] figures = [report.Unadjusted("Downtime"), .. report.IfActivity("Attempts", "Failed", "Sessions", "kWh")];

    private readonly TimelineSvg timelines = new(report);

    private readonly Dictionary<string, string?> sites = report.Sites
        .SelectMany(site => site.Chargers.Select(charger => (charger.Station, site.Name))).ToDictionary(StringComparer.Ordinal);

    public void Write()
    {
        page.Write("<div class=\"legend\">");
        foreach (var name in Totals.States.Select(ReliabilityJson.NameOf)) page.Write($"<span><i class=\"{name}\"></i>{name}</span>");
        page.WriteLine("</div>");
        var uptime = report.Unadjusted("Uptime");
        page.WriteGroups(report.Chargers, ChargersPerGroup, "Chargers", first => $"with an uptime from {UptimeText(first.Totals)}", group =>
        {
            page.WriteLine($"<table class=\"chargers\"><thead><tr><th>Charger</th><th>{uptime}</th><th>Connector</th><th>{uptime}</th>"
                + $"<th class=\"states\">{timelines.Axis()}</th>{string.Concat(figures.Select(name => $"<th>{name}</th>"))}"
                + $"{(report.HasActivity ? "<th>Offline after</th>" : "")}</tr></thead>");
            foreach (var charger in group) WriteCharger(charger);
            page.WriteLine("</table>");
        });
        if (report.Guns.Any(gun => gun.Gun == ChargerIds.WholeCharger))
            page.WriteLine("<p class=\"note\">Connector 0 stands for the charger, where its messages name no connector.</p>");
    }

    private void WriteCharger(ChargerReport charger)
    {
        var rowspan = FormattableString.Invariant($"rowspan=\"{charger.Guns.Count}\"");
        var site = sites.GetValueOrDefault(charger.Station) is { } name ? $" <small>{Encode(name)}</small>" : "";
        var limit = charger.Basis is { } basis ? $"{Duration(basis.OfflineAfterMs)}, {ReliabilityJson.NameOf(basis.Source)}" : "-";
        var warnings = string.Concat(report.WarningsOf(charger).Select(kind => $" <a href=\"#warnings\">{Encode(kind)}</a>"));
        page.Write("<tbody>");
        foreach (var (index, gun) in charger.Guns.Index())
        {
            page.Write("<tr>");
            if (index == 0)
                page.Write($"<th {rowspan}>{Encode(charger.Station)}{site}</th><td {rowspan} class=\"rank\">{report.UptimeCell(charger.Totals).Html}</td>");
            WriteConnector(gun);
            var hasLimit = index == 0 && report.HasActivity;
            page.WriteLine(hasLimit ? $"<td {rowspan} class=\"limit\" title=\"Offline after\">{limit}{warnings}</td></tr>" : "</tr>");
        }

        page.WriteLine("</tbody>");
    }

    // A narrow screen shows the title of a cell in place of the table's header.
    private void WriteConnector(GunReport gun)
    {
        var totals = gun.Totals;
        var durations = Totals.States.Where(state => totals.MsOf(state) > 0)
            .Select(state => $"{ReliabilityJson.NameOf(state)} {Duration(totals.MsOf(state))}");
        string[] values =
            [Duration(totals.DownMs), Count(totals.Attempts), Count(totals.FailedAttempts), Count(totals.Sessions), Kwh(totals.EnergyKwh)];
        page.Write($"<td class=\"connector\" title=\"Connector\">{Encode(gun.Gun ?? "-")}</td><td class=\"uptime\">{report.UptimeCell(totals).Html}</td>");
        page.Write($"<td class=\"states\" title=\"{string.Join(", ", durations)}\">{(gun.Timeline is null ? "" : timelines.Of(gun.Timelines))}</td>");
        foreach (var (name, value) in figures.Zip(values)) page.Write($"<td title=\"{name}\">{value}</td>");
    }
}
