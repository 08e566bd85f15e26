using static Analytics.Actors.Tool.Reporting.ReportFormat;

namespace Analytics.Actors.Tool.Reporting.Page;

/// <summary>Writes the sites and the stations of the page of a table of sessions.</summary>
internal sealed class SessionTables(FleetReport report, TextWriter page)
{
    private const int RowsPerGroup = 50;

    private string[] Columns => SessionColumns.Headings(report);

    public void WriteSites(string noun, IReadOnlyList<SiteReport> sites) =>
        Write(noun, ">Stations", sites.Select(site => (site.Label, Count(site.Chargers.Count), site.Totals)));

    public void WriteStations()
    {
        var hasConnectors = report.Guns[0].Gun is not null;
        Write("Station", ">Connectors",
            report.Chargers.Select(station => (station.Station, hasConnectors ? Count(station.Guns.Count) : "-", station.Totals)));
        if (!hasConnectors) return;
        page.WriteLine("<details class=\"numbers\"><summary>Connector by connector</summary>");
        page.WriteTable(["Station", "Connector", .. Columns],
            report.Chargers.SelectMany(station => station.Guns).Select(gun => Row(gun.Station, gun.Gun ?? "-", gun.Totals)));
        page.WriteLine("</details>");
    }

    private void Write(string noun, string partColumn, IEnumerable<(string Name, string Parts, Totals Totals)> rows) =>
        page.WriteGroups(rows, RowsPerGroup, PageWriter.Encode($"{noun}s"), first => $"with up to {Kwh(first.Totals.EnergyKwh)} kWh",
            group => page.WriteTable([noun, partColumn, .. Columns], group.Select(row => Row(row.Name, row.Parts, row.Totals))));

    private PageCell[] Row(string name, string part, Totals totals) => [name, part, .. SessionColumns.Cells(report, totals)];
}
