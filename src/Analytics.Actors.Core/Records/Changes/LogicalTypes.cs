using System.Globalization;
using System.Numerics;

namespace Analytics.Actors.Core.Records.Changes;

/// <summary>What a count of time units means.</summary>
internal enum TimeMeaning { Date, TimeOfDay, LocalTime, Instant }

/// <summary>A logical type that holds a time as an integer.</summary>
internal sealed record TimeType(TimeMeaning Meaning, long NanosecondsPerUnit)
{
    public const long Nanosecond = 1, Microsecond = 1_000, Millisecond = 1_000_000, Day = 86_400_000 * Millisecond;

    /// <summary>Returns ISO 8601 text. Returns null outside the years 1 to 9999, which is how PostgreSQL's <c>infinity</c> arrives.</summary>
    public string? Format(long count)
    {
        var ticks = (Int128)count * NanosecondsPerUnit / TimeSpan.NanosecondsPerTick;
        var sinceYearOne = DateTime.UnixEpoch.Ticks + ticks;
        if (sinceYearOne < 0 || sinceYearOne > DateTime.MaxValue.Ticks) return null;
        var time = new DateTime((long)sinceYearOne);
        return Meaning switch
        {
            TimeMeaning.Date => time.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture),
            TimeMeaning.LocalTime => time.ToString("yyyy-MM-ddTHH:mm:ss.FFFFFFF", CultureInfo.InvariantCulture),
            TimeMeaning.Instant => time.ToString("yyyy-MM-ddTHH:mm:ss.FFFFFFF'Z'", CultureInfo.InvariantCulture),
            _ => FormatTimeOfDay((long)ticks),
        };
    }

    // PostgreSQL allows 24:00, and the TIME of MySQL can be negative or longer than a day.
    private static string FormatTimeOfDay(long ticks)
    {
        var (hours, rest) = Math.DivRem(Math.Abs(ticks), TimeSpan.TicksPerHour);
        return string.Create(CultureInfo.InvariantCulture, $"{(ticks < 0 ? "-" : "")}{hours:00}:{new DateTime(rest):mm:ss.FFFFFFF}");
    }
}

/// <summary>The logical types of Kafka Connect and Debezium, which have the same names in JSON and in Avro.</summary>
internal static class LogicalTypes
{
    public const string Decimal = "org.apache.kafka.connect.data.Decimal", VariableScaleDecimal = "io.debezium.data.VariableScaleDecimal";
    public const string Timestamp = "org.apache.kafka.connect.data.Timestamp", Bits = "io.debezium.data.Bits";

    // Formatting a decimal takes quadratic time. Databases have at most a few dozen digits.
    public const int DecimalDigitsMax = 1_000, DecimalBytesMax = 512;

    public const string DecimalAdvice =
        "Without a schema, Debezium sends a DECIMAL as base64. Set decimal.handling.mode=string in the connector, or enable the converter's schemas.";

    public const string TimeAdvice = "Without a schema, Debezium sends a DATE as a count of days, and a local DATETIME as if it were UTC. "
        + "Set time.precision.mode=isostring in the connector, or enable the converter's schemas.";

    /// <summary>Adds the connector's setting to the rejection of a value that may be a logical type without its schema.</summary>
    public static Rejection Advise(Rejection reason) => reason.Code switch
    {
        "wrong-type" => reason with { Detail = $"{reason.Detail} {DecimalAdvice}" },
        "bad-time" or "time-ahead" => reason with { Detail = $"{reason.Detail} {TimeAdvice}" },
        _ => reason,
    };

    /// <summary>Returns the time type with this name, or null.</summary>
    /// <param name="isInChangeEvent">Debezium uses the timestamp of Kafka Connect only for columns without a time zone.</param>
    public static TimeType? TimeOf(string? name, bool isInChangeEvent) => name switch
    {
        "org.apache.kafka.connect.data.Date" or "io.debezium.time.Date" => new(TimeMeaning.Date, TimeType.Day),
        "org.apache.kafka.connect.data.Time" or "io.debezium.time.Time" => new(TimeMeaning.TimeOfDay, TimeType.Millisecond),
        "io.debezium.time.MicroTime" => new(TimeMeaning.TimeOfDay, TimeType.Microsecond),
        "io.debezium.time.NanoTime" => new(TimeMeaning.TimeOfDay, TimeType.Nanosecond),
        Timestamp => new(isInChangeEvent ? TimeMeaning.LocalTime : TimeMeaning.Instant, TimeType.Millisecond),
        "io.debezium.time.Timestamp" => new(TimeMeaning.LocalTime, TimeType.Millisecond),
        "io.debezium.time.MicroTimestamp" => new(TimeMeaning.LocalTime, TimeType.Microsecond),
        "io.debezium.time.NanoTimestamp" => new(TimeMeaning.LocalTime, TimeType.Nanosecond),
        _ => null,
    };

    /// <summary>Returns a decimal as a JSON number with its exact digits, or null if it exceeds the limits.</summary>
    /// <param name="unscaled">The unscaled integer in big-endian two's complement.</param>
    public static string? FormatDecimal(ReadOnlySpan<byte> unscaled, long scale)
    {
        if (unscaled.Length > DecimalBytesMax || scale is < -DecimalDigitsMax or > DecimalDigitsMax) return null;
        var number = new BigInteger(unscaled, isBigEndian: true);
        if (scale <= 0) return (number * BigInteger.Pow(10, (int)-scale)).ToString(CultureInfo.InvariantCulture);
        var places = (int)scale;
        var digits = BigInteger.Abs(number).ToString(CultureInfo.InvariantCulture).PadLeft(places + 1, '0');
        return $"{(number.Sign < 0 ? "-" : "")}{digits[..^places]}.{digits[^places..]}";
    }

    /// <summary>Returns a bit string as a JSON number, or null if it has more than 64 bits.</summary>
    public static string? FormatBits(ReadOnlySpan<byte> littleEndian) =>
        littleEndian.Length > sizeof(long) ? null : new BigInteger(littleEndian, isUnsigned: true).ToString(CultureInfo.InvariantCulture);
}
