using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Stations;
using Analytics.Actors.Core.Windows;

namespace Analytics.Actors.Core.Shards;

/// <summary>
/// Prefetches into the CPU cache the stations that the keys of a run's next records identify. A keyed record usually belongs to the station of its
/// key. With many stations, reaching a station and its window follows a chain of pointers that all miss the cache. Following several chains in
/// parallel is several times faster than following them one by one.
/// </summary>
/// <remarks>Each step is a separate short loop, because a prefetch waits for its address translation, and the processor overlaps translations only
/// within its lookahead. A station is therefore identified by its hash alone until it is needed.</remarks>
internal sealed class StationPrefetcher(StationTable table)
{
    /// <summary>The number of records whose stations are prefetched together.</summary>
    public const int GroupSize = 32;

    /// <summary>The number of bytes of a station object that are prefetched.</summary>
    public const int StationBytes = 4 * 64;

    private readonly Expected[] expected = new Expected[GroupSize];

    /// <summary>Prefetches what the next group of records will probably need.</summary>
    /// <param name="topic">The topic whose windows they will probably change; null if unknown.</param>
    public void PrefetchGroup(ReadOnlySpan<LogRecord> records, int from, string? topic)
    {
        Clear();
        if (records[from].Key is null) return;
        var group = records.Slice(from, Math.Min(records.Length - from, GroupSize));
        // Another thread has written these bytes, so they are not in this processor's cache.
        foreach (ref readonly var record in group) Prefetch.Bytes(record.Key.GetValueOrDefault().Span);
        var coming = expected.AsSpan(0, group.Length);
        for (var index = 0; index < group.Length; index++)
        {
            Prefetch.Bytes(group[index].Value.Span);
            coming[index].Hash = StationTable.HashOf(group[index].Key.GetValueOrDefault().Span);
        }

        foreach (ref readonly var record in coming) table.PrefetchSlot(record.Hash);
        foreach (ref var record in coming)
        {
            if (table.Guess(record.Hash) is not { } station) continue;
            record.Station = station;
            Prefetch.Object(station, StationBytes);
        }

        foreach (ref readonly var record in coming) record.Station?.Windows.All.Prefetch();
        if (topic is null) return;
        foreach (ref var record in coming)
        {
            if (record.Station?.Windows.Find(topic) is not { } window) continue;
            record.Window = window;
            TopicWindow.Prefetch(window);
        }

        foreach (ref readonly var record in coming) record.Window?.PrefetchData();
    }

    /// <summary>Returns the prefetched station of the record's key if it is known to exist, or null if the caller must look it up.</summary>
    /// <param name="index">The record's index in the run. Its group must have been prefetched.</param>
    public Station? Find(in LogRecord record, int index) =>
        expected[index % GroupSize].Station is { } station && record.Key is { } key && station.HasId(key.Span) && station.Entry.IsCounted ? station : null;

    public void Clear() => Array.Clear(expected);

    private struct Expected
    {
        public int Hash;
        public Station? Station;
        public TopicWindow? Window;
    }
}
