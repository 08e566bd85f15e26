using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Http.Fleet;

namespace Analytics.Actors.Tool.Reporting;

/// <summary>The figures of a report. All output formats are written from this model. Times are Unix milliseconds.</summary>
/// <param name="Guns">Sorted by station and gun.</param>
/// <param name="Hours">The totals of the fleet by the start of each hour, in time order. Hours without data are absent.</param>
/// <param name="Errors">The most frequent code comes first.</param>
internal sealed record FleetReport(
    long FromMs, long ToMs, LocalClock Zone, IReadOnlyList<GunReport> Guns, IReadOnlyList<(long StartMs, Totals Totals)> Hours,
    IReadOnlyList<ErrorCount> Errors, IReadOnlyList<string> Warnings)
{
    /// <summary>How the input was read, in sentences.</summary>
    public IReadOnlyList<string> Assumptions { get; init; } = [];

    /// <summary>False for a table of sessions, which shows neither states nor attempts.</summary>
    public bool HasStatuses => Guns.Any(gun => gun.HasStatuses);

    public Totals Fleet { get; } = Totals.Of(Guns.Select(gun => gun.Totals));

    /// <summary>The uptime that each gun should reach, from 0 to 1.</summary>
    public double Target { get; init; } = UptimeTarget.Default;

    /// <summary>The column that the revenue comes from, for messages. Null if the report has no revenue.</summary>
    public string? CostColumn { get; init; }

    /// <summary>In the order of <see cref="WorstFirst"/>.</summary>
    public IReadOnlyList<ChargerReport> Chargers => field ??= WorstFirst(
        Guns.GroupBy(
            gun => gun.Station, (station, guns) => new ChargerReport(station, [.. guns], Totals.Of(guns.Select(gun => gun.Totals)))),
        charger => charger.Totals);

    /// <summary>In the order of <see cref="WorstFirst"/>. Empty if no charger has a site.</summary>
    public IReadOnlyList<SiteReport> Sites { get; init; } = [];

    /// <summary>The number of guns that have an uptime.</summary>
    public int RatedGunCount => Guns.Count(gun => gun.Totals.Uptime is not null);

    /// <summary>All outages, sorted by start.</summary>
    public IEnumerable<(GunReport Gun, Outage Outage)> Outages =>
        Guns.SelectMany(gun => gun.Outages.Select(outage => (gun, outage))).OrderBy(entry => entry.outage.StartMs);

    /// <summary>Returns the kinds of the warnings that affect a charger's uptime in the reported time.</summary>
    public IEnumerable<string> WarningsOf(ChargerReport charger) => charger.Basis.WarningsSince(FromMs).Select(warning => warning.Kind);

    public bool IsBelowTarget(Totals totals) => totals.Uptime < Target;

    public int CountBelowTarget(IEnumerable<GunReport> guns) => guns.Count(gun => IsBelowTarget(gun.Totals));

    /// <summary>Sorts by the lowest uptime, and then by the most failed attempts. Without statuses, the most energy comes first.</summary>
    public IReadOnlyList<T> WorstFirst<T>(IEnumerable<T> parts, Func<T, Totals> totalsOf) => HasStatuses
        ? [.. parts.OrderBy(part => totalsOf(part).Uptime ?? 1).ThenByDescending(part => totalsOf(part).FailedAttempts)]
        : [.. parts.OrderByDescending(part => totalsOf(part).EnergyKwh)];
}

/// <param name="Name">Null for the chargers without a site.</param>
internal sealed record SiteReport(string? Name, IReadOnlyList<ChargerReport> Chargers, Totals Totals)
{
    public string Label => Name ?? "(no site)";

    public IEnumerable<GunReport> Guns => Chargers.SelectMany(charger => charger.Guns);

    public static SiteReport Of(string? name, IEnumerable<ChargerReport> chargers) =>
        new(name, [.. chargers], Totals.Of(chargers.Select(charger => charger.Totals)));
}

internal sealed record ChargerReport(string Station, IReadOnlyList<GunReport> Guns, Totals Totals)
{
    /// <summary>The offline limit at the end of the report, and the warnings. Null if no gun has states.</summary>
    public UptimeBasis? Basis => Guns.Select(gun => gun.Timeline?.Basis).FirstOrDefault(basis => basis is not null);
}

/// <param name="Gun">Null if the input does not name guns.</param>
/// <param name="Timeline">Null if the gun has no states.</param>
internal sealed record GunReport(string Station, string? Gun, Totals Totals, GunHistory? Timeline)
{
    /// <summary>False if the input has no statuses. The durations, the uptime and the attempts are then written as null.</summary>
    public bool HasStatuses { get; init; } = true;

    public IEnumerable<Outage> Outages => Timeline?.Outages ?? [];
}

/// <param name="Count">How often a charger began to report the code.</param>
internal sealed record ErrorCount(string Code, long Count, int Chargers, int Outages, long FailedAttempts);
