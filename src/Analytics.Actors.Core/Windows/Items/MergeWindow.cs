using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Windows.Shaping;
using Analytics.Actors.Core.Windows.Validation;
using Analytics.Actors.Core.Windows.Values;

namespace Analytics.Actors.Core.Windows.Items;

/// <summary>
/// A window that holds the current state of a station, or of each of its devices. The newest item takes precedence. In mode <c>merge</c>,
/// older items provide the fields that it lacks. Each device expires separately. A tariff takes effect at its own start time, so a tariff
/// that is announced early waits in the window. Items are ordered by event time and then by log position, so a late item never replaces a
/// newer one.
/// </summary>
internal sealed class MergeWindow : TopicWindow
{
    // The limit per device. Above the limit, the two oldest updates are merged.
    private const int UpdatesMax = 16;

    // Sorted by device, then in ascending order of precedence.
    private Update[] held = [];
    private long asOfMs;

    public MergeWindow(WindowContext context) : base(context)
    {
    }

    /// <summary>One item in the window, with its device and validity period.</summary>
    /// <param name="Code">The position of the device code in the item.</param>
    /// <param name="ValidMs">The start of the validity period that the item declares.</param>
    /// <param name="UntilMs">The end of that period.</param>
    private readonly record struct Update(Entry Entry, JsonSlice Code, long ValidMs, long UntilMs) : IHasEntry
    {
        /// <summary>The update's time, or the start of its validity period if that is later.</summary>
        public long FromMs => Entry.TimeMs;

        public bool HasStartedAt(long timeMs) => FromMs != ValidMs || FromMs <= timeMs;
        public bool HasEndedAt(long timeMs) => UntilMs < timeMs;
        public ReadOnlySpan<byte> Item => Entry.Item.Span;
        public ReadOnlySpan<byte> Device => Code.IsPresent ? Code.Of(Entry.Item.Span) : default;
    }

    public override bool IsEmpty => held.Length == 0;

    public override long? NewestTimeMs => Held.NewestMs();

    public override long AsOfMs => HasValidity ? asOfMs : 0;

    public override long SizeBytes => Held.SizeBytes();

    private ReadOnlySpan<Update> Held => held;

    private bool HasValidity => Plan.FromSlot >= 0 || Plan.UntilSlot >= 0;

    private bool HasDevices => Topic.Shape == ShapeKind.Devices;

    // True if each device keeps only one item: the last to arrive, unless its event time is older.
    private bool IsLatestOfDevice => Topic.Mode == UpdateMode.Device;

    public override WindowChange Apply(ReadOnlySpan<ReadOnlyMemory<byte>> items, long recordTimeMs, long nowMs)
    {
        // A single item is fully read before the window changes. Otherwise the updates are saved for a rollback, and their arrays are not
        // reused.
        if (items.Length == 1) return ApplyItems(items, recordTimeMs, nowMs);
        foreach (ref var update in held.AsSpan()) update = update with { Entry = update.Entry with { IsShared = true } };
        Update[] before = [.. held];
        try
        {
            return ApplyItems(items, recordTimeMs, nowMs);
        }
        catch
        {
            held = before;
            throw;
        }
    }

    // Without any device, a call would only have an incomplete input.
    protected override WindowChange ReceiveCore(in WindowEvent input, long nowMs)
    {
        var change = base.ReceiveCore(input, nowMs);
        return IsEmpty && HasDevices ? change with { Triggers = false } : change;
    }

    private bool Remove(ReadOnlySpan<byte> device)
    {
        var (start, end) = GroupOf(device);
        held = [.. held.AsSpan(0, start), .. held.AsSpan(end)];
        return end > start;
    }

