using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Nodes;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Shards.Outages;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Suspensions;

/// <summary>Decides for one module or batch handler whether a failure counts, and when the module is suspended.</summary>
/// <remarks>
/// Invariants: Every admitted call gets one outcome, unless its shard was abandoned. A final failure is withheld until a call that started no earlier has
/// succeeded, or until no more evidence can be expected. A call that fails or is queued during a suspension returns to its shard with its attempt.
/// </remarks>
internal sealed class SupervisedModule(string name, string node, ISupervisorHost host)
{
    // How long a failure waits for the next records and for the evidence of other nodes.
    private const long LingerMs = 3_000;

    // How long the module keeps running while the control call is pending.
    private const long CheckMs = 1_000;

    private readonly Dictionary<ModuleCall, Excuse> running = new(new SameCall());
    private readonly HashSet<ModuleCall> stuck = new(ReferenceEqualityComparer.Instance);
    private readonly List<Failure> withheld = [];
    private readonly OutageEvidence evidence = new(name, node, host);
    private readonly ProbeRunner probes = new(host);
    private readonly CodeVerdict verdict = new();
    private Suspension? suspension;

    // The running calls whose failure would be evidence.
    private int witnesses;
    private long maxPauseMs, lingerUntilMs, repeatedCalls, failedCalls, lastSuccessStartMs = long.MinValue;

    // Set while the evidence is sufficient, but the control call may still refute it.
    private long? checkingSinceMs;
    private bool isSkipping, hasUnprovenCode;
    private string lastError = "";

    /// <summary>The reason why a running call is repeated if it fails.</summary>
    private enum Excuse { None, Outage, OldCode }

    private sealed record Failure(ModuleCall Call, CallOutcome Outcome, bool Releases, long StartedMs);

    public FailureAccount Account { get; } = new(name, host);

    public CodeStatus Status => new(verdict.WasCalled, verdict.Successes, verdict.Failures, verdict.Error, repeatedCalls, failedCalls);

    public bool HasCalls => running.Count > 0;

    private bool MaySuspend => maxPauseMs > 0 && !isSkipping;

    public bool Admit(ModuleCall call)
    {
        (maxPauseMs, evidence.Messenger) = (call.Module.MaxPauseMs, call.Id.Shard);
        verdict.WasCalled = true;
        if ((suspension is null ? probes.TakeOutcome(call) : CallOutcome.Deferred) is { } outcome)
        {
            host.Post(new CallReturned(call.Id, outcome, true));
            return false;
        }

        // Code that hangs shows no failure before its first batches are overdue.
        if (hasUnprovenCode && call.HasWorked && MaySuspend) host.Post(new CallDoubted(call.Id, HasEnded: false));
        running.Add(call, Excuse.None);
        if (call.HasWorked) witnesses++;
        return !probes.TryDelay(call);
    }

    /// <summary>Handles the outcome of a call or a probe.</summary>
    /// <param name="releases">False for a timed-out call whose code is still running.</param>
    public void Returned(ModuleCall call, in CallOutcome outcome, bool releases, long nowMs)
    {
        var startedMs = nowMs - outcome.DurationMs;
        if (call.IsProbe)
        {
            if (probes.End(call, outcome) is var (probed, kind)) ProbeReturned(probed, kind, outcome, startedMs, nowMs);
        }
        else if (running.Remove(call, out var excuse))
        {
            if (call.HasWorked) witnesses--;
            if (outcome.IsSuccess && excuse == Excuse.None) Succeeded(call, null, startedMs, nowMs);
            if (outcome.IsSuccess || outcome.Kind == CallOutcomeKind.Deferred) host.Post(new CallReturned(call.Id, outcome, true));
            else Failed(new Failure(call, outcome, releases || excuse == Excuse.OldCode, startedMs), excuse, nowMs);
        }

        Advance(nowMs);
    }

    public void Released(ModuleCall call)
    {
        if (stuck.Remove(call)) host.Post(new CallReleased(call.Id));
        if (withheld.FindIndex(failure => ReferenceEquals(failure.Call, call)) is not (>= 0 and var index)) return;
        withheld[index] = withheld[index] with { Releases = true };
        if (call.HasWorked) host.Post(new CallDoubted(call.Id, HasEnded: true));
    }

    public void Receive(ReportHeldCalls report, long nowMs)
    {
        (maxPauseMs, evidence.Messenger) = (report.Module.MaxPauseMs, report.Shard);
        suspension?.Receive(report, nowMs);
        Advance(nowMs);
    }

    public void Receive(FailureEvidence ofOtherNode, long nowMs)
    {
        evidence.Receive(ofOtherNode, nowMs);
        Advance(nowMs);
    }

    public void Abandon(Predicate<ModuleCall> isAbandoned, long nowMs)
    {
        Forget(isAbandoned);
        stuck.RemoveWhere(isAbandoned);
        withheld.RemoveAll(failure => isAbandoned(failure.Call));
        Advance(nowMs);
    }

