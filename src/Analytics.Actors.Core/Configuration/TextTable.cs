using System.Text.Json;
using System.Text.Json.Nodes;

namespace Analytics.Actors.Core.Configuration;

/// <summary>One row of a <see cref="TextTable"/>, with its line in the file.</summary>
internal sealed record TextRow(long Line, IReadOnlyList<string> Cells);

/// <summary>The cells of a file that a pipeline embeds. Column names ignore letter case.</summary>
/// <param name="Name">The name of the file, for messages.</param>
internal sealed record TextTable(string Name, IReadOnlyList<string> Columns, IReadOnlyList<TextRow> Rows)
{
    private readonly Dictionary<string, int> indexes = Columns.Index().DistinctBy(column => column.Item, StringComparer.OrdinalIgnoreCase)
        .ToDictionary(column => column.Item, column => column.Index, StringComparer.OrdinalIgnoreCase);

    /// <summary>Reads the form of <see cref="ToJson"/>. Returns null if the value has another form.</summary>
    public static TextTable? Parse(string name, JsonElement json)
    {
        if (json.ValueKind != JsonValueKind.Array || json.GetArrayLength() == 0) return null;
        List<TextRow> rows = [];
        foreach (var row in json.EnumerateArray())
        {
            if (row.ValueKind != JsonValueKind.Array || row.GetArrayLength() == 0) return null;
            var cells = row.EnumerateArray().Skip(1).ToList();
            if (row[0].ValueKind != JsonValueKind.Number || !row[0].TryGetInt64(out var line)) return null;
            if (cells.Exists(cell => cell.ValueKind != JsonValueKind.String)) return null;
            rows.Add(new TextRow(line, cells.ConvertAll(cell => cell.GetString()!)));
        }

        return new TextTable(name, rows[0].Cells, rows[1..]);
    }

    public bool Has(string column) => indexes.ContainsKey(column);

    /// <summary>Returns null if the column is absent or the cell is empty.</summary>
    public string? Cell(TextRow row, string column) =>
        indexes.TryGetValue(column, out var index) && row.Cells.ElementAtOrDefault(index) is { Length: > 0 } cell ? cell : null;

    /// <summary>Returns one list per row, with the line and then the cells. The header comes first.</summary>
    public string ToJson() => new JsonArray(
        [.. Rows.Prepend(new TextRow(1, Columns)).Select(row => new JsonArray([row.Line, .. row.Cells.Select(cell => (JsonNode)cell)]))])
        .ToJsonString();
}
