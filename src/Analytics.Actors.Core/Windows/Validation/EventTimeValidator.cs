using Analytics.Actors.Core.Times;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Core.Windows.Validation;

/// <summary>
/// Validates the event times of the items in a station event. A time that is too far ahead of the real time is treated as wrong. An
/// ambiguous local time is resolved from the neighbouring items or the record timestamp. The instance is reused, and the caller collects
/// its warnings after each station event.
/// </summary>
/// <param name="groupClock">Supplies the real time. If null, the time of each station event is the real time.</param>
internal sealed class EventTimeValidator(LocalClock clock, long? ttlMs, long aheadMaxMs, GroupClock? groupClock = null)
{
    private long recordMs, nowMs, realMs;
    private long? beforeMs;

    /// <summary>The time zone for times without one: the topic's zone, or the station's own.</summary>
    public LocalClock Clock { get; set; } = clock;

    /// <summary>
    /// The time of the next item if another validator has already resolved it. If null, this validator resolves the time.
    /// </summary>
    public long? ResolvedMs { get; set; }

    private WindowWarnings warnings;

    /// <summary>True if there are warnings that have not been collected.</summary>
    public bool HasWarnings { get; private set; }

    /// <summary>Flags that there are warnings, and returns the counters for the caller to update.</summary>
    public ref WindowWarnings Warn()
    {
        HasWarnings = true;
        return ref warnings;
    }

    /// <summary>Why a valid station event changed nothing.</summary>
    public string SkipReason => warnings.SkipReason;

    /// <summary>Starts a new station event.</summary>
    public void Begin(long recordTimeMs, long clockMs)
    {
        recordMs = recordTimeMs;
        nowMs = clockMs;
        realMs = Math.Max(clockMs, groupClock?.RealTimeMs ?? 0);
        beforeMs = null;
    }

    /// <summary>Returns the warnings since the last call, and resets them.</summary>
    public WindowWarnings TakeWarnings()
    {
        var taken = warnings;
        warnings = default;
        HasWarnings = false;
        return taken;
    }

    /// <summary>Converts an item's time to Unix milliseconds.</summary>
    public long UtcOf(in ParsedTime time)
    {
        if (time.IsUtc || Clock.IsFixed) return time.ToUtcMs(Clock);
        var (first, second) = Clock.ToUtcCandidates(time.Ms);
        var utcMs = first;
        if (second != first)
        {
            // The local time is ambiguous. Assume that items are in ascending or descending time order, and that a single item is sent
            // within its own hour.
            if (beforeMs is { } before) utcMs = first > before ? first : second;
            else if (recordMs >= second && recordMs - second < HourMs) utcMs = second;
            if (utcMs == beforeMs) utcMs = utcMs == first ? second : first;
        }

        beforeMs = utcMs;
        return utcMs;
    }

    /// <summary>
    /// Returns the time of an entry: its own event time, or else the record timestamp. A future time is clamped to the current time.
    /// </summary>
    public long EntryMs(in ParsedTime? time)
    {
        if (ResolvedMs is { } found) return found;
        if (time is not { } own) return Math.Min(recordMs, nowMs);
        var utcMs = UtcOf(own);
        if (IsAhead(utcMs)) WarnAhead(utcMs);
        // A past time that exceeds the allowed skew shows that the record arrived later than its timestamp says.
        else if (utcMs - nowMs > aheadMaxMs) return Math.Min(utcMs, realMs);
        return Math.Min(utcMs, nowMs);
    }

    /// <summary>
    /// Returns the time that orders an update relative to other updates. A slightly future time is not clamped, because the clock has
    /// another value when the record is reprocessed.
    /// </summary>
    public long UpdateMs(in ParsedTime? time)
    {
        var utcMs = time is { } own ? UtcOf(own) : recordMs;
        if (!IsAhead(utcMs)) return utcMs;
        if (time is not null) WarnAhead(utcMs);
        return nowMs;
    }

    /// <summary>
    /// Returns the time that assigns an entry to an event-time window. A slightly future time is not clamped, so the entry may fall into
    /// the next window.
    /// </summary>
    public long SpanMs(in ParsedTime? time)
    {
        var utcMs = time is { } own ? UtcOf(own) : recordMs;
        return IsAhead(utcMs) ? nowMs : utcMs;
    }

    /// <summary>True if the time is further ahead of the real time than the configured limit allows.</summary>
    public bool IsAhead(long utcMs) => utcMs - realMs > aheadMaxMs;

    /// <summary>Returns true, and counts a warning, if an entry with this time has already exceeded the topic's TTL.</summary>
    public bool IsTooOld(long utcMs)
    {
        if (ttlMs is not { } ttl || nowMs - utcMs <= ttl) return false;
        Warn().TooOld++;
        warnings.TtlMs = ttl;
        warnings.OtherTimeMs = utcMs;
        return true;
    }

    /// <summary>
    /// Counts entries that were skipped because the window holds newer data. The time is that of the newest skipped entry.
    /// </summary>
    public void WarnOutdated(long utcMs, int count = 1)
    {
        Warn().Outdated += count;
        warnings.OtherTimeMs = utcMs;
    }

    public void WarnAhead(long utcMs)
    {
        Warn().Ahead++;
        warnings.OtherTimeMs = utcMs;
    }
}
