using System.Runtime.InteropServices;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Routing;

namespace Analytics.Actors.Engine.Sources;

/// <summary>
/// A run: the consecutive records of one source partition in an offset range. The records are split once for all shards, or left unparsed
/// if only one shard reads the partition. The run is complete, so an offset in its range without a record does not exist in the log. Its
/// bytes are valid until it is released.
/// </summary>
internal sealed class RoutedRun
{
    private readonly RoutedRecord routed = new();
    private readonly List<(RecordChunk Chunk, int Records)> chunks = [];
    private readonly List<(long Offset, Origin Origin)> outputs = [];
    private readonly List<LogRecord> records = [];

    // The row numbers grouped by shard, and the start of each shard's group.
    private int[] rows = [];
    private int[] starts = [];

    // The array that becomes the starts when the pooled run is indexed again.
    private int[] spareStarts = [];
    private int holders;

    /// <summary>The opening with which the partition was read.</summary>
    public SourceOpening Opening { get; private set; } = null!;

    public TopicPartition Partition => Opening.Partition;
    public long From { get; private set; }
    public long To { get; private set; }

    /// <summary>The configuration version with which all records of the run were split.</summary>
    public long Version { get; private set; }

    /// <summary>The digest of the last record before <see cref="To"/>; null if the run has no records.</summary>
    public RecordDigest? Last { get; private set; }

    /// <summary>The total size of the records' values.</summary>
    public long Bytes { get; private set; }

    /// <summary>An estimate of the memory that the fetched records occupy. It is never 0.</summary>
    public long Weight => Bytes + (records.Count * 100L) + 1;

    /// <summary><see cref="Weight"/> including the split events. Those of a list of small items are several times as large as their record.</summary>
    public long SplitWeight => Weight + Events.SizeBytes;

    /// <summary>The unparsed records. The only reader of a keyed partition splits them; other readers take <see cref="Events"/>.</summary>
    public ReadOnlySpan<LogRecord> Records => CollectionsMarshal.AsSpan(records);

    /// <summary>The number of offsets that followed the run in the log when it was read.</summary>
    public long Behind { get; private set; }

    /// <summary>
    /// The records that are outputs of a pipeline, with their origins. Every shard records these origins, even without an event.
    /// </summary>
    public IReadOnlyList<(long Offset, Origin Origin)> Outputs => outputs;

    public RoutedEvents Events => routed.Events;

    /// <summary>A cache for the source observer of each shard. Any holder may replace it with another immutable value.</summary>
    public object? Summary { get; set; }

    /// <summary>The batch manifests, each with the shard that owns the batches, ordered by offset.</summary>
    public IReadOnlyList<(int Shard, Manifest Manifest)> Manifests => routed.Manifests;

    /// <summary>Returns a shard's row numbers in <see cref="RoutedEvents.Records"/>, ordered by offset.</summary>
    public ReadOnlySpan<int> RowsOf(int shard) =>
        shard + 1 >= starts.Length ? [] : rows.AsSpan(starts[shard], starts[shard + 1] - starts[shard]);

    /// <summary>
    /// Sets the trace context of the rows of this node's shards. It changes the run, so call it before the run is shared.
    /// </summary>
    /// <param name="continueTrace">Returns the context for a record's offset, timestamp and own context, or null for no trace.</param>
    public void Trace(Func<ShardId, bool> isHere, Func<long, long, string?, string?> continueTrace)
    {
        foreach (ref var record in Opening.Reader is null ? [] : CollectionsMarshal.AsSpan(records))
        {
            var context = continueTrace(record.Offset, record.TimestampMs, record.TraceParent);
            if (context != record.TraceParent) record = record with { TraceParent = context };
        }

        var offset = -1L;
        string? shared = null;
        foreach (ref var row in Events.Records.Span)
        {
            if (!isHere(new ShardId(row.Shard))) continue;
            if (row.Offset != offset)
            {
                offset = row.Offset;
                shared = continueTrace(row.Offset, row.TimestampMs, row.TraceParent);
            }

            row.TraceParent = shared;
        }
    }

