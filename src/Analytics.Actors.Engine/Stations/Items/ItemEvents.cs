using System.Text;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Windows;
using Google.Protobuf;

namespace Analytics.Actors.Engine.Stations.Items;

/// <summary>Turns the items of one call for one declaration into station events.</summary>
internal static class ItemEvents
{
    /// <summary>Returns one event for each key, so that each receiving module is called once.</summary>
    public static RecordEvents Of(Station station, ModuleConfiguration module, TopicConfiguration topic, IReadOnlyList<OutgoingItem> items)
    {
        var record = new RecordEvents { Topic = topic.Name };
        var byKey = new Dictionary<string, RecordEvent>(StringComparer.Ordinal);
        if (topic.Shape == ShapeKind.Devices)
            foreach (var (key, removal) in Relist(station, module, topic, items)) Add(key, removal);
        foreach (var item in items) Add(item.Key, item.Json);
        return record;

        void Add(string key, ReadOnlyMemory<byte> json)
        {
            if (!byKey.TryGetValue(key, out var known)) record.Events.Add(byKey[key] = known = new RecordEvent { Station = key, Index = byKey.Count });
            known.Items.Add(UnsafeByteOperations.UnsafeWrap(json));
        }
    }

    /// <summary>Returns the events that remove a station from all its lists of one declaration.</summary>
    public static RecordEvents RemovalsOf(ListedDeviceState listed)
    {
        var removal = ByteString.CopyFrom(DeviceCode.RemovalOf(listed.Code.Span));
        var events = listed.Keys.Select((key, index) => new RecordEvent { Station = key, Index = index, Items = { removal } });
        return new RecordEvents { Topic = listed.Topic, Events = { events } };
    }

    // A station that sends itself as a device has moved if the keys differ from those of its previous call. Returns the removals for the former keys.
    private static List<(string Key, byte[] Removal)> Relist(
        Station station, ModuleConfiguration module, TopicConfiguration topic, IReadOnlyList<OutgoingItem> items)
    {
        var own = items.Where(item => IsSender(DeviceCode.Of(topic, item.Json.Span))).ToList();
        if (own.Count == 0) return [];
        var all = (station.Items ??= new StationItems()).Listed;
        if (all.Find(known => known.Module == module.Name && known.Topic == topic.Name) is not { } listed)
            all.Add(listed = new ListedDeviceState { Module = module.Name, Topic = topic.Name });
        var keys = own.Select(item => item.Key).Distinct().ToList();
        listed.Code = ByteString.CopyFrom(DeviceCode.Of(topic, own[0].Json.Span));
        var removal = DeviceCode.RemovalOf(listed.Code.Span);
        List<(string, byte[])> removals = [.. listed.Keys.Except(keys).Select(key => (key, removal))];
        listed.Keys.Clear();
        listed.Keys.AddRange(keys);
        return removals;

        bool IsSender(ReadOnlySpan<byte> code) =>
            !code.IsEmpty && StationIds.Read(code, Core.Windows.Validation.ItemValidator.Kind(code), out var id) is null
            && StationIds.InCase(Encoding.UTF8.GetString(id), topic.IdCase) == station.Id;
    }
}
