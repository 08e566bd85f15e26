using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Nodes;

namespace Analytics.Actors.Engine.Suspensions;

/// <summary>The calls of one module whose shards wait for an outcome: running calls, and failed calls that may be the victims of an outage.</summary>
/// <remarks>Invariant: every call gets one outcome, unless its shard was abandoned.</remarks>
internal sealed class AdmittedCalls(ISupervisorHost host)
{
    private readonly Dictionary<ModuleCall, Excuse> running = new(new SameCall());
    private readonly HashSet<ModuleCall> stuck = new(ReferenceEqualityComparer.Instance);

    public IReadOnlyCollection<ModuleCall> Running => running.Keys;

    public List<Failure> Withheld { get; } = [];

    /// <summary>The number of running calls whose failure would be evidence.</summary>
    public int Witnesses { get; private set; }

    public long Repeated { get; private set; }
    public long Failed { get; private set; }

    public void Add(ModuleCall call)
    {
        running.Add(call, Excuse.None);
        if (call.HasWorked) Witnesses++;
    }

    /// <summary>Returns null if the call was abandoned.</summary>
    public Excuse? Remove(ModuleCall call)
    {
        if (!running.Remove(call, out var excuse)) return null;
        if (call.HasWorked) Witnesses--;
        Invariant.Require(0 <= Witnesses && Witnesses <= running.Count);
        return excuse;
    }

    public void ExcuseRunning(Excuse excuse)
    {
        foreach (var call in running.Keys.Where(call => running[call] < excuse).ToList()) running[call] = excuse;
    }

    public void Withhold(Failure failure)
    {
        Withheld.Add(failure);
        if (failure.Call.IsExpectedToWork) host.Post(new CallDoubted(failure.Call.Id, failure.Releases));
    }

    public List<Failure> TakeWithheld(Predicate<Failure> matches)
    {
        var taken = Withheld.FindAll(matches);
        Withheld.RemoveAll(matches);
        return taken;
    }

    /// <summary>Returns a failed call to its shard, without using its attempt.</summary>
    public void Defer(Failure failure) => Post(failure with { Outcome = CallOutcome.Deferred with { Reason = failure.Outcome.Reason } });

    public void Post(Failure failure)
    {
        if (failure.IsFinal) Failed++;
        else Repeated++;
        if (!failure.Releases) stuck.Add(failure.Call);
        host.Post(new CallReturned(failure.Call.Id, failure.Outcome, failure.Releases));
    }

    public void Released(ModuleCall call)
    {
        if (stuck.Remove(call)) host.Post(new CallReleased(call.Id));
        foreach (var failure in TakeWithheld(failure => ReferenceEquals(failure.Call, call))) Withhold(failure with { Releases = true });
    }

    /// <summary>Repeats the calls that fail with the previous code, and lets no station wait for previous code that hangs.</summary>
    public void CodeReplaced(bool cancelsRunning)
    {
        if (cancelsRunning) CancelRunning();
        ExcuseRunning(Excuse.OldCode);
        TakeWithheld(_ => true).ForEach(Defer);
        stuck.ToList().ForEach(Released);
    }

    public void Abandon(Predicate<ModuleCall> isAbandoned)
    {
        foreach (var call in Running.ToList().FindAll(isAbandoned)) Remove(call);
        stuck.RemoveWhere(isAbandoned);
        Withheld.RemoveAll(failure => isAbandoned(failure.Call));
    }

    private void CancelRunning()
    {
        HashSet<ModuleCall> canceled = new(Running, ReferenceEqualityComparer.Instance);
        host.Cancel(canceled);
        foreach (var call in canceled)
        {
            Remove(call);
            Post(new Failure(call, CallOutcome.Deferred, Releases: true, StartedMs: 0));
        }
    }
}

/// <summary>The reason why a running call is repeated if it fails.</summary>
internal enum Excuse { None, Outage, OldCode }

/// <param name="Releases">False for a timed-out call whose code is still running.</param>
internal sealed record Failure(ModuleCall Call, CallOutcome Outcome, bool Releases, long StartedMs)
{
    /// <summary>True for a repeated call that has failed while only older records succeeded. It runs again once its record succeeds.</summary>
    public bool IsPremature { get; init; }

    public bool IsTimeout => Outcome.Kind == CallOutcomeKind.Timeout;

    public bool IsFinal => Outcome.Kind != CallOutcomeKind.Deferred && !Retries.IsRetried(Call.Module, Call.Id.Attempt, Outcome);
}
