using System.Runtime.CompilerServices;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows.Shaping;
using Analytics.Actors.Core.Windows.Validation;
using Analytics.Actors.Core.Windows.Values;

namespace Analytics.Actors.Core.Windows.Items;

/// <summary>The result of adding a station event to a <see cref="SecondsWindow"/>.</summary>
/// <param name="Closed">The seconds that closed, in closing order. A second whose orders are all from warm records is omitted.</param>
/// <param name="Joined">The distinct seconds that received items, in ascending order. Some of them may have closed too.</param>
/// <param name="Late">The number of items that joined a later second because their own second was already delivered.</param>
/// <param name="Rejected">The unusable items. Their indexes are relative to the station event.</param>
internal readonly record struct SecondsChange(
    SmallList<ClosedSlot> Closed, SmallList<long> Joined, int Late, IReadOnlyList<RejectedItem> Rejected);

/// <summary>
/// A window that groups charging orders by the second of their event time. One second is open at a time. It closes when an order of a later
/// second arrives, or after one second of inactivity. Every order is delivered in exactly one closed second. An order for an older,
/// undelivered second forms its own second, which closes immediately. An order for a delivered second is counted as late and joins the next
/// second that closes.
/// </summary>
internal sealed class SecondsWindow : TopicWindow
{
    /// <summary>The inactivity after which the open second closes, in milliseconds of processing time.</summary>
    public const long IdleMs = 1_000;

    // The time of rejected items, which sort before all other items.
    private const long None = long.MinValue + 999;

    private static readonly WindowTimer CloseTimer = new("order-second", WaitsForSources: false);

    private Second open;
    private Second closed;

    // The orders of the closed second, if a caller has requested them.
    private OrdersFragment? delivered;
    private long? lastDelivered;
    private long lastArrivalMs;

    internal SecondsWindow(WindowContext context) : base(context)
    {
    }

    /// <summary>The number of orders that arrived after their second was delivered, since the window was created.</summary>
    public long LateCount { get; private set; }

    public override WindowTimer TimerKind => CloseTimer;

    public override long DueMs => open.IsEmpty ? DueTimes.Never : lastArrivalMs + IdleMs;

    public override bool HasSlots => true;

    public override string SkipReason => "invalid: the record contains no charging order for the station";

    /// <summary>True if a second has been delivered and has not exceeded the TTL.</summary>
    public bool HasClosedSecond => !closed.IsEmpty;

    public override bool HasInput => HasClosedSecond;

    public override bool IsEmpty => open.IsEmpty && closed.IsEmpty;

    /// <summary>The time of the newest delivered order. Orders of the open second do not count.</summary>
    public override long? NewestTimeMs => closed.IsEmpty ? null : closed.NewestTimeMs;

    public override long SizeBytes => open.Size + closed.Size;

    private bool HasReaders => !Context.ExecutionPlan.IsEmpty;

    /// <summary>Adds the items of a station event, oldest second first. All items are read before the window changes.</summary>
    /// <param name="items">One JSON value per item. The window copies the bytes that it keeps.</param>
    /// <param name="recordTimeMs">The record timestamp in Unix milliseconds, which is the event time of items that have none.</param>
    /// <param name="nowMs">The current time in Unix milliseconds. Future event times are clamped to it, so that they do not block later
    /// orders.</param>
    /// <param name="delivers">True if the caller needs the orders of the seconds that close.</param>
    /// <param name="isWarm">The items are from a warm record.</param>
    [SkipLocalsInit]
    public SecondsChange Add(
        ReadOnlySpan<ReadOnlyMemory<byte>> items, long recordTimeMs, long nowMs, bool delivers = true, bool isWarm = false)
    {
        List<RejectedItem>? rejected = null;
        Context.Times.Begin(recordTimeMs, nowMs);
        Span<long> times = items.Length <= 64 ? stackalloc long[64] : new long[items.Length];
        times = times[..items.Length];
        var accepted = 0;
        var selected = Plan.Fields.Length == 0 ? null : new ReadOnlyMemory<byte>[items.Length];
        for (var i = 0; i < items.Length; i++)
        {
            var item = items[i];
            var rejection = selected is null
                ? ItemValidator.CheckStrict(Context, ref item, i, ref rejected, out _, out var time)
                : ItemValidator.CheckNew(Context, ref item, i, ref rejected, out _, out time);
            if (rejection is { } reason)
            {
                (rejected ??= []).Add(new RejectedItem(i, reason, items[i]));
                times[i] = None;
                continue;
            }

            times[i] = Context.Times.EntryMs(time);
            accepted++;
            if (selected is not null) selected[i] = SelectFields(item);
        }

        if (selected is not null) items = selected;
        if (accepted == 0) return new SecondsChange(default, default, 0, rejected ?? (IReadOnlyList<RejectedItem>)[]);
        lastArrivalMs = nowMs;
        var closings = default(SmallList<ClosedSlot>);
        var joined = default(SmallList<long>);
        var late = 0;
        var order = OrderOf(times);
        for (var from = 0; from < items.Length;)
        {
            // A record's items of the same second form one group, regardless of their position in the record.
            var number = SecondOf(times[order is null ? from : order[from]]);
            var to = from + 1;
            while (to < items.Length && SecondOf(times[order is null ? to : order[to]]) == number) to++;
            if (number != SecondOf(None))
            {
                var run = new ItemGroup(
                    items, times, order is null ? default : order.AsSpan(from, to - from), from, to) { IsWarm = isWarm };
                var isLate = number <= lastDelivered;
                if (isLate && !isWarm) late += to - from;
                // A late order joins the next second. History must not reach a module that way, as if it were a new order.
                if (isLate && isWarm)
                {
                    from = to;
                    continue;
                }

                var second = AddSecond(number, isLate, run, delivers, ref closings);
                // Seconds are processed in ascending order. Only late items, which come first, join a second other than their own.
                if (joined.Count == 0 || (joined[0] != second && joined[^1] != second)) joined.Add(second);
            }

            from = to;
        }

        LateCount += late;
        return new SecondsChange(closings, joined.Count > 1 ? Sorted(joined) : joined, late, rejected ?? (IReadOnlyList<RejectedItem>)[]);
    }

