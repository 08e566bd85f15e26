using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using Analytics.Actors.Core.Records.Json;

namespace Analytics.Actors.Core.Windows.Values;

/// <summary>
/// Formats the scaled integers of a column as decimal numbers, without converting them to doubles. The output equals that of
/// <see cref="JsonText.FormatNumber"/> for the same number.
/// </summary>
internal readonly struct DecimalText
{
    /// <summary>
    /// The destination space required per number, in bytes. The text is shorter, but the bytes after it may be overwritten.
    /// </summary>
    public const int BytesPerNumber = 32;

    /// <summary>The maximum count of numbers in one call of <see cref="Write"/>.</summary>
    public const int NumbersMax = 32;

    private const uint EightDigits = 100_000_000;

    private readonly int decimals;

    // Smaller integers are formatted as doubles. A number with many leading zeros after the point may need an exponent, and with more than
    // seven decimals an eight-digit integer has no digit before the point.
    private readonly uint smallest;

    public DecimalText(int decimals)
    {
        this.decimals = decimals;
        smallest = decimals > 7 ? EightDigits : decimals > 4 ? (uint)GridNumber.PowerOf(decimals - 4) : 0;
    }

    /// <summary>Writes each integer / 10^decimals followed by a comma. Returns the number of bytes written.</summary>
    /// <param name="fillValues">One fill value per integer, written where the integer equals <paramref name="missing"/>. An empty span or
    /// NaN writes null.</param>
    [SkipLocalsInit]
    public int Write(ReadOnlySpan<int> integers, int missing, ReadOnlySpan<double> fillValues, Span<byte> destination)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(destination.Length, integers.Length * BytesPerNumber);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(integers.Length, NumbersMax);
        Span<ulong> digits = stackalloc ulong[NumbersMax];
        Digits(integers, digits);
        ref var start = ref MemoryMarshal.GetReference(destination);
        var at = 0;
        for (var i = 0; i < integers.Length; i++)
        {
            var integer = integers[i];
            if ((uint)integer - smallest < EightDigits - smallest) at += WriteDigits(digits[i], ref Unsafe.Add(ref start, at));
            else if (integer == missing) at += WriteDouble(fillValues.IsEmpty ? double.NaN : fillValues[i], destination[at..]);
            else at += WriteOther(integer, destination[at..]);
            Unsafe.Add(ref start, at++) = (byte)',';
        }

        return at;
    }

    /// <summary>
    /// Writes the digits without leading zeros, except for one before the point, and without trailing zeros after the point.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private int WriteDigits(ulong digits, ref byte start)
    {
        var point = 8 - decimals;
        var first = Math.Min(BitOperations.TrailingZeroCount(digits) >> 3, point - 1);
        var zeros = BitOperations.LeadingZeroCount(digits) >> 3;
        digits |= 0x3030_3030_3030_3030;
        Unsafe.WriteUnaligned(ref start, digits >> (first << 3));
        if (zeros >= decimals) return point - first;
        Unsafe.Add(ref start, point - first) = (byte)'.';
        Unsafe.WriteUnaligned(ref Unsafe.Add(ref start, point - first + 1), digits >> (point << 3));
        return 9 - first - zeros;
    }

    private int WriteOther(int integer, Span<byte> destination)
    {
        var size = (uint)Math.Abs((long)integer);
        if (size - smallest >= EightDigits - smallest) return WriteDouble(integer / GridNumber.PowerOf(decimals), destination);
        destination[0] = (byte)'-';
        return 1 + WriteDigits(Digits(Vector256.Create((ulong)size)).ToScalar(), ref destination[1]);
    }

    private static int WriteDouble(double value, Span<byte> destination)
    {
        if (!double.IsNaN(value)) return JsonText.FormatNumber(value, destination);
        JsonText.Null.CopyTo(destination);
        return JsonText.Null.Length;
    }

    private static void Digits(ReadOnlySpan<int> integers, Span<ulong> digits)
    {
        var done = 0;
        for (; done <= integers.Length - Vector256<int>.Count; done += Vector256<int>.Count)
        {
            var (low, high) = Vector256.Widen(Vector256.Create(integers.Slice(done, Vector256<int>.Count)).AsUInt32());
            Digits(low).CopyTo(digits[done..]);
            Digits(high).CopyTo(digits[(done + Vector256<ulong>.Count)..]);
        }

        for (; done < integers.Length; done++) digits[done] = Digits(Vector256.Create((ulong)(uint)integers[done])).ToScalar();
    }

    /// <summary>
    /// Returns the decimal digits of numbers below 10^8, with the first digit in the lowest byte. The digits are computed in parallel by
    /// splitting each number into halves, quarters and eighths. The result is undefined for larger numbers.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector256<ulong> Digits(Vector256<ulong> values)
    {
        // For a 32-bit x, x * 3518437209 >> 45 equals x / 10,000.
        var thousands = (values * 3_518_437_209) >>> 45;
        var fours = thousands | ((values - (thousands * 10_000)) << 32);
        var hundreds = ((fours * 10_486) >>> 20) & Vector256.Create(0x0000_007F_0000_007FUL);
        var twos = hundreds | ((fours - (hundreds * 100)) << 16);
        var tens = ((twos * 103) >>> 10) & Vector256.Create(0x000F_000F_000F_000FUL);
        return tens | ((twos - (tens * 10)) << 8);
    }
}