    private WindowChange ApplyItems(ReadOnlySpan<ReadOnlyMemory<byte>> items, long recordTimeMs, long nowMs)
    {
        List<RejectedItem>? rejected = null;
        var times = Context.Times;
        times.Begin(recordTimeMs, nowMs);
        var changed = !IsLatestOfDevice && Expire(nowMs);
        for (var i = 0; i < items.Length; i++)
        {
            var item = items[i];
            if (HasDevices && DeviceCode.IsRemoval(item.Span))
            {
                // The removal of an expired device must trigger nothing, whether or not a sweep has come first.
                Age(nowMs);
                changed |= Remove(DeviceCode.RemovedBy(item.Span));
                continue;
            }
            if (ItemValidator.CheckNew(Context, ref item, i, ref rejected, out var code, out var time) is { } reason)
            {
                (rejected ??= []).Add(new RejectedItem(i, reason, items[i]));
                continue;
            }

            var timeMs = IsLatestOfDevice ? times.EntryMs(time) : times.UpdateMs(time);
            // In mode append, items without an event time keep their arrival order.
            if (Topic.Mode == UpdateMode.Append && time is null)
                foreach (ref readonly var before in held.AsSpan())
                    if (before.FromMs != before.ValidMs) timeMs = Math.Max(timeMs, before.FromMs);
            if (times.IsTooOld(timeMs)) continue;
            var (validMs, untilMs) = ValidityOf(item.Span);
            var update = new Update(Entry.Of(Math.Max(timeMs, validMs), item.Span, Context.Pool), code, validMs, untilMs);
            if (Put(update, isLast: IsLatestOfDevice && time is null))
            {
                changed = true;
                continue;
            }

            times.WarnOutdated(timeMs);
            update.Entry.Release(Context.Pool);
        }

        if (changed) MarkChanged();
        return new WindowChange(changed, rejected ?? (IReadOnlyList<RejectedItem>)[]);
    }

    /// <summary>
    /// Drops all updates of each device that has been idle for longer than the TTL. Also detects when another tariff takes effect.
    /// </summary>
    public override bool Expire(long nowMs)
    {
        if (ChangesValidityBy(nowMs)) MarkChanged();
        asOfMs = Math.Max(asOfMs, nowMs);
        if (Topic.TtlMs is not { } ttl || !IsAnyIdleSince(nowMs - ttl)) return false;
        held = ActiveSince(nowMs - ttl);
        MarkChanged();
        return true;
    }

    public override bool MayBeOutdated(long nowMs) => ChangesValidityBy(nowMs) || (Topic.TtlMs is { } ttl && IsAnyIdleSince(nowMs - ttl));

    private bool ChangesValidityBy(long nowMs)
    {
        if (!HasValidity || nowMs <= asOfMs) return false;
        foreach (ref readonly var update in held.AsSpan())
        {
            var starts = update.HasStartedAt(asOfMs) != update.HasStartedAt(nowMs);
            var ends = update.HasEndedAt(asOfMs) != update.HasEndedAt(nowMs);
            if (starts || ends) return true;
        }

        return false;
    }

    // The last update of a device is its newest. Usually no update is older than the given time.
    private bool IsAnyIdleSince(long timeMs)
    {
        var isAnyOlder = false;
        foreach (ref readonly var update in held.AsSpan()) isAnyOlder |= update.FromMs < timeMs;
        if (!isAnyOlder) return false;
        for (var end = 0; end < held.Length;)
        {
            end = GroupOf(held[end].Device).End;
            if (held[end - 1].FromMs < timeMs) return true;
        }

        return false;
    }

    private Update[] ActiveSince(long timeMs) => Array.FindAll(held, update => held[GroupOf(update.Device).End - 1].FromMs >= timeMs);

    private protected override ReadOnlySpan<byte> NewestItem() => HasDevices ? [] : Merged(held, asOfMs);

    private protected override void Save(StateWriter state)
    {
        for (var i = held.Length - 1; i >= 0; i--)
        {
            var mark = state.Length;
            if (HasDevices)
            {
                state.Bytes(DeviceState.ItemFieldNumber, held[i].Item);
                state.Number(DeviceState.TimeMsFieldNumber, held[i].FromMs);
                DeviceCode.Save(held[i].Device, DeviceState.DeviceFieldNumber, state);
                state.Close(DevicesState.DevicesFieldNumber, mark);
                continue;
            }

            state.Bytes(EntryState.ItemFieldNumber, held[i].Item);
            state.Number(EntryState.TimeMsFieldNumber, held[i].FromMs);
            state.Close(EntriesState.EntriesFieldNumber, mark);
        }

        state.Close(HasDevices ? WindowState.DevicesFieldNumber : WindowState.EntriesFieldNumber, 0);
    }

