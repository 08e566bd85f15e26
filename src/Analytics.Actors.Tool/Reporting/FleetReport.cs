using Analytics.Actors.Charging.Uptime;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Times;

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

    /// <summary>False for a history of statuses, which shows no attempts, sessions or energy.</summary>
    public bool HasActivity { get; init; } = true;

    public Totals Fleet => field ??= Totals.Of(Guns.Select(gun => gun.Totals));

    public UptimeRule Rule { get; init; } = UptimeRule.Nevi;

    /// <summary>The excluded periods that overlap the report, by their start.</summary>
    public IReadOnlyList<AppliedPeriod> Excluded { get; init; } = [];

    /// <summary>True if the adjusted uptime of any gun differs from its uptime. Each figure must then say which of them it is.</summary>
    public bool HasAdjustments => Guns.Any(gun => ReportFormat.IsAdjusted(gun.Totals));

    /// <summary>The value of <c>--target</c>, or null.</summary>
    public double? GivenTarget { get; init; }

    /// <summary>The adjusted uptime that each gun should reach, from 0 to 1.</summary>
    public double Target => GivenTarget ?? Rule.Target;

    /// <summary>The column that the revenue comes from, for messages. Null if the report has no revenue.</summary>
    public string? CostColumn { get; init; }

    /// <summary>In the order of <see cref="WorstFirst"/>.</summary>
    public IReadOnlyList<ChargerReport> Chargers => field ??= WorstFirst(
        Guns.GroupBy(
            gun => gun.Station, (station, guns) => new ChargerReport(station, [.. guns], Totals.Of(guns.Select(gun => gun.Totals)))),
        charger => charger.Totals);

    /// <summary>In the order of <see cref="WorstFirst"/>. Empty if no charger has a site.</summary>
    public IReadOnlyList<SiteReport> Sites { get; init; } = [];

    /// <summary>The column of <c>--group-by</c>, or null.</summary>
    public string? GroupColumn { get; init; }

    /// <summary>The chargers by their value of <see cref="GroupColumn"/>, in the order of <see cref="WorstFirst"/>.</summary>
    public IReadOnlyList<SiteReport> Groups { get; init; } = [];

    /// <summary>The number of guns that have an adjusted uptime.</summary>
    public int RatedGunCount => CountRated(Guns);

    /// <summary>All outages, sorted by start.</summary>
    public IEnumerable<(GunReport Gun, Outage Outage)> Outages =>
        Guns.SelectMany(gun => gun.Outages.Select(outage => (gun, outage))).OrderBy(entry => entry.outage.StartMs);

    public static int CountRated(IEnumerable<GunReport> guns) => guns.Count(gun => gun.Totals.AdjustedUptime is not null);

    /// <summary>Returns the kinds of the warnings that affect a charger's uptime in the reported time.</summary>
    public IEnumerable<string> WarningsOf(ChargerReport charger) => charger.Basis.WarningsSince(FromMs).Select(warning => warning.Kind);

    public bool IsBelowTarget(Totals totals) =>
        GivenTarget is null ? Rule.IsMetBy(totals.AdjustedUptime) == false : totals.AdjustedUptime < GivenTarget;

    public int CountBelowTarget(IEnumerable<GunReport> guns) => guns.Count(gun => IsBelowTarget(gun.Totals));

    /// <summary>Sorts by the lowest adjusted uptime, and then by the most failed attempts. Without statuses, the most energy comes first.</summary>
    public IReadOnlyList<T> WorstFirst<T>(IEnumerable<T> parts, Func<T, Totals> totalsOf) => HasStatuses
        ? [.. parts.OrderBy(part => (totalsOf(part).AdjustedUptime ?? 1, totalsOf(part).Uptime ?? 1))
            .ThenByDescending(part => totalsOf(part).FailedAttempts)]
        : [.. parts.OrderByDescending(part => totalsOf(part).EnergyKwh)];
}

/// <summary>The chargers of a site, or those with the same label.</summary>
/// <param name="Name">Null for the chargers without a value.</param>
internal sealed record SiteReport(string? Name, IReadOnlyList<ChargerReport> Chargers, Totals Totals)
{
    public string Unnamed { get; init; } = "(no site)";

    public string Label => Name ?? Unnamed;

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

    /// <summary>The timelines under the charger's former ids, oldest first.</summary>
    public IReadOnlyList<GunHistory> Earlier { get; init; } = [];

    public IEnumerable<GunHistory> Timelines => Timeline is null ? [] : Earlier.Append(Timeline);

    public IEnumerable<Outage> Outages => Timelines.SelectMany(timeline => timeline.Outages);

    public long ExcludedMsOf(Outage outage) => Timelines.Sum(timeline => timeline.ExcludedMs.GetValueOrDefault(outage));

    /// <summary>Adds up the figures of one gun under several ids of its charger.</summary>
    public static GunReport Join(string currentId, IReadOnlyList<GunReport> parts)
    {
        if (parts is [var only]) return only with { Station = currentId };
        var timelines = parts.SelectMany(part => part.Timelines).OrderBy(timeline => timeline.ObservedUntilMs).ToList();
        var totals = Totals.Of(parts.Select(part => part.Totals));
        totals.PortTime = parts.Aggregate(default(UptimeDurations), (sum, part) => sum.Plus(part.Totals.PortTime ?? default));
        return parts[0] with { Station = currentId, Totals = totals, Timeline = timelines.LastOrDefault(), Earlier = [.. timelines.SkipLast(1)] };
    }
}

/// <summary>An excluded period and its effect on a report.</summary>
internal sealed class AppliedPeriod(Exclusion period)
{
    public Exclusion Period => period;

    public long? UntilMs => period.Time.UntilMs == long.MaxValue ? null : period.Time.UntilMs;

    /// <summary>The number of guns that the period applies to.</summary>
    public int Guns { get; set; }

    /// <summary>The downtime of these guns within the period. Overlapping periods each count it.</summary>
    public long ExcludedMs { get; set; }

    /// <summary>The filters of the period in words.</summary>
    public string Scope => string.Join(", ", new[] { period.Site, period.Charger, period.Gun is null ? null : $"connector {period.Gun}" }
        .OfType<string>().DefaultIfEmpty("all chargers"));
}

/// <param name="Count">How often a charger began to report the code.</param>
internal sealed record ErrorCount(string Code, long Count, int Chargers, int Outages, long FailedAttempts);
