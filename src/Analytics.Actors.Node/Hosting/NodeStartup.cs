using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Pipeline.History;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Engine.Fetching;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Positions;
using Analytics.Actors.Engine.Replays;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Schemas;
using Analytics.Actors.Kafka.Transactions;
using Analytics.Actors.Modules.Pool;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.History;
using Analytics.Actors.Node.History.Feed;
using Analytics.Actors.Node.Hosting.Administration;
using Analytics.Actors.Node.Hosting.Calls;
using Analytics.Actors.Node.Hosting.Consuming;
using Analytics.Actors.Node.Hosting.Deployments;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Node.Hosting.Loop;
using Analytics.Actors.Node.Hosting.Producing;
using Analytics.Actors.Node.Hosting.Reconfiguration;
using Analytics.Actors.Storage;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Node.Hosting;

/// <summary>
/// The second startup phase: loads the configuration, prepares the topics, and creates and starts the components that process records.
/// Every component receives its dependencies in its constructor, so the compiler checks the order.
/// </summary>
internal sealed class NodeStartup(NodeContext context, NodeConnections connections, StartupSteps steps)
{
    private readonly NodeOptions options = context.Options;
    private readonly NodeDependencies dependencies = context.Dependencies;
    private readonly ConfigurationVersions versions = new(context.Dependencies.Store, context.Options);
    private readonly ShardRouter router = new(
        context.Options.Shards,
        // Resharding compares the positions of all shards at one moment, which requires one thread.
        context.Dependencies.AlignsShards ? 1 : context.Options.ExecutorsFor(Environment.ProcessorCount),
        context.Options.Limits.MailboxBytes);

    /// <summary>Returns the running node. If startup fails or is cancelled, this method releases the components that it has created.</summary>
    /// <param name="predecessor">The row of this node's previous process, if there is one.</param>
    public async Task<RunningNode> RunAsync(DateTimeOffset startedAt, NodeRow? predecessor, CancellationToken cancellation)
    {
        var (version, pipeline) = await versions.BeginAsync(dependencies.Pipeline, startedAt, cancellation).ConfigureAwait(false);
        context.UsePipeline(pipeline);
        // A cluster that has read its sources before has work to do, so a topic that has gone missing must not block its startup.
        var isRestart = (await dependencies.Store.UpdateSourcesAsync([], cancellation).ConfigureAwait(false)).Count > 0;
        // On the first start the probed topic does not exist yet, and a metadata request could auto-create it.
        if (isRestart) connections.Brokers.Start();
        await steps.AwaitAdmissionAsync(connections, isRestart).ConfigureAwait(false);
        var found = await steps.FindTopicsAsync(context.OutputTopics, pipeline, isRestart).ConfigureAwait(false);
        if (found.IsEmbedded && options.Kafka.ExactlyOnce)
        {
            throw new BadArgumentsException($"kafka.exactlyOnce needs a real Kafka, but {options.Kafka.BootstrapServers} is the embedded broker, "
                + "which does not enforce transactions. Set kafka.bootstrapServers to other brokers, or set kafka.exactlyOnce to false.");
        }

        context.MissingTopics.Update(found.Missing);
        var initial = CreateShardSettings(version.Number, pipeline, found);
        if (!version.HasExecutionPlans)
            initial = initial with { ConfigurationVersion = await steps.UpgradeAsync(initial, connections.Lookup, context.KafkaLog).ConfigureAwait(false) };
        var settings = new CurrentSettings(initial);
        var outputs = CreateOutputs(settings);
        SupervisedPool? pool = null;
        try
        {
            // The Kafka client looks up an unknown topic only once per second, which would delay the first results.
            await Task.Run(outputs.Prepare, CancellationToken.None).ConfigureAwait(false);
            if (options.Roles.Shard)
            {
                await context.Archives.FetchAsync(pipeline.Deployment, cancellation).ConfigureAwait(false);
                pool = CreatePool(pipeline);
                RequireCodeForResharding(pipeline);
            }

            await steps.AwaitOtherStoresAsync(connections, [.. TopicsToRead(pipeline).Select(topic => topic.Name)], predecessor).ConfigureAwait(false);
            if (!isRestart)
            {
                await connections.Claims.RequireNoEarlierStoreAsync(pipeline.SourceTopics.Select(topic => topic.Name)).ConfigureAwait(false);
                connections.Brokers.Start();
            }

            // This node can become ready before any node consumes.
            if (!isRestart && !options.Roles.Shard)
            {
                await new TopicStarts(dependencies.Store, connections.Lookup, context.Observer.Warn, dependencies.Time)
                    .PinAsync([.. pipeline.SourceTopics.Select(topic => topic.Name)], cancellation).ConfigureAwait(false);
            }

            var kafka = found.IsEmbedded ? context.Kafka.WithShortFetchWait() : context.Kafka;
            var sources = options.Roles.Shard ? CreateSources(settings, kafka) : null;
            var node = Assemble(settings, kafka, outputs, pool, sources);
            var rollback = node.Admin.Deployments.Rollback;
            await rollback.ReviewCrashAsync(predecessor, startedAt, node.ConfigurationWatcher.CatchUpAsync, cancellation).ConfigureAwait(false);
            var edits = dependencies.AlignsShards ? null : new PipelineFileEdits(context, node);
            if (edits is not null) await edits.ApplyAsync(cancellation).ConfigureAwait(false);
            cancellation.ThrowIfCancellationRequested();
            return Start(node, rollback, edits);
        }
        catch
        {
            outputs.Dispose();
            router.Close();
            pool?.Dispose();
            throw;
        }
    }

