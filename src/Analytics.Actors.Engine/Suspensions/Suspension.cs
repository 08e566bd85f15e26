using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Shards.Outages;

namespace Analytics.Actors.Engine.Suspensions;

/// <summary>The timers of one suspension: it polls the shards, chooses the probes, and measures how long reading is paused.</summary>
internal sealed class Suspension(string module, ISupervisorHost host, ProbeRunner probes, AdmittedCalls calls, long sinceMs)
{
    private const long PollMs = 1_000, FirstProbeMs = 1_000, ProbeMaxMs = 10_000;

    // The time that the other executors get for their offers after the first one has arrived.
    private const long OffersMs = 20;

    // Longer than a failover, during which the evidence of a node's stations is missing.
    private const long UnfoundedMs = 30_000;

    private long polledMs = sinceMs, foundedMs = sinceMs;
    private (long DueMs, long IntervalMs) backoff = (sinceMs + FirstProbeMs, FirstProbeMs);
    private ProbeKind requested = ProbeKind.Newest;
    private ModuleCall? offer;
    private bool isPaused, hasWorked, othersWork;

    public long SinceMs { get; } = sinceMs;

    public long DueMs { get; private set; } = sinceMs;

    public long PausedMs { get; private set; }

    public void ProbeAtOnce(long nowMs)
    {
        DueMs = nowMs;
        backoff = (nowMs, FirstProbeMs / 2);
    }

    /// <param name="isFounded">True if enough stations have failed, or if the code cannot be loaded.</param>
    public void Receive(ReportHeldCalls report, bool isFounded, long nowMs)
    {
        if (isFounded) foundedMs = nowMs;
        isPaused |= report.IsPaused;
        hasWorked |= report.HasWorked;
        othersWork |= report.OthersWork;
        if (report.Offer is not { } call || !NeedsProbe(nowMs)) return;
        DueMs = Math.Min(DueMs, nowMs + OffersMs);
        if (offer is null || Rank(call).CompareTo(Rank(offer)) > 0) offer = call;
    }

    /// <summary>Starts the best offer as a probe and polls the shards, if that is due. Returns the reason if the suspension must end.</summary>
    public SuspensionEnd? Poll(long maxPauseMs, long nowMs)
    {
        if (nowMs < DueMs) return null;
        if (isPaused) PausedMs += nowMs - polledMs;
        if (FindEnd(maxPauseMs, nowMs) is { } end) return end;
        if (offer is not null)
        {
            probes.RunOffer(offer, calls.Running);
            backoff.IntervalMs = Math.Min(2 * backoff.IntervalMs, ProbeMaxMs);
            backoff.DueMs = polledMs + backoff.IntervalMs;
        }

        offer = null;
        isPaused = false;
        polledMs = nowMs;
        DueMs = nowMs + PollMs;
        var needsProbe = NeedsProbe(nowMs);
        if (needsProbe) requested = requested == ProbeKind.Oldest ? ProbeKind.Newest : ProbeKind.Oldest;
        // Calls can enter the queue after the suspension began, for example when their worker process dies.
        host.Withdraw(module);
        host.Post(new HeldCallsRequested(module, needsProbe ? requested : null));
        return null;
    }

    private SuspensionEnd? FindEnd(long maxPauseMs, long nowMs)
    {
        if (PausedMs >= maxPauseMs) return SuspensionEnd.MaxPause;
        var delaysWorkingModules = isPaused && othersWork;
        if (delaysWorkingModules && !hasWorked) return SuspensionEnd.NeverWorked;
        if (nowMs - foundedMs >= UnfoundedMs) return SuspensionEnd.NoEvidence;
        return null;
    }

    private bool NeedsProbe(long nowMs) => backoff.DueMs <= nowMs && !probes.IsRunning;

    private (bool, long) Rank(ModuleCall call) => (call.HasWorked, requested == ProbeKind.Oldest ? -call.RecordMs : call.RecordMs);
}
