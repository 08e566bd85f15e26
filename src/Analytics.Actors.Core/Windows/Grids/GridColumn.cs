using System.Buffers;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Windows.Values;

namespace Analytics.Actors.Core.Windows.Grids;

/// <summary>
/// The immutable numbers of one grid series, in row-major order with <see cref="Width"/> values per row. NaN marks a missing value. If all
/// numbers are short decimals, the column stores them as 4-byte integers with a common scale, which convert back to bit-identical doubles.
/// </summary>
internal sealed class GridColumn
{
    private const int Missing = int.MinValue;

    /// <summary>See <see cref="Spliced"/>.</summary>
    public const int NoRow = int.MaxValue;

    private readonly int[]? integers;
    private readonly double[]? doubles;
    private readonly byte decimals;
    private readonly bool hasMissing;

    private GridColumn(int[]? integers, int decimals, double[]? doubles, int width, Dictionary<int, byte[]>? exact)
    {
        this.integers = integers;
        this.decimals = (byte)decimals;
        hasMissing = integers is not null && integers.AsSpan().Contains(Missing);
        this.doubles = doubles;
        Width = width;
        Exact = exact;
    }

    public int Width { get; }

    /// <summary>The original texts of the values that a double cannot represent exactly, by index.</summary>
    public Dictionary<int, byte[]>? Exact { get; }

    public int Length => integers?.Length ?? doubles!.Length;

    public long SizeBytes =>
        (integers?.Length ?? 0) * (long)sizeof(int) + (doubles?.Length ?? 0) * (long)sizeof(double) + (Exact?.Count ?? 0) * 64L;

    public double this[int index] => doubles is not null ? doubles[index] : Decode(integers![index], GridNumber.PowerOf(decimals));

    /// <summary>Creates a column from doubles, and stores them as integers if possible. The column takes ownership of the array.</summary>
    /// <param name="exact">The exact texts by index. An empty dictionary is treated as null.</param>
    public static GridColumn Of(double[] values, int width, Dictionary<int, byte[]>? exact)
    {
        if (exact is { Count: > 0 }) return new GridColumn(null, 0, values, width, exact);
        return TryScale(values, out var integers, out var decimals) ? new GridColumn(integers, decimals, null, width, null)
            : new GridColumn(null, 0, values, width, null);
    }

    /// <summary>Creates a column from a copy of doubles, and stores them as integers if possible.</summary>
    public static GridColumn CopyOf(ReadOnlySpan<double> values, int width) => TryScale(values, out var integers, out var decimals)
        ? new GridColumn(integers, decimals, null, width, null)
        : new GridColumn(null, 0, values.ToArray(), width, null);

    /// <summary>Creates a column from a copy of parsed numbers.</summary>
    public static GridColumn Of(ReadOnlySpan<GridNumber> numbers, int width, Dictionary<int, byte[]>? exact)
    {
        if (exact is not { Count: > 0 } && TryScale(numbers) is (var integers, var decimals))
            return new GridColumn(integers, decimals, null, width, null);
        var values = new double[numbers.Length];
        for (var i = 0; i < values.Length; i++) values[i] = numbers[i].Value;
        return Of(values, width, exact);
    }

    public bool IsMissing(int index) => integers is not null ? integers[index] == Missing : double.IsNaN(doubles![index]);

    /// <summary>Combines the rows of two columns into a new column. Returns null if the numbers must be merged one by one.</summary>
    /// <param name="held">The existing column. Null means that all of its values are missing.</param>
    /// <param name="incoming">The incoming column. Null means that all of its values are missing.</param>
    /// <param name="from">For each row: a row index in <paramref name="held"/>, the bitwise complement of a row index in
    /// <paramref name="incoming"/>, or <see cref="NoRow"/>.</param>
    public static GridColumn? Spliced(GridColumn? held, GridColumn? incoming, ReadOnlySpan<int> from, int width)
    {
        if (held?.Exact is not null || incoming?.Exact is not null) return null;
        if (held?.doubles is not null || incoming?.doubles is not null)
        {
            var values = new double[from.Length * width];
            Array.Fill(values, double.NaN);
            for (var row = 0; row < from.Length; row++)
                if (from[row] != NoRow)
                    (from[row] < 0 ? incoming : held)?.CopyTo(
                        (from[row] < 0 ? ~from[row] : from[row]) * width, values.AsSpan(row * width, width));
            return Of(values, width, null);
        }

        var decimals = Math.Max(held?.decimals ?? 0, incoming?.decimals ?? 0);
        if (Scaled(held, decimals) is not { } ofHeld || Scaled(incoming, decimals) is not { } ofIncoming) return null;
        var integers = GC.AllocateUninitializedArray<int>(from.Length * width);
        for (int row = 0, next; row < from.Length; row = next)
        {
            // Consecutive rows are copied together.
            var isIncoming = from[row] < 0;
            for (next = row + 1; next < from.Length && from[row] != NoRow
                && from[next] == from[next - 1] + (isIncoming ? -1 : 1); next++) { }
            var to = integers.AsSpan(row * width, (next - row) * width);
            var source = isIncoming ? ofIncoming : ofHeld;
            if (from[row] == NoRow || source.Length == 0) to.Fill(Missing);
            else source.AsSpan((isIncoming ? ~from[row] : from[row]) * width, to.Length).CopyTo(to);
        }

        return new GridColumn(integers, decimals, null, width, null);
    }

