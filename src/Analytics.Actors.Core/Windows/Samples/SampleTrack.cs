using Analytics.Actors.Core.Protocol;
using Google.Protobuf;

namespace Analytics.Actors.Core.Windows.Samples;

/// <summary>
/// The data of one key (gun) of a sampled grid. Samples within the allowed lateness are kept, so that a late sample can take its place
/// among them. Older samples are settled: they are fed to the aggregators once and then dropped.
/// </summary>
/// <param name="key">The key, or the empty string for the row series.</param>
internal sealed class SampleTrack(string key, SampleBuffers buffers)
{
    // Samples that are this recent are often still out of order, so they are not cached.
    private const long CacheDelayMs = 10 * 60_000;

    // Settling a part of a chunk encodes the rest again, which is not worthwhile for a few samples.
    private const int SettledAtOnceMin = 32;

    private readonly TrackAggregates settled = new(buffers.Layout, isKeyed: key.Length > 0);

    // The aggregators after the recent samples up to Recent.UnchangedThrough. They save a closing period from aggregating all recent
    // samples again.
    private TrackAggregates? cached;

    public string Key => key;

    public SampleChunks Recent { get; } = new(buffers);

    /// <summary>The time of the last settled sample, or <see cref="long.MinValue"/>.</summary>
    public long SettledMs { get; private set; } = long.MinValue;

    public long NewestMs => Math.Max(SettledMs, Recent.NewestMs);

    /// <summary>The lowest <see cref="Aggregator.OpenFromMs"/> at the last call of <see cref="Aggregate"/>.</summary>
    public long OpenFromMs { get; private set; } = long.MinValue;

    /// <summary>The value of <see cref="NewestMs"/> at the last call of <see cref="Aggregate"/>, or <see cref="long.MaxValue"/>.</summary>
    public long AggregatedUntilMs { get; private set; } = long.MaxValue;

    public long SizeBytes => 200 + Recent.SizeBytes + settled.SizeBytes + (cached?.SizeBytes ?? 0);

    /// <summary>True if the track contributes nothing to the periods from this time on.</summary>
    public bool EndsBefore(long timeMs) =>
        Recent.Count == 0 && SettledMs < timeMs && !settled.All.Any(aggregator => aggregator?.NeededUntilMs >= timeMs);

    /// <summary>Settles the oldest samples that describe only time before the horizon.</summary>
    /// <param name="forget">Called for each settled sample that has an id. It may be null if no sample has one.</param>
    public void Settle(long horizonMs, in Periods periods, Action<long>? forget)
    {
        while (Recent.Count > 0 && Recent.OldestMs < horizonMs)
        {
            var samples = Recent.Decode(0);
            var count = 0;
            while (count < samples.Count && buffers.ReachOf(samples[count], samples.ValuesOf(count)) < horizonMs) count++;
            if (count < Math.Min(samples.Count, SettledAtOnceMin)) return;
            for (var index = 0; index < count; index++)
            {
                settled.Add(samples[index], samples.ValuesOf(index), periods);
                SettledMs = Math.Max(SettledMs, buffers.ReachOf(samples[index], samples.ValuesOf(index)));
                if (samples[index].Id != 0) forget!(samples[index].Id);
            }

            Recent.RemoveOldest(samples, count);
        }
    }

    /// <summary>
    /// Returns the aggregators after all samples, with the last values held until the given time. They are valid until the track changes.
    /// </summary>
    public Aggregator?[] Aggregate(long untilMs, in Periods periods)
    {
        var all = Collect(untilMs, periods);
        AggregatedUntilMs = NewestMs;
        OpenFromMs = long.MaxValue;
        foreach (var aggregator in all)
        {
            OpenFromMs = Math.Min(OpenFromMs, aggregator?.OpenFromMs ?? long.MaxValue);
            aggregator?.HoldUntil(untilMs, periods);
        }

        return all;
    }

    /// <summary>Returns copies of the aggregators after all samples.</summary>
    public Aggregator?[] Collect(long untilMs, in Periods periods)
    {
        var through = cached is null ? null : Recent.UnchangedThrough;
        var oldestMs = Recent.Count == 0 ? untilMs : Recent.OldestMs;
        if (through is null) cached = settled.CloneFrom(oldestMs, periods);
        else cached!.TrimTo(oldestMs, periods);

        TrackAggregates? all = null;
        for (var chunk = through is { } last ? Recent.ChunkOf(last) : 0; chunk < Recent.Count; chunk++)
        {
            var samples = Recent.Decode(chunk);
            for (var index = 0; index < samples.Count; index++)
            {
                ref readonly var sample = ref samples[index];
                if (through is { } done && sample.Compare(done) <= 0) continue;
                if (sample.Phase == SamplePhase.Suspend && sample.TimeMs > untilMs) continue;
                if (sample.TimeMs < untilMs - CacheDelayMs) through = sample;
                else all ??= cached.Clone();
                (all ?? cached).Add(sample, samples.ValuesOf(index), periods);
            }
        }

        all ??= cached.Clone();
        Recent.UnchangedThrough = through;
        return all.All;
    }

    /// <summary>Aggregates a range of periods that begins before the window. The cache does not have such periods.</summary>
    public Aggregator?[] AggregateRange(long untilMs, in Periods range)
    {
        var all = settled.CloneFrom(range.StartOf(range.First), range);
        for (var chunk = 0; chunk < Recent.Count; chunk++)
        {
            var samples = Recent.Decode(chunk);
            for (var index = 0; index < samples.Count; index++) all.Add(samples[index], samples.ValuesOf(index), range);
        }

        foreach (var aggregator in all.All) aggregator?.HoldUntil(untilMs, range);
        return all.All;
    }

    public void Rebase(in Periods from, in Periods to)
    {
        foreach (var aggregator in settled.All) aggregator?.Rebase(from, to);
        cached = null;
    }

    public TrackState Save(in Periods periods, bool precedesUpgrade)
    {
        var state = new TrackState { Key = key, Activity = (int)settled.Activity };
        for (var chunk = 0; chunk < Recent.Count; chunk++) state.Chunks.Add(ByteString.CopyFrom(Recent.BytesOf(chunk)));
        if (SettledMs == long.MinValue) return state;
        state.SettledMs = SettledMs;
        foreach (var aggregator in settled.All)
        {
            var saved = precedesUpgrade && aggregator is CounterAggregator counter ? counter.WithoutRise(periods) : aggregator;
            state.Aggregations.Add(saved?.Save(periods) ?? new AggregationState());
        }

        return state;
    }

    /// <summary>Restores the settled part.</summary>
    /// <param name="storedIndexes">For each aggregation of the layout, its index in the state, or -1 if it is new.</param>
    public void Restore(TrackState state, int[] storedIndexes, in Periods periods)
    {
        if (!state.HasSettledMs) return;
        SettledMs = state.SettledMs;
        settled.Activity = (SamplePhase)state.Activity;
        for (var index = 0; index < storedIndexes.Length; index++)
            if (storedIndexes[index] >= 0) settled.All[index]?.Restore(state.Aggregations[storedIndexes[index]], periods);
    }
}
