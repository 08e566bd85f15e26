using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Windows.Shaping;
using Analytics.Actors.Core.Windows.Validation;
using Analytics.Actors.Core.Windows.Values;

namespace Analytics.Actors.Core.Windows.Items;

/// <summary>
/// A window that keeps copies of the newest items in arrival order. The items are parsed only when the window is shaped, so an item that is
/// evicted before then costs one copy. In mode <c>replace</c>, a station event replaces all earlier items. Items with an event time are
/// ordered by that time, and never evict a newer item. In mode <c>merge</c>, an item stays until newer items supersede all of its values.
/// </summary>
internal sealed class AppendWindow : EntryWindow
{
    // The limit in mode merge, where each entry holds a value for some key that no other entry has.
    private const int MergedEntriesMax = 1_024;
    private const int SmallResultBytes = 128;

    private static readonly Rejection TooManyMerged = new("window-full", FormattableString.Invariant(
        $"The station's window holds {MergedEntriesMax:N0} newer items with other keys. Send several keys in one item."));

    // Most windows hold one entry and need no array. Larger windows use an array that grows as they fill.
    private Entry single;
    private Entry[]? several;

    // A full window drops an entry by advancing its first slot, and moves the others only when it reaches the end of the array.
    private int first, count;

    public AppendWindow(WindowContext context) : base(context)
    {
    }

    /// <summary>The entries, oldest first.</summary>
    private ReadOnlySpan<Entry> Entries => Slots[..count];

    private bool Merges => Topic.Mode == UpdateMode.Merge;

    // In mode merge, only the entries that remain after pruning count against the limit.
    private int Capacity => Merges ? int.MaxValue : Topic.Window;

    private Span<Entry> Slots => several is null ? new Span<Entry>(ref single) : several.AsSpan(first);

    public override bool IsEmpty => count == 0;

    public override long? NewestTimeMs => Entries.NewestMs();

    public override long SizeBytes => Entries.SizeBytes();

    private protected override bool IsShapeCheap => count == 1 && Topic.OutputOf is not null && Entries[0].Length <= SmallResultBytes;

    public override WindowChange Apply(ReadOnlySpan<ReadOnlyMemory<byte>> items, long recordTimeMs, long nowMs)
    {
        // A single item is fully read before the window changes. Otherwise the entries are kept aside, and their arrays are not reused.
        if (items.Length == 1 && !Merges) return ApplyItems(items, recordTimeMs, nowMs);
        ShareEntries();
        var before = Entries.ToArray();
        try
        {
            return ApplyItems(items, recordTimeMs, nowMs);
        }
        catch
        {
            first = 0;
            Slots.Clear();
            before.CopyTo(Slots);
            count = before.Length;
            throw;
        }
    }

    private void ShareEntries()
    {
        foreach (ref var entry in Slots[..count]) entry = entry with { IsShared = true };
    }

