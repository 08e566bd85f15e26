using System.Globalization;
using Analytics.Actors.Tool.Demo.Fleet;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Tool.Demo.Ocpp;

/// <summary>Simulates the guns and the connection of one charger. It records what happens in the ledgers, and reports it in OCPP.</summary>
/// <remarks>All events happen at whole seconds, which is the resolution of the times in the frames.</remarks>
internal sealed class SimulatedCharger
{
    public const long HeartbeatMs = 30 * MinuteMs;
    private const long PastSampleMs = 15 * MinuteMs, LiveSampleMs = 5_000;

    // Each session causes about ten module calls, so the number of sessions determines how long the demo takes.
    private const long IdleMinMs = 3 * HourMs;
    private const double SuccessWh = 100;

    private static readonly long Year2000Ms = new DateTimeOffset(2000, 1, 1, 0, 0, 0, TimeSpan.Zero).ToUnixTimeMilliseconds();

    private readonly ChargerFleet fleet;
    private readonly Timeline timeline;
    private readonly Random random;
    private readonly ChargerPayloads payloads;
    private readonly ChargerLink link;
    private readonly double[] registersWh;
    private readonly ChargerSession?[] sessions;
    private readonly SimulatedStatus[] statuses;
    private readonly ChargerIncidents incidents;
    private long offlineFromMs, changedMs;
    private int sessionCount;

    /// <param name="liveIncident">The outage that the charger has when the live phase begins, or null.</param>
    public SimulatedCharger(ChargerFleet fleet, SimulatedStation site, ChargerModel model, Incident? liveIncident, Random random)
    {
        this.fleet = fleet;
        timeline = fleet.Timeline;
        this.random = random;
        Site = site;
        Model = model;
        // A clock that starts on a quarter of an hour could be mistaken for one in a wrong time zone.
        var clockErrorMs = model.Has(ChargerQuirks.ClockAhead) ? 2 * HourMs : model.Has(ChargerQuirks.ClockNotSet)
            ? Year2000Ms - fleet.StartMs + 433_000 : 0;
        payloads = new ChargerPayloads(model, clockErrorMs);
        link = new ChargerLink(model, timeline, random, frame => fleet.Publish(site.Id, frame));
        registersWh = [.. site.Guns.Select(_ => (double)random.Next(1_000_000, 90_000_000))];
        sessions = new ChargerSession?[site.Guns.Count];
        statuses = new SimulatedStatus[site.Guns.Count];
        incidents = new ChargerIncidents(fleet, this, liveIncident, random);
        timeline.At(fleet.StartMs + Between(0, 10 * MinuteMs), Boot);
    }

    /// <summary>The equipment around the charger, which reports through the topics that are not OCPP.</summary>
    public SimulatedStation Site { get; }

    public ChargerModel Model { get; }

    public IEnumerable<int> Guns => Enumerable.Range(1, sessions.Length);

    /// <summary>While this is true, arriving drivers leave without an attempt.</summary>
    public bool IsBlocked { get; set; }

    private long NowMs => timeline.NowMs;

    /// <summary>Delivers the offline queue and ends all attempts, so that the frames describe everything that has happened.</summary>
    public void Finish()
    {
        foreach (var gun in Guns)
        {
            if (sessions[gun - 1] is { } session) Stop(session);
            else ReportStatus(gun);
        }

        incidents.Finish();
    }

    /// <summary>
    /// Authorize names no gun, so a driver waits a minute after the last change of any gun. Each id then has one possible gun.
    /// </summary>
    public bool IsReady(int gun) => statuses[gun - 1] == SimulatedStatus.Available && !IsBlocked && NowMs - changedMs >= MinuteMs;

    public void SetStatus(int gun, SimulatedStatus status)
    {
        statuses[gun - 1] = status;
        changedMs = NowMs;
        ReportStatus(gun);
    }

    public void PresentBlockedId() => link.Send(payloads.Authorize(NextIdTag(), isAccepted: false));

    public void ReportOverheating(bool isActive) => link.Send(payloads.Overheating(isActive, NowMs));

    public void Disconnect()
    {
        link.Disconnect();
        offlineFromMs = NowMs;
    }

    public void Reconnect()
    {
        fleet.Ledger.AddOutage(Site.Id, offlineFromMs, NowMs);
        link.Reconnect();
        // A session that ends in this second reports its status with its stop.
        foreach (var gun in Guns.Where(gun => sessions[gun - 1]?.EndMs != NowMs)) ReportStatus(gun);
    }

