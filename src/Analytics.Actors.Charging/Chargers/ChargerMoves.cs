using Analytics.Actors.Charging.Reliability;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Windows.Devices;

namespace Analytics.Actors.Charging.Chargers;

/// <summary>
/// Moves a charger's guns when the view <c>availability</c> or <c>attempts</c> gets a lookup, loses it, or gets another one. The guns stay
/// at their station until the new lookup has an entry for the charger. From then on, <see cref="LookupWindow"/> moves them.
/// </summary>
/// <remarks>Invariant: a gun leaves its station in the same checkpoint that sends it to the next one. The charger's own station is the same
/// actor, so it can hand over its history. A site cannot.</remarks>
internal sealed class ChargerMoves(Charger charger, IDeviceHost host, long nowMs)
{
    // An item must fit into a message, even if its intervals have many error codes.
    private const int IntervalsPerItem = 200;

    private readonly ChargerReliability reliability = charger.Reliability!;

    private ReliabilityState State => reliability.State;

    private ItemOrigin Origin => reliability.OriginAt(nowMs);

    private ChargerViews Views => new(charger, Origin);

    // Modules must not take a part of the history for the present state.
    private ChargerViews History => new(charger, Origin with { IsWarm = true });

    private IEnumerable<TopicConfiguration> Declared => charger.Context.Topic.Views.Where(view => view.View!.HasTimers);

    private IEnumerable<string> GunsAndPlaceholder => charger.State.Guns.Append(ChargerIds.WholeCharger);

    public void Place()
    {
        foreach (var view in Declared) Place(view);
    }

    /// <summary>Removes the guns from the sites that no lookup knows of.</summary>
    public void Forget()
    {
        foreach (var view in Declared)
            if (charger.State.PlacementOf(view) is { IsRouted: false, Station.Length: > 0 } placement) Leave(view, placement);
    }

    private void Place(TopicConfiguration view)
    {
        var placement = charger.State.PlacementOf(view) ?? AddPlacement(view);
        var hasNewLookup = placement.Lookup != (view.Lookup?.Name ?? "");
        // A former lookup would otherwise send its outdated items to the next station that it names.
        host.DropItems(view, except: hasNewLookup ? null : view.Lookup);
        var entry = host.EntryOf(view);
        if (hasNewLookup || (!placement.IsRouted && entry is not null))
        {
            Move(view, charger.State.Edit(placement), entry);
        }
        else if (entry is not null)
        {
            // Without an entry, the site keeps the history, so that a truncated table destroys nothing.
            host.FollowEntry(view, Origin);
            if (placement.Station != entry) charger.State.Edit(placement).Station = entry;
        }

        if (placement.Channel == host.ChannelOf(view)) return;
        charger.State.Edit(placement).Channel = host.ChannelOf(view);
        // New items can now overtake those in flight, which the station would then ignore.
        var hasStation = placement.IsOwn || placement.Station.Length > 0;
        if (!hasNewLookup && hasStation && view.Ocpp == OcppView.Availability && State.FirstMs != 0) ResendTimelines(view);
    }

    // Earlier releases stored no placement, and left the guns in the charger's own station when a lookup was added.
    private ViewPlacement AddPlacement(TopicConfiguration view)
    {
        var lookup = host.FindOwnWindow(view) is IGunWindow { HasOwnGuns: true } ? null : view.Lookup;
        var placement = new ViewPlacement
        {
            View = view.Name, Lookup = lookup?.Name ?? "", IsRouted = lookup is not null, Channel = host.ChannelOf(view),
        };
        charger.State.Placements.Add(placement);
        return placement;
    }

    private void Move(TopicConfiguration view, ViewPlacement placement, string? entry)
    {
        var station = view.Lookup is null ? "" : entry ?? placement.Station;
        var wasOwn = placement.IsOwn;
        var isSameSite = station.Length > 0 && station == placement.Station;
        if (placement.Station.Length > 0 && !isSameSite) Leave(view, placement);

        placement.Lookup = view.Lookup?.Name ?? "";
        placement.IsRouted = entry is not null;
        placement.Station = station;
        placement.ResentFromMs = Math.Max(State.FirstMs, State.FloorMs);
        if (wasOwn && !placement.IsOwn) HandOver(view);
        if (State.FirstMs == 0) return;
        if (view.Ocpp == OcppView.Availability) ResendTimelines(view);
        else if (State.HasAttempts) ResendAttempts(view, hasCounts: wasOwn || isSameSite);
    }

    private void Leave(TopicConfiguration view, ViewPlacement placement)
    {
        // The sequence begins again if the views were removed and declared again. It then follows the record timestamps, as it did before.
        var sequence = Math.Max(State.Sequence, State.FirstMs == 0 ? nowMs : 0);
        foreach (var gun in GunsAndPlaceholder)
        {
            var name = GunNames.AtSite(host.Device, gun);
            var removal = view.Ocpp == OcppView.Availability
                ? charger.Items.Availability(
                    new AvailabilityItem(host.Device, gun, State.AsOfMs, sequence, [], IsStable: false, IsRemoved: true), name, host)
                : charger.Items.Attempt(new AttemptItem(host.Device, gun, null, IsWithdrawn: false, IsRemoved: true), name, host);
            host.ForwardAfter(placement.Channel, placement.Station, view, removal, Origin);
        }
    }

    private void HandOver(TopicConfiguration view)
    {
        var window = host.FindOwnWindow(view);
        if (window is not IGunWindow { HasOwnGuns: true }) return;
        foreach (var timeline in (window as AvailabilityWindow)?.TakeOwnGuns() ?? [])
        {
            foreach (var part in timeline.Intervals.Chunk(IntervalsPerItem)) History.Send(view, timeline with { Intervals = part });
        }

        foreach (var item in (window as AttemptsWindow)?.TakeOwnGuns() ?? []) History.Send(view, item);
        host.OwnWindowChanged(window);
    }

    private void ResendTimelines(TopicConfiguration view)
    {
        foreach (var gun in reliability.Guns)
        {
            var timeline = GunIntervals.Of(State, gun, new TimelinePart(State.FloorMs, long.MinValue));
            Views.Send(view, reliability.ItemOf(gun, timeline) with { IsStable = true, Basis = State.Basis });
        }

        // The history still has the placeholder if its removal is in flight.
        if (charger.State.Guns.Count > 0) Views.Send(view, reliability.ItemOf(ChargerIds.WholeCharger, []) with { IsRemoved = true });
    }

    /// <param name="hasCounts">True if the station has already counted the attempts.</param>
    private void ResendAttempts(TopicConfiguration view, bool hasCounts)
    {
        foreach (var gun in reliability.Guns) Views.Send(view, reliability.ItemOf(gun, null, isWithdrawn: false));
        foreach (var gun in hasCounts ? [] : GunsAndPlaceholder)
        {
            foreach (var attempt in new GunVisits(State, gun, long.MinValue).Decided)
                Views.Send(view, reliability.ItemOf(attempt.Gun, attempt, isWithdrawn: false));
        }
    }
}
