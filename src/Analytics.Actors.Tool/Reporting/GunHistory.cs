using Analytics.Actors.Charging.Reliability;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Tool.Reporting;

/// <summary>
/// Follows the states of one gun. An interval that can no longer change is added to the totals and dropped, so only the outages and the
/// unknown times take more memory over time.
/// </summary>
/// <remarks>
/// Invariant: the durations in the totals add up to the time from <paramref name="observedFromMs"/> to the end of the last counted
/// interval.
/// </remarks>
/// <param name="untilMs">Later times do not count.</param>
internal sealed class GunHistory(long observedFromMs, long untilMs, Totals totals, FleetHours hours)
{
    private readonly List<GunInterval> recent = [];
    private readonly List<Outage> outages = [];
    private readonly List<(long StartMs, long EndMs)> unknown = [];
    private long countedUntilMs = observedFromMs;

    public long ObservedFromMs { get; } = observedFromMs;

    public long ObservedUntilMs => countedUntilMs;

    /// <summary>Returns when the gun's charger leaves service. The first message of a successor can bring that time forward.</summary>
    public Func<long> ServiceEndMs { get; init; } = () => long.MaxValue;

    /// <summary>True after <see cref="Finish"/> if the dates of service leave no time of the report.</summary>
    public bool IsOutOfService { get; private set; }

    public IReadOnlyList<Outage> Outages => outages;

    /// <summary>The part of each outage that does not lower the adjusted uptime because of an excluded period.</summary>
    public Dictionary<Outage, long> ExcludedMs { get; } = [];

    public IReadOnlyList<(long StartMs, long EndMs)> Unknown => unknown;

    public Occupancy Occupancy { get; } = new(observedFromMs);

    /// <summary>The offline limit of the gun's charger, and the warnings that affect its uptime.</summary>
    public UptimeBasis? Basis { get; private set; }

    public void Apply(AvailabilityItem item)
    {
        GunIntervals.Replace(recent, item.Intervals, item.UntilMs);
        if (item.AsOfMs <= untilMs || Basis is null) Basis = item.Basis ?? Basis;
    }

    public void Inherit(GunHistory other) => recent.AddRange(other.recent.Select(interval => interval.Clone()));

    /// <summary>Counts the intervals whose end can no longer move.</summary>
    public void Settle(long finalUntilMs)
    {
        var count = 0;
        for (; count + 1 < recent.Count && recent[count + 1].StartMs < finalUntilMs; count++)
            Count(recent[count], recent[count + 1].StartMs, isOpen: false);
        recent.RemoveRange(0, count);
    }

    /// <summary>Counts the remaining intervals up to the end of the report.</summary>
    public void Finish(long toMs)
    {
        // A charger's clock can be a little ahead of the last record.
        for (var index = 0; index < recent.Count; index++)
        {
            var isLast = index + 1 == recent.Count;
            Count(recent[index], isLast ? toMs : Math.Min(toMs, recent[index + 1].StartMs), isOpen: isLast);
        }

        recent.Clear();
        var endMs = Math.Min(toMs, untilMs);
        IsOutOfService = ServiceEndMs() <= ObservedFromMs || ObservedFromMs > endMs;
        // The outage of a retired charger ends with its service.
        if (ServiceEndMs() <= endMs) Outage.Append(outages, new GunInterval { State = Availability.Up }, countedUntilMs, countedUntilMs);
    }

    /// <summary>Returns the counted states. Available and occupied time is <c>up</c>.</summary>
    public AvailabilityTimeline ToTimeline(string name, string charger)
    {
        List<TimelineInterval> intervals = [new(ObservedFromMs, Availability.Up, [], false)];
        var others = outages.SelectMany(outage => outage.Parts).Concat(unknown.Select(part => (part.StartMs, part.EndMs, State: Availability.Unknown)));
        foreach (var (startMs, endMs, state) in others.Where(part => part.StartMs < part.EndMs).OrderBy(part => part.StartMs))
        {
            if (intervals[^1].StartMs == startMs) intervals.RemoveAt(intervals.Count - 1);
            intervals.AddRange([new(startMs, state, [], false), new(endMs, Availability.Up, [], false)]);
        }

        return new AvailabilityTimeline(name, charger, intervals);
    }

    private void Count(GunInterval interval, long endMs, bool isOpen)
    {
        var limitMs = Math.Min(untilMs, ServiceEndMs());
        var isObserved = ObservedFromMs < limitMs && ObservedFromMs <= endMs;
        if (!isObserved) return;
        endMs = Math.Min(endMs, limitMs);
        // The timeline of a gun that is named late begins after its charger's first message.
        Cover(Availability.Unknown, Math.Min(interval.StartMs, endMs));
        if (interval.StartMs >= limitMs) return;
        if (endMs > countedUntilMs || isOpen) Outage.Append(outages, interval, countedUntilMs, Math.Max(countedUntilMs, endMs));
        Cover(interval.State, endMs);
    }

    private void Cover(Availability state, long endMs)
    {
        if (endMs <= countedUntilMs) return;
        totals.Add(state, endMs - countedUntilMs);
        hours.Add(state, countedUntilMs, endMs);
        if (state == Availability.Occupied) Occupancy.Add(countedUntilMs, endMs);
        else if (state == Availability.Unknown) unknown.Add((countedUntilMs, endMs));
        countedUntilMs = endMs;
    }
}
