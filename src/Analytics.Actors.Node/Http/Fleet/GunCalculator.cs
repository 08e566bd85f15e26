using Analytics.Actors.Charging.Reliability;
using Analytics.Actors.Charging.Uptime;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;
using Google.Protobuf.Collections;

namespace Analytics.Actors.Node.Http.Fleet;

/// <summary>Turns the two views of a station into its guns, for one source and one period.</summary>
internal sealed class GunCalculator(SourceViews views, UptimePolicy policy, PeriodChoice choice, long nowMs)
{
    public SourceViews Views => views;

    public FleetPeriod Period { get; } = choice.At(views.Clock, nowMs);

    private OpeningCalendar Calendar => field ??= new OpeningCalendar(views.Clock, new UtcRange(Period.FromMs, Period.UntilMs));

    /// <summary>Returns the guns under the ids of their messages. The last interval of a gun lasts until the present.</summary>
    /// <param name="firstMsInFleet">Returns the first time of a charger at any station. Null if only this station is known.</param>
    public IEnumerable<FleetGun> GunsOf(
        string station, IReadOnlyList<CompactTimeline> stored, IReadOnlyList<GunAttempts> attempts, Func<string, long?>? firstMsInFleet = null)
    {
        var unmatched = attempts.ToDictionary(gun => gun.Gun, StringComparer.Ordinal);
        var known = stored.Where(gun => gun.Intervals.Length > 0).ToList();
        var timelines = known.ConvertAll(gun => new AvailabilityTimeline(gun.Gun, gun.Charger, gun.Intervals));
        var uptime = new StationUptime(policy, station, timelines, Calendar, firstMsInFleet);
        var ports = uptime.Ports.SelectMany(port => port.Guns, KeyValuePair.Create).ToDictionary(entry => entry.Value, entry => entry.Key);
        foreach (var (index, timeline) in timelines.Index())
        {
            unmatched.Remove(timeline.GunNo, out var counts);
            yield return GunOf(station, timeline, known[index].Latest, uptime, ports[timeline], counts);
        }

        foreach (var counts in attempts.Where(counts => unmatched.ContainsKey(counts.Gun)))
        {
            // The view attempts keeps the gun 0 that stood for a charger before a message named its connectors.
            var figures = CountsOf(counts);
            if (figures.Attempts == 0 && IsPlaceholder(counts, attempts)) continue;
            yield return new FleetGun(counts.Gun, counts.Charger, null, null, figures)
            {
                Source = views.Source, Site = SiteOf(station, counts.Charger),
                IsInService = policy.Chargers.ServiceOf(counts.Charger, firstMsInFleet ?? (_ => null)).Contains(nowMs),
            };
        }
    }

    private static bool IsPlaceholder(GunAttempts gun, IReadOnlyList<GunAttempts> all) =>
        (gun.Gun == ChargerIds.WholeCharger || gun.Gun == $"{gun.Charger}/{ChargerIds.WholeCharger}")
        && all.Count(other => other.Charger == gun.Charger) > 1;

    private static long SumOf(RepeatedField<int> counts, int firstDay, int endDay)
    {
        var sum = 0L;
        for (var day = Math.Max(0, firstDay); day < Math.Min(endDay, counts.Count); day++) sum += counts[day];
        return sum;
    }

    private FleetGun GunOf(
        string station, AvailabilityTimeline timeline, IReadOnlyList<GunInterval> latest, StationUptime uptime, PortTime port, GunAttempts? counts)
    {
        var plain = uptime.IsPlain(port) ? port : uptime.PlainTimeOf(timeline);
        var plainTime = plain.Between(Period.FromMs, Period.UntilMs);
        var portTime = plain == port ? plainTime : port.Between(Period.FromMs, Period.UntilMs);
        var isFirstOfPort = port.Guns[0] == timeline;
        var figures = (views.Attempts is null ? default : CountsOf(counts)) with { Plain = plainTime, Adjusted = isFirstOfPort ? portTime : default };
        var service = uptime.ServiceOf(timeline.Charger);
        var isInService = service.Contains(nowMs);
        var downSinceMs = isInService && Outage.OpenSince(latest) is { } sinceMs ? Math.Max(sinceMs, service.FromMs) : (long?)null;
        return new FleetGun(timeline.GunNo, timeline.Charger, isInService ? latest[^1] : null, downSinceMs, figures)
        {
            Recency = FleetGun.RecencyOf(latest), Source = views.Source, Site = SiteOf(station, timeline.Charger), PortTime = portTime,
            Times = (plain, isFirstOfPort ? port : null), IsInService = isInService,
            IsExcluded = policy.Exclusions.Of(new GunPlace(station, timeline.Charger, timeline.GunNo)).Any(period => period.Contains(nowMs)),
        };
    }

    private string? SiteOf(string station, string charger) => policy.Chargers.SiteOf(charger) ?? (station == charger ? null : station);

    private FleetFigures CountsOf(GunAttempts? gun)
    {
        if (gun is null) return FleetFigures.OfAttempts(0, 0);
        var first = Period.FirstDay - gun.FirstDay;
        return FleetFigures.OfAttempts(SumOf(gun.Attempts, first, first + Period.Days), SumOf(gun.Failed, first, first + Period.Days));
    }
}
