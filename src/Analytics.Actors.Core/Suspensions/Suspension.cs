using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Nodes;
using Analytics.Actors.Core.Shards.Outages;

namespace Analytics.Actors.Core.Suspensions;

/// <summary>The timers of one suspension: it polls the shards, chooses the probes, and measures how long reading is paused.</summary>
internal sealed class Suspension(string module, ISupervisorHost host, long sinceMs)
{
    private const long PollMs = 1_000, FirstProbeMs = 1_000, ProbeMaxMs = 10_000;

    // The time that the other executors get for their offers after the first one has arrived.
    private const long OffersMs = 20;

    // Longer than a failover, during which the evidence of a node's stations is missing.
    private const long UnfoundedMs = 30_000;

    private long polledMs = sinceMs, reportedMs = sinceMs, foundedMs = sinceMs;
    private long probeDueMs = sinceMs + FirstProbeMs, intervalMs = FirstProbeMs, pollDueMs = sinceMs;
    private long? offersDueMs;
    private ModuleCall? offer;
    private bool isAskingForProbe, isPaused, hasWorked, othersWork;

    public long SinceMs { get; } = sinceMs;

    public long PausedMs { get; private set; }

    /// <summary>True if the last failure was one to load the code.</summary>
    public bool IsUnloadable { get; set; }

    public ProbeKind NextKind { get; private set; }

    public long DueMs => Math.Min(pollDueMs, offersDueMs ?? long.MaxValue);

    public void ProbeAtOnce(long nowMs)
    {
        (probeDueMs, pollDueMs, intervalMs, NextKind) = (nowMs, nowMs, FirstProbeMs / 2, ProbeKind.Oldest);
        (offer, offersDueMs, isAskingForProbe) = (null, null, false);
    }

    public void Receive(ReportHeldCalls report, long nowMs)
    {
        reportedMs = nowMs;
        isPaused |= report.IsPaused;
        hasWorked |= report.HasWorked;
        othersWork |= report.OthersWork;
        if (!isAskingForProbe || report.Offer is not { } call) return;
        offersDueMs ??= nowMs + OffersMs;
        if (offer is null || Rank(call).CompareTo(Rank(offer)) > 0) offer = call;
    }

    /// <summary>Polls the shards if that is due. Returns the reason if the suspension must end.</summary>
    /// <param name="isFounded">True if enough stations have failed.</param>
    /// <param name="mayProbe">False while a probe is running.</param>
    public SuspensionEnd? Poll(long maxPauseMs, bool isFounded, bool mayProbe, long nowMs)
    {
        if (nowMs < pollDueMs) return null;
        if (isPaused) PausedMs += nowMs - polledMs;
        if (isFounded || IsUnloadable) foundedMs = nowMs;
        if (PausedMs >= maxPauseMs) return SuspensionEnd.MaxPause;
        if (isPaused && !hasWorked && othersWork) return SuspensionEnd.NeverWorked;
        if (nowMs - Math.Min(foundedMs, reportedMs) >= UnfoundedMs) return SuspensionEnd.NoEvidence;

        (isPaused, polledMs) = (false, nowMs);
        pollDueMs = probeDueMs > nowMs ? Math.Min(probeDueMs, nowMs + PollMs) : nowMs + PollMs;
        // The previous request has had no offer.
        if (isAskingForProbe && offer is null) Alternate();
        isAskingForProbe = mayProbe && probeDueMs <= nowMs;
        // Calls can enter the queue after the suspension began, for example when their worker process dies.
        host.Withdraw(module);
        host.Post(new HeldCallsRequested(module, isAskingForProbe ? NextKind : null));
        return null;
    }

    public (ModuleCall Call, ProbeKind Kind)? TakeProbe(long nowMs)
    {
        if (!(offersDueMs <= nowMs)) return null;
        var taken = (offer!, NextKind);
        (offer, offersDueMs, isAskingForProbe) = (null, null, false);
        Alternate();
        intervalMs = Math.Min(2 * intervalMs, ProbeMaxMs);
        probeDueMs = polledMs + intervalMs;
        return taken;
    }

    private void Alternate() => NextKind = NextKind == ProbeKind.Oldest ? ProbeKind.Newest : ProbeKind.Oldest;

    private (bool, long) Rank(ModuleCall call) => (call.HasWorked, NextKind == ProbeKind.Oldest ? -call.RecordMs : call.RecordMs);
}
