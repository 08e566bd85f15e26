using Analytics.Actors.Core.Configuration;

namespace Analytics.Actors.Core.Pipeline;

/// <summary>The Kafka serializer that has written the keys of a topic.</summary>
internal enum KeyFormat { Unstated, Text, Short, Integer, Long, Bytes }

/// <summary>The encoding of the header values of a topic.</summary>
internal enum HeaderFormat { Text, Amqp }

/// <summary>Reads the keys <c>keyFormat</c> and <c>headerFormat</c>.</summary>
internal static class KeyFormats
{
    public static KeyFormat Read(ConfigurationObject section) => section.Find("keyFormat")?.Choice(
        ("StringSerializer", KeyFormat.Text), ("UUIDSerializer", KeyFormat.Text), ("ShortSerializer", KeyFormat.Short),
        ("IntegerSerializer", KeyFormat.Integer), ("LongSerializer", KeyFormat.Long), ("ByteArraySerializer", KeyFormat.Bytes)) ?? KeyFormat.Unstated;

    public static HeaderFormat ReadForHeaders(ConfigurationObject section) =>
        section.Find("headerFormat")?.Choice(("text", HeaderFormat.Text), ("amqp", HeaderFormat.Amqp)) ?? HeaderFormat.Text;

    /// <summary>Returns the name of the serializer that writes integers of this many bytes, or null.</summary>
    public static string? IntegerSerializerOf(int length) => length switch
    {
        sizeof(short) => "ShortSerializer",
        sizeof(int) => "IntegerSerializer",
        sizeof(long) => "LongSerializer",
        _ => null,
    };
}
