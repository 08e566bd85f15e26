using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records.Timestamps;

namespace Analytics.Actors.Tool.Terminal;

/// <summary>
/// Formats API responses as text. Tables fit the terminal width; in a pipe, each row stays on one line. Ids are never truncated, times are
/// in UTC, and no colours are used. Control characters in untrusted text are replaced.
/// </summary>
internal static class Tables
{
    private const int Gap = 2, Indent = 4, FoldedLeast = 20, ShortenedFirst = 24, ShortenedLeast = 8;
    private const string Bars = "▁▂▃▄▅▆▇█";

    /// <summary>
    /// Renders a table. Columns whose name begins with &gt; are numeric and right-aligned. If the table is wider than the terminal, values
    /// that all rows share are printed once below it. Then columns whose name ends with … are shortened, and columns whose name begins with
    /// ? are hidden, starting with the last.
    /// </summary>
    /// <param name="width">Null selects the terminal's width, if there is a terminal.</param>
    public static string Render(IReadOnlyList<string> columns, IEnumerable<IReadOnlyList<string>> rows, int? width = null)
    {
        var heading = columns.Select(column => column.Trim('?', '>', '…')).ToList();
        var cells = rows.Select(row => row.Select(cell => Visible(cell)).ToList()).Prepend(heading).ToList();
        var widths = columns.Select((_, column) => cells.Max(row => Screen.Cells(row[column]))).ToArray();
        var screen = width ?? Screen.Width ?? int.MaxValue;
        var shown = Enumerable.Range(0, columns.Count).ToList();
        List<string> below = [];
        if (Needed(Gap) > screen && cells.Count > 2)
        {
            shown = [.. shown.Where(column => column == 0 || cells.Skip(2).Any(row => row[column] != cells[1][column]))];
            var common = Enumerable.Range(0, columns.Count).Except(shown).Where(column => cells[1][column] is not ("" or "-"))
                .Select(column => $"{heading[column]} {cells[1][column]}").ToList();
            if (common.Count > 0) below.Add($"All rows: {string.Join(", ", common)}");
        }

        Shorten(ShortenedFirst);
        List<int> leftOut = [];
        while (Needed(1) > screen && shown.FindLastIndex(column => columns[column].StartsWith('?')) is >= 0 and var last)
        {
            leftOut.Insert(0, shown[last]);
            shown.RemoveAt(last);
        }

        Shorten(ShortenedLeast);
        if (leftOut.Count > 0)
            below.Add($"Hidden columns: {string.Join(", ", leftOut.Select(column => heading[column]))} (widen the terminal or use --json)");
        var gap = Needed(Gap) > screen && Needed(1) <= screen ? 1 : Gap;
        // A long text in the last column is wrapped within that column, if there is space for a few words per line.
        var space = (int)Math.Min(int.MaxValue, screen - Needed(gap) + widths[shown[^1]]);
        return string.Join('\n', cells.SelectMany(Lines).Concat(below.SelectMany(line => Screen.Wrap(line, screen, Indent))));

        long Needed(int between) => shown.Sum(column => (long)widths[column] + between) - between;

        void Shorten(int least)
        {
            while (Needed(1) > screen)
            {
                var longest = shown.Where(column => columns[column].EndsWith('…') && widths[column] > least).DefaultIfEmpty(-1)
                    .MaxBy(column => column < 0 ? 0 : widths[column]);
                if (longest < 0) return;
                widths[longest]--;
            }
        }

        IEnumerable<string> Lines(List<string> row)
        {
            var line = new StringBuilder();
            foreach (var column in shown.SkipLast(1)) line.Append(Padded(row[column], column)).Append(' ', gap);
            var before = Screen.Cells(line.ToString());
            var last = Padded(row[shown[^1]], shown[^1]).TrimEnd();
            return (space < FoldedLeast ? [last] : Screen.Wrap(last, space))
                .Select((part, index) => ((index == 0 ? line.ToString() : new string(' ', before)) + part).TrimEnd());
        }

        string Padded(string text, int column)
        {
            var cut = Screen.Truncate(text, widths[column]);
            var rest = new string(' ', widths[column] - Screen.Cells(cut));
            return columns[column].Contains('>', StringComparison.Ordinal) ? rest + cut : cut + rest;
        }
    }

    public static string Json(JsonNode node) => node.ToJsonString(ReadableJson.Compact);

