using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Transforms;

namespace Analytics.Actors.Core.Routing;

/// <summary>The immutable settings that all shards of a node share.</summary>
internal sealed record ShardSettings
{
    // What Kafka's format adds to a record that is alone in its batch, with the names of our headers and an origin.
    private const int BatchOverheadBytes = 512;

    public required PipelineConfiguration Pipeline { get; init; }

    /// <summary>The version of the configuration that <see cref="Pipeline"/> is; 0 where there are no versions (a trace, tests).</summary>
    public long ConfigurationVersion { get; init; }

    /// <summary>The Kafka group, first part of the internal topics' names.</summary>
    public required string Group { get; init; }
    public required int ShardCount { get; init; }

    /// <summary>Random id of the store, part of every origin.</summary>
    public required string StoreId { get; init; }

    /// <summary>The ids that the store had before it was renewed.</summary>
    public EarlierStores EarlierStores { get; init; } = EarlierStores.None;

    /// <summary>The memory that transforms share with other threads, or null if only one thread routes records.</summary>
    public ITransformMemory? TransformMemory { get; init; }

    /// <summary>The records that an operator has excluded.</summary>
    public SkippedRecords Skipped { get; init; } = SkippedRecords.None;

    /// <summary>Partition counts of the topics that shards write to; a topic that is not named has one.</summary>
    public IReadOnlyDictionary<string, int> PartitionCounts { get; init; } = new Dictionary<string, int>();

    /// <summary>What one shard tells another at a time stays below this; a single larger part travels alone.</summary>
    public int EnvelopeBytesMax { get; init; } = 64 * 1024;

    /// <summary>The largest record that shards accept. The store pins it, because all shards must decide alike.</summary>
    public int RecordBytesMax { get; init; } = 16 * 1024 * 1024;

    /// <summary>The largest record that this node sends, if <c>maxRecordBytes</c> was lowered after the first start.</summary>
    public int OutputBytesMax { get; init; } = int.MaxValue;

    /// <summary>
    /// How far a time may be ahead of the clock, ms, where its topic does not say: one beyond it cannot be right. Kafka's own default for what a
    /// broker takes.
    /// </summary>
    public long TimestampAheadMaxMs { get; init; } = 3_600_000;

    /// <summary>The largest record of topics that take less, as far as it is known.</summary>
    public IReadOnlyDictionary<string, int> TopicBytesMax { get; init; } = new Dictionary<string, int>();

    /// <summary>Calls that a shard may have begun and not finished before it stops reading.</summary>
    public int CallsMax { get; init; } = 10_000;

    /// <summary>For this many checkpoints after a crash, each call attempt is persisted before it starts. At least 1.</summary>
    public int WriteAheadCheckpoints { get; init; } = 500;

    /// <summary>Outbox bytes of a shard at which it stops reading.</summary>
    public long OutboxBytesMax { get; init; } = 16 * 1024 * 1024;

    /// <summary>How long the store retains dead letters, in milliseconds.</summary>
    public long DeadLetterTtlMs { get; init; } = 14L * 24 * 3_600_000;

    /// <summary>The maximum number of dead letters that the store retains per shard. The newest are kept.</summary>
    public int DeadLettersMax { get; init; } = 10_000;

    /// <summary>
    /// Stations that a shard keeps for late answers, over all batches that ended. Beyond it the oldest of them are no
    /// longer kept, however long their module's retention; the newest one always is.
    /// </summary>
    public int RetainedStationsMax { get; init; } = 100_000;

    /// <summary>A batch up to so many bytes is written whole whenever it changes; of a larger one only what changed.</summary>
    public int WholeBatchBytesMax { get; init; } = 4096;

    /// <summary>Stations that a shard keeps in memory; those used longest ago are passivated. Those that owe a call stay all the same.</summary>
    public int StationsMax { get; init; } = 10_000;

    /// <summary>A station that nothing has needed for so long is passivated, ms.</summary>
    public long PassivateAfterMs { get; init; } = 600_000;

