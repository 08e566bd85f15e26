using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Routing;
using Analytics.Actors.Core.Windows.Devices;

namespace Analytics.Actors.Core.Stations.Devices;

/// <summary>
/// Passes a device's items through its protocol and its lookup. The resulting items stay in the actor if the device is its own station, and
/// otherwise go to their station by message. One instance serves a whole shard.
/// </summary>
/// <param name="delivery">Supplies the actor and the time, and collects the items that stay in the actor.</param>
internal sealed class DeviceDispatcher(ShardSettings settings, ShardOutputs outputs, DerivedItems delivery) : IDeviceOutput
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
            if (!window.Receive(item, origin, this, delivery.NowMs)) outputs.Raise(new RecordFiltered(outputs.Shard, name));
        }
        catch (Exception cause) when (cause is not OutOfMemoryException)
        {
            Reject(name, RecordFault.Of($"apply the item to {topic.Name}", cause), item, origin);
        }

        Note(window, name);
    }

    /// <summary>Takes an item of a declaration with a lookup.</summary>
    public void Route(TopicConfiguration topic, ReadOnlySpan<byte> item, in ItemOrigin origin)
    {
        var lookup = settings.Pipeline.DeviceWindows[topic.Lookup!.WindowName];
        Note(Windows.Route(lookup, topic, item, origin, this, delivery.NowMs), topic.Name);
    }

    /// <summary>Delivers or rejects the held items that are due.</summary>
    public void TimePassed()
    {
        foreach (var window in Windows.All.All)
        {
            if (window.DueMs > delivery.NowMs) continue;
            outputs.Raise(new TimerFired(outputs.Shard, "device", Actor.Id));
            Actor.Windows.UseClock(Actor, window.Context);
            emitting = window;
            window.TimePassed(this, delivery.NowMs);
            Note(window, window.Topic.Name);
        }
    }

    /// <summary>See <see cref="DeviceWindow.Forget"/>.</summary>
    public void Forget()
    {
        foreach (var window in Windows.All.All) window.Forget(this, delivery.NowMs);
    }

    /// <summary>Queues the items for other actors for the next checkpoint.</summary>
    public void Send() => messages.Send();

    public void Reject(string topic, Rejection reason, ReadOnlyMemory<byte> item, in ItemOrigin origin) =>
        delivery.Reject(topic, reason, item, origin);

    void IDeviceOutput.Raise(ShardEvent raised) => outputs.Raise(raised);

    ISourceObserver IDeviceOutput.ObserverOf(TopicConfiguration protocol) => Actor.Context.Progress.ObserverOf(protocol);

    long IDeviceOutput.SourceClockMs(TopicConfiguration protocol) => Actor.Context.Progress.SourceClockMs(protocol, delivery.NowMs);

    TopicConfiguration? IDeviceOutput.FindTopic(string name) => settings.Pipeline.Topics.GetValueOrDefault(name);

    void IDeviceOutput.Emit(TopicConfiguration topic, ReadOnlySpan<byte> item, in ItemOrigin origin)
    {
        if (settings.DivertsViewItems && topic.View is not null)
            outputs.Raise(
                new ViewItemDiverted(outputs.Shard, Actor.Id, topic, item.ToArray(), origin.TimestampMs, emitting?.FinalUntilMs ?? 0));
        else if (topic.Lookup is null) delivery.AddCopy(topic, item, origin);
        else Route(topic, item, origin);
    }

    void IDeviceOutput.Forward(string station, TopicConfiguration topic, ReadOnlySpan<byte> item, in ItemOrigin origin) =>
        messages.Add(station, topic.Name, item, origin, delivery.TraceParent);

    private void Note(DeviceWindow window, string topic)
    {
        emitting = null;
        Actor.Timers.NoteIdle(window.DueMs);
        StationWindows.ReportWarnings(Actor, window.Context, topic);
    }
}
