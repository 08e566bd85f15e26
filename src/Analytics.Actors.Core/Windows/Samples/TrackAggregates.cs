namespace Analytics.Actors.Core.Windows.Samples;

/// <summary>The aggregators of one key, by their index in the layout, and whether a transaction is running.</summary>
internal sealed class TrackAggregates(Aggregator?[] all)
{
    public TrackAggregates(SampleLayout layout, bool isKeyed)
        : this([.. layout.Aggregations.Select(each => each.IsKeyed == isKeyed || each.IsRowTotal ? Aggregator.For(each) : null)]) { }

    public Aggregator?[] All => all;

    /// <summary>The phase of the last sample that had one.</summary>
    public SamplePhase Activity { get; set; }

    public long SizeBytes
    {
        get
        {
            var bytes = 0L;
            foreach (var aggregator in all) bytes += aggregator?.SizeBytes ?? 0;
            return bytes;
        }
    }

    /// <summary>
    /// Returns a partial copy. It reads the periods that samples from this time on cannot change from these aggregators.
    /// </summary>
    public TrackAggregates CloneFrom(long timeMs, Periods periods) =>
        new(Array.ConvertAll(all, aggregator => aggregator?.CloneFrom(timeMs, periods))) { Activity = Activity };

    public TrackAggregates Clone() => new(Array.ConvertAll(all, aggregator => aggregator?.Clone())) { Activity = Activity };

    /// <summary>Drops the periods whose values are final in the original, whose next sample is not before this time.</summary>
    public void TrimTo(long timeMs, in Periods periods)
    {
        foreach (var aggregator in all) aggregator?.TrimTo(timeMs, periods);
    }

    public void Add(in Sample sample, ReadOnlySpan<double> values, in Periods periods)
    {
        var phase = sample.Phase;
        if (phase is SamplePhase.PeakRate or SamplePhase.End or SamplePhase.Suspend)
        {
            foreach (var aggregator in all) aggregator?.HandOver(sample, values, periods);
            if (phase == SamplePhase.End) Activity = SamplePhase.None;
            return;
        }

        // A jump of the register before a start, or between a stop and the next start, is not energy.
        if (phase == SamplePhase.Start && Activity == SamplePhase.None) Interrupt(sample.TimeMs, periods);
        foreach (var aggregator in all) aggregator?.Add(sample, values, phase == SamplePhase.None && Activity == SamplePhase.Stop, periods);
        if (phase == SamplePhase.Stop) Interrupt(sample.TimeMs, periods);
        if (phase != SamplePhase.None) Activity = phase;
    }

    private void Interrupt(long timeMs, in Periods periods)
    {
        foreach (var aggregator in all) aggregator?.Interrupt(timeMs, periods);
    }
}
