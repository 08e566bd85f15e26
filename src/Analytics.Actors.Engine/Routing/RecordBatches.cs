using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Tables;

namespace Analytics.Actors.Engine.Routing;

/// <summary>
/// Assigns the records of one topic to the batches of the modules that they trigger: one batch per record, or one per event-time window.
/// Not thread-safe.
/// </summary>
internal sealed class TopicBatches
{
    private const int SharedIdsMax = 32_768;

    private readonly List<ModuleConfiguration> byRecord, byWindow;
    private readonly FieldLocator? time;
    private readonly ShardSettings settings;
    private readonly LocalClock clock;
    private readonly bool hasOneStation;
    private readonly HashSet<string> sharedIds = new(Utf8Names.Comparer);
    private RecordBatches? current;

    /// <param name="topics">The declarations that receive items of the same record. The first one with a window batch provides the event
    /// time.</param>
    public TopicBatches(IReadOnlyList<TopicConfiguration> topics, ShardSettings settings)
    {
        var topic = topics.FirstOrDefault(
            topic => ModulesOf(topic, settings.Pipeline).Any(module => module.Batch.Kind == BatchKind.Window));
        this.settings = settings;
        clock = topic?.TimeZone ?? settings.Pipeline.TimeZone;
        var modules = topics.SelectMany(topic => ModulesOf(topic, settings.Pipeline)).DistinctBy(module => module.Name).ToList();
        byRecord = modules.Where(module => module.Batch.Kind == BatchKind.Record).ToList();
        byWindow = modules.Where(module => module.Batch.Kind == BatchKind.Window).ToList();
        hasOneStation = topics.All(declared => HasOneStation(declared.SourceName, settings.Pipeline));
        time = topic?.TimeField is null ? null : new FieldLocator([topic.TimeField]);
    }

    /// <summary>Returns the modules in the topic's execution plan that batch its records.</summary>
    public static IEnumerable<ModuleConfiguration> ModulesOf(TopicConfiguration topic, PipelineConfiguration pipeline) =>
        topic is { Scope: TopicScope.Station, BatchesByRecord: true }
        ? pipeline.Plans.Of(topic.Name).Steps.Select(step => step.Module).Where(module => module.Batch.Kind != BatchKind.None)
        : [];

    /// <summary>Returns the id of the batches of a record that no pipeline has produced.</summary>
    public static string IdOf(TopicPartition partition, long offset) =>
        string.Create(System.Globalization.CultureInfo.InvariantCulture, $"{partition.Topic}:{partition.Partition}:{offset}");

    /// <summary>
    /// Begins a record, which announces its batches in <paramref name="into"/>. Returns null if no module batches the topic. The returned
    /// object is valid until the next call.
    /// </summary>
    public RecordBatches? Begin(in LogRecord record, int incarnation, RoutedRecord into) =>
        byRecord.Count + byWindow.Count == 0 ? null : (current ??= new RecordBatches(this)).Begin(record, incarnation, into);

    // True if no record of the Kafka topic can have several stations, unless it is misrouted.
    private static bool HasOneStation(string source, PipelineConfiguration pipeline)
    {
        if (pipeline.FindKafkaTopic(source) is not { Keyed: false } topic) return true;
        var readers = pipeline.Sources.GetValueOrDefault(source)?.Readers ?? [topic];
        return readers.All(reader => reader.Envelope is [{ Kind: EnvelopeKind.Object }] && reader.StationPaths.SequenceEqual(readers[0].StationPaths));
    }

    // Open batches keep the ids of their stations. A new string per record and station would be work for every garbage collection.
    private string Share(ReadOnlySpan<byte> id)
    {
        if (sharedIds.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(id, out var shared)) return shared;
        if (sharedIds.Count == SharedIdsMax) sharedIds.Clear();
        sharedIds.Add(shared = Utf8Names.Comparer.Create(id));
        return shared;
    }

    /// <summary>Collects the batch manifests of one record, one station event at a time.</summary>
    internal sealed class RecordBatches(TopicBatches topic)
    {
        private readonly Dictionary<(string Module, long StartMs), (WindowAddition Addition, string BatchId)> windows = [];
        private (TopicPartition Partition, long Offset, string? Origin) record;
        private RoutedRecord into = null!;
        private string batchId = "";
        private SmallList<string> stations;
        private int incarnation;
        private bool isOrdered;
        private long recordMs, timeMs;

        internal RecordBatches Begin(in LogRecord next, int nextIncarnation, RoutedRecord destination)
        {
            record = (next.Partition, next.Offset, next.Origin);
            incarnation = nextIncarnation;
            // The id of a record that a switch of brokers has renamed selects a shard that has not read the record yet.
            isOrdered = !topic.settings.Pipeline.PrecedesUpgrade && next.BatchId is null;
            into = destination;
            stations = default;
            recordMs = RecordTimestamp.Read(next.TimestampMs);
            windows.Clear();
            batchId = topic.byRecord.Count == 0 ? "" : next.Origin is { Length: > 0 } origin
                ? $"{next.Partition.Topic}:{origin}"
                : next.BatchId ?? IdOf(next.Partition, next.Offset);
            return this;
        }

