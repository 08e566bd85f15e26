using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Modules.Diagnostics;
using Analytics.Actors.Node.Hosting.Administration;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Node.Hosting.Reconfiguration;
using Analytics.Actors.Node.Hosting.Rehearsals;
using Analytics.Actors.Storage;

namespace Analytics.Actors.Node.Hosting.Deployments;

/// <summary>The pipeline in which the modules of some trials have their previous code and declarations.</summary>
/// <param name="Version">The version that the pipeline is to replace.</param>
/// <param name="SinceMs">When the first of the trials was deployed.</param>
/// <param name="DeployedMs">When the last of them was deployed.</param>
internal sealed record RollbackPlan(long Version, IReadOnlyList<CodeTrial> Trials, PipelineConfiguration Pipeline, long SinceMs, long DeployedMs);

/// <summary>Builds and stores the versions of automatic rollbacks. Every node may store one, and the store accepts only the first.</summary>
internal sealed class RollbackPlanner(NodeContext node, ConfigurationService configurations, ConfigurationVersions versions)
{
    private const string Author = "automatic rollback";

    // The other nodes run the withdrawn code until their next poll.
    private const long SwitchMs = 10_000;

    // The keys of a module that the code depends on, apart from its batch handler.
    private static readonly string[] CodeKeys = ["code", "python", "settings", "files", "vectorized", "arrays"];

    private readonly CheckpointStore store = node.Dependencies.Store;

    /// <summary>
    /// Returns the sets of trials whose rollback could repair a module, the newest deployment first. Modules that pass results to each other return
    /// together, because they may have changed their format together.
    /// </summary>
    public static IEnumerable<List<CodeTrial>> Suspects(PipelineConfiguration pipeline, List<CodeTrial> trials, string failing)
    {
        var reach = trials.Where(trial => trial.PreviousVersion > 0)
            .ToDictionary(trial => trial, trial => RehearsalScope.WithDependents(pipeline, [trial.Module]).ConvertAll(module => module.Name));
        var upstream = reach.Keys.Where(trial => reach[trial].Contains(failing)).ToList();
        foreach (var version in upstream.Select(trial => trial.Version).Distinct().OrderDescending())
        {
            var set = upstream.FindAll(trial => trial.Version >= version);
            for (var index = 0; index < set.Count; index++)
            {
                set.AddRange([.. reach.Keys.Except(set).Where(other =>
                    other.Version >= version && (reach[set[index]].Contains(other.Module) || reach[other].Contains(set[index].Module)))]);
            }

            yield return set;
        }
    }

    /// <summary>Returns null if the modules must not or cannot be rolled back.</summary>
    public async Task<RollbackPlan?> PlanAsync(long version, PipelineConfiguration pipeline, IReadOnlyList<CodeTrial> trials, CancellationToken cancellation)
    {
        var (declarations, codeOnly, timesMs) = (pipeline.Text, pipeline.Text, new List<long>());
        var restored = new Dictionary<string, RestoredCode>(pipeline.Deployment.Restored);
        foreach (var trial in trials)
        {
            var deployed = (await store.ReadConfigurationAsync(trial.Version, cancellation).ConfigureAwait(false))!;
            // A later edit may be the cause of the failure. Its author also needs no right to select code.
            if (PipelineEdits.Differences(deployed.Text, pipeline.Text).Exists(path => Concerns(path, pipeline.Modules[trial.Module], pipeline))) return null;
            var previous = (await store.ReadConfigurationAsync(trial.PreviousVersion, cancellation).ConfigureAwait(false))!;
            declarations = PipelineEdits.Restore(declarations, previous.Text, [["modules", trial.Module]]);
            codeOnly = PipelineEdits.Restore(
                codeOnly, previous.Text, [.. CodeKeys.Select(key => (string[])["modules", trial.Module, key]), ["modules", trial.Module, "batch", "handler"]]);
            restored[trial.Module] = new RestoredCode(trial.PreviousArchive, "");
            timesMs.Add(deployed.AppliedMs);
        }

        var code = pipeline.Deployment with { Restored = restored };
        // Otherwise a module that is added later would get the withdrawn archive.
        if (pipeline.Callables.All(other => other.Code is null || restored.ContainsKey(other.HandlerOf ?? other.Name)))
            code = code with { Archive = trials[0].PreviousArchive };

        // The previous declarations may not fit the rest of the new pipeline, for example if they name a topic that is gone.
        PlannedConfiguration? planned = null;
        foreach (var text in (string[])[declarations, codeOnly])
        {
            planned = await configurations.PlanAsync(text, cancellation).ConfigureAwait(false);
            if (planned.IsRefused) continue;
            return new RollbackPlan(version, trials, versions.Check(text, "the file").Pipeline! with { Deployment = code }, timesMs.Min(), timesMs.Max());
        }

        Warn(trials, planned!);
        return null;
    }

