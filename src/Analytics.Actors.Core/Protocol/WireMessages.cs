using Google.Protobuf;

namespace Analytics.Actors.Core.Protocol;

/// <summary>Parses protobuf messages with the generated code. Malformed input never causes an exception.</summary>
internal static class WireMessages
{
    /// <summary>Parses a message. If the bytes are malformed, returns null and the reason.</summary>
    public static T? Read<T>(MessageParser<T> parser, ReadOnlySpan<byte> bytes, out string failure) where T : class, IMessage<T>
    {
        try
        {
            failure = "";
            return parser.ParseFrom(bytes);
        }
        // Google.Protobuf 3.25.1 adds a length to its position without an overflow check. A length near 2^31 makes it read beyond its buffer.
        catch (Exception exception) when (exception is InvalidProtocolBufferException or IndexOutOfRangeException or ArgumentOutOfRangeException)
        {
            failure = exception.Message;
            return null;
        }
    }
}
