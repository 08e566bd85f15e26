using System.Runtime.InteropServices;
using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Windows.Devices;
using Analytics.Actors.Core.Windows.Shaping;

namespace Analytics.Actors.Core.Stations;

/// <summary>The items of one station event that belong to one declaration. No items mean a tombstone.</summary>
internal readonly record struct TopicItems(TopicConfiguration Topic, StationEvent Event);

/// <summary>
/// Delivers the items of derived declarations to one actor. Items for a device pass through its OCPP protocol and its lookup, and then go to their
/// station by message. The items that stay in the actor are applied together, so that each module is called once. One instance serves a whole shard.
/// </summary>
internal sealed class DerivedItems(PipelineConfiguration pipeline, ShardOutputs outputs) : IDeviceOutput
{
    private static readonly Rejection UnknownTopic = new("unknown-topic", "The topic is not declared in the pipeline.");

    private readonly List<(TopicConfiguration Topic, ReadOnlyMemory<byte> Item, ItemOrigin Origin)> local = [];
    private readonly List<TopicItems> groups = [];
    private readonly Dictionary<string, long> applied = new(StringComparer.Ordinal);
    private ReadOnlyMemory<byte>[] items = new ReadOnlyMemory<byte>[4];
    private int[] indexes = new int[4];

    // Holds the items that a device emits until they are applied.
    private byte[] emitted = new byte[1024];
    private int emittedLength;

    private Station actor = null!;
    private StationEvent current;
    private long nowMs;

    /// <summary>Called before the first item is applied to a station.</summary>
    public Action<Station>? StationAppears { get; set; }

    /// <summary>Sends the items of devices. The shard sets it before the first delivery.</summary>
    public DeviceMessages? Messages { get; set; }

    /// <summary>The number of station events applied, by declaration.</summary>
    public IReadOnlyDictionary<string, long> Applied => applied;

    string IDeviceOutput.Device => actor.Id;

    /// <summary>Delivers one station event.</summary>
    /// <param name="topics">The declaration or device window of each item.</param>
    /// <param name="isFromDevice">True if a device has already found the station of the items.</param>
    public void Deliver(Station to, in StationEvent arrived, string[] topics, bool isFromDevice, long timeMs)
    {
        (actor, current, nowMs) = (to, arrived, timeMs);
        for (var index = 0; index < topics.Length; index++)
        {
            var item = arrived.Items.Span[index];
            var origin = new ItemOrigin(arrived.Source, arrived.Place.Offset, arrived.IndexOf(index), arrived.TimestampMs, arrived.IsWarm);
            var topic = pipeline.FindWindow(topics[index]);
            if (topic is not { Scope: TopicScope.Station }) Reject(topics[index], UnknownTopic, item, origin);
            else if (topic.IsDeviceWindow) Receive(topic, item, origin);
            else if (topic.Lookup is not null && !isFromDevice) Route(topic, item.Span, origin);
            else AddLocal(topic, item, origin);
        }

        Finish();
    }

    /// <summary>Fires the timers of an actor's device windows.</summary>
    public void TimePassed(Station device, long timeMs)
    {
        (actor, current, nowMs) = (device, default, timeMs);
        foreach (var window in device.Windows.All)
        {
            if (window is not DeviceWindow due || due.DueMs > timeMs) continue;
            outputs.Raise(new TimerFired(outputs.Shard, "device", device.Id));
            device.UseClock(due);
            due.TimePassed(this, timeMs);
            device.NoteDevice(due, due.Topic.Name);
        }

        Finish();
    }

    TopicConfiguration? IDeviceOutput.FindTopic(string name) => pipeline.Topics.GetValueOrDefault(name);

    void IDeviceOutput.Emit(TopicConfiguration topic, ReadOnlySpan<byte> item, in ItemOrigin origin)
    {
        if (topic.Lookup is not null)
        {
            Route(topic, item, origin);
            return;
        }

        // Earlier items keep the old array.
        if (emittedLength + item.Length > emitted.Length) (emitted, emittedLength) = (new byte[2 * Math.Max(emitted.Length, item.Length)], 0);
        item.CopyTo(emitted.AsSpan(emittedLength));
        AddLocal(topic, emitted.AsMemory(emittedLength, item.Length), origin);
        emittedLength += item.Length;
    }

    void IDeviceOutput.Forward(string station, TopicConfiguration topic, ReadOnlySpan<byte> item, in ItemOrigin origin) =>
        Messages!.Add(station, topic.Name, item, origin, current.TraceParent);

