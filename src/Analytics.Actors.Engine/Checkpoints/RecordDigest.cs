namespace Analytics.Actors.Engine.Checkpoints;

/// <summary>The timestamp and checksum of a record. A different record at the same offset shows that the log was replaced.</summary>
/// <param name="TimestampMs">Unix milliseconds; -1 if the record has no timestamp.</param>
/// <param name="Checksum">CRC-32C of the record's value.</param>
internal readonly record struct RecordDigest(long TimestampMs, uint Checksum)
{
    public static RecordDigest Of(long timestampMs, ReadOnlySpan<byte> value) => new(timestampMs, Analytics.Actors.Core.Records.Binary.Checksum.Of(value));
}
