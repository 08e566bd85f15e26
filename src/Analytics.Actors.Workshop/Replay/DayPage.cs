using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json;

namespace Analytics.Actors.Workshop.Replay;

/// <summary>One line of a chart, with its values by hour. Hours without a value are absent.</summary>
internal sealed record DayLine(string Name, IReadOnlyDictionary<DateTime, double> Values);

/// <summary>
/// Renders a self-contained HTML page with the module results for one record of one station. The page shows stacked charts over the same
/// hours, and a table of the values.
/// </summary>
internal static class DayPage
{
    private const int Width = 900, Height = 130, Left = 45, Hours = 25;

    private static readonly string[] Colours = ["#2463b8", "#d9822b", "#7b8794"];

    private const string Head =
        """
        <!doctype html><html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">
        <style>
        body { margin: 2rem auto; max-width: 60rem; padding: 0 1rem; font: 15px/1.5 system-ui, sans-serif; color: #1d2733; background: #fff }
        h1 { font-size: 1.4rem } h2 { font-size: 1rem; margin: 1.2rem 0 0 } h2 span { font-weight: normal; margin-left: 1rem }
        svg { width: 100% } text { font-size: 11px; fill: #66727f } td, th { text-align: right; padding: 0 .6rem }
        </style>
        """;

    /// <param name="title">The page title.</param>
    /// <param name="paragraphs">The paragraphs above the charts.</param>
    /// <param name="from">The first hour.</param>
    /// <param name="charts">The charts, each with a title and lines of one unit.</param>
    public static string Write(
        string title, IEnumerable<string> paragraphs, DateTime from, IReadOnlyList<(string Title, DayLine[] Lines)> charts)
    {
        var page = new StringBuilder(Head);
        page.Append(CultureInfo.InvariantCulture, $"<title>{Text(title)}</title><h1>{Text(title)}</h1>");
        foreach (var paragraph in paragraphs) page.Append(CultureInfo.InvariantCulture, $"<p>{Text(paragraph)}</p>");
        foreach (var (name, lines) in charts) Chart(page, name, lines, from);
        page.Append("<details><summary>Data table</summary><table><tr><th>");
        var all = charts.SelectMany(chart => chart.Lines.Select(line => (Name: $"{chart.Title}: {line.Name}", line.Values))).ToList();
        foreach (var line in all) page.Append(CultureInfo.InvariantCulture, $"<th>{Text(line.Name)}");
        for (var hour = from; hour < from.AddHours(Hours); hour = hour.AddHours(1))
        {
            page.Append(CultureInfo.InvariantCulture, $"<tr><th>{hour:HH:mm}");
            foreach (var line in all) page.Append("<td>").Append(line.Values.TryGetValue(hour, out var value) ? Number(value) : "");
        }

        return page.Append("</table></details></html>\n").ToString();
    }

    /// <summary>Creates a line from a result field with hourly values and the field that lists their times.</summary>
    public static DayLine Line(string name, JsonElement result, string values, string times) => new(
        name,
        result.GetProperty(times).EnumerateArray().Zip(result.GetProperty(values).EnumerateArray())
            .Where(pair => pair.Second.ValueKind == JsonValueKind.Number)
            .ToDictionary(pair => DateTime.Parse(pair.First.GetString()!, CultureInfo.InvariantCulture), pair => pair.Second.GetDouble()));

    private static void Chart(StringBuilder page, string title, DayLine[] lines, DateTime from)
    {
        page.Append(CultureInfo.InvariantCulture, $"<h2>{Text(title)}");
        foreach (var (line, colour) in lines.Zip(Colours))
            page.Append(CultureInfo.InvariantCulture, $"<span style=\"color:{colour}\">{Text(line.Name)}</span>");
        var values = lines.SelectMany(line => line.Values.Values).ToList();
        var least = Math.Min(0, values.Min());
        var most = Math.Max(values.Max(), 1e-3);
        double X(DateTime hour) => Left + ((hour - from).TotalHours * (Width - Left) / Hours);
        double Y(double value) => 5 + ((most - value) * (Height - 25) / (most - least));
        page.Append(CultureInfo.InvariantCulture,
            $"</h2><svg viewBox=\"0 0 {Width} {Height}\"><path stroke=\"#dfe3e8\" d=\"M{Left} {Y(0):0.0}H{Width}\"/>");
        foreach (var value in new[] { least, 0, most }.Distinct())
            page.Append(CultureInfo.InvariantCulture,
                $"<text x=\"{Left - 6}\" y=\"{Y(value) + 4:0.0}\" text-anchor=\"end\">{Number(value)}</text>");
        for (var hour = from; hour < from.AddHours(Hours); hour = hour.AddHours(1))
            if (hour.Hour % 3 == 0)
                page.Append(CultureInfo.InvariantCulture, $"<text x=\"{X(hour):0.0}\" y=\"{Height - 4}\">{hour:HH:mm}</text>");
        foreach (var (line, colour) in lines.Zip(Colours))
        {
            // Each value is drawn as a step that lasts for its hour.
            var steps = line.Values.Where(value => value.Key >= from && value.Key < from.AddHours(Hours)).OrderBy(value => value.Key)
                .Select((value, at) => string.Create(
                    CultureInfo.InvariantCulture,
                    $"{(at == 0 ? 'M' : 'L')}{X(value.Key):0.0} {Y(value.Value):0.0}H{X(value.Key.AddHours(1)):0.0}"));
            page.Append(CultureInfo.InvariantCulture,
                $"<path fill=\"none\" stroke-width=\"2\" stroke=\"{colour}\" d=\"{string.Concat(steps)}\"/>");
        }

        page.Append("</svg>");
    }

    private static string Number(double value) => value.ToString(Math.Abs(value) < 10 ? "0.##" : "0", CultureInfo.InvariantCulture);

    private static string Text(string text) => WebUtility.HtmlEncode(text);
}
