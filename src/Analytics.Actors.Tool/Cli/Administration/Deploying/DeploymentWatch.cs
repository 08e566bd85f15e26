using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Tool.Reporting;
using static Analytics.Actors.Tool.Terminal.Tables;

namespace Analytics.Actors.Tool.Cli.Administration.Deploying;

/// <summary>Watches the cluster after a deployment, and says what it has seen. The cluster does not depend on it.</summary>
/// <param name="before">The state before the deployment.</param>
internal sealed class DeploymentWatch(DeployedPlanView applied, DeploymentView before, TimeProvider time)
{
    // Stations that failed with the previous code do not count against the new code.
    private const double FailedShareTolerance = 0.05;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    // The first success does not show the other stations. A node withholds a failure for up to 3 s after its last retry.
    private static readonly TimeSpan Confirmation = TimeSpan.FromSeconds(5);

    private DeploymentView? latest;

    /// <summary>True if the operator has accepted that more calls fail.</summary>
    public bool AcceptsFailures { get; init; }

    private DeploymentView State => latest ?? before;

    private IEnumerable<TrialView> Trials => State.Trials.Where(trial => trial.Version == applied.Version);

    private bool WasRolledBack => State.RolledBack.Count > 0;

    // The modules that the command reports on. After a manual rollback, there are none.
    private IEnumerable<string> Awaited => Trials.Select(trial => trial.Module).Union(State.RolledBack.Select(rollback => rollback.Module));

    // A dependent that failed before the deployment says nothing about it.
    private IEnumerable<string> Watched =>
        Awaited.Union(Trials.SelectMany(trial => trial.Dependents).Where(module => ErrorOf(before, module) is null));

    private IEnumerable<string> Worse => Watched.Where(FailsMoreOften);

    private bool IsComparing => Current.Any(node => node.Comparing);

    private IEnumerable<string> Failing => Watched.Union(applied.Changed).Where(module => ErrorOf(State, module) is not null);

    private IEnumerable<NodeDeploymentView> Behind => State.Nodes.Where(node => node.Version < State.Version);

    // A node that is behind reports on other code.
    private IEnumerable<NodeDeploymentView> Current => State.Nodes.Where(node => node.Version >= State.Version);

    /// <returns>The observations, and whether the deployed code runs on all nodes without a known problem.</returns>
    public async Task<(List<string> Lines, bool IsGood)> RunAsync(NodeClient node, TimeSpan limit, CancellationToken cancellation)
    {
        var begun = time.GetTimestamp();
        for (long? settledAt = null; ; await Task.Delay(PollInterval, time, cancellation).ConfigureAwait(false))
        {
            latest = await node.GetAsync(ApiRoutes.Modules.Deployment, cancellation).ConfigureAwait(false);
            if (latest is null)
                return ([$"Version {applied.Version} was stored, but the node no longer responds. The new code may have crashed it. Check its log."], false);
            if (State.DeployedVersion != applied.DeployedVersion)
                return ([$"Another deployment or rollback has replaced version {applied.Version}. Run: analytics config show"], false);
            settledAt = IsSettled() ? settledAt ?? time.GetTimestamp() : null;
            var isConfirmed = settledAt is { } since && (!Trials.Any() || time.GetElapsedTime(since) >= Confirmation);
            if (isConfirmed || time.GetElapsedTime(begun) >= limit) return Summarize(time.GetElapsedTime(begun));
        }
    }

    private bool IsSettled() =>
        !Behind.Any() && !Failing.Any() && Trials.All(trial => HasWorked(trial.Module) && !IsInFirstBatch(trial.Module) && !IsComparing);

    private (List<string> Lines, bool IsGood) Summarize(TimeSpan watched)
    {
        List<string> lines = [.. Awaited.Union(Failing).Union(Worse).SelectMany(module => Describe(module, watched))];
        var others = Current.SelectMany(node => node.Modules).Select(line => line.Module).Except(Failing);
        lines.AddRange(others.Where(module => WasRolledBack && ErrorOf(State, module) is not null).Select(module =>
            $"{module} still fails. If its waiting calls have results of the withdrawn code as their input, run: analytics modules skip {module}"));
        if (string.Join(", ", Behind.Select(node => node.Node)) is { Length: > 0 } behind)
            lines.Add($"Version {State.Version} is not yet active on {behind}. Check /health and the log there.");
        // The code may have ended these processes.
        var gone = Awaited.All(HasWorked) ? [] : applied.Loaded.Except(State.Nodes.Select(node => node.Node)).ToList();
        lines.AddRange(gone.Select(name => $"{name} has loaded the code, and no longer responds. Check its log."));
        var runsEverywhere = gone.Count == 0 && !Behind.Any() && !WasRolledBack;
        return (lines, runsEverywhere && !Failing.Any() && (AcceptsFailures || !Worse.Any()));
    }