    private WindowChange ApplyItems(ReadOnlySpan<ReadOnlyMemory<byte>> items, long recordTimeMs, long nowMs)
    {
        List<RejectedItem>? rejected = null;
        var times = Context.Times;
        times.Begin(recordTimeMs, nowMs);
        // In mode replace, the window keeps its entries until it is known that the station event is not older than them.
        var replacedMs = Topic.Mode == UpdateMode.Replace && count > 0 ? NewestTimeMs : null;
        List<(long TimeMs, ReadOnlyMemory<byte> Item)>? taken = null;
        var changed = false;
        var added = TrackAdded(items.Length);
        var lateCount = 0;
        List<Entry>? unpruned = null;
        var mergedIndexes = Merges ? new Dictionary<byte[], int>() : null;
        List<(long, int, ReadOnlyMemory<byte>)>? late = null;
        for (var i = 0; i < items.Length; i++)
        {
            var item = items[i];
            if (ItemValidator.CheckNew(Context, ref item, i, ref rejected, out _, out var time) is { } reason)
            {
                (rejected ??= []).Add(new RejectedItem(i, reason, items[i]));
                continue;
            }

            var timeMs = Merges ? times.UpdateMs(time) : times.EntryMs(time);
            if (times.IsTooOld(timeMs)) continue;
            var isLate = replacedMs is null && (time is not null || Topic.IsSpanContent) && count > 0 && Entries[^1].TimeMs > timeMs;
            if (isLate && !Merges && ++lateCount > InsertedSinglyMax)
            {
                (late ??= []).Add((timeMs, i, Topic.IsSpanContent ? Context.Project(item.Span).ToArray() : item));
                continue;
            }
            if (replacedMs is not null) (taken ??= []).Add((timeMs, item));
            else if (Topic.IsSpanContent) TryAddInOrder(timeMs, Context.Project(item.Span));
            else if (mergedIndexes is not null)
            {
                Append(timeMs, item.Span);
                (unpruned ??= []).Add(Entries[^1]);
                mergedIndexes[Entries[^1].Array] = i;
                // Pruning parses all entries, so the further items of a long record are pruned together.
                if (i < InsertedSinglyMax) changed |= PruneSuperseded(unpruned, mergedIndexes, items, ref rejected);
                continue;
            }
            else if (time is null) Append(timeMs, item.Span);
            else if (!TryAddInOrder(timeMs, item.Span))
            {
                ReportOutdated(timeMs, i, items[i], ref rejected);
                continue;
            }
            added?.Add((timeMs, i));
            changed = true;
        }

        if (late is not null) changed |= MergeLate(late, Capacity, items, added, ref rejected);
        if (unpruned is not null) changed |= PruneSuperseded(unpruned, mergedIndexes!, items, ref rejected);
        if (added is [_, ..]) RejectEvicted(added, Entries.ToArray().Min(entry => entry.TimeMs), items, ref rejected);
        if (taken is not null) changed = Replace(taken, replacedMs!.Value);

        if (changed) MarkChanged();
        return new WindowChange(changed, rejected ?? (IReadOnlyList<RejectedItem>)[]);
    }

    public override bool MayBeOutdated(long nowMs)
    {
        if (Topic.TtlMs is not { } ttl) return false;
        for (var index = 0; index < count; index++)
            if (Entries[index].TimeMs < nowMs - ttl) return true;
        return false;
    }

    public override bool Expire(long nowMs)
    {
        if (Topic.TtlMs is not { } ttl || count == 0) return false;
        if (!Keep(static (entry, since) => entry.TimeMs >= since, nowMs - ttl)) return false;
        MarkChanged();
        return true;
    }

    /// <summary>Removes the newest entry with these bytes. Returns false if there is none.</summary>
    public bool TryRemove(ReadOnlySpan<byte> item)
    {
        var index = count - 1;
        while (index >= 0 && !Entries[index].Item.Span.SequenceEqual(item)) index--;
        if (index < 0) return false;
        Slots[index].Release(Context.Pool);
        Slots[(index + 1)..count].CopyTo(Slots[index..]);
        Slots[--count] = default;
        MarkChanged();
        return true;
    }

    public override byte[] Save() => count == 1 && Entries[0].HeaderLength > 0 ? Entries[0].Array : base.Save();

    private protected override void Save(StateWriter state)
    {
        for (var i = count - 1; i >= 0; i--) Save(Entries[i].TimeMs, Entries[i].Item.Span, state);
        state.Close(WindowState.EntriesFieldNumber, 0);
    }

    private static void Save(long timeMs, ReadOnlySpan<byte> item, StateWriter state)
    {
        var mark = state.Length;
        state.Bytes(EntryState.ItemFieldNumber, item);
        state.Number(EntryState.TimeMsFieldNumber, timeMs);
        state.Close(EntriesState.EntriesFieldNumber, mark);
    }