        /// <summary>
        /// True if the record alone determines the event-time windows of the station event. Always true if no module batches by window.
        /// </summary>
        public bool CanAdd(ReadOnlySpan<ReadOnlyMemory<byte>> items)
        {
            if (topic.byWindow.Count == 0) return true;
            timeMs = TimeOf(items);
            return timeMs != RecordTimestamp.None;
        }

        /// <summary>Adds the station of an event that passed <see cref="CanAdd"/>, and returns the event's window batches.</summary>
        public RoutedEvents.RowRange Add(in SplitEvent splitEvent)
        {
            var station = stations.Count == 0 ? splitEvent.StationText : topic.Share(splitEvent.Station.Span);
            stations.Add(station);

            var references = into.Events.Batches;
            var first = references.Count;
            foreach (var module in topic.byWindow)
            {
                var startMs = topic.clock.StartOfPeriod(timeMs, module.Batch.LengthMs);
                var (addition, id) = WindowOf(module.Name, startMs);
                addition.Stations.Add(station);
                addition.NewestMs = Math.Max(addition.NewestMs, timeMs);
                references.Add(new BatchReference { Module = module.Name, BatchId = id, WindowStartMs = startMs });
            }

            return references.Since(first);
        }

        /// <summary>
        /// Returns the batches that the record opened for all of its stations. Call this after the last station event. If the topic's records
        /// have only one station, a batch lives on that station's shard, which needs no message. Any other batch is announced to the shard that owns the
        /// batches of the partition.
        /// </summary>
        public RoutedEvents.RowRange Complete()
        {
            var references = into.Events.Batches;
            var first = references.Count;
            var isHome = stations.Count == 1 && (topic.hasOneStation || !isOrdered);
            foreach (var module in topic.byRecord)
                references.Add(new BatchReference { Module = module.Name, BatchId = batchId, Home = isHome, Ordered = isOrdered && !isHome });
            if (topic.byRecord.Count > 0 && stations.Count > 0 && !isHome)
            {
                var (source, shards) = (record.Partition, topic.settings.ShardCount);
                var manifest = ManifestTo(isOrdered ? Placement.OfPartition(source.Topic, source.Partition, shards) : Murmur2.Partition(batchId, shards));
                manifest.Ordered = isOrdered;
                manifest.BatchId = batchId;
                manifest.Modules.Add(topic.byRecord.Select(module => module.Name));
                manifest.Stations.Add(stations);
            }

            return references.Since(first);
        }

        private (WindowAddition Addition, string BatchId) WindowOf(string module, long startMs)
        {
            if (windows.TryGetValue((module, startMs), out var known)) return known;
            var added = (Addition: new WindowAddition { Module = module, StartMs = startMs }, EventWindow.BatchId(
                record.Partition.Topic, startMs));
            windows.Add((module, startMs), added);
            ManifestTo(EventWindow.ShardOf(record.Partition.Topic, module, topic.settings.ShardCount)).Windows.Add(added.Addition);
            return added;
        }

        private Manifest ManifestTo(int shard)
        {
            for (var at = into.Manifests.Count - 1; at >= 0 && into.Manifests[at].Manifest.Offset == record.Offset; at--)
            {
                if (into.Manifests[at].Shard == shard) return into.Manifests[at].Manifest;
            }

            var manifest = new Manifest
            {
                Topic = record.Partition.Topic,
                Incarnation = incarnation,
                Partition = record.Partition.Partition,
                Offset = record.Offset,
                PreviousOffset = -1,
                Origin = record.Origin ?? "",
                Rules = topic.settings.ConfigurationVersion,
            };
            into.Manifests.Add((shard, manifest));
            return manifest;
        }

        // Returns the newest time of the event's items, or else the record's timestamp. A time after the record's timestamp is capped,
        // because it would close the windows of all other stations. Times before 1970 count as 1970.
        private long TimeOf(ReadOnlySpan<ReadOnlyMemory<byte>> items)
        {
            long? newest = null;
            if (topic.time is not null)
            {
                foreach (var change in items)
                {
                    var item = RowChanges.FirstOf(change);
                    if (topic.time.First(item.Span) is { HasValue: true } found
                        && EventTime.TryRead(found.Of(item.Span), topic.clock, out var itemMs)
                        && !(newest > itemMs)) newest = itemMs;
                }
            }

            if (newest is not { } own) return recordMs;
            return Math.Max(0, recordMs > 0 ? Math.Min(own, recordMs) : own);
        }
    }
}
