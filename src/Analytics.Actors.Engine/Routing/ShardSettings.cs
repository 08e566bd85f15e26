using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Transforms;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Positions;

namespace Analytics.Actors.Engine.Routing;

/// <summary>The immutable settings that all shards of a node share.</summary>
internal sealed record ShardSettings
{
    /// <summary>A record of this size fits Kafka's default max.message.bytes.</summary>
    public const int BrokerDefaultBytes = 1_000_000;

    public required PipelineConfiguration Pipeline { get; init; }

    /// <summary>The configuration version of <see cref="Pipeline"/>, or 0 if versions are not used, as in a trace or in tests.</summary>
    public long ConfigurationVersion { get; init; }

    /// <summary>The Kafka consumer group, which is also the prefix of the internal topic names.</summary>
    public required string Group { get; init; }
    public required int ShardCount { get; init; }

    /// <summary>The random id of the store. Every origin includes it.</summary>
    public required string StoreId { get; init; }

    /// <summary>The previous ids of the store.</summary>
    public EarlierStores EarlierStores { get; init; } = EarlierStores.None;

    /// <summary>Returns true if this store has written the output, under its present id or an earlier one.</summary>
    public bool HasWritten(in Origin origin) => origin.Store == StoreId || EarlierStores.Contains(origin.Store);

    /// <summary>How the stored offsets relate to those of the brokers.</summary>
    public StoreNumbering Numbering { get; init; } = StoreNumbering.Unchanged;

    /// <summary>The memory that transforms share with other threads, or null if only one thread routes records.</summary>
    public ITransformMemory? TransformMemory { get; init; }

    /// <summary>The records that an operator has excluded.</summary>
    public SkippedRecords Skipped { get; init; } = SkippedRecords.None;

    /// <summary>The partition counts of the topics that shards write to. A topic that is not listed has one partition.</summary>
    public IReadOnlyDictionary<string, int> PartitionCounts { get; init; } = new Dictionary<string, int>();

    /// <summary>The size limit of a message between shards. A larger station event is sent in its own message.</summary>
    public int EnvelopeBytesMax { get; init; } = 64 * 1024;

    /// <summary>The largest record that shards accept. The store pins it, because all shards must decide alike.</summary>
    public int RecordBytesMax { get; init; } = 16 * 1024 * 1024;

    /// <summary>The largest record that this node sends, if <c>maxRecordBytes</c> was lowered after the first start.</summary>
    public int OutputBytesMax { get; init; } = int.MaxValue;

    /// <summary>
    /// How far a timestamp may be ahead of the clock, in milliseconds, unless its topic sets a limit. A later timestamp is implausible. The
    /// default equals the default limit of Kafka brokers.
    /// </summary>
    public long TimestampAheadMaxMs { get; init; } = 3_600_000;

    /// <summary>The real time of an offline run, with which it judges whether an event time is in the future. 0 on a real node.</summary>
    public long OfflineRealTimeMs { get; init; }

    /// <summary>The known record size limits of topics that have a lower limit.</summary>
    public IReadOnlyDictionary<string, int> TopicBytesMax { get; init; } = new Dictionary<string, int>();

    /// <summary>True if the producer compresses, so that <see cref="TopicBytesMax"/> limits a size that the shard does not know.</summary>
    public bool CompressesOutputs { get; init; }

    /// <summary>The number of pending calls at which a shard applies backpressure.</summary>
    public int CallsInFlight { get; init; } = 10_000;

    /// <summary>The estimated size of the inputs of pending calls at which a shard applies backpressure.</summary>
    public long CallBytes { get; init; } = long.MaxValue;

    /// <summary>
    /// Returns the number of running calls with which one shard keeps a module busy. If null, a shard reads a backlog until it reaches its limits.
    /// It is also the number of calls that a shard repeats at a time after a crash.
    /// </summary>
    public Func<ModuleConfiguration, int>? BusyCallsOf { get; init; }