    /// <summary>Copies parts of columns into a new column, whose other values are missing.</summary>
    public static GridColumn Joined(ColumnPart[] parts, int rows, int width)
    {
        var decimals = parts.Max(part => part.Column?.decimals ?? 0);
        var scaled = Array.ConvertAll(parts, part => part.Column?.doubles is null ? Scaled(part.Column, decimals) : null);
        if (Array.TrueForAll(scaled, source => source is not null))
        {
            var integers = GC.AllocateUninitializedArray<int>(rows * width);
            integers.AsSpan().Fill(Missing);
            for (var index = 0; index < parts.Length; index++) Copy(parts[index], scaled[index], integers, width);
            return new GridColumn(integers, decimals, null, width, null);
        }
        var values = GC.AllocateUninitializedArray<double>(rows * width);
        values.AsSpan().Fill(double.NaN);
        Dictionary<int, byte[]> exact = [];
        foreach (var part in parts)
        {
            if (part.Column is not { } column) continue;
            Copy(part, column.Filled(FillStrategy.Missing).Values, values, width);
            foreach (var (index, text) in column.Exact ?? [])
            {
                var (row, key) = Math.DivRem(index, column.Width);
                if (row >= part.First && row < part.First + part.Count) exact[((part.To + row - part.First) * width) + (part.Places?[key] ?? key)] = text;
            }
        }
        return Of(values, width, exact);
    }

    /// <summary>Returns a number in its stored representation.</summary>
    public GridNumber Number(int index) =>
        doubles is not null ? new GridNumber(doubles[index]) : integers![index] == Missing ? new GridNumber(double.NaN)
        : new GridNumber(integers[index], decimals);

    /// <summary>Returns the largest number in a range of rows, or 0 if none is positive.</summary>
    public double Largest(int row, int rows)
    {
        var largest = 0.0;
        if (integers is null)
        {
            foreach (var value in doubles.AsSpan(row * Width, rows * Width))
                if (value > largest) largest = value;
            return largest;
        }

        var most = 0;
        foreach (var integer in integers.AsSpan(row * Width, rows * Width)) most = Math.Max(most, integer);
        return most / GridNumber.PowerOf(decimals);
    }

    /// <summary>Returns true if the row has at least one number.</summary>
    public bool HasNumber(int row)
    {
        for (var index = row * Width; index < (row + 1) * Width; index++)
            if (!IsMissing(index)) return true;
        return false;
    }

    /// <summary>Null if all values are missing.</summary>
    public int? FirstRowWithNumber =>
        (integers is not null ? integers.AsSpan().IndexOfAnyExcept(Missing) : doubles.AsSpan().IndexOfAnyExcept(double.NaN)) is >= 0 and var index
            ? index / Width : null;

    /// <summary>True if all values are missing.</summary>
    public bool IsEmpty =>
        integers is not null ? integers.AsSpan().IndexOfAnyExcept(Missing) < 0 : Array.TrueForAll(doubles!, double.IsNaN);

    /// <summary>Returns true if the strategy would fill at least one missing value.</summary>
    public bool IsFilledBy(FillStrategy strategy) => strategy != FillStrategy.Missing && HasMissing();

    public bool HasMissing()
    {
        if (integers is not null) return hasMissing;
        foreach (var value in doubles!)
            if (double.IsNaN(value)) return true;
        return false;
    }

