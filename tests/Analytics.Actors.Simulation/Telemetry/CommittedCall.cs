using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Simulation;

/// <summary>A module call whose result has committed. The simulated modules echo their input, so the upload shows what the call received.</summary>
internal sealed class CommittedCall(string module, string station, long committedMs, string echo)
{
    private readonly Dictionary<string, string> fields = echo.Split(';').Select(field => field.Split('=', 2)).ToDictionary(pair => pair[0], pair => pair[1]);

    public string Module => module;
    public string Station => station;
    public long CommittedMs => committedMs;

    /// <summary>The end of the newest period of a grid.</summary>
    public long EndMs => Starts[^1] + TelemetryPipeline.PeriodMs;

    public JsonArray Orders => JsonNode.Parse(fields["car_order"])!.AsArray();

    private long[] Starts => field ??= Array.ConvertAll(JsonSerializer.Deserialize<string[]>(fields["sendTime"])!,
        time => DateTimeOffset.Parse(time, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal).ToUnixTimeMilliseconds());

    /// <summary>Returns all committed calls, in the order of their uploads.</summary>
    public static List<CommittedCall> AllIn(SimulatedStore store) =>
    [
        .. from entry in store.Timeline.OfType<Committed>()
           from upload in entry.Events.OfType<Uploaded>()
           from result in JsonNode.Parse(upload.Value.Span)!["stations"]!.AsArray()
           from member in result!.AsObject()
           where member.Key.EndsWith("_saw", StringComparison.Ordinal)
           select new CommittedCall(member.Key[..^"_saw".Length], (string)result!["station_id"]!, entry.TimeMs, (string)member.Value!),
    ];

    /// <summary>Returns the value of a text field, or the empty string if the input lacks the field.</summary>
    public string Text(string name) => fields.GetValueOrDefault(name, "").Trim('[', ']', '"');

    /// <summary>Returns the values of a keyed series, without the missing values.</summary>
    public IEnumerable<(string Key, long StartMs, double Value)> Cells(string series)
    {
        var keys = JsonSerializer.Deserialize<string[]>(fields["gunNo"])!;
        return from row in JsonSerializer.Deserialize<double?[][]>(fields[series])!.Index()
               from cell in row.Item.Index()
               where cell.Item is not null
               select (keys[cell.Index], Starts[row.Index], cell.Item!.Value);
    }
}
