using System.Runtime.InteropServices;
using System.Text;
using Analytics.Actors.Core.Records.Changes;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Records;

/// <summary>Why a record or a piece of it cannot be used. A dead letter carries this reason.</summary>
/// <param name="Code">A short, stable code for programs, such as not-json, wrong-envelope, no-id, invalid-id or wrong-type.</param>
/// <param name="Detail">A description for users of what was found and what was expected.</param>
internal readonly record struct Rejection(string Code, string Detail)
{
    public override string ToString() => Detail.Length == 0 ? Code : $"{Code}: {Detail}";
}

/// <summary>
/// A station event: the items that one record holds for one station. The items are stored in the owning <see cref="SplitRecord"/>.
/// </summary>
/// <param name="Station">The station id in UTF-8, usually a slice of the record. Empty for the single event of a global record.</param>
/// <param name="Index">The index in the record of the event's first item.</param>
/// <param name="Ordinal">The ordinal of the station in that item. 0 unless the item names several stations.</param>
/// <param name="FirstItem">The index of the first item in <see cref="SplitRecord.Items"/>.</param>
/// <param name="ItemCount">The number of items.</param>
/// <param name="IsScattered">True if the items' indexes in the record are not consecutive from <paramref name="Index"/>.</param>
internal readonly record struct SplitEvent(
    ReadOnlyMemory<byte> Station, int Index, int Ordinal, int FirstItem, int ItemCount, bool IsScattered)
{
    /// <summary>The station id as a string.</summary>
    public string StationText => Encoding.UTF8.GetString(Station.Span);
}

/// <summary>An item that cannot be used. The index is the item's position in the record, or 0 if the whole record is rejected.</summary>
/// <param name="Form">What the bytes represent.</param>
internal sealed record RejectedItem(int Index, Rejection Reason, ReadOnlyMemory<byte> Bytes, RejectedForm Form = RejectedForm.Item)
{
    /// <summary>The station id of the item, or empty if it is unknown.</summary>
    public ReadOnlyMemory<byte> Station { get; init; }
}

/// <summary>
/// The result of splitting a record: one station event per station, ordered by <see cref="SplitEvent.Index"/>, and the rejections in the
/// same order. Items and station ids are slices of the record. The instance is reused, so its content is valid only until the next split.
/// </summary>
internal sealed class SplitRecord
{
    // The maximum list capacity that is kept for reuse, so that one very large record does not hold memory permanently.
    private const int KeptMax = 16 * 1024;

    // For each item: its station event, and its index in the record.
    private readonly List<int> itemEvents = [];
    private readonly List<int> itemIndexes = [];
    private Dictionary<ReadOnlyMemory<byte>, int>? byStation;
    private bool isMixed;

    /// <summary>True if the record applies to every station. It then stays whole, as the only item of a single event.</summary>
    public bool IsGlobal { get; set; }

    /// <summary>True if the record is a deletion. Its events, if it has any, name stations and have no items.</summary>
    public bool IsRemoval { get; private set; }
    public List<SplitEvent> Events { get; } = [];

    /// <summary>The station that only the record key names, in a topic that is not keyed by station. Otherwise empty.</summary>
    public ReadOnlyMemory<byte> KeyStation { get; set; }

    /// <summary>The items of all events, each one JSON value. The items of an event are contiguous and sorted.</summary>
    public List<ReadOnlyMemory<byte>> Items { get; } = [];
    public List<RejectedItem> Rejected { get; } = [];

    /// <summary>The schemas of the records that were split before.</summary>
    public ConnectEnvelopes Connect => field ??= new ConnectEnvelopes();

    public ReadOnlySpan<ReadOnlyMemory<byte>> ItemsOf(in SplitEvent splitEvent) =>
        CollectionsMarshal.AsSpan(Items).Slice(splitEvent.FirstItem, splitEvent.ItemCount);

    /// <summary>Returns the index in the record of each item of the event, or an empty span if the indexes are consecutive.</summary>
    public ReadOnlySpan<int> ItemIndexesOf(in SplitEvent splitEvent) =>
        splitEvent.IsScattered ? CollectionsMarshal.AsSpan(itemIndexes).Slice(splitEvent.FirstItem, splitEvent.ItemCount) : [];

    /// <summary>Resets the instance for the next record.</summary>
    public void Clear(bool isGlobal = false)
    {
        IsGlobal = isGlobal;
        IsRemoval = false;
        KeyStation = default;
        isMixed = false;
        Clear(Events);
        Clear(Items);
        Clear(Rejected);
        Clear(itemEvents);
        Clear(itemIndexes);
        if (byStation is { Count: > KeptMax }) byStation = null;
        byStation?.Clear();
    }

    /// <summary>Turns the result into a removal: keeps the stations, whose data is to be deleted, and drops the items.</summary>
    internal void ConvertToRemoval()
    {
        IsRemoval = true;
        Rejected.Clear();
        Items.Clear();
        if (IsGlobal) Events.Clear();
        foreach (ref var splitEvent in CollectionsMarshal.AsSpan(Events))
            splitEvent = splitEvent with { FirstItem = 0, ItemCount = 0, IsScattered = false };
    }

