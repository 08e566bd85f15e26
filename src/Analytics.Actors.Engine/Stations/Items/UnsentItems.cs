using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Engine.Stations.Items;

/// <summary>The items of an ended call for one declaration. Their station stores them until they enter the outbox.</summary>
/// <param name="events">One event for each receiving key, in all shards.</param>
internal sealed class UnsentItems(Station station, string module, CallPlace place, RecordEvents events)
{
    public Station Station => station;

    public string Module => module;

    public CallPlace Place => place;

    public RecordEvents Events => events;

    public int Bytes { get; } = events.CalculateSize();

    public int Count => events.Events.Sum(routed => routed.Items.Count);

    public UnsentItemsState Save() => new() { Module = module, Place = place.Save(), Events = events };
}

/// <summary>What a station keeps about the items of its modules. Only a station that sends items allocates this object.</summary>
internal sealed class StationItems
{
    public List<UnsentItems> Unsent { get; } = [];

    /// <summary>The lists of devices that contain this station. It leaves them when a module sends it to other keys.</summary>
    public List<ListedDeviceState> Listed { get; } = [];
}
