namespace Analytics.Actors.Samples.Outages;

/// <summary>How a moment counts for the uptime. A port has the first kind that one of its connectors has.</summary>
internal enum TimeKind { Up, Unknown, Excluded, Down, Closed }

/// <param name="DownMs">The outage time outside the excluded periods.</param>
/// <param name="ExcludedMs">The outage time within the excluded periods.</param>
internal readonly record struct Durations(long UpMs, long UnknownMs, long ExcludedMs, long DownMs)
{
    public long ObservedMs => UpMs + UnknownMs + ExcludedMs + DownMs;

    public Durations Plus(Durations other) => new(UpMs + other.UpMs, UnknownMs + other.UnknownMs, ExcludedMs + other.ExcludedMs, DownMs + other.DownMs);
}

/// <summary>The time of one port, divided by how it counts under a rule.</summary>
internal sealed class PortTime
{
    // Each segment lasts until the next one starts.
    private readonly List<(long StartMs, TimeKind Kind)> segments = [];

    /// <param name="openingBounds">The times at which the port opens and closes, or null. Closed time is in none of the durations.</param>
    public PortTime(
        GunTimeline[] guns, UptimeRule rule, Func<GunTimeline, List<(long FromMs, long ToMs)>> excludedOf, List<long>? openingBounds)
    {
        Guns = guns;
        var excluded = Array.ConvertAll(guns, gun => excludedOf(gun));
        var firstMs = guns.Min(gun => gun.Intervals[0].StartMs);
        var stateChanges = guns.SelectMany(gun => gun.Intervals).Select(interval => interval.StartMs);
        var exclusionBounds = excluded.SelectMany(periods => periods).SelectMany(period => new[] { period.FromMs, period.ToMs });
        var passedBounds = 0;
        foreach (var startMs in stateChanges.Concat(exclusionBounds).Concat(openingBounds ?? []).Where(timeMs => timeMs >= firstMs).Order())
        {
            while (openingBounds is not null && passedBounds < openingBounds.Count && openingBounds[passedBounds] <= startMs)
                passedBounds++;
            var isClosed = openingBounds is not null && passedBounds % 2 == 0;
            var kind = isClosed ? TimeKind.Closed : Enumerable.Range(0, guns.Length).Min(index => KindOf(index, startMs));
            if (segments is not [.., var last] || last.Kind != kind) segments.Add((startMs, kind));
        }

        TimeKind KindOf(int index, long timeMs)
        {
            var kind = rule.KindOf(guns[index].At(timeMs));
            return kind == TimeKind.Down && excluded[index].Exists(period => period.FromMs <= timeMs && timeMs < period.ToMs) ? TimeKind.Excluded : kind;
        }
    }

    public GunTimeline[] Guns { get; }

    public Durations Between(long fromMs, long toMs)
    {
        Span<long> sums = [0, 0, 0, 0, 0];
        for (var index = 0; index < segments.Count; index++)
        {
            var endMs = index + 1 < segments.Count ? Math.Min(toMs, segments[index + 1].StartMs) : toMs;
            sums[(int)segments[index].Kind] += Math.Max(0, endMs - Math.Max(fromMs, segments[index].StartMs));
        }

        return new Durations(sums[(int)TimeKind.Up], sums[(int)TimeKind.Unknown], sums[(int)TimeKind.Excluded], sums[(int)TimeKind.Down]);
    }
}
