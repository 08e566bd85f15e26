using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Engine.Stations.Items;

/// <summary>Gives the calls of one shard their places, and moves their items to the outbox in that order.</summary>
/// <remarks>Invariant: from the outcome of its call on, each checkpoint has an item either in the row of its station or in the outbox.</remarks>
internal sealed class ItemSender
{
    /// <summary>An offline run has no merge, so only a single channel keeps the order of all items.</summary>
    public const string OfflineLink = "#items";

    // A link of devices or of a module may fill this share of the outbox, so that the other messages and the uploads keep the rest.
    private const int OutboxShare = 8;

    // No id and no name has a control character, so a shorter one sorts first.
    private const char PathSeparator = '\u0001';

    private readonly StationContext context;
    private readonly ShardOutputs outputs;
    private readonly Dictionary<(string Module, string Topic), ItemLink> links;

    // The group of each sender, and of each module whose results a sender waits for.
    private readonly Dictionary<string, SendingGroup> byModule = new(StringComparer.Ordinal);
    private readonly List<SendingGroup> groups = [];
    private readonly Action<UnsentItems> send;

    public ItemSender(StationContext context)
    {
        this.context = context;
        outputs = context.Outputs;
        send = Send;
        links = context.Pipeline.Groups.ItemLinks.ToDictionary(link => (link.Module, link.Topic));
        foreach (var link in links.Values) AddWithDependencies(context.Modules[link.Module]);
    }

    /// <summary>The index in its record of the station event that is being applied. Null for any other cause.</summary>
    public int? EventIndex { get; set; }

    /// <summary>The place of the call whose outcome is being applied, or null.</summary>
    public CallPlace? Returning { get; set; }

    /// <summary>Is called when a station's items have left.</summary>
    public Action<Station>? StationChanged { get; set; }

    public int UnsentCount { get; private set; }

    private long BytesMax => outputs.Settings.OutboxBytesMax / OutboxShare;

    public SendingGroup? GroupOf(GroupClock clock)
    {
        foreach (var group in groups)
            if (group.Clock == clock) return group;
        return null;
    }

    /// <summary>True if the items of a link wait for their receivers, so that their causes must wait too.</summary>
    public bool IsFull(GroupLink link)
    {
        if (outputs.Outbox.PendingBytesOf(MessageChannel.SourceOfGroup(link.Name)) > BytesMax) return true;
        return link is ItemLink { Module: var module } && byModule[module].IsFull;
    }

    /// <summary>True if any link of a module is full.</summary>
    public bool IsFull(ModuleConfiguration module)
    {
        foreach (var link in links.Values)
            if (link.Module == module.Name && IsFull(link)) return true;
        return false;
    }

    /// <summary>Returns the place of a call for the present cause, or null if the module's calls need none.</summary>
    /// <param name="sequence">A number that is the same for all calls of the cause, and higher for each later cause.</param>
    /// <param name="tag">Tells apart the calls of one module for one cause, and sorts in their order.</param>
    /// <param name="timerMs">The due time if the cause is the timer of a module.</param>
    public CallPlace? PlaceOf(Station station, string module, long sequence, string tag, long? timerMs, long nowMs)
    {
        if (byModule.Count == 0 || !byModule.TryGetValue(module, out var group)) return null;
        var place = timerMs is null && Returning is { } earlier ? earlier : PlaceOfCause(station, group.Clock, sequence, timerMs, nowMs);
        return place with { Key = place.Key with { Path = place.Key.Path + tag + PathSeparator } };
    }

    /// <summary>Returns the place of a call whose wait for missing topics the present cause has ended. It precedes the cause's own call.</summary>
    /// <param name="number">Counts the waits that the cause has ended.</param>
    public CallPlace? PlaceAfterWait(Station station, string module, int number, long nowMs) => !byModule.ContainsKey(module) ? null
        : PlaceOf(station, module, context.Calls.NextTriggerId, FormattableString.Invariant($"\0{number:X8}"), null, nowMs);

    /// <summary>Lets later items wait for a call that has its input.</summary>
    public void Track(Station station, Trigger trigger)
    {
        if (trigger.Place is not null) byModule.GetValueOrDefault(trigger.Module)?.Track(station, trigger);
    }

    public void Untrack(Station station, Trigger trigger)
    {
        if (trigger.Place is not null) byModule.GetValueOrDefault(trigger.Module)?.Untrack(station, trigger);
    }

    /// <summary>Takes the valid items of a call that has succeeded.</summary>
    public void Add(Station station, ModuleConfiguration module, Trigger trigger, IReadOnlyList<OutgoingItem> items, long nowMs)
    {
        // The call may have been stored under a pipeline in which its module sent nothing.
        var place = trigger.Place ?? PlaceOf(station, module.Name, context.Calls.NextTriggerId, "", null, nowMs)!;
        foreach (var ofTopic in items.GroupBy(item => item.Topic))
        {
            var events = ItemEvents.Of(station, module, context.Pipeline.Topics[ofTopic.Key], [.. ofTopic]);
            events.TimestampMs = trigger.CauseMs;
            events.TraceParent = trigger.Traces.Newest ?? "";
            Hold(new UnsentItems(station, module.Name, place, events));
            outputs.Raise(new ItemsSent(outputs.Shard, station.Id, module.Name, ofTopic.Key, trigger.CauseMs, [.. ofTopic]));
        }
        station.CoreIsDirty = true;
    }

