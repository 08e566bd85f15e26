using Analytics.Actors.Core.Records.Json;

namespace Analytics.Actors.Core.Windows.Values;

/// <summary>
/// A parsed number for a grid. A decimal of up to 15 digits is held as an integer and a count of decimal places, and integer / 10^decimals
/// equals the double that parsing would give. Other numbers and missing values (NaN) are held as doubles.
/// </summary>
internal readonly struct GridNumber
{
    private const sbyte IsDouble = -1;

    // Integers below 2^53 and these powers are exact as doubles, so a single division is correctly rounded.
    private static readonly double[] Powers = [1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15];

    public const int DecimalsMax = 15;

    private readonly long bits;

    public GridNumber(long integer, int decimals)
    {
        bits = integer;
        Decimals = (sbyte)decimals;
    }

    public GridNumber(double value)
    {
        bits = BitConverter.DoubleToInt64Bits(value);
        Decimals = IsDouble;
    }

    /// <summary>Converts a computed number. A number with few digits is stored as a decimal.</summary>
    public static GridNumber Of(double value)
    {
        Span<byte> text = stackalloc byte[32];
        return double.IsFinite(value) && text[..JsonText.FormatNumber(value, text)] is var json
            && TryRead(json, 0, out var number) == json.Length
            ? number : new GridNumber(value);
    }

    /// <summary>The number of decimal places. Negative if the number is stored as a double.</summary>
    public sbyte Decimals { get; }

    /// <summary>The digits as an integer. Valid only if <see cref="Decimals"/> is not negative.</summary>
    public long Integer => bits;

    public double Value => Decimals < 0 ? BitConverter.Int64BitsToDouble(bits) : bits / Powers[Decimals];

    public bool IsMissing => Decimals < 0 && double.IsNaN(BitConverter.Int64BitsToDouble(bits));

    public static double PowerOf(int decimals) => Powers[decimals];

    /// <summary>
    /// Parses a JSON number that a double can round-trip: at most 15 digits, no exponent, and not negative zero. Returns the position after
    /// the number, or -1 if the text is invalid or needs the general parser.
    /// </summary>
    public static int TryRead(ReadOnlySpan<byte> json, int at, out GridNumber number)
    {
        var start = at;
        var isNegative = JsonScanner.At(json, at) == '-';
        if (isNegative) at++;
        var first = at;
        long integer = 0;
        for (; (uint)at < (uint)json.Length && json[at] - (uint)'0' <= 9; at++) integer = integer * 10 + (json[at] - '0');
        var digits = at - first;
        number = default;
        if (digits == 0 || (digits > 1 && json[first] == '0')) return JsonScanner.Failed;
        var decimals = 0;
        if (JsonScanner.At(json, at) == '.')
        {
            first = ++at;
            for (; (uint)at < (uint)json.Length && json[at] - (uint)'0' <= 9; at++) integer = integer * 10 + (json[at] - '0');
            decimals = at - first;
            if (decimals == 0) return JsonScanner.Failed;
        }

        // The limit matches the length that JsonText.ReadNumber treats as exact. A longer number may have overflowed, so its value is
        // discarded.
        if (at - start > 15 || (isNegative && integer == 0) || JsonScanner.At(json, at) is (byte)'e' or (byte)'E')
            return JsonScanner.Failed;
        number = new GridNumber(isNegative ? -integer : integer, decimals);
        return at;
    }
}