    // An item that becomes a module input needs an array of its own, and so does the window's next checkpoint. Both are immutable, so one
    // array serves both. The item is the last field of the saved state.
    private Entry AsSavedState(long timeMs, ReadOnlySpan<byte> item)
    {
        var state = Context.Writer;
        Save(timeMs, item, state);
        state.Close(WindowState.EntriesFieldNumber, 0);
        var saved = state.Take();
        return new Entry(timeMs, saved, item.Length) { HeaderLength = (byte)(saved.Length - item.Length) };
    }

    private protected override ReadOnlySpan<byte> NewestItem() => Entries[^1].Item.Span;

    protected override InputFragment? ShapeCore()
    {
        // Most shapes reference the entries' bytes, so the entries are marked as shared for every shape.
        ShareEntries();
        return Topic.Shape == ShapeKind.Orders ? ShapeItems() : Shape(Plan, Entries)?.NestUnder(Topic.ShapeField);
    }

    internal static InputFragment? Shape(WindowPlan plan, ReadOnlySpan<Entry> entries) => plan.Topic.Shape switch
    {
        ShapeKind.Columns => ColumnsShape.Shape(plan, entries[^1].Item),
        ShapeKind.Aligned => AlignedShape.Shape(plan, entries),
        ShapeKind.Tariff => FieldsShape.ShapeTariff(plan, entries[^1].Item),
        ShapeKind.Flat => FieldsShape.ShapeFlat(plan, entries[^1].Item),
        _ => FieldsShape.Shape(plan, entries),
    };

    // The orders of an event-time window.
    private JsonFragment ShapeItems()
    {
        var json = new JsonBuilder().StartList();
        foreach (var entry in Entries)
        {
            if (Plan.Fields.Length == 0) json.Value(entry.Item.Span);
            else FieldsShape.WriteObject(Plan, entry.Item, json);
        }

        return new JsonFragment(Context.FieldNames, [json.EndList().ToArray()]);
    }

    // Only an item with its own event time can be older than the stored data, because records arrive in partition order.
    private bool Replace(List<(long TimeMs, ReadOnlyMemory<byte> Item)> taken, long replacedMs)
    {
        if (Plan.TimeSlot >= 0 && taken.Max(item => item.TimeMs) is var newestMs && newestMs < replacedMs)
        {
            Context.Times.WarnOutdated(newestMs, taken.Count);
            return false;
        }

        Context.Overwrites.CompareItems(taken[^1].Item.Span, Entries[^1].Item.Span);
        Keep(static (_, _) => false, 0);
        foreach (var (timeMs, item) in taken) Append(timeMs, item.Span);
        return true;
    }

    // Drops the entries that newer entries supersede, and empties the list of new entries. Returns true if one of these stays.
    private bool PruneSuperseded(
        List<Entry> unpruned, Dictionary<byte[], int> indexes, ReadOnlySpan<ReadOnlyMemory<byte>> items, ref List<RejectedItem>? rejected)
    {
        if (unpruned.Count == 0) return false;
        if (!IsInTimeOrder()) Entries.ToArray().OrderBy(entry => entry.TimeMs).ToArray().CopyTo(Slots);
        var newest = Entries[^1].Array;
        var superseded = AlignedShape.FindSuperseded(Plan, Entries);
        if (superseded.Count > 0) Keep((entry, _) => !superseded.Contains(entry.Array), 0);
        KeepNewestMerged(indexes, items, ref rejected);
        var added = unpruned.Select(entry => entry.Array).ToHashSet();
        var isAnyKept = false;
        foreach (var entry in Entries) isAnyKept |= added.Contains(entry.Array);
        if (!isAnyKept && unpruned[^1].Array == newest) Context.Times.Warn().EmptyRows++;
        else if (!isAnyKept) Context.Times.WarnOutdated(unpruned[^1].TimeMs, unpruned.Count);
        unpruned.Clear();
        return isAnyKept;
    }

