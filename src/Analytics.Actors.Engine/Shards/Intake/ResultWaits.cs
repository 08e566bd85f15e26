using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Stations;

namespace Analytics.Actors.Engine.Shards.Intake;

/// <summary>Decides whether a backlog waits for the results that other modules read, and for the calls that may set timers.</summary>
/// <remarks>Between two live records, those calls would have returned.</remarks>
internal sealed class ResultWaits(GroupClock clock, StationContext context)
{
    private readonly WaitBudget budget = new();

    // The station whose results were last awaited.
    private Station? awaited;

    /// <summary>The number of records and timers that did not wait. The merge reports and resets it.</summary>
    public int SkippedCount { get; set; }

    public bool IsBusy(Station station) => !context.Calls.IsHolding && station.Calls.AwaitsResults(station, clock);

    /// <summary>True if the reason for the last wait still holds.</summary>
    public bool Continues(long nowMs)
    {
        if (awaited is null || !clock.IsLagging) return false;
        return IsBusy(awaited) && budget.MayWait(clock.LimitMs, nowMs);
    }

    public bool MustWaitForAll(long nowMs) => MustWait(context.Calls.OfStations.Select(call => call.Station).FirstOrDefault(IsBusy), nowMs);

    public bool MustWaitFor(ReadOnlySpan<Station?> stations, long nowMs)
    {
        foreach (var station in stations)
            if (station is not null && IsBusy(station)) return MustWait(station, nowMs);
        return MustWait(null, nowMs);
    }

    private bool MustWait(Station? busy, long nowMs)
    {
        awaited = busy is not null && budget.MayWait(clock.LimitMs, nowMs) ? busy : null;
        if (awaited is not null) return true;
        if (busy is not null && RecordAge.IsHistory(clock.LimitMs, nowMs)) SkippedCount++;
        budget.EndWait(nowMs);
        return false;
    }
}