    public void Reject(string topic, Rejection reason, ReadOnlyMemory<byte> item, in ItemOrigin origin) =>
        outputs.Reject(EventOf(topic, origin).ToDeadLetter(0, RejectedForm.Item, actor.Id, reason, item, nowMs));

    private void Receive(TopicConfiguration topic, ReadOnlyMemory<byte> item, in ItemOrigin origin)
    {
        var window = (DeviceWindow)actor.WindowOf(topic);
        var name = topic.OcppViews is [var view, ..] ? view.Name : topic.Name;
        actor.UseClock(window);
        try
        {
            if (!window.Receive(item, origin, this, nowMs)) outputs.Raise(new RecordFiltered(outputs.Shard, name));
        }
        catch (Exception cause) when (cause is not OutOfMemoryException)
        {
            Reject(name, RecordFault.Of($"apply the item to {topic.Name}", cause), item, origin);
        }

        actor.NoteDevice(window, name);
    }

    private void Route(TopicConfiguration topic, ReadOnlySpan<byte> item, in ItemOrigin origin)
    {
        var lookup = (LookupWindow)actor.WindowOf(pipeline.DeviceWindows[topic.Lookup!.WindowName]);
        lookup.Route(topic, item, origin, this, nowMs);
        actor.NoteDevice(lookup, topic.Name);
    }

    private void AddLocal(TopicConfiguration topic, ReadOnlyMemory<byte> item, in ItemOrigin origin)
    {
        // Only the station knows its id, which the items of the default topics contain.
        if (topic.Ocpp is OcppView.Sessions or OcppView.Errors && !ItemFields.Has(item.Span, "\"stationId\""u8))
            item = DeviceWindow.WithField([.. "\"stationId\":"u8, .. JsonBuilder.Quote(actor.Id)], item.Span);
        local.Add((topic, item, origin));
    }

    // Groups consecutive items of the same declaration and record, and applies all groups at once.
    private void Finish()
    {
        Messages?.Send();
        if (items.Length < local.Count) (items, indexes) = (new ReadOnlyMemory<byte>[local.Count], new int[local.Count]);
        var all = CollectionsMarshal.AsSpan(local);
        for (int first = 0, end; first < all.Length; first = end)
        {
            ref readonly var head = ref all[first];
            for (end = first; end < all.Length && IsSameGroup(all, first, end); end++) (items[end], indexes[end]) = (all[end].Item, all[end].Origin.Index);
            var count = head.Item.IsEmpty ? 0 : end - first;
            groups.Add(new TopicItems(head.Topic, EventOf(head.Topic.Name, head.Origin) with
            {
                Items = items.AsMemory(first, count), ItemIndexes = indexes.AsMemory(first, count),
            }));
            CollectionsMarshal.GetValueRefOrAddDefault(applied, head.Topic.Name, out _)++;
        }

        if (groups.Count > 0 && !actor.IsCounted) StationAppears?.Invoke(actor);
        if (groups.Count > 0 || !current.Batches.IsEmpty) actor.Apply(CollectionsMarshal.AsSpan(groups), current, nowMs);
        Array.Clear(items, 0, local.Count);
        local.Clear();
        groups.Clear();
        (emittedLength, current) = (0, default);
    }

    private static bool IsSameGroup(ReadOnlySpan<(TopicConfiguration Topic, ReadOnlyMemory<byte> Item, ItemOrigin Origin)> all, int first, int other) =>
        first == other || (ReferenceEquals(all[first].Topic, all[other].Topic) && all[first].Origin with { Index = 0 } == all[other].Origin with { Index = 0 }
            && !all[first].Item.IsEmpty && !all[other].Item.IsEmpty);

    // The dead letters of a derived declaration name the declaration. Their partition and offset refer to its source.
    private StationEvent EventOf(string topic, in ItemOrigin origin)
    {
        var isCurrent = origin.Source == current.Source && origin.Offset == current.Place.Offset;
        var replay = isCurrent && current.Replay is { } from ? new Protocol.ReplayedFrom(from) { Topic = topic } : null;
        var place = new EventOffset(origin.Offset, origin.Index, 0);
        return new StationEvent(origin.Source with { Topic = topic }, place, origin.TimestampMs, default, default, default, replay)
        {
            TraceParent = current.TraceParent, IsReprocessed = isCurrent && current.IsReprocessed, IsWarm = origin.IsWarm,
        };
    }
}
