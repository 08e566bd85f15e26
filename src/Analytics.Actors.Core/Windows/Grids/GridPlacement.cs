using System.Runtime.CompilerServices;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Core.Windows.Grids;

/// <summary>
/// Assigns rows to the periods of a grid that ends at the newest row. A row belongs to the period that contains its time. The exception is a slightly
/// slow clock: a row stamped seconds before the hour moves to the next period if its neighbours are stamped on the hour and that period has no other
/// row.
/// </summary>
internal readonly struct GridPlacement
{
    // A row is early by less than this part of a period. What is sent each minute is never that of an hour.
    private const long EarlyPart = 60;

    private GridPlacement(long endLocalMs, int[] newest, List<(int Row, int Place)>? others) => (EndLocalMs, Newest, Others) = (endLocalMs, newest, others);

    /// <summary>The newest period.</summary>
    public long EndLocalMs { get; }

    /// <summary>Of each period, oldest first, its newest row, or -1.</summary>
    public int[] Newest { get; }

    /// <summary>Other rows of these periods, which say what the newest one does not; those that give way first.</summary>
    public List<(int Row, int Place)>? Others { get; }

    /// <summary>Some row may belong to the period behind the one that contains it.</summary>
    public bool HasEarly { get; private init; }

    /// <param name="window">Periods at most.</param>
    /// <param name="isWhole">So many, also where there are rows of fewer.</param>
    [SkipLocalsInit]
    public static GridPlacement Of(GridRows rows, TopicConfiguration topic, long period, int window, bool isWhole)
    {
        var all = rows.Rows;
        // Aligned to the newest row, a period reaches back from its end; else it is the one that contains the time.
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
        var (first, end) = (long.MaxValue, long.MinValue);
        foreach (var start in starts) (first, end) = (Math.Min(first, start), Math.Max(end, start));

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
                // One that says nothing at all takes nobody's place.
                if (!rows.HasNumber(newer)) newer = rows.HasNumber(older) ? older : newer;
                else if (rows.HasNumber(older) && !rows.Covers(newer, older)) (others ??= []).Add((older, place));
            }

            newest[place] = newer;
        }

        rows.TrackNewest(newest);
        others?.Sort((one, other) => rows.Compare(one.Row, other.Row));
        return new GridPlacement(end, newest, others) { HasEarly = hasEarly };
    }

    /// <summary>From when until when the periods of rows reach; of one that may belong to the next period, that is left open.</summary>
    public static (long FromMs, long UntilMs) SpanOf(long firstMs, long lastMs, TopicConfiguration topic, long period) =>
        topic.Align == GridAlignment.Newest ? (firstMs - period + MinuteMs, lastMs)
            : (LocalClock.Floor(firstMs + period / EarlyPart, period), LocalClock.Floor(lastMs, period) + period - 1);

    /// <param name="afterMs">How long after the start of its period a row is.</param>
    public static bool IsEarly(long afterMs, long period) => afterMs > period - period / EarlyPart;

    /// <summary>The same of the rows of a grid by their own times.</summary>
    public static bool HaveEarly(long[] rowTimes, long period) =>
        Array.Exists(rowTimes, time => time != GridColumns.NoRow && IsEarly(time - LocalClock.Floor(time, period), period));

    private static long[] MoveEarly(GridRows rows, long[] starts, long period)
    {
        var order = Enumerable.Range(0, starts.Length).ToArray();
        Array.Sort(order, rows.Compare);
        var times = Array.ConvertAll(order, index => rows.Rows[index].LocalMs);
        var most = period / EarlyPart;
        // The first of the rows of one time, and the last.
        var onTime = Array.ConvertAll(order, index => rows.Rows[index].LocalMs - starts[index] < most);
        Move(Enumerable.Range(1, Math.Max(0, order.Length - 1)), -1);
        Move(Enumerable.Range(0, Math.Max(0, order.Length - 1)).Reverse(), 1);
        return starts;

        void Move(IEnumerable<int> range, int neighbour)
        {
            foreach (var i in range)
            {
                var start = starts[order[i]];
                if (onTime[i] || !IsEarly(times[i] - start, period)) continue;
                var beside = i + neighbour;
                var isNext = onTime[beside] && Math.Abs(times[i] - times[beside]) > period - 2 * most;
                // One of the same time goes where the other one went.
                if (times[i] == times[beside] ? starts[order[beside]] == start : !isNext || IsTaken(i, start + period)) continue;
                starts[order[i]] = start + period;
                onTime[i] = true;
            }
        }

        bool IsTaken(int i, long start)
        {
            var next = Array.BinarySearch(times, i, times.Length - i, start);
            // Of equal times it finds any.
            if (next < 0) next = ~next;
            return next < times.Length && times[next] - start < period - most;
        }
    }
}
