using System.Runtime.InteropServices;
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
    /// <summary>The limit on the devices of one station.</summary>
    public const int DevicesMax = 100_000;

    // Each later tariff is nested in the one before it, and modules parse inputs of at most 128 levels.
    private const int NestedTariffsMax = 60;

    private static readonly Rejection TooManyDevices = new(
        "too-many-devices", FormattableString.Invariant($"The station already has {DevicesMax:N0} devices. Check the topic's \"device\", or set a \"ttl\"."));

    private static readonly Rejection TooManyTariffs = new(
        "window-full", FormattableString.Invariant($"The station already has {UpdateGroup.WaitingMax:N0} tariffs that have yet to take effect."));

    private static readonly Comparer<Edit> ByDevice = Comparer<Edit>.Create(static (one, other) => DeviceCode.Compare(one.Update.Device, other.Update.Device));

    // The first "count" slots are sorted by device, then in ascending order of precedence.
    private ItemUpdate[] slots = [];
    private int count, deviceCount;
    private long asOfMs;

    public MergeWindow(WindowContext context) : base(context)
    {
    }

    /// <summary>An item of a record that is about to be applied.</summary>
    /// <param name="Index">The index of the item in its station event.</param>
    /// <param name="IsLast">True to treat the update as the newest, regardless of its time.</param>
    /// <param name="IsRemoval">True if the update has only the code of a device, which it removes.</param>
    private readonly record struct Edit(ItemUpdate Update, int Index, bool IsLast, bool IsRemoval = false);

    public override bool IsEmpty => count == 0;

    public override long? NewestTimeMs => Held.NewestMs();

    public override long AsOfMs => HasValidity ? asOfMs : 0;

    public override long SizeBytes => Held.SizeBytes();

    private ReadOnlySpan<ItemUpdate> Held => slots.AsSpan(0, count);

    private bool HasValidity => Plan.FromSlot >= 0 || Plan.UntilSlot >= 0;

    private bool HasDevices => Topic.Shape == ShapeKind.Devices;

    // True if each device keeps only one item: the last to arrive, unless its event time is older.
    private bool IsLatestOfDevice => Topic.Mode == UpdateMode.Device;

    public override WindowChange Apply(ReadOnlySpan<ReadOnlyMemory<byte>> items, long recordTimeMs, long nowMs)
    {
        // A single item is fully read before the window changes. Otherwise the updates are saved for a rollback, and their arrays are not
        // reused.
        if (items.Length == 1) return ApplyItems(items, recordTimeMs, nowMs);
        foreach (ref var update in slots.AsSpan(0, count)) update = update with { Entry = update.Entry with { IsShared = true } };
        var before = (Held.ToArray(), count, deviceCount);
        try
        {
            return ApplyItems(items, recordTimeMs, nowMs);
        }
        catch
        {
            (slots, count, deviceCount) = before;
            throw;
        }
    }

    // Without any device, a call would only have an incomplete input.
    protected override WindowChange ReceiveCore(in WindowEvent input, long nowMs)
    {
        var change = base.ReceiveCore(input, nowMs);
        return IsEmpty && HasDevices ? change with { Triggers = false } : change;
    }

    private WindowChange ApplyItems(ReadOnlySpan<ReadOnlyMemory<byte>> items, long recordTimeMs, long nowMs)
    {
        List<RejectedItem>? rejected = null;
        var times = Context.Times;
        times.Begin(recordTimeMs, nowMs);
        var changed = !IsLatestOfDevice && Expire(nowMs);
        Edit single = default;
        var edits = items.Length == 1 ? new Span<Edit>(ref single) : new Edit[items.Length];
        var editCount = 0;
        var arrivedMs = Topic.Mode == UpdateMode.Append ? LastArrivalMs() : long.MinValue;
        var hasAged = false;
        for (var i = 0; i < items.Length; i++)
        {
            var item = items[i];
            if (HasDevices && DeviceCode.IsRemoval(item.Span))
            {
                // The removal of an expired device must trigger nothing, whether or not a sweep has come first.
                if (!hasAged) Age(nowMs);
                hasAged = true;
                edits[editCount++] = RemovalOf(DeviceCode.RemovedBy(item.Span).ToArray(), i);
                continue;
            }
            if (ItemValidator.CheckNew(Context, ref item, i, ref rejected, out var code, out var time) is { } reason)
            {
                (rejected ??= []).Add(new RejectedItem(i, reason, items[i]));
                continue;
            }

            var timeMs = IsLatestOfDevice ? times.EntryMs(time) : times.UpdateMs(time);
            // In mode append, items without an event time keep their arrival order.
            if (Topic.Mode == UpdateMode.Append && time is null) timeMs = Math.Max(timeMs, arrivedMs);
            if (times.IsTooOld(timeMs)) continue;
            var (validMs, untilMs) = ValidityOf(item.Span);
            if (timeMs > validMs) arrivedMs = Math.Max(arrivedMs, timeMs);
            var update = new ItemUpdate(Entry.Of(Math.Max(timeMs, validMs), item.Span, Context.Pool), code, validMs, untilMs);
            edits[editCount++] = new Edit(update, i, IsLast: IsLatestOfDevice && time is null);
        }
        changed |= Put(edits[..editCount], items, ref rejected);
        if (changed) MarkChanged();
        return new WindowChange(changed, rejected ?? (IReadOnlyList<RejectedItem>)[]);
    }

    private static Edit RemovalOf(byte[] code, int index) =>
        new(new ItemUpdate(new Entry(0, code, code.Length), new JsonSlice(0, code.Length, default), 0, 0), index, IsLast: true, IsRemoval: true);

    private long LastArrivalMs()
    {
        var lastMs = long.MinValue;
        foreach (ref readonly var update in Held)
            if (update.FromMs != update.ValidMs) lastMs = Math.Max(lastMs, update.FromMs);
        return lastMs;
    }

    /// <summary>
    /// Drops all updates of each device that has been idle for longer than the TTL. Also detects when another tariff takes effect.
    /// </summary>
    public override bool Expire(long nowMs)
    {
        if (ChangesValidityBy(nowMs)) MarkChanged();
        asOfMs = Math.Max(asOfMs, nowMs);
        if (Topic.TtlMs is not { } ttl || !IsAnyIdleSince(nowMs - ttl)) return false;
        KeepActiveSince(nowMs - ttl);
        MarkChanged();
        return true;
    }

    public override bool MayBeOutdated(long nowMs) => ChangesValidityBy(nowMs) || (Topic.TtlMs is { } ttl && IsAnyIdleSince(nowMs - ttl));

    private bool ChangesValidityBy(long nowMs)
    {
        if (!HasValidity || nowMs <= asOfMs) return false;
        foreach (ref readonly var update in Held)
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
        foreach (ref readonly var update in Held) isAnyOlder |= update.FromMs < timeMs;
        if (!isAnyOlder) return false;
        for (var end = 0; end < count;)
        {
            end = GroupOf(slots[end].Device).End;
            if (slots[end - 1].FromMs < timeMs) return true;
        }

        return false;
    }

    private void KeepActiveSince(long timeMs)
    {
        List<ItemUpdate> active = [];
        deviceCount = 0;
        for (int start = 0, end; start < count; start = end)
        {
            end = GroupOf(slots[start].Device).End;
            if (slots[end - 1].FromMs < timeMs) continue;
            active.AddRange(Held[start..end]);
            deviceCount++;
        }
        (slots, count) = ([.. active], active.Count);
    }

    private protected override ReadOnlySpan<byte> NewestItem() => HasDevices ? [] : Context.Updates.Merged(Held, asOfMs);

    private protected override void Save(StateWriter state)
    {
        for (var i = count - 1; i >= 0; i--)
        {
            var mark = state.Length;
            if (HasDevices)
            {
                state.Bytes(DeviceState.ItemFieldNumber, slots[i].Item);
                state.Number(DeviceState.TimeMsFieldNumber, slots[i].FromMs);
                DeviceCode.Save(slots[i].Device, DeviceState.DeviceFieldNumber, state);
                state.Close(DevicesState.DevicesFieldNumber, mark);
                continue;
            }

            state.Bytes(EntryState.ItemFieldNumber, slots[i].Item);
            state.Number(EntryState.TimeMsFieldNumber, slots[i].FromMs);
            state.Close(EntriesState.EntriesFieldNumber, mark);
        }

        state.Close(HasDevices ? WindowState.DevicesFieldNumber : WindowState.EntriesFieldNumber, 0);
    }

    /// <summary>Restores the updates that the topic's current configuration accepts.</summary>
    internal void Restore(IEnumerable<(long TimeMs, ReadOnlyMemory<byte> Item)> saved)
    {
        List<Edit> edits = [];
        foreach (var (timeMs, bytes) in saved)
        {
            var item = bytes;
            if (!ItemValidator.CheckStored(Context, ref item, out var code)) continue;
            var (validMs, untilMs) = ValidityOf(item.Span);
            edits.Add(new Edit(new ItemUpdate(Entry.Of(timeMs, item.Span, Context.Pool), code, validMs, untilMs), 0, IsLast: IsLatestOfDevice));
        }
        List<RejectedItem>? none = null;
        Put(CollectionsMarshal.AsSpan(edits), [], ref none);

        MarkChanged();
    }

    protected override InputFragment? ShapeCore()
    {
        if (!HasDevices) return Shape(asOfMs)?.NestUnder(Topic.ShapeField);
        var json = new JsonBuilder().StartList();
        for (var at = 0; at < count;)
        {
            var (start, end) = GroupOf(slots[at].Device);
            var item = end - start == 1 ? slots[start].Entry.Item : Context.Updates.Merged(Held[start..end], asOfMs);
            if (Plan.Fields.Length == 0) json.Value(item.Span);
            else FieldsShape.WriteObject(Plan, item, json);
            at = end;
        }

        return new JsonFragment(Context.FieldNames, [json.EndList().ToArray()]);
    }

    private InputFragment? Shape(long timeMs, int level = 0)
    {
        var item = Context.Updates.Merged(Held, timeMs);
        var next = long.MaxValue;
        foreach (ref readonly var update in Held)
            if (!update.HasStartedAt(timeMs)) next = Math.Min(next, update.FromMs);
        var now = item.Length == 0 ? null : AppendWindow.Shape(Plan, [new Entry(timeMs, item, item.Length, true)]);
        if (Topic.Tariff is not { } tariff || next == long.MaxValue || level == NestedTariffsMax || Shape(next, level + 1) is not { } later) return now;
        return FragmentJson.With(now, tariff.Next, later.ToJsonObject());
    }

    /// <summary>Applies the edits, and visits each device once. Returns true if the window has changed.</summary>
    /// <param name="items">The items of the station event. Empty for a restore, which knows no limits.</param>
    private bool Put(ReadOnlySpan<Edit> edits, ReadOnlySpan<ReadOnlyMemory<byte>> items, ref List<RejectedItem>? rejected)
    {
        if (edits.IsEmpty) return false;
        if (edits.Length == 1 || !HasDevices)
        {
            var (start, end) = GroupOf(edits[0].Update.Device);
            if (edits is [{ IsRemoval: false } only] && Context.Updates.Replaces(only.Update, Held[start..end], only.IsLast, asOfMs))
            {
                slots[start] = only.Update;
                return true;
            }
            var isChanged = EditDevice(Held[start..end], edits, items, ref rejected);
            if (isChanged) Replace(start, end, Context.Updates.End());
            return isChanged;
        }

        var sorted = edits.ToArray().Order(ByDevice).ToArray();
        var edited = new List<ItemUpdate>(count + sorted.Length);
        var (changed, copied) = (false, 0);
        for (int first = 0, next = 0; first < sorted.Length; first = next)
        {
            while (next < sorted.Length && DeviceCode.Compare(sorted[next].Update.Device, sorted[first].Update.Device) == 0) next++;
            var (start, end) = GroupOf(sorted[first].Update.Device);
            if (!EditDevice(Held[start..end], sorted.AsSpan(first..next), items, ref rejected)) continue;
            edited.AddRange(Held[copied..start]);
            edited.AddRange(Context.Updates.End());
            (changed, copied) = (true, end);
        }
        Replace(0, copied, CollectionsMarshal.AsSpan(edited));
        return changed;
    }

    // Leaves the device's updates in the context's group. Returns true if they have changed.
    private bool EditDevice(ReadOnlySpan<ItemUpdate> held, ReadOnlySpan<Edit> edits, ReadOnlySpan<ReadOnlyMemory<byte>> items, ref List<RejectedItem>? rejected)
    {
        var group = Context.Updates;
        group.Begin(held, asOfMs);
        var isBeyondLimit = held.IsEmpty && deviceCount >= DevicesMax;
        var changed = false;
        foreach (ref readonly var edit in edits)
        {
            if (edit.IsRemoval)
            {
                changed |= !group.IsEmpty;
                group.Begin([], asOfMs);
            }
            else if (!items.IsEmpty && (isBeyondLimit || (group.IsFull && !edit.Update.HasStartedAt(asOfMs))))
            {
                (rejected ??= []).Add(new RejectedItem(edit.Index, isBeyondLimit ? TooManyDevices : TooManyTariffs, items[edit.Index]));
            }
            else if (group.Add(edit.Update, edit.IsLast))
            {
                changed = true;
            }
            else if (!items.IsEmpty)
            {
                Context.Times.WarnOutdated(edit.Update.FromMs);
                edit.Update.Entry.Release(Context.Pool);
            }
        }
        deviceCount += (held.IsEmpty ? 0 : -1) + (group.IsEmpty ? 0 : 1);
        // Only the end of the record shows whether a much larger update supersedes the new ones.
        var isSuperseded = changed && !held.IsEmpty && group.EndsAs(held);
        if (isSuperseded) Context.Times.WarnOutdated(edits[^1].Update.FromMs);
        return changed && !isSuperseded;
    }

    private void Replace(int start, int end, ReadOnlySpan<ItemUpdate> updates)
    {
        var newCount = count - (end - start) + updates.Length;
        if (newCount > slots.Length) Array.Resize(ref slots, newCount + (newCount / 8));
        slots.AsSpan(end..count).CopyTo(slots.AsSpan(start + updates.Length));
        updates.CopyTo(slots.AsSpan(start));
        if (newCount < count) slots.AsSpan(newCount..count).Clear();
        count = newCount;
    }

    private (int Start, int End) GroupOf(ReadOnlySpan<byte> device)
    {
        if (!HasDevices) return (0, count);
        var (start, end) = (0, count);
        while (start < end)
        {
            var middle = (start + end) / 2;
            if (DeviceCode.Compare(slots[middle].Device, device) < 0) start = middle + 1;
            else end = middle;
        }

        while (end < count && DeviceCode.Compare(slots[end].Device, device) == 0) end++;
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
