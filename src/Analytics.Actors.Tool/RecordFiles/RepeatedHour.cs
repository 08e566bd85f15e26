using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Tracing;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>
/// Decides from the order of a table's rows which of them belong to the second occurrence of the hour that repeats at the end of daylight
/// saving time. Such a row gets that occurrence as its Kafka timestamp, from which a node resolves the row's local time.
/// </summary>
/// <param name="hasUniqueTimes">True if a series has at most one row per time, so that an equal time is the other occurrence.</param>
internal sealed class RepeatedHour(LocalClock zone, bool hasUniqueTimes) : IDisposable
{
    // Rows of different series are often stored a little out of order.
    private const long DisorderMs = 5 * MinuteMs;

    private readonly RecordSorter held = new();
    private readonly List<long> times = [];
    private readonly Dictionary<(string Series, long Day), List<int>> bySeries = [];
    private long rises, falls;
    private long? previousMs;
    private bool wasHeld;

    // The directions of the steps that do not stay within a repeated hour.
    private bool risesOutside, fallsOutside;

    /// <summary>True if rows are in the repeated hour, and the table has no order that could show their occurrence.</summary>
    public bool IsUncertain => times.Count > 0 && Math.Min(rises, falls) > 2 && Math.Min(rises, falls) * 3 > Math.Max(rises, falls);

    /// <summary>True after <see cref="Resolve"/> if the rows of a series show no change of the clock, so that they got the first occurrence.</summary>
    public bool HasAssumed { get; private set; }

    /// <summary>Takes each row in the order of the file. Returns true if it keeps the row until <see cref="Resolve"/>.</summary>
    /// <param name="row">A row whose timestamp is the first occurrence of its local time.</param>
    /// <param name="seriesOf">Returns a text that identifies the station and the gun of the row.</param>
    public bool Hold(RecordedLine row, Func<string> seriesOf)
    {
        if (zone.IsFixed || row.TimestampMs is not { } timeMs) return false;
        if (timeMs > previousMs) rises++;
        if (timeMs < previousMs) falls++;
        var isHeld = SecondOf(timeMs) != timeMs;
        risesOutside |= !(isHeld && wasHeld) && timeMs > previousMs;
        fallsOutside |= !(isHeld && wasHeld) && timeMs < previousMs;
        (previousMs, wasHeld) = (timeMs, isHeld);
        if (!isHeld) return false;
        var key = (seriesOf(), zone.ToLocalMs(timeMs) / DayMs);
        if (!bySeries.TryGetValue(key, out var rows)) bySeries.Add(key, rows = []);
        rows.Add(times.Count);
        times.Add(timeMs);
        held.Add(row);
        return true;
    }

    /// <summary>Returns the held rows with their timestamps. Call it once, after the last row.</summary>
    public IEnumerable<RecordedLine> Resolve()
    {
        var isReversed = risesOutside == fallsOutside ? falls > rises : fallsOutside;
        var changes = bySeries.GroupBy(series => series.Key.Day, series => series.Value)
            .ToDictionary(day => day.Key, day => FindChange([.. day.SelectMany(rows => rows).Order()], isReversed));
        foreach (var ((_, day), rows) in bySeries)
        {
            if (isReversed) rows.Reverse();
            HashSet<long> taken = [];
            var beforeMs = long.MinValue;
            var isSetBack = false;
            foreach (var row in rows)
            {
                var (firstMs, secondMs) = (times[row], SecondOf(times[row]));
                isSetBack |= changes[day] is { } change ? row == change || row > change != isReversed : firstMs < beforeMs;
                beforeMs = firstMs;
                var (likelyMs, otherMs) = isSetBack ? (secondMs, firstMs) : (firstMs, secondMs);
                times[row] = hasUniqueTimes && !taken.Add(likelyMs) ? otherMs : likelyMs;
            }

            HasAssumed |= !isSetBack && changes[day] is null;
        }

        return held.Read().Select((row, index) => row with { TimestampMs = times[index] });
    }

    public void Dispose() => held.Dispose();

    // If the whole table is sorted by time, one step back shows the change for all series. Returns the earliest row after it, or null.
    private int? FindChange(List<int> rows, bool isReversed)
    {
        if (risesOutside && fallsOutside) return null;
        if (isReversed) rows.Reverse();
        return rows.Skip(1).Where((row, index) => times[row] < times[rows[index]] - DisorderMs).ToList() is [var only] ? only : null;
    }

    private long SecondOf(long timeMs) => zone.ToUtcCandidates(zone.ToLocalMs(timeMs)).SecondMs;
}
