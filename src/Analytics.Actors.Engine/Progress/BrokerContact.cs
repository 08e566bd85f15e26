using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Engine.Progress;

/// <summary>Tracks whether any broker responds to the requests for end offsets.</summary>
internal sealed class BrokerContact
{
    // After a long outage of the brokers, old records wait this long for the producers that reconnect later.
    private const long GraceMs = 30_000;

    private long graceEndMs;

    /// <summary>The time of the last request to which a broker has responded, or 0.</summary>
    public long LastMs { get; private set; }

    public bool HasResponded => LastMs > 0;

    public bool IsRecent(long nowMs) => nowMs - LastMs <= GroupClock.LeaseMs;

    /// <summary>True during a long outage and its grace time.</summary>
    public bool IsInOutage(long nowMs) => nowMs < graceEndMs || IsLost(nowMs);

    public void Responded(long askedMs)
    {
        if (HasResponded && IsLost(askedMs)) graceEndMs = askedMs + GraceMs;
        LastMs = askedMs;
    }

    public void ClockSetBack(long byMs)
    {
        LastMs = Math.Max(0, LastMs - byMs);
        graceEndMs -= byMs;
    }

    private bool IsLost(long nowMs) => RecordAge.IsHistory(LastMs, nowMs);
}
