using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Core.Windows.Devices;

/// <summary>What <see cref="DeviceWindow.Place"/> needs from the device's actor.</summary>
internal interface IDeviceHost : IDeviceOutput
{
    /// <summary>Returns the device's present entry in the lookup of a view. Null if it has none, or if the view has no lookup.</summary>
    string? EntryOf(TopicConfiguration view);

    /// <summary>Moves the newest items of a view to the present entry of its lookup.</summary>
    void FollowEntry(TopicConfiguration view, in ItemOrigin origin);

    /// <summary>Makes the device's lookups forget the newest and the held items of a view.</summary>
    /// <param name="except">The lookup that keeps them, or null.</param>
    void DropItems(TopicConfiguration view, LookupConfiguration? except);

    /// <summary>Returns the window that the device has as its own station, or null.</summary>
    TopicWindow? FindOwnWindow(TopicConfiguration view);

    /// <summary>Reports that the device has taken data out of such a window.</summary>
    void OwnWindowChanged(TopicWindow window);

    /// <summary>Returns the name of the channel that carries the items of a view. The name depends on the pipeline's lookups.</summary>
    string ChannelOf(TopicConfiguration view);

    /// <summary>Sends an item to a station so that it cannot overtake the items that are in flight in a channel.</summary>
    void ForwardAfter(string channel, string station, TopicConfiguration view, ReadOnlySpan<byte> item, in ItemOrigin origin);
}