    /// <summary>For this many checkpoints after a crash, each call attempt is persisted before it starts. At least 1.</summary>
    public int WriteAheadCheckpoints { get; init; } = 500;

    /// <summary>How long an outcome or its acknowledgement waits for a commit while no batch and no sender needs it. Nodes must agree on it.</summary>
    public long LingerMs { get; init; } = 1_000;

    /// <summary>The outbox size in bytes at which a shard applies backpressure.</summary>
    public long OutboxBytesMax { get; init; } = 16 * 1024 * 1024;

    /// <summary>The estimated size of the open batches at which a shard applies backpressure.</summary>
    public int OpenBatchBytesMax { get; init; } = 32 * 1024 * 1024;

    /// <summary>How long the store retains dead letters, in milliseconds.</summary>
    public long DeadLetterTtlMs { get; init; } = 14L * 24 * 3_600_000;

    /// <summary>The maximum number of dead letters that the store retains per shard. The newest are kept.</summary>
    public int DeadLettersMax { get; init; } = 10_000;

    /// <summary>The bytes of failed calls that the store retains per module. Each shard has an equal share, and keeps its newest calls.</summary>
    public long FailedCallBytesMax { get; init; } = 256L * 1024 * 1024;

    /// <summary>How many rejected items of one record get a dead letter of their own in a shard. Further items share dead letters.</summary>
    public int SingleRejectionsMax { get; init; } = 100;

    /// <summary>
    /// The maximum number of stations that a shard retains for late outcomes, across all closed batches. Above this limit, the oldest
    /// batches are dropped regardless of their module's retention. The newest batch is always retained.
    /// </summary>
    public int RetainedStationsMax { get; init; } = 100_000;

    /// <summary>
    /// A batch up to this size in bytes is rewritten completely on every change. A larger batch is written incrementally.
    /// </summary>
    public int WholeBatchBytesMax { get; init; } = 4096;

    /// <summary>
    /// The maximum number of stations that a shard keeps in memory. The least recently used stations are passivated, except those with
    /// pending calls.
    /// </summary>
    public int Entities { get; init; } = 10_000;

    /// <summary>The idle time in milliseconds after which a station is passivated.</summary>
    public long PassivateAfterMs { get; init; } = 600_000;

    /// <summary>
    /// False if checkpoints are discarded, as in an offline run. A checkpoint then omits the state of windows, stations and batches.
    /// </summary>
    public bool HasStore { get; init; } = true;

    /// <summary>
    /// The number of records, and their total bytes, that may wait for stations to load before the shard applies backpressure.
    /// </summary>
    public int MailboxMessages { get; init; } = 10_000;
    public long MailboxBytes { get; init; } = 16 * 1024 * 1024;

    /// <summary>
    /// True if the host reports log end offsets, periodically and on request. Shards then merge related topics by timestamp, and idle timers wait for
    /// unread records. If false, a shard applies records as they arrive and assumes that it is caught up.
    /// </summary>
    public bool ReportsLogEnds { get; init; }

    /// <summary>True if the host produces outputs in Kafka transactions. Checkpoints then name the transactional id that may do so.</summary>
    public bool IsExactlyOnce { get; init; }

    /// <summary>Returns the latest record timestamp that is plausible for a topic.</summary>
    public long LatestMsOf(string topic, long nowMs) => nowMs + Math.Min(AheadMaxMsOf(topic), long.MaxValue / 2);

    /// <summary>
    /// True to raise an event for every applied station event instead of only counting it. Traces, tests and checkers use this.
    /// </summary>
    public bool DetailedEvents { get; init; }

    /// <summary>
    /// True to raise the items of views as events instead of applying them to stations. Only an offline run without modules sets it.
    /// </summary>
    public bool DivertsViewItems { get; init; }

    /// <summary>See <see cref="Shards.Deduplicator.EventsLog"/>.</summary>
    public string EventsTopic => EventsTopicOf(Group);
    public string BatchTopic => BatchTopicOf(Group);

