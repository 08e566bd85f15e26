using Analytics.Actors.Core.Protocol;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Charging.Reliability;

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

    // More boots without any heartbeat suggest that the input has no heartbeats.
    private const int BootOutagesMax = 2;

    private const long BootResultDelayMaxMs = MinuteMs;

    /// <summary>While an announced interval is unconfirmed, the longer of the two intervals applies.</summary>
    public long Ms => settingMs ?? Of(Math.Max(KnownMs > 0 ? KnownMs : UnknownIntervalMs, ClaimedMs));

    /// <summary>A longer silence is kept, because it becomes an outage if later heartbeats show a shorter interval.</summary>
    public long SuspectMs
    {
        get
        {
            if (settingMs is { } ms) return ms;
            var withoutIntervalMs = state.Heartbeat.LastMs > 0 ? 5 * MinuteMs : HourMs;
            return Math.Min(ClaimedLimitMs, KnownMs > 0 ? Of(KnownMs) : withoutIntervalMs);
        }
    }

    /// <summary>If no interval is known, the silence from which that is worth a warning. Otherwise null.</summary>
    public long? DoubtMs
    {
        get
        {
            if (Source != LimitSource.Default) return null;
            return UnconfirmedMs <= LongMs ? UnconfirmedMs : HourMs;
        }
    }

    public LimitSource Source
    {
        get
        {
            if (settingMs is not null) return LimitSource.Setting;
            if (KnownMs == 0) return LimitSource.Default;
            return ClaimedMs > KnownMs || Cadences.IsSimilar(KnownMs, state.AnnouncedMs) ? LimitSource.Announced : LimitSource.Observed;
        }
    }

    /// <summary>
    /// True if the announced interval decides the current silence once a boot ends it. That silence began before the first heartbeat
    /// was overdue, so nothing speaks against the interval, and the boot shows that the charger was gone.
    /// </summary>
    public bool IsDecidedByBoot => IsClaimUntested && state.BootOutageCount < BootOutagesMax;

    /// <summary>The limit for the current silence if a boot ends it.</summary>
    public long AtBootMs => IsDecidedByBoot ? UnconfirmedMs : Ms;

    private bool IsClaimUntested => Source == LimitSource.Default && ClaimedMs > 0 && state.LastMs - state.ClaimedAtMs <= ClaimedMs;
    private long UnconfirmedMs => ClaimedMs > 0 ? ChangeTo(ClaimedMs).LimitAt(state.LastMs) : long.MaxValue;
    private long KnownMs => state.Heartbeat.IntervalMs;
    private long ClaimedMs => state.ClaimedAtMs > 0 ? state.AnnouncedMs : 0;
    private long ClaimedLimitMs => ClaimedMs > 0 ? Of(ClaimedMs) : long.MaxValue;

    /// <summary>Returns the limit for an interval. It tolerates one lost heartbeat.</summary>
    public static long Of(long intervalMs) => 2 * intervalMs + Math.Max(intervalMs / 5, 30_000);

    /// <summary>Returns the limit for a silence that began at a time, after heartbeats have settled the interval.</summary>
    public long SettledMs(IntervalChange change, long fromMs) => settingMs ?? change.LimitAt(fromMs);

    /// <summary>Applies a boot, before it becomes the charger's last message.</summary>
    public void OnBoot(long recordMs)
    {
        if (IsDecidedByBoot)
        {
            if (recordMs - state.LastMs > UnconfirmedMs) state.BootOutageCount++;
            state.ClaimedAtMs = recordMs;
        }

        if (state.ReplacedMs > 0 && state.RestartedAtMs == 0) state.RestartedAtMs = recordMs;
    }

    /// <summary>True if the charger has omitted a heartbeat since its last message.</summary>
    public bool IsHeartbeatOverdue(long recordMs) => KnownMs > 0 && recordMs - state.LastMs > Of(KnownMs);

    /// <param name="isChange">True for a change of the configuration, which implies that another interval has applied so far.</param>
    public void Announce(long intervalMs, long recordMs, bool isChange = false)
    {
        var formerMs = KnownMs > 0 ? KnownMs : state.AnnouncedMs;
        if (formerMs == 0 && isChange) formerMs = UnknownIntervalMs;
        // Heartbeats have already settled an announcement that is repeated at each boot.
        var isSettled = KnownMs > 0 && state.ClaimedAtMs == 0 && intervalMs == state.AnnouncedMs;
        if (isSettled || Cadences.IsSimilar(intervalMs, KnownMs)) ForgetClaim();
        else if (ClaimedMs != intervalMs) Claim(formerMs, recordMs, isChange);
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

    /// <summary>Applies a heartbeat. If it settles the interval, the result has the limits for the silences since a time.</summary>
    public (long SinceMs, IntervalChange Change)? Observe(long recordMs)
    {
        state.BootOutageCount = 0;
        var cadence = state.Heartbeat;
        var knownMs = KnownMs;
        var previousMs = cadence.LastMs;
        var keepsKnown = Cadences.IsSimilar(recordMs - previousMs, knownMs);
        cadence.Observe(recordMs, ClaimedMs, burstLength: 10);
        var isConfirmed = !keepsKnown && Cadences.IsSimilar(recordMs - Math.Max(previousMs, state.AnnouncedAtMs), ClaimedMs);
        if (isConfirmed) cadence.IntervalMs = ClaimedMs;
        // The timer that was running at the announcement may still expire once.
        var isRefuted = ClaimedMs > 0 && keepsKnown && previousMs >= state.ClaimedAtMs;
        var isClaimSettled = isConfirmed || isRefuted;
        if (!isClaimSettled && KnownMs == knownMs) return null;

        var sinceMs = knownMs == 0 ? 0 : recordMs - cadence.Count * cadence.DistanceMs;
        if (state.ClaimedAtMs > 0) sinceMs = Math.Min(sinceMs, state.ClaimedAtMs);
        var keepsClaim = Cadences.IsSimilar(KnownMs, ClaimedMs);
        var change = keepsClaim ? ChangeTo(KnownMs) : new IntervalChange(KnownMs);
        ForgetClaim();
        return (sinceMs, change);
    }

    private IntervalChange ChangeTo(long intervalMs) => new(intervalMs, state.ReplacedMs, state.ReplacedAtMs, state.RestartedAtMs);

    private void Claim(long formerMs, long recordMs, bool isChange)
    {
        state.ClaimedAtMs = recordMs;
        state.ReplacedMs = Math.Max(state.ReplacedMs, formerMs);
        // The interval in the result of a boot applies from the boot's call.
        state.ReplacedAtMs = isChange ? recordMs : Math.Max(state.LastMs, recordMs - BootResultDelayMaxMs);
        state.RestartedAtMs = isChange ? 0 : state.ReplacedAtMs;
    }

    private void ForgetClaim()
    {
        state.ClaimedAtMs = 0;
        state.ReplacedMs = 0;
        state.ReplacedAtMs = 0;
        state.RestartedAtMs = 0;
    }
}
