using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Node.Hosting.Calls;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Node.Hosting.Rehearsals;
using Analytics.Actors.Node.Hosting.Rehearsals.Comparing;
using Analytics.Actors.Storage;

namespace Analytics.Actors.Node.Hosting.Deployments;

/// <summary>
/// Withdraws a deployment during its trial if a module or a dependent fails where the previous code succeeds. A rehearsal on the failing stations
/// decides, so a bad record or an outage of a service withdraws nothing.
/// </summary>
internal sealed class AutomaticRollback(NodeContext node, SupervisedPool? pool, RollbackPlanner planner, RehearsalService rehearsals)
{
    // A node takes its shards and repeats their calls within this time.
    private const long CrashLoopMs = 120_000;

    // A suspension of this length has had two probes.
    private const long ProbedMs = 4_000;

    // A suspension ends within this time after its cause.
    private const long RecoveryMs = 25_000;
    private const long ClockSkewMs = 1_000;

    // Each comparison loads two versions, and a station that always fails must not keep the node busy with that.
    private const long PauseMinMs = 2_000, PauseMaxMs = 60_000;
    private const long ExtensionIntervalMs = 60_000;

    // The windows of a failed call reach the store with the next checkpoint.
    private static readonly TimeSpan CheckpointDelay = TimeSpan.FromMilliseconds(300);

    private readonly CheckpointStore store = node.Dependencies.Store;
    private readonly Dictionary<(long Version, string Module), long> unreproducedAtMs = [];
    private List<CodeTrial> trials = [];
    private long trialsVersion, extendedMs;
    private (long Version, long Ms, long UntilMs) pause;
    private volatile Task comparison = Task.CompletedTask;

    public bool IsComparing => !comparison.IsCompleted;

    /// <summary>The number of comparisons that have ended.</summary>
    public int Comparisons { get; private set; }

    /// <summary>Returns true while this node works on the first record of a module's code, also in a dependent or a batch handler.</summary>
    public bool IsInFirstBatch(string module) => pool?.StatusOf(module).FirstRecordMs is { } recordMs
        && RehearsalScope.WithDependents(node.Pipeline, [module]).SelectMany(PartsOf).Any(name => pool.IsBusyWith(name, recordMs));

    /// <summary>Records successes, and starts a comparison after failures. The active version must not change while this method runs.</summary>
    public async Task ReviewAsync(long version, CancellationToken cancellation)
    {
        if (pool is null) return;
        var (pipeline, nowMs) = (node.Pipeline, Environment.TickCount64);
        var worked = trials.FindAll(trial => version == trialsVersion && (trial.HasWorked
            ? nowMs - extendedMs >= ExtensionIntervalMs && IsInFirstBatch(trial.Module)
            : PartsOf(pipeline.Modules[trial.Module]).All(name => pool.StatusOf(name).HasWorked)));
        foreach (var trial in worked) await store.MarkWorkedAsync(trial, cancellation).ConfigureAwait(false);
        if (worked.Count > 0) extendedMs = nowMs;
        if (version != trialsVersion || trials.Count > 0)
        {
            var open = await store.ReadTrialsAsync(cancellation).ConfigureAwait(false);
            trials = open.FindAll(trial => trial.Version <= version && pipeline.Modules.GetValueOrDefault(trial.Module) is { Enabled: true });
            trialsVersion = version;
        }

        if (IsComparing || (pause.Version == version && nowMs < pause.UntilMs)) return;
        var (current, accepted) = (trials, trials.SelectMany(trial => trial.Accepted).ToHashSet());
        var failures = pool.Failures.Take().FindAll(failure => current.Count > 0 && !accepted.Contains(failure.ErrorId));
        // A comparison can take minutes, in which the node must still activate new versions.
        if (failures.Count > 0) comparison = Task.Run(() => CompareAsync(version, pipeline, current, failures, cancellation), cancellation);
    }

    /// <summary>
    /// Rolls back C# code that keeps ending the process, because no process lives to suspend it. The evidence is two crashes of this node in quick
    /// succession while the code has never worked. Call this before the node takes shards.
    /// </summary>
    /// <param name="predecessor">The row of this node's previous process.</param>
    /// <param name="activate">Activates the newest version, and returns its number.</param>
    public async Task ReviewCrashAsync(NodeRow? predecessor, DateTimeOffset startedAt, Func<Task<long>> activate, CancellationToken cancellation)
    {
        if (pool is null || predecessor is not { Entry: { State: NodeState.Running, StartedMs: var earlierMs } }) return;
        var suspects = (await store.ReadTrialsAsync(cancellation).ConfigureAwait(false)).FindAll(trial => trial is { HasWorked: false, PreviousVersion: > 0 }
            && node.Pipeline.Callables.Any(code => (code.HandlerOf ?? code.Name) == trial.Module && code.Code?.Language == ModuleLanguage.CSharp));
        var startedMs = startedAt.ToUnixTimeMilliseconds();
        if (suspects.Count == 0 || await store.NoteCrashRestartAsync(node.Options.NodeId, startedMs, cancellation).ConfigureAwait(false) != earlierMs
            || startedMs - predecessor.AgeMs - earlierMs > CrashLoopMs)
            return;
        var cause = $"has not worked yet, and may be the reason why {node.Options.NodeId} has crashed twice";
        foreach (var trial in suspects)
        {
            // After a conflict with another version, the trial may still be open.
            while (await activate().ConfigureAwait(false) is var version && node.Pipeline.Modules.ContainsKey(trial.Module))
            {
                var open = await store.ReadTrialsAsync(cancellation).ConfigureAwait(false);
                if (!open.Exists(other => (other.Module, other.Version) == (trial.Module, trial.Version))
                    || await planner.PlanAsync(version, node.Pipeline, [trial], cancellation).ConfigureAwait(false) is not { } plan
                    || !await planner.ApplyAsync(plan, cause, cancellation).ConfigureAwait(false))
                    break;
            }
        }
    }

