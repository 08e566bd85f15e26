using static System.FormattableString;
using static Analytics.Actors.Tests.Charging.Ocpp.OcppFrames;

namespace Analytics.Actors.Tests.Charging.Reliability;

/// <summary>This part runs the plan minute by minute, and writes the frames that reach the backend.</summary>
internal sealed partial class UnreliableCharger
{
    private const double FrameDistance = 0.02 / 60;
    private const int WhPerMinute = 180;

    // The energy of this time equals the lag and the resolution that a meter may have.
    private const int CatchUpMinutes = 12;

    private readonly (string Value, int Time)[] statuses = new (string, int)[3];
    private readonly bool[] wasDownSent = new bool[3];
    private readonly int[] registers = [0, 250_000, 4_100_000];
    private readonly List<(string Action, string Fields, string Result)> queue = [];
    private int now, lastBoot, nextHeartbeat, callCount, currentInterval, clockLag, untimedUntil = -1;
    private bool isPolled;
    private double lastArrival;

    /// <summary>The frames with the minutes of their record timestamps, in the order of arrival.</summary>
    public List<(double Minute, string Text)> Frames { get; } = [];

    private int Clock => now + clockErrors[now] - clockLag;

    private string Timestamp => $"'timestamp':'{Time(Clock)}'";

    private bool IsSilent => links[now] == Link.Silent;

    // A charger that keeps the interval and then fails sends the same messages as one whose daily heartbeat falls here.
    private bool ConfirmsInterval => Math.Abs(now - lastBoot - announcedInterval) <= announcedInterval / 10 + 1;

    private void Render()
    {
        var stepsByMinute = steps.ToLookup(step => step.Minute, step => step.Run);
        var dailyHeartbeat = Chance(2) ? random.Next(Day) : -1;
        for (now = 0; now < end; now++)
        {
            if (IsSilent && links[now - 1] != Link.Silent)
                MarkSilence(lastArrival, now, Array.FindIndex(links, now, link => link != Link.Silent));
            foreach (var step in stepsByMinute[now]) step();
            foreach (var gun in guns) registers[gun.Number] += gun.States[now] == TrueState.Charging ? WhPerMinute : 0;
            if (links[now] != Link.Online || isPolled) continue;
            if (Has(UptimeQuirks.NoHeartbeats) ? now % Day == dailyHeartbeat && !ConfirmsInterval : now >= nextHeartbeat) SendHeartbeats();
        }

        Send("DataTransfer", "'vendorId':'Example'", "'status':'Accepted'");
    }

    private void SendHeartbeats()
    {
        nextHeartbeat = now + currentInterval;
        if (Has(UptimeQuirks.OnlyNewCalls) && now > quietUntil)
        {
            var (action, fields) = !isV2 ? ("SecurityEventNotification", $"'type':'SettingSystemTime',{Timestamp}") : Pick(
                ("PullDynamicScheduleUpdate", "'chargingProfileId':1"),
                ("NotifyDERAlarm", $"'controlType':'FreqDroop',{Timestamp}"),
                ("NotifyDERStartStop", $"'controlId':'c1','started':true,{Timestamp}"),
                ("VatNumberValidation", "'vatNumber':'DE123456789'"));
            Send(action, fields);
            return;
        }

        var count = Has(UptimeQuirks.HeartbeatBursts) && now > quietUntil && Chance(8) ? random.Next(3, 6) : 1;
        for (var index = 0; index < count; index++)
        {
            if (index > 0) lastArrival += 10.0 / 60;
            Send("Heartbeat", "", $"'currentTime':'{Time(Math.Max(now, lastArrival))}'");
        }
    }

    private void SendBoot(string result, int intervalMinutes)
    {
        var silentFrom = (int)lastArrival;
        Send(
            "BootNotification",
            isV2 ? "'reason':'Unknown','chargingStation':{'vendorName':'Example','model':'E2'}"
                : "'chargePointVendor':'Example','chargePointModel':'E1'",
            Invariant($"'status':'{result}','currentTime':'{Time(now)}','interval':{60 * intervalMinutes}"));
        if (Has(UptimeQuirks.NoHeartbeats)) MarkSilenceBetweenBoots(silentFrom);
        lastBoot = now;
        nextHeartbeat = now + currentInterval;
    }

