using System.Runtime.InteropServices;
using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Google.Protobuf;

namespace Analytics.Actors.Core.Sources;

/// <summary>
/// Reads the format of <see cref="RunCodec"/>. It also checks the order and the ranges on which a shard relies, so that a malformed run is rejected
/// here and cannot stop a shard. Tables grow only with the rows that were read, never with a number that the input claims.
/// </summary>
internal ref struct RunDecoder
{
    // Records repeat a few topic lists, windows and filter results. Shards never change these objects, so events can share the latest ones.
    private const int RecentMax = 8;

    // More than a node accepts. The limit bounds the index that a run builds.
    private const int ShardsMax = 65_536;

    private readonly RoutedRun run;
    private readonly RoutedEvents tables;
    private readonly List<string> names = [];
    private RunByteReader body, slices;
    private ReadOnlyMemory<byte> data;
    private ShardSet shards = null!;
    private int shardLimit, slicePosition;
    private long to;
    private RoutedEvents.RowRange previousBatches;
    private string? previousBatchId;
    private List<string>? topics;
    private List<string[]>? recentTopics;
    private List<BatchReference>? recentWindows;
    private RejectedPart? filtered;

    private RunDecoder(ReadOnlySpan<byte> bytes, RoutedRun run)
    {
        this.run = run;
        tables = run.Events;
        body = new RunByteReader(bytes);
    }

    public static RoutedRun Read(ReadOnlyMemory<byte> bytes, RecordChunk? chunk)
    {
        // A run that is dropped after an exception holds no chunk, so it needs no release.
        var run = RunPool.Rent();
        var decoder = new RunDecoder(bytes.Span, run);
        decoder.ReadRun(bytes, chunk);
        return run;
    }

    private void ReadRun(ReadOnlyMemory<byte> bytes, RecordChunk? chunk)
    {
        if (body.Count() is var format and not RunCodec.Format) throw body.Malformed($"it has format {format}, and this node reads format {RunCodec.Format}");
        var from = body.Count();
        to = from + body.Count(long.MaxValue - from);
        var (version, behind, size, records) = (body.Signed(), body.Signed(), body.Count(), (int)body.Count(int.MaxValue));
        RecordDigest? last = body.Count(1) == 0 ? null : new RecordDigest(body.Signed(), (uint)body.Count(uint.MaxValue));
        ReadShards();
        var rows = body.Length();
        var dataLength = body.Block().Length;
        data = bytes.Slice(body.Position - dataLength, dataLength);
        slices = new RunByteReader(body.Block());
        ReadRows(rows, from);
        ReadManifests(from);
        ReadOutputs(from);
        if (!body.IsAtEnd || !slices.IsAtEnd) throw body.Malformed("unused bytes follow");
        run.EndStreamed(new StreamedRunHeader(from, to, version, last, behind, size, records), shards, chunk);
    }

    private void ReadShards()
    {
        var bitmap = body.Block();
        if (bitmap.Length > ShardsMax / 8) throw body.Malformed($"it names more than {ShardsMax} shards");
        shardLimit = 8 * bitmap.Length;
        List<int> members = [];
        for (var shard = 0; shard < shardLimit; shard++)
            if ((bitmap[shard / 8] & (1 << (shard % 8))) != 0) members.Add(shard);
        shards = new ShardSet(members);
    }

    private int ReadShard()
    {
        var shard = (int)body.Count(shardLimit - 1);
        return shards.Contains(shard) ? shard : throw body.Malformed($"it holds data for shard {shard}, which it does not name");
    }

    private void ReadRows(int count, long from)
    {
        var row = new RoutedEvents.Record { Shard = -1, Offset = from, Origin = "" };
        for (var index = 0; index < count; index++)
        {
            var flags = (EncodedRow)body.Count((int)EncodedRow.All);
            var (shard, step) = (ReadShard(), body.Count(to - 1 - row.Offset));
            if (step == 0 && shard <= row.Shard) throw body.Malformed($"the rows of offset {row.Offset} are not ordered by shard");
            (row.Shard, row.Offset, row.TimestampMs) = (shard, row.Offset + step, unchecked(row.TimestampMs + body.Signed()));
            ReadProperties(ref row, flags);
            if ((flags & EncodedRow.SameEvents) == 0) row.Events = ReadEvents();
            else if (index == 0 || step > 0) throw body.Malformed($"offset {row.Offset} shares the events of another record");
            tables.Records.Add(row);
        }
    }

    private void ReadProperties(ref RoutedEvents.Record row, EncodedRow flags)
    {
        if ((flags & EncodedRow.NewSource) != 0)
            (row.Topic, row.Incarnation, row.Partition, row.Rules, row.PreviousOffset) = (ReadName(), body.Int32(), body.Int32(), body.Signed(), body.Signed());
        if (row.Topic is null) throw body.Malformed("the first row has no topic");
        if ((flags & EncodedRow.NewOrigin) != 0) row.Origin = body.RequiredText();
        if ((flags & EncodedRow.NewTrace) != 0) row.TraceParent = body.Text();
        row.Replay = (flags & EncodedRow.Replay) != 0 ? body.Message(ReplayedFrom.Parser) : null;
        if ((flags & EncodedRow.NewBatches) != 0) previousBatches = ReadBatches();
        row.Batches = (flags & (EncodedRow.NewBatches | EncodedRow.SameBatches)) != 0 ? previousBatches : default;
        (row.Global, row.IsWarm) = ((flags & EncodedRow.Global) != 0, (flags & EncodedRow.Warm) != 0);
        (row.IsReprocessed, row.IsFromDevice) = ((flags & EncodedRow.Reprocessed) != 0, (flags & EncodedRow.FromDevice) != 0);
    }

    private RoutedEvents.RowRange ReadEvents()
    {
        var first = tables.Events.Count;
        for (var count = body.Length(); count > 0; count--) ReadEvent(ref tables.Events.Add());
        return tables.Events.Since(first);
    }

    private void ReadEvent(ref RoutedEvents.Event read)
    {
        var flags = (EncodedEvent)body.Count((int)EncodedEvent.All);
        (read.Removes, read.OfKey) = ((flags & EncodedEvent.Removes) != 0, (flags & EncodedEvent.OfKey) != 0);
        if ((flags & EncodedEvent.Position) != 0) (read.Index, read.Ordinal) = (body.Int32(), body.Int32());
        var (items, firstItem, firstIndex) = ((int)body.Count(int.MaxValue), tables.Items.Count, tables.ItemIndexes.Count);
        for (var item = 0; item < items; item++) tables.Items.Add(ReadSlice());
        read.Station = ReadSlice();
        for (var item = 0; item < items && (flags & EncodedEvent.Indexes) != 0; item++) tables.ItemIndexes.Add(body.Int32());
        (read.Items, read.ItemIndexes) = (tables.Items.Since(firstItem), tables.ItemIndexes.Since(firstIndex));
        if ((flags & EncodedEvent.Batches) != 0) read.Batches = ReadBatches();
        if ((flags & EncodedEvent.Rejected) != 0) read.Rejected = ReadRejected();
        if ((flags & EncodedEvent.Topics) != 0) read.ItemTopics = ReadTopics(read.Rejected is null ? items : 1);
        else if (read.Rejected?.Form == (int)RejectedForm.Filtered) throw body.Malformed("a filtered record names no declaration");
    }

    private ReadOnlyMemory<byte> ReadSlice()
    {
        var length = (int)slices.Count(data.Length);
        if (length == 0) return default;
        var position = (long)slicePosition + slices.Int32();
        if (position < 0 || position > data.Length - length) throw slices.Malformed($"a slice of {length} bytes at {position} lies outside the data");
        return data.Slice(slicePosition = (int)position, length);
    }

    private RejectedPart ReadRejected()
    {
        var (code, detail, bytes) = (ReadName(), ReadName(), ReadSlice());
        var (length, checksum, form) = (body.Count(), (uint)body.Count(uint.MaxValue), (RejectedForm)body.Count(byte.MaxValue));
        if (!Enum.IsDefined(form)) throw body.Malformed($"a rejection has the unknown form {(int)form}");
        var isFiltered = form == RejectedForm.Filtered && bytes.IsEmpty;
        if (isFiltered && filtered is { } known && (known.Code, known.Detail, known.Length, known.Checksum) == (code, detail, length, checksum)) return known;
        var rejected = new RejectedPart
        {
            Code = code, Detail = detail, Bytes = UnsafeByteOperations.UnsafeWrap(bytes), Length = length, Checksum = checksum, Form = (int)form,
        };
        return isFiltered ? filtered = rejected : rejected;
    }

    private string[] ReadTopics(int count)
    {
        if (count == 0) throw body.Malformed("an event names declarations but has no items");
        (topics ??= []).Clear();
        for (var item = 0; item < count; item++) topics.Add(ReadName());
        foreach (var known in recentTopics ??= [])
            if (CollectionsMarshal.AsSpan(topics).SequenceEqual(known)) return known;
        return Remember(recentTopics, [.. topics]);
    }

    private RoutedEvents.RowRange ReadBatches()
    {
        var first = tables.Batches.Count;
        for (var count = body.Length(); count > 0; count--) tables.Batches.Add(ReadBatch());
        return tables.Batches.Since(first);
    }

    private BatchReference ReadBatch()
    {
        var flags = (EncodedBatch)body.Count((int)EncodedBatch.All);
        var (module, isHome) = (ReadName(), (flags & EncodedBatch.Home) != 0);
        if ((flags & EncodedBatch.Window) == 0)
        {
            if ((flags & EncodedBatch.SameId) == 0) previousBatchId = body.RequiredText();
            return new BatchReference { Module = module, BatchId = previousBatchId ?? throw body.Malformed("the first batch has no id"), Home = isHome };
        }

        var (id, startMs) = (ReadName(), body.Signed());
        foreach (var known in recentWindows ??= [])
            if ((known.WindowStartMs, known.Home, known.Module, known.BatchId) == (startMs, isHome, module, id)) return known;
        return Remember(recentWindows, new BatchReference { Module = module, BatchId = id, WindowStartMs = startMs, Home = isHome });
    }

    private static T Remember<T>(List<T> recent, T value)
    {
        if (recent.Count == RecentMax) recent.RemoveAt(0);
        recent.Add(value);
        return value;
    }

    private void ReadManifests(long from)
    {
        var least = from;
        for (var count = body.Length(); count > 0; count--)
        {
            var (shard, manifest) = (ReadShard(), body.Message(Manifest.Parser));
            if (manifest.Offset < least || manifest.Offset >= to) throw body.Malformed($"the manifest of offset {manifest.Offset} is out of order or range");
            least = manifest.Offset;
            run.AddStreamed(shard, manifest);
        }
    }

    private void ReadOutputs(long from)
    {
        var next = from;
        for (var count = body.Length(); count > 0; count--)
        {
            var offset = next + body.Count(to - 1 - next);
            next = offset + 1;
            run.AddStreamed(offset, new Origin(ReadName(), new ShardId((int)body.Count(int.MaxValue)), (int)body.Count(int.MaxValue), body.Count()));
        }
    }

    private string ReadName()
    {
        var number = (int)body.Count(names.Count);
        if (number == names.Count) names.Add(body.RequiredText());
        return names[number];
    }
}
