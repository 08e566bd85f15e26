using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Hosting.Calls;
using Analytics.Actors.Node.Hosting.Consuming;
using Analytics.Actors.Node.Hosting.Producing;

namespace Analytics.Actors.Node.Hosting.Reconfiguration;

/// <summary>Holds the shard settings that the node currently uses. Any thread may read them; only <see cref="SettingsUpdater"/> replaces them.</summary>
internal sealed class CurrentSettings(ShardSettings initial)
{
    private volatile ShardSettings current = initial;

    public ShardSettings Value { get => current; set => current = value; }
}

/// <summary>Updates the shard settings and the components that depend on them when the configuration or the output topics change.</summary>
/// <param name="topicsToRead">Lists the source topics of a pipeline.</param>
internal sealed class SettingsUpdater(
    NodeContext context, CurrentSettings settings, IOutputChannels outputs, SupervisedPool? pool, SourceOpener? opener,
    Func<PipelineConfiguration, IReadOnlyList<SourceTopic>> topicsToRead, TopicLimits limits)
{
    /// <summary>Switches to another configuration version. Its output topics are created and looked up before anything is written to them.</summary>
    public async Task<ShardSettings> ApplyAsync(long version, PipelineConfiguration pipeline, CancellationToken cancellation)
    {
        var found = await context.OutputTopics.PrepareAsync(pipeline, settings.Value.PartitionCounts, isRefresh: false, cancellation).ConfigureAwait(false);
        if (pool is not null) await context.Archives.FetchAsync(pipeline.Deployment, cancellation).ConfigureAwait(false);
        pool?.Use(() => context.Modules.Use(pipeline));
        context.UsePipeline(pipeline);
        settings.Value = Merge(found) with { Pipeline = pipeline, ConfigurationVersion = version };
        opener?.Use(settings.Value, topicsToRead(pipeline));
        return settings.Value;
    }

    /// <inheritdoc cref="NodeModules.MaintainAsync"/>
    public Task MaintainCodeAsync(CancellationToken cancellation) => context.Modules.MaintainAsync(pool, cancellation);

    /// <summary>Looks up the output topics again if one is missing or rejects outputs, because it may have been deleted or re-created.</summary>
    /// <returns>New settings of the same version, or null if the partitions have not changed.</returns>
    public async Task<ShardSettings?> RefreshTopicsAsync(CancellationToken cancellation)
    {
        await limits.RefreshIfDueAsync().WaitAsync(cancellation).ConfigureAwait(false);
        if ((context.MissingTopics.All.Count == 0 && outputs.Waiting.Count == 0) || !context.MissingTopics.IsCheckDue) return null;
        try
        {
            var current = settings.Value;
            var found = await context.OutputTopics.PrepareAsync(current.Pipeline, current.PartitionCounts, isRefresh: true, cancellation).ConfigureAwait(false);
            var refreshed = Merge(found);
            return refreshed.HasSamePartitions(current) ? null : settings.Value = refreshed;
        }
        catch (BrokerUnavailableException)
        {
            // The health check reports the outage, and the caller retries.
            return null;
        }
    }

    // The topics of earlier versions stay in the settings, because a pending outcome may still be written to them.
    private ShardSettings Merge(FoundTopics found)
    {
        if (context.MissingTopics.Update(found.Missing)) outputs.SetMissingTopics(found.Missing.Keys.ToHashSet());
        var counts = new Dictionary<string, int>(found.Counts, StringComparer.Ordinal);
        foreach (var (topic, count) in settings.Value.PartitionCounts) counts.TryAdd(topic, count);
        return settings.Value with { PartitionCounts = counts, TopicBytesMax = found.Bytes };
    }
}