    /// <summary>Restores the updates that the topic's current configuration accepts.</summary>
    internal void Restore(IEnumerable<(long TimeMs, ReadOnlyMemory<byte> Item)> saved)
    {
        foreach (var (timeMs, bytes) in saved)
        {
            var item = bytes;
            if (!ItemValidator.CheckStored(Context, ref item, out var code)) continue;
            var (validMs, untilMs) = ValidityOf(item.Span);
            Put(new Update(Entry.Of(timeMs, item.Span, Context.Pool), code, validMs, untilMs), isLast: IsLatestOfDevice);
        }

        MarkChanged();
    }

    protected override InputFragment? ShapeCore()
    {
        if (!HasDevices) return Shape(asOfMs)?.NestUnder(Topic.ShapeField);
        var json = new JsonBuilder().StartList();
        for (var at = 0; at < held.Length;)
        {
            var (start, end) = GroupOf(held[at].Device);
            var item = end - start == 1 ? held[start].Entry.Item : Merged(held.AsSpan(start, end - start), asOfMs);
            if (Plan.Fields.Length == 0) json.Value(item.Span);
            else FieldsShape.WriteObject(Plan, item, json);
            at = end;
        }

        return new JsonFragment(Context.FieldNames, [json.EndList().ToArray()]);
    }

    private InputFragment? Shape(long timeMs)
    {
        var item = Merged(held, timeMs);
        var next = long.MaxValue;
        foreach (ref readonly var update in held.AsSpan())
            if (!update.HasStartedAt(timeMs)) next = Math.Min(next, update.FromMs);
        var now = item.Length == 0 ? null : AppendWindow.Shape(Plan, [new Entry(timeMs, item, item.Length, true)]);
        if (Topic.Tariff is not { } tariff || next == long.MaxValue || Shape(next) is not { } later) return now;
        return FragmentJson.With(now, tariff.Next, later.ToJsonObject());
    }

    /// <param name="isLast">True to treat the update as the newest, regardless of its time.</param>
    private bool Put(in Update update, bool isLast)
    {
        var (start, end) = GroupOf(update.Device);
        var place = end;
        while (!isLast && place > start && IsOlder(update, held[place - 1])) place--;
        // In the common case, the item replaces its only predecessor.
        if (end - start == 1 && place == end && Covers(update, held[start]))
        {
            Context.Overwrites.CompareItems(update.Item, held[start].Item);
            held[start].Entry.Release(Context.Pool);
            held[start] = update;
            return true;
        }

        return Insert(update, start, place, end);
    }

    private bool Insert(Update update, int start, int place, int end)
    {
        var group = new List<Update>(end - start + 1);
        group.AddRange(held.AsSpan(start, place - start));
        group.Add(update);
        group.AddRange(held.AsSpan(place, end - place));
        for (var i = group.Count - 2; i >= 0; i--)
            if (IsCovered(group, i)) group.RemoveAt(i);
        var isKept = group.Exists(kept => ReferenceEquals(kept.Entry.Array, update.Entry.Array));
        if (group.Count > UpdatesMax) MergeOldest(group);
        held = [.. held.AsSpan(0, start), .. group, .. held.AsSpan(end)];
        return isKept;
    }

    private static bool IsOlder(in Update one, in Update other) =>
        one.FromMs < other.FromMs || (one.FromMs == other.FromMs && one.ValidMs < other.ValidMs);

    // Returns true if the newer update applies whenever the older one does and supersedes all of its fields.
    private bool Covers(in Update newer, in Update older) =>
        Outlasts(newer, older) && (Topic.Mode != UpdateMode.Merge || ItemMerger.Covers(newer.Item, older.Item));

