using System.Collections;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Windows;

namespace Analytics.Actors.Charging.Reliability;

/// <summary>
/// The immutable intervals of one gun. A change near the end copies only a short tail, so a window and the inputs that were captured from
/// it share the older intervals.
/// </summary>
internal sealed class IntervalList : IReadOnlyList<TimelineInterval>
{
    public static readonly IntervalList Empty = new([], []);

    private const int TailMin = 8, TailMax = 64;

    private readonly StoredInterval[] head, tail;

    private IntervalList(StoredInterval[] head, StoredInterval[] tail)
    {
        this.head = head;
        this.tail = tail;
    }

    public int Count => head.Length + tail.Length;

    public long SizeBytes => 24L * Count;

    public TimelineInterval this[int index] =>
        new(At(index).StartMs, At(index).State, At(index).ErrorCodes, At(index).IsOnline);

    public static IntervalList Of(IEnumerable<GunInterval> intervals) => Empty.Edit(long.MinValue, all => all.AddRange(intervals));

    /// <summary>Returns copies of the intervals from an index on.</summary>
    public List<GunInterval> ToMessages(int from = 0)
    {
        var messages = new List<GunInterval>(Count - from + 1);
        for (var index = from; index < Count; index++)
        {
            var (startMs, state, isOnline, errorCodes) = At(index);
            messages.Add(new GunInterval { StartMs = startMs, State = state, IsOnline = isOnline, ErrorCodes = { errorCodes } });
        }

        return messages;
    }

    /// <summary>Returns the list after a change of its end.</summary>
    /// <param name="edit">Receives the intervals from the last one that starts before <paramref name="fromMs"/>.</param>
    public IntervalList Edit(long fromMs, Action<List<GunInterval>> edit)
    {
        var from = Math.Max(0, Count - 1);
        while (from > 0 && At(from).StartMs >= fromMs) from--;
        var end = ToMessages(from);
        edit(end);
        var added = end.ConvertAll(one => new StoredInterval(one.StartMs, one.State, one.IsOnline, [.. one.ErrorCodes]));
        var keptTail = tail.AsSpan(0, Math.Max(0, from - head.Length));
        if (from >= head.Length && keptTail.Length + added.Count <= TailMax) return new IntervalList(head, [.. keptTail, .. added]);
        StoredInterval[] all = [.. head.AsSpan(0, Math.Min(from, head.Length)), .. keptTail, .. added];
        var split = Math.Max(0, all.Length - TailMin);
        return new IntervalList(all[..split], all[split..]);
    }

    /// <summary>Writes the intervals as a repeated field of <see cref="GunInterval"/>.</summary>
    public void Save(int field, StateWriter writer)
    {
        for (var index = Count - 1; index >= 0; index--)
        {
            var (startMs, state, isOnline, errorCodes) = At(index);
            var mark = writer.Length;
            writer.Flag(GunInterval.IsOnlineFieldNumber, isOnline);
            for (var code = errorCodes.Length - 1; code >= 0; code--)
                writer.OptionalText(GunInterval.ErrorCodesFieldNumber, errorCodes[code]);
            writer.Number(GunInterval.StateFieldNumber, (int)state);
            writer.Number(GunInterval.StartMsFieldNumber, startMs);
            writer.Close(field, mark);
        }
    }

    public IEnumerator<TimelineInterval> GetEnumerator()
    {
        for (var index = 0; index < Count; index++) yield return this[index];
    }

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    private ref readonly StoredInterval At(int index) => ref index < head.Length ? ref head[index] : ref tail[index - head.Length];

    private readonly record struct StoredInterval(long StartMs, Availability State, bool IsOnline, string[] ErrorCodes);
}
