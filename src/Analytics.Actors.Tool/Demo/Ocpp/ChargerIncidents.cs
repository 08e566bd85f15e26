using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Tool.Demo.Ocpp;

/// <summary>What can go wrong at a simulated charger.</summary>
internal enum Incident
{
    /// <summary>The charger is offline for hours. Drivers can still charge.</summary>
    Silence,

    /// <summary>The charger loses at most one heartbeat, which is no outage.</summary>
    ShortSilence,

    /// <summary>In OCPP 1.6, the whole charger is faulted. In OCPP 2, it reports only an error, which is no outage.</summary>
    Overheating,

    /// <summary>One gun is unavailable.</summary>
    Maintenance,

    /// <summary>A fault ends a session, and the gun stays faulted.</summary>
    GroundFault,

    /// <summary>A driver plugs in, and the backend rejects the id.</summary>
    BlockedId,

    /// <summary>A driver plugs in, and leaves without a transaction.</summary>
    NoTransaction,

    /// <summary>A transaction delivers nothing.</summary>
    NoEnergy,
}

/// <summary>Plants the incidents of one charger, and records them in the fleet's <see cref="IncidentLedger"/>.</summary>
/// <remarks>Invariant: the incidents of a charger are at least two hours apart, so each has exactly one correct result.</remarks>
/// <param name="liveIncident">The outage that the charger has when the live phase begins, or null.</param>
internal sealed class ChargerIncidents(ChargerFleet fleet, SimulatedCharger charger, Incident? liveIncident, Random random)
{
    private const long PauseMinMs = 2 * HourMs, PauseMaxMs = 16 * HourMs, OutageMaxMs = 6 * HourMs, LiveOutageMs = 5 * HourMs;
    private const long SilenceMinMs = 3 * SimulatedCharger.HeartbeatMs, AlertedMs = 2 * DayMs - HourMs;

    private readonly Queue<Incident> upcoming = new();
    private Incident? live = liveIncident;
    private Action? unfinished;

    private Timeline Timeline => fleet.Timeline;
    private string Id => charger.Site.Id;

    public void AwaitNext()
    {
        var nextMs = Timeline.NowMs + charger.Between(PauseMinMs, PauseMaxMs);
        var liveStartMs = fleet.LiveFromMs - LiveOutageMs / 2;
        if (live is { } lasting && nextMs + 2 * OutageMaxMs > liveStartMs)
        {
            live = null;
            Timeline.At(Math.Max(liveStartMs, Timeline.NowMs + PauseMinMs), () => Begin(lasting, LiveOutageMs));
            return;
        }

        var incident = Draw();
        // The demo can end a silence in the live phase before it is an outage. A node judges the silences of the past days too late for an alert.
        if (incident == Incident.Silence && fleet.LiveFromMs - nextMs is < SilenceMinMs or > AlertedMs) incident = Incident.ShortSilence;
        Timeline.At(nextMs, () => Begin(incident, DurationOf(incident)));
    }

    /// <summary>Ends the current incident, unless it is the outage of a single gun.</summary>
    public void Finish() => unfinished?.Invoke();

    // Every incident occurs once before any occurs again.
    private Incident Draw()
    {
        if (upcoming.Count > 0) return upcoming.Dequeue();
        var all = Enum.GetValues<Incident>().Where(IsPossible).ToArray();
        random.Shuffle(all);
        foreach (var incident in all) upcoming.Enqueue(incident);
        return upcoming.Dequeue();
    }

    private bool IsPossible(Incident incident) => incident switch
    {
        Incident.Silence or Incident.ShortSilence => charger.Model.Has(ChargerQuirks.OfflineQueue),
        Incident.BlockedId => !charger.Model.Has(ChargerQuirks.NoResults),
        _ => true,
    };

    // The silences are clearly shorter or longer than offlineAfter, which is a little more than two heartbeat intervals.
    private long DurationOf(Incident incident) => incident switch
    {
        Incident.Silence => charger.Between(SilenceMinMs, OutageMaxMs),
        Incident.ShortSilence => charger.Between(10 * MinuteMs, SimulatedCharger.HeartbeatMs),
        Incident.Overheating => charger.Between(5 * MinuteMs, HourMs),
        Incident.Maintenance or Incident.GroundFault => charger.Between(20 * MinuteMs, 4 * HourMs),
        _ => charger.Between(MinuteMs, 4 * MinuteMs),
    };

    private void Begin(Incident incident, long durationMs)
    {
        var ready = charger.Guns.Where(charger.IsReady).ToList();
        if (incident is Incident.Silence or Incident.ShortSilence) Disconnect(durationMs, isOutage: incident == Incident.Silence);
        else if (ready.Count < (incident == Incident.Overheating ? charger.Guns.Count() : 1)) Timeline.After(MinuteMs, () => Begin(incident, durationMs));
        else if (incident == Incident.Overheating) Overheat(durationMs);
        else BeginAtGun(incident, ready[random.Next(ready.Count)], durationMs);
    }

    private void BeginAtGun(Incident incident, int gun, long durationMs)
    {
        switch (incident)
        {
            case Incident.Maintenance:
                charger.SetStatus(gun, SimulatedStatus.Unavailable);
                KeepDown(gun, "unavailable", durationMs);
                break;
            case Incident.GroundFault:
                charger.Start(gun, charger.Between(5 * MinuteMs, 20 * MinuteMs), load: 0.4, () => KeepDown(gun, "faulted", durationMs), endsInFault: true);
                break;
            case Incident.NoEnergy:
                charger.Start(gun, durationMs, load: 0, AwaitNext);
                break;
            default:
                // The id of another driver could be taken for an id of this gun.
                charger.IsBlocked = true;
                charger.SetStatus(gun, SimulatedStatus.Preparing);
                if (incident == Incident.BlockedId) charger.PresentBlockedId();
                fleet.Incidents.AddAttempt(Id, gun, incident == Incident.BlockedId ? "not-authorized" : "no-transaction");
                unfinished = () =>
                {
                    charger.SetStatus(gun, SimulatedStatus.Available);
                    charger.IsBlocked = false;
                };
                EndAfter(durationMs, unfinished);
                break;
        }
    }

    private void KeepDown(int gun, string cause, long durationMs)
    {
        fleet.Incidents.BeginOutage(Id, [gun], cause, Timeline.NowMs);
        EndAfter(durationMs, () =>
        {
            fleet.Incidents.EndOutages(Id, Timeline.NowMs);
            charger.SetStatus(gun, SimulatedStatus.Available);
        });
    }

    private void Overheat(long durationMs)
    {
        charger.IsBlocked = true;
        charger.ReportOverheating(true);
        if (charger.Model.Version == OcppVersion.V16) fleet.Incidents.BeginOutage(Id, charger.Guns, "faulted", Timeline.NowMs);
        unfinished = () =>
        {
            fleet.Incidents.EndOutages(Id, Timeline.NowMs);
            charger.ReportOverheating(false);
            charger.IsBlocked = false;
        };
        EndAfter(durationMs, unfinished);
    }

    private void Disconnect(long durationMs, bool isOutage)
    {
        charger.Disconnect();
        if (isOutage) fleet.Incidents.BeginOutage(Id, charger.Guns, IncidentLedger.Offline, Timeline.NowMs);
        unfinished = () =>
        {
            fleet.Incidents.EndOutages(Id, Timeline.NowMs);
            charger.Reconnect();
        };
        EndAfter(durationMs, unfinished);
    }

    private void EndAfter(long durationMs, Action end) => Timeline.After(durationMs, () =>
    {
        unfinished = null;
        end();
        AwaitNext();
    });
}
