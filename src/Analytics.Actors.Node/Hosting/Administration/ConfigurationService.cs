using Analytics.Actors.Core;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Hosting.Consuming;
using Analytics.Actors.Node.Hosting.Producing;
using Analytics.Actors.Node.Hosting.Reconfiguration;
using Analytics.Actors.Storage;

namespace Analytics.Actors.Node.Hosting.Administration;

/// <summary>The result of a dry run: what would change if a pipeline text became the next configuration version.</summary>
/// <param name="Current">The version that the text was compared with.</param>
/// <param name="Problems">The reasons why this node cannot run the text as a pipeline. If there are any, there is no plan.</param>
/// <param name="Warnings">Settings that are valid but may be unintended.</param>
internal sealed record PlannedConfiguration(long Current, ConfigurationPlan? Plan, IReadOnlyList<ConfigurationProblem> Problems, IReadOnlyList<string> Warnings)
{
    public bool IsRefused => Plan is null || Plan.Refused.Count > 0;

    /// <summary>Whether the text is equivalent to the current version.</summary>
    public bool IsUnchanged => Plan is { Changes.Count: 0, Refused.Count: 0, Rerouted.Count: 0 };
}

/// <summary>A node and the configuration version that it runs.</summary>
internal sealed record NodeVersion(string Node, long Version);

/// <summary>The result of applying a pipeline text.</summary>
/// <param name="Version">The new version number, or null if nothing was applied.</param>
/// <param name="Conflict">The number of a version that was applied concurrently, if any.</param>
internal sealed record AppliedConfiguration(PlannedConfiguration Planned, long? Version, long? Conflict, IReadOnlyList<SourceRules> Grants);

/// <summary>Plans and applies configuration versions for operators, and reports which version each node runs.</summary>
internal sealed class ConfigurationService(NodeContext node, NodeConnections connections, ConfigurationWatcher watcher, ConfigurationVersions versions)
{
    private readonly OutputTopics topics = node.OutputTopics;
    private readonly CheckpointStore store = node.Dependencies.Store;

    public async Task<PlannedConfiguration> PlanAsync(string text, CancellationToken cancellation)
    {
        var current = (await store.ReadConfigurationAsync(null, cancellation).ConfigureAwait(false))!;
        var (pipeline, problems) = versions.Check(text, "the file");
        if (pipeline is null || problems.Count > 0) return new PlannedConfiguration(current.Number, null, problems, []);
        // This throws if this release cannot parse the current version, because a comparison is then impossible.
        var from = versions.Parse(current);
        var warnings = node.Modules.WithoutCode(pipeline)
            .Select(module => $"Module {module} has no code on {node.Options.NodeId} and would produce no results.").ToList();
        warnings.AddRange(pipeline.Warnings.Select(warning => $"{warning.Path}: \"{warning.Value}\" {warning.Rule}"));
        warnings.AddRange(
            pipeline.SourceTopics.Where(topic => topic.OutputOf is not null)
                .Select(topic => $"Results are consumed again from output topic {topic.Name}: {pipeline.ConsumeReason(topic)}"));
        warnings.AddRange(LookupWarnings.Of(from, pipeline));
        var plan = ConfigurationPlan.Of(from, pipeline);
        if (plan.Refused.Count > 0) return new PlannedConfiguration(current.Number, plan, [], warnings);
        var (refused, notes) = await topics.PlanAsync(from, pipeline).ConfigureAwait(false);
        return new PlannedConfiguration(current.Number, plan with { Refused = refused }, [],
            [.. warnings, .. notes, .. await MissingSourcesAsync(from, pipeline).ConfigureAwait(false)]);
    }

    private async Task<IReadOnlyList<string>> MissingSourcesAsync(PipelineConfiguration from, PipelineConfiguration to)
    {
        var added = Read(to).Except(Read(from)).ToList();
        if (added.Count == 0) return [];
        try
        {
            var existing = await connections.Lookup.PartitionCountsAsync().ConfigureAwait(false);
            return [.. added.Where(topic => !existing.ContainsKey(topic))
                .Select(topic => $"Topic {topic} does not exist yet. Once it is created, it will be read from its first record.")];
        }
        catch (BrokerUnavailableException)
        {
            // The health report lists missing topics as soon as the brokers respond.
            return [];
        }

        static IEnumerable<string> Read(PipelineConfiguration pipeline) =>
            pipeline.SourceTopics.Where(topic => topic.OutputOf is null).Select(topic => topic.Name);
    }

