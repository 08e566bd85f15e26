using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Windows.Validation;

namespace Analytics.Actors.Core.Windows.Items;

/// <summary>A window that keeps whole items, and stores them as an <see cref="EntriesState"/>.</summary>
internal abstract class EntryWindow(WindowContext context) : TopicWindow(context)
{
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

    /// <summary>Appends an entry. A full window first drops its oldest entry.</summary>
    private protected abstract void Append(long timeMs, ReadOnlySpan<byte> item);
}
