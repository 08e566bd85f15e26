namespace Analytics.Actors.Tests.Charging.Reliability;

[Flags]
public enum UptimeQuirks
{
    None = 0,
    ClockStepsBack = 1 << 0,
    LostRecovery = 1 << 1,
    ConnectorZeroFaulted = 1 << 2,
    UnavailableWhileCharging = 1 << 3,
    RefusedBoots = 1 << 4,
    BootLoop = 1 << 5,
    IgnoredInterval = 1 << 6,
    NoHeartbeats = 1 << 7,
    LongInterval = 1 << 8,
    IntervalZero = 1 << 9,
    HeartbeatBursts = 1 << 10,
    SkippedHeartbeats = 1 << 11,
    StatusBeforeQueue = 1 << 12,
    StatusAfterQueue = 1 << 13,
    OnlyConnectorZero = 1 << 14,
    NotifyEvents = 1 << 15,
    OnlyNewCalls = 1 << 16,
    OldFirstStatus = 1 << 17,
    Repeats = 1 << 18,
    RejectedRemoteStarts = 1 << 19,
    NeverAuthorized = 1 << 20,
    PowerSamples = 1 << 21,
    MeterCatchesUp = 1 << 22,
    ShortenedInterval = 1 << 23,
    LostAcceptance = 1 << 24,
    PollsInsteadOfHeartbeats = 1 << 25,
    SlowClock = 1 << 26,
    SilenceAfterFirstBoot = 1 << 27,
}

/// <summary>
/// A charger with a random true timeline, which it reports in OCPP 1.6 or 2.0.1. This part plans the timeline as a sequence of episodes.
/// Times are minutes. The gun 0 stands for the whole charger.
/// </summary>
internal sealed partial class UnreliableCharger
{
    private const int Day = 1_440, Capacity = 8 * Day;

    private readonly Random random;
    private readonly UptimeQuirks quirks;
    private readonly bool isV2, hasResults, resendsTimeOfChange, hasBrokenConnector;
    private readonly int gunCount, interval, announcedInterval, sampleMinutes, firstSilence, quietUntil, end;
    private readonly TrueGun[] guns;
    private readonly Link[] links = new Link[Capacity];
    private readonly int[] clockErrors = new int[Capacity];
    private readonly List<TrueVisit> visits = [];
    private readonly List<(int Minute, Action Run)> steps = [];
    private readonly Queue<Func<int, int, int>> quirkyActivities = [];

    public UnreliableCharger(Random random, UptimeQuirks quirks, bool isV2)
    {
        this.random = random;
        this.quirks = quirks;
        this.isV2 = isV2;
        hasResults = Has(UptimeQuirks.RefusedBoots | UptimeQuirks.RejectedRemoteStarts)
            || Has(UptimeQuirks.IgnoredInterval | UptimeQuirks.IntervalZero | UptimeQuirks.LostAcceptance)
            || Has(UptimeQuirks.PollsInsteadOfHeartbeats | UptimeQuirks.SlowClock | UptimeQuirks.SilenceAfterFirstBoot)
            || (!Has(UptimeQuirks.OnlyNewCalls) && !Chance(4));
        resendsTimeOfChange = Chance(3);
        hasBrokenConnector = Has(UptimeQuirks.NotifyEvents) && Chance(3);
        gunCount = random.Next(1, 3);
        interval = Has(UptimeQuirks.LongInterval) ? Pick(120, 240) : Pick(5, 10, 15, 30);
        announcedInterval = Has(UptimeQuirks.IntervalZero) ? 0 : Has(UptimeQuirks.IgnoredInterval) ? Pick(1, 2, 4 * interval) : interval;
        sampleMinutes = Has(UptimeQuirks.SkippedHeartbeats) ? Math.Min(interval, 15) : Pick(5, 10, 15);
        guns = [.. Enumerable.Range(1, gunCount).Select(gun => new TrueGun(gun, new TrueState[Capacity], new Visibility[Capacity]))];

        // The first three heartbeats show the interval. Before them, no silence can be judged.
        firstSilence = Has(UptimeQuirks.SilenceAfterFirstBoot) ? 3 * Math.Max(interval, announcedInterval) + random.Next(60, 300) : 0;
        quietUntil = firstSilence + 3 * interval + 1;
        currentInterval = interval;
        end = Math.Max(Day, Plan() + 30);
        Render();
        TolerateClockErrors();
        Truth = new UptimeTruth(
            [.. guns.Select(gun => new TrueGun(gun.Number, gun.States[..end], gun.Visibilities[..end]))], visits, interval);
    }

    private enum Link { Online, Silent, Booting }

    public UptimeTruth Truth { get; }

    private bool HasGunStatuses => !Has(UptimeQuirks.OnlyConnectorZero);

