using System.Diagnostics;
using System.Text.Json;
using Analytics.Actors.Integration.Support;

namespace Analytics.Actors.Integration.Reliability;

/// <summary>One change in an upload of the module <c>reliability</c>.</summary>
/// <param name="Text">The charger, the change and the state, such as <c>CP1 down offline</c>.</param>
/// <param name="At">The time of the change.</param>
/// <param name="Read">When the test consumed the upload.</param>
internal sealed record Alert(string Text, DateTimeOffset At, DateTimeOffset Read);

/// <summary>The pipeline of the reliability tests, and the alerts in its output topic.</summary>
internal static class Alerts
{
    public const string Topic = "MODULE-OUTPUT-RELIABILITY";

    /// <summary>Three heartbeat intervals. The default has a margin of 30 seconds, which would only make the tests longer.</summary>
    public static readonly TimeSpan OfflineAfter = 3 * HeartbeatFeed.Interval;

    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(120);

    public static string Pipeline { get; } = $$"""
        {
          "timeZone": "+08:00",
          "topics": {
            "CHARGER-AVAILABILITY": { "source": "{{Cluster.Feed}}", "ocpp": "availability", "offlineAfter": "{{OfflineAfter.TotalSeconds}}s", "start": "earliest" },
            "CHARGER-ATTEMPTS": { "source": "{{Cluster.Feed}}", "ocpp": "attempts", "start": "earliest" }
          },
          "modules": {
            "reliability": { "topics": ["CHARGER-AVAILABILITY", "CHARGER-ATTEMPTS"], "trigger": { "event": ["CHARGER-AVAILABILITY"] } }
          }
        }
        """;

    /// <summary>Returns the alerts in the order of their arrival. An upload that was delivered again counts once, and a daily result has no alert.</summary>
    public static List<Alert> Of(TopicReader reader) =>
    [
        .. from record in reader.Records.DistinctBy(record => record.Origin ?? $"{record.Partition} {record.Offset}")
           from result in JsonElement.Parse(record.Value).GetProperty("stations").EnumerateArray()
           from change in result.GetProperty("changes").EnumerateArray()
           select new Alert(
               $"{result.GetProperty("station_id")} {change.GetProperty("change")} {change.GetProperty("state")}",
               change.GetProperty("at").GetDateTimeOffset(), DateTimeOffset.UtcNow - Stopwatch.GetElapsedTime(record.ReadTicks)),
    ];

    public static async Task<Alert> WaitAsync(TopicReader reader, string text, Func<string> state)
    {
        await Wait.UntilAsync(() => Of(reader).Exists(alert => alert.Text == text), Limit, () => $"{text} is among {string.Join(", ", Of(reader))}; {state()}");
        return Of(reader).First(alert => alert.Text == text);
    }
}
