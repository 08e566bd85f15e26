using Analytics.Actors.Charging.Uptime;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Node.Http.Fleet;

/// <summary>The current state of a gun, and its figures over a period.</summary>
/// <param name="Current">Null if the gun has attempts but no timeline, or is out of service.</param>
/// <param name="DownSinceMs">The start of the <see cref="Outage"/> that has not ended, or null.</param>
internal sealed record FleetGun(string Name, string Charger, GunInterval? Current, long? DownSinceMs, FleetFigures Figures)
{
    /// <inheritdoc cref="RecencyOf"/>
    public (long OnlineUntilMs, long ChangedMs) Recency { get; init; } = (long.MinValue, long.MinValue);

    /// <inheritdoc cref="SourceViews.Source"/>
    public string Source { get; init; } = "";

    /// <summary>The site in the table of chargers, or else the station of a lookup.</summary>
    public string? Site { get; init; }

    public bool IsInService { get; init; } = true;

    /// <summary>True while an excluded period applies to the gun.</summary>
    public bool IsExcluded { get; init; }

    /// <summary>The adjusted time of the gun's port.</summary>
    public UptimeDurations PortTime { get; init; }

    /// <summary>What the two times of the figures come from. Empty in a snapshot.</summary>
    public (PortTime? Plain, PortTime? Adjusted) Times { get; init; }

    public string Connector => new GunPlace("", Charger, Name).Connector;

    /// <summary>Identifies the gun in all sources.</summary>
    public (string Charger, string Name) Key => (Charger, Name);

    /// <summary>Adds up the figures of each gun over all ids that its charger has had. The state is that of the id in service.</summary>
    /// <param name="isOwnStation">False in a site, where the name of a gun contains its charger.</param>
    public static IEnumerable<FleetGun> Join(IEnumerable<FleetGun> guns, string currentId, bool isOwnStation) =>
        guns.GroupBy(gun => gun.Connector).Select(same => same.MaxBy(gun => (gun.IsInService, gun.Recency))! with
        {
            Name = isOwnStation ? same.Key : $"{currentId}/{same.Key}", Charger = currentId,
            Figures = FleetFigures.Sum(same.Select(gun => gun.Figures)),
            PortTime = same.Aggregate(default(UptimeDurations), (sum, gun) => sum.Plus(gun.PortTime)),
        });

    /// <summary>Returns the parts of a timeline that lie within a period.</summary>
    public static IEnumerable<(GunInterval Interval, long FromMs, long UntilMs)> Within(
        IReadOnlyList<GunInterval> timeline, FleetPeriod period)
    {
        for (var index = 0; index < timeline.Count; index++)
        {
            var fromMs = Math.Max(timeline[index].StartMs, period.FromMs);
            var untilMs = Math.Min(index + 1 < timeline.Count ? timeline[index + 1].StartMs : long.MaxValue, period.UntilMs);
            if (fromMs < untilMs) yield return (timeline[index], fromMs, untilMs);
        }
    }

    /// <summary>Combines what several sources know about one gun: the timeline that was online last, and the attempts of all.</summary>
    public static FleetGun Merge(IReadOnlyList<FleetGun> sameGun)
    {
        if (sameGun is [var only]) return only;
        var latest = sameGun.MaxBy(gun => gun.Recency)!;

        // Two views of one source can count the same messages.
        var sum = FleetFigures.Sum(sameGun.GroupBy(gun => gun.Source).Select(views => views.MaxBy(gun => gun.Figures.Attempts)!.Figures));
        return latest with { Figures = latest.Figures with { Attempts = sum.Attempts, Failed = sum.Failed } };
    }

    /// <summary>
    /// Ranks the timelines of one gun in several sources: by when the charger was last online, and then by the last change of state.
    /// </summary>
    public static (long OnlineUntilMs, long ChangedMs) RecencyOf(IReadOnlyList<GunInterval> timeline)
    {
        var silence = timeline.Reverse()
            .TakeWhile(interval => interval.State == Availability.Offline || Outage.IsSourceSilent(interval.State, interval.IsOnline));
        return (silence.LastOrDefault()?.StartMs ?? long.MaxValue, timeline[^1].StartMs);
    }
}

/// <summary>The guns of a station, with their sums.</summary>
internal sealed class FleetStation(string id, int shard, IReadOnlyList<FleetGun> guns)
{
    /// <summary>The current states. A station has the first one that one of its guns has.</summary>
    public static readonly IReadOnlyList<Availability> States =
        [Availability.Faulted, Availability.Offline, Availability.Unavailable, Availability.Available, Availability.Occupied, Availability.Unknown];

    public string Id => id;

    public int Shard => shard;

    public IReadOnlyList<FleetGun> Guns => guns;

    public FleetFigures Figures { get; } = FleetFigures.Sum(guns.Select(gun => gun.Figures));

    /// <summary>The start of the longest current outage of a gun, or null if no gun is down.</summary>
    public long? DownSinceMs { get; } = guns.Min(gun => gun.DownSinceMs);

    /// <summary>Null if no gun has a timeline.</summary>
    public Availability? State { get; } = States.Select(state => (Availability?)state)
        .FirstOrDefault(state => guns.Any(gun => gun.Current?.State == state));

    /// <summary>Omits the guns that are out of service and have no figures in the period.</summary>
    public FleetStation WithoutAbsentGuns() => guns.All(gun => gun.IsInService) ? this
        : new FleetStation(id, shard, [.. guns.Where(gun => gun.IsInService || gun.Figures.Plain.ObservedMs > 0 || gun.Figures.Attempts > 0)]);
}
