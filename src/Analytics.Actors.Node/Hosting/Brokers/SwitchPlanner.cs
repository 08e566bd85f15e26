using System.Text;
using Analytics.Actors.Charging;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Pipeline.History;
using Analytics.Actors.Engine.Brokers;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Positions;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Identity;
using Analytics.Actors.Node.Hosting.Consuming;
using Analytics.Actors.Node.Hosting.Producing;
using Analytics.Actors.Storage.Brokers;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Node.Hosting.Brokers;

/// <summary>Finds the positions of a stopped store on the configured brokers. It only reads from them, and needs no old broker and no file.</summary>
/// <param name="report">Receives the progress of the search.</param>
internal sealed class SwitchPlanner(StoredSources stored, KafkaClientOptions kafka, SwitchOptions options, Action<string> report, TimeProvider time)
    : IDisposable
{
    private static readonly TimeSpan LookupTimeout = TimeSpan.FromSeconds(15);

    private readonly string group = ShardSettings.PositionsGroupOf(stored.Group);
    private readonly PositionLookup lookup = new(kafka, ShardSettings.PositionsGroupOf(stored.Group), timeout: LookupTimeout);

    // The topics that the current pipeline reads. The store also has the positions of the replay topic and of topics that were removed.
    private readonly Dictionary<string, ConsumedTopic> consumed = ConsumedTopics(stored.Configuration);

    private readonly Dictionary<string, TopicStart> starts =
        stored.Starts.ToDictionary(TopicStart.TopicOf, rule => TopicStart.FromRule(rule.Rule), StringComparer.Ordinal);

    /// <exception cref="SwitchRefusedException">The topics do not fit the store, or a position cannot be placed.</exception>
    /// <exception cref="BrokerUnavailableException">The brokers do not respond.</exception>
    public async Task<SwitchPlan> PlanAsync(CancellationToken cancellation)
    {
        var counts = await lookup.PartitionCountsAsync().WaitAsync(cancellation).ConfigureAwait(false);
        var clusterId = ExpectedCluster.IdOf(await lookup.ClusterIdAsync().ConfigureAwait(false) ?? "");
        var evidence = new BrokerEvidence(
            lookup, [.. stored.Sources.Select(source => source.Row)],
            [.. stored.Sources.SelectMany(source => source.Readers).Select(reader => reader.Position)], counts);
        var existing = stored.Sources.Select(source => source.Partition).Where(evidence.Exists).ToList();
        var topicIds = existing.Count == 0 ? new Dictionary<string, string>()
            : await lookup.TopicIdsAsync([.. existing.Select(partition => partition.Topic).Distinct()]).ConfigureAwait(false);
        var logs = await lookup.ReadAsync(stored.Sources.Where(source => evidence.Exists(source.Partition))
            .ToDictionary(source => source.Partition, source => source.Numbering.BrokerOffsetOf(source.Anchors[^1].Next - 1))).ConfigureAwait(false);
        BrokerEvidence.RequireAll(existing, logs);
        if (BelongsTo(clusterId, topicIds)) return PlanToStay(clusterId, topicIds, logs);

        var problems = OutputProblems(counts).ToList();
        if (!options.IsFromStart) problems.AddRange(await SourceProblemsAsync(evidence, counts, cancellation).ConfigureAwait(false));
        if (problems.Count > 0) throw new SwitchRefusedException(problems);
        return options.IsFromStart ? PlanFromStart(clusterId, logs) : await PlanToResumeAsync(clusterId, topicIds, logs, cancellation).ConfigureAwait(false);
    }

    public void Dispose() => lookup.Dispose();

    private static Dictionary<string, ConsumedTopic> ConsumedTopics(ConfigurationVersion? version)
    {
        if (version is null) return [];
        var reading = ChargingPipeline.Read(Encoding.UTF8.GetBytes(version.Text), $"configuration version {version.Number}");
        var pipeline = reading.Configuration
            ?? throw new SwitchRefusedException([$"Cannot read configuration version {version.Number}: {string.Join("; ", reading.Problems)}"]);
        return pipeline.SourceTopics.ToDictionary(
            topic => topic.Name, topic => new ConsumedTopic(topic.Start, topic.Keyed, WarmHistory.Of(pipeline, topic).LengthMs), StringComparer.Ordinal);
    }

    // A store that has adopted brokers by itself and has not read from them yet can still be switched to them.
    private bool BelongsTo(string clusterId, IReadOnlyDictionary<string, string> topicIds)
    {
        var rows = stored.Sources.Select(source => source.Row).ToList();
        var identified = rows.FindAll(row => row.HasTopicId);
        // Topic ids are random, but an operator can give two clusters the same id.
        if (identified.Count > 0) return identified.Exists(row => row.TopicId == topicIds.GetValueOrDefault(row.Partition.Topic));
        var hasSameId = clusterId == stored.ClusterId && clusterId != ExpectedCluster.Embedded;
        var isLeftBehind = rows.Count > 0 && rows.TrueForAll(row => row.TopicId == PartitionRow.LeftBehind);
        return hasSameId && !isLeftBehind;
    }

    private SwitchPlan PlanToStay(string clusterId, IReadOnlyDictionary<string, string> topicIds, IReadOnlyDictionary<TopicPartition, PartitionLogInfo> logs)
    {
        List<Resumption> partitions = [];
        List<string> warnings = [];
        foreach (var source in stored.Sources.Where(IsRead))
        {
            var found = logs.GetValueOrDefault(source.Partition);
            var log = found?.Log ?? default;
            var first = source.Numbering.BrokerPosition(source.Anchors[0].Next);
            var hasOtherId = source.Row.TopicId.Length > 0 && source.Row.TopicId != topicIds.GetValueOrDefault(source.Partition.Topic);
            var hasOtherRecord = found?.Found is { } record && source.Anchors[^1].Last is { } last && record != last;
            var isReplaced = hasOtherId || hasOtherRecord || source.Numbering.BrokerPosition(source.Anchors[^1].Next) > log.High;
            if (isReplaced) warnings.Add($"{source.Partition} was deleted, re-created or truncated. The nodes will report a gap.");
            partitions.Add(isReplaced
                ? new Resumption(source.Partition, IsExact: false, log.High - log.Low, Deleted: null)
                : new Resumption(source.Partition, IsExact: true, log.High - Math.Max(first, log.Low), Math.Max(0, log.Low - first)));
        }

        return new SwitchPlan(stored, clusterId, partitions, Change: null) { Warnings = warnings };
    }

    // Without a change of the shift, the offsets and the batch ids start again, as in a re-created topic.
    private SwitchPlan PlanFromStart(string clusterId, IReadOnlyDictionary<TopicPartition, PartitionLogInfo> logs)
    {
        var partitions = stored.Sources.Where(IsRead).Select(source => (source.Partition, Log: LogOf(source, logs)))
            .Select(one => new Resumption(one.Partition, IsExact: false, one.Log.High - one.Log.Low, Deleted: null));
        var change = new BrokerSwitch(stored.Revision, clusterId, StoreNumbering.Unchanged with { Shift = stored.Shift }, options.By);
        return new SwitchPlan(stored, clusterId, [.. partitions], change)
        {
            Warnings = ["All records of these brokers will be applied. Those that the store has already applied count twice, and batch ids repeat."],
        };
    }

    private async Task<SwitchPlan> PlanToResumeAsync(
        string clusterId, IReadOnlyDictionary<string, string> topicIds, IReadOnlyDictionary<TopicPartition, PartitionLogInfo> logs,
        CancellationToken cancellation)
    {
        var shift = PartitionPlacement.NextShift(stored.Shift, stored.Sources);
        var sources = stored.Sources.Where(source => IsRead(source) || logs.ContainsKey(source.Partition))
            .Select(source => source.StartedAt(StartOf(source) is { } startMs ? Math.Max(0, startMs - WarmMsOf(source)) : null));
        var placements = await PlaceAsync([.. sources], logs, shift, cancellation).ConfigureAwait(false);
        List<PartitionRow> rows = [];
        foreach (var placement in placements)
        {
            var liveFrom = await FindEndOfWarmHistoryAsync(placement.Source).ConfigureAwait(false);
            rows.Add(placement.RowWith(topicIds.GetValueOrDefault(placement.Source.Partition.Topic, ""), liveFrom));
        }

        var numbering = new StoreNumbering(shift, placements.ToDictionary(placement => placement.Source.Row.Source, placement => placement.Numbering));
        var change = new BrokerSwitch(stored.Revision, clusterId, numbering, options.By)
        {
            Rows = rows,
            Unskipped = [.. stored.Skipped.Where(skip => placements.Exists(one => one.Source.Row.Source == skip.Source && one.Displaces(skip.Offset)))],
            Positions = [.. placements.SelectMany(placement => placement.TimedPositions)],
            // The end offsets at which "latest" began are those of the old brokers, so only its time still applies.
            Rules = [.. starts.Where(start => start.Value.Ends?.Count > 0).Select(start => (start.Value with
            {
                TopicId = "", Ends = [.. start.Value.Ends!.Select(_ => (long?)null)],
            }).ToRule(start.Key))],
        };
        var read = placements.FindAll(placement => IsRead(placement.Source));
        var partitions = read.ConvertAll(placement => new Resumption(
            placement.Source.Partition, placement.IsExact, placement.Backlog, Deleted: placement.StartsLate ? null : 0));
        return new SwitchPlan(stored, clusterId, partitions, change)
        {
            RepeatCount = read.Sum(placement => placement.RepeatCount),
            DuplicateCount = read.Sum(placement => placement.DuplicateCount),
            UnreadCount = read.Sum(placement => placement.UnreadCount),
            Warnings = [.. read.SelectMany(SwitchMessages.WarningsOf), .. change.Unskipped.Select(SwitchMessages.Unskipped)],
        };
    }

    // The distance to that end is useless, because the mirror has other gaps. The offset of a group has no known time.
    private async Task<long?> FindEndOfWarmHistoryAsync(StoredSource source)
    {
        var startsAtGroup = consumed.GetValueOrDefault(source.Partition.Topic)?.Start.Kind == StartKind.Group;
        if (!source.IsWarming || startsAtGroup || StartOf(source) is not (> 0 and var startMs)) return null;
        return (await lookup.FindTimeAsync(source.Partition, startMs).ConfigureAwait(false)).Offset;
    }

    // A removed topic whose position cannot be placed does not stop the switch. If it is added again, it is read from its first record.
    private async Task<List<PartitionPlacement>> PlaceAsync(
        List<StoredSource> sources, IReadOnlyDictionary<TopicPartition, PartitionLogInfo> logs, long shift, CancellationToken cancellation)
    {
        var reader = new MirrorReader(kafka, group, lookup, options.SearchLimit, report, time);
        List<PartitionPlacement> placements = [];
        List<(StoredSource Source, string Problem)> unplaced = [];
        await SearchAsync(sources).ConfigureAwait(false);
        if (options.ResumeAtMs is { } timeMs)
        {
            var resumed = unplaced.ConvertAll(one => one.Source.ResumedAt(timeMs));
            unplaced.Clear();
            await SearchAsync(resumed).ConfigureAwait(false);
        }

        if (unplaced.Count > 0) throw new SwitchRefusedException(unplaced.Select(one => one.Problem));
        return [.. placements.OrderBy(placement => placement.Source.Partition)];

        Task SearchAsync(List<StoredSource> wanted) => reader.SearchAsync(wanted.ConvertAll(source => (source, LogOf(source, logs))), Place, cancellation);

        void Place(MirrorSearch search)
        {
            try
            {
                placements.Add(PartitionPlacement.Of(search, shift));
            }
            catch (PlacementException failed)
            {
                if (IsRead(search.Source)) unplaced.Add((search.Source, SwitchMessages.Explain(search, failed.Failure)));
            }
        }
    }

    private async Task<List<string>> SourceProblemsAsync(BrokerEvidence evidence, IReadOnlyDictionary<string, int> counts, CancellationToken cancellation)
    {
        List<string> problems = [];
        foreach (var topic in stored.Sources.Where(source => consumed.ContainsKey(source.Partition.Topic)).GroupBy(source => source.Partition.Topic))
        {
            var storedCount = topic.Max(source => Math.Max(source.Row.PartitionCount, source.Partition.Partition + 1));
            if (!counts.TryGetValue(topic.Key, out var count))
            {
                problems.Add(SwitchMessages.MissingTopic(topic.Key, counts.Keys));
                continue;
            }

            // A topic can have grown since a backup, but its new partitions then have only newer records.
            List<TopicPartition> added = [.. evidence.PartitionsOf(topic.Key).Skip(storedCount)];
            var isRepartitioned = await evidence.FindOldRecordAsync(added, kafka, group, cancellation).ConfigureAwait(false) is not null;
            var isKeyedDifferently = consumed[topic.Key].Keyed && count != storedCount;
            if (count < storedCount || isRepartitioned || isKeyedDifferently)
                problems.Add($"Topic {topic.Key} has {count} partitions on these brokers, but the store has read {storedCount}. {SwitchMessages.KeepNames}");
        }

        return problems;
    }

    // An output in an outbox already has its partition.
    private IEnumerable<string> OutputProblems(IReadOnlyDictionary<string, int> counts) =>
        from destination in stored.Destinations
        where destination.Partition >= counts.GetValueOrDefault(destination.Topic, OutputTopics.Partitions)
        group destination.Partition by destination.Topic into topic
        select $"The store has unsent outputs for partition {topic.Max()} of {topic.Key}. Give that topic at least {topic.Max() + 1} partitions.";

    private bool IsRead(StoredSource source) =>
        consumed.ContainsKey(source.Partition.Topic) || source.Partition.Topic == ShardSettings.ReplayTopicOf(stored.Group);

    private long WarmMsOf(StoredSource source) => source.Row.WarmUntil < 0 ? 0 : consumed.GetValueOrDefault(source.Partition.Topic)?.WarmMs ?? 0;

    private long? StartOf(StoredSource source) => consumed.GetValueOrDefault(source.Partition.Topic)?.Start switch
    {
        null or { Kind: StartKind.Earliest } => 0,
        { Kind: StartKind.Timestamp } start => start.TimestampMs,
        _ => starts.GetValueOrDefault(source.Partition.Topic)?.AtMs,
    };

    private static LogRange LogOf(StoredSource source, IReadOnlyDictionary<TopicPartition, PartitionLogInfo> logs) =>
        logs.GetValueOrDefault(source.Partition)?.Log ?? default;

    private sealed record ConsumedTopic(StartPosition Start, bool Keyed, long WarmMs);
}
