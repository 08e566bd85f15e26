using System.Text.Json;

namespace Analytics.Actors.Integration.Backlog;

/// <summary>The result of one module for one station.</summary>
/// <param name="RecordSeconds">The timestamp of the record that caused the call.</param>
internal sealed record UploadedResult(string Module, string Station, double RecordSeconds, JsonElement Value)
{
    /// <summary>The result with uniform spacing and escaping.</summary>
    public string Json { get; } = JsonSerializer.Serialize(Value);

    /// <summary>Reads an upload or a single result.</summary>
    public static IEnumerable<UploadedResult> Parse(JsonElement output)
    {
        return output.TryGetProperty("stations", out var stations)
            ? stations.EnumerateArray().Select(station => Create(station, station))
            : [Create(output, output.GetProperty("output"))];

        UploadedResult Create(JsonElement station, JsonElement value) => new(
            output.GetProperty("module").ToString(), station.GetProperty("station_id").ToString(), output.GetProperty("record_timestamp").GetDouble(), value);
    }

    public double Number(string field) => Value.GetProperty(field).GetDouble();
}
