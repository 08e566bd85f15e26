using System.Runtime.InteropServices;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Windows.Validation;
using Analytics.Actors.Core.Windows.Values;

namespace Analytics.Actors.Core.Windows.Items;

/// <summary>One item in a <see cref="MergeWindow"/>, with its device and validity period.</summary>
/// <param name="Code">The position of the device code in the item.</param>
/// <param name="ValidMs">The start of the validity period that the item declares.</param>
/// <param name="UntilMs">The end of that period.</param>
internal readonly record struct ItemUpdate(Entry Entry, JsonSlice Code, long ValidMs, long UntilMs) : IHasEntry
{
    /// <summary>The update's time, or the start of its validity period if that is later.</summary>
    public long FromMs => Entry.TimeMs;

    public ReadOnlySpan<byte> Item => Entry.Item.Span;

    public ReadOnlySpan<byte> Device => Code.IsPresent ? Code.Of(Entry.Item.Span) : default;

    public bool HasStartedAt(long timeMs) => FromMs != ValidMs || FromMs <= timeMs;

    public bool HasEndedAt(long timeMs) => UntilMs < timeMs;

    public bool IsOlderThan(in ItemUpdate other) => FromMs < other.FromMs || (FromMs == other.FromMs && ValidMs < other.ValidMs);

    /// <summary>True if this update applies whenever the older one does.</summary>
    public bool Outlasts(in ItemUpdate older, long asOfMs) => HasStartedAt(Math.Max(asOfMs, older.FromMs)) && UntilMs >= older.UntilMs;
}

/// <summary>
/// Edits the updates of one device, in ascending order of precedence. It drops the updates that newer ones supersede, and merges the oldest ones above a
/// limit. The work is linear in the size of the added updates. The instance is reused.
/// </summary>
internal sealed class UpdateGroup(WindowContext context)
{
    /// <summary>The limit on tariffs that have yet to take effect.</summary>
    public const int WaitingMax = 1_000;

    // Up to this number, a late update takes its exact place between the others.
    private const int UpdatesMax = 16;

    // Until the record ends, an update is compared only with new ones of a similar size. Otherwise each small item would parse a large one again.
    private const int SimilarBytesMin = 1_024, SimilarFactor = 8;

    private readonly ItemMerger merger = new(context.Plan);
    private readonly List<ItemUpdate> updates = [];

    // The oldest updates above the limit. They are merged once, when the record ends.
    private readonly List<ItemUpdate> surplus = [];
    private long asOfMs;
    private bool hasSkipped;

    public bool IsEmpty => updates.Count == 0;

    public bool IsFull => updates.Count >= UpdatesMax + WaitingMax;

    private bool MergesFields => context.Topic.Mode == UpdateMode.Merge;

    public void Begin(ReadOnlySpan<ItemUpdate> held, long nowMs)
    {
        updates.Clear();
        surplus.Clear();
        updates.AddRange(held);
        (asOfMs, hasSkipped) = (nowMs, false);
    }

    /// <summary>True if the update takes the place of the device's only update. This is the common case.</summary>
    public bool Replaces(in ItemUpdate newer, ReadOnlySpan<ItemUpdate> held, bool isLast, long nowMs)
    {
        if (held is not [var older] || (!isLast && newer.IsOlderThan(older))) return false;
        if (!newer.Outlasts(older, nowMs) || (MergesFields && !ItemMerger.Replaces(newer.Item, older.Item))) return false;
        context.Overwrites.CompareItems(newer.Item, older.Item);
        older.Entry.Release(context.Pool);
        return true;
    }

    /// <param name="isLast">True to treat the update as the newest, regardless of its time.</param>
    /// <returns>False if newer updates supersede it.</returns>
    public bool Add(in ItemUpdate update, bool isLast)
    {
        if (Replaces(update, CollectionsMarshal.AsSpan(updates), isLast, asOfMs))
        {
            updates[0] = update;
            return true;
        }
        var place = updates.Count;
        while (!isLast && place > 0 && update.IsOlderThan(updates[place - 1])) place--;
        updates.Insert(place, update);
        // Many tariffs can wait, so the others are left to the end of the record.
        var neighbours = Math.Max(0, place - UpdatesMax)..Math.Min(updates.Count, place + UpdatesMax + 1);
        hasSkipped |= updates.Count > UpdatesMax + 1;
        Prune(neighbours, Math.Max(SimilarBytesMin, (long)SimilarFactor * update.Entry.Length));
        var isKept = Contains(update);
        if (updates.Count > UpdatesMax && updates[1].HasStartedAt(asOfMs)) RetireOldest();
        return isKept;
    }

    /// <summary>Returns the device's updates. They are valid until the next call of <see cref="Begin"/>.</summary>
    public ReadOnlySpan<ItemUpdate> End()
    {
        if (surplus.Count > 0) MergeSurplus();
        if (hasSkipped) Prune(..updates.Count, long.MaxValue);
        hasSkipped = false;
        return CollectionsMarshal.AsSpan(updates);
    }