    private RunningNode Assemble(CurrentSettings settings, KafkaClientOptions kafka, IOutputChannels outputs, SupervisedPool? pool, SourceReaders? sources)
    {
        var limits = new TopicLimits(context, settings, router, dependencies.Time);
        var updater = new SettingsUpdater(context, settings, outputs, pool, sources?.Opener, TopicsToRead, limits);
        var watcher = new ConfigurationWatcher(settings.Value, versions, dependencies.Store, router, updater, context.Observer);
        var configurations = new ConfigurationService(context, connections, watcher, versions);
        var isolation = new IsolationHub(router.ExecutorCount, (executor, message) => router.MailboxOf(executor).Post(message));
        var targets = new EffectTargets(dependencies.Store, outputs, sources?.Hub, pool, isolation, connections.Membership, watcher);
        var executors = new ShardExecutors(
            CreateNodeSettings(settings.Value), router, targets, context.Observer, options.NodeId, dependencies.RebalanceDelay, dependencies.Time);
        context.Observer.Metrics.Executors.Loads = executors.ReadLoads;
        var failedCalls = new FailedCallReport(
            dependencies.Store, () => router.Runs(ReplayUploads.Owner) ? context.Pipeline : null, context.Observer.CallsLost, TimeProvider.System);
        return new RunningNode(settings, context.Observer, dependencies.Time)
        {
            Shards = router,
            Kafka = kafka,
            Executors = executors,
            Watchdog = new LoopWatchdog(
                [.. executors.Loops.Select(loop => (Func<LoopSample?>)loop.Observe)], context.Observer.Warn, dependencies.WatchdogTime),
            Outputs = outputs,
            Calls = pool,
            Sources = sources,
            Progress = sources is null ? ReadProgress.None : new ReadProgress(router, sources.Hub.Consumers, sources.Opener, () => settings.Value),
            ConfigurationWatcher = watcher,
            Admin = new AdminServices(
                configurations, new DeploymentService(context, configurations, watcher, versions, pool),
                new PositionSetter(settings, dependencies.Store, connections.Lookup, sources?.Opener, dependencies.Time),
                new DeadLetterService(
                    options.NodeId, connections.Store.ShardsEver, settings, limits, router, dependencies.Store, dependencies.Time, context.Logger),
                new StationService(options, router, dependencies.Store, dependencies.Time),
                new FailedCallService(options, router, pool, dependencies.Store, failedCalls.Invalidate, dependencies.Time), failedCalls),
            History = CreateHistory(),
            Failure = sources is null ? executors.Completion : Task.WhenAny(executors.Completion, sources.Hub.Completion).Unwrap(),
        };
    }

