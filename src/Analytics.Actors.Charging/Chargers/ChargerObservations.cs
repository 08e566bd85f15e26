using Analytics.Actors.Charging.Metering;
using Analytics.Actors.Charging.Ocpp;
using Analytics.Actors.Charging.Reliability;
using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Charging.Chargers;

/// <summary>Records a charger's statuses, errors and transactions as the events from which its views are derived.</summary>
internal readonly struct ChargerObservations(Charger charger, ChargerReliability views)
{
    private ReliabilityState State => views.State;
    private OcppMessage Message => charger.Message;

    /// <param name="ownMs">The time in the message.</param>
    /// <param name="orderedMs">The time that keeps the statuses in the order of their arrival.</param>
    public void RecordStatus(string gun, string status, long ownMs, long orderedMs)
    {
        if (StatusOf(status) is not { } known) return;
        var timeMs = new StatusOrder(charger).PlaceInTimeline(views, gun, ownMs, orderedMs);
        if (charger.IsAfterBoot) views.Boots.OnStatus(gun, timeMs);
        var added = new ChargerEvent { Gun = gun, Status = known, TimeMs = timeMs, ShiftMs = timeMs - ownMs, Message = Message.IdHash };
        if (!views.Recorder.TryAdd(added)) return;
        var isCurrent = ReferenceEquals(views.Events.Newest(ChargerEventKind.Status, gun), added);
        if (isCurrent && GunEvidence.IsDownStatus(known)) views.Deliveries.OnDownStatus(added);
    }

    public void RecordError(string gun, string code, long timeMs)
    {
        if (code is "" or "Faulted") return;
        var isOfStatus = Message.Action == OcppAction.StatusNotification;
        if (isOfStatus) timeMs = views.IsOldRecord ? charger.TimeMs : Math.Max(timeMs, State.FloorMs);
        var error = new ChargerEvent { Kind = ChargerEventKind.Error, Gun = gun, Code = code, TimeMs = timeMs };
        if (!isOfStatus || !views.Events.IsRepeatedError(error)) views.Recorder.TryAdd(error);
    }

    /// <summary>Records an id in the current message, or the result for an id or a boot.</summary>
    public void RecordAuthorization()
    {
        if (Message.IsBootResult) views.Boots.OnResult();
        else if (Message.RejectsId || Message.IsRefusal) new ChargerAuthorizations(charger, views).OnRefusal();
        else if (Message.PresentsId) new ChargerAuthorizations(charger, views).OnId();
    }

    public void RecordStart(TransactionState transaction)
    {
        var gun = transaction.Gun;
        var timeMs = transaction.StartMs;
        var isEnded = State.Events.Where(known => known.Kind == ChargerEventKind.Transaction && known.Gun == gun)
            .Any(known => known.UntilMs > timeMs && known.TimeMs - timeMs < Plausibility.DenseMs);
        if (transaction.IsReported || isEnded) return;
        // The id of an OCPP 2 start is an event of its own.
        var message = Message.Action == OcppAction.StartTransaction ? Message.IdHash : 0;
        views.Recorder.TryAdd(new ChargerEvent { Kind = ChargerEventKind.Transaction, Gun = gun, TimeMs = timeMs, Message = message });
    }

    /// <param name="whole">The ids and the stop reason of the session's transaction.</param>
    public void RecordSession(string gun, EndedSession session, double kwh, TransactionState whole)
    {
        var ended = new ChargerEvent
        {
            Kind = ChargerEventKind.Transaction, Gun = gun, TimeMs = session.State.BeginMs, UntilMs = session.EndMs,
            Code = whole.StopReason, MayCatchUp = views.Deliveries.FollowsSession(gun, session.State.BeginMs),
        };
        // An OCPP 2 transaction can begin at the plug-in. Without an id and without the state Charging, it has delivered nothing.
        var wasOnlyPluggedIn = session.State is { HasStart: true, ChargingMs: 0, HasReadings: false } && whole.IdTagHash == 0;
        if (!double.IsNaN(kwh)) ended.Kwh = kwh + (session.ExportKwh > 0 ? session.ExportKwh : 0);
        else if (wasOnlyPluggedIn) ended.Kwh = 0;
        if (ended.Kwh >= GunVisits.SuccessKwh) views.Deliveries.OnSession(ended);
        ReplaceStarts(ended);
    }

    private void ReplaceStarts(ChargerEvent ended)
    {
        var events = views.Events;
        var list = State.Events;
        var starts = events.StartsOf(ended);
        var own = starts.Find(start => start.TimeMs == ended.TimeMs);
        ended.Message = own?.Message ?? 0;
        ended.IsRejected = own?.IsRejected == true;
        views.Recorder.Apply(ended, Math.Min(ended.TimeMs, starts.FirstOrDefault()?.TimeMs ?? ended.TimeMs), () =>
        {
            // The position among the events of the same time must not change.
            if (own is not null) list[list.IndexOf(own)] = ended;
            foreach (var start in starts.Where(start => !ReferenceEquals(start, own))) events.Remove(start);
            if (!events.Contains(ended)) events.Insert(ended);
        });
    }

    private static GunStatus? StatusOf(string status) => status.ToUpperInvariant() switch
    {
        "AVAILABLE" => GunStatus.Available,
        "RESERVED" => GunStatus.Reserved,
        "PREPARING" => GunStatus.Preparing,
        "OCCUPIED" => GunStatus.Occupied,
        "CHARGING" or "SUSPENDEDEV" or "SUSPENDEDEVSE" => GunStatus.Charging,
        "FINISHING" => GunStatus.Finishing,
        "FAULTED" => GunStatus.Faulted,
        "UNAVAILABLE" => GunStatus.Unavailable,
        _ => null,
    };
}
