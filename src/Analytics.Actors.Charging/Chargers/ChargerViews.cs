using Analytics.Actors.Charging.Reliability;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Windows.Devices;

namespace Analytics.Actors.Charging.Chargers;

/// <summary>
/// Sends the items of the views <c>availability</c> and <c>attempts</c> to the station that has the charger's guns.
/// <see cref="ChargerMoves"/> determines that station.
/// </summary>
internal readonly struct ChargerViews(Charger charger, ItemOrigin origin)
{
    public void Send(AvailabilityItem item)
    {
        foreach (var view in charger.Items.ViewsOf(OcppView.Availability)) Send(view, item);
    }

    public void Send(AttemptItem item)
    {
        foreach (var view in charger.Items.ViewsOf(OcppView.Attempts)) Send(view, item);
    }

    public void Send(TopicConfiguration view, AvailabilityItem item) =>
        Deliver(view, charger.Items.Availability(item, NameOf(view, item.Gun), charger.Output));

    public void Send(TopicConfiguration view, AttemptItem item) =>
        Deliver(view, charger.Items.Attempt(item, NameOf(view, item.Gun), charger.Output));

    /// <summary>
    /// Takes an item that may have been written for an earlier station: a replayed dead letter, or an item that the charger has sent to its
    /// own station. Returns false if the item needs no change.
    /// </summary>
    public bool TryRedirect(TopicConfiguration view, ReadOnlyMemory<byte> item, bool isReplayed)
    {
        if (charger.State.PlacementOf(view) is not { } placement) return false;
        if (placement.IsOwn && (!isReplayed || view.Lookup is null) && GunNames.IsOwn(item.Span)) return false;
        if (!GunNames.IsOwn(item.Span) && (!isReplayed || placement.IsRouted)) return false;
        if (view.Ocpp == OcppView.Attempts)
        {
            var attempt = ReliabilityJson.ReadAttempt(item);
            Send(view, attempt with { Gun = GunNames.NumberOf(attempt.Gun) });
            return true;
        }

        var update = ReliabilityJson.ReadAvailability(item);
        update = update with { Gun = GunNames.NumberOf(update.Gun) };
        if (isReplayed) Send(view, update);
        // The new station already has the part of the timeline that the charger sent when it moved.
        else if (update.Intervals is [var first, ..] && first.StartMs < placement.ResentFromMs)
            Send(view, update with { UntilMs = Math.Min(update.UntilMs ?? long.MaxValue, placement.ResentFromMs) });
        return true;
    }

    private string NameOf(TopicConfiguration view, string gun) =>
        charger.State.PlacementOf(view)?.IsOwn ?? view.Lookup is null ? gun : GunNames.AtSite(charger.Output.Device, gun);

    private void Deliver(TopicConfiguration view, ReadOnlySpan<byte> item)
    {
        var placement = view.Lookup is null ? null : charger.State.PlacementOf(view);
        if (placement is null or { IsRouted: true }) charger.Output.Emit(view, item, origin);
        else if (placement.IsOwn) charger.Output.Keep(view, item, origin);
        else charger.Output.Forward(placement.Station, view, item, origin);
    }
}

internal static class ViewPlacements
{
    extension(ViewPlacement placement)
    {
        /// <summary>True if the charger is its own station.</summary>
        public bool IsOwn => placement is { IsRouted: false, Station.Length: 0 };
    }
}