    private RunningNode Start(RunningNode node, AutomaticRollback rollback, PipelineFileEdits? edits)
    {
        node.Executors.Start();
        node.Watchdog.Start();
        node.Sources?.Opener.Start(node.Sources.Hub);
        node.ConfigurationWatcher.Start(async (version, cancellation) =>
        {
            await rollback.ReviewAsync(version, cancellation).ConfigureAwait(false);
            if (edits is not null) await edits.NoteVersionAsync(version, cancellation).ConfigureAwait(false);
            var mayUpgrade = context.Pipeline.PrecedesUpgrade && !dependencies.AlignsShards;
            if (mayUpgrade) await node.Admin.Configurations.CompleteUpgradeAsync(cancellation).ConfigureAwait(false);
        });
        if (!dependencies.AlignsShards) connections.Membership.Extend(node.History);
        return node;
    }

    private SupervisedPool CreatePool(PipelineConfiguration pipeline)
    {
        var log = new SuspensionLog(context.Logger, context.Observer);
        var pool = new SupervisedPool(
            options.NodeId,
            report => new ModulePool(context.Modules.Use(pipeline), options.Pools, report, context.Observer.CallFinished,
                areShardsIdle: router.ExecutorCount > 1 ? () => router.IsIdle : null)
            {
                Effects = new EffectCheck(() => context.Pipeline, options.MaxRecordBytes),
                CodeEntered = () => CrashPoint.Reached(CrashPoint.ModuleRunning),
            },
            message => router.Post(message), log.Add, TimeProvider.System)
        {
            RunsAllShards = () => router.ShardCounts().Sum() == options.Shards,
        };
        context.Observer.Metrics.Modules.Read = () => context.Modules.Read(pool.Outages);
        return pool;
    }

    private NodeHistory CreateHistory()
    {
        var status = new FeedStatus(context.Observer.Metrics.History, context.Logger, dependencies.Time);
        context.Observer.Metrics.History.Lag = status.Lag;
        return new NodeHistory(
            new HistoryContext(options, () => context.Pipeline, context.Kafka, context.KafkaLog, status, context.Logger, dependencies.Time)
        {
            MinTimeout = dependencies.MinQueryTimeout,
        });
    }

    private void RequireCodeForResharding(PipelineConfiguration pipeline)
    {
        var callable = pipeline.Modules.Values.Concat(pipeline.Handlers);
        if (dependencies.AlignsShards && callable.FirstOrDefault(module => module.Enabled && !context.Modules.IsInstalled(module.Name)) is { } absent)
            throw new ReshardRefusedException(
                $"Module {absent.Name} may have pending calls, but its code is not installed here. Run this command on a machine that runs a node.");
    }

    private ShardSettings CreateShardSettings(long version, PipelineConfiguration pipeline, FoundTopics found) => new()
    {
        Pipeline = pipeline,
        ConfigurationVersion = version,
        Group = options.Group,
        ShardCount = options.Shards,
        StoreId = connections.Store.StoreId,
        EarlierStores = connections.Store.Earlier,
        Numbering = StoreNumbering.FromRules(connections.Store.NumberingRules),
        Skipped = new SkippedRecords(connections.Store.SkipRules.Select(SkippedRecord.FromRule)),
        PartitionCounts = found.Counts,
        TopicBytesMax = found.Bytes,
        CompressesOutputs = context.Kafka.IsCompressing,
        RecordBytesMax = versions.InputBytesMax,
        OutputBytesMax = options.MaxRecordBytes,
        TransformMemory = TransformMemory.OfProcess,
        TimestampAheadMaxMs = options.MaxTimestampAheadSeconds * 1_000,
        CallsInFlight = options.Limits.CallsInFlight,
        BusyCallsOf = options.BusyCallsOf,
        CallBytes = options.Limits.CallBytes,
        DeadLetterTtlMs = (long)TimeSpan.FromDays(options.DeadLetters.KeptDays).TotalMilliseconds,
        FailedCallBytesMax = options.DeadLetters.BytesPerModule,
        DeadLettersMax = options.DeadLetters.KeptPerShard,
        Entities = options.Limits.Entities,
        PassivateAfterMs = options.Limits.PassivateAfterSeconds * 1_000,
        MailboxMessages = options.Limits.MailboxMessages,
        MailboxBytes = options.Limits.MailboxBytes,
        ReportsLogEnds = true,
        IsExactlyOnce = options.Kafka.ExactlyOnce,
    };

