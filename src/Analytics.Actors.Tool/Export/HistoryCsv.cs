using System.Globalization;
using System.Text.Json;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Texts;
using CsvHelper;

namespace Analytics.Actors.Tool.Export;

/// <summary>
/// Writes past results as CSV: one row per result, and one column per value, such as <c>result.peak</c> or <c>result.next[0]</c>.
/// </summary>
internal static class HistoryCsv
{
    // Results whose field names vary would otherwise make the output grow with the square of their number.
    private const int ColumnsMax = 2_000;

    private static readonly string[] Leading =
        ["station_id", "module", "time", "batch_id", "revision", "version", "recomputed", "window_start", "forecast_start"];

    /// <param name="isForSpreadsheet">True to write text in a form that spreadsheets do not convert to numbers or dates.</param>
    public static async Task WriteAsync(
        string station, IReadOnlyList<PastResultView> entries, bool isForSpreadsheet, TextWriter output, TextWriter error)
    {
        Func<string, string> text = isForSpreadsheet ? SpreadsheetText.AsFormula : SpreadsheetText.AsText;
        // Without a byte order mark, Excel does not read a file as UTF-8.
        if (isForSpreadsheet) await output.WriteAsync('\uFEFF').ConfigureAwait(false);
        else if (SpreadsheetText.IsChangedAsNumber(station))
            await error.WriteLineAsync(
                $"A spreadsheet would change the id {station} into a number. For a spreadsheet, pass --spreadsheet instead of --csv.")
                .ConfigureAwait(false);
        var results = entries.Select(entry => entry.Result.Parse()).ToList();
        var (root, depth) = ((int[])[int.MaxValue, 1, 0]).Select(levels => (Root: Layout(results, levels), levels))
            .First(layout => layout.Root is not null);
        if (depth < int.MaxValue)
            await error.WriteLineAsync(
                $"The results have more than {ColumnsMax} different values, so lists and objects are written as JSON.")
                .ConfigureAwait(false);
        List<string> names = [.. Leading];
        root!.Number("result", names);
        using var line = new StringWriter();
        using var csv = CsvWriter.Create(line, CsvDialect.Format);
        await WriteRowAsync(names.Select(SpreadsheetText.AsText)).ConfigureAwait(false);
        foreach (var (entry, result) in entries.Zip(results))
        {
            string?[] cells =
            [
                text(station), text(entry.Module), Time(entry.Time), Optional(entry.BatchId), entry.Revision.ToString(CultureInfo.InvariantCulture),
                Optional(entry.Version), entry.Recomputed ? "true" : "false", Optional(entry.WindowStart),
                entry.ForecastStart is { } startMs ? Time(startMs) : null, .. new string?[names.Count - Leading.Length],
            ];
            root.Visit(result, depth, (column, value) => cells[column.Index] = Cell(value, text));
            await WriteRowAsync(cells).ConfigureAwait(false);
        }

        string? Optional(string? value) => value is null ? null : text(value);

        // The console flushes after every write, so each row is collected first.
        async Task WriteRowAsync(IEnumerable<string?> cells)
        {
            foreach (var cell in cells) csv.WriteField(cell ?? "");
            csv.EndRecord();
            await csv.FlushAsync().ConfigureAwait(false);
            await output.WriteAsync(line.ToString()).ConfigureAwait(false);
            line.GetStringBuilder().Clear();
        }
    }

    // Returns null if the results need too many columns.
    private static Column? Layout(IReadOnlyList<JsonElement> results, int depth)
    {
        var root = new Column();
        var count = 0;
        foreach (var result in results)
        {
            root.Visit(result, depth, (column, _) =>
            {
                if (!column.IsUsed) count++;
                column.IsUsed = true;
            });
            if (count > ColumnsMax) return null;
        }

        return root;
    }

    // All times have the same format, because pandas infers the format of a column from its first value.
    private static string Time(long ms) => ms is >= 0 and <= 253_402_300_799_999
        ? DateTimeOffset.FromUnixTimeMilliseconds(ms).ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture)
        : RecordTimestamp.Format(ms);

    private static string Cell(JsonElement value, Func<string, string> text) => value.ValueKind switch
    {
        JsonValueKind.Null => "",
        JsonValueKind.String => text(value.GetString()!),
        _ => SpreadsheetText.AsText(value.GetRawText()),
    };

    /// <summary>
    /// One path in the results. The tree keeps the columns of a list or an object together, whichever result has them first.
    /// </summary>
    private sealed class Column
    {
        private readonly OrderedDictionary<string, Column> children = [];

        public bool IsUsed { get; set; }
        public int Index { get; private set; }

        /// <summary>Passes each value to the callback with its column. Lists and objects below the depth count as single values.</summary>
        public void Visit(JsonElement value, int depth, Action<Column, JsonElement> take)
        {
            if (depth > 0 && value.ValueKind == JsonValueKind.Object)
            {
                foreach (var field in value.EnumerateObject()) Child(Step(field.Name)).Visit(field.Value, depth - 1, take);
            }
            else if (depth > 0 && value.ValueKind == JsonValueKind.Array)
            {
                foreach (var (index, item) in value.EnumerateArray().Index()) Child($"[{index}]").Visit(item, depth - 1, take);
            }
            else
            {
                take(this, value);
            }
        }

        /// <summary>Adds the names of the columns that have values, and assigns their positions.</summary>
        public void Number(string path, List<string> names)
        {
            Index = names.Count;
            if (IsUsed) names.Add(path);
            foreach (var (step, child) in children) child.Number(path + step, names);
        }

        // The quotes keep the field "a.b" apart from the field "b" of "a".
        private static string Step(string name) =>
            name.AsSpan().ContainsAny('.', '[') ? $"['{name.Replace("'", "''", StringComparison.Ordinal)}']" : $".{name}";

        private Column Child(string step) => children.TryGetValue(step, out var child) ? child : children[step] = new Column();
    }
}