    /// <summary>True if the record has left exactly these updates.</summary>
    public bool EndsAs(ReadOnlySpan<ItemUpdate> held)
    {
        var result = End();
        var same = 0;
        while (same < Math.Min(held.Length, result.Length) && ReferenceEquals(held[same].Entry.Array, result[same].Entry.Array)) same++;
        return same == held.Length && same == result.Length;
    }

    /// <summary>
    /// Merges the updates that have started by this time into one item. Updates that have ended have lower precedence. Returns an empty array if none has
    /// started.
    /// </summary>
    public byte[] Merged(ReadOnlySpan<ItemUpdate> all, long timeMs)
    {
        if (all.Length == 1) return all[0].HasStartedAt(timeMs) ? all[0].Item.ToArray() : [];
        var started = new List<ItemUpdate>(Math.Min(all.Length, UpdatesMax));
        foreach (ref readonly var update in all)
            if (update.HasStartedAt(timeMs) && update.HasEndedAt(timeMs)) started.Add(update);
        foreach (ref readonly var update in all)
            if (update.HasStartedAt(timeMs) && !update.HasEndedAt(timeMs)) started.Add(update);
        if (started.Count == 0) return [];
        if (started.Count == 1 || !MergesFields) return started[^1].Entry.Item.ToArray();

        var positionsFrom = context.Topic.Tariff is null ? 0 : FirstWithPositions(started);
        merger.Clear();
        for (var index = started.Count - 1; index >= 0; index--) merger.AddOlder(started[index].Entry.Item, withPositions: index >= positionsFrom);
        var json = merger.ToJson();
        merger.Clear();
        return json;
    }

    // Positions of one division of the day must not be mixed with those of another.
    private int FirstWithPositions(List<ItemUpdate> started)
    {
        var wholeDay = started.FindLastIndex(update => TariffPositions.Of(context.Plan, update.Item).IsWholeDay);
        return wholeDay > 0 && started.Take(wholeDay).Max(HighestOf) > HighestOf(started[wholeDay]) ? wholeDay : 0;

        int HighestOf(ItemUpdate update) => TariffPositions.Of(context.Plan, update.Item).Highest;
    }

    private bool Contains(in ItemUpdate update)
    {
        foreach (ref readonly var kept in CollectionsMarshal.AsSpan(updates))
            if (ReferenceEquals(kept.Entry.Array, update.Entry.Array)) return true;
        return false;
    }

    private void RetireOldest()
    {
        surplus.Add(updates[0]);
        updates.RemoveAt(0);
    }

    // Drops the updates that contribute nothing whenever they apply.
    private void Prune(Range range, long bytesMax)
    {
        merger.Clear();
        for (var index = range.End.Value - 1; index >= range.Start.Value; index--)
        {
            var older = updates[index];
            var isSkipped = MergesFields && older.Entry.Length > bytesMax;
            hasSkipped |= isSkipped;
            if (!isSkipped && IsSuperseded(index, bytesMax)) updates.RemoveAt(index);
        }
        merger.Clear();
    }

    // Without validity periods, every newer update outlasts this one, and the merger already has them.
    private bool IsSuperseded(int index, long bytesMax)
    {
        var older = updates[index];
        var hasValidity = context.Plan.FromSlot >= 0 || context.Plan.UntilSlot >= 0;
        if (MergesFields && !hasValidity) return !merger.AddOlder(older.Entry.Item) && index < updates.Count - 1;
        var end = index + 1;
        while (end < Math.Min(updates.Count, index + UpdatesMax + 1) && updates[end].HasStartedAt(Math.Max(asOfMs, older.FromMs))) end++;
        var isOutlasted = false;
        merger.Clear();
        for (var newer = end - 1; newer > index; newer--)
        {
            if (!updates[newer].Outlasts(older, asOfMs)) continue;
            isOutlasted = true;
            if (MergesFields && updates[newer].Entry.Length <= bytesMax) merger.AddOlder(updates[newer].Entry.Item);
        }
        return isOutlasted && !(MergesFields && merger.AddOlder(older.Entry.Item));
    }

    // A late update may be older than updates that were retired before it arrived.
    private void MergeSurplus()
    {
        ItemUpdate[] all = [.. surplus.Concat(updates).OrderBy(update => update.FromMs).ThenBy(update => update.ValidMs)];
        var count = 1;
        while (count <= all.Length - UpdatesMax && all[count].HasStartedAt(asOfMs)) count++;
        surplus.Clear();
        updates.Clear();
        updates.AddRange(all.AsSpan(count - 1));
        if (count == 1) return;
        var item = Merged(all.AsSpan(0, count), asOfMs);
        List<RejectedItem>? rejected = null;
        ReadOnlyMemory<byte> bytes = item;
        ItemValidator.Check(context, ref bytes, 0, ref rejected, out var code, out _);
        updates[0] = updates[0] with { Entry = new Entry(updates[0].FromMs, item, item.Length, true), Code = code };
    }
}
