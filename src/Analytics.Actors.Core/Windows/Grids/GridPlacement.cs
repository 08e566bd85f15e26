using System.Runtime.CompilerServices;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Core.Windows.Grids;

/// <summary>
/// Assigns rows to the periods of a grid that ends at the newest row. A row belongs to the period that contains its time. The exception is
/// a slightly slow clock: a row stamped seconds before the hour moves to the next period if its neighbours are stamped on the hour and that
/// period has no other row.
/// </summary>
internal readonly struct GridPlacement
{
    // A row is early if it precedes the next period by less than 1/60 of a period. A per-minute sample therefore never moves to the next
    // hour.
    private const long EarlyDivisor = 60;

    private GridPlacement(long endLocalMs, int[] newest, List<(int Row, int Place)>? others)
    {
        EndLocalMs = endLocalMs;
        Newest = newest;
        Others = others;
    }

    /// <summary>The position of the newest period on the time axis.</summary>
    public long EndLocalMs { get; }

    /// <summary>The index of the newest row of each period, or -1 if the period has no row. The oldest period comes first.</summary>
    public int[] Newest { get; }

    /// <summary>Older rows of these periods that may hold values which the newest row lacks, in ascending order of precedence.</summary>
    public List<(int Row, int Place)>? Others { get; }

    /// <summary>True if any row may belong to the period after the one that contains its time.</summary>
    public bool HasEarly { get; private init; }

    /// <param name="window">The maximum number of periods.</param>
    /// <param name="isWhole">True to return the maximum number of periods even if the rows span fewer.</param>
    [SkipLocalsInit]
    public static GridPlacement Of(GridRows rows, TopicConfiguration topic, long period, int window, bool isWhole)
    {
        var all = rows.Rows;
        // With alignment to the newest row, a period extends back from its end. Otherwise a row belongs to the period that contains its
        // time.
        var isByNewest = topic.Align == GridAlignment.Newest;
        var step = isByNewest ? MinuteMs : period;
        var starts = all.Length <= 1024 ? stackalloc long[all.Length] : new long[all.Length];
        var hasEarly = false;
        for (var i = 0; i < starts.Length; i++)
        {
            starts[i] = LocalClock.Floor(all[i].LocalMs, step);
            hasEarly |= !isByNewest && IsEarly(all[i].LocalMs - starts[i], period);
        }

        if (hasEarly) MoveEarly(rows, starts.ToArray(), period).CopyTo(starts);
        var first = long.MaxValue;
        var end = long.MinValue;
        foreach (var start in starts)
        {
            first = Math.Min(first, start);
            end = Math.Max(end, start);
        }

        var newest = new int[isWhole ? window : (int)Math.Min(window, (end - first) / period + 1)];
        Array.Fill(newest, -1);
        List<(int Row, int Place)>? others = null;
        for (var i = 0; i < starts.Length; i++)
        {
            var back = (end - starts[i]) / period;
            if (back >= newest.Length) continue;
            var place = newest.Length - 1 - (int)back;
            var (older, newer) = (newest[place], i);
            if (older >= 0)
            {
                if (rows.Compare(older, newer) > 0) (older, newer) = (newer, older);
                rows.CountConflict(older, newer);
                // A row without numbers does not replace a row with numbers.
                if (!rows.HasNumber(newer)) newer = rows.HasNumber(older) ? older : newer;
                else if (rows.HasNumber(older) && !rows.Covers(newer, older)) (others ??= []).Add((older, place));
            }

            newest[place] = newer;
        }

        rows.TrackNewest(newest);
        others?.Sort((one, other) => rows.Compare(one.Row, other.Row));
        return new GridPlacement(end, newest, others) { HasEarly = hasEarly };
    }

    /// <summary>
    /// Returns the time range of the periods that the rows span. A period is excluded if its only row is an early first row.
    /// </summary>
    public static (long FromMs, long UntilMs) SpanOf(long firstMs, long lastMs, TopicConfiguration topic, long period) =>
        topic.Align == GridAlignment.Newest ? (firstMs - period + MinuteMs, lastMs)
            : (LocalClock.Floor(firstMs + period / EarlyDivisor, period), LocalClock.Floor(lastMs, period) + period - 1);

    /// <param name="afterMs">The offset of the row from the start of its period.</param>
    public static bool IsEarly(long afterMs, long period) => afterMs > period - period / EarlyDivisor;

    /// <summary>Returns true if a row in the given period moves an early row before it to the next period.</summary>
    public static bool IsAnchor(long timeMs, long placeMs, long earlyMs, long period) =>
        timeMs - placeMs < period / EarlyDivisor && AreOnePeriodApart(timeMs, earlyMs, period);

    /// <summary>Returns true if any of a grid's row times is early.</summary>
    public static bool HaveEarly(long[] rowTimes, long period) =>
        Array.Exists(rowTimes, time => time != GridColumns.NoRow && IsEarly(time - LocalClock.Floor(time, period), period));

    private static bool AreOnePeriodApart(long oneMs, long otherMs, long period) => Math.Abs(oneMs - otherMs) > period - (2 * (period / EarlyDivisor));

    private static long[] MoveEarly(GridRows rows, long[] starts, long period)
    {
        var order = Enumerable.Range(0, starts.Length).ToArray();
        Array.Sort(order, rows.Compare);
        var times = Array.ConvertAll(order, index => rows.Rows[index].LocalMs);
        var toleranceMs = period / EarlyDivisor;
        // Move runs in both directions, because only the first or last of several rows with equal times is adjacent to an on-time row.
        var onTime = Array.ConvertAll(order, index => rows.Rows[index].LocalMs - starts[index] < toleranceMs);
        Move(Enumerable.Range(1, Math.Max(0, order.Length - 1)), -1);
        Move(Enumerable.Range(0, Math.Max(0, order.Length - 1)).Reverse(), 1);
        return starts;

        void Move(IEnumerable<int> range, int neighbour)
        {
            foreach (var i in range)
            {
                var start = starts[order[i]];
                if (onTime[i] || !IsEarly(times[i] - start, period)) continue;
                var adjacent = i + neighbour;
                var isNext = onTime[adjacent] && AreOnePeriodApart(times[i], times[adjacent], period);
                // Rows with equal times move together.
                if (times[i] == times[adjacent] ? starts[order[adjacent]] == start : !isNext || IsTaken(i, start + period)) continue;
                starts[order[i]] = start + period;
                onTime[i] = true;
            }
        }

        bool IsTaken(int i, long start)
        {
            var next = Array.BinarySearch(times, i, times.Length - i, start);
            // Among equal times, BinarySearch may return any index.
            if (next < 0) next = ~next;
            return next < times.Length && times[next] - start < period - toleranceMs;
        }
    }
}
