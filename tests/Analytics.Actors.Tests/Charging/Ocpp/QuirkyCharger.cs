using static System.FormattableString;
using static Analytics.Actors.Tests.Charging.Ocpp.OcppFrames;

namespace Analytics.Actors.Tests.Charging.Ocpp;

[Flags]
public enum Quirks
{
    None = 0,
    Reset = 1 << 0,
    Jump = 1 << 1,
    ZeroStart = 1 << 2,
    ZeroReadings = 1 << 3,
    ZeroStop = 1 << 4,
    MixedCounters = 1 << 5,
    ForeignIds = 1 << 6,
    LostStart = 1 << 7,
    LostStop = 1 << 8,
    Overlap = 1 << 9,
    Sentinels = 1 << 10,
    WrongClock = 1 << 11,
    OfflineQueue = 1 << 12,
    Repeats = 1 << 13,
}

/// <summary>A session that the model has charged. Times are minutes.</summary>
internal sealed record ChargedSession(int Gun, int Start, int[] WhPerMinute)
{
    public int End => Start + WhPerMinute.Length;

    public int WhUntil(int minute) => WhPerMinute.Take(minute - Start).Sum();
}

/// <summary>A charger that reports random sessions in OCPP 1.6 or 2.0.1. Each of its quirks affects some of the sessions.</summary>
internal sealed class QuirkyCharger
{
    private readonly Random random;
    private readonly Quirks quirks;
    private readonly bool isV2, hasResults, hasPower, hasStatuses, countsFromZero;
    private readonly int sampleMinutes, clockMinutes, offlineFrom, offlineUntil;
    private readonly List<(double Minute, string Text, bool IsQueued)> sent = [];

    /// <param name="isTalkative">True if the charger must send power samples and statuses.</param>
    public QuirkyCharger(Random random, Quirks quirks, bool isTalkative = false)
    {
        this.random = random;
        this.quirks = quirks;
        isV2 = Chance(2);
        hasResults = !Chance(4);
        hasPower = isTalkative || !Chance(3);
        hasStatuses = isTalkative || !Chance(3);
        countsFromZero = Chance(5);
        sampleMinutes = Pick(2, 5, 10, 15);
        clockMinutes = Has(Quirks.WrongClock) ? Pick(120, 37, -47, -300, -25 * 365 * 1440 - 7) : 0;
        offlineFrom = random.Next(20, 300);
        offlineUntil = offlineFrom + (Has(Quirks.OfflineQueue) ? random.Next(10, 240) : 0);
        for (var gun = random.Next(1, 3); gun > 0; gun--) PlanGun(gun);
        for (var minute = 0; minute < Math.Max(offlineUntil, Sessions.Max(session => session.End)) + 120; minute += 30)
        {
            sent.Add((minute, Call("Heartbeat", ""), false));
            if (hasResults) sent.Add((minute, $"[3,'m',{{'currentTime':'{Time(minute)}'}}]", false));
        }
    }

    public List<ChargedSession> Sessions { get; } = [];

    /// <summary>The quirks that have changed at least one message.</summary>
    public Quirks Shown { get; private set; }

    /// <summary>True if a register that counts from 0 was reset before its first reading. A vehicle that starts late causes the same messages.</summary>
    public bool HasInvisibleReset { get; private set; }

    /// <summary>The frames by the minute of their arrival. An offline charger queues transaction messages, and drops all others.</summary>
    public IEnumerable<IGrouping<double, string>> Frames => sent.OrderBy(frame => frame.Minute).Where(frame => frame.IsQueued || !IsOffline(frame.Minute))
        .GroupBy(frame => IsOffline(frame.Minute) ? offlineUntil : frame.Minute, frame => frame.Text);

    public override string ToString() =>
        $"{Shown}; v2 {isV2}, results {hasResults}, power {hasPower}, statuses {hasStatuses}, from zero {countsFromZero}, clock {clockMinutes}";

    private bool IsOffline(double minute) => minute >= offlineFrom && minute < offlineUntil;

    private void PlanGun(int gun)
    {
        var lifetimeWh = Pick(3_000, 60_000, 310_000, 24_000_000) + random.Next(1_000);
        var ratedWh = Pick(60, 180, 360, 1_500);
        SendStatus(1, gun, "Available");
        for (int count = 3, start = random.Next(5, 60); count > 0; count--)
        {
            // The power changes only at a sample, so that the messages determine the energy of each hour.
            var levels = Enumerable.Range(0, 60).Select(step => step > 1 && Chance(10) ? 0 : ratedWh * random.Next(5, 11) / 10).ToList();
            var minutes = random.Next(35, ratedWh > 1_000 ? 60 : 120);
            var session = new ChargedSession(gun, start, [.. Enumerable.Range(0, minutes).Select(minute => levels[Math.Max(1, minute / sampleMinutes)])]);
            Sessions.Add(session);
            start = session.End + random.Next(3, 90);
            lifetimeWh = Report(session, lifetimeWh, count > 1 && Sometimes(Quirks.Overlap) ? start + 1 : session.End);
        }
    }

