using System.Buffers.Binary;
using Analytics.Actors.Core.Records;

namespace Analytics.Actors.Kafka.Schemas;

/// <summary>Reads the schema ids that serializers put into headers instead of in front of the bytes.</summary>
internal static class SchemaHeaders
{
    /// <summary>The rejection of a value whose header has only Apicurio's global id, which Confluent's API would take for another schema.</summary>
    public static readonly Rejection GlobalId = new("not-supported",
        "The schema id is in the header apicurio.value.globalId. The node reads Apicurio Registry through its Confluent-compatible API, which needs the "
        + "content id. Set apicurio.registry.use-id=contentId in the producer, and send the data again.");

    /// <summary>The rejection of a Protobuf value that names its message in a header, and therefore lacks the indexes of Confluent's format.</summary>
    public static readonly Rejection MessageType = new("not-supported",
        "The header apicurio.value.msgType names the Protobuf message, but the node reads only Confluent's wire format. Set "
        + "apicurio.registry.as-confluent=true and apicurio.registry.headers.enabled=false in the producer, and send the data again.");

    /// <summary>Returns the bytes with the id in front, so that a dead letter can be decoded later. Returns null if no header has an id.</summary>
    /// <param name="confluent">The id, followed by the message indexes of a Protobuf value.</param>
    /// <param name="apicurio">The content id, in four or eight bytes.</param>
    public static byte[]? Prefix(ReadOnlySpan<byte> bytes, ReadOnlySpan<byte> confluent, ReadOnlySpan<byte> apicurio)
    {
        // JSON needs no schema.
        if ((confluent.IsEmpty && apicurio.IsEmpty) || SchemaDecoder.LooksLikeJson(bytes)) return null;
        if (SchemaId.TryRead(confluent, out _, out _)) return [.. confluent, .. bytes];
        var fits = apicurio.Length == sizeof(int) || (apicurio.Length == sizeof(long) && BinaryPrimitives.ReadInt32BigEndian(apicurio) == 0);
        return fits ? [0, .. apicurio[^sizeof(int)..], .. bytes] : null;
    }
}