    /// <summary>Adds an item to the event of its station. The first item of a station creates the event.</summary>
    /// <param name="index">The item's index in the record. It must be higher than all earlier indexes.</param>
    /// <param name="station">The station id in UTF-8. Empty for a global record.</param>
    public void Add(int index, ReadOnlyMemory<byte> station, ReadOnlyMemory<byte> item)
    {
        var at = Find(station);
        if (at < 0)
        {
            at = Events.Count;
            if (byStation is { Count: > 0 }) byStation.Add(station, at);
            Events.Add(new SplitEvent(station, index, 0, Items.Count, 1, false));
        }
        else
        {
            isMixed |= at != Events.Count - 1;
            ref var splitEvent = ref CollectionsMarshal.AsSpan(Events)[at];
            var isScattered = splitEvent.IsScattered || index != splitEvent.Index + splitEvent.ItemCount;
            splitEvent = splitEvent with { ItemCount = splitEvent.ItemCount + 1, IsScattered = isScattered };
        }

        Items.Add(item);
        itemEvents.Add(at);
        itemIndexes.Add(index);
    }

    /// <summary>Groups the items of each event. Call this method after adding the last item.</summary>
    /// <param name="order">Locates the time field by which the items of an event are sorted. Null keeps the order of the record.</param>
    internal void Finish(FieldLocator? order)
    {
        if (isMixed) GroupItems();
        if (order is null) return;
        foreach (ref var splitEvent in CollectionsMarshal.AsSpan(Events))
            if (splitEvent.ItemCount > 1) EnsureSorted(order, ref splitEvent);
    }

    private static void Clear<T>(List<T> list)
    {
        list.Clear();
        if (list.Capacity > KeptMax) list.Capacity = 0;
    }

    /// <summary>
    /// Finds the event of a station. Most records group their items by station, so the last event is checked before the dictionary.
    /// </summary>
    private int Find(ReadOnlyMemory<byte> station)
    {
        if (Events.Count == 0) return -1;
        if (station.Span.SequenceEqual(Events[^1].Station.Span)) return Events.Count - 1;
        byStation ??= new Dictionary<ReadOnlyMemory<byte>, int>(ByBytes.Instance);
        if (byStation.Count == 0)
        {
            for (var i = 0; i < Events.Count; i++) byStation.Add(Events[i].Station, i);
        }

        return byStation.TryGetValue(station, out var at) ? at : -1;
    }

    private void GroupItems()
    {
        var next = 0;
        foreach (ref var splitEvent in CollectionsMarshal.AsSpan(Events))
        {
            splitEvent = splitEvent with { FirstItem = next };
            next += splitEvent.ItemCount;
        }

        var places = new int[Items.Count];
        var taken = new int[Events.Count];
        for (var i = 0; i < places.Length; i++)
        {
            var at = itemEvents[i];
            places[Events[at].FirstItem + taken[at]++] = i;
        }

        Reorder(0, places);
    }

    /// <summary>
    /// Sorts the items by the order field, oldest first. Items without a readable time come first, and ties keep their order in the record.
    /// </summary>
    private void EnsureSorted(FieldLocator order, ref SplitEvent splitEvent)
    {
        var isInOrder = true;
        var newest = long.MinValue;
        foreach (var item in ItemsOf(splitEvent))
        {
            var timeMs = TimeOf(order, item.Span);
            isInOrder &= timeMs >= newest;
            newest = timeMs;
        }

        if (!isInOrder) Sort(order, ref splitEvent);
    }

    private void Sort(FieldLocator order, ref SplitEvent splitEvent)
    {
        var first = splitEvent.FirstItem;
        var count = splitEvent.ItemCount;
        Reorder(first, [.. Enumerable.Range(first, count).OrderBy(place => TimeOf(order, Items[place].Span))]);
        var isScattered = false;
        for (var i = 0; i < count; i++) isScattered |= itemIndexes[first + i] != splitEvent.Index + i;
        splitEvent = splitEvent with { IsScattered = isScattered };
    }

    /// <summary>Reorders the items from <paramref name="first"/> on according to the given indexes.</summary>
    private void Reorder(int first, int[] places)
    {
        var sortedItems = Array.ConvertAll(places, place => Items[place]);
        var sortedIndexes = Array.ConvertAll(places, place => itemIndexes[place]);
        sortedItems.CopyTo(CollectionsMarshal.AsSpan(Items)[first..]);
        sortedIndexes.CopyTo(CollectionsMarshal.AsSpan(itemIndexes)[first..]);
    }

    // Only the relative order within one record matters, so any time zone works for times without an offset.
    private static long TimeOf(FieldLocator order, ReadOnlySpan<byte> item) =>
        order.First(item) is { IsPresent: true } found && EventTime.TryRead(found.Of(item), LocalClock.Utc, out var timeMs)
            ? timeMs : long.MinValue;
}
