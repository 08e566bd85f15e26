using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Shards.Outages;

namespace Analytics.Actors.Engine.Suspensions;

/// <summary>Drives the <see cref="CircuitBreaker"/> of one module or batch handler from the outcomes of its calls.</summary>
/// <remarks>
/// Invariant: the failure of a call that was expected to work is final only after a later call has succeeded. If no other call runs, a successful
/// one is repeated. A wrong decision loses no result, because a final failure becomes a dead letter.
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

    // The current verification or suspension rests on fewer failed stations than suggest an outage.
    private bool isSparse;

    public CodeStatus Status => new(code.FirstRecordMs, code.Successes, code.Failures, calls.Repeated, calls.Failed);

    public VersionCalls Attempts { get; } = new();

    public bool HasCalls => calls.Running.Count > 0;

    private bool IsUnproven => code is { IsReplacement: true, Successes: 0 };

    private bool IsSuspended => suspension is not null;

    private bool MaySuspend => module?.MaxPauseMs > 0 && state != CircuitState.Disabled;

    private long? VerifiedByMs => state == CircuitState.Verifying ? stateSinceMs + (2 * module!.CallTimeoutMs) : null;

    /// <summary>Returns true if the code is suspended before its first success, or if a call for this or an older record has no final outcome yet.</summary>
    public bool IsBusyWith(long recordMs)
    {
        if (IsSuspended && code.Successes == 0) return true;
        var unsettled = calls.Running.Concat(calls.Withheld.Select(failure => failure.Call));
        return unsettled.Any(call => call.PlausibleRecordMs <= recordMs);
    }

    /// <summary>Returns true if the host must run the call.</summary>
    public bool Admit(ModuleCall call)
    {
        module = call.Module;
        evidence.Messenger = call.Id.Shard;
        code.FirstRecordMs ??= call.PlausibleRecordMs;
        var known = IsSuspended ? CallOutcome.Deferred : probes.OutcomeOf(call);
        if (known is { } outcome)
        {
            host.Post(new CallReturned(call.Id, outcome, true));
            return false;
        }

        // Code that hangs shows no failure before its first batches are overdue.
        var mayHangInOutage = IsUnproven && MaySuspend;
        if (mayHangInOutage && call.HasWorked) host.Post(new CallDoubted(call.Id, HasEnded: false));
        calls.Add(call);
        var isDelayed = probes.TryDelay(call);
        return !isDelayed;
    }

    /// <summary>Handles the outcome of a call or a probe.</summary>
    /// <param name="releases">False for a timed-out call whose code is still running.</param>
    public void Returned(ModuleCall call, in CallOutcome outcome, bool releases, long nowMs)
    {
        if (outcome.IsInconclusive && probes.TryRepeat(call))
        {
            Attempts.Add(outcome);
            return;
        }

        var probed = call.IsProbe ? probes.End(call, outcome) : null;
        if (probed is not null) ProbeReturned(probed, outcome, nowMs);
        else CallEnded(call, outcome, releases, nowMs);
        Advance(nowMs);
    }

    public void Released(ModuleCall call) => calls.Released(call);

    public void Receive(SupervisorEffect effect, long nowMs)
    {
        Apply(effect, nowMs);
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
        var hasTimedOut = calls.Withheld.Exists(failure => failure.IsTimeout);
        var mayHang = IsUnproven || IsSuspended || hasTimedOut;
        calls.CodeReplaced(cancelsRunning: mayHang && module?.MaxPauseMs > 0);
        probes.Abandon(call => !calls.Running.Contains(call));
        probes.Reset();
        host.Withdraw(name);
        code = (IsReplacement: true, FirstRecordMs: null, Successes: 0, Failures: 0);
        if (!IsSuspended) evidence.Clear();
        if (state == CircuitState.Disabled) evidence.CountsAllStations = true;
        suspension?.ProbeAtOnce(nowMs);
        Raise(CircuitEvent.CodeReplaced, nowMs);
        Advance(nowMs);
    }

    /// <summary>Lets calls fail until one succeeds or the code changes. Returns true if the module was suspended.</summary>
    public bool Skip(long nowMs)
    {
        var wasSuspended = IsSuspended;
        Resume(SuspensionEnd.Skipped, nowMs);
        Advance(nowMs);
        return wasSuspended;
    }

    /// <param name="hasAllStations">False if the node may run only the bad stations of a cluster.</param>
    public ModuleOutage? Describe(bool hasAllStations, long nowMs)
    {
        if (suspension is not null) return new(name, true, nowMs - suspension.SinceMs, lastFailure.Reason, suspension.PausedMs, streak?.Count ?? 0);
        if (streak is null) return null;
        var hasNeverWorked = hasAllStations && lastSuccess is null;
        var isFailing = streak.IsOutage || (hasNeverWorked && streak.Count >= OutageEvidence.StationsNeeded);
        return isFailing ? new(name, false, nowMs - streak.SinceMs, lastFailure.Reason, 0, streak.Count) : null;
    }

    /// <summary>Draws the conclusions from the current evidence and time.</summary>
    public void Advance(long nowMs)
    {
        var end = suspension?.Poll(module!.MaxPauseMs, nowMs);
        if (end is not null) Resume(end.Value, nowMs);
        var hasFailures = evidence.Count > 0 || calls.Withheld.Count > 0;
        if (hasFailures && !IsSuspended) Judge(nowMs);
        if (state == CircuitState.Open && probes.IsRunning) Raise(CircuitEvent.ProbeStarted, nowMs);

        var isWithholding = calls.Withheld.Count > 0;
        evidence.Share(repeats: IsSuspended || isWithholding, unrefuted: isWithholding ? CountUnrefuted(nowMs) : 0, nowMs);
        long? lingerEndMs = isWithholding && lingerUntilMs > nowMs ? lingerUntilMs : null;
        var dueMs = suspension?.DueMs ?? VerifiedByMs ?? lingerEndMs;
        if (DueTimes.Earlier(dueMs, evidence.DueMs) is { } earliestMs) host.WakeAt(earliestMs);
    }

    private void Apply(SupervisorEffect effect, long nowMs)
    {
        // A missing case leaves this variable unassigned, which fails the build.
        Exception unhandled;
        switch (effect)
        {
            case ReportEvidence(var counted):
                evidence.Receive(counted, nowMs);
                return;
            case ReportFailingDependency when calls.Withheld.Exists(failure => MayWait(failure, nowMs)):
                lingerUntilMs = nowMs + LingerMs;
                return;
            case ReportFailingDependency:
                return;
            case ReportHeldCalls report:
                module = report.Module;
                evidence.Messenger = report.Shard;
                var isFounded = lastFailure.IsUnloadable || isSparse || evidence.IsSufficient(nowMs);
                suspension?.Receive(report, isFounded, nowMs);
                return;
            case null: unhandled = new ArgumentNullException(nameof(effect)); break;
        }

        throw unhandled;
    }

    private static bool MayWait(Failure failure, long nowMs)
    {
        var waitedMs = nowMs - failure.StartedMs - failure.Outcome.DurationMs;
        return failure.Call.HasWorked && waitedMs < PatienceMs;
    }

    // How long before its last attempt a call made the one before.
    private static long RetryTimeMs(ModuleCall call) => call.Id.Attempt > 1 ? Retries.RetryDelayMs(call.Module, call.Id.Attempt - 1, jitter: 0) : 0;

    private void Raise(CircuitEvent happened, long nowMs)
    {
        state = CircuitBreaker.Next(state, happened);
        stateSinceMs = nowMs;
    }

    private void ProbeReturned(ModuleCall original, in CallOutcome outcome, long nowMs)
    {
        Attempts.Add(outcome);
        if (outcome.IsSuccess) Succeeded(original, nowMs - outcome.DurationMs, nowMs);
        else ProbeFailed(original, outcome, nowMs);
    }

    private void CallEnded(ModuleCall call, in CallOutcome outcome, bool releases, long nowMs)
    {
        if (calls.Remove(call) is not { } excuse) return;
        var startedMs = nowMs - outcome.DurationMs;
        var isOldCode = excuse == Excuse.OldCode;
        // A failure always has the version of the current code.
        if (outcome.IsSuccess || !isOldCode) Attempts.Add(outcome);
        var showsWorkingModule = outcome is { IsSuccess: true, IsInconclusive: false } && excuse == Excuse.None;
        if (showsWorkingModule) Succeeded(call, startedMs, nowMs);
        if (outcome.IsInconclusive) probes.SucceededInconclusively(call);

        var hasFailed = !outcome.IsSuccess && outcome.Kind != CallOutcomeKind.Deferred;
        if (!hasFailed) host.Post(new CallReturned(call.Id, outcome, true));
        else if (excuse == Excuse.None) Failed(new Failure(call, outcome, releases, startedMs), nowMs);
        else calls.Defer(new Failure(call, outcome, releases || isOldCode, startedMs));
    }

    // Decides between an outage, which suspends the module, and bad stations or records, whose failures become final.
    private void Judge(long nowMs)
    {
        if (IsQuiet(nowMs)) RestoreEvidence(nowMs);
        var suggestsOutage = MaySuspend && evidence.IsSufficient(nowMs);
        var lacksEvidence = MaySuspend && (IsQuiet(nowMs) || isSparse) && calls.Withheld.Exists(failure => failure.Call.IsExpectedToWork);
        isSparse = lacksEvidence && !suggestsOutage;
        if (!suggestsOutage && !lacksEvidence)
        {
            Dismiss(nowMs);
            return;
        }

        var hasControl = isSparse ? probes.Control is not null : probes.HasSucceededFor(evidence.NewestRecordMs);
        // Calls that hang can keep the control call from starting.
        var isVerificationOverdue = nowMs >= VerifiedByMs;
        if (!hasControl || isVerificationOverdue) Trip(nowMs);
        else if (calls.Withheld.Count > 0) Verify(nowMs);
    }

    // No running call can add evidence, and the wait for further records and for other nodes has ended.
    private bool IsQuiet(long nowMs) => calls.Witnesses == 0 && nowMs >= lingerUntilMs;

    // The successes of older records have cleared the evidence of these failures, but have not refuted it.
    private void RestoreEvidence(long nowMs)
    {
        foreach (var failure in calls.Withheld)
            if (AwaitsNewerRecord(failure, nowMs)) AddEvidence(failure.Call, nowMs);
    }

    private void Dismiss(long nowMs)
    {
        if (state == CircuitState.Verifying) Raise(CircuitEvent.EvidenceExpired, nowMs);
        var expectsEvidence = MaySuspend && !IsQuiet(nowMs);
        if (expectsEvidence) return;
        foreach (var failure in calls.TakeWithheld(_ => true))
        {
            // A handler that still hangs keeps the next batches from showing an outage.
            var isHangingHandler = failure is { Releases: false, Call.Module.HandlerOf: not null };
            Settle(failure, isUndecided: isHangingHandler, nowMs);
        }
    }

    private void Verify(long nowMs)
    {
        if (state == CircuitState.Closed) Raise(CircuitEvent.Suspected, nowMs);
        probes.RunControl(calls.Running);
    }

    private void Failed(Failure failure, long nowMs)
    {
        var call = failure.Call;
        lastFailure = failure.Outcome;
        // While older records still succeed, the same failures would suspend the module again after each probe.
        var olderRecordsSucceed = HasSucceededWithin(LingerMs, nowMs) && AwaitsNewerRecord(failure, nowMs);
        var isPremature = call.IsRepeat && olderRecordsSucceed;
        if (isPremature) lingerUntilMs = Math.Max(lingerUntilMs, lastSuccess!.Value.EndMs + LingerMs);
        else AddEvidence(call, nowMs);
        var mayTrip = MaySuspend && !IsSuspended;
        if (mayTrip && failure.Outcome.IsUnloadable) Trip(nowMs);

        // No other call runs beside an isolated one, so no evidence can arrive. Its repetition is an ordinary call.
        var lacksWitnesses = MaySuspend && call is { IsIsolated: true, HasWorked: true };
        if (IsSuspended || lacksWitnesses) calls.Defer(failure);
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
        var isNewStation = evidence.Add(call);
        if (isNewStation) lingerUntilMs = nowMs + LingerMs;
    }

    private bool HasSucceededWithin(long durationMs, long nowMs) => nowMs - lastSuccess?.EndMs < durationMs;

    private bool AwaitsNewerRecord(Failure failure, long nowMs) => MayWait(failure, nowMs) && !probes.HasSucceededFor(failure.Call.PlausibleRecordMs);

    private int CountUnrefuted(long nowMs) =>
        calls.Withheld.Take(ManyFailures).Where(failure => AwaitsNewerRecord(failure, nowMs)).Take(OutageEvidence.StationsNeeded).Count();

    private void Succeeded(ModuleCall call, long startedMs, long nowMs)
    {
        var wasSlow = state == CircuitState.Verifying && nowMs - stateSinceMs >= SlowVerificationMs;
        // Thousands of failures can wait for a backlog, so not every success reviews them.
        var isCostly = state == CircuitState.Closed && calls.Withheld.Count >= ManyFailures;
        var wasJustReviewed = nowMs / ReviewMs == lastSuccess?.EndMs / ReviewMs;
        var skipsReview = isCostly && wasJustReviewed;
        var previousStartMs = lastSuccess?.StartMs ?? long.MinValue;
        var isVerdict = isSparse && state == CircuitState.Verifying;
        lastSuccess = (Math.Max(previousStartMs, startedMs), nowMs);
        streak = null;
        evidence.CountsAllStations = false;
        probes.Succeeded(call, nowMs);
        code.Successes++;
        Resume(SuspensionEnd.Success, nowMs);
        if (calls.Withheld.Count > 0 && !skipsReview) SettleRefuted(wasSlow, isVerdict, previousStartMs, nowMs);
    }

    /// <param name="isVerdict">True if the failures have waited for this success, because no newer record has come.</param>
    private void SettleRefuted(bool wasSlow, bool isVerdict, long previousStartMs, long nowMs)
    {
        // The calls that the suspension had kept from their first attempt fail beside the premature ones.
        var mayBeOutage = wasSlow || calls.Withheld.Exists(failure => failure.IsPremature);
        foreach (var failure in calls.TakeWithheld(IsDue)) Settle(failure, IsUndecided(failure), nowMs);
        if (calls.Withheld.Exists(failure => AwaitsNewerRecord(failure, nowMs))) lingerUntilMs = nowMs + LingerMs;

        // A failure during which no call has succeeded may have been at the end of a short outage.
        bool IsUndecided(Failure failure)
        {
            var sinceMs = failure.IsTimeout ? failure.StartedMs : failure.StartedMs - RetryTimeMs(failure.Call);
            return mayBeOutage || previousStartMs < sinceMs;
        }

        bool IsDue(Failure failure)
        {
            var hasLaterSuccess = failure.StartedMs <= lastSuccess?.StartMs;
            if (!hasLaterSuccess && !wasSlow) return false;
            var getsRepetition = IsUndecided(failure) && !failure.Call.IsRepeat;
            return getsRepetition || isVerdict || !AwaitsNewerRecord(failure, nowMs);
        }
    }

    // An undecided call is repeated once.
    private void Settle(Failure failure, bool isUndecided, long nowMs)
    {
        var isOutdated = failure.IsPremature && probes.HasSucceededFor(failure.Call.PlausibleRecordMs);
        var getsRepetition = isUndecided && failure.Call is { IsExpectedToWork: true, IsRepeat: false };
        var isRepeated = isOutdated || getsRepetition;
        if (MaySuspend && isRepeated)
        {
            calls.Defer(failure);
            return;
        }

        var isDuringOutage = state == CircuitState.Disabled || evidence.Count >= OutageEvidence.StationsNeeded;
        streak ??= new FailureStreak(nowMs);
        var suspectsWorkers = streak.Add(failure.Call, isDuringOutage, HasSucceededWithin(PatienceMs, nowMs));
        if (suspectsWorkers) host.Renew(name);
        code.Failures++;
        calls.Post(failure);
    }

    private void Trip(long nowMs)
    {
        Raise(CircuitEvent.Tripped, nowMs);
        suspension = new Suspension(name, host, probes, calls, nowMs);
        host.Post(new ModuleSuspended(name));
        host.Report(new SuspensionBegan(name, lastFailure.Reason));
        calls.TakeWithheld(_ => true).ForEach(calls.Defer);
    }

    private void Resume(SuspensionEnd cause, long nowMs)
    {
        var happened = cause switch
        {
            SuspensionEnd.Success => CircuitEvent.Succeeded,
            SuspensionEnd.NoEvidence => CircuitEvent.EvidenceExpired,
            _ => CircuitEvent.GaveUp,
        };
        Raise(happened, nowMs);
        isSparse = false;
        if (state == CircuitState.Closed) evidence.Clear();
        if (suspension is null) return;
        host.Post(new ModuleResumed(name));
        host.Report(new SuspensionEnded(name, cause, nowMs - suspension.SinceMs));
        suspension = null;
        calls.ExcuseRunning(Excuse.Outage);
    }
}
