using System.Buffers.Binary;
using System.Globalization;
using System.Numerics;
using System.Text.Unicode;
using Analytics.Actors.Node.Texts;
using ParquetSharp;
using ParquetSharp.Schema;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>Converts the values of one Parquet type to the text of cells.</summary>
/// <param name="IsText">True if a value is a string in JSON. Otherwise, it is a number or a boolean.</param>
internal sealed record ParquetFormat(bool IsText, Func<ParquetColumn, ColumnReader, ParquetCells> Open)
{
    // The precision of a 256-bit decimal, which is the largest that writers use.
    private const int DecimalDigitsMax = 76, DecimalBytesMax = 64;
    private const int DaySeconds = 86_400, JulianDayOf1970 = 2_440_588;
    private const long SecondNanoseconds = 1_000_000_000;

    /// <summary>A unit of time. Its value is the number of decimal places of a second.</summary>
    internal enum Unit { Milliseconds = 3, Microseconds = 6, Nanoseconds = 9 }

    /// <summary>True if the file does not declare that the bytes are text.</summary>
    public bool MayBeBinary { get; private init; }

    /// <summary>Returns null if the type is not supported.</summary>
    /// <param name="pandasType">Returns the column's type in the metadata of pandas, or null.</param>
    /// <param name="durationUnit">Returns the unit if a column of integers holds durations in fractions of a second.</param>
    public static ParquetFormat? Of(PrimitiveNode node, LogicalType? type, Func<string?> pandasType, Func<Unit?> durationUnit)
    {
        var length = node.TypeLength;
        return (node.PhysicalType, type) switch
        {
            (PhysicalType.Boolean, NoneLogicalType or NullLogicalType) => Json<bool>(flag => flag ? "true" : "false"),
            (PhysicalType.Int32, IntLogicalType { IsSigned: false }) => Json<int>(number => Number(unchecked((uint)number))),
            (PhysicalType.Int64, IntLogicalType { IsSigned: false }) => Json<long>(number => Number(unchecked((ulong)number))),
            (PhysicalType.Int64, NoneLogicalType) when durationUnit() is { } unit => Seconds(unit),
            // fastparquet stores durations as times of day.
            (PhysicalType.Int64, TimeLogicalType time) when pandasType() == "timedelta64" => Seconds(UnitOf(time.TimeUnit)),
            (PhysicalType.Int32, IntLogicalType or NoneLogicalType or NullLogicalType) => Json<int>(Number),
            (PhysicalType.Int64, IntLogicalType or NoneLogicalType or NullLogicalType) => Json<long>(Number),
            (PhysicalType.Float, NoneLogicalType or NullLogicalType) => Json<float>(Number),
            (PhysicalType.Double, NoneLogicalType or NullLogicalType) => Json<double>(Number),
            (_, Float16LogicalType) => Json<FixedLenByteArray>(bytes => Number((double)BinaryPrimitives.ReadHalfLittleEndian(Span(bytes.Pointer, length)))),
            (var physical, DecimalLogicalType { Precision: <= DecimalDigitsMax, Scale: var scale }) => Decimals(physical, length, scale),
            (_, DateLogicalType) => Text<int>(days => Instant((long)days * DaySeconds).ToString("yyyy-MM-dd", CultureInfo.InvariantCulture)),
            (PhysicalType.Int32, TimeLogicalType) => Text<int>(count => TimeOfDay(count, Unit.Milliseconds)),
            (PhysicalType.Int64, TimeLogicalType time) => TimesOfDay(UnitOf(time.TimeUnit)),
            (_, TimestampLogicalType time) => Timestamps(UnitOf(time.TimeUnit), time.IsFromConvertedType ? IsUtc() : time.IsAdjustedToUtc),
            (PhysicalType.Int96, NoneLogicalType) => JulianTimestamps(IsUtc()),
            (_, UuidLogicalType) => Text<FixedLenByteArray>(bytes => new Guid(Span(bytes.Pointer, length), bigEndian: true).ToString()),
            (PhysicalType.ByteArray, StringLogicalType or EnumLogicalType or JsonLogicalType or NoneLogicalType or NullLogicalType) =>
                Text<ByteArray>(bytes => Decode(Span(bytes.Pointer, bytes.Length))) with { MayBeBinary = type is NoneLogicalType },
            (PhysicalType.FixedLenByteArray, NoneLogicalType) =>
                Text<FixedLenByteArray>(bytes => Decode(Span(bytes.Pointer, length))) with { MayBeBinary = true },
            _ => null,
        };

        // The older timestamp types do not record whether they have a zone. Spark and Hive store UTC.
        bool IsUtc() => pandasType() != "datetime";
    }

    private static ParquetFormat Json<T>(Func<T, string> format) where T : unmanaged =>
        new(false, (column, reader) => new ParquetCells.Of<T>(column, reader, format));

    private static ParquetFormat Text<T>(Func<T, string> format) where T : unmanaged => Json(format) with { IsText = true };