    /// <summary>Ends the trials and starts no others, so the versions cannot alternate. Returns true if a newer version exists afterwards.</summary>
    /// <param name="cause">Continues the words "the code of version N".</param>
    public async Task<bool> ApplyAsync(RollbackPlan plan, string cause, CancellationToken cancellation)
    {
        var modules = plan.Trials.Select(trial => trial.Module).ToList();
        var commands = RecomputeAdvice.For(
            plan.Pipeline, RehearsalScope.WithDependents(plan.Pipeline, modules), plan.SinceMs,
            node.Dependencies.Time.GetUtcNow().ToUnixTimeMilliseconds() + SwitchMs);
        var restored = new Dictionary<string, RestoredCode>(plan.Pipeline.Deployment.Restored);
        foreach (var trial in plan.Trials)
        {
            // The folders may no longer have the files that the previous version loaded.
            var target = trial.PreviousArchive is null ? "the files in the folders of the nodes" : $"the code of version {trial.PreviousVersion}";
            var reason = trial != plan.Trials[^1] ? $"together with {modules[^1]}."
                : $"because the code of version {trial.Version} {cause.TrimEnd('.')}. To restore the results of its time, run: {commands}";
            restored[trial.Module] = new RestoredCode(trial.PreviousArchive, $"Module {trial.Module} was rolled back to {target}, {reason}");
        }

        var notice = string.Join(' ', modules.Select(module => restored[module].Notice));
        var happened = new ClusterEvent("rolledBack", node.Options.NodeId, null, null, "", notice);
        var change = new DeploymentChange(plan.Pipeline.Deployment with { Restored = restored }, happened) { EndedTrials = modules };
        var applied = await configurations.ApplyAsync(plan.Pipeline.Text, plan.Version, Author, "", cancellation, change).ConfigureAwait(false);
        if (applied.Version is not null)
        {
            node.Logger.ModuleRolledBack(notice);
            node.Observer.AddProblem("outage", "", notice);
        }

        if ((applied.Version ?? applied.Conflict) is not null) return true;
        Warn(plan.Trials, applied.Planned);
        return false;
    }

    private void Warn(IEnumerable<CodeTrial> trials, PlannedConfiguration planned) => node.Observer.Warn(
        $"Cannot roll module {string.Join(", ", trials.Select(trial => trial.Module))} back automatically. If its new code fails, run "
        + "\"analytics modules rollback\". Cause: " + string.Join("; ", planned.Problems.Select(problem => $"{problem}")
            .Concat(planned.Plan?.Refused.Select(refusal => $"{refusal.What}: {refusal.Effect}") ?? [])));

    // Returns false only for a part of the pipeline that cannot change the module's calls.
    private static bool Concerns(string[] path, ModuleConfiguration module, PipelineConfiguration pipeline)
    {
        List<ModuleConfiguration> upstream = [module];
        for (var index = 0; index < upstream.Count; index++)
            upstream.AddRange(upstream[index].DependsOn.Except(upstream.Select(known => known.Name)).Select(name => pipeline.Modules[name]).ToList());
        return path switch
        {
            // The rollback of an upstream module is no edit.
            ["modules", var name, ..] => upstream.Exists(one => one.Name == name) && !pipeline.Deployment.Restored.ContainsKey(name),
            ["topics", var topic, ..] => upstream.Exists(one => one.Topics.Contains(topic)),
            ["fleet", ..] => upstream.Exists(one => one.CalculatesUptime),
            _ => true,
        };
    }
}