    /// <summary>Repeats the calls that fail with the previous code, and probes the new code at once. No station waits for previous code that hangs.</summary>
    public void CodeReplaced(long nowMs)
    {
        // The running calls of code that shows no sign of working probably hang.
        if (maxPauseMs > 0 && (hasUnprovenCode || suspension is not null || withheld.Exists(failure => failure.Outcome.Kind == CallOutcomeKind.Timeout)))
        {
            host.Cancel(running.Keys.ToHashSet<ModuleCall>(ReferenceEqualityComparer.Instance));
            foreach (var call in running.Keys) host.Post(new CallReturned(call.Id, CallOutcome.Deferred, true));
            repeatedCalls += running.Count;
            Forget(_ => true);
        }

        host.Withdraw(name);
        verdict.Replaced();
        (hasUnprovenCode, checkingSinceMs, probes.Control) = (true, null, null);
        ExcuseRunning(Excuse.OldCode);
        DeferWithheld(_ => true);
        foreach (var call in stuck) host.Post(new CallReleased(call.Id));
        stuck.Clear();
        probes.GiveUp();
        if (suspension is null) evidence.Clear(nowMs);
        suspension?.ProbeAtOnce(nowMs);
        Advance(nowMs);
    }

    /// <summary>Lets calls fail until one succeeds. Returns true if the module was suspended.</summary>
    public bool Skip(long nowMs)
    {
        var wasSuspended = suspension is not null;
        EndWithoutSuccess(SuspensionEnd.Skipped, nowMs);
        Advance(nowMs);
        return wasSuspended;
    }

    public ModuleOutage? Describe(bool hasAllStations, long nowMs) => suspension is null && !Account.IsFailing(hasAllStations) ? null
        : new ModuleOutage(name, suspension is not null, nowMs - (suspension?.SinceMs ?? Account.SinceMs), lastError, suspension?.PausedMs ?? 0, Account.Count);

    /// <summary>Draws the conclusions from the current evidence and time.</summary>
    public void Advance(long nowMs)
    {
        if (suspension?.Poll(maxPauseMs, evidence.IsSufficient(nowMs), !probes.IsRunning && checkingSinceMs is null, nowMs) is { } end)
            EndWithoutSuccess(end, nowMs);
        if (suspension is null) Judge(nowMs);
        else if (suspension.TakeProbe(nowMs) is var (call, kind)) probes.Start(call, kind);
        if (checkingSinceMs is not null && (withheld.Count > 0 || suspension is not null)) StartControl();
        evidence.Share(repeats: suspension is not null || withheld.Count > 0, nowMs);
        if (Account.DueMs <= nowMs) Account.Flush();

        var dueMs = suspension?.DueMs ?? (checkingSinceMs + CheckMs) ?? (withheld.Count > 0 && lingerUntilMs > nowMs ? lingerUntilMs : null);
        if (DueTimes.Earlier(dueMs, DueTimes.Earlier(evidence.DueMs, Account.DueMs)) is { } earliestMs) host.WakeAt(earliestMs);
    }

    private void Forget(Predicate<ModuleCall> matches)
    {
        foreach (var call in running.Keys.Where(call => matches(call)).ToList())
            if (running.Remove(call) && call.HasWorked) witnesses--;
        probes.Abandon(matches);
    }

    private void Judge(long nowMs)
    {
        if (MaySuspend && evidence.IsSufficient(nowMs))
        {
            checkingSinceMs = probes.Control is not null && probes.ControlRecordMs >= evidence.NewestRecordMs ? checkingSinceMs ?? nowMs : null;
            if (!(nowMs - checkingSinceMs < CheckMs)) Suspend(nowMs);
            return;
        }

        checkingSinceMs = null;
        if (withheld.Count > 0 && (!MaySuspend || (witnesses == 0 && nowMs >= lingerUntilMs))) Confirm(long.MaxValue, nowMs);
    }

    private void StartControl()
    {
        if (!probes.IsRunning && probes.Control is { } control && !running.Keys.Any(call => ProbeRunner.Overlap(call, control)))
            probes.Start(control, ProbeKind.Control);
    }

    private void Failed(Failure failure, Excuse excuse, long nowMs)
    {
        var call = failure.Call;
        if (excuse == Excuse.None) AddEvidence(call, failure.Outcome, nowMs);
        // No other call runs beside an isolated one, so no evidence can arrive. Its repetition is an ordinary call.
        if (excuse != Excuse.None || suspension is not null || (MaySuspend && call is { IsIsolated: true, HasWorked: true }))
        {
            Defer(failure);
        }
        else if (MaySuspend && failure.Outcome.IsUnloadable)
        {
            checkingSinceMs = null;
            Suspend(nowMs).IsUnloadable = true;
            Defer(failure);
        }
        else if (MaySuspend && IsFinal(failure))
        {
            withheld.Add(failure);
            if (call.HasWorked) host.Post(new CallDoubted(call.Id, failure.Releases));
        }
        else
        {
            Deliver(failure, nowMs);
        }
    }

