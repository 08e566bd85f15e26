using Analytics.Actors.Charging.Reliability;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Timestamps;

namespace Analytics.Actors.Charging.Chargers;

/// <summary>Changes the events of a charger, and keeps the views, the guns of ids and the size limit consistent with them.</summary>
internal readonly struct EventRecorder(Charger charger, ChargerReliability views)
{
    private const int ReassignedIdsMax = 16;

    private ReliabilityState State => views.State;
    private ChargerEvents Events => views.Events;

    /// <summary>Adds an event of the current message. Returns false for a repeat, and for an event that is too old to matter.</summary>
    public bool TryAdd(ChargerEvent added)
    {
        if (Events.Contains(added)) return false;
        added.IsRejected = WasOvertakenByRejection(added);
        // An older event may be a repeat of a dropped one. A charger also reports a lasting status again with the time at which it began.
        return TryInsert(added, mayBeOld: added.Kind == ChargerEventKind.Status && !views.IsOldRecord);
    }

    /// <param name="mayBeOld">True to accept an event before the floor as a baseline.</param>
    public bool TryInsert(ChargerEvent added, bool mayBeOld)
    {
        added.IsBaseline = Math.Max(added.TimeMs, added.UntilMs) < State.FloorMs;
        if (added.IsBaseline && !mayBeOld) return false;
        var events = Events;
        Apply(added, added.TimeMs, () => events.Insert(added));
        return true;
    }

    public void Remove(ChargerEvent known, long fromMs)
    {
        var events = Events;
        views.Change(known, fromMs, () => events.Remove(known));
    }

    public void Apply(ChargerEvent changed, long fromMs, Action edit)
    {
        views.Change(changed, fromMs, edit);
        if (changed.Kind is ChargerEventKind.Status or ChargerEventKind.Transaction or ChargerEventKind.Id) AssignIds(fromMs);
        if (!Events.IsFull) return;
        Events.Drop(State.Events[State.Events.Count / 2].TimeMs + 1, []);
        views.Warn(ChargerWarningKind.TooManyEvents, Charger.NoGun, State.FloorMs,
            $"The charger has too many events to keep. Late messages cannot correct the time before {RecordTimestamp.Format(State.FloorMs)}.");
    }

    private bool WasOvertakenByRejection(ChargerEvent call) =>
        call.Kind is ChargerEventKind.Id or ChargerEventKind.Transaction
        && ChargerIds.Near(State.Events, call.TimeMs).Any(known => known.Kind == ChargerEventKind.Rejection && known.Message == call.Message);

    // A change can give another gun to the recent ids that name none.
    private void AssignIds(long fromMs)
    {
        var first = ChargerEvents.IndexFrom(State.Events, Math.Max(State.FloorMs, fromMs - ChargerIds.TimeoutMs));
        foreach (var id in State.Events.Skip(first).Where(known => known.IsUnaddressed).TakeLast(ReassignedIdsMax).ToList())
        {
            var gun = ChargerIds.GunOf(State.Events, id, charger.State.Guns);
            if (gun == id.Gun) continue;
            views.Change(id, id.TimeMs, () => id.Gun = Charger.NoGun);
            views.Change(new ChargerEvent { Kind = ChargerEventKind.Id, Gun = gun }, id.TimeMs, () => id.Gun = gun);
        }
    }
}
