using Analytics.Actors.Core.Cluster;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Hosting.Administration;
using Analytics.Actors.Node.Hosting.Calls;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Node.LogEvents;
using Analytics.Actors.Storage;

namespace Analytics.Actors.Node.Hosting.Deployments;

/// <summary>
/// Returns a module to its previous code if this node suspends it during its trial. Every node may do so, and the store accepts only the first.
/// The rollback ends the trial and starts no other, so the versions cannot alternate.
/// </summary>
internal sealed class AutomaticRollback(NodeContext node, SupervisedPool? pool, ConfigurationService configurations)
{
    private const string Author = "automatic rollback";

    // A node takes its shards and repeats their calls within this time.
    private const long CrashLoopMs = 120_000;

    // The keys of a module that the code depends on, apart from its batch handler.
    private static readonly string[] CodeKeys = ["code", "python", "settings", "files", "vectorized", "arrays"];

    private readonly CheckpointStore store = node.Dependencies.Store;
    private List<CodeTrial> trials = [];
    private long trialsVersion;

    /// <summary>Draws the conclusions from the calls of the modules on trial. The active version must not change while this method runs.</summary>
    public async Task ReviewAsync(long version, CancellationToken cancellation)
    {
        if (pool is null) return;
        if (version != trialsVersion)
            (trials, trialsVersion) = ((await store.ReadTrialsAsync(cancellation).ConfigureAwait(false)).FindAll(trial => trial.Version <= version), version);
        foreach (var trial in trials.ToList())
        {
            if (node.Pipeline.Modules.GetValueOrDefault(trial.Module) is not { Enabled: true } module) continue;
            var statuses = new[] { module, module.Handler }.Where(code => code is not null).Select(code => pool.StatusOf(code!.Name)).ToList();
            if (trial.PreviousVersion > 0 && statuses.Find(status => status.Error is not null).Error is { } error)
            {
                var cause = $"was suspended: {SuspensionLog.Shorten(error)}";
                if (await RollBackAsync(trial, module, version, cause, cancellation).ConfigureAwait(false)) return;
                trials.Remove(trial);
            }
            else if (!trial.HasWorked && statuses.TrueForAll(status => status.HasWorked))
            {
                await store.MarkWorkedAsync(trial, cancellation).ConfigureAwait(false);
                trials[trials.IndexOf(trial)] = trial with { HasWorked = true };
            }
        }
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
            while (await activate().ConfigureAwait(false) is var version && node.Pipeline.Modules.TryGetValue(trial.Module, out var module))
                if (!await RollBackAsync(trial, module, version, cause, cancellation).ConfigureAwait(false)) break;
        }
    }

    // Returns true if a newer version exists afterwards.
    private async Task<bool> RollBackAsync(CodeTrial trial, ModuleConfiguration module, long version, string cause, CancellationToken cancellation)
    {
        if (!(await store.ReadTrialsAsync(cancellation).ConfigureAwait(false)).Exists(open => (open.Module, open.Version) == (trial.Module, trial.Version)))
            return false;
        var pipeline = node.Pipeline;
        var deployed = (await store.ReadConfigurationAsync(trial.Version, cancellation).ConfigureAwait(false))!;
        // A later edit may be the cause of the failure. Its author also needs no right to select code.
        if (PipelineEdits.Differences(deployed.Text, pipeline.Text).Exists(path => Concerns(path, module, pipeline))) return false;

        var previous = (await store.ReadConfigurationAsync(trial.PreviousVersion, cancellation).ConfigureAwait(false))!;
        // The folders may no longer have the files that the previous version loaded.
        var target = trial.PreviousArchive is null ? "the files in the folders of the nodes" : $"the code of version {previous.Number}";
        var notice = $"Module {module.Name} was rolled back to {target}, because the code of version {trial.Version} {cause}";
        var restored = new Dictionary<string, RestoredCode>(pipeline.Deployment.Restored) { [module.Name] = new(trial.PreviousArchive, notice) };
        var code = pipeline.Deployment with { Restored = restored };
        // Otherwise a module that is added later would get the withdrawn archive.
        if (pipeline.Callables.All(other => other.Code is null || restored.ContainsKey(other.HandlerOf ?? other.Name)))
            code = code with { Archive = trial.PreviousArchive };
        var change = new DeploymentChange(code, new ClusterEvent("rolledBack", node.Options.NodeId, null, null, "", notice)) { EndedTrials = [module.Name] };

        // The previous declaration may not fit the rest of the new pipeline, for example if it names a topic that is gone.
        string[][] declaration = [["modules", module.Name]];
        string[][] codeOnly = [.. CodeKeys.Select(key => (string[])["modules", module.Name, key]), ["modules", module.Name, "batch", "handler"]];
        var reasons = "";
        foreach (var paths in new[] { declaration, codeOnly })
        {
            var text = PipelineEdits.Restore(pipeline.Text, previous.Text, paths);
            var applied = await configurations.ApplyAsync(text, version, Author, "", cancellation, change).ConfigureAwait(false);
            if (applied.Version is not null)
            {
                node.Logger.ModuleRolledBack(notice);
                node.Observer.AddProblem("outage", "", notice);
            }

            if ((applied.Version ?? applied.Conflict) is not null) return true;
            reasons = string.Join("; ", applied.Planned.Problems.Select(problem => $"{problem}")
                .Concat(applied.Planned.Plan?.Refused.Select(refusal => $"{refusal.What}: {refusal.Effect}") ?? []));
        }

        node.Observer.Warn($"Cannot roll module {module.Name} back automatically. Run \"analytics modules rollback\". Cause: {reasons}");
        return false;
    }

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