    private void AddEvidence(ModuleCall call, in CallOutcome outcome, long nowMs)
    {
        lastError = outcome.Reason;
        suspension?.IsUnloadable = outcome.IsUnloadable;
        if (evidence.Add(call, nowMs)) lingerUntilMs = nowMs + LingerMs;
    }

    private void ProbeReturned(ModuleCall call, ProbeKind kind, in CallOutcome outcome, long startedMs, long nowMs)
    {
        if (outcome.IsSuccess)
        {
            Succeeded(call, kind, startedMs, nowMs);
            return;
        }

        if (suspension is not null && outcome.Kind != CallOutcomeKind.Deferred)
        {
            AddEvidence(call, outcome, nowMs);
            verdict.ProbeFailed(lastError);
        }

        if (kind != ProbeKind.Control) return;
        (probes.Control, checkingSinceMs) = (null, null);
        if (suspension is not null) DeferWithheld(_ => true);
    }

    private void Succeeded(ModuleCall call, ProbeKind? kind, long startedMs, long nowMs)
    {
        // The newest input follows all failed ones, even if a producer's clock says otherwise.
        probes.Succeeded(call, kind is ProbeKind.Newest or ProbeKind.Control ? Math.Max(call.RecordMs, evidence.NewestRecordMs) : call.RecordMs, nowMs);
        if (suspension is not null) Resume(SuspensionEnd.Success, restoresAttempts: checkingSinceMs is null, nowMs);
        Account.Succeeded(nowMs);
        verdict.Succeeded();
        (isSkipping, hasUnprovenCode, checkingSinceMs) = (false, false, null);
        evidence.Clear(nowMs);
        if (withheld.Count > 0) Confirm(startedMs, nowMs);
        lastSuccessStartMs = Math.Max(lastSuccessStartMs, startedMs);
    }

    private Suspension Suspend(long nowMs)
    {
        suspension = new Suspension(name, host, nowMs);
        verdict.Suspended(lastError, isConfirmed: checkingSinceMs is null);
        host.Post(new ModuleSuspended(name));
        host.Report(new SuspensionBegan(name, lastError));
        Account.BlameOutage(nowMs);
        // A call that has already failed twice is left to the control call. Otherwise the calls of a bad record would be repeated forever.
        DeferWithheld(failure => checkingSinceMs is null || !failure.Call.IsRepeat);
        return suspension;
    }

    private void EndWithoutSuccess(SuspensionEnd cause, long nowMs)
    {
        isSkipping = cause != SuspensionEnd.NoEvidence;
        if (!isSkipping) evidence.Clear(nowMs);
        if (suspension is not null) Resume(cause, restoresAttempts: true, nowMs);
    }

    private void Resume(SuspensionEnd cause, bool restoresAttempts, long nowMs)
    {
        host.Post(new ModuleResumed(name, restoresAttempts));
        host.Report(new SuspensionEnded(name, cause, nowMs - suspension!.SinceMs));
        suspension = null;
        ExcuseRunning(Excuse.Outage);
    }

    private void ExcuseRunning(Excuse excuse)
    {
        foreach (var call in running.Where(entry => entry.Value < excuse).Select(entry => entry.Key).ToList()) running[call] = excuse;
    }

    // Ends the wait of the failures that started up to this time.
    private void Confirm(long untilMs, long nowMs) => withheld.RemoveAll(failure =>
    {
        if (failure.StartedMs > untilMs) return false;
        // No call has succeeded while this one hung, which suggests a short outage. A handler that still hangs keeps the next batches from showing one.
        var isUndecided = untilMs == long.MaxValue ? failure is { Releases: false, Call.Module.HandlerOf: not null } : lastSuccessStartMs < failure.StartedMs;
        if (isUndecided && MaySuspend && failure is { Outcome.Kind: CallOutcomeKind.Timeout, Call: { HasWorked: true, IsRepeat: false } }) Defer(failure);
        else Deliver(failure, nowMs);
        return true;
    });

    private void DeferWithheld(Predicate<Failure> matches)
    {
        withheld.FindAll(matches).ForEach(Defer);
        withheld.RemoveAll(matches);
    }

    private void Defer(Failure failure) => Post(failure, CallOutcome.Deferred with { Reason = failure.Outcome.Reason });

    private void Deliver(Failure failure, long nowMs)
    {
        if (IsFinal(failure)) Account.Add(failure.Call, isSkipping || evidence.Count >= OutageEvidence.StationsNeeded, nowMs);
        Post(failure, failure.Outcome);
    }

    private void Post(Failure failure, CallOutcome outcome)
    {
        if (outcome.Kind == CallOutcomeKind.Deferred || !IsFinal(failure)) repeatedCalls++;
        else (failedCalls, verdict.Failures) = (failedCalls + 1, verdict.Failures + 1);
        if (!failure.Releases) stuck.Add(failure.Call);
        host.Post(new CallReturned(failure.Call.Id, outcome, failure.Releases));
    }

    private static bool IsFinal(Failure failure) => !Stations.AttemptPolicy.IsRetried(failure.Call.Module, failure.Call.Id.Attempt, failure.Outcome);
}
