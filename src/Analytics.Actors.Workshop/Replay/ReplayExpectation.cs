using System.Text.Json;
using Analytics.Actors.Tool.Demo;
using Analytics.Actors.Tool.Demo.Fleet;

namespace Analytics.Actors.Workshop.Replay;

/// <summary>
/// Derives the expected outcome of a replayed record with a plain JSON document, independently of the production splitter. Replayed data is valid, so
/// no record is expected to be rejected.
/// </summary>
internal static class ReplayExpectation
{
    public static DemoRecord Of(ReplayRecord record)
    {
        using var document = JsonDocument.Parse(record.Value);
        var root = document.RootElement;
        if (record.Topic == ScheduleTopics.Calendar) return New(record, Expectation.Global);
        var items = root.ValueKind == JsonValueKind.Array ? root
            : root.TryGetProperty("stationId", out _) ? default
            : root.EnumerateObject().First().Value;
        if (items.ValueKind != JsonValueKind.Array) return New(record, Expectation.Of(Id(root)));
        List<ExpectedEvent> events = [];
        var seen = new HashSet<string>(StringComparer.Ordinal);
        var index = 0;
        foreach (var item in items.EnumerateArray())
        {
            var station = Id(item);
            if (seen.Add(station)) events.Add(new ExpectedEvent(station, index));
            index++;
        }

        return New(record, new Expectation { Events = events });
    }

    private static DemoRecord New(ReplayRecord record, Expectation expectation) =>
        new(record.Topic, record.Key is null ? null : System.Text.Encoding.UTF8.GetString(record.Key), record.TimestampMs, record.Value, expectation);

    private static string Id(JsonElement item)
    {
        var id = item.GetProperty("stationId");
        return id.ValueKind == JsonValueKind.String ? id.GetString()! : id.GetRawText();
    }
}
