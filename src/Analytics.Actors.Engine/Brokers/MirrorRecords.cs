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
    // Bounds the work per record, if the source has the same record very often.
    private const int CopiesMax = 16;

    private readonly List<MirrorRecord> records = [];
    private readonly Dictionary<(RecordDigest, uint), int> indexes = [];

    // The indexes of the first and the latest copies of a record that the source had more than once, by the index of the first.
    private readonly Dictionary<int, List<int>> copies = [];

    // The records that repeat earlier ones so far.
    private readonly List<MirrorRecord> suspects = [];

    // The indexes of the records that the last suspect may repeat, in ascending order. A repetition can start at any copy of its first record.
    private List<int> originals = [];

    /// <summary>The records in the order of the source.</summary>
    public IReadOnlyList<MirrorRecord> All => records;

    public long RepeatCount { get; private set; }

    /// <summary>The number of kept records that have a timestamp and equal an earlier one. A repeat that was not recognized is among them.</summary>
    public long DuplicateCount { get; private set; }

    /// <summary>The offset after the last repeat, or 0 if there is none.</summary>
    public long RepeatsUntil { get; private set; }

    /// <summary>True if the last records may be the beginning of a repetition.</summary>
    public bool IsRepeating => suspects.Count > 0;

    public void Add(MirrorRecord record)
    {
        if (OriginalOf(record) is not { } first)
        {
            KeepSuspects();
            Keep(record);
            return;
        }

        originals = IsRepeating ? NextOriginals(record, first) : [];
        if (originals.Count == 0)
        {
            KeepSuspects();
            originals = CopiesOf(first);
        }

        suspects.Add(record);
        if (originals[^1] == records.Count - 1) DropSuspects();
    }

    /// <summary>Ends the records. A mirror may have been stopped during a repetition.</summary>
    public void End() => DropSuspects();

    private static (RecordDigest, uint) IdentityOf(MirrorRecord record) => (record.Digest, record.Envelope);

    // Without a timestamp, equal records are too common to be taken for repeats.
    private int? OriginalOf(MirrorRecord record) => record.Digest.TimestampMs >= 0 && indexes.TryGetValue(IdentityOf(record), out var index) ? index : null;

    // During a repetition, a mirror either continues or restarts at a record that it has already passed.
    private List<int> NextOriginals(MirrorRecord record, int first)
    {
        var continued = originals.Select(index => index + 1).Where(next => IdentityOf(records[next]) == IdentityOf(record)).ToList();
        return continued.Count > 0 ? continued : CopiesOf(first).FindAll(index => index <= originals[^1]);
    }

    private List<int> CopiesOf(int first) => copies.GetValueOrDefault(first) ?? [first];

    private void Keep(MirrorRecord record)
    {
        if (OriginalOf(record) is { } first) copies[first] = [first, .. CopiesOf(first).Skip(1).TakeLast(CopiesMax - 2), records.Count];
        indexes.TryAdd(IdentityOf(record), records.Count);
        records.Add(record);
    }

    private void KeepSuspects()
    {
        DuplicateCount += suspects.Count;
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
