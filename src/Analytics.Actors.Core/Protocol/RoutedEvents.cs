namespace Analytics.Actors.Core.Protocol;

/// <summary>
/// Holds routed station events on their way to the shards. The tables mirror the messages <see cref="RecordParts"/> and <see cref="Protocol.Part"/>
/// of wire.proto as structs in reused memory. Rare data (rejections, replays, batches) uses the generated messages. <see cref="EventMessages"/>
/// converts between the two forms.
/// </summary>
/// <remarks>All bytes are slices of the buffer that was read, and are valid only as long as that buffer.</remarks>
internal sealed class RoutedEvents
{
    /// <summary>The station events that one source record holds for one shard.</summary>
    public struct Record
    {
        /// <summary>The shard that it is for; of what was read from an envelope it is not set.</summary>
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
        /// <summary>UTF-8.</summary>
        public ReadOnlyMemory<byte> Station;
        public int Index;
        public int Ordinal;
        public RejectedPart? Rejected;

        /// <summary>What the station has of the topic goes; without a station it is about nobody.</summary>
        public bool Removes;

        /// <summary>The record's key alone names the station.</summary>
        public bool OfKey;

        /// <summary>The declaration or device window of each item. Null unless the source has derived readers.</summary>
        public string[]? ItemTopics;

        /// <summary>Its items, their indexes where they do not count on from <see cref="Index"/>, and its own batches.</summary>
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

    /// <summary>Removes the rows that were added after <see cref="Size"/> was read.</summary>
    public void Truncate(in Sizes size)
    {
        Records.Truncate(size.Records);
        Events.Truncate(size.Parts);
        Items.Truncate(size.Items);
        ItemIndexes.Truncate(size.ItemIndexes);
        Batches.Truncate(size.Batches);
    }

    public readonly record struct Sizes(int Records, int Parts, int Items, int ItemIndexes, int Batches);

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
    // More than this is not kept for the next time.
    private const int KeptMax = 16_384;

    private T[] rows = new T[4];

    public int Count { get; private set; }

    public Span<T> Span => rows.AsSpan(0, Count);

    public ref T this[int index] => ref rows.AsSpan(0, Count)[index];

    public Span<T> Of(RoutedEvents.RowRange run) => rows.AsSpan(0, Count).Slice(run.First, run.Count);

    public ReadOnlyMemory<T> MemoryOf(RoutedEvents.RowRange run) => rows.AsMemory(0, Count).Slice(run.First, run.Count);

    /// <summary>Adds a row with nothing in it.</summary>
    public ref T Add()
    {
        if (Count == rows.Length) Array.Resize(ref rows, 2 * Count);
        return ref rows[Count++];
    }

    public void Add(T row) => Add() = row;

    /// <summary>The rows added since there were so many.</summary>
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
