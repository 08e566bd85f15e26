using Analytics.Actors.Core.Protocol;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Core.Charging.Reliability;

/// <summary>
/// Derives the silence after which a charger is offline. An announced heartbeat interval counts once a heartbeat confirms it.
/// </summary>
/// <param name="settingMs">The value of <c>offlineAfter</c>.</param>
internal readonly struct OfflineLimit(ReliabilityState state, long? settingMs)
{
    /// <summary>A longer limit can hide outages that matter to an operator.</summary>
    public const long LongMs = 3 * HourMs;

    // Real heartbeat intervals are up to a day long.
    private const long UnknownIntervalMs = DayMs;

    /// <summary>While an announced interval is unconfirmed, the longer of the two intervals applies.</summary>
    public long Ms => settingMs ?? Of(Math.Max(KnownMs > 0 ? KnownMs : UnknownIntervalMs, ClaimedMs));

    /// <summary>A longer silence is kept, because it becomes an outage if later heartbeats show a shorter interval.</summary>
    public long SuspectMs => settingMs ?? Math.Min(ClaimedMs > 0 ? Of(ClaimedMs) : long.MaxValue,
        KnownMs > 0 ? Of(KnownMs) : state.Heartbeat.LastMs > 0 ? 5 * MinuteMs : HourMs);

    /// <summary>If no interval is known, the silence from which that is worth a warning. Otherwise null.</summary>
    public long? DoubtMs => Source != LimitSource.Default ? null : ClaimedMs > 0 && Of(ClaimedMs) <= LongMs ? Of(ClaimedMs) : HourMs;

    public LimitSource Source => settingMs is not null ? LimitSource.Setting : KnownMs == 0 ? LimitSource.Default
        : ClaimedMs > KnownMs || Cadences.IsSimilar(KnownMs, state.AnnouncedMs) ? LimitSource.Announced : LimitSource.Observed;

    private long KnownMs => state.Heartbeat.IntervalMs;
    private long ClaimedMs => state.ClaimedAtMs > 0 ? state.AnnouncedMs : 0;

    /// <summary>Returns the limit for an interval. It tolerates one lost heartbeat.</summary>
    public static long Of(long intervalMs) => 2 * intervalMs + Math.Max(intervalMs / 5, 30_000);

    public void Announce(long intervalMs, long recordMs)
    {
        // Heartbeats have already settled an announcement that is repeated at each boot.
        var isSettled = KnownMs > 0 && state.ClaimedAtMs == 0 && intervalMs == state.AnnouncedMs;
        if (isSettled || Cadences.IsSimilar(intervalMs, KnownMs)) state.ClaimedAtMs = 0;
        else if (ClaimedMs != intervalMs) state.ClaimedAtMs = recordMs;
        state.AnnouncedMs = intervalMs;
        state.AnnouncedAtMs = recordMs;
    }

    /// <summary>Turns an interval that an earlier release has stored without a confirming heartbeat into an announced one.</summary>
    public void Upgrade()
    {
        var storedMs = KnownMs;
        if (storedMs == 0 || Cadences.IsSimilar(state.Heartbeat.DistanceMs, storedMs)) return;
        state.Heartbeat.IntervalMs = 0;
        Announce(storedMs, state.LastMs);
    }

    /// <summary>Takes a heartbeat. If it settles the interval, the result is the time since which that interval has applied.</summary>
    public long? Observe(long recordMs)
    {
        var cadence = state.Heartbeat;
        var knownMs = KnownMs;
        var previousMs = cadence.LastMs;
        var keepsKnown = Cadences.IsSimilar(recordMs - previousMs, knownMs);
        cadence.Observe(recordMs, ClaimedMs, burstLength: 10);
        var isConfirmed = !keepsKnown && Cadences.IsSimilar(recordMs - Math.Max(previousMs, state.AnnouncedAtMs), ClaimedMs);
        if (isConfirmed) cadence.IntervalMs = ClaimedMs;
        // The timer that was running at the announcement may still expire once.
        var isRefuted = ClaimedMs > 0 && keepsKnown && previousMs >= state.ClaimedAtMs;
        if (!isConfirmed && !isRefuted && KnownMs == knownMs) return null;

        var sinceMs = knownMs == 0 ? 0 : recordMs - cadence.Count * cadence.DistanceMs;
        if (state.ClaimedAtMs > 0) sinceMs = Math.Min(sinceMs, state.ClaimedAtMs);
        state.ClaimedAtMs = 0;
        return sinceMs;
    }
}
