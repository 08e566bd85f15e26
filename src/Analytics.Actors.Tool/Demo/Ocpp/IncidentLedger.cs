using System.Globalization;

namespace Analytics.Actors.Tool.Demo.Ocpp;

/// <summary>Identifies a gun of the fleet.</summary>
internal readonly record struct GunKey(string Charger, string Gun)
{
    public override string ToString() => $"{Charger} connector {Gun}";
}

/// <summary>An attempt of a simulated driver.</summary>
/// <param name="Reason">Why the attempt failed, as the view <c>attempts</c> names it. Null if it succeeded.</param>
internal sealed record PlantedAttempt(GunKey Gun, string? Reason);

/// <summary>A time in which a simulated gun was faulted, unavailable or offline.</summary>
/// <param name="cause">The state that the view <c>availability</c> must show.</param>
internal sealed class PlantedOutage(GunKey gun, string cause, long fromMs)
{
    public GunKey Gun => gun;
    public string Cause => cause;
    public long FromMs => fromMs;

    /// <summary>Null while the outage lasts.</summary>
    public long? UntilMs { get; set; }

    /// <summary>The times in which the gun delivered energy, in order. They can begin before the outage and end after it.</summary>
    public List<(long FromMs, long UntilMs)> Deliveries { get; } = [];

    /// <summary>Returns the parts of the outage in which the gun delivered no energy.</summary>
    /// <param name="endMs">The end of an outage that still lasts.</param>
    public IEnumerable<(long FromMs, long UntilMs)> DownParts(long endMs)
    {
        var startMs = fromMs;
        var untilMs = UntilMs ?? endMs;
        foreach (var delivery in Deliveries)
        {
            if (delivery.FromMs > startMs) yield return (startMs, delivery.FromMs);
            startMs = Math.Max(startMs, delivery.UntilMs);
        }

        if (untilMs > startMs) yield return (startMs, untilMs);
    }
}

/// <summary>
/// Records the outages and attempts of the simulated guns. It does not use the frames, so it is independent of the code under test.
/// </summary>
internal sealed class IncidentLedger
{
    public const string Offline = "offline";

    private readonly Dictionary<string, List<PlantedOutage>> latest = [];

    public List<GunKey> Guns { get; } = [];
    public List<PlantedOutage> Outages { get; } = [];
    public List<PlantedAttempt> Attempts { get; } = [];

    public void AddGun(string charger, int gun) => Guns.Add(GunOf(charger, gun));

    /// <summary>A charger has one incident at a time, so its previous outages must have ended.</summary>
    public void BeginOutage(string charger, IEnumerable<int> guns, string cause, long timeMs)
    {
        latest[charger] = [.. guns.Select(gun => new PlantedOutage(GunOf(charger, gun), cause, timeMs))];
        Outages.AddRange(latest[charger]);
    }

    public void EndOutages(string charger, long timeMs)
    {
        foreach (var outage in latest.GetValueOrDefault(charger, [])) outage.UntilMs ??= timeMs;
    }

    public void AddDelivery(string charger, int gun, long fromMs, long untilMs)
    {
        var outage = latest.GetValueOrDefault(charger)?.Find(known => known.Gun == GunOf(charger, gun));
        if (outage is { Cause: Offline } && fromMs < (outage.UntilMs ?? long.MaxValue)) outage.Deliveries.Add((fromMs, untilMs));
    }

    /// <param name="reason">Null if the attempt succeeded.</param>
    public void AddAttempt(string charger, int gun, string? reason) => Attempts.Add(new PlantedAttempt(GunOf(charger, gun), reason));

    private static GunKey GunOf(string charger, int gun) => new(charger, gun.ToString(CultureInfo.InvariantCulture));
}