    /// <summary>Removes an erased station from the lists of devices that it has sent itself to.</summary>
    public void Unlist(Station station, long nowMs)
    {
        foreach (var listed in station.Items?.Listed ?? [])
        {
            if (!links.ContainsKey((listed.Module, listed.Topic))) continue;
            var events = ItemEvents.RemovalsOf(listed);
            events.TimestampMs = byModule[listed.Module].Clock.At(nowMs);
            // The sequence puts the removals after the station's unsent items.
            var place = PlaceOf(station, listed.Module, 0, "", null, nowMs)! with { Sequence = context.Calls.NextTriggerId };
            Hold(new UnsentItems(station, listed.Module, place, events));
        }
        station.Items?.Listed.Clear();
    }

    /// <summary>Takes items that are new or were loaded. The pipeline may no longer have their link.</summary>
    public void Hold(UnsentItems items)
    {
        (items.Station.Items ??= new StationItems()).Unsent.Add(items);
        var group = byModule.GetValueOrDefault(items.Module) ?? GroupFor(outputs.Clocks.Of(group: null));
        group.Add(items, LinkOf(items)?.Number ?? 0);
        UnsentCount++;
    }

    /// <summary>Queues the items whose turn has come for the next checkpoint. Returns true if there were any.</summary>
    public bool Release(in ShardStanding shard, long nowMs)
    {
        var count = UnsentCount;
        foreach (var group in groups) group.Release(shard, send, nowMs);
        return UnsentCount < count;
    }

    private CallPlace PlaceOfCause(Station station, GroupClock clock, long sequence, long? timerMs, long nowMs)
    {
        var clockMs = clock.At(nowMs);
        if (EventIndex is { } index && timerMs is null)
        {
            var key = clock.Index > 0 ? clock.KeyAt(nowMs) : new OrderKey(nowMs);
            return new CallPlace(clockMs, sequence, key with { Path = FormattableString.Invariant($"{key.Path}{index:X8}") }) { SinceMs = nowMs };
        }
        // A timer that a record has set for its own moment or earlier follows that record.
        var followsRecord = timerMs < clockMs || station.Windows.LastRecordMs(clock) >= clockMs;
        return new CallPlace(clockMs, followsRecord ? sequence : 0, new OrderKey(timerMs ?? clockMs) { Path = station.Id + PathSeparator }) { SinceMs = nowMs };
    }

    private ItemLink? LinkOf(UnsentItems items) => links.GetValueOrDefault((items.Module, items.Events.Topic));

    private void Send(UnsentItems items)
    {
        var settings = outputs.Settings;
        var name = settings.ReportsLogEnds ? ItemLink.NameOf(items.Module, items.Events.Topic) : OfflineLink;
        var key = items.Place.Key;
        var order = LinkOf(items) is { Number: var number } link && (link.IsMerged || !settings.ReportsLogEnds)
            ? EventOrder.Of(key with { Hops = key.Hops + 1, Path = FormattableString.Invariant($"{key.Path}{number:X4}") })
            : null;
        // No other event can belong between those of one call, so one entry for each shard is enough.
        foreach (var ofShard in items.Events.Events.GroupBy(routed => Murmur2.Partition(routed.Station, settings.ShardCount)))
        {
            var record = new RecordEvents
            {
                Topic = items.Events.Topic,
                Offset = StationEvent.NoOffset,
                PreviousOffset = -1,
                TimestampMs = items.Events.TimestampMs,
                TraceParent = items.Events.TraceParent,
                Rules = settings.ConfigurationVersion,
                FromDevice = true,
                Order = order,
                Events = { ofShard },
            };
            outputs.Forward(ofShard.Key, record, name);
        }
        UnsentCount--;
        items.Station.Items!.Unsent.Remove(items);
        items.Station.CoreIsDirty = true;
        StationChanged?.Invoke(items.Station);
    }

    private SendingGroup GroupFor(GroupClock clock)
    {
        if (GroupOf(clock) is not { } group) groups.Add(group = new SendingGroup(clock, context, BytesMax));
        return group;
    }

    private void AddWithDependencies(ModuleConfiguration module)
    {
        if (!byModule.TryAdd(module.Name, GroupFor(context.ClockOf(module)))) return;
        foreach (var topic in module.Topics.Where(context.Pipeline.IsLocalOutput))
            AddWithDependencies(context.Modules[context.Pipeline.Topics[topic].OutputOf!]);
    }
}
