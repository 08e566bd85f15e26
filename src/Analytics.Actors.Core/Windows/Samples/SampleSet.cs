using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Core.Windows.Samples;

/// <summary>The tracks of a sampled grid, with the index by which a new version of a sample replaces the previous one.</summary>
internal sealed class SampleSet(SampleBuffers buffers)
{
    private Dictionary<long, (SampleTrack Track, Sample Sample, long ReachMs)>? byId;

    // One sample needs its track several times.
    private SampleTrack? found;

    /// <summary>The tracks by key. Shorter keys come first, so that "2" precedes "10". The row series, if any, are first.</summary>
    public SortedList<string, SampleTrack> Tracks { get; } = new(KeyOrder.Instance);

    public long SizeBytes
    {
        get
        {
            var bytes = (byId?.Count ?? 0) * 80L;
            for (var index = 0; index < Tracks.Count; index++) bytes += Tracks.GetValueAtIndex(index).SizeBytes;
            return bytes;
        }
    }

    /// <summary>The number of samples that are not settled.</summary>
    public int Count { get; private set; }

    public SampleTrack? Find(string key)
    {
        if (found?.Key != key) Tracks.TryGetValue(key, out found);
        return found;
    }

    /// <summary>
    /// Gives a sample the reach of the stored version of its id, if that is later. A version that shortens or cancels a span is then not
    /// late, and is kept as long as a repeat of the replaced version can arrive.
    /// </summary>
    public Sample Inherit(in Sample sample, ReadOnlySpan<double> values) =>
        sample.Id != 0 && byId is not null && byId.TryGetValue(sample.Id, out var known) && known.ReachMs > buffers.ReachOf(sample, values)
            ? sample with { InheritedSeconds = int.CreateSaturating((known.ReachMs - sample.TimeMs) / 1_000) } : sample;

    /// <summary>Returns false if the sample is a repeat that changes nothing, or an outdated version.</summary>
    public bool Add(string key, in Sample sample, ReadOnlySpan<double> values)
    {
        if (sample.Id != 0 && (byId ??= []).TryGetValue(sample.Id, out var known))
        {
            if (known.Sample.VersionMs > sample.VersionMs) return false;
            known.Track.Recent.Remove(known.Sample);
            Count--;
        }

        var track = TrackOf(key);
        if (sample.Id != 0) byId![sample.Id] = (track, sample, buffers.ReachOf(sample, values));
        var before = track.Recent.SampleCount;
        var isChanged = buffers.Layout.TracksTransactions && values[0] == SampleLayout.Withdrawn
            ? track.Recent.Remove(sample) : track.Recent.Add(sample, values);
        Count += track.Recent.SampleCount - before;
        return isChanged;
    }

    /// <summary>Removes the sample with this id, or else with this key and time. Returns false if it is not stored or has been settled.</summary>
    public bool Remove(string key, Sample sample)
    {
        var track = Find(key);
        if (sample.Id != 0 && byId is not null && byId.Remove(sample.Id, out var known)) (track, sample) = (known.Track, known.Sample);
        if (track is null || !track.Recent.Remove(sample)) return false;
        Count--;
        found = null;
        foreach (var empty in Tracks.Values.Where(known => known is { Recent.Count: 0, SettledMs: long.MinValue }).ToList()) Tracks.Remove(empty.Key);
        return true;
    }

    /// <summary>Settles old samples, and drops the keys that have no data in the periods. Returns true if a key was dropped.</summary>
    /// <param name="finalUntilMs">No later sample is settled.</param>
    public bool Settle(in Horizon horizon, long finalUntilMs, in Periods periods)
    {
        var count = Tracks.Count;
        found = null;
        Count = 0;
        for (var index = count - 1; index >= 0; index--)
        {
            var track = Tracks.GetValueAtIndex(index);
            var horizonMs = Math.Min(horizon.Of(track), finalUntilMs);
            track.Settle(horizonMs, periods, byId is null ? null : id => byId.Remove(id));
            Count += track.Recent.SampleCount;
            if (track.EndsBefore(Math.Min(horizonMs, periods.StartOf(periods.First - 1)))) Tracks.RemoveAt(index);
        }

        return Tracks.Count < count;
    }

