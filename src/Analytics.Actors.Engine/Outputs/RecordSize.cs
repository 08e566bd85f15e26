using System.Text;
using Analytics.Actors.Core.Records;

namespace Analytics.Actors.Engine.Outputs;

/// <summary>
/// Computes the size that Kafka compares with its limits: that of an uncompressed record that is alone in its record batch. The producer counts less, so
/// the same size serves for maxRecordBytes and for a topic's max.message.bytes.
/// </summary>
internal static class RecordSize
{
    // The header of a record batch, and the longest form of a record's own fields.
    private const int FramingBytes = 61 + 36;

    // The two lengths that precede the name and the value of a header.
    private const int HeaderLengthBytes = 3;

    // The longest values: STORE.SHARD.PARTITION.SEQUENCE, two kinds of number, and a W3C trace context.
    private const int OriginBytes = 48, RevisionBytes = 10, PipelineVersionBytes = 19, TraceParentBytes = 55;

    // The fields of an upload around its results, with the longest module name.
    private const int UploadFieldBytes = 512;

    private static readonly int CommonBytes = FramingBytes + OfHeader(Header.Origin, OriginBytes) + OfHeader(Header.Revision, RevisionBytes)
        + OfHeader(Header.Complete, "false".Length) + OfHeader(Header.PipelineVersion, PipelineVersionBytes) + OfHeader(Header.Recomputed, "true".Length);

    /// <summary>Returns an upper bound for an output record with all headers that it can get.</summary>
    /// <param name="id">The batch id, or the id of a recomputed result.</param>
    /// <param name="version">The module's version.</param>
    /// <param name="isTraced">True if the record gets a trace context. Its length is known only when the record is sent.</param>
    public static int Of(int valueBytes, string key, string id, string? version, bool isTraced = false)
    {
        var traceBytes = isTraced ? OfHeader(Header.TraceParent, TraceParentBytes) + OfHeader(Header.TraceState, TraceText.StateLengthMax) : 0;
        return CommonBytes + valueBytes + Utf8Bytes(key) + OfHeader(Header.ResultId, Utf8Bytes(id)) + OfHeader(Header.Version, Utf8Bytes(version)) + traceBytes;
    }

    /// <summary>Returns an upper bound for an upload that has only this result.</summary>
    public static int OfResult(int resultBytes, string station, string id, string? version)
    {
        var valueBytes = UploadFieldBytes + resultBytes + Utf8Bytes(station) + Utf8Bytes(id) + Utf8Bytes(version);
        return Of(valueBytes, id, id, version);
    }

    /// <summary>Returns an upper bound for the internal message that carries a result to the shard of its batch.</summary>
    public static int OfOutcome(int resultBytes) => resultBytes + RecordLimits.EnvelopeBytes;

    /// <summary>Returns the bytes that one more header adds.</summary>
    public static int OfHeader(string name, int valueBytes) => HeaderLengthBytes + name.Length + valueBytes;

    /// <summary>Returns the bytes that the header of a row adds, or 0 for null.</summary>
    public static int OfRowHeader(string? value) => value is null ? 0 : OfHeader(Header.Row, Utf8Bytes(value));

    private static int Utf8Bytes(string? text) => text is null ? 0 : Encoding.UTF8.GetByteCount(text);
}