    private static IEnumerable<string> PartsOf(ModuleConfiguration module) => module.Handler is { } handler ? [module.Name, handler.Name] : [module.Name];

    private async Task CompareAsync(
        long version, PipelineConfiguration pipeline, List<CodeTrial> open, List<FailureSample> failures, CancellationToken cancellation)
    {
        var isSettled = false;
        try
        {
            await Task.Delay(CheckpointDelay, cancellation).ConfigureAwait(false);
            foreach (var failed in failures.GroupBy(failure => failure.Call.Module.Name, (_, samples) => samples.ToList()))
            {
                var module = failed[0].Call.Module;
                foreach (var suspects in RollbackPlanner.Suspects(pipeline, open, module.HandlerOf ?? module.Name))
                {
                    if (await planner.PlanAsync(version, pipeline, suspects, cancellation).ConfigureAwait(false) is not { } plan
                        || await FindCauseAsync(plan, pipeline, failed, cancellation).ConfigureAwait(false) is not { } cause)
                        continue;
                    // In a backlog, the code has processed records from before its deployment.
                    var sinceMs = suspects.Select(trial => pool!.StatusOf(trial.Module).FirstRecordMs ?? 0)
                        .Concat(failed.Select(failure => failure.Call.RecordMs)).Where(ms => ms > 0).Append(plan.SinceMs).Min();
                    if (await planner.ApplyAsync(plan with { SinceMs = sinceMs }, cause, cancellation).ConfigureAwait(false)) return;
                }
            }

            isSettled = true;
        }
        catch (Exception failure)
        {
            if (!cancellation.IsCancellationRequested)
                node.Observer.Warn($"Cannot compare failed calls with the previous code; retrying. Cause: {failure.Message}");
        }
        finally
        {
            // With hourly data, the next failure comes after the end of the trial.
            if (!isSettled) failures.ForEach(pool!.Failures.Add);
            var pauseMs = pause.Version == version ? Math.Min(2 * pause.Ms, PauseMaxMs) : PauseMinMs;
            pause = (version, pauseMs, Environment.TickCount64 + pauseMs);
            Comparisons++;
        }
    }

    // Returns null unless the plan would end the failures, which all belong to one module or batch handler.
    private async Task<string?> FindCauseAsync(RollbackPlan plan, PipelineConfiguration pipeline, List<FailureSample> failed, CancellationToken cancellation)
    {
        var name = failed[0].Call.Module.Name;
        var changed = plan.Trials.Select(trial => trial.Module).ToList();
        var modules = RehearsalScope.Of(pipeline, pipeline, changed).Modules.Intersect(RehearsalScope.Of(pipeline, plan.Pipeline, changed).Modules).ToList();
        if (!modules.Contains(name)) return DescribeSuspension(plan, name, ProbedMs);

        modules.RemoveAll(other => !RehearsalScope.WithDependents(pipeline, [other]).Exists(module => module.Name == name));
        var report = await rehearsals.ReproduceAsync(plan.Pipeline, pipeline, modules, failed.Select(one => one.Call), cancellation).ConfigureAwait(false);
        var compared = report.Modules.Single(module => module.Module == name);
        if (compared.New.Failed == 0)
        {
            // Either an outage has just ended, which the next probes show, or the code fails only outside a rehearsal.
            unreproducedAtMs.TryAdd((plan.Version, name), Environment.TickCount64);
            var forMs = Environment.TickCount64 - unreproducedAtMs[(plan.Version, name)];
            return forMs >= RecoveryMs ? DescribeSuspension(plan, name, forMs) : null;
        }

        unreproducedAtMs.Remove((plan.Version, name));
        return compared.Differences.Exists(difference => difference.Severity == Findings.Rejected)
            && compared.Errors.Find(one => !plan.Trials.Any(trial => trial.Accepted.Contains(one.Id))) is { } error
            ? $"makes {name} fail where the previous code succeeds, for example for station {SuspensionLog.Shorten($"{error.Example}: {error.Text}")}" : null;
    }

    // Without a comparison, the only evidence is a suspension that has followed the deployment without any success in between.
    private string? DescribeSuspension(RollbackPlan plan, string name, long leastMs) =>
        pool!.Outages.FirstOrDefault(one => one.Module == name) is { IsSuspended: true } outage && outage.ForMs >= leastMs && !pool.StatusOf(name).HasWorked
        && node.Dependencies.Time.GetUtcNow().ToUnixTimeMilliseconds() - outage.ForMs >= plan.DeployedMs - ClockSkewMs
            ? $"has not worked, and {name} is suspended: {SuspensionLog.Shorten(outage.LastError)}" : null;
}
