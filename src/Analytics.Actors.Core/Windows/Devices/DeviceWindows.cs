using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Windows.Devices;

/// <summary>The state of a device in one lookup.</summary>
/// <param name="Station">The station that the device belongs to, or null if the device has no entry.</param>
/// <param name="HeldItems">The number of items that wait for an entry.</param>
internal sealed record DeviceEntry(string Lookup, string? Station, int HeldItems);

/// <summary>The state that an id has as a device: its protocol state and its lookup entries. Modules never see this state.</summary>
internal sealed class DeviceWindows(WindowContexts contexts)
{
    private NamedItems<DeviceWindow> windows;

    public NamedItems<DeviceWindow> All => windows;

    public bool IsEmpty
    {
        get
        {
            foreach (var window in windows.All)
                if (!window.IsEmpty) return false;
            return true;
        }
    }

    /// <summary>True if the next checkpoint must write or delete a row.</summary>
    public bool IsDirty
    {
        get
        {
            foreach (var window in windows.All)
                if (window.IsDirty) return true;
            return false;
        }
    }

    /// <summary>When the first held item is due, or <see cref="DueTimes.Never"/>.</summary>
    public long DueMs
    {
        get
        {
            var dueMs = DueTimes.Never;
            foreach (var window in windows.All) dueMs = Math.Min(dueMs, window.DueMs);
            return dueMs;
        }
    }

    /// <summary>Returns the window of one of <see cref="PipelineConfiguration.DeviceWindows"/>, and creates it on first use.</summary>
    public DeviceWindow Of(TopicConfiguration topic) => windows.TryGetValue(topic.Name, out var window) ? window : Create(topic);

    /// <summary>Forwards an item of a declaration to the device's station, or holds it. Returns the window of the lookup.</summary>
    public DeviceWindow Route(
        TopicConfiguration lookup, TopicConfiguration topic, ReadOnlySpan<byte> item, in ItemOrigin origin,
        IDeviceOutput output, long nowMs)
    {
        var window = (LookupWindow)Of(lookup);
        window.Route(topic, item, origin, output, nowMs);
        return window;
    }

    /// <summary>Returns the station of the device's present entry in a lookup, or null.</summary>
    public string? EntryOf(TopicConfiguration lookup, string device) => ((LookupWindow)Of(lookup)).StationAt(device, long.MaxValue);

    /// <summary>True if the device has had a station in a lookup, even if that entry was removed.</summary>
    public bool WasAssigned(TopicConfiguration lookup) => ((LookupWindow)Of(lookup)).WasAssigned;

    /// <summary>See <see cref="IDeviceHost.FollowEntry"/>.</summary>
    public void FollowEntry(TopicConfiguration lookup, TopicConfiguration view, in ItemOrigin origin, IDeviceOutput output) =>
        ((LookupWindow)Of(lookup)).FollowEntry(view, origin, output);

    /// <inheritdoc cref="IDeviceHost.DropItems"/>
    public void DropItems(TopicConfiguration view, LookupConfiguration? except)
    {
        foreach (var window in windows.All)
            if (window is LookupWindow lookup && lookup.Topic.Name != except?.WindowName) lookup.DropItems(view);
    }

    /// <summary>Returns the current entry of each lookup in which the device has a window.</summary>
    public List<DeviceEntry> EntriesOf(string device) =>
    [
        .. from window in windows.Values.OfType<LookupWindow>()
           select new DeviceEntry(window.Topic.Lookup!.Name, window.StationAt(device, long.MaxValue), window.HeldCount),
    ];

    /// <summary>Restores a window from its stored row. The row of another window type yields an empty window.</summary>
    public void Restore(TopicConfiguration topic, ReadOnlySpan<byte> state) => Create(topic).Restore(WindowState.Parser.ParseFrom(state));

    /// <summary>Clamps future processing times to the current time, after the clock was set back.</summary>
    public void LimitTimers(long nowMs)
    {
        foreach (var window in windows.All) window.LimitTimers(nowMs);
    }

    /// <summary>Replaces all windows with empty ones, so that the next checkpoint deletes their rows.</summary>
    public void Clear()
    {
        foreach (var window in windows.All) Create(window.Topic).IsDirty = true;
    }

    public void Saved()
    {
        foreach (var window in windows.All) window.IsDirty = false;
    }

    private DeviceWindow Create(TopicConfiguration topic)
    {
        var context = contexts.Of(topic);
        var window = topic switch
        {
            { RowsOf: not null } => new TableWindow(context),
            { Lookup: not null } => new LookupWindow(context),
            _ => topic.Protocol.CreateDeviceWindow(context),
        };
        windows.Set(window);
        return window;
    }
}