    /// <summary>True if the column has these numbers from the given index on. Also returns false if the comparison would be slow.</summary>
    public bool Matches(int start, ReadOnlySpan<GridNumber> numbers)
    {
        if (integers is null) return false;
        var held = integers.AsSpan(start, numbers.Length);
        for (var i = 0; i < held.Length; i++)
        {
            ref readonly var number = ref numbers[i];
            var isSame = number.Decimals == decimals ? number.Integer == held[i]
                : number.Decimals < 0 ? held[i] == Missing && number.IsMissing
                : number.Decimals < decimals && held[i] != Missing
                    && number.Integer * (long)GridNumber.PowerOf(decimals - number.Decimals) == held[i];
            if (!isSame) return false;
        }

        return true;
    }

    /// <summary>True if both columns have the same numbers, regardless of their representation.</summary>
    public bool ValueEquals(GridColumn other)
    {
        if (Width != other.Width || Length != other.Length || Exact is not null || other.Exact is not null) return false;
        if (integers is not null && other.integers is not null && decimals == other.decimals)
            return integers.AsSpan().SequenceEqual(other.integers);
        for (var i = 0; i < Length; i++)
            if (!this[i].Equals(other[i])) return false;
        return true;
    }

    public void CopyTo(int start, Span<double> values)
    {
        if (doubles is not null)
        {
            doubles.AsSpan(start, values.Length).CopyTo(values);
            return;
        }

        var from = integers.AsSpan(start, values.Length);
        var power = GridNumber.PowerOf(decimals);
        Divide(from, power, values);
        for (var missing = hasMissing ? from.IndexOf(Missing) : -1; missing >= 0 && missing < from.Length; missing++)
            if (from[missing] == Missing) values[missing] = double.NaN;
    }

    /// <summary>
    /// Returns the column as doubles, with missing values filled by the strategy. Stored doubles are not copied if nothing is filled.
    /// </summary>
    public FilledColumn Filled(FillStrategy strategy)
    {
        var fills = IsFilledBy(strategy);
        if (!fills && doubles is not null) return new FilledColumn(doubles, Exact);
        var values = GC.AllocateUninitializedArray<double>(Length);
        CopyTo(0, values);
        if (!fills) return new FilledColumn(values, Exact);
        var exact = Exact is null ? null : new Dictionary<int, byte[]>(Exact);
        Fill.Columns(values, exact, Width, strategy);
        return new FilledColumn(values, exact);
    }

    /// <summary>True if the numbers are stored as scaled integers.</summary>
    public bool IsDecimal => integers is not null;

    /// <summary>
    /// Writes a column of decimals as a JSON list, in the format of <see cref="JsonText.FormatNumber"/> but without converting them to
    /// doubles. Each row of a keyed series is a nested list.
    /// </summary>
    /// <param name="filled">The replacements for missing values, or null to write them as null.</param>
    public void WriteDecimals(int rows, bool keyed, FilledColumn? filled, IBufferWriter<byte> destination)
    {
        // The buffer holds one block of numbers, plus brackets and a comma.
        const int Numbers = DecimalText.NumbersMax, Capacity = Numbers * DecimalText.BytesPerNumber + 8;
        var text = new DecimalText(decimals);
        var (lists, width) = keyed ? (rows, Width) : (1, rows);
        var json = destination.GetSpan(Capacity);
        var at = 0;
        json[at++] = (byte)'[';
        for (var list = 0; list < lists; list++)
        {
            if (keyed) json[at++] = (byte)'[';
            for (var i = 0; i < width; i += Numbers)
            {
                if (json.Length - at < Capacity) Next(destination, ref json, ref at);
                var from = list * width + i;
                var count = Math.Min(Numbers, width - i);
                at += text.Write(
                    integers.AsSpan(from, count), Missing, filled is null ? default : filled.Values.AsSpan(from, count), json[at..]);
            }

            // The closing bracket overwrites the comma after the last number.
            if (width > 0) at--;
            if (!keyed) break;
            json[at++] = (byte)']';
            if (list + 1 < lists) json[at++] = (byte)',';
            if (json.Length - at < Capacity) Next(destination, ref json, ref at);
        }

        json[at++] = (byte)']';
        destination.Advance(at);

        static void Next(IBufferWriter<byte> destination, ref Span<byte> json, ref int at)
        {
            destination.Advance(at);
            json = destination.GetSpan(Capacity);
            at = 0;
        }
    }