    public override string ToString() =>
        $"{quirks}; v2 {isV2}, results {hasResults}, {gunCount} guns, interval {interval}, announced {announcedInterval}";

    private int Plan()
    {
        if (Has(UptimeQuirks.ClockStepsBack) && HasGunStatuses) quirkyActivities.Enqueue(ClockStep);
        if (Has(UptimeQuirks.UnavailableWhileCharging) && HasGunStatuses) quirkyActivities.Enqueue(UnavailableSession);
        if (Has(UptimeQuirks.RejectedRemoteStarts)) quirkyActivities.Enqueue(RejectedRemoteStart);
        if (Has(UptimeQuirks.NeverAuthorized)) quirkyActivities.Enqueue(UnauthorizedVisit);

        List<Func<int, int>> episodes = [.. Enumerable.Repeat<Func<int, int>>(Operation, random.Next(1, 4))];
        if (Chance(3)) episodes.Add(from => Boot(Silence(from)));
        if (Chance(3) || !HasGunStatuses) episodes.Add(from => Outage(0, from));
        if (Has(UptimeQuirks.ClockStepsBack) && !HasGunStatuses) episodes.Add(from => ClockStep(0, from));
        if (Has(UptimeQuirks.LostRecovery)) episodes.Add(LostRecovery);
        if (Has(UptimeQuirks.ConnectorZeroFaulted)) episodes.Add(HarmlessFault);
        if (Has(UptimeQuirks.RefusedBoots)) episodes.Add(RefusedBoots);
        if (Has(UptimeQuirks.MeterCatchesUp)) episodes.Add(FaultInSession);
        if (Has(UptimeQuirks.LostAcceptance)) episodes.Add(LostAcceptance);
        if (Has(UptimeQuirks.BootLoop)) episodes.Add(BootLoop);
        if (Has(UptimeQuirks.IgnoredInterval)) episodes.AddRange([Boot, Boot]);

        var minute = Begin();
        foreach (var episode in episodes.OrderBy(_ => random.Next()).ToList()) minute = episode(minute + random.Next(20, 90));
        // These episodes come last, because they change the interval by which silences are judged.
        if (Has(UptimeQuirks.ShortenedInterval)) minute = ShortenInterval(minute + random.Next(20, 90));
        return Has(UptimeQuirks.PollsInsteadOfHeartbeats) ? Polls(minute + random.Next(20, 90)) : minute;
    }

    private int Begin()
    {
        var minute = quietUntil;
        var age = Has(UptimeQuirks.OldFirstStatus) ? random.Next(60, 3 * Day) : 0;
        var faultedGun = age > 0 && Chance(2) ? (HasGunStatuses ? 1 : 0) : -1;
        At(0, () =>
        {
            SendBoot("Accepted", announcedInterval);
            for (var gun = 0; gun <= gunCount; gun++) statuses[gun] = (gun == faultedGun ? "Faulted" : "Available", Clock - age);
            SendAllStatuses(withTimeOfChange: true);
        });
        if (firstSilence > 0) SilenceAfterFirstBoot();
        if (Has(UptimeQuirks.SlowClock) && CanShowSlowClock) minute = FirstSessionWithSlowClock(minute);
        if (faultedGun >= 0)
        {
            minute += random.Next(120);
            Set(faultedGun, 0, minute, TrueState.Down);
            Status(minute, faultedGun, "Available");
        }

        // Without statuses, only a session names a gun.
        return HasGunStatuses ? minute : guns.Max(gun => Session(gun.Number, minute + random.Next(10, 60)));
    }

    // The guns work independently of each other, and a network outage can overlap anything that they do.
    private int Operation(int from)
    {
        var until = from;
        var firstVisit = visits.Count;
        for (var gun = 1; gun <= gunCount; gun++)
        {
            var minute = from + random.Next(30);
            for (var count = random.Next(1, 3); count > 0 || quirkyActivities.Count > 0; count--)
            {
                if (!quirkyActivities.TryDequeue(out var activity)) activity = HasGunStatuses && Chance(3) ? Outage : Session;
                minute = activity(gun, minute) + random.Next(20, 60);
            }

            until = Math.Max(until, minute);
        }

        var needsQueue = Has(UptimeQuirks.StatusBeforeQueue | UptimeQuirks.StatusAfterQueue);
        if (!needsQueue && !Chance(4)) return until;
        var session = needsQueue ? visits.Skip(firstVisit).FirstOrDefault(visit => visit.Succeeds) : null;
        var lost = session is null ? random.Next(from, until) : random.Next(session.Start - 10, session.End);
        var back = Silence(lost);
        var boots = Has(UptimeQuirks.IgnoredInterval) || Chance(5);
        // The reconnection precedes everything else that happens in its minute.
        steps.Insert(0, (back, () => Reconnect(boots)));
        for (var index = firstVisit; index < visits.Count; index++)
        {
            if (visits[index] is { Succeeds: false } visit && visit.Start < back && visit.End >= lost)
                visits[index] = visit with { IsShown = false };
        }

        return Math.Max(until, back);
    }

