namespace Analytics.Actors.Core.Windows.Samples;

/// <summary>The aggregators of all tracks of a window after all samples. They are valid until the window changes.</summary>
internal readonly struct AggregatedTracks
{
    /// <param name="periods">The periods to aggregate. A last period selects <see cref="SampleTrack.AggregateRange"/>.</param>
    /// <param name="untilMs">The time until which gauges and states hold at most.</param>
    public AggregatedTracks(SampleLayout layout, SampleSet samples, in Periods periods, long untilMs)
    {
        Layout = layout;
        UntilMs = untilMs;
        All = new (SampleTrack, Aggregator?[])[samples.Tracks.Count];
        for (var index = 0; index < All.Length; index++)
        {
            var track = samples.Tracks.GetValueAtIndex(index);
            All[index] = (track, periods.Last < long.MaxValue ? track.AggregateRange(untilMs, periods) : track.Aggregate(untilMs, periods));
        }
    }

    public SampleLayout Layout { get; }

    public long UntilMs { get; }

    public (SampleTrack Track, Aggregator?[] Aggregators)[] All { get; }

    /// <summary>Adds the total number of each <see cref="CounterAnomaly"/>.</summary>
    public void CountAnomalies(Span<long> counts)
    {
        foreach (var (_, aggregators) in All)
        {
            // Several aggregations of one counter find the same anomalies, so only the first one counts.
            foreach (var index in Layout.FirstOfEachColumn)
            {
                var found = aggregators[index] is { } aggregator ? aggregator.Anomalies : [];
                for (var kind = 0; kind < found.Length; kind++) counts[kind] += found[kind];
            }
        }
    }
}