    private void Reconnect(bool boots)
    {
        TolerateUnmeteredMinutes();
        if (boots) SendBoot("Accepted", announcedInterval);
        var isStatusFirst = Has(UptimeQuirks.StatusBeforeQueue) && (!Has(UptimeQuirks.StatusAfterQueue) || Chance(2));
        if (isStatusFirst) SendAllStatuses(resendsTimeOfChange);
        foreach (var (action, fields, result) in queue) Send(action, fields, result);
        queue.Clear();
        if (!isStatusFirst) SendAllStatuses(resendsTimeOfChange);
        nextHeartbeat = now + currentInterval;
    }

    // A status that is first sent at a reconnection can fall before the first reading of a session, or after its last one.
    private void TolerateUnmeteredMinutes()
    {
        foreach (var visit in visits.Where(visit => visit.Succeeds && visit.Start < now && now < visit.End))
        {
            var start = visit.Start + 1;
            var lastReading = start + (visit.End - 1 - start) / sampleMinutes * sampleMinutes;
            var visibilities = guns[visit.Gun - 1].Visibilities;
            if (wasDownSent[visit.Gun] && now <= start + sampleMinutes) Array.Fill(visibilities, Visibility.Tolerated, start, now - start);
            if (!IsDown(statuses[visit.Gun].Value)) continue;
            var isTooShortToJudge = now >= lastReading - sampleMinutes || visit.End - now < sampleMinutes + CatchUpMinutes;
            var visibility = now >= lastReading ? Visibility.Tolerated : Visibility.HiddenByMeterLag;
            if (isTooShortToJudge) Array.Fill(visibilities, visibility, now, visit.End - now);
        }
    }

    private static bool IsDown(string status) => status is "Faulted" or "Unavailable";

    private void SendAllStatuses(bool withTimeOfChange)
    {
        for (var gun = isV2 && HasGunStatuses ? 1 : 0; gun <= gunCount; gun++)
        {
            if (!withTimeOfChange) statuses[gun].Time = Clock;
            SendStatus(gun, statuses[gun].Time);
        }
    }

    private void SendStatus(int gun, int time)
    {
        if (gun > 0 && !HasGunStatuses) return;
        var status = isV2 && statuses[gun].Value == "Preparing" ? "Occupied" : statuses[gun].Value;
        if (!IsSilent) wasDownSent[gun] = IsDown(status);
        var timestamp = $"'timestamp':'{Time(time)}'";
        if (!isV2)
        {
            var code = status == "Faulted" ? "GroundFailure" : "NoError";
            var fields = Invariant($"'connectorId':{gun},'status':'{status}','errorCode':'{code}'");
            Send("StatusNotification", now <= untimedUntil ? fields : $"{fields},{timestamp}");
        }
        else if (gun == 0)
        {
            Notify(Event("'name':'ChargingStation'", status));
        }
        else if (!Has(UptimeQuirks.NotifyEvents))
        {
            Send("StatusNotification", Invariant($"'evseId':{gun},'connectorId':1,'connectorStatus':'{status}',{timestamp}"));
        }
        else
        {
            // The EVSE, its connector or both report a down status. The other one stays available.
            var sender = IsDown(status) ? Pick("EVSE", "Connector", "both") : "both";
            List<string> events =
            [
                Event(Invariant($"'name':'EVSE','evse':{{'id':{gun}}}"), sender == "Connector" ? "Available" : status),
                Event(Connector(1), sender == "EVSE" ? "Available" : status),
            ];
            if (hasBrokenConnector) events.Add(Event(Connector(2), "Unavailable"));
            Notify(string.Join(',', events.OrderBy(_ => random.Next())));
        }

        string Connector(int id) => Invariant($"'name':'Connector','evse':{{'id':{gun},'connectorId':{id}}}");

        string Event(string component, string value) =>
            $"{{{timestamp},'trigger':'Delta','actualValue':'{value}','component':{{{component}}},'variable':{{'name':'AvailabilityState'}}}}";

        void Notify(string events) => Send("NotifyEvent", $"'generatedAt':'{Time(Clock)}','seqNo':0,'eventData':[{events}]");
    }

