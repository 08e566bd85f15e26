using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Core.Charging.Chargers;

/// <summary>Turns status notifications and component events into the items of the views <c>status</c> and <c>errors</c>.</summary>
internal readonly struct ChargerStatuses(Charger charger)
{
    private const int RecentStatusesMax = 16;
    private const long QueueStepMs = 5_000;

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
        if (SetStatus(message.Gun!.Value, message.Connector, message.Status, message.ErrorCode, charger.TimeMs, timeMs)) ReportErrors();
    }

    public void NotifyEvent()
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

    /// <summary>Keeps a status that delivered energy has ended from overriding the later statuses of the connectors.</summary>
    public void ForgetOwnStatusOfEvse(string gun, long untilMs)
    {
        if (charger.State.Connectors.FirstOrDefault(known => known.Gun == gun && known.Component == "0" && known.TimeMs < untilMs) is { } own)
            charger.State.Connectors.Edit().Remove(own);
    }

    private void ReportErrors() => charger.Items.Errors(charger.State.Faults, charger.Origin, charger.Output);

    // Returns true if the list of errors must be reported.
    private bool SetStatus(int number, int? connector, string status, string errorCode, long ownMs, long timeMs, bool isComplete = true)
    {
        timeMs = InOrderOfArrival(number, connector, ownMs, timeMs);
        if (number == 0) charger.Observations?.Status("", status, ownMs, timeMs);
        var gun = GunOf(number, status);
        var (shown, shownMs) = gun is not null && connector is { } within
            ? StatusOfEvse(gun, Charger.NameOf(within), status, timeMs) : (status, timeMs);
        if (gun is not null && isComplete)
        {
            // The view cannot order statuses that have the same time.
            var floorMs = charger.State.StatusFloorMs;
            if (shownMs >= floorMs
                || !charger.State.Faults.Any(known => known.Gun == gun && known.Component.Length == 0 && known.TimeMs > shownMs))
                charger.Items.Status(gun, shown, Math.Max(shownMs, floorMs), charger.Origin, charger.Output);
            charger.Observations?.Status(gun, shown, ownMs, shownMs);
            charger.NoteStatus(gun, shown, shownMs);
            charger.ReportIfIdle(gun, timeMs);
        }

        var code = errorCode is not ("" or "NoError") ? errorCode : status == "Faulted" ? status : "";
        // Stored entries without an instance have an empty component for both an EVSE and its connector 1.
        var fault = new FaultState
        {
            Component = connector > 1 ? Charger.NameOf(connector.Value) : "", Code = code, TimeMs = timeMs, RecordMs = charger.RecordMs,
            ShiftMs = timeMs - ownMs,
        };
        if (connector is not null) fault.Instance = Charger.NameOf(connector.Value);
        return SetFault(number, fault);
    }

    // A clock can step back between two statuses. A status with an earlier time still follows the gun's previous status if it is
    // prompt or newer than that status's arrival, if it is the first after a boot, or if it continues a time that has stepped back.
    private long InOrderOfArrival(int number, int? connector, long ownMs, long timeMs)
    {
        var recent = charger.State.RecentStatuses;
        var checksum = charger.Message.IdHash ^ (uint)(ownMs * 1_021 + number * 31 + connector.GetValueOrDefault());
        if (recent.Contains(checksum)) return timeMs;
        if (recent.Count == RecentStatusesMax) recent.RemoveAt(0);
        recent.Add(checksum);

        var gun = number == 0 ? "" : Charger.NameOf(number);
        var previous = charger.State.Faults.Where(known => known.Gun == gun && known.RecordMs > 0).MaxBy(known => known.TimeMs);
        if (previous is null || timeMs >= previous.TimeMs || charger.RecordMs - previous.RecordMs is not (>= 0 and var stepMs))
            return timeMs;
        // An offline queue can follow the current status at once. It is later than that status, unlike a clock that has been corrected.
        var lagMs = charger.RecordMs - ownMs;
        var isQueued = stepMs <= QueueStepMs && lagMs > Math.Abs(previous.RecordMs - (previous.TimeMs - previous.ShiftMs));
        var isPrompt = (lagMs <= ChargerClock.ToleranceMs || ownMs >= previous.RecordMs) && !isQueued;
        var isAfterBoot = previous.RecordMs < charger.State.BootMs;
        var continues = previous.ShiftMs > 0 && ownMs >= previous.TimeMs - previous.ShiftMs;
        return (stepMs > 0 && (isPrompt || isAfterBoot)) || continues ? previous.TimeMs + stepMs : timeMs;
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
        var own = all.Find(known => known.Component == "0");
        var best = all.Where(known => !ReferenceEquals(known, own)).MaxBy(known => Array.IndexOf(Precedence, known.Code))!;
        var newestMs = all.Max(known => known.TimeMs);
        var isOwnShown = own is not null && (IsDown(own) || (!IsDown(best) && all.Count(known => known.TimeMs >= own.TimeMs) == 1));
        return (isOwnShown ? own!.Code : best.Code, newestMs);

        static bool IsDown(FaultState entry) => entry.Code is "Faulted" or "Unavailable";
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
