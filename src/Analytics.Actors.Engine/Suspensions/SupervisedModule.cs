using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Shards.Outages;

namespace Analytics.Actors.Engine.Suspensions;

/// <summary>Drives the <see cref="CircuitBreaker"/> of one module or batch handler from the outcomes of its calls.</summary>
/// <remarks>
/// Invariant: a failure is final only after a later call and a record that is no older have succeeded, or when no more evidence can be expected.
/// A wrong decision loses nothing, because a final failure becomes a dead letter.
/// </remarks>
internal sealed class SupervisedModule(string name, string node, ISupervisorHost host)
{
    // How long a failure waits for the next records and for the evidence of other nodes.
    private const long LingerMs = 3_000;

    // A verification that lasts longer may have outlasted an outage.
    private const long SlowVerificationMs = 1_000;

    // How long a success counts as recent, and how long a failure waits for the calls of older records or of a failing dependency.
    private const long PatienceMs = 60_000;
    private const int ManyFailures = 100, ReviewMs = 20;

    private readonly AdmittedCalls calls = new(host);
    private readonly OutageEvidence evidence = new(name, node, host);
    private readonly ProbeRunner probes = new(host);
    private (bool IsReplacement, long? FirstRecordMs, long Successes, long Failures) code;
    private CircuitState state;
    private long stateSinceMs, lingerUntilMs;
    private ModuleConfiguration? module;
    private (long StartMs, long EndMs)? lastSuccess;
    private FailureStreak? streak;
    private CallOutcome lastFailure;

    // Set in the states Open and HalfOpen.
    private Suspension? suspension;

    public CodeStatus Status => new(code.FirstRecordMs, code.Successes, code.Failures, calls.Repeated, calls.Failed);

    public VersionCalls Attempts { get; } = new();

    public bool HasCalls => calls.Running.Count > 0;

    private bool IsUnproven => code is { IsReplacement: true, Successes: 0 };

    private bool MaySuspend => module?.MaxPauseMs > 0 && state != CircuitState.Disabled;

    private long? VerifiedByMs => state == CircuitState.Verifying ? stateSinceMs + (2 * module!.CallTimeoutMs) : null;

    /// <summary>Returns true if the code is suspended before its first success, or if a call for this or an older record has no final outcome yet.</summary>
    public bool IsBusyWith(long recordMs) => (suspension is not null && code.Successes == 0)
        || calls.Running.Concat(calls.Withheld.Select(failure => failure.Call)).Any(call => call.PlausibleRecordMs <= recordMs);

    /// <summary>Returns true if the host must run the call.</summary>
    public bool Admit(ModuleCall call)
    {
        module = call.Module;
        evidence.Messenger = call.Id.Shard;
        code.FirstRecordMs ??= call.PlausibleRecordMs;
        if ((suspension is null ? probes.OutcomeOf(call) : CallOutcome.Deferred) is { } outcome)
        {
            host.Post(new CallReturned(call.Id, outcome, true));
            return false;
        }

        // Code that hangs shows no failure before its first batches are overdue.
        if (IsUnproven && call.HasWorked && MaySuspend) host.Post(new CallDoubted(call.Id, HasEnded: false));
        calls.Add(call);
        return !probes.TryDelay(call);
    }

    /// <summary>Handles the outcome of a call or a probe.</summary>
    /// <param name="releases">False for a timed-out call whose code is still running.</param>
    public void Returned(ModuleCall call, in CallOutcome outcome, bool releases, long nowMs)
    {
        var startedMs = nowMs - outcome.DurationMs;
        if (call.IsProbe && probes.End(call, outcome) is { } probed)
        {
            Attempts.Add(outcome);
            if (outcome.IsSuccess) Succeeded(probed, startedMs, nowMs);
            else ProbeFailed(probed, outcome, nowMs);
        }
        else if (calls.Remove(call) is { } excuse)
        {
            // A failure always has the version of the current code.
            if (outcome.IsSuccess || excuse != Excuse.OldCode) Attempts.Add(outcome);
            if (outcome.IsSuccess && excuse == Excuse.None) Succeeded(call, startedMs, nowMs);
            if (outcome.IsSuccess || outcome.Kind == CallOutcomeKind.Deferred) host.Post(new CallReturned(call.Id, outcome, true));
            else if (excuse == Excuse.None) Failed(new Failure(call, outcome, releases, startedMs), nowMs);
            else calls.Defer(new Failure(call, outcome, releases || excuse == Excuse.OldCode, startedMs));
        }

        Advance(nowMs);
    }

