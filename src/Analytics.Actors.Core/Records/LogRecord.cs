namespace Analytics.Actors.Core.Records;

/// <summary>One record of a Kafka partition.</summary>
/// <param name="Key">Null if the record has no key.</param>
/// <param name="Origin">The header <c>aa-origin</c> if this system wrote the record; otherwise null.</param>
/// <param name="Chunk">The pooled buffer that owns the bytes. The bytes are valid until the record is released, so copy any that you keep. Null if
/// the bytes are not pooled.</param>
/// <param name="HasValue">False for a tombstone, which removes the data of its key.</param>
/// <param name="TraceParent">The header <c>traceparent</c>, or a trace context derived from it. Null if the header is absent or tracing is
/// off.</param>
internal readonly record struct LogRecord(
    TopicPartition Partition, long Offset, long TimestampMs, ReadOnlyMemory<byte> Value, ReadOnlyMemory<byte>? Key = null,
    string? Origin = null, RecordChunk? Chunk = null, bool HasValue = true, string? TraceParent = null)
{
    /// <summary>Set if the host has replaced the value, or has failed to decode it.</summary>
    public EncodedValue? Encoded { get; init; }

    /// <summary>The record's headers. Null if it has none, or if no transform of its topic reads headers.</summary>
    public IReadOnlyList<KeyValuePair<string, byte[]?>>? Headers { get; init; }

    /// <summary>The record is history, by its header <c>aa-warm</c> or by its offset. It updates windows and calls no module.</summary>
    public bool IsWarm { get; init; }

    /// <summary>The record has the header <c>aa-recomputed</c>.</summary>
    public bool IsRecomputed { get; init; }

    /// <summary>The id of the record's batches, if a switch of brokers has made its offset unfit for that. Otherwise null.</summary>
    public string? BatchId { get; init; }

    /// <summary>The bytes that the log holds. They identify the record after a restart.</summary>
    public ReadOnlyMemory<byte> ValueInLog => Encoded?.InLog ?? Value;
}

/// <summary>A record value in the wire format of a schema registry.</summary>
/// <param name="InLog">The value as stored in Kafka.</param>
/// <param name="Failure">Why the value cannot be decoded. Null if it was decoded, or if decoding has not been attempted.</param>
internal sealed record EncodedValue(ReadOnlyMemory<byte> InLog, Rejection? Failure = null);
