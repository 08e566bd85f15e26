using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Core.Charging.Chargers;

/// <summary>Turns status notifications and component events into the items of the views <c>status</c> and <c>errors</c>.</summary>
internal readonly struct ChargerStatuses(Charger charger)
{
    // An EVSE has the status of its connector that comes last here. Using one connector makes the others unavailable.
    private static readonly string[] Precedence = ["Unavailable", "Faulted", "Available", "Reserved", "Occupied"];

    public void StatusNotification()
    {
        var message = charger.Message;
        // A status without a time follows all earlier statuses. A status that arrives promptly follows it, even if the charger's clock is
        // slow.
        var timeMs = message.TimeMs ?? charger.State.Faults.Select(known => known.TimeMs).Append(charger.PresentMs).Max();
        if (message.TimeMs is null) charger.State.UntimedStatusMs = timeMs;
        else if (charger.RecordMs - timeMs <= ChargerClock.ToleranceMs) timeMs = Math.Max(timeMs, charger.State.UntimedStatusMs);
        if (SetStatus(message.Gun!.Value, message.Connector, message.Status, message.ErrorCode, timeMs)) ReportErrors();
    }

    public void NotifyEvent()
    {
        var isChanged = false;
        var offsetMs = charger.Message.OffsetMs;
        var messageMs = charger.TimeMs;
        foreach (var status in charger.Message.Statuses)
            isChanged |= SetStatus(status.Evse, status.Connector, status.Status, "", TimeOf(status.TimeMs));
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

    /// <summary>
    /// Lets the statuses of a replayed log replace those that were given the record timestamp before the replay was recognized.
    /// </summary>
    public void ForgetTimes()
    {
        foreach (var entry in charger.State.Faults.Concat(charger.State.Connectors))
        {
            charger.State.StatusFloorMs = Math.Max(charger.State.StatusFloorMs, entry.TimeMs);
            entry.TimeMs = 0;
        }
    }

    private void ReportErrors() => charger.Items.Errors(charger.State.Faults, charger.Origin, charger.Output);

    // Returns true if the list of errors must be reported.
    private bool SetStatus(int number, int? connector, string status, string errorCode, long timeMs)
    {
        if (number == 0) charger.Observations?.Status("", status, timeMs);
        if (GunOf(number, status) is { } gun)
        {
            var (shown, shownMs) = connector > 0 ? StatusOfEvse(gun, Charger.NameOf(connector.Value), status, timeMs) : (status, timeMs);
            // The view cannot order statuses that have the same time.
            var floorMs = charger.State.StatusFloorMs;
            if (shownMs >= floorMs
                || !charger.State.Faults.Any(known => known.Gun == gun && known.Component.Length == 0 && known.TimeMs > shownMs))
                charger.Items.Status(gun, shown, Math.Max(shownMs, floorMs), charger.Origin, charger.Output);
            charger.Observations?.Status(gun, shown, shownMs);
            charger.NoteStatus(gun, shown, shownMs);
            charger.ReportIfIdle(gun, timeMs);
        }

        var code = errorCode is not ("" or "NoError") ? errorCode : status == "Faulted" ? status : "";
        // Stored entries without an instance have an empty component for both an EVSE and its connector 1.
        var fault = new FaultState { Component = connector > 1 ? Charger.NameOf(connector.Value) : "", Code = code, TimeMs = timeMs };
        if (connector is not null) fault.Instance = Charger.NameOf(connector.Value);
        return SetFault(number, fault);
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

    private (string Status, long TimeMs) StatusOfEvse(string gun, string connector, string status, long timeMs)
    {
        FaultTable.Set(
            charger.State.Connectors.Edit(), new FaultState { Gun = gun, Component = connector, Code = status, TimeMs = timeMs });
        var all = charger.State.Connectors.Where(known => known.Gun == gun).ToList();
        return all.Count < 2
            ? (status, timeMs) : (all.MaxBy(known => Array.IndexOf(Precedence, known.Code))!.Code, all.Max(known => known.TimeMs));
    }

    // The first status reports an empty list, so that modules can tell a healthy charger from an unknown one.
    private bool SetFault(int number, FaultState fault)
    {
        var isFirst = charger.State.Faults.Count == 0;
        fault.Gun = number == 0 ? "" : Charger.NameOf(number);
        charger.Observations?.Error(fault.Gun, fault.Code, fault.TimeMs);
        foreach (var gun in charger.State.Guns)
        {
            if (fault.Code.Length > 0 && (number == 0 || gun == fault.Gun) && !charger.IsTimeUnknown)
                charger.Add(gun, new GunPoint { Kind = PointKind.Error, TimeMs = fault.TimeMs, ErrorCode = fault.Code });
        }

        return FaultTable.Set(charger.State.Faults.Edit(), fault) || isFirst;
    }
}