    /// <summary>Closes the open second if its timer is due. Returns null if no second with a live order closes.</summary>
    /// <param name="delivers">True if a module reads the orders.</param>
    public ClosedSlot? CloseDue(long nowMs, bool delivers = true)
    {
        if (open.IsEmpty || nowMs < DueMs) return null;
        var closings = default(SmallList<ClosedSlot>);
        Deliver(open, delivers, ref closings);
        open = default;
        return closings.Count > 0 ? closings[0] : null;
    }

    public override WindowChange Fire(long clockMs)
    {
        var closings = default(SmallList<ClosedSlot>);
        if (CloseDue(clockMs, HasReaders) is { } second) closings.Add(second);
        return new WindowChange(true, []) { Closed = closings };
    }

    /// <summary>Calls <see cref="Add"/>, for callers that do not need to know which seconds closed.</summary>
    public override WindowChange Apply(ReadOnlySpan<ReadOnlyMemory<byte>> items, long recordTimeMs, long nowMs)
    {
        var change = Add(items, recordTimeMs, nowMs);
        return new WindowChange(change.Closed.Count > 0, change.Rejected);
    }

    public override bool MayBeOutdated(long nowMs) => !closed.IsEmpty && nowMs - closed.NewestTimeMs > Topic.TtlMs;

    /// <summary>Drops expired delivered orders. The open second never expires before its delivery.</summary>
    public override bool Expire(long nowMs)
    {
        if (!MayBeOutdated(nowMs)) return false;
        closed.Orders.Release(Context.Pool);
        closed = default;
        delivered = null;
        MarkChanged();
        return true;
    }

    internal override void LimitTimers(long nowMs) => lastArrivalMs = Math.Min(lastArrivalMs, nowMs);

    private protected override void Save(StateWriter state)
    {
        state.Number(SecondsState.LateCountFieldNumber, LateCount);
        state.Number(SecondsState.LastArrivalMsFieldNumber, lastArrivalMs);
        if (lastDelivered is { } last) state.OptionalNumber(SecondsState.LastDeliveredFieldNumber, last);
        if (!closed.IsEmpty) Save(SecondsState.ClosedFieldNumber, closed, state);
        if (!open.IsEmpty) Save(SecondsState.OpenFieldNumber, open, state);
        state.Close(WindowState.SecondsFieldNumber, 0);
    }

    internal void Restore(SecondsState state)
    {
        open = Restore(state.Open);
        closed = Restore(state.Closed);
        lastDelivered = state.HasLastDelivered ? state.LastDelivered : null;
        lastArrivalMs = state.LastArrivalMs;
        LateCount = state.LateCount;
        MarkChanged();
    }

    protected override WindowChange ReceiveCore(in WindowEvent input, long nowMs)
    {
        var change = Add(input.Items, input.TimestampMs, nowMs, HasReaders, input.IsWarm);
        if (change.Joined.Count == 0) return new WindowChange(false, change.Rejected);
        return new WindowChange(true, change.Rejected) { Closed = change.Closed, LastSlot = change.Joined[^1], LateCount = change.Late };
    }

    protected override InputFragment? ShapeCore() =>
        closed.IsEmpty ? null : delivered ??= new OrdersFragment(Context.FieldNames, closed.Orders.Share());

    private byte[] SelectFields(ReadOnlyMemory<byte> order)
    {
        var json = new JsonBuilder(order.Length);
        FieldsShape.WriteObject(Plan, order, json);
        return json.ToArray();
    }