    public static string EventsTopicOf(string group) => $"{group}.station-events";
    public static string BatchTopicOf(string group) => $"{group}.batch-results";

    /// <summary>
    /// Returns the consumer group whose offsets show the progress of the slowest shard. The group has no members. Its name comes from the
    /// first release and must not change, because broker ACLs refer to it.
    /// </summary>
    public static string PositionsGroupOf(string group) => $"{group}.router";

    public string DeadLetterTopic => $"{Group}.dead-letters";

    /// <summary>The topic through which replayed dead letters re-enter normal processing.</summary>
    public string ReplayTopic => ReplayTopicOf(Group);

    public static string ReplayTopicOf(string group) => $"{group}.replays";

    /// <summary>The source topics that are keyed by station.</summary>
    public IEnumerable<TopicConfiguration> KeyedTopics => Pipeline.KafkaTopics.Where(topic => topic.Keyed);

    /// <summary>Returns how far a timestamp of the topic may be ahead of the clock, in milliseconds.</summary>
    public long AheadMaxMsOf(string topic) =>
        Pipeline.FindKafkaTopic(topic)?.AheadMaxMs ?? TimestampAheadMaxMs;

    /// <summary>
    /// Returns the settings of a module's batches for a source topic. An explicit deadline, and the time at which an idle window closes, follow those of
    /// the module's dependencies.
    /// </summary>
    public BatchConfiguration BatchOf(ModuleConfiguration module, string topic) => module.Batch is { HasDeadline: false, Kind: BatchKind.Record }
        ? module.Batch : Pipeline.Plans.OfSource(topic).Find(module.Name)?.Batch ?? module.Batch;

    public bool IsKeyed(string topic) => Pipeline.FindKafkaTopic(topic) is { Keyed: true };

    /// <summary>Returns the only shard that reads a source partition, or null if all shards read it.</summary>
    public ShardId? ReaderOf(TopicPartition source) => IsKeyed(source.Topic) ? new ShardId(source.Partition) : null;

    /// <summary>Returns the shard whose node reports the consumption progress of a source partition.</summary>
    public ShardId ReporterOf(TopicPartition source) =>
        ReaderOf(source) ?? new(Placement.OfPartition(source.Topic, source.Partition, ShardCount));

    /// <summary>
    /// Returns the shard that closes a shard's dead letters: the shard itself, or another shard if resharding removed it.
    /// </summary>
    public ShardId DeadLetterOwnerOf(ShardId writer) => new(writer.Value % ShardCount);

    /// <summary>Returns the <see cref="Outputs.RecordSize"/> above which a record certainly does not fit into a topic.</summary>
    public int UploadBytesMax(string topic) => CompressesOutputs ? Math.Min(RecordBytesMax, OutputBytesMax) : UncompressedBytesMax(topic);

    /// <summary>Returns the <see cref="Outputs.RecordSize"/> up to which a record fits the known limits even if compression saves nothing.</summary>
    public int UncompressedBytesMax(string topic) => Math.Min(Math.Min(RecordBytesMax, OutputBytesMax), TopicBytesMax.GetValueOrDefault(topic, int.MaxValue));

    /// <summary>Like <see cref="UncompressedBytesMax"/>, but assumes Kafka's default for a topic whose limit is unknown.</summary>
    public int CautiousBytesMax(string topic) => Math.Min(UncompressedBytesMax(topic), TopicBytesMax.GetValueOrDefault(topic, BrokerDefaultBytes));

    public int PartitionsOf(string topic) =>
        PartitionCounts.TryGetValue(topic, out var count) ? count : 1;

    /// <summary>Returns true if both settings send shard output to the same partitions.</summary>
    public bool HasSamePartitions(ShardSettings other) =>
        PartitionCounts.Count == other.PartitionCounts.Count
        && PartitionCounts.All(topic => other.PartitionCounts.TryGetValue(topic.Key, out var count) && count == topic.Value);
}
