using System.Buffers.Binary;
using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Engine.Forecasts;

/// <summary>
/// Encodes the values of a forecast without loss. A station holds hundreds of values and writes them with every forecast, so a number with
/// up to three decimals takes three bytes if it is small, and the baseline is stored only where it differs from the one that the station's
/// forecasts share.
/// </summary>
/// <remarks>Each number begins with a varint. Bit 0 says that a baseline follows the number. Bit 1 says that the eight bytes of a double
/// follow the varint. Otherwise the higher bits are the zigzag code of the number in thousandths.</remarks>
internal static class PackedForecast
{
    /// <summary>The most bytes that one period takes with its baseline and its expected value.</summary>
    public const int PeriodBytesMax = 3 * (1 + sizeof(double));

    private const double Scale = 1_000, ScaledMax = 1L << 50;
    private const ulong HasBaseline = 1, IsDouble = 2;

    /// <summary>Writes one period, and returns the number of bytes.</summary>
    /// <param name="baseline">Null if the shared baseline applies.</param>
    public static int Write(Span<byte> destination, double value, double? baseline)
    {
        var length = WriteNumber(destination, value, baseline is null ? 0 : HasBaseline);
        return baseline is { } own ? length + WriteNumber(destination[length..], own, 0) : length;
    }

    /// <summary>Reads the period at <paramref name="position"/>, and advances the position.</summary>
    public static (double Value, double? Baseline) Read(ReadOnlySpan<byte> source, ref int position)
    {
        var value = ReadNumber(source, ref position, out var hasBaseline);
        return (value, hasBaseline ? ReadNumber(source, ref position, out _) : null);
    }

    private static int WriteNumber(Span<byte> destination, double number, ulong flags)
    {
        var scaled = Math.Round(number * Scale);
        if (!(Math.Abs(scaled) <= ScaledMax && scaled / Scale == number))
        {
            destination[0] = (byte)(flags | IsDouble);
            BinaryPrimitives.WriteDoubleLittleEndian(destination[1..], number);
            return 1 + sizeof(double);
        }

        var length = 0;
        Varints.Write((Varints.ToZigzag((long)scaled) << 2) | flags, destination, ref length);
        return length;
    }

    private static double ReadNumber(ReadOnlySpan<byte> source, ref int position, out bool hasBaseline)
    {
        var code = Varints.Read(source, ref position);
        hasBaseline = (code & HasBaseline) != 0;
        if ((code & IsDouble) == 0) return Varints.FromZigzag(code >> 2) / Scale;
        position += sizeof(double);
        return BinaryPrimitives.ReadDoubleLittleEndian(source[(position - sizeof(double))..]);
    }
}
