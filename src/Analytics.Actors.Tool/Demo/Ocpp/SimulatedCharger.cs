using System.Globalization;
using Analytics.Actors.Tool.Demo.Fleet;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Tool.Demo.Ocpp;

/// <summary>Simulates the sessions, outages and faults of one charger. It records what it charges in the ledger, and reports it in OCPP.</summary>
/// <remarks>All events happen at whole seconds, which is the resolution of the times in the frames.</remarks>
internal sealed class SimulatedCharger
{
    public const long HeartbeatMs = 30 * MinuteMs;
    private const long PastSampleMs = 15 * MinuteMs, LiveSampleMs = 5_000;

    private static readonly long Year2000Ms = new DateTimeOffset(2000, 1, 1, 0, 0, 0, TimeSpan.Zero).ToUnixTimeMilliseconds();

    private readonly ChargerFleet fleet;
    private readonly Timeline timeline;
    private readonly Random random;
    private readonly ChargerPayloads payloads;
    private readonly ChargerLink link;
    private readonly double[] registersWh;
    private readonly ChargerSession?[] sessions;
    private long offlineFromMs;
    private int sessionCount;

    public SimulatedCharger(ChargerFleet fleet, SimulatedStation site, ChargerModel model, Random random)
    {
        (this.fleet, timeline, this.random, Site, Model) = (fleet, fleet.Timeline, random, site, model);
        // A clock that starts on a quarter of an hour could be mistaken for one in a wrong time zone.
        var clockErrorMs = model.Has(ChargerQuirks.ClockAhead) ? 2 * HourMs : model.Has(ChargerQuirks.ClockNotSet) ? Year2000Ms - fleet.StartMs + 433_000 : 0;
        payloads = new ChargerPayloads(model, clockErrorMs);
        link = new ChargerLink(model, timeline, random, frame => fleet.Publish(site.Id, frame));
        registersWh = [.. site.Guns.Select(_ => (double)random.Next(1_000_000, 90_000_000))];
        sessions = new ChargerSession?[site.Guns.Count];
        timeline.At(fleet.StartMs + Between(0, 10 * MinuteMs), Boot);
    }

    /// <summary>The equipment around the charger, which reports through the topics that are not OCPP.</summary>
    public SimulatedStation Site { get; }

    public ChargerModel Model { get; }

    private long NowMs => timeline.NowMs;
    private IEnumerable<int> Guns => Enumerable.Range(1, sessions.Length);

    /// <summary>Delivers the offline queue and stops all sessions, so that the frames describe everything that was charged.</summary>
    public void Finish()
    {
        if (!link.IsOnline) Reconnect();
        foreach (var gun in Guns)
        {
            if (sessions[gun - 1] is { } session) Stop(session);
            else ReportStatus(gun);
        }
    }

    private void Boot()
    {
        link.Send(payloads.Boot(NowMs));
        foreach (var gun in Guns)
        {
            fleet.Ledger.AddGun(Site.Id, gun);
            ReportStatus(gun);
            AwaitCar(gun);
        }

        timeline.After(HeartbeatMs, Heartbeat);
        timeline.After(Between(HourMs, 96 * HourMs), Overheat);
        if (Model.Has(ChargerQuirks.OfflineQueue)) timeline.After(Between(HourMs, 48 * HourMs), Disconnect);
    }

    private void Heartbeat()
    {
        link.Send(ChargerPayloads.Heartbeat(NowMs));
        if (Model.Has(ChargerQuirks.ConnectorZero)) link.Send(payloads.MainMeter(registersWh.Sum(), NowMs));
        if (Model.Version == OcppVersion.V21) link.SendEventStream();
        timeline.After(HeartbeatMs, Heartbeat);
    }

    private void Overheat()
    {
        link.Send(payloads.Overheating(true, NowMs));
        timeline.After(Between(5 * MinuteMs, HourMs), () => link.Send(payloads.Overheating(false, NowMs)));
        timeline.After(Between(96 * HourMs, 240 * HourMs), Overheat);
    }

    private void Disconnect()
    {
        link.Disconnect();
        offlineFromMs = NowMs;
        timeline.After(Between(20 * MinuteMs, 6 * HourMs), () =>
        {
            Reconnect();
            timeline.After(Between(12 * HourMs, 72 * HourMs), Disconnect);
        });
    }

    private void Reconnect()
    {
        fleet.Ledger.AddOutage(Site.Id, offlineFromMs, NowMs);
        link.Reconnect();
        foreach (var gun in Guns) ReportStatus(gun);
    }

    // Cars arrive sooner at busy hours. The limit gives every gun enough sessions for the modules that learn from them.
    private void AwaitCar(int gun) =>
        timeline.After(Between(10 * MinuteMs, Math.Min(7 * HourMs, (long)(1.5 * HourMs / Math.Max(0.05, Site.TypicalLoad(NowMs))))), () => Start(gun));

    private void Start(int gun)
    {
        // The register also counts the standby consumption between sessions, which is not charged energy.
        registersWh[gun - 1] += random.Next(20, 80);
        var idTag = random.Next(1 << 16).ToString("X8", CultureInfo.InvariantCulture);
        var peakKw = Site.Guns[gun - 1].RatedKw * (0.2 + 0.5 * random.NextDouble());
        var session = new ChargerSession(++sessionCount, gun, idTag, registersWh[gun - 1], NowMs + Between(20 * MinuteMs, 80 * MinuteMs), peakKw)
        {
            PowerKw = peakKw, MeteredMs = NowMs,
        };
        sessions[gun - 1] = session;
        link.Send(payloads.Authorize(idTag));
        link.SendOrQueue(payloads.Start(session, NowMs));
        ReportStatus(gun);
        AwaitReading(session);
    }

    private void AwaitReading(ChargerSession session)
    {
        var nextMs = Math.Min(NowMs + PastSampleMs, Math.Max(NowMs, fleet.LiveFromMs) + LiveSampleMs);
        if (nextMs < session.EndMs) timeline.At(nextMs, () => Read(session));
        else timeline.At(session.EndMs, () => Stop(session));
    }

    private void Read(ChargerSession session)
    {
        var wh = Charge(session);
        session.PowerKw = session.PeakKw * (0.6 + 0.4 * random.NextDouble());
        link.SendOrQueue(payloads.Meter(session, wh, NowMs));
        AwaitReading(session);
    }

    private void Stop(ChargerSession session)
    {
        link.SendOrQueue(payloads.Stop(session, Charge(session), NowMs));
        sessions[session.Gun - 1] = null;
        ReportStatus(session.Gun);
        AwaitCar(session.Gun);
    }

    // Accounts for the time since the previous reading, and returns the register.
    private double Charge(ChargerSession session)
    {
        fleet.Ledger.AddCharge(Site.Id, session.Gun, session.MeteredMs, NowMs, session.PowerKw);
        registersWh[session.Gun - 1] += session.PowerKw * 1_000 * (NowMs - session.MeteredMs) / HourMs;
        session.MeteredMs = NowMs;
        return registersWh[session.Gun - 1];
    }

    private void ReportStatus(int gun) => link.Send(payloads.Status(gun, sessions[gun - 1] is not null, NowMs));

    private long Between(long fromMs, long toMs) => random.NextInt64(fromMs / 1_000, toMs / 1_000) * 1_000;
}