    private bool IsInFirstBatch(string module) => LinesOf(Current, module).Any(line => line.InFirstBatch);

    private bool FailsMoreOften(string module) =>
        FailedShare(Current, module) > (HasWorked(module) ? FailedShare(before.Nodes, module) + FailedShareTolerance : 0);

    private static double FailedShare(IEnumerable<NodeDeploymentView> nodes, string module)
    {
        var failures = LinesOf(nodes, module).Sum(line => line.Failures);
        return failures == 0 ? 0 : (double)failures / (failures + LinesOf(nodes, module).Sum(line => line.Successes));
    }

    private static IEnumerable<CodeCallsView> LinesOf(IEnumerable<NodeDeploymentView> nodes, string module) =>
        nodes.SelectMany(node => node.Modules).Where(line => line.Module == module || line.Module == $"{module}.handler");

    private static string? ErrorOf(DeploymentView view, string module) =>
        LinesOf(view.Nodes, module).Select(line => line.LastError).OfType<string>().FirstOrDefault();

    private static string Calls(long count) => ReportFormat.Count(count, "call");

    private IEnumerable<string> Describe(string module, TimeSpan watched)
    {
        var failed = LinesOf(Current, module).Sum(line => line.Failures);
        if (State.RolledBack.FirstOrDefault(notice => notice.Module == module) is { } rollback)
        {
            var (repeated, lost) = (CountSinceBefore(module, line => line.RepeatedCalls), CountSinceBefore(module, line => line.FailedCalls));
            yield return rollback.Text;
            // The failures were those of another module.
            if (repeated + lost == 0) yield break;
            yield return ErrorOf(State, module) is { } again ? $"{module} has not recovered yet. Last error: {again}"
                : $"{Calls(repeated)} {(repeated == 1 ? "was" : "were")} repeated, and {(lost == 0 ? "none was lost" : $"{Calls(lost)} failed")}.";
        }
        else if (ErrorOf(State, module) is { } error)
        {
            yield return $"{module} fails, and has not been rolled back. Last error: {error}";
        }
        else if (HasWorked(module))
        {
            var calls = Calls(failed + LinesOf(Current, module).Sum(line => line.Successes));
            var harmed = Trials.Where(trial => trial.Module == module).SelectMany(trial => trial.Dependents).Intersect(Failing.Union(Worse)).FirstOrDefault();
            yield return failed > 0 ? $"{module} has failed {Count(failed)} of {calls}. "
                    + $"{(IsComparing ? "The cluster may still roll it back" : "It has not been rolled back")}. Run: analytics cluster status"
                : harmed is not null ? $"{module} returns results, but its dependent {harmed} fails."
                // The retries of a failing call need time to show.
                : IsInFirstBatch(module) || watched < Confirmation ? $"{module} has completed {calls} so far. Its trial continues."
                : $"{module} works.";
        }
        else
        {
            var isProtected = Trials.Any(trial => trial.Module == module && trial.HasPrevious);
            yield return $"No call of {Unproven(module) ?? module} has succeeded within {watched.TotalSeconds:0} s"
                + (failed == 0 ? "." : $", and {Calls(failed)} failed.")
                + (isProtected ? " If it fails where the previous code succeeds, the cluster rolls it back." : "");
        }
    }

    private bool HasWorked(string module) => Unproven(module) is null;

    // Returns the module or its batch handler if no node has seen it work.
    private string? Unproven(string module)
    {
        var parts = LinesOf(Current, module).ToLookup(line => line.Module);
        return parts.Count == 0 ? module : parts.FirstOrDefault(part => !part.Any(line => line.Successes > 0))?.Key;
    }

    private long CountSinceBefore(string module, Func<CodeCallsView, long> count) => State.Nodes.Sum(node =>
    {
        var now = LinesOf([node], module).Sum(count);
        var then = LinesOf(before.Nodes.Where(one => one.Node == node.Node), module).Sum(count);
        // A node that has restarted counts from zero.
        return now < then ? now : now - then;
    });
}
