using System.Runtime.InteropServices;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Windows.Devices;
using Analytics.Actors.Core.Windows.Samples;
using Analytics.Actors.Core.Windows.Tables;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Stations.Devices;
using Analytics.Actors.Engine.Stations.Tables;

namespace Analytics.Actors.Engine.Stations;

/// <summary>The items of one station event that belong to one declaration.</summary>
internal readonly struct TopicItems(TopicConfiguration topic, in StationEvent stationEvent, bool isTombstone = false)
{
    public readonly TopicConfiguration Topic = topic;
    public readonly StationEvent Event = stationEvent;
    public readonly bool IsTombstone = isTombstone;

    /// <summary>The items in typed form. If there are any, the event has only their indexes.</summary>
    public ReadOnlyMemory<DeviceSample> Samples { get; init; }

    /// <summary>For a table, the edit that has added the items.</summary>
    public TableEdit? Edit { get; init; }

    /// <summary>True if there are no items, because deleted rows have already left the window.</summary>
    public bool IsRemoval { get; init; }
}

/// <summary>
/// Delivers the items of derived declarations to one actor. Items for a device go through the <see cref="DeviceDispatcher"/> first. The
/// items that stay in the actor are applied together, so that each module is called once. One instance serves a whole shard.
/// </summary>
internal sealed class DerivedItems(ShardSettings settings, ShardOutputs outputs)
{
    private static readonly Rejection UnknownTopic = new("unknown-topic", "The topic is not declared in the pipeline.");

    private readonly List<LocalItem> local = [];
    private readonly List<TopicItems> groups = [];
    private readonly Dictionary<string, long> applied = new(StringComparer.Ordinal);
    private ReadOnlyMemory<byte>[] items = new ReadOnlyMemory<byte>[4];
    private int[] indexes = new int[4];

    // Holds the items that a device emits until they are applied.
    private byte[] emitted = new byte[1024];
    private int emittedLength;
    private DeviceSample[] samples = new DeviceSample[4];
    private int sampleCount;

    private StationEvent current;

    // Consecutive items nearly always belong to the same window.
    private (string? Name, TopicConfiguration? Topic) latest;

    /// <summary>The actor, the time and the event of the delivery in progress.</summary>
    public Station Actor { get; private set; } = null!;
    public long NowMs { get; private set; }
    public ref readonly StationEvent Current => ref current;

    /// <summary>Called before the first item is applied to a station.</summary>
    public Action<Station>? StationAppears { get; set; }

    /// <summary>The number of station events applied, by declaration.</summary>
    public IReadOnlyDictionary<string, long> Applied => applied;

    public FirstEntries FirstEntries { get; } = new(settings, outputs.Shard);

    private DeviceDispatcher Devices => field ??= new DeviceDispatcher(settings, outputs, this);

    private StationTables Tables => field ??= new StationTables(settings, outputs, this, Devices);

    /// <summary>Delivers one station event.</summary>
    /// <param name="topics">The declaration or device window of each item.</param>
    /// <param name="isFromDevice">True if a device has already found the station of the items.</param>
    public void Deliver(Station to, in StationEvent arrived, string[] topics, bool isFromDevice, long timeMs)
    {
        if (!isFromDevice) ApplyFirstEntries(to, arrived, timeMs);
        Actor = to;
        NowMs = timeMs;
        current = arrived;
        var hasEntry = false;
        for (var index = 0; index < topics.Length; index++)
        {
            var item = arrived.Items.Span[index];
            var origin = new ItemOrigin(arrived.Source, arrived.Place.Offset, arrived.IndexOf(index), arrived.TimestampMs, arrived.IsWarm);
            if (topics[index] != latest.Name) latest = (topics[index], settings.Pipeline.FindWindow(topics[index]));
            var topic = latest.Topic;
            hasEntry |= topic is { IsDeviceWindow: true, Lookup: not null };
            if (topic is not { Scope: TopicScope.Station }) Reject(topics[index], UnknownTopic, item, origin);
            else if (topic.RowsOf is not null) Tables.Receive(topic, item, origin);
            else if (topic.IsDeviceWindow && (topic.IsTable || RowChanges.IsChange(item.Span))) Tables.ReceiveEntry(topic, item, origin);
            else if (topic.IsDeviceWindow) Devices.Receive(topic, item, origin);
            else if (Devices.TryRedirect(topic, item, origin, isReplayed: !isFromDevice)) continue;
            else if (topic.Lookup is not null && !isFromDevice) Devices.Route(topic, item.Span, origin);
            else if (isFromDevice || !Devices.TryRelay(topic, item.Span, origin)) AddLocal(topic, item, origin);
        }

        Finish();
        if (hasEntry) Place(to, timeMs);
    }

