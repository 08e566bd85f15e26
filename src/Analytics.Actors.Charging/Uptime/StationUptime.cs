using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Charging.Uptime;

/// <summary>The ports of one station under an <see cref="UptimePolicy"/>.</summary>
internal sealed class StationUptime
{
    private readonly UptimePolicy policy;
    private readonly string station;
    private readonly OpeningCalendar calendar;
    private readonly Func<string, long?>? firstMsInFleet;
    private readonly ILookup<string, AvailabilityTimeline> byCharger;

    /// <param name="firstMsInFleet">Returns the first time of a charger at any station. Null if only this station is known.</param>
    internal StationUptime(
        UptimePolicy policy, string station, IReadOnlyList<AvailabilityTimeline> guns, OpeningCalendar calendar,
        Func<string, long?>? firstMsInFleet)
    {
        this.policy = policy;
        this.station = station;
        this.calendar = calendar;
        this.firstMsInFleet = firstMsInFleet;
        byCharger = guns.ToLookup(gun => gun.Charger, StringComparer.Ordinal);
        Ports = [.. guns.GroupBy(gun => (gun.Charger, policy.Ports.FirstConnectorOf(PlaceOf(gun)))).Select(port => TimeOf([.. port]))];
    }

    /// <summary>The ports. A connector that the setting <c>ports</c> does not group is a port of its own.</summary>
    public IReadOnlyList<PortTime> Ports { get; }

    /// <summary>Returns the time of one connector, as if it were a port.</summary>
    public PortTime TimeOf(AvailabilityTimeline gun) => TimeOf([gun]);

    /// <summary>Returns the time of one connector without the rule, the excluded periods and the opening hours.</summary>
    internal PortTime PlainTimeOf(AvailabilityTimeline gun) =>
        new([gun], () => new PortTerms(UptimeRule.Nevi, ObservedOf(gun.Charger), [[]], null));

    /// <summary>True if the port's time is the plain time of its only connector.</summary>
    internal bool IsPlain(PortTime port) =>
        port.Guns is [var gun] && policy.Rule == UptimeRule.Nevi && !policy.Exclusions.Of(PlaceOf(gun)).Any();

    internal UtcRange ServiceOf(string charger) => firstMsInFleet is null
        ? policy.Chargers.ServiceOf(charger, FirstMsOf, SilentSinceMs(charger))
        : policy.Chargers.ServiceOf(charger, firstMsInFleet);

    private PortTime TimeOf(AvailabilityTimeline[] port) => new(port, () => new PortTerms(
        policy.Rule, ObservedOf(port[0].Charger), Array.ConvertAll(port, gun => Bounds.Of(policy.Exclusions.Of(PlaceOf(gun)))),
        calendar.BoundsOf(policy.OpeningHours.Of(PlaceOf(port[0])))));

    private GunPlace PlaceOf(AvailabilityTimeline gun) => new(station, gun.Charger, gun.GunNo);

    // A connector that is named late is unknown since its charger's first message.
    private UtcRange ObservedOf(string charger)
    {
        var service = ServiceOf(charger);
        return service with { FromMs = Math.Max(service.FromMs, FirstMsOf(charger)!.Value) };
    }

    private long? FirstMsOf(string charger) => byCharger[charger].Min(gun => (long?)gun.Intervals[0].StartMs);

    private long? SilentSinceMs(string charger)
    {
        if (!policy.Chargers.HasSeveralIds(charger)) return null;
        var intervals = byCharger[charger].First().Intervals;
        long? sinceMs = null;
        for (var index = intervals.Count - 1; index >= 0 && IsSilent(intervals[index]); index--) sinceMs = intervals[index].StartMs;
        return sinceMs;

        static bool IsSilent(TimelineInterval interval) =>
            interval.Kind == Availability.Offline || Outage.IsSourceSilent(interval.Kind, interval.IsOnline);
    }
}
