using System.Collections;
using System.Diagnostics.CodeAnalysis;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Engine.Stations;

namespace Analytics.Actors.Engine.Shards;

/// <summary>A hash table of stations by id. It enumerates in insertion order as long as no station is removed.</summary>
/// <remarks>With a million stations, most accesses miss the CPU cache. A lookup reads only one table slot and the station, which stores its id
/// inline.</remarks>
internal sealed class StationTable : IReadOnlyDictionary<string, Station>
{
    // Open addressing with linear probing. The load factor is at most 5/8.
    private Slot[] slots = new Slot[8];
    private Station[] stations = new Station[5];

    public int Count { get; private set; }

    public IEnumerable<string> Keys => Values.Select(station => station.Id);

    public IEnumerable<Station> Values
    {
        get
        {
            for (var index = 0; index < Count; index++) yield return stations[index];
        }
    }

    public Station this[string key] => TryGetValue(key, out var station) ? station : throw new KeyNotFoundException($"Station \"{key}\" was not found.");

    private int Mask => slots.Length - 1;

    /// <summary>Returns the station with this UTF-8 id, or null if there is none.</summary>
    public Station? Find(ReadOnlySpan<byte> id)
    {
        var hash = Utf8Names.Comparer.GetHashCode(id);
        for (var at = hash & Mask; slots[at].Station is { } station; at = (at + 1) & Mask)
        {
            if (slots[at].Hash == hash && station.HasId(id)) return station;
        }

        return null;
    }

    public bool ContainsKey(string key) => TryGetValue(key, out _);

    public bool TryGetValue(string key, [MaybeNullWhen(false)] out Station value)
    {
        var hash = Utf8Names.Comparer.GetHashCode(key);
        for (var at = hash & Mask; (value = slots[at].Station) is not null; at = (at + 1) & Mask)
        {
            if (slots[at].Hash == hash && value.Id == key) return true;
        }

        return false;
    }

    /// <summary>Returns the station at a zero-based index. Removing a station moves the last station to its index.</summary>
    public Station At(int index) => stations[index];

    /// <summary>Adds a station. Its id must not be in the table.</summary>
    public void Add(Station station)
    {
        if (Count == stations.Length) Grow();
        station.Entry.TableIndex = Count;
        stations[Count++] = station;
        Put(new Slot(station, Utf8Names.Comparer.GetHashCode(station.Id)));
    }

    public void Remove(Station station)
    {
        var at = Utf8Names.Comparer.GetHashCode(station.Id) & Mask;
        while (slots[at].Station != station) at = (at + 1) & Mask;
        // Backward-shift deletion: later entries move into the gap, but never before their home slot.
        for (var next = (at + 1) & Mask; slots[next].Station is not null; next = (next + 1) & Mask)
        {
            if (((next - slots[next].Hash) & Mask) < ((next - at) & Mask)) continue;
            slots[at] = slots[next];
            at = next;
        }

        slots[at] = default;
        var last = stations[--Count];
        stations[last.Entry.TableIndex = station.Entry.TableIndex] = last;
        stations[Count] = null!;
    }

    public IEnumerator<KeyValuePair<string, Station>> GetEnumerator() => Values.Select(station => KeyValuePair.Create(station.Id, station)).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    private void Put(Slot slot)
    {
        var at = slot.Hash & Mask;
        while (slots[at].Station is not null) at = (at + 1) & Mask;
        slots[at] = slot;
    }

    private void Grow()
    {
        var old = slots;
        slots = new Slot[old.Length * 2];
        Array.Resize(ref stations, slots.Length / 8 * 5);
        foreach (var slot in old)
        {
            if (slot.Station is not null) Put(slot);
        }
    }

    private readonly record struct Slot(Station? Station, int Hash);
}
