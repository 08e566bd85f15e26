using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Routing;

namespace Analytics.Actors.Engine.Shards;

/// <summary>
/// A new owner's background scan for stations with pending calls or timers. It reads pages while records are already being processed. Each
/// station found is loaded immediately or when its timer is due.
/// </summary>
/// <remarks>If a global topic triggers modules, every station must be in memory. The scan then also reads the window rows and loads every
/// station. After a change of the <see cref="LookupDigest"/>, it loads every station that has a timer.</remarks>
internal sealed class StationScan(bool isNew, bool readsAll, PipelineConfiguration pipeline)
{
    /// <summary>The number of rows per page. It is small because window rows are large.</summary>
    public const int PageSize = 200;

    // A station whose timer is due within this many milliseconds is loaded immediately.
    private const long SoonMs = 10_000;

    private readonly HashSet<string> awaited = new(StringComparer.Ordinal);

    // The longest time for which a silent station's event-time window stays open; null without such windows.
    private readonly long? spanWaitMs = pipeline.Modules.Values.Max(
        module => module.Span?.LengthMs + module.Span?.LatenessMs + WindowTimer.IdleDelayMs);
    private readonly uint lookupDigest = LookupDigest.Of(pipeline);
    private EntityKind? kind = isNew ? null : EntityKind.Station;
    private string? after;
    private bool isPageWanted = true, hasNewLookups;

    /// <summary>True once every station with a pending call is in memory.</summary>
    public bool IsDone => kind is null && awaited.Count == 0;

    /// <summary>No digest is valid while only some devices have moved, because the earlier pipeline may return.</summary>
    public uint SavedLookupDigest => hasNewLookups && !IsDone ? LookupDigest.Moving : lookupDigest;

    public void RestoreLookupDigest(uint stored) => hasNewLookups = stored != lookupDigest;

    /// <summary>Returns the next page to read, once per page. Returns null while a page or its stations are being loaded.</summary>
    public (EntityKind Kind, string? After)? TakePage()
    {
        if (!isPageWanted || kind is not { } next || awaited.Count > 0) return null;
        isPageWanted = false;
        return (next, after);
    }

    /// <summary>Processes a page, and lists the stations to load immediately and the stations to wake later.</summary>
    public void Page(
        EntityKind pageKind, string? pageAfter, IReadOnlyList<EntityState> rows, long nowMs, List<string> load,
        List<(string Station, long DueMs)> wake)
    {
        if (pageKind != kind || pageAfter != after) return;
        foreach (var row in rows)
        {
            if (kind == EntityKind.Window) load.Add(StationRows.StationOf(row.Key));
            else if (readsAll || DueMs(row, nowMs) is not { } due || due <= nowMs + SoonMs) load.Add(row.Key);
            // A station without a timer has a row only because it is paused or its last call has failed.
            else if (due < long.MaxValue) wake.Add((row.Key, due));
        }

        isPageWanted = true;
        if (rows.Count == PageSize)
        {
            after = rows[^1].Key;
        }
        else
        {
            kind = kind == EntityKind.Station && readsAll ? EntityKind.Window : null;
            after = null;
        }
    }

    /// <summary>Pauses the scan until this station has been loaded.</summary>
    public void Await(string station) => awaited.Add(station);

    public void Loaded(string station) => awaited.Remove(station);

    // Returns when the station must be in memory. Null means immediately, because the station has pending work.
    private long? DueMs(EntityState row, long nowMs)
    {
        var state = StationState.Parser.ParseFrom(row.State);
        if (state.Triggers.Count > 0 || state.Waiting.Count > 0 || state.Unsent.Count > 0) return null;
        if (hasNewLookups && state.WakeMs > 0) return null;
        var due = state.WakeMs > 0 ? state.WakeMs : long.MaxValue;
        // The row may come from a clock that was ahead: no timer waits longer than its own duration from now.
        foreach (var interval in state.Intervals.Where(interval => interval.DueMs != DueTimes.Never))
            due = Math.Min(due, Math.Min(interval.DueMs, nowMs + (pipeline.Modules.GetValueOrDefault(interval.Module)?.IntervalMs ?? 0)));
        return state.WakeMs > 0 && spanWaitMs is { } waitMs ? Math.Min(due, nowMs + waitMs) : due;
    }
}