    /// <summary>See <see cref="DeviceWindow.Place"/>.</summary>
    public void Place(Station device, long timeMs)
    {
        if (device.Device is null) return;
        Actor = device;
        NowMs = timeMs;
        Devices.Place();
        Finish();
    }

    /// <summary>Fires the timers of an actor's device windows.</summary>
    public void TimePassed(Station device, long timeMs)
    {
        if (device.Device is null) return;
        ApplyFirstEntries(device, default, timeMs);
        Actor = device;
        NowMs = timeMs;
        Tables.TimePassed();
        Devices.TimePassed();
        Finish();
    }

    /// <summary>Tells the stations of a device that it is about to be deleted.</summary>
    public void Forget(Station device, long timeMs)
    {
        if (device.Device is null) return;
        Actor = device;
        NowMs = timeMs;
        Tables.Forget();
        Devices.Forget();
        Finish();
    }

    /// <summary>Applies the truncations of tables that an actor has not seen.</summary>
    public void Truncate(Station actor, long timeMs)
    {
        Actor = actor;
        NowMs = timeMs;
        Tables.Truncate();
        Finish();
    }

    /// <summary>Adds an item that a device has produced for its own actor. The bytes are valid only during the call.</summary>
    public void AddCopy(TopicConfiguration topic, ReadOnlySpan<byte> item, in ItemOrigin origin)
    {
        if (Devices.TryRelay(topic, item, origin)) return;
        // Earlier items keep the old array.
        if (emittedLength + item.Length > emitted.Length)
        {
            emitted = new byte[2 * Math.Max(emitted.Length, item.Length)];
            emittedLength = 0;
        }

        item.CopyTo(emitted.AsSpan(emittedLength));
        AddLocal(topic, emitted.AsMemory(emittedLength, item.Length), origin);
        emittedLength += item.Length;
    }

    /// <summary>Adds a sample that a device has produced for its own actor.</summary>
    public void Add(TopicConfiguration view, in DeviceSample sample, in ItemOrigin origin)
    {
        if (sampleCount == samples.Length) Array.Resize(ref samples, 2 * sampleCount);
        samples[sampleCount] = sample;
        local.Add(new LocalItem(view, default, origin, sampleCount++));
    }

    /// <summary>Triggers the modules of a table whose window has lost rows.</summary>
    public void AddRemoval(TopicConfiguration topic, in ItemOrigin origin) =>
        groups.Add(new TopicItems(topic, EventOf(topic.Name, origin)) { IsRemoval = true });

    public void Reject(string topic, Rejection reason, ReadOnlyMemory<byte> item, in ItemOrigin origin) =>
        RejectData(topic, reason, RowChanges.DataOf(item), origin);

    private void RejectData(string topic, Rejection reason, IEnumerable<ReadOnlyMemory<byte>> data, in ItemOrigin origin)
    {
        foreach (var item in data) outputs.Reject(EventOf(topic, origin).ToDeadLetter(0, RejectedForm.Item, Actor.Id, reason, item, NowMs));
    }

    // An entry that is just arriving in its own record needs no copy.
    private void ApplyFirstEntries(Station device, in StationEvent arrived, long timeMs)
    {
        if (FirstEntries.Take(device.Id) is not { } entries) return;
        Actor = device;
        NowMs = timeMs;
        var isChanged = false;
        foreach (var entry in entries)
            if ((entry.Origin.Source, entry.Origin.Offset) != (arrived.Source, arrived.Place.Offset)) isChanged |= Devices.TryApplyEarly(entry);
        if (!isChanged) return;
        Finish();
        Place(device, timeMs);
    }

