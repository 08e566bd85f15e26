using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Windows.Values;

namespace Analytics.Actors.Core.Windows.Shaping;

/// <summary>The values that one field has in the entries of a window, as JSON text and as numbers. Each value is parsed once, when it is added.</summary>
internal struct ListColumn(string name)
{
    /// <summary>Follows each value in the text. JSON cannot contain this byte.</summary>
    public const byte Terminator = 0;

    // The width of a value that is a number or null, and of a value that has no numeric form.
    private const int Scalar = 0, NotNumeric = -1;

    // A shared padding stays in memory, so a column with few values has none.
    private const int SharedPaddingPerValueMax = 16;

    private const double ExactIntegerMax = 9_007_199_254_740_991;

    private SlidingBuffer<byte> text;

    // The numbers of the newest values that all have the same width, and the count of those values. The width of a list is its length.
    private SlidingBuffer<double> numbers;
    private int width, numericCount;

    private int count;
    private bool hasDropped;

    // The position after the newest value that an entry really has.
    private int presentEnd;

    public readonly string Name => name;

    /// <summary>False if no entry has the field.</summary>
    public readonly bool IsPresent => presentEnd > 0;

    public readonly long SizeBytes => text.Span.Length + ((long)sizeof(double) * numbers.Span.Length);

    private readonly int Stride => Math.Max(width, 1);

    /// <summary>Returns the current values. Later changes of the column do not affect them.</summary>
    /// <param name="padding">The number of values that precede them in the input.</param>
    public ListValues Snapshot(int padding, FillStrategy fill)
    {
        if (numericCount < count) return new ListValues(text.Memory, default, width);
        var isConstant = width == Scalar && fill is FillStrategy.Zero or FillStrategy.Missing;
        var isPadded = isConstant && !hasDropped && padding > 0 && padding <= SharedPaddingPerValueMax * count;
        return new ListValues(text.Memory, isPadded ? numbers.Padded(padding, fill == FillStrategy.Zero ? 0 : double.NaN) : numbers.Memory, width);
    }

    /// <param name="value">Empty if the entry lacks the field.</param>
    public void Add(ReadOnlySpan<byte> value, FillStrategy fill)
    {
        count++;
        if (!value.IsEmpty) presentEnd = count;
        if (value.IsEmpty || JsonText.IsNull(value)) value = fill == FillStrategy.Zero ? JsonText.Zero : JsonText.Null;
        var written = text.Append(value.Length + 1);
        value.CopyTo(written);
        written[^1] = Terminator;

        if (value[0] == '[') AddRow(value);
        else if (TryRead(value, out var number)) AddNumbers(Scalar)[0] = number;
        else Restart(NotNumeric);
    }

    public void DropFirst()
    {
        text.DropFirst(text.Span.IndexOf(Terminator) + 1);
        if (numericCount == count)
        {
            numbers.DropFirst(Stride);
            numericCount--;
        }

        count--;
        hasDropped = true;
        presentEnd = Math.Max(presentEnd - 1, 0);
    }

    /// <summary>Drops the newest value. Before the next snapshot, the caller must add that value again or drop all older values.</summary>
    public void DropLast()
    {
        text.DropLast(text.Span.Length - 1 - text.Span[..^1].LastIndexOf(Terminator));
        if (numericCount > 0)
        {
            numbers.DropLast(Stride);
            numericCount--;
        }

        presentEnd = Math.Min(presentEnd, --count);
    }

    // NumPy arrays treat large integers and -0 differently than C# modules do, so both get these numbers from the text.
    private static bool TryRead(ReadOnlySpan<byte> value, out double number)
    {
        number = double.NaN;
        if (value[0] is not ((byte)'-' or (>= (byte)'0' and <= (byte)'9'))) return JsonText.IsNull(value);
        number = SeriesParser.Read(value);
        return Math.Abs(number) <= ExactIntegerMax && !(number == 0 && double.IsNegative(number));
    }

    private void AddRow(ReadOnlySpan<byte> list)
    {
        var length = list.Count((byte)',') + 1;
        var first = list[1..].TrimStart(JsonSpace);
        if (first[0] is (byte)'"' or (byte)'{' or (byte)'[' or (byte)']')
        {
            Restart(NotNumeric);
            return;
        }

        var row = AddNumbers(length);
        var elements = list[1..^1];
        var index = 0;
        foreach (var range in elements.Split((byte)','))
        {
            if (TryRead(elements[range].Trim(JsonSpace), out row[index++])) continue;
            Restart(NotNumeric);
            return;
        }
    }

    private Span<double> AddNumbers(int valueWidth)
    {
        if (valueWidth != width) Restart(valueWidth);
        numericCount++;
        return numbers.Append(Stride);
    }

    private void Restart(int newWidth) => (numbers, width, numericCount) = (default, newWidth, 0);

    private static ReadOnlySpan<byte> JsonSpace => " \t\r\n"u8;
}

/// <summary>The values of a <see cref="ListColumn"/> at one moment, before forward or linear fill.</summary>
/// <param name="Text">The JSON values, each followed by <see cref="ListColumn.Terminator"/>.</param>
/// <param name="Numbers">Empty unless all values are numbers and nulls, or equally long lists of them. It may include the padding.</param>
/// <param name="RowLength">The length of those lists, or 0 if the values are not lists.</param>
internal readonly record struct ListValues(ReadOnlyMemory<byte> Text, ReadOnlyMemory<double> Numbers, int RowLength);
