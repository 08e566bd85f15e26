namespace Analytics.Actors.Tests.Charging.Reliability;

/// <summary>This part plans the episodes in which a meter, a clock or the heartbeats suggest the wrong state.</summary>
internal sealed partial class UnreliableCharger
{
    // A slow clock differs from an offline queue only if heartbeats or timed statuses precede the first start.
    private bool CanShowSlowClock => HasGunStatuses
        && !Has(UptimeQuirks.NoHeartbeats | UptimeQuirks.LongInterval | UptimeQuirks.OldFirstStatus | UptimeQuirks.ClockStepsBack);

    // The readings lag or have whole kWh. The stop has the true register.
    private int FaultInSession(int from)
    {
        var sender = HasGunStatuses ? 1 : 0;
        var start = from + 1;
        var fault = start + random.Next(30, 90);
        var stop = fault + Pick(1, 5, 30);
        var until = stop + random.Next(30, 180);
        var (lagMinutes, stepWh) = Pick((1, 1), (4, 1), (0, 1_000), (2, 100));
        var every = Pick(1, sampleMinutes);
        var transaction = new ModelTransaction(1, 100 + visits.Count);
        var startWh = 0;
        visits.Add(new TrueVisit(1, from, stop, Succeeds: false));
        Set(1, start, fault, TrueState.Charging);
        Set(sender, fault, until, TrueState.Down);
        Status(from, 1, "Preparing");
        At(start, () =>
        {
            startWh = registers[1];
            SendStart(transaction);
        });
        for (var minute = start + every; minute < stop; minute += every)
            At(minute, () => SendReading(transaction, startWh + Math.Clamp(now - lagMinutes - start, 0, fault - start) * WhPerMinute / stepWh * stepWh));
        Status(fault, sender, "Faulted");
        At(stop, () => SendStop(transaction));
        Status(until, sender, "Available");
        return until;
    }

    private int LostAcceptance(int from)
    {
        var until = from + random.Next(60, 300);
        At(from, () => SendBoot("Pending", 1));
        At(from + 20, () => SendAllStatuses(withTimeOfChange: false));
        Mark(0, from, until, Visibility.HiddenByLostBoot);
        return Boot(until);
    }

    private int ShortenInterval(int from)
    {
        var restartsTimer = Chance(2);
        At(from, () =>
        {
            currentInterval = Math.Max(1, interval / 5);
            var seconds = 60 * currentInterval;
            var variable = $"'component':{{'name':'OCPPCommCtrlr'}},'variable':{{'name':'HeartbeatInterval'}},'attributeValue':'{seconds}'";
            if (isV2) Send("SetVariables", $"'setVariableData':[{{{variable}}}]");
            else Send("ChangeConfiguration", $"'key':'HeartbeatInterval','value':'{seconds}'", "'status':'Accepted'");
            if (restartsTimer) nextHeartbeat = now + currentInterval;
        });
        return from + 2 * interval;
    }

    // The polls last until the end of the timeline.
    private int Polls(int from)
    {
        var distance = 3 * interval;
        At(from, () => isPolled = true);
        for (var minute = from; minute < Capacity; minute += distance) At(minute, () => Send(isV2 ? "GetVariables" : "GetConfiguration", ""));
        // Four polls show their distance, and can correct only the last day.
        if (3 * distance >= Day) Mark(0, from - interval, from + 3 * distance, Visibility.HiddenByInterval);
        return from + 5 * distance;
    }

    // The clock is an hour behind throughout. In OCPP 1.6, the statuses have no time until the end of this session.
    private int FirstSessionWithSlowClock(int from)
    {
        clockLag = 60;
        untimedUntil = Session(1, from + random.Next(5, 15));
        return untimedUntil;
    }

    private void SilenceAfterFirstBoot()
    {
        Array.Fill(links, Link.Silent, 1, firstSilence - 1);
        Set(0, 1, firstSilence, TrueState.Down);
        Boot(firstSilence);
        if (announcedInterval > 0) At(firstSilence, () => Mark(0, 1, firstSilence, Visibility.Shown));
    }

    // An idle charger without heartbeats that boots twice sends the same messages as one that was gone in between.
    private void MarkSilenceBetweenBoots(int silentFrom)
    {
        if (silentFrom - lastBoot <= announcedInterval) Mark(0, silentFrom, now, Visibility.HiddenByInterval);
    }
}