    private int Session(int gun, int from) => Session(gun, from, hasStatuses: true);

    private int Session(int gun, int from, bool hasStatuses)
    {
        var until = Transaction(gun, from, hasStatuses);
        if (hasStatuses) Status(until, gun, "Available");
        return until;
    }

    // The driver plugs in, and energy flows from the next minute on.
    private int Transaction(int gun, int from, bool hasStatuses)
    {
        var start = from + 1;
        var until = start + random.Next(35, 120);
        var transaction = new ModelTransaction(gun, 100 + visits.Count);
        visits.Add(new TrueVisit(gun, from, until, Succeeds: true));
        Set(gun, start, until, TrueState.Charging);
        if (hasStatuses) Status(from, gun, "Preparing");
        At(start, () => SendStart(transaction));
        if (hasStatuses && !isV2) Status(start, gun, "Charging");
        for (var minute = start + sampleMinutes; minute < until; minute += sampleMinutes) At(minute, () => SendReading(transaction));
        At(until, () => SendStop(transaction));
        if (Has(UptimeQuirks.RejectedRemoteStarts) && Chance(3)) At(start + 10, () => SendRejectedRemoteStart(gun));
        return until;
    }

    private int Outage(int gun, int from)
    {
        var until = from + random.Next(5, 180);
        var status = Pick("Faulted", "Unavailable");
        int[] senders = gun == 0 && Chance(2) ? [.. Enumerable.Range(0, gunCount + 1)] : [gun];
        var changes = Chance(4);
        Set(gun, from, until, TrueState.Down);
        foreach (var sender in senders)
        {
            Status(from, sender, status);
            if (changes || Has(UptimeQuirks.Repeats)) Status((from + until) / 2, sender, changes ? "Faulted" : status);
            Status(until, sender, "Available");
        }

        return until;
    }

    // The second of two statuses has the earlier time. It either ends a short fault or begins a long one.
    private int ClockStep(int gun, int from)
    {
        var step = random.Next(2, UptimeRule.ClockErrorMinutes + 1);
        if (Chance(2)) Array.Fill(clockErrors, step, from - 9, 10);
        else Array.Fill(clockErrors, -step, from + 1, 10);
        var isShort = Chance(2);
        var until = from + (isShort ? 1 : random.Next(30, 180));
        if (!isShort) Status(from, gun, "Available");
        Status(isShort ? from : from + 1, gun, "Faulted");
        Status(until, gun, "Available");
        Set(gun, isShort ? from : from + 1, until, TrueState.Down);
        return until;
    }

    // The gun is available after the session, or it is really unavailable and does not say so again.
    private int UnavailableSession(int gun, int from)
    {
        var stop = Transaction(gun, from, hasStatuses: true);
        var until = stop + Pick(0, random.Next(10, 90));
        Status(from + random.Next(1, 15), gun, "Unavailable");
        Status(until, gun, "Available");
        Set(gun, stop, until, TrueState.Down);
        Mark(gun, stop, until, Visibility.HiddenByDownStatus);
        return until;
    }

    private int RejectedRemoteStart(int gun, int from)
    {
        var isStuck = HasGunStatuses && Chance(2);
        var until = from + (isStuck ? 60 : 1);
        visits.Add(new TrueVisit(gun, from, until, Succeeds: false));
        if (isStuck) Status(from, gun, "Preparing");
        for (var minute = from + 1; minute <= until; minute += 25) At(minute, () => SendRejectedRemoteStart(gun));
        if (isStuck) Status(until, gun, "Available");
        return until;
    }

    private int UnauthorizedVisit(int gun, int from)
    {
        var until = from + random.Next(1, 4);
        var transaction = new ModelTransaction(gun, 100 + visits.Count);
        visits.Add(new TrueVisit(gun, from, until, Succeeds: false, IsShown: isV2 || HasGunStatuses));
        Status(from, gun, "Preparing");
        if (isV2)
        {
            At(from, () => SendEvent(transaction, "Started", "CablePluggedIn", "'chargingState':'EVConnected'"));
            At(until, () => SendEvent(transaction, "Ended", "EVDeparted", "'chargingState':'Idle','stoppedReason':'EVDisconnected'"));
        }

        Status(until, gun, "Available");
        return until;
    }

