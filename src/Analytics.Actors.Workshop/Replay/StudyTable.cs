using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Samples;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Workshop.Replay;

/// <summary>The results of one method, either the module or a baseline. A missing result is NaN.</summary>
/// <param name="Station">The station that the results belong to, or empty for all stations.</param>
internal sealed record StudyRow(string Name, IReadOnlyList<double> Values, string Station = "");

/// <summary>The report of an evaluation, with one row for the module and one for each baseline.</summary>
/// <param name="Module">The module's name. The first row belongs to the module.</param>
/// <param name="Description">Describes the measurement, the data and the assumptions.</param>
/// <param name="Columns">The names of the results, with their units.</param>
/// <param name="Stations">The same results per station, at least for the module. Empty if there are few stations.</param>
internal sealed record StudyTable(
    string Module, string Description, IReadOnlyList<string> Columns, IReadOnlyList<StudyRow> Rows, IReadOnlyList<StudyRow> Stations)
{
    /// <summary>Additional fields for the JSON report.</summary>
    public JsonObject Details { get; init; } = [];

    public string ToText(bool perStation)
    {
        var text = new StringBuilder();
        text.AppendLine(CultureInfo.InvariantCulture, $"{Module}: {Description}").AppendLine();
        Write(text, [""], row => [row.Name], Rows);
        if (perStation && Stations.Count > 0) Write(text.AppendLine(), ["station", ""], row => [row.Station, row.Name], Stations);
        return text.ToString();
    }

    /// <summary>Adds this table to the report of all studies.</summary>
    public void AddTo(JsonObject all)
    {
        // The load forecast's results stay at the top level, where existing readers expect them.
        var own = Module == LoadPrediction.ModuleName ? all : [];
        if (own != all) all[Module] = own;
        own["says"] = Description;
        foreach (var (name, value) in Details) own[name] = value!.DeepClone();
        own["methods"] = ToJson(Rows);
        own["stations"] = new JsonArray([.. Stations.GroupBy(row => row.Station)
            .Select(station => (JsonNode)new JsonObject { ["stationId"] = station.Key, ["methods"] = ToJson(station) })]);
    }

    private void Write(StringBuilder text, string[] heads, Func<StudyRow, string[]> namesOf, IReadOnlyList<StudyRow> rows) => text.AppendLine(Tables.Render(
        [.. heads, .. Columns.Select(column => $">{column}")],
        rows.Select(row => (IReadOnlyList<string>)[.. namesOf(row), .. row.Values.Select(Number)])));

    // The values in a table have very different magnitudes.
    private static string Number(double value) =>
        double.IsNaN(value)
            ? "-" : value.ToString(Math.Abs(value) >= 1000 ? "#,0" : Math.Abs(value) >= 10 ? "0.0" : "0.000", CultureInfo.InvariantCulture);

    private JsonObject ToJson(IEnumerable<StudyRow> rows) => new(rows.Select(row => KeyValuePair.Create(row.Name, (JsonNode?)new JsonObject(
        Columns.Zip(row.Values, (column, value) => KeyValuePair.Create(column, double.IsFinite(value) ? (JsonNode?)value : null))))));
}