    /// <summary>Returns a value as text, or "-" if there is no value.</summary>
    public static string Text(JsonNode? value) => value?.ToString() is { Length: > 0 } text ? text : "-";

    public static string Count(double? value) => value?.ToString("#,0.#", CultureInfo.InvariantCulture) ?? "-";

    public static double Number(JsonNode? value) =>
        value?.GetValueKind() == JsonValueKind.Number ? double.Parse(value.ToJsonString(), CultureInfo.InvariantCulture) : 0;

    /// <summary>Formats a time in Unix milliseconds as UTC. A number from a record that is not a valid time is printed unchanged.</summary>
    public static string Time(long? ms) => ms is { } time ? RecordTimestamp.Format(time) : "-";

    public static string Time(DateTimeOffset time) => Time(time.ToUnixTimeMilliseconds());

    /// <summary>Formats the age of a time in Unix milliseconds.</summary>
    public static string Ago(long? ms, DateTimeOffset now) => ms is { } then ? Span((now.ToUnixTimeMilliseconds() - (double)then) / 1000) : "-";

    /// <summary>Formats the time remaining until a time, or its age if it has passed.</summary>
    public static string Until(long? ms, DateTimeOffset now) =>
        ms is not { } due ? "-"
        : due >= now.ToUnixTimeMilliseconds() ? "in " + Span((due - now.ToUnixTimeMilliseconds()) / 1000.0)
        : Ago(ms, now) + " ago";

    /// <summary>Formats a duration with its two largest units.</summary>
    public static string Span(double seconds) => Math.Max(0, seconds) switch
    {
        // Timestamps have a resolution of 1 ms, so a difference of zero means less than that.
        < 0.000_001 => "<1ms",
        < 0.000_999_5 and var brief => (brief * 1_000_000).ToString("0'µs'", CultureInfo.InvariantCulture),
        < 1 and var instant => (instant * 1_000).ToString("0'ms'", CultureInfo.InvariantCulture),
        < 10 and var few => few.ToString("0.0's'", CultureInfo.InvariantCulture),
        < 60 and var some => some.ToString("0's'", CultureInfo.InvariantCulture),
        < 3_600 and var more => string.Create(CultureInfo.InvariantCulture, $"{(int)more / 60}m{(int)more % 60:00}s"),
        < 86_400 and var hours => string.Create(CultureInfo.InvariantCulture, $"{(int)hours / 3_600}h{(int)hours % 3_600 / 60:00}m"),
        var days => string.Create(CultureInfo.InvariantCulture, $"{(long)days / 86_400}d{(long)days % 86_400 / 3_600:00}h"),
    };

    public static string Bytes(double value) => value switch
    {
        < 10_000 and var few => few.ToString("0' B'", CultureInfo.InvariantCulture),
        < 10_000_000 and var some => (some / 1_000).ToString("0' kB'", CultureInfo.InvariantCulture),
        var many => (many / 1_000_000).ToString("0' MB'", CultureInfo.InvariantCulture),
    };

    /// <summary>
    /// Renders a series as one line of bars, scaled so that the lowest value has the lowest bar. A missing value is a gap. A longer series
    /// is downsampled to the maximum of each interval.
    /// </summary>
    public static string Sparkline(IReadOnlyList<double?> series, int width = 56)
    {
        var known = series.OfType<double>().ToList();
        if (known.Count == 0) return "";
        var (low, high) = (known.Min(), known.Max());
        var count = Math.Min(series.Count, width);
        return string.Concat(Enumerable.Range(0, count).Select(index =>
        {
            var (from, to) = (index * series.Count / count, Math.Max(
                (index + 1) * series.Count / count, (index * series.Count / count) + 1));
            var values = series.Take(from..to).OfType<double>().ToList();
            return values.Count == 0 ? ' ' : high <= low
                ? Bars[0] : Bars[(int)Math.Round((values.Max() - low) / (high - low) * (Bars.Length - 1))];
        }));
    }

    /// <summary>
    /// Replaces the control characters that a terminal would interpret. The result is one line unless <paramref name="keepLines"/> is set.
    /// </summary>
    public static string Visible(string text, bool keepLines = false) =>
        string.Concat(text.Select(c => char.IsControl(c) && !(keepLines && c is '\n' or '\t') ? '\u00b7' : c));
}
