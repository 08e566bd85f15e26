using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Devices;
using Analytics.Actors.Core.Windows.Samples;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Routing;

namespace Analytics.Actors.Engine.Stations.Devices;

/// <summary>
/// Passes a device's items through its protocol and its lookup. The resulting items stay in the actor if the device is its own station, and
/// otherwise go to their station by message. One instance serves a whole shard.
/// </summary>
/// <param name="delivery">Supplies the actor and the time, and collects the items that stay in the actor.</param>
internal sealed class DeviceDispatcher(ShardSettings settings, ShardOutputs outputs, DerivedItems delivery) : IDeviceHost
{
    private readonly DeviceMessages messages = new(settings, outputs);
    private DeviceWindow? emitting;

    string IDeviceOutput.Device => Actor.Id;

    ShardId IDeviceOutput.Shard => outputs.Shard;

    bool IDeviceOutput.IsDiverted => settings.DivertsViewItems;

    private Station Actor => delivery.Actor;

    private DeviceWindows Windows => Actor.Device ??= new DeviceWindows(Actor.Context.WindowContexts);

    /// <summary>Takes a frame or a lookup entry.</summary>
    public void Receive(TopicConfiguration topic, ReadOnlyMemory<byte> item, in ItemOrigin origin)
    {
        var window = Windows.Of(topic);
        var name = topic.Views is [var view, ..] ? view.Name : topic.Name;
        Actor.Windows.UseClock(Actor, window.Context);
        emitting = window;
        try
        {
            if (!window.IsPlaced) Place(window);
            if (!window.Receive(item, origin, this, ClockMs(window))) outputs.Raise(new RecordFiltered(outputs.Shard, name));
        }
        catch (Exception cause) when (cause is not OutOfMemoryException)
        {
            Reject(name, RecordFault.Of($"apply the item to {topic.Name}", cause), item, origin);
        }

        Note(window, name);
    }

    /// <summary>Applies an entry before its turn, which covers the earlier records too. Returns false if the device has had an entry before.</summary>
    public bool TryApplyEarly(FirstEntry entry)
    {
        if (Windows.WasAssigned(entry.Lookup)) return false;
        // A later time would let this copy override the entries that follow the original.
        var fromMs = Math.Min(entry.Origin.TimestampMs, ClockMs(Windows.Of(entry.Lookup)));
        Receive(entry.Lookup, entry.Item, entry.Origin with { TimestampMs = fromMs });
        return true;
    }

    /// <summary>Takes an item of a declaration with a lookup.</summary>
    public void Route(TopicConfiguration topic, ReadOnlySpan<byte> item, in ItemOrigin origin)
    {
        var lookup = LookupOf(topic);
        Note(Windows.Route(lookup, topic, item, origin, this, ClockMs(Windows.Of(lookup))), topic.Name);
    }

    /// <summary>See <see cref="DeviceWindow.Place"/>.</summary>
    public void Place()
    {
        foreach (var window in Windows.All.All) Place(window);
    }

    /// <inheritdoc cref="DeviceWindow.TryRedirect"/>
    public bool TryRedirect(TopicConfiguration view, ReadOnlyMemory<byte> item, in ItemOrigin origin, bool isReplayed)
    {
        if (view.View is not { HasTimers: true }) return false;
        try
        {
            foreach (var window in (Actor.Device?.All ?? default).All)
                if (window.TryRedirect(view, item, origin, isReplayed, this)) return true;
            return false;
        }
        catch (Exception cause) when (cause is not OutOfMemoryException)
        {
            Reject(view.Name, RecordFault.Of($"apply the item to {view.Name}", cause), item, origin);
            return true;
        }
    }

    /// <summary>Delivers or rejects the held items that are due.</summary>
    public void TimePassed()
    {
        foreach (var window in Windows.All.All)
        {
            if (window.DueMs > window.Context.GroupClock.TimersAt(delivery.NowMs)) continue;
            outputs.Raise(new TimerFired(outputs.Shard, "device", Actor.Id));
            Actor.Windows.UseClock(Actor, window.Context);
            emitting = window;
            window.TimePassed(this, ClockMs(window));
            Note(window, window.Topic.Name);
        }
    }

    /// <summary>See <see cref="DeviceWindow.Forget"/>.</summary>
    public void Forget()
    {
        foreach (var window in Windows.All.All) window.Forget(this, ClockMs(window));
    }

