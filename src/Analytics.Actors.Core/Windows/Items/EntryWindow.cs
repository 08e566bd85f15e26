using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Windows.Validation;

namespace Analytics.Actors.Core.Windows.Items;

/// <summary>A window that keeps whole items, and stores them as an <see cref="EntriesState"/>.</summary>
internal abstract class EntryWindow(WindowContext context) : TopicWindow(context)
{
    private static readonly Rejection Outdated = new("late-entry", "The item is older than all entries of the station's full window. "
        + "Remove the topic's \"time\" to keep items in the order of their arrival, or use the mode \"replace\" if only the newest item matters.");

    // Each of these late items of a record moves the newer entries. The further ones are merged with the window at once.
    private protected const int InsertedSinglyMax = 8;

    /// <summary>Restores the newest entries that the topic's current configuration accepts.</summary>
    internal void Restore(EntriesState state)
    {
        foreach (var entry in state.Entries)
        {
            var item = entry.Item.Memory;
            if (ItemValidator.CheckStored(Context, ref item, out _)) Append(entry.TimeMs, item.Span);
        }

        MarkChanged();
    }

    /// <summary>Rejects an item that is older than all entries of the full window, or only counts it if no module needs every item.</summary>
    private protected void ReportOutdated(long timeMs, int index, ReadOnlyMemory<byte> item, ref List<RejectedItem>? rejected)
    {
        if (Context.NeedsEveryItem) (rejected ??= []).Add(new RejectedItem(index, Outdated, item));
        else Context.Times.WarnOutdated(timeMs);
    }

    /// <summary>Returns a list for the items that a record adds, if its later items can evict earlier ones that a module must see.</summary>
    private protected List<(long TimeMs, int Index)>? TrackAdded(int itemCount) => itemCount > 1 && Context.NeedsEveryItem ? [] : null;

    /// <summary>Rejects the added items that no call will see, because their own record has evicted them.</summary>
    /// <param name="oldestMs">No entry of the window is older.</param>
    private protected void RejectEvicted(
        List<(long TimeMs, int Index)> added, long oldestMs, ReadOnlySpan<ReadOnlyMemory<byte>> items, ref List<RejectedItem>? rejected)
    {
        var evictedCount = Math.Max(added.Count - Topic.Window, added.Count(item => item.TimeMs < oldestMs));
        if (evictedCount == 0) return;
        var reason = new Rejection("window-full", $"Newer items of the same record have evicted this item from the station's window of {Topic.Window}. "
            + "Increase \"window\", or use the mode \"replace\" if only the last items matter.");
        foreach (var (_, index) in added.Order().Take(evictedCount)) (rejected ??= []).Add(new RejectedItem(index, reason, items[index]));
    }

    /// <summary>Puts each late item after the last entry that is not newer. Returns true if the window has kept one of them.</summary>
    /// <param name="late">The items with their indexes in <paramref name="items"/>.</param>
    private protected bool MergeLate(
        List<(long TimeMs, int Index, ReadOnlyMemory<byte> Item)> late, int capacity, ReadOnlySpan<ReadOnlyMemory<byte>> items,
        List<(long TimeMs, int Index)>? added, ref List<RejectedItem>? rejected)
    {
        var waiting = new Stack<(long TimeMs, int Index, ReadOnlyMemory<byte> Item)>(late.OrderBy(item => item.TimeMs));
        var entries = new Stack<(long TimeMs, ReadOnlyMemory<byte> Item)>(TakeAll());
        var merged = new Stack<(long TimeMs, ReadOnlyMemory<byte> Item)>();
        while (merged.Count < capacity && waiting.Count + entries.Count > 0)
        {
            if (entries.Count > 0 && (waiting.Count == 0 || entries.Peek().TimeMs > waiting.Peek().TimeMs))
            {
                merged.Push(entries.Pop());
                continue;
            }
            var (timeMs, index, item) = waiting.Pop();
            merged.Push((timeMs, item));
            added?.Add((timeMs, index));
        }
        foreach (var (timeMs, item) in merged) Append(timeMs, item.Span);
        foreach (var (timeMs, index, _) in waiting) ReportOutdated(timeMs, index, items[index], ref rejected);
        return waiting.Count < late.Count;
    }

    /// <summary>Empties the window, and returns its entries with the oldest first. Their bytes stay unchanged.</summary>
    private protected abstract List<(long TimeMs, ReadOnlyMemory<byte> Item)> TakeAll();

    /// <summary>Appends an entry. A full window first drops its oldest entry.</summary>
    private protected abstract void Append(long timeMs, ReadOnlySpan<byte> item);
}
