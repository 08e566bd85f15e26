using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Engine.Shards;

/// <summary>
/// Schedules a slow scan of a shard's stored windows. A passivated station has no timer for its ttl, so only this scan finds its expired
/// rows.
/// </summary>
internal sealed class ExpiryScan
{
    private const long PagePauseMs = 1_000, PassPauseMinMs = 60_000, PassPauseMaxMs = 6 * 3_600_000;

    // A large store is scanned for at most a tenth of the time.
    private const int PausePerPass = 10;

    // The shortest ttl, within the limits above.
    private readonly long passPauseMs;
    private string? after;
    private int pages;
    private bool isPageWanted, isPagePending, isRepeatWanted;

    public ExpiryScan(PipelineConfiguration pipeline, long nowMs)
    {
        var ttlMs = pipeline.Topics.Values.Where(topic => topic.Scope == TopicScope.Station).Min(topic => topic.TtlMs);
        passPauseMs = Math.Clamp(ttlMs ?? PassPauseMaxMs, PassPauseMinMs, PassPauseMaxMs);
        if (ttlMs is null && pipeline.Spans.Count == 0) return;
        // The first pass comes early: a shard may change its owner more often than passes are due.
        DueMs = nowMs + Math.Min(passPauseMs, PausePerPass * PassPauseMinMs);
    }

    /// <summary>When the next page is due, in ms; null while a page is being read or if nothing can expire.</summary>
    public long? DueMs { get; private set; }

    /// <param name="isNeeded">True if some stations exist only in the store.</param>
    public void TimePassed(bool isNeeded, long nowMs)
    {
        if (!(DueMs <= nowMs)) return;
        isPageWanted = isNeeded;
        DueMs = isNeeded ? null : nowMs + passPauseMs;
    }

    /// <summary>Begins a whole pass soon, because a truncation has outdated stored rows. A running pass ends first, so it always reaches the end.</summary>
    public void Repeat(long nowMs)
    {
        isRepeatWanted = isPagePending || after is not null;
        if (!isRepeatWanted && !isPageWanted) DueMs = nowMs + PagePauseMs;
    }

    public void ClockSetBack(long byMs) => DueMs -= byMs;

    /// <summary>Returns true once for each page that is due.</summary>
    /// <param name="key">The page begins after this key; null for the first page.</param>
    public bool TakePage(out string? key)
    {
        key = after;
        if (!isPageWanted) return false;
        isPageWanted = false;
        isPagePending = true;
        return true;
    }

    /// <summary>Accepts a page and schedules the next one. Returns false if this scan did not request the page.</summary>
    public bool TryApplyPage(EntityKind kind, string? key, IReadOnlyList<EntityState> rows, long nowMs)
    {
        if (!isPagePending || kind != EntityKind.Window || key != after) return false;
        isPagePending = false;
        pages++;
        if (rows.Count == StationScan.PageSize)
        {
            after = rows[^1].Key;
            DueMs = nowMs + PagePauseMs;
        }
        else
        {
            after = null;
            DueMs = nowMs + (isRepeatWanted ? PagePauseMs : Math.Max(passPauseMs, PausePerPass * pages * PagePauseMs));
            isRepeatWanted = false;
            pages = 0;
        }

        return true;
    }
}