    private void AddLocal(TopicConfiguration topic, ReadOnlyMemory<byte> item, in ItemOrigin origin)
    {
        // Only the station knows its id, which the items of the default topics contain.
        if (topic.View is { NamesStation: true } && !ItemFields.Has(item.Span, "\"stationId\""u8))
            item = DeviceWindow.WithField([.. "\"stationId\":"u8, .. JsonBuilder.Quote(Actor.Id)], item.Span);
        local.Add(new LocalItem(topic, item, origin));
    }

    // Groups consecutive items of the same declaration and record, and applies all groups at once.
    private void Finish()
    {
        if (Devices.Send()) current = current with { Batches = default };
        if (items.Length < local.Count)
        {
            items = new ReadOnlyMemory<byte>[local.Count];
            indexes = new int[local.Count];
        }

        var all = CollectionsMarshal.AsSpan(local);
        for (int first = 0, end; first < all.Length; first = end)
        {
            ref readonly var head = ref all[first];
            for (end = first; end < all.Length && (end == first || head.IsInGroupOf(all[end])); end++)
            {
                items[end] = all[end].Item;
                indexes[end] = all[end].Origin.Index;
            }

            var count = head.IsTombstone ? 0 : end - first;
            var group = EventOf(head.Topic.Name, head.Origin) with
            {
                Items = head.IsTyped ? default : items.AsMemory(first, count), ItemIndexes = indexes.AsMemory(first, count),
            };
            var isOfTable = Tables.KeepsRows(head.Topic) || RowChanges.IsChange(head.Item.Span);
            if (isOfTable && head.IsTombstone) Tables.Clear(head.Topic, head.Origin);
            if (isOfTable && !head.IsTombstone) AddRows(head.Topic, group, head.Origin);
            else groups.Add(new TopicItems(head.Topic, group, head.IsTombstone) { Samples = head.IsTyped ? samples.AsMemory(head.Sample, count) : default });
            CollectionsMarshal.GetValueRefOrAddDefault(applied, head.Topic.Name, out _)++;
        }

        // The edits of tables may have written to the actors of keys.
        Devices.Send();
        if (groups.Count > 0 && !Actor.Entry.IsCounted) StationAppears?.Invoke(Actor);
        if (groups.Count > 0 || !current.Batches.IsEmpty) Actor.Apply(CollectionsMarshal.AsSpan(groups), current, NowMs);
        Array.Clear(items, 0, local.Count);
        local.Clear();
        groups.Clear();
        emittedLength = sampleCount = 0;
        current = default;
    }

    private void AddRows(TopicConfiguration topic, in StationEvent changes, in ItemOrigin origin)
    {
        var edit = Tables.Edit(topic, changes.Items.Span, origin);
        if (edit.Added.Count == 0) return;
        var places = edit.Added.Count == changes.Items.Length ? changes.ItemIndexes : default;
        groups.Add(new TopicItems(topic, changes with { Items = edit.Added.ToArray(), ItemIndexes = places }) { Edit = edit });
    }

    // The dead letters of a derived declaration name the declaration. Their partition and offset refer to its source.
    private StationEvent EventOf(string topic, in ItemOrigin origin)
    {
        var isCurrent = origin.Source == current.Source && origin.Offset == current.Place.Offset;
        var replay = isCurrent && current.Replay is { } from ? new Core.Protocol.ReplayedFrom(from) { Topic = topic } : null;
        var place = new EventOffset(origin.Offset, origin.Index, 0);
        return new StationEvent(origin.Source with { Topic = topic }, place, origin.TimestampMs, default, default, default, replay)
        {
            TraceParent = current.TraceParent, IsReprocessed = isCurrent && current.IsReprocessed, IsWarm = origin.IsWarm,
        };
    }

    /// <param name="Sample">The index of the item's typed form, or -1 if the item is JSON.</param>
    private readonly record struct LocalItem(TopicConfiguration Topic, ReadOnlyMemory<byte> Item, ItemOrigin Origin, int Sample = -1)
    {
        public bool IsTyped => Sample >= 0;

        public bool IsTombstone => Item.IsEmpty && !IsTyped;

        public bool IsInGroupOf(in LocalItem other) => ReferenceEquals(Topic, other.Topic) && IsTyped == other.IsTyped
            && Origin with { Index = 0 } == other.Origin with { Index = 0 } && !IsTombstone && !other.IsTombstone;
    }
}