    public void Released(ModuleCall call) => calls.Released(call);

    public void Receive(SupervisorEffect effect, long nowMs)
    {
        if (effect is ReportEvidence(var counted)) evidence.Receive(counted, nowMs);
        if (effect is ReportFailingDependency && calls.Withheld.Exists(failure => MayWait(failure, nowMs))) lingerUntilMs = nowMs + LingerMs;
        if (effect is ReportHeldCalls report)
        {
            module = report.Module;
            evidence.Messenger = report.Shard;
            suspension?.Receive(report, lastFailure.IsUnloadable || evidence.IsSufficient(nowMs), nowMs);
        }

        Advance(nowMs);
    }

    public void Abandon(Predicate<ModuleCall> isAbandoned, long nowMs)
    {
        calls.Abandon(isAbandoned);
        probes.Abandon(isAbandoned);
        Advance(nowMs);
    }

    /// <summary>Repeats the calls that fail with the previous code, ends a skip, and probes the new code at once if the module is suspended.</summary>
    public void CodeReplaced(long nowMs)
    {
        var mayHang = IsUnproven || suspension is not null || calls.Withheld.Exists(failure => failure.Outcome.Kind == CallOutcomeKind.Timeout);
        calls.CodeReplaced(cancelsRunning: mayHang && module?.MaxPauseMs > 0);
        probes.Abandon(call => !calls.Running.Contains(call));
        probes.Reset();
        host.Withdraw(name);
        code = (true, null, 0, 0);
        if (suspension is null) evidence.Clear();
        evidence.CountsAllStations |= state == CircuitState.Disabled;
        suspension?.ProbeAtOnce(nowMs);
        Raise(CircuitEvent.CodeReplaced, nowMs);
        Advance(nowMs);
    }

    /// <summary>Lets calls fail until one succeeds or the code changes. Returns true if the module was suspended.</summary>
    public bool Skip(long nowMs)
    {
        var wasSuspended = suspension is not null;
        Resume(SuspensionEnd.Skipped, nowMs);
        Advance(nowMs);
        return wasSuspended;
    }

    /// <param name="hasAllStations">False if the node may run only the bad stations of a cluster.</param>
    public ModuleOutage? Describe(bool hasAllStations, long nowMs)
    {
        if (suspension is not null) return new(name, true, nowMs - suspension.SinceMs, lastFailure.Reason, suspension.PausedMs, streak?.Count ?? 0);
        var hasNeverWorked = hasAllStations && lastSuccess is null && streak?.Count >= OutageEvidence.StationsNeeded;
        return hasNeverWorked || streak is { IsOutage: true } ? new(name, false, nowMs - streak!.SinceMs, lastFailure.Reason, 0, streak.Count) : null;
    }

    /// <summary>Draws the conclusions from the current evidence and time.</summary>
    public void Advance(long nowMs)
    {
        if (suspension?.Poll(module!.MaxPauseMs, nowMs) is { } end) Resume(end, nowMs);
        if (suspension is null && (evidence.Count > 0 || calls.Withheld.Count > 0)) Judge(nowMs);
        if (state == CircuitState.Open && probes.IsRunning) Raise(CircuitEvent.ProbeStarted, nowMs);
        evidence.Share(repeats: suspension is not null || calls.Withheld.Count > 0, calls.Withheld.Count > 0 ? CountUnrefuted(nowMs) : 0, nowMs);

        var dueMs = suspension?.DueMs ?? VerifiedByMs ?? (calls.Withheld.Count > 0 && lingerUntilMs > nowMs ? lingerUntilMs : null);
        if (DueTimes.Earlier(dueMs, evidence.DueMs) is { } earliestMs) host.WakeAt(earliestMs);
    }