    private void SendStart(ModelTransaction transaction)
    {
        if (isV2)
        {
            var fields = $",'idToken':{{'idToken':'CARD','type':'ISO14443'}},{Reading(transaction)}";
            SendEvent(transaction, "Started", "Authorized", "'chargingState':'Charging'", fields, "'idTokenInfo':{'status':'Accepted'}");
            return;
        }

        SendOrQueue(
            "StartTransaction",
            Invariant($"'connectorId':{transaction.Gun},'idTag':'CARD{transaction.Id}','meterStart':{registers[transaction.Gun]},{Timestamp}"),
            Invariant($"'transactionId':{transaction.Id},'idTagInfo':{{'status':'Accepted'}}"));
    }

    private void SendReading(ModelTransaction transaction, int? wh = null)
    {
        var reading = Reading(transaction, wh);
        if (isV2) SendEvent(transaction, "Updated", "MeterValuePeriodic", "'chargingState':'Charging'", $",{reading}");
        else SendOrQueue("MeterValues", Invariant($"'connectorId':{transaction.Gun},'transactionId':{transaction.Id},{reading}"));
    }

    private void SendStop(ModelTransaction transaction)
    {
        if (isV2) SendEvent(transaction, "Ended", "EVDeparted", "'stoppedReason':'EVDisconnected'", $",{Reading(transaction)}");
        else SendOrQueue("StopTransaction", Invariant($"'transactionId':{transaction.Id},'meterStop':{registers[transaction.Gun]},{Timestamp}"));
    }

    private string Reading(ModelTransaction transaction, int? wh = null)
    {
        var register = Value(wh ?? registers[transaction.Gun], "");
        var isCharging = guns[transaction.Gun - 1].States[now] == TrueState.Charging;
        var power = Value(isCharging ? 60 * WhPerMinute : 0, ",'measurand':'Power.Active.Import'");
        return $"'meterValue':[{Element(Clock, Has(UptimeQuirks.PowerSamples) ? [register, power] : [register])}]";

        string Value(int number, string fields) => isV2 ? Invariant($"{{'value':{number}{fields}}}") : Wh(number, fields);
    }

    private void SendEvent(ModelTransaction transaction, string type, string trigger, string info, string fields = "", string result = "") =>
        SendOrQueue(
            "TransactionEvent",
            Invariant($"'eventType':'{type}',{Timestamp},'triggerReason':'{trigger}','seqNo':{transaction.EventCount++},")
            + (IsSilent ? "'offline':true," : "")
            + Invariant($"'transactionInfo':{{'transactionId':'tx-{transaction.Id}',{info}}},")
            + Invariant($"'evse':{{'id':{transaction.Gun},'connectorId':1}}{fields}"),
            result);

    private void SendRejectedRemoteStart(int gun) => Send(
        isV2 ? "RequestStartTransaction" : "RemoteStartTransaction",
        isV2 ? Invariant($"'evseId':{gun},'remoteStartId':{callCount},'idToken':{{'idToken':'APP','type':'Central'}}")
            : Invariant($"'connectorId':{gun},'idTag':'APP'"),
        "'status':'Rejected'");

    // A charger without a network queues its transaction messages, and drops all others.
    private void SendOrQueue(string action, string fields, string result = "")
    {
        if (IsSilent) queue.Add((action, fields, result));
        else Send(action, fields, result);
    }

    private void Send(string action, string fields, string result = "")
    {
        if (IsSilent) return;
        if (Has(UptimeQuirks.SkippedHeartbeats)) nextHeartbeat = now + currentInterval;
        var id = Invariant($"m{++callCount}");
        for (var copies = Has(UptimeQuirks.Repeats) && Chance(5) ? 2 : 1; copies > 0; copies--)
        {
            Arrive(Call(action, fields, id));
            if (hasResults) Arrive($"[3,'{id}',{{{result}}}]");
        }
    }

    private void Arrive(string frame)
    {
        lastArrival = Math.Max(now, lastArrival + FrameDistance);
        Frames.Add((lastArrival, frame.Replace('\'', '"')));
    }

    private sealed record ModelTransaction(int Gun, int Id)
    {
        public int EventCount { get; set; }
    }
}