    /// <summary>Applies the text as the next version, unless the plan rejects it or another version was applied concurrently.</summary>
    /// <param name="expected">The version that the caller has reviewed, or null to accept any current version.</param>
    /// <param name="deployment">Other code for the modules, or null to keep their code.</param>
    public async Task<AppliedConfiguration> ApplyAsync(
        string text, long? expected, string by, string comment, CancellationToken cancellation, DeploymentChange? deployment = null)
    {
        var planned = await PlanAsync(text, cancellation).ConfigureAwait(false);
        if (expected is { } seen && seen != planned.Current) return new AppliedConfiguration(planned, null, planned.Current, []);
        if (planned.IsRefused || (planned.IsUnchanged && deployment is null)) return new AppliedConfiguration(planned, null, null, []);
        var pipeline = versions.Check(text, "the file").Pipeline!;
        // Create the topics before the version that needs them takes effect. A topic that remains after a rejection is harmless.
        var from = versions.Parse((await store.ReadConfigurationAsync(planned.Current, cancellation).ConfigureAwait(false))!);
        var refused = await topics.CreateAsync(from, pipeline, cancellation).ConfigureAwait(false);
        if (refused.Count == 0) refused = await versions.PinReadersAsync(pipeline, cancellation).ConfigureAwait(false);
        if (refused.Count > 0) return new AppliedConfiguration(planned with { Plan = planned.Plan! with { Refused = refused } }, null, null, []);
        var nowMs = node.Dependencies.Time.GetUtcNow().ToUnixTimeMilliseconds();
        var change = new ConfigurationChange(planned.Current, text, by, nowMs, comment, planned.Plan!.Rerouted.Count > 0)
        {
            Pins = await ObserveStartsAsync(from, pipeline).ConfigureAwait(false),
        };
        var outcome = await (deployment is null ? store.ApplyConfigurationAsync(change, cancellation) : store.DeployAsync(change, deployment, cancellation))
            .ConfigureAwait(false);
        if (!outcome.Applied) return new AppliedConfiguration(planned, null, outcome.Current, []);
        node.Observer.ConfigurationApplied(outcome.Current, by, comment);
        // The version is applied. A later failure must not make it appear otherwise.
        if (deployment is null)
        {
            connections.Registrar.Report(new ClusterEvent(
                "configuration", node.Options.NodeId, null, null, by, $"version {outcome.Current} applied{(comment.Length > 0 ? $": {comment}" : "")}"));
        }

        watcher.Refresh();
        return new AppliedConfiguration(planned, outcome.Current, null,
            change.Reroutes ? await ReroutedAsync(outcome.Current, cancellation).ConfigureAwait(false) : []);
    }

    /// <summary>Applies the current pipeline again when no node of the previous release is left, so that the cluster uses the new formats.</summary>
    public async Task CompleteUpgradeAsync(CancellationToken cancellation)
    {
        if (!await store.IsUpgradeDueAsync(cancellation).ConfigureAwait(false)) return;
        if (await store.ReadConfigurationAsync(null, cancellation).ConfigureAwait(false) is not { PrecedesUpgrade: true } current) return;
        var comment = $"upgrade: all nodes run {ProductVersion.Text}";
        var nowMs = node.Dependencies.Time.GetUtcNow().ToUnixTimeMilliseconds();
        // Results that are on their way through Kafka would miss their readers, so only the operator may switch a re-keyed output to items.
        var (before, after) = (versions.Parse(current), versions.Parse(current with { PrecedesUpgrade = false }));
        var text = StoredPipelines.KeepInKafka(current.Text, [.. before.SourceTopics.Select(topic => topic.Name).Where(after.IsItemTopic)]);
        var change = new ConfigurationChange(current.Number, text, node.Options.NodeId, nowMs, comment, Reroutes: true);
        var outcome = await store.ApplyConfigurationAsync(change, cancellation).ConfigureAwait(false);
        if (outcome.Applied) node.Observer.ConfigurationApplied(outcome.Current, change.By, comment);
        watcher.Refresh();
    }

    // Nodes open an added topic some time after the command has returned, and must not skip the records that are produced in between.
    private async Task<IReadOnlyList<RoutingRule>> ObserveStartsAsync(PipelineConfiguration from, PipelineConfiguration to)
    {
        var added = to.SourceTopics.Select(topic => topic.Name).Except(from.SourceTopics.Select(topic => topic.Name)).ToList();
        var starts = new TopicStarts(store, connections.Lookup, node.Observer.Warn, node.Dependencies.Time);
        return [.. (await starts.ObserveAsync(added).ConfigureAwait(false)).Select(start => start.Value.ToRule(start.Key))];
    }

    // Returns the offsets from which the version applies, or nothing if the store is unavailable.
    private async Task<IReadOnlyList<SourceRules>> ReroutedAsync(long version, CancellationToken cancellation)
    {
        try
        {
            var read = (await store.UpdateSourcesAsync([], cancellation).ConfigureAwait(false)).Select(row => row.Source).ToList();
            return [.. (await store.ReadRulesAsync(read, cancellation).ConfigureAwait(false)).Where(rules => rules.Newest == version)];
        }
        catch (StoreUnavailableException)
        {
            return [];
        }
    }

    /// <summary>Returns the live nodes and the version that each runs. The value is current for this node, and as last registered for the others.</summary>
    public async Task<IReadOnlyList<NodeVersion>> NodesAsync(CancellationToken cancellation)
    {
        List<NodeVersion> nodes = [new(node.Options.NodeId, watcher.RunningVersion)];
        await connections.Registrar.RefreshAsync(cancellation).ConfigureAwait(false);
        var rows = connections.Registrar.Rows;
        nodes.AddRange(rows.Where(row => row.Entry.Node != node.Options.NodeId && !row.IsVanished && row.Entry.State is NodeState.Starting or NodeState.Running)
            .Select(row => new NodeVersion(row.Entry.Node, row.Entry.ConfigurationVersion)));
        return nodes;
    }

    /// <summary>Returns all versions without their texts, newest first.</summary>
    public ValueTask<IReadOnlyList<ConfigurationVersion>> ListAsync(CancellationToken cancellation) => store.ListConfigurationsAsync(cancellation);

    public async Task<(ConfigurationVersion? Version, IReadOnlyList<ConfigurationVersion> History)> ShowAsync(long? number, CancellationToken cancellation) =>
        (await store.ReadConfigurationAsync(number, cancellation).ConfigureAwait(false),
            await ListAsync(cancellation).ConfigureAwait(false));
}
