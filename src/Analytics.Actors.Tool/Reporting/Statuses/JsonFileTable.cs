using System.Text.Json;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.Suggest;

namespace Analytics.Actors.Tool.Reporting.Statuses;

/// <summary>
/// Presents JSON lines, or the list of a JSON document, as a table. A nested field has a name such as <c>evse.uid</c>. Saved Kafka records
/// give no rows.
/// </summary>
internal sealed class JsonFileTable : ITable
{
    private const int ColumnsMax = 300, DepthMax = 4;

    private readonly InputFile file;
    private readonly Dictionary<string, int> indexes = new(StringComparer.Ordinal);

    /// <param name="surveyedRows">The number of rows whose fields become columns.</param>
    public JsonFileTable(InputFile file, int surveyedRows)
    {
        this.file = file;
        foreach (var (path, _) in Items().Take(surveyedRows).SelectMany(row => Fields(row.Item, "", 0)))
            if (indexes.Count < ColumnsMax) indexes.TryAdd(path, indexes.Count);
        Columns = [.. indexes.OrderBy(column => column.Value).Select(column => (column.Key, CellType.Text))];
    }

    public string Name => file.Name;
    public IReadOnlyList<(string Name, CellType Type)> Columns { get; }
    public bool SuggestsDecimalPoint => true;

    public IEnumerable<TableRow> Rows()
    {
        foreach (var (line, item) in Items())
        {
            var cells = new string[indexes.Count];
            Array.Fill(cells, "");
            foreach (var (path, text) in Fields(item, "", 0))
                if (indexes.TryGetValue(path, out var index)) cells[index] = text;
            yield return new TableRow(line, cells);
        }
    }

    private static IEnumerable<(string Path, string Text)> Fields(JsonElement item, string prefix, int depth)
    {
        if (item.ValueKind != JsonValueKind.Object || depth == DepthMax) return [];
        return item.EnumerateObject().SelectMany(field => field.Value.ValueKind == JsonValueKind.Object
            ? Fields(field.Value, $"{prefix}{field.Name}.", depth + 1)
            : [(prefix + field.Name, field.Value.ToString())]);
    }

    private IEnumerable<(long Line, JsonElement Item)> Items()
    {
        // In JSON Lines, a list within an object belongs to that object.
        var isDocument = Values().Take(2).ToList() is [_] or [{ Value: [(byte)'[', ..] }, _];
        foreach (var value in Values())
        {
            if (isDocument && ListDocument.Of(value) is { } document)
            {
                foreach (var (part, item) in document.Parts().Zip(document.Items)) yield return (part.Line, item);
            }
            else
            {
                yield return (value.Line, RecordSample.Parse(value.Value));
            }
        }
    }

    private IEnumerable<RecordedLine> Values()
    {
        using var text = RecordedLines.FromText(file.Text());
        foreach (var line in new RecordedLines(Name).Read(text))
        {
            if (line is not { IsRecord: true, Topic: null, TimestampMs: null, Key: null, Value: not null }) yield break;
            yield return line;
        }
    }
}
