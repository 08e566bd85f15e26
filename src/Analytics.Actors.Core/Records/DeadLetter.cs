using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Core.Records;

/// <summary>
/// What the bytes of a rejection represent. The numeric values are persisted and sent between nodes, and must not change.
/// </summary>
internal enum RejectedForm
{
    /// <summary>Data that did not come from a source topic: an envelope, a result, an upload, or no bytes at all.</summary>
    Internal = 0,

    /// <summary>A whole source record.</summary>
    Record = 1,

    /// <summary>One item of a source record.</summary>
    Item = 2,

    /// <summary>One element of a list inside an item, or a <see cref="RejectedItems"/> list of them. The rest of the item was applied.</summary>
    Element = 3,

    /// <summary>A record that a transform or the device protocol does not need. It is counted, and does not become a dead letter.</summary>
    Filtered = 4,

    /// <summary>Several items of a source record, as a <see cref="RejectedItems"/> list.</summary>
    Items = 5,
}

/// <summary>
/// Data that could not be decoded, routed or applied, with its source and the reason. A dead letter is written as one JSON record to
/// <c>&lt;group&gt;.dead-letters</c> and as one row in the store. It retains at most 64 KB of the bytes, along with the length and checksum
/// of all of them. The dead letter of a batch handler retains all its bytes, because no producer can send the results again.
/// </summary>
/// <param name="Index">The index of the item in its record, or 0 for a whole record.</param>
/// <param name="Station">The station id. Empty if unknown.</param>
/// <param name="TimeMs">When the dead letter was created, in Unix milliseconds.</param>
internal sealed record DeadLetter(
    SourcePartition Source, long Offset, int Index, string Station, Rejection Reason,
    ReadOnlyMemory<byte> Bytes, long Length, uint Checksum, long TimeMs)
{
    /// <summary>The maximum number of bytes of the rejected value that a dead letter retains.</summary>
    public const int KeptBytesMax = 64 * 1024;

    /// <summary>
    /// The reason of a batch handler call that failed. The bytes are the upload that the module would send without a handler.
    /// </summary>
    public const string HandlerFailed = "handler-failed";

    /// <summary>The reason of a payload that the brokers rejected for its size, and that cannot be divided. The bytes also hold its headers.</summary>
    public const string PayloadRefused = "payload-refused";

    public const string UploadTooLarge = "upload-too-large";

    /// <summary>The node cannot apply a delete.</summary>
    public const string DeleteFailed = "delete-failed";

    /// <summary>A result does not fit the declared columns of its module.</summary>
    public const string BadRow = "bad-row";

    /// <summary>The reason of a module call that has failed after its retries.</summary>
    public const string CallFailed = "call-failed";

    /// <summary>The reason of a module call that did not run, because a call of one of its dependencies has failed.</summary>
    public const string CallSkipped = "call-skipped";

    /// <summary>The reason of the dead letter that counts the calls whose inputs have exceeded their module's budget.</summary>
    public const string CallsDropped = "calls-dropped";

    // The detail may quote a module's exception message, which can have any length.
    private const int DetailMax = 4_000;

    /// <summary>Null until a shard assigns the id.</summary>
    public DeadLetterId? Id { get; init; }

    public RejectedForm Form { get; init; }

    /// <summary>Set for the dead letter of a module call, whose bytes are a whole <c>KeptCallState</c>. Earlier releases stored no such details.</summary>
    public CallDetails? Call { get; init; }

    /// <summary>The timestamp of the source record in Unix milliseconds, or 0 if it has none.</summary>
    public long RecordTimestampMs { get; init; }

    /// <summary>The original dead letter, if this one comes from a replay that failed again.</summary>
    public DeadLetterId? ReplayOf { get; init; }

    /// <summary>
    /// The trace context of the source record, or null. It goes into the header of the dead letter's Kafka record, and is not stored.
    /// </summary>
    public string? TraceParent { get; init; }

    /// <summary>True if only the first bytes of the value were retained.</summary>
    public bool IsTruncated => Bytes.Length < Length;

    /// <summary>Creates a dead letter from the complete bytes of a value.</summary>
    public static DeadLetter Of(
        SourcePartition source, long offset, int index, string station, Rejection reason, ReadOnlyMemory<byte> bytes, long nowMs) =>
        new(source, offset, index, station, reason, bytes, bytes.Length, Records.Binary.Checksum.Of(bytes.Span), nowMs);

    /// <summary>Returns the words that begin the detail of a module's lost result. The dead letter has no other field for the module.</summary>
    public static string ResultOf(string module) => $"The result of module {module} ";

    /// <summary>
    /// Returns a copy that any store accepts: it has the id, truncated bytes, and a truncated detail that is valid Unicode.
    /// </summary>
    public DeadLetter ForStorage(DeadLetterId id) => this with
    {
        Id = id,
        Reason = Reason with { Detail = StorableDetail(Reason.Detail) },
        // The bytes of a record may be a slice of a pooled buffer that is about to be reused.
        Bytes = Call is not null ? Bytes
            : Bytes[..(Reason.Code is HandlerFailed or PayloadRefused ? Bytes.Length : Math.Min(Bytes.Length, KeptBytesMax))].ToArray(),
    };

    /// <summary>Truncates a detail. An unpaired surrogate has no UTF-8 encoding, so it becomes U+FFFD.</summary>
    public static string StorableDetail(string detail) => Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(detail[..Math.Min(detail.Length, DetailMax)]));

    /// <summary>
    /// Serializes the dead letter as JSON with the fields topic, partition, incarnation, offset, index, station, reason, detail, length,
    /// crc32c, bytes (base64), timestamp (Unix milliseconds), id and replay_of.
    /// </summary>
    public byte[] ToJson()
    {
        using var buffer = new PooledBuffer();
        using (var writer = new Utf8JsonWriter(buffer))
        {
            writer.WriteStartObject();
            writer.WriteString("topic", Source.Topic);
            writer.WriteNumber("partition", Source.Partition);
            writer.WriteNumber("incarnation", Source.Incarnation);
            writer.WriteNumber("offset", Offset);
            writer.WriteNumber("index", Index);
            if (Station.Length > 0) writer.WriteString("station", Station);
            writer.WriteString("reason", Reason.Code);
            writer.WriteString("detail", Reason.Detail);
            writer.WriteNumber("length", Length);
            writer.WriteNumber("crc32c", Checksum);
            writer.WriteBase64String("bytes", Bytes.Span);
            writer.WriteNumber("timestamp", TimeMs);
            if (Id is { } id) writer.WriteString("id", id.ToString());
            if (ReplayOf is { } replayed) writer.WriteString("replay_of", replayed.ToString());
            writer.WriteEndObject();
        }

        return buffer.ToArray();
    }
}