    // The statuses of the recovery and of the first session are lost. The second session has statuses.
    private int LostRecovery(int from)
    {
        var faulted = HasGunStatuses && Chance(2) ? 1 : 0;
        var recovery = from + random.Next(10, 120);
        Set(faulted, from, recovery, TrueState.Down);
        for (var gun = faulted; gun <= (faulted == 0 ? gunCount : 1); gun++) Status(from, gun, "Faulted");
        var second = Session(1, recovery + random.Next(20), hasStatuses: false) + random.Next(20, 60);
        var until = Session(1, second) + random.Next(20, 60);
        Mark(1, recovery, HasGunStatuses ? second : until, Visibility.HiddenByDownStatus);
        if (faulted == 0 && gunCount > 1) Mark(2, recovery, until, Visibility.HiddenByDownStatus);
        for (var gun = 0; gun <= gunCount; gun++) Status(until, gun, "Available");
        return until;
    }

    // Connector 0 reports a fault that does not prevent charging. Only its first session shows that a gun works.
    private int HarmlessFault(int from)
    {
        Status(from, 0, "Faulted");
        var firstSessions = guns.Select(_ => from + random.Next(10, 40)).ToList();
        var until = guns.Max(gun => Session(gun.Number, Session(gun.Number, firstSessions[gun.Number - 1]) + random.Next(20, 60))) + 20;
        foreach (var gun in guns)
            Mark(gun.Number, from, HasGunStatuses ? firstSessions[gun.Number - 1] + 1 : until, Visibility.HiddenByDownStatus);
        Status(until, 0, "Available");
        return until;
    }

    private int RefusedBoots(int from) => Boots(Chance(2) ? Silence(from) : from, Pick("Rejected", "Pending"), Pick(1, 5, 10));

    private int BootLoop(int from)
    {
        var until = Boots(from, "Accepted", Pick(2, 5));
        Mark(0, from, until, Visibility.HiddenByBootLoop);
        return until;
    }

    private int Boots(int from, string result, int distance)
    {
        var until = from + distance * random.Next(6, 30);
        Array.Fill(links, Link.Booting, from, until - from);
        Set(0, from, until, TrueState.Down);
        for (var minute = from; minute < until; minute += distance)
            At(minute, () => SendBoot(result, result == "Accepted" ? announcedInterval : distance));
        return Boot(until);
    }

    private int Silence(int from)
    {
        var until = from + random.Next(5, 240) + (Has(UptimeQuirks.LongInterval) ? random.Next(interval) : 0);
        Array.Fill(links, Link.Silent, from, until - from);
        Set(0, from, until, TrueState.Down);
        return until;
    }

    private int Boot(int minute)
    {
        At(minute, () =>
        {
            SendBoot("Accepted", announcedInterval);
            SendAllStatuses(withTimeOfChange: false);
        });
        return minute;
    }

    private void MarkSilence(double lastMessage, int from, int until)
    {
        if (Has(UptimeQuirks.NoHeartbeats))
        {
            Mark(0, (int)lastMessage, until, Visibility.HiddenByInterval);
            return;
        }

        // The tenth of a minute covers the distances between the frames of one minute.
        if (until - lastMessage <= UptimeRule.SilenceLimit(interval) + 0.1) Mark(0, from, until, UptimeRule.OfShortSilence(interval));
        Mark(0, Math.Max((int)lastMessage, from - interval), from, Visibility.Tolerated);
    }

    private void TolerateClockErrors()
    {
        for (var minute = 1; minute < end; minute++)
        {
            var error = Math.Abs(clockErrors[minute]);
            foreach (var gun in guns)
            {
                if (error > 0 && gun.States[minute] != gun.States[minute - 1])
                    Array.Fill(gun.Visibilities, Visibility.Tolerated, minute - error, 2 * error);
            }
        }
    }

    private void Set(int gun, int from, int until, TrueState state) =>
        ForMinutesWithoutEnergy(gun, from, until, (one, minute) => one.States[minute] = state);

    private void Mark(int gun, int from, int until, Visibility visibility) =>
        ForMinutesWithoutEnergy(gun, from, until, (one, minute) => one.Visibilities[minute] = visibility);

    // A gun that delivers energy is up, and its readings always show that, even if they arrive late.
    private void ForMinutesWithoutEnergy(int gun, int from, int until, Action<TrueGun, int> change)
    {
        foreach (var one in guns.Where(one => gun == 0 || one.Number == gun))
        {
            for (var minute = from; minute < until; minute++)
            {
                if (one.States[minute] != TrueState.Charging) change(one, minute);
            }
        }
    }

    private void Status(int minute, int gun, string status) => At(minute, () =>
    {
        statuses[gun] = (status, Clock);
        SendStatus(gun, Clock);
    });

    private void At(int minute, Action step) => steps.Add((minute, step));

    private bool Has(UptimeQuirks anyOf) => (quirks & anyOf) != 0;

    private bool Chance(int oneIn) => random.Next(oneIn) == 0;

    private T Pick<T>(params T[] choices) => choices[random.Next(choices.Length)];
}