    /// <param name="load">The highest power that the car accepts, as a share of the gun's rating.</param>
    /// <param name="ended">Runs after the stop.</param>
    public void Start(int gun, long durationMs, double load, Action ended, bool endsInFault = false)
    {
        // The register also counts the standby consumption between sessions, which is not charged energy.
        registersWh[gun - 1] += random.Next(20, 80);
        var peakKw = Site.Guns[gun - 1].RatedKw * load;
        var session = new ChargerSession(++sessionCount, gun, NextIdTag(), registersWh[gun - 1], NowMs + durationMs, peakKw)
        {
            PowerKw = peakKw, MeteredMs = NowMs, EndsInFault = endsInFault, Ended = ended,
        };
        sessions[gun - 1] = session;
        link.Send(payloads.Authorize(session.IdTag, isAccepted: true));
        link.SendOrQueue(payloads.Start(session, NowMs));
        SetStatus(gun, SimulatedStatus.Charging);
        AwaitReading(session);
    }

    /// <summary>Returns a random number of whole seconds, in milliseconds.</summary>
    public long Between(long fromMs, long toMs) => random.NextInt64(fromMs / 1_000, toMs / 1_000) * 1_000;

    private void Boot()
    {
        link.Send(payloads.Boot(NowMs));
        foreach (var gun in Guns)
        {
            fleet.Ledger.AddGun(Site.Id, gun);
            fleet.Incidents.AddGun(Site.Id, gun);
            ReportStatus(gun);
            AwaitCar(gun);
        }

        timeline.After(HeartbeatMs, Heartbeat);
        incidents.AwaitNext();
    }

    private void Heartbeat()
    {
        link.Send(ChargerPayloads.Heartbeat(NowMs));
        if (Model.Has(ChargerQuirks.ConnectorZero)) link.Send(payloads.MainMeter(registersWh.Sum(), NowMs));
        if (Model.Version == OcppVersion.V21) link.SendEventStream();
        timeline.After(HeartbeatMs, Heartbeat);
    }

    // Cars arrive sooner at busy hours. The limit gives every gun enough sessions for the modules that learn from them.
    private void AwaitCar(int gun)
    {
        var spreadMs = (long)(1.5 * HourMs / Math.Max(0.05, Site.TypicalLoad(NowMs)));
        timeline.After(Between(IdleMinMs, Math.Min(7 * HourMs, IdleMinMs + spreadMs)), () => Arrive(gun));
    }

    private void Arrive(int gun)
    {
        if (IsReady(gun)) Start(gun, Between(20 * MinuteMs, 80 * MinuteMs), 0.2 + 0.5 * random.NextDouble(), () => AwaitCar(gun));
        else AwaitCar(gun);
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
        var wh = Charge(session);
        link.SendOrQueue(payloads.Stop(session, wh, NowMs));
        sessions[session.Gun - 1] = null;
        // The end of the demo can stop an ordinary session before it has delivered enough energy.
        var hasEnergy = Math.Round(wh) - Math.Round(session.StartWh) >= SuccessWh;
        fleet.Incidents.AddAttempt(Site.Id, session.Gun, session.EndsInFault ? "fault" : hasEnergy ? null : "no-energy");
        SetStatus(session.Gun, session.EndsInFault ? SimulatedStatus.Faulted : SimulatedStatus.Available);
        session.Ended();
    }

    // Accounts for the time since the previous reading, and returns the register.
    private double Charge(ChargerSession session)
    {
        fleet.Ledger.AddCharge(Site.Id, session.Gun, session.MeteredMs, NowMs, session.PowerKw);
        if (session.PowerKw > 0) fleet.Incidents.AddDelivery(Site.Id, session.Gun, session.MeteredMs, NowMs);
        registersWh[session.Gun - 1] += session.PowerKw * 1_000 * (NowMs - session.MeteredMs) / HourMs;
        session.MeteredMs = NowMs;
        return registersWh[session.Gun - 1];
    }

    private void ReportStatus(int gun) => link.Send(payloads.Status(gun, statuses[gun - 1], NowMs));

    private string NextIdTag() => random.Next(1 << 16).ToString("X8", CultureInfo.InvariantCulture);
}
