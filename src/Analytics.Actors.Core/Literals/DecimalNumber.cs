namespace Analytics.Actors.Core.Literals;

/// <summary>Finds the decimal number for which a double stands. A cast keeps the binary error, and turns 0.97 into 0.96999999999999997.</summary>
internal static class DecimalNumber
{
    /// <summary>The smallest magnitude that has more than 15 whole digits.</summary>
    public const double Limit = 1e15;

    private static readonly double[] Powers =
    [
        1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14,
        1e15, 1e16, 1e17, 1e18, 1e19, 1e20, 1e21, 1e22, 1e23, 1e24, 1e25, 1e26, 1e27, 1e28,
    ];

    /// <summary>Rounds to 15 significant digits, which a double always preserves, and to 28 decimal places. The result has no trailing zeros.</summary>
    /// <remarks>This runs for each scaled number of a record. Formatting with G15 and parsing that text takes several times as long.</remarks>
    /// <exception cref="ArgumentOutOfRangeException">The value is NaN, or its magnitude is at least <see cref="Limit"/>.</exception>
    public static decimal Of(double value)
    {
        var magnitude = Math.Abs(value);
        var isInRange = magnitude < Limit;
        if (!isInRange) throw new ArgumentOutOfRangeException(nameof(value), value, "The number must have at most 15 whole digits.");
        if (magnitude == 0) return 0;

        byte places = 0;
        while (places < Powers.Length - 1 && magnitude * Powers[places] < Limit / 10) places++;
        var digits = (long)Math.Round(magnitude * Powers[places]);
        while (places > 0 && digits % 10 == 0)
        {
            digits /= 10;
            places--;
        }

        return new decimal(lo: (int)digits, mid: (int)(digits >> 32), hi: 0, isNegative: value < 0, places);
    }
}
