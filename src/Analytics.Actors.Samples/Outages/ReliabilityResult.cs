using System.Text.Json;
using Analytics.Actors.Charging.Uptime;
using Analytics.Actors.Core.Charging.Reliability;
using NodaTime;
using NodaTime.Text;

namespace Analytics.Actors.Samples.Outages;

/// <summary>Writes one result of the module <c>reliability</c>. docs/reference/reliability.md describes the fields.</summary>
/// <param name="CompletedDays">Null if the result has only alerts.</param>
internal sealed record ReliabilityResult(
    AvailabilityInput View, AttemptCounts? Attempts, UptimeRule Rule, AlertState State, List<GunChange> Changes, DateInterval? CompletedDays,
    StationUptime Uptime)
{
    // An alert of a larger site has figures only for the guns that changed.
    private const int DetailedGunsMax = 20;

    private readonly HashSet<string> changedGuns = [.. Changes.Select(change => change.Gun)];

    private LocalDate Day => CompletedDays?.End ?? View.Today;

    private UptimeFigures Figures => field ??= new UptimeFigures(View, Attempts, Rule, Day);

    public void Write(Utf8JsonWriter json)
    {
        var ports = Uptime.Ports;
        WriteTime(json, "asOf", View.AsOfMs);
        json.WriteString("date", LocalDatePattern.Iso.Format(Day));
        json.WriteBoolean("dayCompleted", CompletedDays is not null);
        json.WriteString("rule", Rule.Name);
        ResultWriting.WriteNumber(json, "target", Rule.Target);
        Figures.WriteMeetsTarget(json, ports);
        var guns = View.Guns.ToDictionary(gun => gun.Name);
        WriteObjects(json, "changes", Changes, change => WriteChange(json, change, guns.GetValueOrDefault(change.Gun)));
        Figures.WritePeriods(json, ports, Attempts?.Guns ?? []);
        Figures.WriteMonth(json, ports, Attempts?.Guns ?? []);
        if (CompletedDays is { Length: > 1 } days) WriteObjects(json, "earlierDays", days.SkipLast(1), day => WriteEarlierDay(json, day, ports));

        var ownPorts = ports.Where(port => port.Guns.Count == 1).ToDictionary(port => port.Guns[0].GunNo);
        WriteObjects(json, "guns", View.Timelines, gun => WriteGun(json, gun, ownPorts.GetValueOrDefault(gun.GunNo)));
        WriteObjects(json, "ports", ports.Where(port => port.Guns.Count > 1 && port.Guns.Any(HasFigures)), port => WritePort(json, port));
    }

    private static void WriteObjects<T>(Utf8JsonWriter json, string name, IEnumerable<T> items, Action<T> writeFields)
    {
        json.WriteStartArray(name);
        foreach (var item in items)
        {
            json.WriteStartObject();
            writeFields(item);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private static void WriteTexts(Utf8JsonWriter json, string name, IEnumerable<string> texts)
    {
        json.WriteStartArray(name);
        foreach (var text in texts) json.WriteStringValue(text);
        json.WriteEndArray();
    }

    private static void WriteTime(Utf8JsonWriter json, string name, long timeMs) =>
        json.WriteString(name, DateTimeOffset.FromUnixTimeMilliseconds(timeMs).UtcDateTime);

    private static void WriteState(Utf8JsonWriter json, StateInterval interval)
    {
        json.WriteString("state", interval.StateName);
        if (interval.ErrorCodes.Count > 0) WriteTexts(json, "errorCodes", interval.ErrorCodes);
    }

    private static void WriteChange(Utf8JsonWriter json, GunChange change, GunTimeline? gun)
    {
        json.WriteString("gunNo", change.Gun);
        json.WriteString("change", change.Kind.ToString().ToLowerInvariant());
        WriteTime(json, "at", change.AtMs);
        if (gun is not null) WriteState(json, gun.At(change.AtMs));
        if (change.DownSinceMs is { } sinceMs) WriteTime(json, "downSince", sinceMs);
        if (change.Withheld is { } withheld) json.WriteNumber("withheld", withheld);
    }

    private bool HasFigures(AvailabilityTimeline gun) =>
        CompletedDays is not null || View.Guns.Count <= DetailedGunsMax || changedGuns.Contains(gun.GunNo);

    private void WriteEarlierDay(Utf8JsonWriter json, LocalDate day, IReadOnlyList<PortTime> ports)
    {
        json.WriteString("date", LocalDatePattern.Iso.Format(day));
        Figures.WriteFields(json, ports, Attempts?.Guns ?? [], new DateInterval(day, day));
    }

    // The target of NEVI applies to ports, so a connector that shares its port has no verdict.
    private void WriteGun(Utf8JsonWriter json, AvailabilityTimeline timeline, PortTime? ownPort)
    {
        var gun = AvailabilityInput.GunOf(timeline);
        json.WriteString("gunNo", gun.Name);
        json.WriteString("charger", gun.Charger);
        WriteState(json, gun.Current);
        WriteTime(json, "since", gun.Current.StartMs);
        if (State.IsFlapping(gun.Name)) json.WriteBoolean("flapping", true);
        if (!HasFigures(timeline)) return;
        if (ownPort is not null && Rule != UptimeRule.Uk) Figures.WriteMeetsTarget(json, [ownPort]);
        Figures.WritePeriods(json, [ownPort ?? Uptime.TimeOf(timeline)], [gun.Name]);
    }

    private void WritePort(Utf8JsonWriter json, PortTime port)
    {
        var names = port.Guns.Select(gun => gun.GunNo).ToList();
        json.WriteString("charger", port.Guns[0].Charger);
        WriteTexts(json, "guns", names);
        if (Rule != UptimeRule.Uk) Figures.WriteMeetsTarget(json, [port]);
        Figures.WritePeriods(json, [port], names);
    }
}