    // Returns the lifetime register at the end.
    private int Report(ChargedSession session, int lifetimeWh, int stopMinute)
    {
        var (gun, id) = (session.Gun, Sessions.Count + 40);
        var breakAt = session.Start + random.Next(1, session.WhPerMinute.Length);
        var (isReset, isJump, isMixed) = (Sometimes(Quirks.Reset), Sometimes(Quirks.Jump), Sometimes(Quirks.MixedCounters));
        var (areEdgesOwn, areReadingsOwn) = isMixed ? Pick((true, true), (true, false), (false, true)) : (countsFromZero, countsFromZero);
        HasInvisibleReset |= isReset && areEdgesOwn && breakAt - session.Start <= sampleMinutes;
        var foreignFrom = Sometimes(Quirks.ForeignIds) ? session.Start + random.Next(1, 30) : int.MaxValue;
        var foreignId = Pick(7, int.MaxValue, 1_000 + id);

        var startWh = Sometimes(Quirks.ZeroStart) ? 0 : RegisterAt(session.Start, areEdgesOwn);
        if (!Sometimes(Quirks.LostStart))
        {
            var time = session.Start + clockMinutes;
            Send(session.Start, isV2 ? Event("Started", time, Invariant($"{id}"), gun, Wh(startWh)) : Start(time, gun, startWh, Invariant($"s{id}")));
            if (!isV2 && hasResults) Send(session.Start, Result(id, Invariant($"s{id}")));
        }

        SendStatus(session.Start, gun, isV2 ? "Occupied" : "Charging");
        for (var minute = session.Start + 1; minute < session.End; minute++)
        {
            if (isMixed && minute % 15 == 0) Send(minute, Meter(minute + clockMinutes, gun, null, Wh(RegisterAt(minute, false), Context("Sample.Clock"))));
            if ((minute - session.Start) % sampleMinutes != 0) continue;
            double wh = RegisterAt(minute, areReadingsOwn), watts = 60 * session.WhPerMinute[minute - session.Start];
            if (Chance(4) && Sometimes(Quirks.ZeroReadings)) wh = 0;
            if (Chance(6) && Sometimes(Quirks.Sentinels)) wh = Pick(-1.0, uint.MaxValue, 999_999_999);
            else if (hasPower && Chance(6) && Sometimes(Quirks.Sentinels)) watts = int.MaxValue;
            string[] values = hasPower ? [Wh(wh), Watts(watts)] : [Wh(wh)];
            var time = minute + clockMinutes;
            Send(minute, isV2 ? Event("Updated", time, Invariant($"{IdAt(minute)}"), gun, values) : Meter(time, gun, IdAt(minute), values));
        }

        var stopWh = Sometimes(Quirks.ZeroStop) ? 0 : RegisterAt(session.End, areEdgesOwn);
        if (!Sometimes(Quirks.LostStop))
        {
            var time = stopMinute + clockMinutes;
            Send(stopMinute, isV2 ? Event("Ended", time, Invariant($"{IdAt(session.End)}"), null, Wh(stopWh)) : Stop(time, IdAt(session.End), stopWh));
        }

        SendStatus(session.End, gun, "Available");
        return RegisterAt(session.End, false);

        int IdAt(int minute) => minute >= foreignFrom ? foreignId : id;

        int RegisterAt(int minute, bool isOwn) => session.WhUntil(minute) + (isJump && minute >= breakAt ? 500_000 : 0)
            + (isReset && minute >= breakAt ? -session.WhUntil(breakAt) : isOwn ? 0 : lifetimeWh);
    }

    private void SendStatus(int minute, int gun, string status)
    {
        if (hasStatuses) sent.Add((minute, Status(minute + clockMinutes, gun, status), false));
    }

    private void Send(int minute, string frame)
    {
        sent.Add((minute, frame, true));
        if (Chance(4) && Sometimes(Quirks.Repeats)) sent.Add((minute + Pick(0, 0.5, 3.5), frame, true));
    }

    private bool Has(Quirks quirk)
    {
        Shown |= quirks & quirk;
        return quirks.HasFlag(quirk);
    }

    private bool Sometimes(Quirks quirk) => Chance(2) && Has(quirk);

    private bool Chance(int oneIn) => random.Next(oneIn) == 0;

    private T Pick<T>(params T[] choices) => choices[random.Next(choices.Length)];
}