    private bool Outlasts(in Update newer, in Update older) =>
        newer.HasStartedAt(Math.Max(asOfMs, older.FromMs)) && newer.UntilMs >= older.UntilMs;

    private bool IsCovered(List<Update> group, int index)
    {
        var older = group[index];
        for (var i = index + 1; i < group.Count; i++)
            if (Covers(group[i], older)) return true;
        if (Topic.Mode != UpdateMode.Merge) return false;
        for (var i = index + 1; i < group.Count; i++)
            if (Outlasts(group[i], older)) Context.Merger.Add(group[i].Entry.Item);
        return Context.Merger.CoverTogether(older.Item);
    }

    // Merges the two oldest partial updates into one item.
    private void MergeOldest(List<Update> group)
    {
        var oldest = group[..2];
        if (!oldest[1].HasStartedAt(asOfMs)) return;
        var item = Merged([.. oldest], asOfMs);
        group.RemoveAt(0);
        var rejected = (List<RejectedItem>?)null;
        ReadOnlyMemory<byte> bytes = item;
        ItemValidator.Check(Context, ref bytes, 0, ref rejected, out var code, out _);
        group[0] = oldest[1] with { Entry = new Entry(oldest[1].FromMs, item, item.Length, true), Code = code };
    }

    // Merges the updates that have started by this time into one item. Updates that have ended have lower precedence. Returns an empty
    // array if none has started.
    private byte[] Merged(ReadOnlySpan<Update> updates, long timeMs)
    {
        if (updates.Length == 1) return updates[0].HasStartedAt(timeMs) ? updates[0].Item.ToArray() : [];
        var started = new List<Update>(updates.Length);
        foreach (ref readonly var update in updates)
            if (update.HasStartedAt(timeMs) && update.HasEndedAt(timeMs)) started.Add(update);
        foreach (ref readonly var update in updates)
            if (update.HasStartedAt(timeMs) && !update.HasEndedAt(timeMs)) started.Add(update);
        if (started.Count == 0) return [];
        if (started.Count == 1 || Topic.Mode != UpdateMode.Merge) return started[^1].Entry.Item.ToArray();
        // Positions of one division of the day must not be mixed with those of another.
        var wholeDay = Topic.Tariff is null ? -1 : started.FindLastIndex(update => TariffPositions.Of(Plan, update.Item).IsWholeDay);
        var dropsPositions = wholeDay > 0
            && started.Take(wholeDay)
                .Max(older => TariffPositions.Of(Plan, older.Item).Highest) > TariffPositions.Of(Plan, started[wholeDay].Item).Highest;
        foreach (var update in started) Context.Merger.Add(update.Entry.Item);
        return Context.Merger.Merge(dropsPositions ? wholeDay : 0);
    }

    private (int Start, int End) GroupOf(ReadOnlySpan<byte> device)
    {
        if (!HasDevices) return (0, held.Length);
        var (start, end) = (0, held.Length);
        while (start < end)
        {
            var middle = (start + end) / 2;
            if (DeviceCode.Compare(held[middle].Device, device) < 0) start = middle + 1;
            else end = middle;
        }

        while (end < held.Length && DeviceCode.Compare(held[end].Device, device) == 0) end++;
        return (start, end);
    }

    // A time of day without a date does not define a validity period.
    private (long FromMs, long UntilMs) ValidityOf(ReadOnlySpan<byte> item)
    {
        if (!HasValidity) return (long.MinValue, long.MaxValue);
        var found = new JsonSlice[Plan.Locator.SlotCount];
        Plan.Locator.TryLocate(item, found);
        return (Read(Plan.FromSlot, item) ?? long.MinValue, Read(Plan.UntilSlot, item) ?? long.MaxValue);

        long? Read(int slot, ReadOnlySpan<byte> json) =>
            slot >= 0 && found[slot].HasValue && EventTime.TryRead(found[slot].Of(json), Context.Times.Clock, out var timeMs)
                ? timeMs : null;
    }
}
