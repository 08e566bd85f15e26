using System.Globalization;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Records.Timestamps;

namespace Analytics.Actors.Engine.Routing;

/// <summary>
/// Computes the batch id and the owning shard of a tumbling event-time window. The windows are aligned in the pipeline's time zone, so a one-day
/// window starts at local midnight.
/// </summary>
internal static class EventWindow
{
    private static readonly long CalendarFromMs = DateTimeOffset.MinValue.ToUnixTimeMilliseconds();

    /// <summary>
    /// Returns the batch id <c>topic:start</c>. The start is in ISO 8601 and UTC, with milliseconds only if they are not zero. A start outside the calendar
    /// range is written as a number.
    /// </summary>
    public static string BatchId(string topic, long startMs)
    {
        if (startMs < CalendarFromMs || startMs > RecordTimestamp.MaxMs) return string.Create(CultureInfo.InvariantCulture, $"{topic}:{startMs}");
        var start = DateTimeOffset.FromUnixTimeMilliseconds(startMs);
        var format = startMs % 1000 == 0 ? "yyyy-MM-ddTHH:mm:ssZ" : "yyyy-MM-ddTHH:mm:ss.fffZ";
        return $"{topic}:{start.UtcDateTime.ToString(format, CultureInfo.InvariantCulture)}";
    }

    /// <summary>
    /// Returns the shard that owns all windows of a topic for a module. The key omits the window, because the event time of all windows determines which
    /// window closes.
    /// </summary>
    public static int ShardOf(string topic, string module, int shards) => Murmur2.Partition($"{topic}:{module}", shards);
}
