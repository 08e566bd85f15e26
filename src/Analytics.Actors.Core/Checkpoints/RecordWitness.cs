namespace Analytics.Actors.Core.Checkpoints;

/// <summary>What is remembered of a record to know it again: another record at its offset means another log.</summary>
/// <param name="TimestampMs">Milliseconds since 1970 UTC; -1 where the record has none.</param>
/// <param name="Checksum">CRC-32C of its value.</param>
internal readonly record struct RecordWitness(long TimestampMs, uint Checksum)
{
    public static RecordWitness Of(long timestampMs, ReadOnlySpan<byte> value) => new(timestampMs, Analytics.Actors.Core.Records.Checksum.Of(value));
}
