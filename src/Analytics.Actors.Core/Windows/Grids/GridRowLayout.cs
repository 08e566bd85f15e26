using System.Text.Json;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows.Values;

namespace Analytics.Actors.Core.Windows.Grids;

/// <summary>
/// The fast path for parsing grid rows. It remembers the byte layout of the previous row. If the bytes between the values are identical in
/// the next row, that row has the same fields in the same order, and only its values need parsing. Any other row falls back to the general
/// parser.
/// </summary>
internal sealed class GridRowLayout(WindowPlan plan)
{
    private enum Kind { Time, Numbers, Number }

    /// <summary>
    /// One value of a row. The bytes from <paramref name="Start"/> to <paramref name="End"/> of the remembered row precede the value.
    /// </summary>
    /// <param name="Order">The index among the plan's series, with keyed series before row series. -1 for the time.</param>
    /// <param name="Length">The length of the value in the remembered row.</param>
    private readonly record struct Piece(Kind Kind, int Order, int Start, int End, int Length);

    private readonly List<Piece> pieces = [];
    private readonly bool[] isNull = new bool[plan.Series.Length + plan.RowSeries.Length];
    private byte[] text = [];
    private int length, end;
    private bool isKnown;

    /// <summary>True if rows of this layout have a key list. The list is then identical to that of the previous row.</summary>
    public bool HasKeys { get; private set; }

    public void Reset() => isKnown = false;

    /// <summary>Remembers the layout of this row for the following rows, if the fast path supports the layout.</summary>
    /// <param name="found">The located fields of the row.</param>
    public void Learn(ReadOnlySpan<byte> item, ReadOnlySpan<JsonSlice> found)
    {
        pieces.Clear();
        HasKeys = plan.KeysSlot >= 0 && found[plan.KeysSlot].HasValue;
        // A key list that is also a series is a value, so it cannot be matched as constant text.
        if (HasKeys && Array.Exists(plan.Series, series => series.Slot == plan.KeysSlot)) return;
        // The key list, null fields and undeclared fields are part of the constant text that the next row must repeat.
        if (plan.TimeSlot >= 0) pieces.Add(new Piece(Kind.Time, -1, found[plan.TimeSlot].Start, 0, found[plan.TimeSlot].Length));
        for (var i = 0; i < plan.Series.Length; i++) Add(Kind.Numbers, i, found[plan.Series[i].Slot]);
        for (var i = 0; i < plan.RowSeries.Length; i++) Add(Kind.Number, plan.Series.Length + i, found[plan.RowSeries[i].Slot]);
        // A row's numbers are stored consecutively in plan order, so the JSON must have the series in that order.
        for (var i = 1; i < pieces.Count; i++)
            if (pieces[i - 1].Order >= 0 && pieces[i - 1].Start + pieces[i - 1].Length > pieces[i].Start) return;
        pieces.Sort(static (left, right) => left.Start.CompareTo(right.Start));
        if (text.Length < item.Length) text = new byte[item.Length];
        item.CopyTo(text);
        length = item.Length;
        var at = 0;
        for (var i = 0; i < pieces.Count; i++)
        {
            // The fast path does not support nested values, where one declared path leads into the value of another.
            if (pieces[i].Start < at) return;
            var piece = pieces[i];
            pieces[i] = piece with { End = piece.Start, Start = at };
            at = piece.Start + piece.Length;
        }

        end = at;
        isKnown = true;

        void Add(Kind kind, int order, JsonSlice slice)
        {
            isNull[order] = slice.IsPresent && !slice.HasValue;
            if (slice.HasValue) pieces.Add(new Piece(kind, order, slice.Start, 0, slice.Length));
        }
    }

    /// <summary>
    /// Reads a row's numbers into <paramref name="rows"/>. Returns false if the row needs the general parser. The caller must then discard
    /// the added numbers.
    /// </summary>
    public bool TryRead(ReadOnlySpan<byte> item, int keyCount, GridRows rows, out ParsedTime written)
    {
        written = default;
        if (!isKnown) return false;
        if (!HasKeys) keyCount = 0;
        var at = 0;
        var order = 0;
        foreach (ref readonly var piece in System.Runtime.InteropServices.CollectionsMarshal.AsSpan(pieces))
        {
            var before = text.AsSpan(piece.Start, piece.End - piece.Start);
            if (!item[at..].StartsWith(before)) return false;
            at += before.Length;
            if (piece.Kind == Kind.Time)
            {
                // The time must be a string without escapes and of the same length as in the remembered row. The remembered time may have
                // been a one-digit number.
                if (piece.Length < 2 || item.Length - at < piece.Length) return false;
                var time = item.Slice(at, piece.Length);
                if (time[0] != '"' || time[^1] != '"' || time[1..^1].IndexOfAny((byte)'"', (byte)'\\') >= 0) return false;
                if (!EventTime.TryRead(time, out written)) return false;
                at += piece.Length;
                continue;
            }

            for (; order < piece.Order; order++) AddAbsent(rows, order, keyCount);
            at = piece.Kind == Kind.Number ? ReadNumber(item, at, rows) : ReadNumbers(item, at, keyCount, rows);
            if (at < 0) return false;
            order++;
        }

        for (; order < plan.Series.Length + plan.RowSeries.Length; order++) AddAbsent(rows, order, keyCount);
        return item[at..].SequenceEqual(text.AsSpan(end, length - end));
    }

    // A null series differs from an absent one, but neither has a piece, so isNull distinguishes them.
    private void AddAbsent(GridRows rows, int order, int keyCount)
    {
        if (order < plan.Series.Length) rows.AddAbsent(plan.Series[order], keyCount, isNull[order]);
        else rows.AddAbsent(plan.RowSeries[order - plan.Series.Length], 1, isNull[order]);
    }

    private static int ReadNumbers(ReadOnlySpan<byte> item, int at, int count, GridRows rows)
    {
        if (JsonScanner.At(item, at) != '[') return JsonScanner.Failed;
        at++;
        for (var i = 0; i < count; i++)
        {
            if (i > 0 && JsonScanner.At(item, at++) != ',') return JsonScanner.Failed;
            at = ReadNumber(item, at, rows);
            if (at < 0) return JsonScanner.Failed;
        }

        return JsonScanner.At(item, at) == ']' ? at + 1 : JsonScanner.Failed;
    }

    private static int ReadNumber(ReadOnlySpan<byte> item, int at, GridRows rows)
    {
        var next = GridNumber.TryRead(item, at, out var number);
        if (next >= 0)
        {
            rows.Add(number);
            return next;
        }

        // The value is a long number, a number with an exponent, null, or of another type.
        next = JsonScanner.SkipValue(item, at, 0);
        if (next < 0) return JsonScanner.Failed;
        switch (JsonScanner.Kind(item[at]))
        {
            case JsonTokenType.Number:
                rows.Read(item[at..next]);
                return next;
            case JsonTokenType.Null:
                rows.AddMissing(1);
                return next;
            default:
                return JsonScanner.Failed;
        }
    }
}
