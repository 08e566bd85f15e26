namespace Analytics.Actors.Core.Windows.Samples;

/// <summary>Finds the periods that are complete: every key that still reports has passed their end.</summary>
/// <param name="CompleteUntilMs">The end of the last complete period.</param>
/// <param name="OverdueMs">The watermark at which no key delays the following period any more.</param>
/// <param name="Key">The key that is overdue last, or null if the following period waits for no key.</param>
internal readonly record struct PeriodWait(long CompleteUntilMs, long OverdueMs = long.MinValue, string? Key = null)
{
    // The devices of a station differ in their delays and clocks. A key gets this much more time than the one with the newest sample.
    private const long SkewMaxMs = 300_000;
    private const int SkewsPerPeriod = 4;

    /// <param name="newestMs">The time of the station's newest sample.</param>
    public static PeriodWait Of(SampleSet samples, in Periods periods, long closedUntilMs, long newestMs, long watermarkMs)
    {
        var periodMs = periods.Axis.PeriodMs;
        var passedMs = periods.Floor(watermarkMs);
        var wait = new PeriodWait(passedMs);
        foreach (var track in samples.Tracks.Values)
        {
            foreach (var aggregator in track.Collect(Math.Max(closedUntilMs, newestMs), periods))
            {
                if (aggregator is null || aggregator.AwaitedFromMs >= passedMs) continue;
                var skewMs = aggregator.Cadence.LastMs < newestMs ? Math.Min(SkewMaxMs, periodMs / SkewsPerPeriod) : 0;
                var overdueMs = aggregator.Cadence.OverdueMs(periodMs) + skewMs;
                if (overdueMs <= watermarkMs) continue;
                var own = new PeriodWait(Math.Max(closedUntilMs, periods.Floor(aggregator.AwaitedFromMs)), overdueMs, track.Key);
                if (own.Outlasts(wait)) wait = own;
            }
        }

        return wait;
    }

    private bool Outlasts(in PeriodWait other) =>
        CompleteUntilMs == other.CompleteUntilMs ? OverdueMs > other.OverdueMs : CompleteUntilMs < other.CompleteUntilMs;
}
