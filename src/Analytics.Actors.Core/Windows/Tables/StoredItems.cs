using Analytics.Actors.Core.Protocol;
using Google.Protobuf;

namespace Analytics.Actors.Core.Windows.Tables;

/// <summary>Reads and removes the items of a window through its stored form, which all windows of whole items share.</summary>
internal static class StoredItems
{
    /// <summary>Returns the items with their times, oldest first. A grid has no items.</summary>
    public static List<(long TimeMs, ByteString Item)> Of(TopicWindow window)
    {
        var state = WindowState.Parser.ParseFrom(window.Save());
        return
        [
            .. (state.Entries?.Entries ?? []).Select(entry => (entry.TimeMs, entry.Item)),
            .. (state.Devices?.Devices ?? []).Select(device => (device.TimeMs, device.Item)),
            .. SecondsOf(state).SelectMany(second => second.Items.Select(item => (second.NewestTimeMs, item))),
        ];
    }

    /// <summary>Returns an item as a window of this context would store it, or null if the window would reject it.</summary>
    public static ByteString? FormOf(WindowContext context, ReadOnlyMemory<byte> item, long recordMs, long clockMs)
    {
        var window = TopicWindows.Create(context);
        window.Apply([item], recordMs, clockMs);
        context.Times.TakeWarnings();
        return Of(window) is [var stored] ? stored.Item : null;
    }

    /// <summary>Returns a copy of the window without its newest item that matches, or null if none does.</summary>
    public static TopicWindow? Without(TopicWindow window, Func<ByteString, bool> matches)
    {
        var state = WindowState.Parser.ParseFrom(window.Save());
        var isRemoved = TryRemove(state.Entries?.Entries, entry => matches(entry.Item))
            || TryRemove(state.Devices?.Devices, device => matches(device.Item))
            || SecondsOf(state).Reverse().Any(second => TryRemove(second.Items, matches));
        return isRemoved ? TopicWindows.Load(window.Context, state.ToByteArray()) : null;
    }

    private static IEnumerable<SecondState> SecondsOf(WindowState state) => new[] { state.Seconds?.Closed, state.Seconds?.Open }.OfType<SecondState>();

    private static bool TryRemove<T>(IList<T>? entries, Func<T, bool> matches)
    {
        for (var index = (entries?.Count ?? 0) - 1; index >= 0; index--)
        {
            if (!matches(entries![index])) continue;
            entries.RemoveAt(index);
            return true;
        }

        return false;
    }
}