    private void Raise(CircuitEvent happened, long nowMs)
    {
        state = CircuitBreaker.Next(state, happened);
        stateSinceMs = nowMs;
    }

    private void Judge(long nowMs)
    {
        bool IsQuiet() => calls.Witnesses == 0 && nowMs >= lingerUntilMs;
        // The successes of older records have cleared the evidence of these failures, but have not refuted it.
        if (IsQuiet()) calls.Withheld.FindAll(failure => AwaitsNewerRecord(failure, nowMs)).ForEach(failure => AddEvidence(failure.Call, nowMs));
        if (!MaySuspend || !evidence.IsSufficient(nowMs))
        {
            if (state == CircuitState.Verifying) Raise(CircuitEvent.EvidenceExpired, nowMs);
            // A handler that still hangs keeps the next batches from showing an outage.
            foreach (var failure in !MaySuspend || IsQuiet() ? calls.TakeWithheld(_ => true) : [])
                Settle(failure, isUndecided: failure is { Releases: false, Call.Module.HandlerOf: not null }, nowMs);
        }
        // Calls that hang can keep the control call from starting.
        else if (!probes.HasSucceededFor(evidence.NewestRecordMs) || nowMs >= VerifiedByMs) Trip(nowMs);
        else if (calls.Withheld.Count > 0)
        {
            if (state == CircuitState.Closed) Raise(CircuitEvent.Suspected, nowMs);
            probes.RunControl(calls.Running);
        }
    }

    private void Failed(Failure failure, long nowMs)
    {
        var call = failure.Call;
        lastFailure = failure.Outcome;
        // While older records still succeed, the same failures would suspend the module again after each probe.
        var isPremature = call.IsRepeat && nowMs - lastSuccess?.EndMs < LingerMs && AwaitsNewerRecord(failure, nowMs);
        if (isPremature) lingerUntilMs = Math.Max(lingerUntilMs, lastSuccess!.Value.EndMs + LingerMs);
        else AddEvidence(call, nowMs);
        if (suspension is null && MaySuspend && failure.Outcome.IsUnloadable) Trip(nowMs);
        // No other call runs beside an isolated one, so no evidence can arrive. Its repetition is an ordinary call.
        if (suspension is not null || (MaySuspend && call is { IsIsolated: true, HasWorked: true })) calls.Defer(failure);
        else if (!failure.IsFinal) calls.Post(failure);
        else if (MaySuspend) calls.Withhold(failure with { IsPremature = isPremature });
        else Settle(failure, isUndecided: false, nowMs);
    }

    private void ProbeFailed(ModuleCall call, in CallOutcome outcome, long nowMs)
    {
        if (state != CircuitState.HalfOpen) return;
        Raise(CircuitEvent.ProbeEnded, nowMs);
        if (outcome.Kind == CallOutcomeKind.Deferred) return;
        lastFailure = outcome;
        AddEvidence(call, nowMs);
        host.Renew(name);
    }

    private void AddEvidence(ModuleCall call, long nowMs)
    {
        if (evidence.Add(call)) lingerUntilMs = nowMs + LingerMs;
    }

    private static bool MayWait(Failure failure, long nowMs) => failure.Call.HasWorked && nowMs - failure.StartedMs < PatienceMs + failure.Outcome.DurationMs;

    private bool AwaitsNewerRecord(Failure failure, long nowMs) => MayWait(failure, nowMs) && !probes.HasSucceededFor(failure.Call.PlausibleRecordMs);

