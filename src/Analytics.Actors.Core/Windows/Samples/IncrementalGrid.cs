using System.Buffers;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Windows.Grids;

namespace Analytics.Actors.Core.Windows.Samples;

/// <summary>
/// Computes the input grid of a sampled window. It copies the periods that no sample has changed from the previous grid, so a period is
/// usually computed only when it closes.
/// </summary>
/// <remarks>Invariant: the result equals the grid of a window that has just been loaded, which has no previous grid.</remarks>
internal struct IncrementalGrid
{
    private GridColumns? previous;

    // The periods of the previous grid that end at or before this time still have their values.
    private long validUntilMs;

    public void Clear() => previous = null;

    /// <summary>Call this method before a sample is added or withdrawn.</summary>
    /// <param name="track">The track of the sample's key, or null if the key is new.</param>
    public void NoteSample(SampleTrack? track, in Sample sample)
    {
        // A sample among the aggregated ones can change how all of its neighbors are judged, and a version removes another sample.
        if (track is null || sample.TimeMs <= track.AggregatedUntilMs || sample.Id != 0 || sample.Phase >= SamplePhase.End) Clear();
        // Growth between two readings on a boundary belongs to the period before it.
        else validUntilMs = Math.Min(validUntilMs, Math.Min(track.OpenFromMs, sample.TimeMs) - 1);
    }

    /// <param name="tracks">The aggregates of all tracks, from the first of <paramref name="shown"/> on.</param>
    /// <param name="closedUntilMs">The end of the last closed period.</param>
    public GridColumns Compute(TopicConfiguration topic, in AggregatedTracks tracks, Periods shown, long oldestMs, long closedUntilMs)
    {
        // The zeros of idle periods depend on the oldest time and on the other keys.
        if (tracks.Layout.SessionColumns.Length > 0) return SampledGrid.Compute(tracks, shown, topic.Window, oldestMs);
        var grid = Extend(tracks, shown, topic.Window, oldestMs) ?? SampledGrid.Compute(tracks, shown, topic.Window, oldestMs);
        previous = closedUntilMs == long.MinValue ? null : grid;
        validUntilMs = closedUntilMs;
        return grid;
    }

    private readonly GridColumns? Extend(in AggregatedTracks tracks, Periods shown, int count, long oldestMs)
    {
        if (previous is null) return null;
        var shift = shown.First - (previous.OldestRowMs / previous.PeriodMs);
        var kept = Math.Min(shown.IndexOf(validUntilMs) - shown.First, count - Math.Max(shift, 1));
        if (shift < 0 || kept <= 0) return null;
        var tail = SampledGrid.Compute(tracks, shown with { First = shown.First + kept }, count - (int)kept, oldestMs);
        if (!HaveSameColumns(previous, tail)) return null;

        var rented = ArrayPool<int>.Shared.Rent(count);
        var rows = rented.AsSpan(0, count);
        for (var row = 0; row < count; row++) rows[row] = (int)(row < kept ? row + shift : ~(row - kept));
        var isSpliced = TrySplice(previous.Keyed, tail.Keyed, rows) && TrySplice(previous.Single, tail.Single, rows);
        ArrayPool<int>.Shared.Return(rented);
        return isSpliced ? tail with { Count = count, OldestRowMs = shown.First * tail.PeriodMs, Keys = previous.Keys } : null;
    }

    // A key or series that the new periods lack may have left the window, which only all periods together can show.
    private static bool HaveSameColumns(GridColumns earlier, GridColumns tail)
    {
        if (earlier.Keys.Length != tail.Keys.Length) return false;
        for (var key = 0; key < tail.Keys.Length; key++)
            if (!earlier.Keys[key].AsSpan().SequenceEqual(tail.Keys[key])) return false;
        for (var series = 0; series < tail.Single.Length; series++)
            if (earlier.Single[series] is not null && tail.Single[series] is null) return false;
        return true;
    }

    // Replaces each column of the tail with the whole column.
    private static bool TrySplice(GridColumn?[] earlier, GridColumn?[] tail, ReadOnlySpan<int> rows)
    {
        for (var series = 0; series < tail.Length; series++)
        {
            if (tail[series] is not { } column) continue;
            if (GridColumn.Spliced(earlier[series], column, rows, column.Width) is not { } whole) return false;
            tail[series] = whole;
        }

        return true;
    }
}