    /// <summary>Returns the digest of the record at an offset. Null if the run has no record there.</summary>
    public RecordDigest? DigestAt(long offset)
    {
        var all = CollectionsMarshal.AsSpan(records);
        if (all.IsEmpty) return null;
        // Gaps between the offsets can only move a record to a lower index.
        for (var index = (int)Math.Clamp(offset - all[0].Offset, -1, all.Length - 1); index >= 0; index--)
        {
            if (all[index].Offset == offset) return RecordDigest.Of(all[index].TimestampMs, all[index].ValueInLog.Span);
        }

        return null;
    }

    /// <summary>Adds a holder, which must call <see cref="Release"/> once. Holders on different threads change only its <see cref="Summary"/>.</summary>
    public void Retain() => Interlocked.Increment(ref holders);

    /// <summary>Removes a holder. The last one frees the run's buffers.</summary>
    public void Release()
    {
        var left = Interlocked.Decrement(ref holders);
        if (left < 0) throw new InvalidOperationException("A run was released more often than it was retained.");
        if (left > 0) return;
        foreach (var (chunk, count) in chunks) chunk.Release(count);
        chunks.Clear();
        outputs.Clear();
        records.Clear();
        routed.Clear();
        Summary = null;
        RunPool.Return(this);
    }

    /// <summary>Begins the run with its records, and takes over their buffers.</summary>
    internal void Begin(SourceOpening opening, long version, long from, ReadOnlySpan<LogRecord> fetched)
    {
        Opening = opening;
        Version = version;
        From = from;
        To = fetched.IsEmpty ? from : fetched[^1].Offset + 1;
        Bytes = 0;
        holders = 1;
        starts = [];
        records.AddRange(fetched);
        foreach (ref readonly var record in fetched)
        {
            Hold(record);
            Bytes += record.Value.Length;
        }
    }

    /// <summary>Splits the records into the events of all shards.</summary>
    internal void Split(RecordRouting rules)
    {
        foreach (ref readonly var record in CollectionsMarshal.AsSpan(records)) Route(rules, record);
        IndexRows(rules.ShardCount);
    }

    // Records that were fetched together usually share one chunk.
    private void Hold(in LogRecord record)
    {
        if (record.Chunk is not { } chunk) return;
        if (chunks.Count > 0 && chunks[^1] is var last && last.Chunk == chunk) chunks[^1] = (chunk, last.Records + 1);
        else chunks.Add((chunk, 1));
    }

    private void Route(RecordRouting rules, in LogRecord record)
    {
        var isOutput = Origin.TryParse(record.Origin, out var origin) && record.Partition.Topic != rules.ReplayTopic;
        if (isOutput && rules.IsApplied(record.Partition, origin)) return;
        rules.Route(record, Opening.Incarnation, routed);
        if (isOutput) outputs.Add((record.Offset, origin));
    }

    /// <summary>Completes the run. Afterwards only <see cref="Trace"/> changes it, before any shard receives it.</summary>
    /// <param name="to">The offset up to which the log holds no further record.</param>
    /// <param name="logEnd">The last known log end offset.</param>
    internal void End(long to, long logEnd)
    {
        Last = DigestAt(To - 1);
        To = Math.Max(To, to);
        Behind = Math.Max(0, logEnd - To);
    }

    private void IndexRows(int shards)
    {
        if (Events.Records.Count == 0) return;
        if (spareStarts.Length != shards + 1) spareStarts = new int[shards + 1];
        Array.Clear(starts = spareStarts);
        foreach (ref readonly var record in Events.Records.Span) starts[record.Shard + 1]++;
        for (var shard = 0; shard < shards; shard++) starts[shard + 1] += starts[shard];
        if (rows.Length < Events.Records.Count) rows = new int[Events.Records.Count];
        Span<int> next = shards <= 256 ? stackalloc int[shards] : new int[shards];
        starts.AsSpan(0, shards).CopyTo(next);
        for (var row = 0; row < Events.Records.Count; row++) rows[next[Events.Records[row].Shard]++] = row;
    }
}

/// <summary>A pool of runs. Reuse avoids growing their tables again.</summary>
internal static class RunPool
{
    private const int MaxSize = 64;
    private static readonly System.Collections.Concurrent.ConcurrentBag<RoutedRun> Free = [];

    public static RoutedRun Rent() => Free.TryTake(out var run) ? run : new RoutedRun();

    public static void Return(RoutedRun run)
    {
        if (Free.Count < MaxSize) Free.Add(run);
    }

    public static void Clear() => Free.Clear();
}
