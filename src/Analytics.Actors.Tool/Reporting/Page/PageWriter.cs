using System.Net;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.Reporting.Page;

/// <summary>One cell of a table. A string converts to a cell with that text.</summary>
internal readonly record struct PageCell(string Html)
{
    public static implicit operator PageCell(string text) => new(PageWriter.Encode(text));
}

/// <summary>Writes the elements that the sections of the report's page share. All text is escaped.</summary>
internal static class PageWriter
{
    public static string Encode(string text) => WebUtility.HtmlEncode(Tables.Visible(text));

    /// <summary>Returns the uptime, highlighted if it is below the target.</summary>
    public static PageCell UptimeCell(this FleetReport report, Totals totals)
    {
        var plain = ReportFormat.PlainUptimeText(totals);
        var deciding = ReportFormat.IsAdjusted(totals) ? $"{ReportFormat.AdjustedUptimeText(totals)} adjusted" : plain;
        if (report.IsBelowTarget(totals)) deciding = $"<b class=\"bad\">{deciding}</b>";
        return new PageCell(ReportFormat.IsAdjusted(totals) ? $"{plain} <small class=\"adjusted\">{deciding}</small>" : deciding);
    }

    /// <summary>Returns the columns or cells about attempts, sessions and energy, or none if the report lacks them.</summary>
    public static T[] IfActivity<T>(this FleetReport report, params T[] cells) => report.HasActivity ? cells : [];

    /// <param name="columns">A name that begins with &gt; marks a numeric column.</param>
    public static void WriteTable(this TextWriter page, string[] columns, IEnumerable<PageCell[]> rows, string ifEmpty = "")
    {
        var body = string.Concat(rows.Select(row => Row("td", row)));
        var head = Row("th", columns.Select(column => (PageCell)column.TrimStart('>')));
        page.WriteLine(body.Length == 0 ? $"<p>{ifEmpty}</p>"
            : $"<div class=\"table\"><table><thead>{head}</thead><tbody>\n{body}</tbody></table></div>");

        string Row(string tag, IEnumerable<PageCell> cells) => "<tr>"
            + string.Concat(
                cells.Zip(columns, (cell, column) => $"<{tag}{(column[0] == '>' ? " class=\"number\"" : "")}>{cell.Html}</{tag}>"))
            + "</tr>\n";
    }

    /// <summary>Writes the first group of items, and each further group collapsed. A browser neither lays out nor prints those.</summary>
    /// <param name="describe">Returns the text that follows the ranks of a collapsed group, from the group's first item.</param>
    public static void WriteGroups<T>(
        this TextWriter page, IEnumerable<T> items, int groupSize, string plural, Func<T, string> describe, Action<T[]> write)
    {
        foreach (var (index, group) in items.Chunk(groupSize).Index())
        {
            var ranks = $"{ReportFormat.Count(index * groupSize + 1)} to {ReportFormat.Count(index * groupSize + group.Length)}";
            if (index > 0) page.WriteLine($"<details><summary>{plural} {ranks}, {Encode(describe(group[0]))}</summary>");
            write(group);
            if (index > 0) page.WriteLine("</details>");
        }
    }

    public static void WriteList(this TextWriter page, IReadOnlyList<string> lines, string ifEmpty = "") => page.WriteLine(
        lines.Count == 0 ? $"<p>{ifEmpty}</p>" : $"<ul>\n{string.Concat(lines.Select(line => $"<li>{Encode(line)}</li>\n"))}</ul>");
}
