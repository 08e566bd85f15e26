using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Windows.Shaping;
using Analytics.Actors.Core.Windows.Validation;
using Analytics.Actors.Core.Windows.Values;

namespace Analytics.Actors.Core.Windows.Items;

/// <summary>
/// A window of several entries in mode <c>append</c> with the shape <c>fields</c>. It follows the rules of <see cref="AppendWindow"/> and has the same
/// stored state, but appending an entry has a constant cost. An entry is parsed once, for the first input that contains it. A late entry copies the window.
/// </summary>
internal sealed class ListWindow(WindowContext context) : EntryWindow(context)
{
    private EntryLog log;

    // The columns hold the entries in the first parsedBytes bytes of the log.
    private ListColumns? columns;
    private int parsedBytes;

    // oldestMs is only a lower bound, because dropping an entry does not raise it.
    private long lastMs, oldestMs, newestMs;

    // The times ascend after this many of the oldest entries.
    private int unorderedCount;

    public override bool IsEmpty => log.Count == 0;

    public override long? NewestTimeMs => IsEmpty ? null : newestMs;

    public override long SizeBytes => log.Bytes.Length + (columns?.SizeBytes ?? 0);

    // All stations share the shape of a global window, and its stored form.
    private protected override bool IsShapeCheap =>
        columns is not null && Plan.Fields.Length is > 0 and <= 4 && Topic is { ShapeField: null, Scope: TopicScope.Station };

    public override WindowChange Apply(ReadOnlySpan<ReadOnlyMemory<byte>> items, long recordTimeMs, long nowMs)
    {
        List<RejectedItem>? rejected = null;
        var times = Context.Times;
        times.Begin(recordTimeMs, nowMs);
        // All items are read before the window changes, because reading may throw.
        SmallList<(int Index, long TimeMs, bool HasOwnTime, ReadOnlyMemory<byte> Item)> accepted = default;
        for (var index = 0; index < items.Length; index++)
        {
            var item = items[index];
            if (ItemValidator.CheckNew(Context, ref item, index, ref rejected, out _, out var time) is { } reason)
                (rejected ??= []).Add(new RejectedItem(index, reason, items[index]));
            else if (times.EntryMs(time) is var timeMs && !times.IsTooOld(timeMs)) accepted.Add((index, timeMs, time is not null, item));
        }

        var changed = false;
        var added = TrackAdded(items.Length);
        var lateCount = 0;
        List<(long, int, ReadOnlyMemory<byte>)>? late = null;
        for (var index = 0; index < accepted.Count; index++)
        {
            var (place, timeMs, hasOwnTime, item) = accepted[index];
            var isInOrder = !hasOwnTime || IsEmpty || lastMs <= timeMs;
            if (!isInOrder && ++lateCount > InsertedSinglyMax)
            {
                (late ??= []).Add((timeMs, place, item));
                continue;
            }
            if (isInOrder) Append(timeMs, item.Span);
            else if (!TryInsert(timeMs, item.Span))
            {
                ReportOutdated(timeMs, place, items[place], ref rejected);
                continue;
            }

            added?.Add((timeMs, place));
            changed = true;
        }

        if (late is not null) changed |= MergeLate(late, Topic.Window, items, added, ref rejected);
        if (added is [_, ..]) RejectEvicted(added, unorderedCount > 0 ? oldestMs : FirstMs(), items, ref rejected);
        if (changed) MarkChanged();
        return new WindowChange(changed, rejected ?? (IReadOnlyList<RejectedItem>)[]);
    }

    public override bool MayBeOutdated(long nowMs) =>
        Topic.TtlMs is { } ttl && !IsEmpty && (unorderedCount > 0 ? oldestMs : FirstMs()) < nowMs - ttl;

