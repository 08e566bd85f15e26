using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Engine.Brokers;

/// <summary>What identifies a record of a mirror, and its offset there.</summary>
/// <param name="Envelope">A checksum of the key and the headers.</param>
internal readonly record struct MirrorRecord(long Offset, RecordDigest Digest, uint Envelope)
{
    /// <summary>The record's time in Unix milliseconds, or 0 if it has none.</summary>
    public long TimeMs => Math.Max(0, RecordTimestamp.Read(Digest.TimestampMs));

    /// <param name="headers">A hash of the record's headers.</param>
    public static MirrorRecord Of(in LogRecord record, int headers) =>
        new(record.Offset, RecordDigest.Of(record.TimestampMs, record.Value.Span), Checksum.Of(record.Key.GetValueOrDefault().Span) ^ (uint)headers);
}

/// <summary>
/// Collects consecutive records of a mirrored partition without their repeats. A mirror that restarts copies everything again from an earlier record
/// on. Equal records that a new record interrupts were therefore already duplicates in the source, and are kept.
/// </summary>
internal sealed class MirrorRecords
{
    private readonly List<MirrorRecord> records = [];
    private readonly Dictionary<(RecordDigest, uint), int> indexes = [];

    // The records that repeat earlier ones so far, and the index of the record that the next one must equal.
    private readonly List<MirrorRecord> suspects = [];
    private int expected;

    /// <summary>The records in the order of the source.</summary>
    public IReadOnlyList<MirrorRecord> All => records;

    public long RepeatCount { get; private set; }

    /// <summary>The offset after the last repeat, or 0 if there is none.</summary>
    public long RepeatsUntil { get; private set; }

    /// <summary>True if the last records may be the beginning of a repetition.</summary>
    public bool IsRepeating => suspects.Count > 0;

    public void Add(MirrorRecord record)
    {
        var continuesRepetition = IsRepeating && IdentityOf(records[expected]) == IdentityOf(record);
        var original = continuesRepetition ? expected : OriginalOf(record);
        var isRestart = original < expected;
        if (!continuesRepetition && !isRestart) KeepSuspects();
        if (original is not { } index)
        {
            Keep(record);
            return;
        }

        suspects.Add(record);
        expected = index + 1;
        if (expected == records.Count) DropSuspects();
    }

    /// <summary>Ends the records. A mirror may have been stopped during a repetition.</summary>
    public void End() => DropSuspects();

    private static (RecordDigest, uint) IdentityOf(MirrorRecord record) => (record.Digest, record.Envelope);

    // Without a timestamp, equal records are too common to be taken for repeats.
    private int? OriginalOf(MirrorRecord record) => record.Digest.TimestampMs >= 0 && indexes.TryGetValue(IdentityOf(record), out var index) ? index : null;

    private void Keep(MirrorRecord record)
    {
        indexes.TryAdd(IdentityOf(record), records.Count);
        records.Add(record);
    }

    private void KeepSuspects()
    {
        suspects.ForEach(Keep);
        suspects.Clear();
    }

    private void DropSuspects()
    {
        if (!IsRepeating) return;
        RepeatCount += suspects.Count;
        RepeatsUntil = suspects[^1].Offset + 1;
        suspects.Clear();
    }
}
