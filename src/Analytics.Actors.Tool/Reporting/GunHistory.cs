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
internal sealed class GunHistory(long observedFromMs, Totals totals, FleetHours hours)
{
    private readonly List<GunInterval> recent = [];
    private readonly List<Outage> outages = [];
    private readonly List<(long StartMs, long EndMs)> unknown = [];
    private long countedUntilMs = observedFromMs;

    public long ObservedFromMs { get; } = observedFromMs;

    public IReadOnlyList<Outage> Outages => outages;

    public IReadOnlyList<(long StartMs, long EndMs)> Unknown => unknown;

    public Occupancy Occupancy { get; } = new(observedFromMs);

    /// <summary>The offline limit of the gun's charger, and the warnings that affect its uptime.</summary>
    public UptimeBasis? Basis { get; private set; }

    public void Apply(AvailabilityItem item)
    {
        GunIntervals.Replace(recent, item.Intervals, item.UntilMs);
        Basis = item.Basis ?? Basis;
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
    }

    private void Count(GunInterval interval, long endMs, bool isOpen)
    {
        // The timeline of a gun that is named late begins after its charger's first message.
        Cover(Availability.Unknown, Math.Min(interval.StartMs, endMs));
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