    public SampleSnapshot Save(long epochMs, in Periods periods, bool precedesUpgrade)
    {
        var snapshot =
            new SampleSnapshot { EpochMs = epochMs, Columns = { ColumnSignatures }, Aggregations = { AggregationSignatures(periods) } };
        foreach (var track in Tracks.Values) snapshot.Tracks.Add(track.Save(periods, precedesUpgrade));
        return snapshot;
    }

    /// <summary>Restores a snapshot and its journal. Columns and aggregations that the pipeline no longer has are dropped.</summary>
    public void Restore(SampleSnapshot snapshot, IEnumerable<byte[]> levels, SampleJournal journal, in Periods periods)
    {
        var columns = ColumnSignatures;
        var aggregations = AggregationSignatures(periods);
        var storedColumns = IndexesIn(snapshot.Columns, columns);
        var storedAggregations = IndexesIn(snapshot.Aggregations, aggregations);
        var codec = new SampleCodec(snapshot.Columns.Count);
        var stored = new SampleList(snapshot.Columns.Count);
        var values = new double[buffers.Width];
        foreach (var state in snapshot.Tracks)
        {
            TrackOf(state.Key).Restore(state, storedAggregations, periods);
            foreach (var chunk in state.Chunks) codec.ReadAll(chunk.Span, stored);
            AddStored(_ => state.Key);
        }

        var keys = journal.Restore(snapshot.EpochMs, levels, codec, stored);
        AddStored(index => keys[index]);
        if (!snapshot.Columns.SequenceEqual(columns) || !snapshot.Aggregations.SequenceEqual(aggregations)) journal.RequireSnapshot();

        void AddStored(Func<int, string> keyOf)
        {
            for (var index = 0; index < stored.Count; index++)
            {
                for (var column = 0; column < values.Length; column++)
                    values[column] = storedColumns[column] < 0 ? double.NaN : stored.ValuesOf(index)[storedColumns[column]];
                Add(keyOf(index), stored[index], values);
            }

            stored.Clear();
        }
    }

    private string[] ColumnSignatures => Array.ConvertAll(buffers.Layout.Columns, column => column.Signature);

    private string[] AggregationSignatures(in Periods periods)
    {
        var suffix = FormattableString.Invariant($" {periods.Axis.PeriodMs}");
        return Array.ConvertAll(buffers.Layout.Aggregations, aggregation =>
            aggregation.Signature + suffix
                + (aggregation.Sampling.Aggregate == Pipeline.SeriesAggregate.Mean ? $" {buffers.Layout.CountsGapsAsZero}" : ""));
    }

    // Two entries can have the same signature, so an entry that has not moved keeps its index.
    private static int[] IndexesIn(IList<string> stored, string[] current) =>
        [.. current.Select((signature, index) => index < stored.Count && stored[index] == signature ? index : stored.IndexOf(signature))];

    private SampleTrack TrackOf(string key)
    {
        if (Find(key) is not { } track) Tracks.Add(key, track = new SampleTrack(key, buffers));
        return track;
    }

    private sealed class KeyOrder : IComparer<string>
    {
        public static readonly KeyOrder Instance = new();

        public int Compare(string? left, string? right) =>
            left!.Length != right!.Length ? left.Length - right.Length : string.CompareOrdinal(left, right);
    }
}

/// <summary>Decides which samples are late. A key's own newest sample counts, so that no other key makes it late for a period of the window.</summary>
/// <param name="NewestMs">The time of the station's newest sample.</param>
/// <param name="WindowStartMs">The start of the window's oldest period.</param>
internal readonly record struct Horizon(long NewestMs, long WindowStartMs, long LatenessMs)
{
    /// <summary>Returns the time before which the samples of a key are late.</summary>
    /// <param name="track">Null for a key without samples.</param>
    public long Of(SampleTrack? track)
    {
        var referenceMs = Math.Max(track?.NewestMs ?? long.MinValue, WindowStartMs + LatenessMs);
        return Math.Min(referenceMs, NewestMs) - LatenessMs;
    }
}