    // Missing values are converted like numbers. Precompiled code has no 256-bit vectors, and would be slower than a plain loop.
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static void Divide(ReadOnlySpan<int> from, double power, Span<double> values)
    {
        var done = 0;
        for (; done <= from.Length - Vector256<int>.Count; done += Vector256<int>.Count)
        {
            var (low, high) = Vector256.Widen(Vector256.Create(from.Slice(done, Vector256<int>.Count)));
            (Vector256.ConvertToDouble(low) / power).CopyTo(values[done..]);
            (Vector256.ConvertToDouble(high) / power).CopyTo(values[(done + Vector256<double>.Count)..]);
        }

        for (; done < from.Length; done++) values[done] = from[done] / power;
    }

    private static void Copy<T>(ColumnPart part, ReadOnlySpan<T> source, Span<T> target, int width)
    {
        if (part.Column is not { Width: var sourceWidth }) return;
        source = source.Slice(part.First * sourceWidth, part.Count * sourceWidth);
        target = target[(part.To * width)..];
        if (part.Places is not { } places)
        {
            source.CopyTo(target);
            return;
        }
        for (var row = 0; row < part.Count; row++)
        {
            for (var key = 0; key < sourceWidth; key++)
                if (places[key] >= 0) target[(row * width) + places[key]] = source[(row * sourceWidth) + key];
        }
    }

    private static double Decode(int integer, double power) => integer == Missing ? double.NaN : integer / power;

    // Returns the column's integers scaled to this many decimals, null on overflow, or an empty array if the column is null.
    private static int[]? Scaled(GridColumn? column, int decimals)
    {
        if (column is null || column.decimals == decimals) return column?.integers ?? [];
        var factor = (long)GridNumber.PowerOf(decimals - column.decimals);
        var scaled = new int[column.integers!.Length];
        for (var i = 0; i < scaled.Length; i++)
        {
            var integer = column.integers[i] == Missing ? Missing : column.integers[i] * factor;
            if (integer is > int.MaxValue or < -int.MaxValue && integer != Missing) return null;
            scaled[i] = (int)integer;
        }

        return scaled;
    }

    private static (int[] Integers, int Decimals)? TryScale(ReadOnlySpan<GridNumber> numbers)
    {
        var most = 0;
        foreach (ref readonly var number in numbers)
        {
            if (number.Decimals > most) most = number.Decimals;
            else if (number.Decimals < 0 && !number.IsMissing) return null;
        }

        var integers = new int[numbers.Length];
        for (var i = 0; i < integers.Length; i++)
        {
            ref readonly var number = ref numbers[i];
            if (number.Decimals < 0)
            {
                integers[i] = Missing;
                continue;
            }

            var integer = number.Integer;
            for (var decimals = (int)number.Decimals; decimals < most; decimals++)
            {
                integer *= 10;
                if (integer is > int.MaxValue or < -int.MaxValue) return null;
            }

            if (integer is > int.MaxValue or < -int.MaxValue) return null;
            integers[i] = (int)integer;
        }

        return (integers, most);
    }

    private static bool TryScale(ReadOnlySpan<double> values, out int[] integers, out int decimals)
    {
        decimals = 0;
        integers = [];
        foreach (var value in values)
        {
            if (double.IsNaN(value) || BitConverter.DoubleToInt64Bits(value) == 0) continue;
            while (!IsInteger(value, GridNumber.PowerOf(decimals), out _))
                if (++decimals > GridNumber.DecimalsMax) return false;
        }

        integers = new int[values.Length];
        for (var i = 0; i < integers.Length; i++)
        {
            if (double.IsNaN(values[i])) integers[i] = Missing;
            else if (!IsInteger(values[i], GridNumber.PowerOf(decimals), out integers[i])) return false;
        }

        return true;
    }

    private static bool IsInteger(double value, double power, out int integer)
    {
        var scaled = Math.Round(value * power);
        integer = 0;
        if (!(Math.Abs(scaled) <= int.MaxValue)) return false;
        integer = (int)scaled;
        return BitConverter.DoubleToInt64Bits(integer / power) == BitConverter.DoubleToInt64Bits(value);
    }
}

/// <summary>A grid column after its missing values have been filled, as a module input exposes it.</summary>
internal sealed record FilledColumn(double[] Values, Dictionary<int, byte[]>? Exact);
