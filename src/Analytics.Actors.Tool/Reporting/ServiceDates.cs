using Analytics.Actors.Charging.Uptime;

namespace Analytics.Actors.Tool.Reporting;

/// <summary>Creates the histories of a report's guns, which count only the time in which their chargers are in service.</summary>
internal sealed class ServiceDates(ChargerTable chargers, long sinceMs, long untilMs, FleetHours hours)
{
    private readonly Dictionary<string, long> firstMessageMs = new(StringComparer.Ordinal);

    /// <summary>Returns the time of a charger's first message. The first call for a charger sets it.</summary>
    public long NoteMessage(string charger, long timeMs) => firstMessageMs.TryAdd(charger, timeMs) ? timeMs : firstMessageMs[charger];

    /// <summary>Requires an earlier <see cref="NoteMessage"/> for the charger.</summary>
    public GunHistory NewHistory(string charger, Totals totals)
    {
        var fromMs = Math.Max(Math.Max(sinceMs, firstMessageMs[charger]), ServiceOf(charger).FromMs);
        return new GunHistory(fromMs, untilMs, totals, hours) { ServiceEndMs = () => ServiceOf(charger).UntilMs };
    }

    private UtcRange ServiceOf(string charger) => chargers.ServiceOf(charger, id => firstMessageMs.TryGetValue(id, out var ms) ? ms : null);
}
