using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Kafka;

namespace Analytics.Actors.Node.Hosting.Producing;

/// <summary>The broker metadata of the topics that a pipeline reads and writes.</summary>
/// <param name="Counts">The partition count of each existing topic.</param>
/// <param name="Bytes">The maximum message size of each output topic, where the brokers report it.</param>
/// <param name="Missing">The output topics that do not exist and cannot be created, each with the reason and the remedy. Outputs to them
/// wait.</param>
internal sealed record FoundTopics(
    IReadOnlyDictionary<string, int> Counts, IReadOnlyDictionary<string, int> Bytes, IReadOnlyDictionary<string, string> Missing)
{
    /// <summary>The brokers are the embedded broker.</summary>
    public bool IsEmbedded { get; init; }
}

/// <summary>
/// Looks up the topics that shards write to and creates the missing ones. If a topic cannot be created, its outputs wait and all other work
/// continues.
/// </summary>
internal sealed class OutputTopics(string group, KafkaClientOptions kafka, ClientLog log, Action<string> warn)
{
    /// <summary>The partition count of a topic that a node creates. The embedded broker creates topics on request only with this count.</summary>
    public const int Partitions = MockCluster.DefaultPartitions;

    private volatile IReadOnlyList<string> compactionWarnings = [];

    /// <summary>One warning for each compacted topic that receives the uploads of batches, as of the last lookup.</summary>
    public IReadOnlyList<string> CompactionWarnings => compactionWarnings;

    /// <summary>Returns whether shards that run this pipeline write to the topic.</summary>
    public bool IsWritten(string topic, PipelineConfiguration pipeline) => Written(pipeline).Contains(topic);

    /// <summary>Returns the output topics that have fewer replicas than a source topic.</summary>
    /// <param name="replicas">The replication factor of every topic.</param>
    public IReadOnlyList<string> WithFewReplicas(PipelineConfiguration pipeline, IReadOnlyDictionary<string, int> replicas)
    {
        var read = pipeline.SourceTopics.Select(topic => replicas.GetValueOrDefault(topic.Name)).DefaultIfEmpty().Max();
        return [.. Written(pipeline).Where(topic => replicas.GetValueOrDefault(topic, read) < read).Order(StringComparer.Ordinal)];
    }

    /// <summary>Creates the missing output topics of the pipeline, and looks up its source topics.</summary>
    /// <param name="known">The previous partition counts, where they are known.</param>
    /// <param name="isRefresh">If true, known topics are not created, because an operator who has deleted a topic may be about to re-create it.</param>
    /// <exception cref="BrokerUnavailableException">The brokers do not respond.</exception>
    public async Task<FoundTopics> PrepareAsync(
        PipelineConfiguration pipeline, IReadOnlyDictionary<string, int> known, bool isRefresh, CancellationToken cancellation)
    {
        // The admin is rarely needed. If it were kept, its two idle clients would keep waking their threads.
        using var admin = new TopicAdmin(kafka, log);
        var counts = new Dictionary<string, int>(StringComparer.Ordinal);
        var missing = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var topic in Written(pipeline))
        {
            if (await admin.GetPartitionCountAsync(topic).ConfigureAwait(false) is { } existing)
            {
                counts[topic] = existing;
                continue;
            }

            if (isRefresh && known.GetValueOrDefault(topic) is > 0 and var before)
            {
                missing[topic] =
                    $"Topic {topic} was deleted, or this user is not authorized to describe it. "
                    + $"Create it with {before} partitions, or grant the Describe ACL on it.";
                continue;
            }

            try
            {
                counts[topic] =
                    (await admin.EnsureInternalTopicAsync(topic, known.GetValueOrDefault(topic, Partitions), cancellation).ConfigureAwait(false)).Partitions;
            }
            catch (Exception failure) when (failure is TopicException or BrokerUnavailableException)
            {
                // The brokers are reachable, because they have just reported that the topic does not exist.
                missing[topic] = failure.Message;
            }
        }

        foreach (var topic in pipeline.SourceTopics)
        {
            if (!counts.ContainsKey(topic.Name) && await admin.GetPartitionCountAsync(topic.Name).ConfigureAwait(false) is { } count)
                counts[topic.Name] = count;
        }