    private long AddSecond(long number, bool isLate, in ItemGroup run, bool delivers, ref SmallList<ClosedSlot> closings)
    {
        if (isLate)
        {
            // Late orders open the second directly after the last delivered one, so no undelivered second is skipped.
            if (open.IsEmpty) open = new Second(lastDelivered!.Value + 1);
            open.Add(run, Context.Pool);
            return open.Number;
        }

        if (!open.IsEmpty && number < open.Number)
        {
            var older = new Second(number);
            older.Add(run, Context.Pool);
            Deliver(older, delivers, ref closings);
            return number;
        }

        if (!open.IsEmpty && number > open.Number)
        {
            // Reuse the array of the previously delivered orders for the new second.
            var emptied = closed.Orders.Emptied(open.Orders.Bytes.Length, Context.Pool);
            closed = default;
            Deliver(open, delivers, ref closings);
            open = new Second(number) { Orders = emptied };
        }

        if (open.IsEmpty) open = new Second(number) { Orders = open.Orders };
        open.Add(run, Context.Pool);
        return number;
    }

    private void Deliver(in Second second, bool delivers, ref SmallList<ClosedSlot> closings)
    {
        closed.Orders.Release(Context.Pool);
        closed = second;
        delivered = null;
        lastDelivered = second.Number;
        MarkChanged();
        if (second.IsWarm) return;
        if (delivers) delivered = new OrdersFragment(Context.FieldNames, closed.Orders.Share());
        closings.Add(new ClosedSlot(second.Number, delivered));
    }

    /// <summary>Returns the item indexes sorted by second and then by arrival, or null if the items are already in that order.</summary>
    private static int[]? OrderOf(ReadOnlySpan<long> times)
    {
        for (var i = 1; i < times.Length; i++)
        {
            if (SecondOf(times[i - 1]) <= SecondOf(times[i])) continue;
            var seconds = new long[times.Length];
            for (var item = 0; item < seconds.Length; item++) seconds[item] = SecondOf(times[item]);
            return [.. Enumerable.Range(0, seconds.Length).OrderBy(item => seconds[item])];
        }

        return null;
    }

    private static SmallList<long> Sorted(SmallList<long> seconds)
    {
        var sorted = default(SmallList<long>);
        foreach (var second in seconds.Order()) sorted.Add(second);
        return sorted;
    }

    private static long SecondOf(long timeMs) => timeMs >= 0 ? timeMs / 1000 : (timeMs - 999) / 1000;

    private static void Save(int field, in Second second, StateWriter state)
    {
        var mark = state.Length;
        state.Number(SecondState.WarmFieldNumber, second.IsWarm ? 1 : 0);
        state.Raw(second.Orders.Bytes.Span);
        state.Number(SecondState.NewestTimeMsFieldNumber, second.NewestTimeMs);
        state.Number(SecondState.SecondFieldNumber, second.Number);
        state.Close(field, mark);
    }

    private Second Restore(SecondState? state)
    {
        if (state is null) return default;
        var second = new Second(state.Second) { IsWarm = state.Warm };
        foreach (var item in state.Items) second.Add(item.Span, state.NewestTimeMs, Context.Pool);
        return second;
    }

    /// <summary>The items of a record that belong to one second.</summary>
    /// <param name="order">The indexes of the items. Empty if the items form a contiguous range.</param>
    private readonly ref struct ItemGroup(
        ReadOnlySpan<ReadOnlyMemory<byte>> items, ReadOnlySpan<long> times, ReadOnlySpan<int> order, int from, int to)
    {
        private readonly ReadOnlySpan<ReadOnlyMemory<byte>> items = items;
        private readonly ReadOnlySpan<long> times = times;
        private readonly ReadOnlySpan<int> order = order;

        public int Count => to - from;

        public bool IsWarm { get; init; }

        public ReadOnlySpan<byte> Item(int index) => items[Place(index)].Span;

        public long TimeMs(int index) => times[Place(index)];

        private int Place(int index) => order.IsEmpty ? from + index : order[index];
    }

    // The orders of one second. The default value means no second, because a real second has at least one order.
    private struct Second(long number)
    {
        private const int ItemOverhead = 40;

        public OrderBuffer Orders;

        public long Number { get; } = number;
        public long NewestTimeMs { get; private set; } = long.MinValue;

        /// <summary>True if all orders are from warm records.</summary>
        public bool IsWarm { get; set; }

        public readonly bool IsEmpty => Orders.Count == 0;

        public readonly long Size
        {
            get
            {
                long size = 0;
                for (var rest = Orders.Bytes; !rest.IsEmpty;) size += OrderBuffer.TakeFirst(ref rest).Length + ItemOverhead;
                return size;
            }
        }

        public void Add(in ItemGroup run, ItemPool pool)
        {
            IsWarm = run.IsWarm && (IsEmpty || IsWarm);
            for (var index = 0; index < run.Count; index++) Add(run.Item(index), run.TimeMs(index), pool);
        }

        public void Add(ReadOnlySpan<byte> item, long timeMs, ItemPool pool)
        {
            NewestTimeMs = Math.Max(NewestTimeMs, timeMs);
            Orders.Add(item, pool);
        }
    }
}
