using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Modules.Code.Archives;
using Analytics.Actors.Node.Hosting.Administration;
using Analytics.Actors.Node.Hosting.Calls;
using Analytics.Actors.Node.Hosting.Reconfiguration;
using Analytics.Actors.Node.Hosting.Rehearsals;
using Analytics.Actors.Node.Hosting.Rehearsals.Comparing;
using Analytics.Actors.Node.Modules;
using Analytics.Actors.Storage;

namespace Analytics.Actors.Node.Hosting.Deployments;

/// <summary>A pipeline with its code that is to follow the current version.</summary>
/// <param name="Restores">The version to which a rollback returns, or null for a deployment.</param>
internal sealed record Candidate(ConfigurationVersion Current, string Text, Deployment Code, long? Restores = null)
{
    /// <inheritdoc cref="CodeTrial.Accepted"/>
    public IReadOnlyList<string> Accepted { get; init; } = [];
}

/// <summary>Executes the steps of a deployment or a manual rollback that concern this node and the store.</summary>
internal sealed class DeploymentService(
    NodeContext node, ConfigurationService configurations, ConfigurationWatcher watcher, ConfigurationVersions versions, SupervisedPool? pool)
{
    private const int ShortHashLength = 12;

    public CheckpointStore Store { get; } = node.Dependencies.Store;

    public RehearsalService Rehearsals { get; } = new(node, pool);

    public AutomaticRollback Rollback => field ??= new(node, pool, new RollbackPlanner(node, configurations, versions), Rehearsals);

    /// <inheritdoc cref="CodeCache.ReceiveAsync"/>
    public async Task<ArchiveSummary> ReceiveAsync(Stream upload, CancellationToken cancellation)
    {
        await Store.RemoveUnusedArchivesAsync(null, cancellation).ConfigureAwait(false);
        return await node.Archives.ReceiveAsync(upload, cancellation).ConfigureAwait(false);
    }

    public async Task<Candidate> ForDeploymentAsync(string text, string archive, CancellationToken cancellation)
    {
        var current = await ReadAsync(null, cancellation).ConfigureAwait(false);
        return new Candidate(current, text, new Deployment(archive, current.Number + 1));
    }

    /// <param name="version">The version whose pipeline and code to restore. Null undoes the last deployment, and keeps the edits since then.</param>
    /// <exception cref="ConfigurationRefusedException">There is no such version.</exception>
    public async Task<Candidate> ForRollbackAsync(long? version, CancellationToken cancellation)
    {
        var current = await ReadAsync(null, cancellation).ConfigureAwait(false);
        var origin = current.Deployment.Origin;
        if (version is null && origin == 0)
            throw new ConfigurationRefusedException("There is no deployment to undo. To return to an earlier pipeline, name its version.");
        var target = await ReadAsync(version ?? current.Deployment.Previous, cancellation).ConfigureAwait(false);
        var text = target.Text;
        if (version is null && await ReadAsync(origin, cancellation).ConfigureAwait(false) is var deployed && deployed.Text != current.Text)
            text = PipelineEdits.Restore(current.Text, target.Text, PipelineEdits.Differences(target.Text, deployed.Text));
        var restored = target.Deployment.Restored.ToDictionary(module => module.Key, module => module.Value with { Notice = "" }, StringComparer.Ordinal);
        return new Candidate(current, text, target.Deployment with { Restored = restored }, target.Number);
    }

    /// <summary>Loads the code of the version that is to follow <paramref name="current"/>, and keeps it ready.</summary>
    public async Task<CodeCheck> PrepareAsync(long current, string text, Deployment code, CancellationToken cancellation)
    {
        // The options of the nodes can differ, for example in their pools.
        if (versions.Check(text, "the file").Problems is [_, ..] problems)
            return new CodeCheck([.. problems.Select(problem => new CodeProblem("", $"{problem}"))], []);
        if (pool is null) return CodeCheck.Empty;
        await AwaitVersionAsync(current, cancellation).ConfigureAwait(false);
        var check = await node.Modules.CheckAsync(text, code, prepares: true, cancellation).ConfigureAwait(false);
        return check with { Versions = [.. check.Versions.Select(version => version with { IsDoubtful = IsDoubtful(version.Module) })] };

        bool IsDoubtful(string module) =>
            node.Pipeline.Callables.Any(one => (one.HandlerOf ?? one.Name) == module && pool.StatusOf(one.Name) is { WasCalled: true, HasWorked: false });
    }

    /// <inheritdoc cref="RehearsalService.RehearseAsync"/>
    public async Task<(CodeCheck Check, RehearsalReport Report)> RehearseAsync(
        long current, string text, string? archive, IReadOnlySet<int> shards, CancellationToken cancellation)
    {
        var (pipeline, problems) = versions.Check(text, "the file");
        if (problems.Count > 0 || pool is null)
            return (new CodeCheck([.. problems.Select(problem => new CodeProblem("", $"{problem}"))], []), new RehearsalReport());
        await AwaitVersionAsync(current, cancellation).ConfigureAwait(false);
        return await Rehearsals.RehearseAsync(pipeline! with { Deployment = new Deployment(archive, 0) }, shards, cancellation).ConfigureAwait(false);
    }

    /// <summary>Stores the candidate as the next version, unless another version was stored in the meantime.</summary>
    /// <param name="reported">The module versions that all nodes have reported.</param>
    /// <returns>The outcome, and a description of the changed code.</returns>
    public async Task<(AppliedConfiguration Applied, string Summary)> CommitAsync(
        Candidate candidate, IReadOnlyList<VersionChange> reported, string by, string comment, CancellationToken cancellation)
    {
        var changed = reported.Where(version => version.IsChanged).DistinctBy(version => version.Module).ToList();
        var modules = changed.Count == 0 ? "no module version changed"
            : string.Join(", ", changed.Select(version => $"{version.Module} {version.From ?? "none"} -> {version.To}"));
        var source = candidate.Code.Archive is { } archive ? $"archive {archive[..ShortHashLength]}" : "the folders of the nodes";
        var summary = candidate.Restores is { } restores ? $"rollback to version {restores}, {source}: {modules}" : $"{source}: {modules}";
        var open = await Store.ReadTrialsAsync(cancellation).ConfigureAwait(false);
        var happened = new ClusterEvent(candidate.Restores is null ? "deployed" : "rolledBack", node.Options.NodeId, null, null, by, summary);
        var trials = TrialsOf(candidate, reported, open);
        var current = candidate.Current;
        // A manual rollback restores the whole pipeline, so it skips bad code only if no other version lies in between.
        var skipsCurrent = current.Deployment.Origin == current.Number && trials.Exists(trial => trial.PreviousVersion == current.Deployment.Previous);
        var previous = skipsCurrent ? current.Deployment.Previous : current.Number;
        var change = candidate.Restores is null
            ? new DeploymentChange(candidate.Code with { Previous = previous }, happened) { Trials = trials }
            // The code that an operator has rejected must not return.
            : new DeploymentChange(candidate.Code, happened) { EndedTrials = [.. open.Select(trial => trial.Module)] };
        var applied = await configurations.ApplyAsync(candidate.Text, current.Number, by, comment, cancellation, change).ConfigureAwait(false);
        return (applied, candidate.Code.Archive is null ? $"{modules}, with the files in {source}" : modules);
    }

    private static List<CodeTrial> TrialsOf(Candidate candidate, IReadOnlyList<VersionChange> reported, List<CodeTrial> open)
    {
        var before = candidate.Current.Deployment;
        var modules = reported.ToLookup(version => version.Module);
        var edits = PipelineEdits.Differences(candidate.Current.Text, candidate.Text);
        var changed = modules.Where(module => module.Any(version => version.IsChanged)
            || edits.Exists(path => path is ["modules", var name, "python" or "arrays"] && name == module.Key)).ToList();
        // A version does not cover libraries and undeclared files. If only such files have changed, any module may be affected.
        var affected = changed.Count > 0 ? changed : modules.Where(module =>
            before.ArchiveOf(module.Key) != candidate.Code.Archive && !open.Exists(trial => trial.Module == module.Key && !trial.HasWorked));
        return [.. affected.Select(module => TrialOf(module) with { Accepted = candidate.Accepted })];

        CodeTrial TrialOf(IGrouping<string, VersionChange> module) =>
            // A fix for code that has been called and has never worked must not fall back to that code.
            module.Any(version => version.IsDoubtful) && open.Find(trial => trial.Module == module.Key) is { HasWorked: false, PreviousVersion: > 0 } earlier
                ? earlier with { Version = candidate.Current.Number + 1 }
                : new CodeTrial(
                    module.Key, candidate.Current.Number + 1, module.Any(version => version.From is not null) ? candidate.Current.Number : 0,
                    before.ArchiveOf(module.Key));
    }

    // The new code is compared with the running code, which must be that of the current version.
    private async Task AwaitVersionAsync(long current, CancellationToken cancellation)
    {
        await watcher.ExpectAfterAsync(current, cancellation).ConfigureAwait(false);
        await node.Modules.LoadedAsync().WaitAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>Returns a version, or the current one for null, with the archives of its modules that have code.</summary>
    /// <exception cref="ConfigurationRefusedException">There is no such version.</exception>
    public async Task<(ConfigurationVersion Version, List<(string Module, string? Archive)> Modules)> ListCodeAsync(
        long? number, CancellationToken cancellation)
    {
        var version = await ReadAsync(number, cancellation).ConfigureAwait(false);
        var modules = versions.Check(version.Text, "the file").Pipeline?.Modules.Values.Where(module => (module.Code ?? module.Handler?.Code) is not null);
        return (version, [.. (modules ?? []).Select(module => (module.Name, version.Deployment.ArchiveOf(module.Name)))]);
    }

    private async Task<ConfigurationVersion> ReadAsync(long? number, CancellationToken cancellation) =>
        await Store.ReadConfigurationAsync(number, cancellation).ConfigureAwait(false)
        ?? throw new ConfigurationRefusedException($"Configuration version {number} was not found. \"analytics config show\" lists the versions.");
}