        var limits = await ReadSizeLimitsAsync(admin, pipeline, [.. counts.Keys.Where(topic => IsWritten(topic, pipeline))]).ConfigureAwait(false);
        return new FoundTopics(counts, limits, missing) { IsEmbedded = await admin.IsEmbeddedAsync().ConfigureAwait(false) };
    }

    /// <summary>Returns the size limits that the brokers report, and updates <see cref="CompactionWarnings"/>.</summary>
    public async Task<IReadOnlyDictionary<string, int>> ReadSizeLimitsAsync(PipelineConfiguration pipeline, IReadOnlyCollection<string> topics)
    {
        using var admin = new TopicAdmin(kafka, log);
        return await ReadSizeLimitsAsync(admin, pipeline, topics).ConfigureAwait(false);
    }

    /// <summary>Checks the output topics that a new pipeline adds, without changing anything.</summary>
    /// <returns>The topics that cannot be created, each with the remedy, and notes about the topics that will be created.</returns>
    public Task<(IReadOnlyList<PlannedChange> Refused, IReadOnlyList<string> Notes)> PlanAsync(PipelineConfiguration from, PipelineConfiguration to) =>
        AskAsync(from, to, async (admin, topic) => await admin.WhyNotCreatedAsync(topic, Partitions).ConfigureAwait(false));

    /// <summary>Creates the new output topics before a version that needs them is applied.</summary>
    /// <returns>The topics that could not be created, each with the remedy.</returns>
    public async Task<IReadOnlyList<PlannedChange>> CreateAsync(PipelineConfiguration from, PipelineConfiguration to, CancellationToken cancellation) =>
        (await AskAsync(from, to, async (admin, topic) =>
        {
            await admin.EnsureInternalTopicAsync(topic, Partitions, cancellation).ConfigureAwait(false);
            return null;
        }).ConfigureAwait(false)).Refused;

    private static string CompactionWarningOf(ModuleConfiguration module) =>
        $"Topic {module.OutputTopic} is compacted. All revisions of a batch have the same key, so Kafka keeps only the last one, and consumers lose results "
        + $"of module {module.Name}. Set the topic's cleanup.policy to delete.";

    private async Task<IReadOnlyDictionary<string, int>> ReadSizeLimitsAsync(
        TopicAdmin admin, PipelineConfiguration pipeline, IReadOnlyCollection<string> topics)
    {
        var configurations = await admin.GetConfigurationsAsync(topics).ConfigureAwait(false);
        // Single results have their station as the key, so compaction keeps the latest result of each station.
        var batched = pipeline.Modules.Values.Where(module => module is { Enabled: true, Batch.Kind: not BatchKind.None });
        List<string> warnings = [.. batched.Where(IsCompacted).Select(CompactionWarningOf)];
        foreach (var warning in warnings.Except(compactionWarnings)) warn(warning);
        compactionWarnings = warnings;
        return configurations.SizeLimits;

        // A failed request does not end a warning.
        bool IsCompacted(ModuleConfiguration module) =>
            configurations.IsCompacted(module.OutputTopic) ?? compactionWarnings.Contains(CompactionWarningOf(module));
    }

    // Skips the topics that the current version also writes to, because such a missing topic must not block other changes.
    private async Task<(IReadOnlyList<PlannedChange> Refused, IReadOnlyList<string> Notes)> AskAsync(
        PipelineConfiguration from, PipelineConfiguration to, Func<TopicAdmin, string, Task<string?>> whyNotAsync)
    {
        List<PlannedChange> refused = [];
        List<string> notes = [];
        var added = Written(to).Except(Written(from)).ToList();
        if (added.Count == 0) return (refused, notes);
        using var admin = new TopicAdmin(kafka, log);
        foreach (var topic in added)
        {
            try
            {
                if (await admin.GetPartitionCountAsync(topic).ConfigureAwait(false) is not null) continue;
                if (await whyNotAsync(admin, topic).ConfigureAwait(false) is { } why) refused.Add(Refusal(topic, why));
                else notes.Add($"Topic {topic} does not exist yet and will be created with {Partitions} partitions.");
            }
            catch (TopicException failure)
            {
                refused.Add(Refusal(topic, failure.Message));
            }
            catch (BrokerUnavailableException unavailable)
            {
                // No shard works without brokers either. If the topic cannot be created later, only its own outputs wait.
                notes.Add($"Cannot check whether topic {topic} exists: {unavailable.Message}");
            }
        }

        return (refused, notes);

        PlannedChange Refusal(string topic, string why) =>
            new($"module {to.Modules.Values.First(module => module.Enabled && module.OutputTopic == topic).Name}", $"output topic {topic}", why);
    }

    private IEnumerable<string> Written(PipelineConfiguration pipeline) =>
        pipeline.Modules.Values.Where(module => module.Enabled).Select(module => module.OutputTopic).Append($"{group}.dead-letters").Append($"{group}.replays")
        .Distinct(StringComparer.Ordinal);
}