    private int CountUnrefuted(long nowMs) =>
        calls.Withheld.Take(ManyFailures).Where(failure => AwaitsNewerRecord(failure, nowMs)).Take(OutageEvidence.StationsNeeded).Count();

    private void Succeeded(ModuleCall call, long startedMs, long nowMs)
    {
        var wasSlow = state == CircuitState.Verifying && nowMs - stateSinceMs >= SlowVerificationMs;
        // Thousands of failures can wait for a backlog, so not every success reviews them.
        var isReviewDue = state != CircuitState.Closed || calls.Withheld.Count < ManyFailures || nowMs / ReviewMs != lastSuccess?.EndMs / ReviewMs;
        var previousStartMs = lastSuccess?.StartMs ?? long.MinValue;
        lastSuccess = (Math.Max(previousStartMs, startedMs), nowMs);
        streak = null;
        evidence.CountsAllStations = false;
        probes.Succeeded(call, nowMs);
        code.Successes++;
        Resume(SuspensionEnd.Success, nowMs);
        if (calls.Withheld.Count > 0 && isReviewDue) SettleRefuted(wasSlow, previousStartMs, nowMs);
    }

    private void SettleRefuted(bool wasSlow, long previousStartMs, long nowMs)
    {
        // The calls that the suspension had kept from their first attempt fail beside the premature ones.
        var mayBeOutage = wasSlow || calls.Withheld.Exists(failure => failure.IsPremature);
        // A timeout during which no call has succeeded also suggests a short outage.
        bool IsUndecided(Failure failure) => mayBeOutage || (failure.Outcome.Kind == CallOutcomeKind.Timeout && previousStartMs < failure.StartedMs);
        bool IsDue(Failure failure) => (IsUndecided(failure) && !failure.Call.IsRepeat) || !AwaitsNewerRecord(failure, nowMs);
        foreach (var failure in calls.TakeWithheld(failure => (wasSlow || failure.StartedMs <= lastSuccess?.StartMs) && IsDue(failure)))
            Settle(failure, IsUndecided(failure), nowMs);
        if (calls.Withheld.Exists(failure => AwaitsNewerRecord(failure, nowMs))) lingerUntilMs = nowMs + LingerMs;
    }

    // An undecided call is repeated once.
    private void Settle(Failure failure, bool isUndecided, long nowMs)
    {
        var isOutdated = failure.IsPremature && probes.HasSucceededFor(failure.Call.PlausibleRecordMs);
        if (MaySuspend && (isOutdated || (isUndecided && failure.Call is { HasWorked: true, IsRepeat: false })))
        {
            calls.Defer(failure);
            return;
        }

        var isDuringOutage = state == CircuitState.Disabled || evidence.Count >= OutageEvidence.StationsNeeded;
        streak ??= new FailureStreak(nowMs);
        if (streak.Add(failure.Call, isDuringOutage, nowMs - lastSuccess?.EndMs < PatienceMs)) host.Renew(name);
        code.Failures++;
        calls.Post(failure);
    }

    private void Trip(long nowMs)
    {
        Raise(CircuitEvent.Tripped, nowMs);
        suspension = new Suspension(name, host, probes, nowMs);
        host.Post(new ModuleSuspended(name));
        host.Report(new SuspensionBegan(name, lastFailure.Reason));
        calls.TakeWithheld(_ => true).ForEach(calls.Defer);
    }

    private void Resume(SuspensionEnd cause, long nowMs)
    {
        var happened = cause == SuspensionEnd.NoEvidence ? CircuitEvent.EvidenceExpired : CircuitEvent.GaveUp;
        Raise(cause == SuspensionEnd.Success ? CircuitEvent.Succeeded : happened, nowMs);
        if (state == CircuitState.Closed) evidence.Clear();
        if (suspension is null) return;
        host.Post(new ModuleResumed(name));
        host.Report(new SuspensionEnded(name, cause, nowMs - suspension.SinceMs));
        suspension = null;
        calls.ExcuseRunning(Excuse.Outage);
    }
}