    private bool IsInTimeOrder()
    {
        for (var index = 1; index < count; index++)
            if (Entries[index - 1].TimeMs > Entries[index].TimeMs) return false;
        return true;
    }

    // Evicts the entries beyond the limit, and frees the slots of a long record. No call has seen the evicted items of this record, so they are rejected.
    private void KeepNewestMerged(Dictionary<byte[], int> indexes, ReadOnlySpan<ReadOnlyMemory<byte>> items, ref List<RejectedItem>? rejected)
    {
        var evictedCount = Math.Max(0, count - MergedEntriesMax);
        if (evictedCount == 0 && Slots.Length <= 2 * MergedEntriesMax) return;
        foreach (var entry in Entries[..evictedCount])
            if (indexes.TryGetValue(entry.Array, out var index)) (rejected ??= []).Add(new RejectedItem(index, TooManyMerged, items[index]));
        var kept = Entries[evictedCount..];
        (several, first, count) = (new Entry[MergedEntriesMax + 1], 0, kept.Length);
        kept.CopyTo(several);
    }

    /// <summary>Inserts the item in time order. Returns false if the window is full of newer entries.</summary>
    private bool TryAddInOrder(long timeMs, ReadOnlySpan<byte> item)
    {
        var place = count;
        for (var entries = Entries; place > 0 && entries[place - 1].TimeMs > timeMs; place--) { }
        var isFull = count == Capacity;
        if (isFull && place == 0) return false;

        Append(timeMs, item);
        if (isFull) place--;
        var added = Slots[count - 1];
        Slots[place..(count - 1)].CopyTo(Slots[(place + 1)..]);
        Slots[place] = added;
        return true;
    }

    private protected override void Append(long timeMs, ReadOnlySpan<byte> item)
    {
        var slots = Slots;
        if (count == Capacity)
        {
            var oldest = slots[0];
            Context.Overwrites.CompareItems(item, oldest.Item.Span);
            slots = DropFirstSlot();
            var becomesInput = count == 1 && oldest.IsShared && (!Context.ExecutionPlan.IsEmpty || Topic.OutputOf is not null);
            slots[count - 1] = becomesInput ? AsSavedState(timeMs, item) : oldest.With(timeMs, item, Context.Pool);
            return;
        }

        if (count == slots.Length)
        {
            var larger = new Entry[Math.Min(Capacity, count * 2)];
            slots.CopyTo(larger);
            (several, first, single) = (larger, 0, default);
        }
        Slots[count++] = Entry.Of(timeMs, item, Context.Pool);
    }

    private protected override List<(long TimeMs, ReadOnlyMemory<byte> Item)> TakeAll()
    {
        List<(long, ReadOnlyMemory<byte>)> entries = new(count);
        foreach (var entry in Entries) entries.Add((entry.TimeMs, entry.Item));
        Slots.Clear();
        count = 0;
        return entries;
    }

    // Returns the slots without the oldest entry. The last of them is free.
    private Span<Entry> DropFirstSlot()
    {
        if (several is null) return Slots;
        several[first++] = default;
        if (first + count <= several.Length) return Slots;
        var length = Capacity + (Capacity / 4);
        var target = several.Length < length ? new Entry[length] : several;
        several.AsSpan(first).CopyTo(target);
        target.AsSpan(count - 1).Clear();
        (several, first) = (target, 0);
        return Slots;
    }

    /// <summary>Drops the entries that do not match the predicate. Returns true if any entry was dropped.</summary>
    private bool Keep(Func<Entry, long, bool> keeps, long argument)
    {
        var slots = Slots;
        var kept = 0;
        for (var i = 0; i < count; i++)
        {
            if (keeps(slots[i], argument)) slots[kept++] = slots[i];
            else slots[i].Release(Context.Pool);
        }

        if (kept == count) return false;
        slots[kept..count].Clear();
        count = kept;
        return true;
    }
}
