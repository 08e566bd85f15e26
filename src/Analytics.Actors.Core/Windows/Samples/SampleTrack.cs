using Analytics.Actors.Core.Protocol;
using Google.Protobuf;

namespace Analytics.Actors.Core.Windows.Samples;

/// <summary>
/// The data of one key (gun) of a sampled grid. Samples within the allowed lateness are kept, so that a late sample can take its place among them.
/// Older samples are settled: they are fed to the aggregators once and then dropped.
/// </summary>
/// <param name="key">The key, or the empty string for the row series.</param>
internal sealed class SampleTrack(string key, SampleBuffers buffers)
{
    private readonly TrackAggregates settled = new(buffers.Layout, isKeyed: key.Length > 0);

    public string Key => key;

    public SampleChunks Recent { get; } = new(buffers);

    /// <summary>The time of the last settled sample, or <see cref="long.MinValue"/>.</summary>
    public long SettledMs { get; private set; } = long.MinValue;

    public long NewestMs => Math.Max(SettledMs, Recent.NewestMs);

    public long SizeBytes => 200 + Recent.SizeBytes + settled.All.Sum(aggregator => aggregator?.SizeBytes ?? 0);

    /// <summary>True if the track contributes nothing to the periods from this time on.</summary>
    public bool EndsBefore(long timeMs) => Recent.Count == 0 && SettledMs < timeMs && !settled.All.Any(aggregator => aggregator?.NeededUntilMs >= timeMs);

    /// <summary>Settles the chunks that describe only time before the horizon.</summary>
    /// <param name="forget">Called for each settled sample that has an id.</param>
    public void Settle(long horizonMs, in Periods periods, Action<long> forget)
    {
        while (Recent.Count > 0 && Recent.OldestChunkReachMs < horizonMs)
        {
            var samples = Recent.Decode(0);
            settled.Add(samples, periods);
            for (var index = 0; index < samples.Count; index++)
                if (samples[index].Id != 0) forget(samples[index].Id);
            SettledMs = Math.Max(SettledMs, Recent.OldestChunkReachMs);
            Recent.RemoveOldestChunk();
        }
    }

    /// <summary>Returns the aggregators after all samples, with the last values held until the given time. The track does not change.</summary>
    public Aggregator?[] Aggregate(long untilMs, in Periods periods)
    {
        var all = settled.Clone();
        for (var chunk = 0; chunk < Recent.Count; chunk++) all.Add(Recent.Decode(chunk), periods);
        foreach (var aggregator in all.All) aggregator?.HoldUntil(untilMs, periods);
        return all.All;
    }

    public void Rebase(in Periods from, in Periods to)
    {
        foreach (var aggregator in settled.All) aggregator?.Rebase(from, to);
    }

    public TrackState Save(in Periods periods)
    {
        var state = new TrackState { Key = key, Activity = (int)settled.Activity };
        for (var chunk = 0; chunk < Recent.Count; chunk++) state.Chunks.Add(ByteString.CopyFrom(Recent.BytesOf(chunk)));
        if (SettledMs == long.MinValue) return state;
        state.SettledMs = SettledMs;
        foreach (var aggregator in settled.All) state.Aggregations.Add(aggregator?.Save(periods) ?? new AggregationState());
        return state;
    }

    /// <summary>Restores the settled part.</summary>
    /// <param name="storedIndexes">For each aggregation of the layout, its index in the state, or -1 if it is new.</param>
    public void Restore(TrackState state, int[] storedIndexes, in Periods periods)
    {
        if (!state.HasSettledMs) return;
        (SettledMs, settled.Activity) = (state.SettledMs, (SamplePhase)state.Activity);
        for (var index = 0; index < storedIndexes.Length; index++)
            if (storedIndexes[index] >= 0) settled.All[index]?.Restore(state.Aggregations[storedIndexes[index]], periods);
    }

    // The aggregators of one key, by their index in the layout, and whether a transaction is running.
    private sealed class TrackAggregates(Aggregator?[] all)
    {
        public TrackAggregates(SampleLayout layout, bool isKeyed)
            : this([.. layout.Aggregations.Select(definition => definition.IsKeyed == isKeyed ? new Aggregator(definition, layout) : null)]) { }

        public Aggregator?[] All => all;

        /// <summary>The phase of the last sample that had one.</summary>
        public SamplePhase Activity { get; set; }

        public TrackAggregates Clone() => new([.. all.Select(aggregator => aggregator?.Clone())]) { Activity = Activity };

        public void Add(SampleList samples, in Periods periods)
        {
            for (var index = 0; index < samples.Count; index++)
            {
                ref readonly var sample = ref samples[index];
                var phase = sample.Phase;
                // A jump of the register before a start, or between a stop and the next start, is not energy.
                if (phase == SamplePhase.Start && Activity == SamplePhase.None) Interrupt(sample.TimeMs, periods);
                foreach (var aggregator in all)
                    aggregator?.Add(sample, samples.ValuesOf(index), phase == SamplePhase.None && Activity == SamplePhase.Stop, periods);
                if (phase is SamplePhase.Stop or SamplePhase.End) Interrupt(sample.TimeMs, periods);
                if (phase != SamplePhase.None) Activity = phase == SamplePhase.End ? SamplePhase.None : phase;
            }
        }

        private void Interrupt(long timeMs, in Periods periods)
        {
            foreach (var aggregator in all) aggregator?.Interrupt(timeMs, periods);
        }
    }
}
