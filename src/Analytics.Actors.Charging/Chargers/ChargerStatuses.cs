using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Charging.Chargers;

/// <summary>Turns status notifications and component events into the items of the views <c>status</c> and <c>errors</c>.</summary>
internal readonly struct ChargerStatuses(Charger charger)
{
    // The connector under which the status of an EVSE itself is stored.
    private const string OwnStatus = "0";

    // An EVSE has the status of its connector that comes last here. Using one connector makes the others unavailable.
    private static readonly string[] Precedence = ["Unavailable", "Faulted", "Available", "Reserved", "Occupied"];

    public void OnStatusNotification()
    {
        var message = charger.Message;
        var timeMs = new StatusOrder(charger).PlaceAmongUntimed(message.TimeMs);
        if (SetStatus(message.Gun!.Value, message.Connector, message.Status, message.ErrorCode, charger.TimeMs, timeMs)) ReportErrors();
    }

    public void OnNotifyEvent()
    {
        var isChanged = false;
        var offsetMs = charger.Message.OffsetMs;
        var messageMs = charger.TimeMs;
        // The statuses of an EVSE and its connectors that have the same time are one change. The gun never had the states in between.
        foreach (var change in charger.Message.Statuses.GroupBy(status => (status.Evse, TimeMs: TimeOf(status.TimeMs))))
        {
            var (evse, timeMs) = change.Key;
            if (!charger.HasCapacityFor(evse)) continue;
            var remaining = change.Count();
            foreach (var status in change)
                isChanged |= SetStatus(evse, status.Connector, status.Status, "", timeMs, timeMs, isComplete: --remaining == 0);
        }

        foreach (var fault in charger.Message.Events)
        {
            isChanged |= SetFault(fault.Evse, new FaultState
            {
                Component = fault.Component, Instance = fault.Instance, MonitorId = fault.MonitorId,
                Code = fault.IsFault ? fault.Component : "", TimeMs = TimeOf(fault.TimeMs),
            });
        }

        if (isChanged) ReportErrors();

        // An event cannot be newer than its message. A time in the future would hide all later events of the component.
        long TimeOf(long? eventMs) => Math.Min(eventMs + offsetMs ?? messageMs, messageMs);
    }

    /// <summary>Keeps a status that delivered energy has ended from overriding the later statuses of the connectors.</summary>
    public void ForgetOwnStatusOfEvse(string gun, long untilMs)
    {
        var own = charger.State.Connectors.FirstOrDefault(known => known.Gun == gun && known.Component == OwnStatus);
        if (own?.TimeMs < untilMs) charger.State.Connectors.Edit().Remove(own);
    }

    private void ReportErrors() => charger.Items.Errors(charger.State.Faults, charger.Origin, charger.Output);

    // Returns true if the list of errors must be reported.
    private bool SetStatus(int number, int? connector, string status, string errorCode, long ownMs, long timeMs, bool isComplete = true)
    {
        timeMs = new StatusOrder(charger).PlaceByArrival(number, connector, ownMs, timeMs);
        if (number == 0) charger.Observations?.RecordStatus(Charger.NoGun, status, ownMs, timeMs);
        var gun = GunOf(number, status);
        var (shown, shownMs) = gun is not null && connector is { } within
            ? StatusOfEvse(gun, Charger.NameOf(within), status, timeMs) : (status, timeMs);
        if (gun is not null && isComplete)
        {
            // The view cannot order statuses that have the same time.
            var floorMs = charger.State.StatusFloorMs;
            if (shownMs >= floorMs || !HasStatusAfter(gun, shownMs))
                charger.Items.Status(gun, shown, Math.Max(shownMs, floorMs), charger.Origin, charger.Output);
            charger.Observations?.RecordStatus(gun, shown, ownMs, shownMs);
            charger.NoteStatus(gun, shown, shownMs);
            charger.ReportIfIdle(gun, timeMs);
        }

        var code = CodeOf(status, errorCode);
        // Stored entries without an instance have an empty component for both an EVSE and its connector 1.
        var fault = new FaultState
        {
            Component = connector > 1 ? Charger.NameOf(connector.Value) : "", Code = code, TimeMs = timeMs, RecordMs = charger.RecordMs,
            ShiftMs = timeMs - ownMs,
        };
        if (connector is not null) fault.Instance = Charger.NameOf(connector.Value);
        return SetFault(number, fault);
    }

    private bool HasStatusAfter(string gun, long timeMs) =>
        charger.State.Faults.Where(known => known.Gun == gun).Any(known => known.Component.Length == 0 && known.TimeMs > timeMs);

    private static string CodeOf(string status, string errorCode)
    {
        if (errorCode is not ("" or "NoError")) return errorCode;
        return status == "Faulted" ? status : "";
    }

    // Connector 0 is the charger itself. A status that only a connector can have shows that a charger uses 0 for its only connector.
    private string? GunOf(int number, string status)
    {
        if (number > 0)
        {
            charger.Learn(ChargerTraits.StatusOnGuns);
            return charger.UseGun(number);
        }

        if (charger.Has(ChargerTraits.StatusOnGuns)) return null;
        if (status is "Preparing" or "Charging" or "SuspendedEV" or "SuspendedEVSE" or "Finishing")
            charger.Learn(ChargerTraits.StatusOnConnectorZero);
        return charger.Has(ChargerTraits.StatusOnConnectorZero) ? charger.UseOnlyGun() : null;
    }

    // An EVSE is down if its own status is down, or if all its connectors are. Its own status has the connector 0.
    private (string Status, long TimeMs) StatusOfEvse(string gun, string connector, string status, long timeMs)
    {
        FaultTable.Set(
            charger.State.Connectors.Edit(), new FaultState { Gun = gun, Component = connector, Code = status, TimeMs = timeMs });
        var all = charger.State.Connectors.Where(known => known.Gun == gun).ToList();
        if (all.Count < 2) return (status, timeMs);
        var own = all.Find(known => known.Component == OwnStatus);
        var best = all.Where(known => !ReferenceEquals(known, own)).MaxBy(known => Array.IndexOf(Precedence, known.Code))!;
        var newestMs = all.Max(known => known.TimeMs);
        if (own is null) return (best.Code, newestMs);
        var isOwnNewest = all.Count(known => known.TimeMs >= own.TimeMs) == 1;
        var replacesUpStatus = isOwnNewest && !IsDown(best);
        return (IsDown(own) || replacesUpStatus ? own.Code : best.Code, newestMs);

        static bool IsDown(FaultState entry) => entry.Code is "Faulted" or "Unavailable";
    }

    // The first status reports an empty list, so that modules can tell a healthy charger from an unknown one.
    private bool SetFault(int number, FaultState fault)
    {
        var isFirst = charger.State.Faults.Count == 0;
        fault.Gun = number == 0 ? Charger.NoGun : Charger.NameOf(number);
        charger.Observations?.RecordError(fault.Gun, fault.Code, fault.TimeMs);
        var isTimedError = fault.Code.Length > 0 && !charger.IsTimeUnknown;
        foreach (var gun in charger.State.Guns)
        {
            var isAffected = number == 0 || gun == fault.Gun;
            if (isTimedError && isAffected)
                charger.Add(gun, new GunPoint { Kind = PointKind.Error, TimeMs = fault.TimeMs, ErrorCode = fault.Code });
        }

        return FaultTable.Set(charger.State.Faults.Edit(), fault) || isFirst;
    }
}
