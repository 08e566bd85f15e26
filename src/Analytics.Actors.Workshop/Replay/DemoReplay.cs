using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.Demo.Fleet;

namespace Analytics.Actors.Workshop.Replay;

/// <summary>Replays real data for the demo. It uses the last weeks of the data, shifted by whole weeks so that they end at the current time.</summary>
internal static class DemoReplay
{
    private const int Days = 28;

    // Each push is a week of every station: more of them a second are more calls than a small machine finishes in time.
    private const double PushesPerSecondMax = 4;
    private static readonly DateTime DataEnd = new(2023, 10, 1, 0, 0, 0, DateTimeKind.Unspecified);

    /// <summary>The records, their whole span over the demo's duration.</summary>
    public static IEnumerable<DueRecord> Read(string directory, TimeSpan duration, LocalClock timeZone)
    {
        if (!Directory.Exists(directory)) throw new BadArgumentsException($"--data {directory}: the directory does not exist.");
        var options = Options(duration, timeZone, DateTime.UtcNow);
        // A file that is missing shows now, not after the node has started.
        var firstMs = ReplayData.Read(directory, options).First().TimestampMs;
        return ReplayData.Read(directory, options).Select(record => new DueRecord(Due(record.TimestampMs - firstMs, duration), ReplayExpectation.Of(record)));
    }

    // When a record so far into the data is sent.
    private static TimeSpan Due(long sinceFirstMs, TimeSpan duration) => duration * (sinceFirstMs / TimeSpan.FromDays(Days).TotalMilliseconds) * 0.98;

    /// <summary>Hours between two pushes: one where the demo is long enough, more in a short one.</summary>
    private static int HoursBetweenPushes(TimeSpan duration) =>
        Array.Find([1, 2, 3, 4, 6, 8, 12], hours => Days * 24.0 / hours <= PushesPerSecondMax * duration.TotalSeconds) is var hours and > 0 ? hours : 24;

    /// <param name="duration">Of the demo.</param>
    /// <param name="timeZone">The pipeline's zone for times without one.</param>
    /// <param name="nowUtc">Now: windows whose data is older than their ttl would expire at once.</param>
    private static ReplayOptions Options(TimeSpan duration, LocalClock timeZone, DateTime nowUtc)
    {
        var local = DateTime.SpecifyKind(
            nowUtc.AddMilliseconds(timeZone.OffsetAt(new DateTimeOffset(nowUtc).ToUnixTimeMilliseconds())), DateTimeKind.Unspecified);
        return new ReplayOptions
        {
            From = DataEnd.AddDays(-Days),
            HoursBetweenPushes = HoursBetweenPushes(duration),
            Stations = MelbourneStations.Usable,
            TimeZone = timeZone,
            ShiftWeeks = (int)Math.Floor((local - DataEnd).TotalDays / 7),
        };
    }
}
