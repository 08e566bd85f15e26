using System.Runtime.CompilerServices;

namespace Analytics.Actors.Core.Protocol;

/// <summary>
/// Holds routed station events on their way to the shards. The tables mirror the messages <see cref="RecordEvents"/> and <see cref="Protocol.RecordEvent"/>
/// of wire.proto as structs in reused memory. Rare data (rejections, replays, batches) uses the generated messages. <see cref="EventMessages"/>
/// converts between the two forms.
/// </summary>
/// <remarks>All bytes are slices of the buffer that was read, and are valid only as long as that buffer.</remarks>
internal sealed class RoutedEvents
{
    /// <summary>The station events that one source record holds for one shard.</summary>
    public struct Record
    {
        /// <summary>The destination shard. It is not set for a record that was read from an envelope.</summary>
        public int Shard;
        public string Topic;
        public int Incarnation;
        public int Partition;
        public long Offset;
        public long TimestampMs;
        public long PreviousOffset;
        public string Origin;
        public bool Global;
        public ReplayedFrom? Replay;
        public long Rules;
        public string? TraceParent;

        /// <summary>The shard that forwarded the record had read it before an operator set its position back.</summary>
        public bool IsReprocessed;

        /// <summary>A device has forwarded the events to its station.</summary>
        public bool IsFromDevice;

        /// <summary>The record updates windows and calls no module.</summary>
        public bool IsWarm;

        /// <summary>The record's station events, and the batches that it opened for all of its stations.</summary>
        public RowRange Events, Batches;
    }

    /// <summary>A station event: the items that one record holds for one station, or a rejected piece of the record.</summary>
    public struct Event
    {
        /// <summary>The station id in UTF-8.</summary>
        public ReadOnlyMemory<byte> Station;
        public int Index;
        public int Ordinal;
        public RejectedEvent? Rejected;

        /// <summary>True for a tombstone, which removes the station's data of the topic. A tombstone without a station removes nothing.</summary>
        public bool Removes;

        /// <summary>True if only the record's key identifies the station.</summary>
        public bool OfKey;

        /// <summary>The declaration or device window of each item. Null unless the source has derived readers.</summary>
        public string[]? ItemTopics;

        /// <summary>The event's items, their indexes unless they are consecutive from <see cref="Index"/>, and the event's own batches.</summary>
        public RowRange Items, ItemIndexes, Batches;
    }

    /// <summary>A range of consecutive rows in a table.</summary>
    public readonly record struct RowRange(int First, int Count)
    {
        public int End => First + Count;
    }

    public RowList<Record> Records { get; } = new();
    public RowList<Event> Events { get; } = new();
    public RowList<ReadOnlyMemory<byte>> Items { get; } = new();
    public RowList<int> ItemIndexes { get; } = new();
    public RowList<BatchReference> Batches { get; } = new();

    /// <summary>The current size of each table.</summary>
    public Sizes Size => new(Records.Count, Events.Count, Items.Count, ItemIndexes.Count, Batches.Count);

    public long SizeBytes => Records.SizeBytes + Events.SizeBytes + Items.SizeBytes + ItemIndexes.SizeBytes + Batches.SizeBytes;

    /// <summary>Removes the rows that were added after <see cref="Size"/> was read.</summary>
    public void Truncate(in Sizes size)
    {
        Records.Truncate(size.Records);
        Events.Truncate(size.Events);
        Items.Truncate(size.Items);
        ItemIndexes.Truncate(size.ItemIndexes);
        Batches.Truncate(size.Batches);
    }

    public readonly record struct Sizes(int Records, int Events, int Items, int ItemIndexes, int Batches);

    public void Clear()
    {
        Records.Clear();
        Events.Clear();
        Items.Clear();
        ItemIndexes.Clear();
        Batches.Clear();
    }
}

/// <summary>A list that reuses its memory and lets callers modify rows in place.</summary>
internal sealed class RowList<T>
{
    // Clear releases an array with more rows than this.
    private const int KeptMax = 16_384;

    private T[] rows = new T[4];

    public int Count { get; private set; }

    public long SizeBytes => (long)Count * Unsafe.SizeOf<T>();

    public Span<T> Span => rows.AsSpan(0, Count);

    public ref T this[int index] => ref rows.AsSpan(0, Count)[index];

    public Span<T> Of(RoutedEvents.RowRange range) => rows.AsSpan(0, Count).Slice(range.First, range.Count);

    public ReadOnlyMemory<T> MemoryOf(RoutedEvents.RowRange range) => rows.AsMemory(0, Count).Slice(range.First, range.Count);

    /// <summary>Adds an empty row and returns a reference to it.</summary>
    public ref T Add()
    {
        if (Count == rows.Length) Array.Resize(ref rows, 2 * Count);
        return ref rows[Count++];
    }

    public void Add(T row) => Add() = row;

    /// <summary>Returns the range of the rows that were added since the count was <paramref name="first"/>.</summary>
    public RoutedEvents.RowRange Since(int first) => new(first, Count - first);

    /// <summary>Keeps only the first rows.</summary>
    public void Truncate(int count)
    {
        Span[count..].Clear();
        Count = count;
    }

    public void Clear()
    {
        if (rows.Length > KeptMax) rows = new T[4];
        else rows.AsSpan(0, Count).Clear();
        Count = 0;
    }
}