    private NodeSettings CreateNodeSettings(ShardSettings shards) => new()
    {
        Shards = shards,
        CheckpointIdleMs = options.Checkpoint.IdleMs,
        CheckpointDeferMs = options.Checkpoint.DeferMs,
        CheckpointWaitingMs = options.Checkpoint.WaitingMs,
        UrgentIntervalMinMs = (long)Math.Ceiling(options.Checkpoint.WaitingMs / 5.0),
        ReleaseLimitMs = (long)(options.StopDeadline.TotalMilliseconds / 2),
        ReloadLimitMs = (long)dependencies.ReloadLimit.TotalMilliseconds,
        Seed = Random.Shared.Next(),
        Executors = router.ExecutorCount,
    };

    private IOutputChannels CreateOutputs(CurrentSettings settings)
    {
        var producers = new OutputProducers(context.Kafka, () => [.. settings.Value.PartitionCounts.Keys.Where(IsWritable)], context.KafkaLog);
        if (settings.Value.TopicBytesMax.Count > 0) producers.LimitBatchSize(settings.Value.TopicBytesMax.Values.Min());
        // A node without shards sends nothing, so it needs no transactional id.
        IOutputChannels outputs = options.Kafka.ExactlyOnce && options.Roles.Shard
            ? new TransactionalChannels(CreateTransactionSteps(producers), context.Observer, router.Post, dependencies.Time)
            : new OutputChannels(producers, context.Observer, router.Post, dependencies.Time);
        outputs.SetMissingTopics(context.MissingTopics.All.Keys.ToHashSet());
        return outputs;

        bool IsWritable(string topic) => context.OutputTopics.IsWritten(topic, settings.Value.Pipeline) && !context.MissingTopics.All.ContainsKey(topic);
    }

    private TransactionSteps CreateTransactionSteps(OutputProducers producers) => new(
        options.Group, producers, new TailReader(context.Kafka, $"{options.Group}.sources", context.KafkaLog),
        new OutputRecords(context.Observer, dependencies.Time), dependencies.Time);

    private SourceReaders CreateSources(CurrentSettings settings, KafkaClientOptions kafka)
    {
        var group = $"{options.Group}.sources";
        var traces = new RecordTraces(group, options.Telemetry.TraceRatio, router.Runs);
        var schemas = SchemaDecoder.For(kafka, dependencies.Store as ISchemaVerdictStore, context.Observer.Warn, dependencies.Time);
        var opener = new SourceOpener(settings.Value, TopicsToRead(settings.Value.Pipeline), dependencies.Store, connections.Lookup, versions, router,
            context.Observer, connections.Guard, connections.Claims, TimeSpan.FromSeconds(options.CommitIntervalSeconds),
            dependencies.Time, dependencies.AlignsShards);
        return new SourceReaders(opener, new SourceHub(router, CreateConsumers, opener.Ends, dependencies.Time));

        bool IsReportedHere(TopicPartition partition) => router.Runs(settings.Value.ReporterOf(partition));

        SourceConsumers CreateConsumers(Action<RunFetched> take) => new(
            kafka, group, opener.SettingsOf, fetched =>
            {
                traces.Trace(fetched.Run);
                take(fetched);
            },
            opener.Reopen, IsReportedHere, context.Observer, connections.Lookup.Denials, context.KafkaLog, schemas,
            SourceConsumers.ChannelsFor(router.ExecutorCount));
    }

    private IReadOnlyList<SourceTopic> TopicsToRead(PipelineConfiguration pipeline) =>
        // Resharding aligns only the topics that all shards read. Keyed topics stay unread until it has finished.
        [.. pipeline.SourceTopics.Where(topic => !(dependencies.AlignsShards && topic.Keyed)).Select(
            topic => new SourceTopic(topic.Name, topic.Start, topic.OutOfRange, WarmHistory.Of(pipeline, topic))),
        new SourceTopic(ShardSettings.ReplayTopicOf(options.Group), new StartPosition(StartKind.Earliest), new StartPosition(options.InternalOutOfRange))];
}
