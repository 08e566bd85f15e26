using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Node.Http.Fleet;

/// <summary>The sums over a period, for one gun or for many.</summary>
/// <param name="Attempts">Null without the view <c>attempts</c>, like <paramref name="Failed"/>.</param>
internal readonly record struct FleetFigures(long UpMs, long DownMs, long? Attempts, long? Failed, long UnknownMs = 0)
{
    /// <summary>Null if the state was never known.</summary>
    public double? Uptime => UpMs + DownMs == 0 ? null : (double)UpMs / (UpMs + DownMs);

    public bool IsMostlyUnknown => UptimeDoubts.IsMostlyUnknown(UpMs + DownMs, UnknownMs);

    public static FleetFigures Sum(IEnumerable<FleetFigures> parts) => parts.Aggregate(default(FleetFigures), (sum, part) =>
        new FleetFigures(sum.UpMs + part.UpMs, sum.DownMs + part.DownMs, Add(sum.Attempts, part.Attempts), Add(sum.Failed, part.Failed),
            sum.UnknownMs + part.UnknownMs));

    public FleetFigures Plus(Availability state, long ms) => state.IsDown() ? this with { DownMs = DownMs + ms }
        : state == Availability.Unknown ? this with { UnknownMs = UnknownMs + ms }
        : this with { UpMs = UpMs + ms };

    private static long? Add(long? sum, long? part) => part is null ? sum : (sum ?? 0) + part;
}

/// <summary>The current state of a gun, and its figures over a period.</summary>
/// <param name="Current">Null if the gun has attempts but no timeline.</param>
/// <param name="DownSinceMs">The start of the <see cref="Outage"/> that has not ended, or null.</param>
internal sealed record FleetGun(string Name, string Charger, GunInterval? Current, long? DownSinceMs, FleetFigures Figures)
{
    /// <inheritdoc cref="RecencyOf"/>
    public (long OnlineUntilMs, long ChangedMs) Recency { get; private init; } = (long.MinValue, long.MinValue);

    /// <inheritdoc cref="SourceViews.Source"/>
    public string Source { get; private init; } = "";

    /// <summary>The intervals that the figures come from. Empty in a snapshot.</summary>
    public IReadOnlyList<GunInterval> Timeline { get; init; } = [];

    /// <summary>Identifies the gun in all sources.</summary>
    public (string Charger, string Name) Key => (Charger, Name);

    /// <summary>Joins the two views of a station. The last interval of a gun lasts until the end of the period.</summary>
    public static IEnumerable<FleetGun> Of(
        SourceViews views, FleetPeriod period, IReadOnlyList<GunAvailability> timelines, IReadOnlyList<GunAttempts> attempts)
    {
        var unmatched = attempts.ToDictionary(gun => gun.Gun, StringComparer.Ordinal);
        var timed = timelines.Where(timeline => timeline.Intervals.Count > 0).ToList();
        // A gun that is named late is unknown since its charger's first message.
        var firstMs = timed.GroupBy(timeline => timeline.Charger, timeline => timeline.Intervals[0].StartMs, StringComparer.Ordinal)
            .ToDictionary(starts => starts.Key, starts => Math.Max(period.FromMs, starts.Min()), StringComparer.Ordinal);
        foreach (var timeline in timed)
        {
            unmatched.Remove(timeline.Gun, out var counts);
            var figures = FleetFigures.Sum(
                [TimesOf(timeline.Intervals, period, firstMs[timeline.Charger]), views.Attempts is null ? default : CountsOf(counts, period)]);
            yield return new FleetGun(timeline.Gun, timeline.Charger, timeline.Intervals[^1], Outage.OpenSince(timeline.Intervals), figures)
            {
                Recency = RecencyOf(timeline.Intervals), Source = views.Source, Timeline = timeline.Intervals,
            };
        }

        foreach (var counts in attempts.Where(counts => unmatched.ContainsKey(counts.Gun)))
        {
            // The view attempts keeps the gun 0 that stood for a charger before a message named its connectors.
            var figures = CountsOf(counts, period);
            if (figures.Attempts > 0 || !IsPlaceholder(counts, attempts))
                yield return new FleetGun(counts.Gun, counts.Charger, null, null, figures) { Source = views.Source };
        }
    }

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

    private static bool IsPlaceholder(GunAttempts gun, IReadOnlyList<GunAttempts> all) =>
        (gun.Gun == ChargerIds.WholeCharger || gun.Gun == $"{gun.Charger}/{ChargerIds.WholeCharger}")
        && all.Count(other => other.Charger == gun.Charger) > 1;

    private static FleetFigures TimesOf(IReadOnlyList<GunInterval> timeline, FleetPeriod period, long observedFromMs)
    {
        var figures = new FleetFigures(0, 0, null, null, Math.Max(0, Math.Min(timeline[0].StartMs, period.UntilMs) - observedFromMs));
        foreach (var (interval, fromMs, untilMs) in Within(timeline, period)) figures = figures.Plus(interval.State, untilMs - fromMs);
        return figures;
    }

    private static FleetFigures CountsOf(GunAttempts? gun, FleetPeriod period)
    {
        if (gun is null) return new FleetFigures(0, 0, 0, 0);
        var earlierDays = period.FirstDay - gun.FirstDay;
        return new FleetFigures(0, 0, gun.Attempts.Skip(earlierDays).Sum(), gun.Failed.Skip(earlierDays).Sum());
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
}
