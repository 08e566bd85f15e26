using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.Demo.Fleet;

namespace Analytics.Actors.Workshop.Replay;

/// <summary>Replays real data for the demo. It uses the last weeks of the data, shifted by whole weeks so that they end at the current time.</summary>
internal static class DemoReplay
{
    private const int Days = 28;

    // Each push contains a week of every station. A higher rate would cause more calls than a small machine can finish in time.
    private const double PushesPerSecondMax = 4;
    private static readonly DateTime DataEnd = new(2023, 10, 1, 0, 0, 0, DateTimeKind.Unspecified);

    /// <summary>Returns the records, with their whole time span compressed into the demo's duration.</summary>
    public static IEnumerable<DueRecord> Read(string directory, TimeSpan duration, LocalClock timeZone)
    {
        if (!Directory.Exists(directory)) throw new BadArgumentsException($"--data {directory}: the directory does not exist.");
        var options = Options(duration, timeZone, DateTime.UtcNow);
        // Report a missing file before the node starts.
        var firstMs = ReplayData.Read(directory, options).First().TimestampMs;
        return ReplayData.Read(directory, options).Select(record => new DueRecord(Due(record.TimestampMs - firstMs, duration), ReplayExpectation.Of(record)));
    }

    // Returns the send time of a record at this distance from the first record.
    private static TimeSpan Due(long sinceFirstMs, TimeSpan duration) => duration * (sinceFirstMs / TimeSpan.FromDays(Days).TotalMilliseconds) * 0.98;

    /// <summary>Returns the hours between two pushes: one if the demo is long enough, and more in a short demo.</summary>
    private static int HoursBetweenPushes(TimeSpan duration) =>
        Array.Find([1, 2, 3, 4, 6, 8, 12], hours => Days * 24.0 / hours <= PushesPerSecondMax * duration.TotalSeconds) is var hours and > 0 ? hours : 24;

    /// <param name="duration">The duration of the demo.</param>
    /// <param name="timeZone">The pipeline's time zone for times without a zone.</param>
    /// <param name="nowUtc">The current time. The data is shifted to it, because windows with data older than their TTL would expire immediately.</param>
    private static ReplayOptions Options(TimeSpan duration, LocalClock timeZone, DateTime nowUtc)
    {
        var local = timeZone.ToLocalTime(new DateTimeOffset(nowUtc).ToUnixTimeMilliseconds());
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