    /// <inheritdoc cref="DeviceMessages.Send"/>
    public bool Send() => messages.Send();

    /// <inheritdoc cref="DeviceMessages.TryRelay"/>
    public bool TryRelay(TopicConfiguration topic, ReadOnlySpan<byte> item, in ItemOrigin origin) =>
        messages.TryRelay(Actor.Id, topic, item, origin, delivery.Current, delivery.NowMs);

    public void Reject(string topic, Rejection reason, ReadOnlyMemory<byte> item, in ItemOrigin origin) =>
        delivery.Reject(topic, reason, item, origin);

    void IDeviceOutput.Raise(ShardEvent raised) => outputs.Raise(raised);

    ISourceState IDeviceOutput.SourceOf(TopicConfiguration protocol) => Actor.Context.IdleClocks.ObserverOf(protocol);

    long IDeviceOutput.SourceClockMs(TopicConfiguration protocol) => Actor.Context.IdleClocks.SourceClockMs(protocol, delivery.NowMs);

    TopicConfiguration? IDeviceOutput.FindTopic(string name) => settings.Pipeline.Topics.GetValueOrDefault(name);

    void IDeviceOutput.Emit(TopicConfiguration topic, ReadOnlySpan<byte> item, in ItemOrigin origin)
    {
        if (settings.DivertsViewItems && topic.View is not null)
            outputs.Raise(
                new ViewItemDiverted(outputs.Shard, Actor.Id, topic, item.ToArray(), origin.TimestampMs, emitting?.FinalUntilMs ?? 0));
        else if (topic.Lookup is null) delivery.AddCopy(topic, item, origin);
        else Route(topic, item, origin);
    }

    // Observers, lookups, messages and event-time windows need the JSON.
    void IDeviceOutput.Emit(TopicConfiguration view, in DeviceSample sample, in ItemOrigin origin)
    {
        var staysInActor = !settings.DivertsViewItems && view.Lookup is null && !messages.Relays(view, delivery.Current);
        if (staysInActor && Actor.Context.WindowContexts.Of(view).Spans.Length == 0) delivery.Add(view, sample, origin);
        else ((IDeviceOutput)this).Emit(view, sample.ToJson(), origin);
    }

    void IDeviceOutput.Forward(string station, TopicConfiguration topic, ReadOnlySpan<byte> item, in ItemOrigin origin) =>
        messages.Add(station, topic, item, origin, delivery.Current, delivery.NowMs);

    void IDeviceOutput.Keep(TopicConfiguration topic, ReadOnlySpan<byte> item, in ItemOrigin origin) =>
        delivery.AddCopy(topic, item, origin);

    string? IDeviceHost.EntryOf(TopicConfiguration view) => view.Lookup is null ? null : Windows.EntryOf(LookupOf(view), Actor.Id);

    void IDeviceHost.FollowEntry(TopicConfiguration view, in ItemOrigin origin) => Windows.FollowEntry(LookupOf(view), view, origin, this);

    void IDeviceHost.DropItems(TopicConfiguration view, LookupConfiguration? except) => Windows.DropItems(view, except);

    TopicWindow? IDeviceHost.FindOwnWindow(TopicConfiguration view) => Actor.Windows.Find(view.Name);

    void IDeviceHost.OwnWindowChanged(TopicWindow window)
    {
        if (window.IsEmpty) Actor.Remove(window.Topic, default, delivery.NowMs);
        else Actor.Windows.Touch(window);
    }

    string IDeviceHost.ChannelOf(TopicConfiguration view) => messages.ChannelOf(view);

    void IDeviceHost.ForwardAfter(string channel, string station, TopicConfiguration view, ReadOnlySpan<byte> item, in ItemOrigin origin) =>
        messages.AddAfter(channel, station, view, item, origin, delivery.NowMs);

    private TopicConfiguration LookupOf(TopicConfiguration topic) => settings.Pipeline.DeviceWindows[topic.Lookup!.WindowName];

    private void Place(DeviceWindow window)
    {
        window.IsPlaced = true;
        if (!settings.DivertsViewItems) window.Place(this, ClockMs(window));
    }

    private void Note(DeviceWindow window, string topic)
    {
        emitting = null;
        Actor.Timers.Wake(Actor, window.Context.GroupClock, window.DueMs);
        StationWindows.ReportWarnings(Actor, window.Context, topic);
    }

    private long ClockMs(DeviceWindow window) => window.Context.GroupClock.At(delivery.NowMs);
}