    public override bool Expire(long nowMs)
    {
        if (Topic.TtlMs is not { } ttl) return false;
        var (sinceMs, before) = (nowMs - ttl, log.Count);
        while (!IsEmpty && FirstMs() < sinceMs) DropFirst();
        if (unorderedCount > 0 && oldestMs < sinceMs) FindTimeRange();
        if (unorderedCount > 0 && oldestMs < sinceMs)
        {
            foreach (var (timeMs, item) in TakeAll())
                if (timeMs >= sinceMs) Append(timeMs, item.Span);
        }

        if (log.Count == before) return false;
        if (IsEmpty) (log, columns) = (default, null);
        MarkChanged();
        return true;
    }

    private protected override ReadOnlySpan<byte> NewestItem()
    {
        ReadOnlySpan<byte> item = [];
        for (var offset = 0; offset < log.Bytes.Length;) item = log.Read(ref offset).Item.Span;
        return item;
    }

    protected override InputFragment? ShapeCore()
    {
        // An exception must discard the columns.
        (var parsed, var offset, columns) = (columns ?? new ListColumns(Plan), columns is null ? 0 : parsedBytes, null);
        while (offset < log.Bytes.Length)
        {
            var (timeMs, item) = log.Read(ref offset);
            parsed.Add(timeMs, item);
        }

        (columns, parsedBytes) = (parsed, offset);
        return parsed.ToFragment()?.NestUnder(Topic.ShapeField);
    }

    private protected override void Save(StateWriter state)
    {
        state.Raw(log.Bytes);
        state.Close(WindowState.EntriesFieldNumber, 0);
    }

    private protected override void Append(long timeMs, ReadOnlySpan<byte> item)
    {
        if (log.Count == Topic.Window) DropFirst();
        if (timeMs < lastMs) unorderedCount = log.Count;
        (oldestMs, newestMs) = IsEmpty ? (timeMs, timeMs) : (Math.Min(oldestMs, timeMs), Math.Max(newestMs, timeMs));
        log.Insert(log.Bytes.Length, timeMs, item);
        lastMs = timeMs;
    }

    private protected override List<(long TimeMs, ReadOnlyMemory<byte> Item)> TakeAll()
    {
        List<(long, ReadOnlyMemory<byte>)> entries = new(log.Count);
        for (var offset = 0; offset < log.Bytes.Length;) entries.Add(log.Read(ref offset));
        (log, columns, unorderedCount) = (default, null, 0);
        return entries;
    }

    // Inserts an item after the last entry that is not newer. Returns false if the window is full of newer entries.
    private bool TryInsert(long timeMs, ReadOnlySpan<byte> item)
    {
        var (place, placeOffset) = (0, 0);
        for (int index = 0, offset = 0; index < log.Count; index++)
        {
            if (log.Read(ref offset).TimeMs <= timeMs) (place, placeOffset) = (index + 1, offset);
            else if (index >= unorderedCount) break;
        }

        if (place == 0 && log.Count == Topic.Window) return false;

        while (columns?.Count > place) columns.DropLast();
        parsedBytes = Math.Min(parsedBytes, placeOffset);
        if (place < unorderedCount) unorderedCount++;
        log.Insert(placeOffset, timeMs, item);
        oldestMs = Math.Min(oldestMs, timeMs);
        if (log.Count > Topic.Window) DropFirst();
        return true;
    }

    private void DropFirst()
    {
        var mayBeNewest = unorderedCount > 0 && FirstMs() == newestMs;
        parsedBytes = Math.Max(0, parsedBytes - log.DropFirst());
        if (columns?.Count > 0) columns.DropFirst();
        if (unorderedCount > 0) unorderedCount--;
        if (mayBeNewest) FindTimeRange();
    }

    private long FirstMs()
    {
        var offset = 0;
        return log.Read(ref offset).TimeMs;
    }

    // The entries from the index unorderedCount are sorted, so only the first and the last of them matter.
    private void FindTimeRange()
    {
        (oldestMs, newestMs) = (lastMs, lastMs);
        for (int index = 0, offset = 0; index <= unorderedCount; index++)
        {
            var timeMs = log.Read(ref offset).TimeMs;
            (oldestMs, newestMs) = (Math.Min(oldestMs, timeMs), Math.Max(newestMs, timeMs));
        }
    }
}