    private static unsafe ReadOnlySpan<byte> Span(nint pointer, int length) => new((void*)pointer, length);

    // JSON has no NaN and no infinity, so they are missing values.
    private static string Number<T>(T number) where T : INumberBase<T> => T.IsFinite(number) ? number.ToString(null, CultureInfo.InvariantCulture) : "";

    private static string Decode(ReadOnlySpan<byte> bytes) =>
        bytes.Length > TextLimit.Row.BytesMax ? throw new ParquetCellException($"the text is longer than {TextLimit.Row.Size}")
        : Utf8.IsValid(bytes) ? System.Text.Encoding.UTF8.GetString(bytes)
        : throw new ParquetCellException("the text is not UTF-8");

    private static ParquetFormat Decimals(PhysicalType physical, int length, int scale) => physical switch
    {
        PhysicalType.Int32 => Json<int>(unscaled => Decimal(unscaled, scale)),
        PhysicalType.Int64 => Json<long>(unscaled => Decimal(unscaled, scale)),
        PhysicalType.ByteArray => Json<ByteArray>(bytes => Decimal(Unscaled(Span(bytes.Pointer, bytes.Length)), scale)),
        _ => Json<FixedLenByteArray>(bytes => Decimal(Unscaled(Span(bytes.Pointer, length)), scale)),
    };

    private static BigInteger Unscaled(ReadOnlySpan<byte> bytes) => bytes.Length <= DecimalBytesMax
        ? new BigInteger(bytes, isBigEndian: true)
        : throw new ParquetCellException($"the decimal has more than {DecimalDigitsMax} digits");

    private static string Decimal(BigInteger unscaled, int scale)
    {
        var digits = BigInteger.Abs(unscaled).ToString(CultureInfo.InvariantCulture).PadLeft(scale + 1, '0');
        return $"{(unscaled.Sign < 0 ? "-" : "")}{digits[..^scale]}{Fraction(digits[^scale..])}";
    }

    private static string Fraction(string digits) => digits.TrimEnd('0') is { Length: > 0 } significant ? $".{significant}" : "";

    private static Unit UnitOf(TimeUnit unit) => unit switch
    {
        TimeUnit.Millis => Unit.Milliseconds,
        TimeUnit.Micros => Unit.Microseconds,
        _ => Unit.Nanoseconds,
    };

    private static ParquetFormat Seconds(Unit unit) => Json<long>(count => Decimal(count, (int)unit));

    private static ParquetFormat TimesOfDay(Unit unit) => Text<long>(count => TimeOfDay(count, unit));

    private static ParquetFormat Timestamps(Unit unit, bool isUtc) => Text<long>(count => Timestamp(0, count, unit, isUtc));

    // An INT96 holds the nanoseconds of the day in its first eight bytes, and the Julian day in its last four bytes.
    private static ParquetFormat JulianTimestamps(bool isUtc) =>
        Text<Int96>(time => Timestamp((long)time.C - JulianDayOf1970, ((long)time.B << 32) | unchecked((uint)time.A), Unit.Nanoseconds, isUtc));

    private static string Timestamp(long days, long count, Unit unit, bool isUtc)
    {
        var (seconds, fraction) = Split(count, unit);
        return string.Create(CultureInfo.InvariantCulture, $"{Instant(days * DaySeconds + seconds):yyyy-MM-dd HH:mm:ss}{fraction}{(isUtc ? "Z" : "")}");
    }

    private static string TimeOfDay(long count, Unit unit)
    {
        var (seconds, fraction) = Split(count, unit);
        return seconds is >= 0 and <= DaySeconds
            ? string.Create(CultureInfo.InvariantCulture, $"{seconds / 3600:00}:{seconds / 60 % 60:00}:{seconds % 60:00}{fraction}")
            : throw new ParquetCellException("the time of day is not between 00:00:00 and 24:00:00");
    }

    // Rounds the seconds down, so that the fraction of a time before 1970 is not negative.
    private static (long Seconds, string Fraction) Split(long count, Unit unit)
    {
        var perSecond = unit switch { Unit.Milliseconds => 1_000, Unit.Microseconds => 1_000_000, _ => SecondNanoseconds };
        var (seconds, rest) = Math.DivRem(count, perSecond);
        if (rest == 0) return (seconds, "");
        var digits = (rest < 0 ? rest + perSecond : rest).ToString(CultureInfo.InvariantCulture).PadLeft((int)unit, '0');
        return (rest < 0 ? seconds - 1 : seconds, Fraction(digits));
    }

    private static DateTime Instant(long unixSeconds) =>
        unixSeconds >= DateTimeOffset.MinValue.ToUnixTimeSeconds() && unixSeconds <= DateTimeOffset.MaxValue.ToUnixTimeSeconds()
            ? DateTimeOffset.FromUnixTimeSeconds(unixSeconds).UtcDateTime
            : throw new ParquetCellException("the time is outside the years 1 to 9999");
}