    /// <summary>False if checkpoints are discarded, as in an offline run. A checkpoint then omits the state of windows, stations and batches.</summary>
    public bool HasStore { get; init; } = true;

    /// <summary>Records that may wait for stations to be loaded before the shard stops reading, and their bytes.</summary>
    public int ArrivalsMax { get; init; } = 10_000;
    public long ArrivalBytesMax { get; init; } = 16 * 1024 * 1024;

    /// <summary>
    /// True if the host periodically reports log end offsets. The event-time window of an idle station then closes only after the shard has read
    /// everything that the station could have sent. If false, the shard assumes that it is caught up.
    /// </summary>
    public bool ReportsLogEnds { get; init; }

    /// <summary>Every part applied is raised as an event (trace, tests, checkers), not only counted.</summary>
    public bool DetailedEvents { get; init; }

    /// <summary>
    /// How often a part is applied: once, unless a self-test wants a record dropped (0) or doubled (2) on purpose, past
    /// the marks, to see that the checks notice. Null in every other use.
    /// </summary>
    public Func<SourcePartition, EventOffset, int>? ApplyTimes { get; init; }

    /// <summary>See <see cref="Shards.Deduplicator.EventsLog"/>.</summary>
    public string EventsTopic => EventsTopicOf(Group);
    public string BatchTopic => BatchTopicOf(Group);

    public static string EventsTopicOf(string group) => $"{group}.station-events";
    public static string BatchTopicOf(string group) => $"{group}.batch-results";

    /// <summary>
    /// The consumer group whose offsets say how far the slowest shard is; it has no members. What read sources in the first release gave it its name,
    /// which stays: rights at brokers name it.
    /// </summary>
    public static string PositionsGroupOf(string group) => $"{group}.router";

    public string DeadLetterTopic => $"{Group}.dead-letters";

    /// <summary>Dead letters on their way through the normal path again.</summary>
    public string ReplayTopic => $"{Group}.replays";

    /// <summary>The source topics keyed by station.</summary>
    public IEnumerable<TopicConfiguration> KeyedTopics => Pipeline.KafkaTopics.Where(topic => topic.Keyed);

    /// <summary>How far a time of this topic may be ahead of the clock, ms.</summary>
    public long AheadMaxMsOf(string topic) =>
        Pipeline.FindKafkaTopic(topic)?.AheadMaxMs ?? TimestampAheadMaxMs;

    public bool IsKeyed(string topic) => Pipeline.FindKafkaTopic(topic) is { Keyed: true };

    /// <summary>The one shard that reads a source partition; null: all do.</summary>
    public ShardId? ReaderOf(TopicPartition source) => IsKeyed(source.Topic) ? new ShardId(source.Partition) : null;

    /// <summary>Returns the shard whose node reports the consumption progress of a source partition.</summary>
    public ShardId ReporterOf(TopicPartition source) =>
        ReaderOf(source) ?? new((int)((uint)(Records.Binary.Murmur2.Partition(source.Topic, ShardCount) + source.Partition) % (uint)ShardCount));

    /// <summary>Returns the shard that closes a shard's dead letters: the shard itself, or another shard if resharding removed it.</summary>
    public ShardId DeadLetterOwnerOf(ShardId writer) => new(writer.Value % ShardCount);

    /// <summary>What key, value and batch of an upload may have together.</summary>
    public int UploadBytesMax(string topic) =>
        Math.Min(Math.Min(RecordBytesMax, OutputBytesMax), TopicBytesMax.TryGetValue(topic, out var most) ? most - BatchOverheadBytes : int.MaxValue);

    public int PartitionsOf(string topic) =>
        PartitionCounts.TryGetValue(topic, out var count) ? count : 1;

    /// <summary>What shards write goes to the same partitions.</summary>
    public bool HasSamePartitions(ShardSettings other) =>
        PartitionCounts.Count == other.PartitionCounts.Count
        && PartitionCounts.All(topic => other.PartitionCounts.TryGetValue(topic.Key, out var count) && count == topic.Value);
}
