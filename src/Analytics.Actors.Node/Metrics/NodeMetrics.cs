using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Positions;

namespace Analytics.Actors.Node.Metrics;

/// <summary>The reason why a checkpoint did not commit.</summary>
internal enum CheckpointFailure { Fenced, Unavailable, OutcomeUnknown }

/// <summary>
/// The metrics of a node, shared by all exporters and API views. The methods are called on hot paths and allocate nothing once a series exists.
/// Labels are topics, modules, partitions, shards and fixed values, but never stations. The series of a shard or partition are removed when
/// <see cref="ShardLost"/> or <see cref="PartitionLost"/> reports that it has moved to another node.
/// </summary>
internal sealed class NodeMetrics : IDisposable
{
    private static readonly double[] SecondsBuckets =
        [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60];
    private static readonly double[] RatioBuckets = [0, 0.1, 0.2, 0.3, 0.4, 0.5, 0.6, 0.7, 0.8, 0.9, 1];
    private static readonly long[] StationBuckets = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1_000, 2_000, 5_000, 10_000];
    private static readonly long[] ShardBuckets = [1, 2, 4, 8, 16, 32, 64];
    private static readonly long[] ByteBuckets =
        [1_024, 4_096, 16_384, 65_536, 262_144, 1_048_576, 4_194_304, 16_777_216, 67_108_864, 268_435_456];

    /// <summary>The meter name that external listeners subscribe to.</summary>
    public const string MeterName = "Analytics.Actors";

    private readonly Meter meter = new(MeterName);
    private readonly ConcurrentDictionary<string, bool> calledModules = new(StringComparer.Ordinal);
    private readonly Counter<long> processed, errors, batchSuccess, batchEmpty, batchRevisions, batchForgotten, batchLateOutcomes, fetched,
        records, results, calls, deadLetters, gaps, gapRecords, missingRecords, lateItems, warnings, withoutValue, dependencyInputs, checkpointFailures,
        skipped, outOfOrder, notAwaited;
    private readonly Histogram<double> shardMoveSeconds, processingSeconds, availabilityRatio, callSeconds, produceSeconds, checkpointSeconds;
    private readonly Histogram<long> batchStations, checkpointBytes, checkpointShards;
    private readonly Gauge<long> missingTopics, failedTopics, pendingCalls, pendingBytes;
    private readonly Gauge<double> pendingSeconds;
    private long fetchedBytes;

    private readonly ConcurrentDictionary<ShardId, Epoch> ownedShards = [];
    private readonly ConcurrentDictionary<ShardId, long> stations = [];
    private readonly ConcurrentDictionary<(ShardId Shard, string Topic), long> windowBytes = [];
    private readonly ConcurrentDictionary<TopicPartition, long> lags = [];
    private long warmRecords, outcomes, batchesOpened;
    private readonly ConcurrentDictionary<TopicPartition, string> stoppedPartitions = [];
    private readonly ConcurrentDictionary<TopicPartition, long> misplaced = [];
    private readonly ConcurrentDictionary<(string Module, bool TimedOut), long> batches = [];
    private long wholeBatches;
    private readonly ConcurrentDictionary<string, StrongBox<long>> uploads = [];

    public NodeMetrics()
    {
        // Start listening before the instruments exist, so that no measurement is missed.
        Text = new PrometheusText(meter);

        processed = meter.CreateCounter<long>("data_analysis_processed_total", null,
            "Module inputs that reached a final outcome (result, no result, error or timeout).");
        errors = meter.CreateCounter<long>("data_analysis_errors_total", null,
            "Errors by error_type: call_error and call_timeout (final outcomes, not individual attempts), dead_letter and checkpoint.");
        meter.CreateObservableGauge("data_analysis_station_count", () => stations.Sum(shard => shard.Value), null,
            "Number of stations in the shards that this node owns.");
        meter.CreateObservableGauge("data_analysis_memory_usage", () => Environment.WorkingSet / (1024.0 * 1024.0), null,
            "Working set of the node process in MiB.");
        processingSeconds = Seconds("data_analysis_processing_seconds",
            "Seconds from a module input to its final outcome, across all modules. Includes queueing, every attempt and the delays between retries.");

        batchSuccess = meter.CreateCounter<long>("batch_success_total", null, "Batches that completed and were uploaded.");
        meter.CreateObservableCounter("batch_timeout_total", () => BatchesTimedOut, null,
            "Batches that ended without some outcomes, whether or not they were uploaded.");
        batchEmpty = meter.CreateCounter<long>("batch_empty_total", null, "Batches that ended without any result and were therefore not uploaded.");
        batchRevisions = meter.CreateCounter<long>("batch_revisions_total", null,
            "Batch revisions: additional uploads that carry late results or a part of a large upload.");
        batchForgotten = meter.CreateCounter<long>("batch_forgotten_total", null,
            "Ended batches that were evicted because too many batches were waiting for late outcomes.");
        batchLateOutcomes = meter.CreateCounter<long>("batch_late_answers_total", null, "Module outcomes that arrived too late to be included in their batch.");
        batchStations = Numbers("batch_station_count", "Number of stations with a result in each completed batch.", StationBuckets);

        availabilityRatio = meter.CreateHistogram("data_quality_availability_ratio", null,
            "Fraction of a module's topics that had data, from 0 to 1, measured for each module input.", null,
            new InstrumentAdvice<double> { HistogramBucketBoundaries = RatioBuckets });
        missingTopics = meter.CreateGauge<long>("data_quality_missing_topics", null, "Number of topics without data in the module's latest input.");
        failedTopics = meter.CreateGauge<long>("data_quality_failed_topics", null,
            "Number of topics in the module's latest input whose data could not be converted to the declared shape.");

        fetched = meter.CreateCounter<long>("data_analysis_fetched_records_total", null, "Records consumed from each source topic.");
        meter.CreateObservableCounter("data_analysis_fetched_bytes_total", () => FetchedBytes, null,
            "Bytes of source keys and values that this node has fetched from Kafka, after decompression. A record counts each time it is fetched.");
        records = meter.CreateCounter<long>("data_analysis_records_total", null,
            "Station events applied, by topic. A record counts once for each station in it, and a global record counts once for each shard.");
        results = meter.CreateCounter<long>("data_analysis_results_total", null, "Results that each module has returned.");
        calls = meter.CreateCounter<long>("data_analysis_calls_total", null,
            "Calls of modules and batch handlers, by module and final outcome after all retries: result, nothing (no result), error or timeout.");
        callSeconds = Seconds("data_analysis_call_seconds",
            "Duration of each module call attempt in seconds, by module and outcome: result, nothing (no result), error or timeout.");
        produceSeconds = Seconds("data_analysis_produce_seconds", "Seconds from producing a Kafka record to its acknowledgement, by topic.");
        meter.CreateObservableGauge("data_analysis_window_cache_bytes", () => SumByTopic(windowBytes, entry => entry.Topic), null,
            "Size in bytes of each topic's windows in memory, summed over all stations.");
        dependencyInputs = meter.CreateCounter<long>("data_analysis_dependency_inputs_total", null,
            "Module inputs, by module, dependency and whether the output of that dependency was available.");
        lateItems = meter.CreateCounter<long>("data_analysis_late_items_total", null,
            "Charging orders that arrived after the second that they belong to had already been delivered to modules, by topic.");
        outOfOrder = meter.CreateCounter<long>("data_analysis_out_of_order_records_total", null,
            "Records that were applied after a related record whose Kafka timestamp is more than 5 s later, by topic. A record counts once for each shard "
                + "that applies it. An import beside live traffic is a normal cause.");
        notAwaited = meter.CreateCounter<long>("data_analysis_results_not_awaited_total", null,
            "Records and timers of a backlog that were applied without waiting for the results of a slow dependency.");
        warnings = meter.CreateCounter<long>("data_analysis_noticed_total", null,
            "Warnings about the timestamps, keys, values or ids of entries, by topic and reason: older-than-ttl, outdated, time-ahead, repeated-time, "
                + "no-keys, null-key, no-series, beyond, other-unit, finer, partial, erased, tariff-positions, timestamp, unknown-time-zone, "
                + "id-of-key, id-as-fraction, probable-counter, counter-glitch, counter-reset, counter-jump, stale-counter, late-session, unknown-device, "
                + "and the warnings about OCPP chargers, such as wrong-clock and missing-stop.");
        skipped = meter.CreateCounter<long>("data_analysis_skipped_records_total", null,
            "Records from which a transform selected nothing, and OCPP messages that no view needs, by topic declaration. They are not errors.");
        withoutValue = meter.CreateCounter<long>("data_analysis_empty_records_total", null,
            "Tombstones (records without a value) that were ignored because their key identifies no station, by topic.");
        deadLetters = meter.CreateCounter<long>("data_analysis_dead_letters_total", null,
            "Records and station events that were rejected and became dead letters, by topic and reason.");
        gaps = meter.CreateCounter<long>("data_analysis_gaps_total", null,
            "Offset gaps, where consumption resumed at a different offset than the stored one, by topic and reason: trimmed, recreated, beyond_end, operator.");
        meter.CreateObservableGauge("data_analysis_partition_stopped",
            () => stoppedPartitions.Select(entry => new Measurement<long>(1, Topic(entry.Key.Topic), new("partition", entry.Key.Partition))), null,
            "1 for each source partition that is not being consumed, for example until an operator runs 'analytics positions set'.");
        gapRecords = meter.CreateCounter<long>("data_analysis_gap_records_total", null, "Offsets that were skipped because of offset gaps, by topic.");
        missingRecords = meter.CreateCounter<long>("data_analysis_missing_records_total", null,
            "Records that one shard forwarded to another shard but that never arrived. This counter must stay at zero.");
        meter.CreateObservableCounter("data_analysis_misrouted_total", () => SumByTopic(misplaced, entry => entry.Topic), null,
            "Records of a topic keyed by station that were not in their station's partition or had a different key.");
        meter.CreateObservableGauge("data_analysis_lag_records", LagByPartition, null,
            "Consumer lag of each partition that this node reads: the number of records that the slowest shard has not processed yet.");
        meter.CreateObservableGauge("data_analysis_warm_records", () => Volatile.Read(ref warmRecords), null,
            "Number of records of warm history that remain in the partitions that this node reports. Modules of those topics are not called yet.");
        pendingCalls = meter.CreateGauge<long>("data_analysis_owed_calls", null, "Number of pending module calls, running or queued.");
        pendingBytes = meter.CreateGauge<long>("data_analysis_owed_bytes", null,
            "Estimated size in bytes of the inputs of pending module calls, summed over the shards of this node.");
        pendingSeconds = meter.CreateGauge<double>("data_analysis_owed_seconds", null, "Age in seconds of the oldest pending module call.");

        Forecasts = new ForecastMetrics(meter);
        Guns = new GunMetrics(meter);
        History = new HistoryMetrics(meter);
        Effects = new EffectMetrics(meter);
        Questions = new QuestionMetrics(meter);
        Notifications = new NotificationMetrics(meter);
        Executors = new ExecutorMetrics(meter);
        Modules = new ModuleMetrics(meter);

        checkpointSeconds = Seconds("data_analysis_checkpoint_seconds", "Duration of each checkpoint commit in seconds.");
        checkpointBytes = Numbers("data_analysis_checkpoint_bytes", "Size of each checkpoint commit in bytes.", ByteBuckets);
        checkpointShards = Numbers("data_analysis_checkpoint_shards", "Number of shards in each checkpoint commit.", ShardBuckets);
        checkpointFailures = meter.CreateCounter<long>("data_analysis_checkpoint_failures_total", null,
            "Failed checkpoint commits, by outcome: fenced (the shard has another owner), unavailable (store outage) or unknown (may have committed).");
        shardMoveSeconds = Seconds("data_analysis_shard_move_seconds",
            "Duration of shard moves in seconds, by kind: takeover (from assignment until consumption starts) or release (from revocation until the "
            + "final checkpoint).");
        meter.CreateObservableGauge("data_analysis_shard_owned", () => ownedShards.Select(shard => new Measurement<long>(1, Shard(shard.Key))), null,
            "1 for each shard that this node owns.");
        meter.CreateObservableGauge("data_analysis_shard_epoch", () => ownedShards.Select(shard => new Measurement<long>(shard.Value.Value, Shard(shard.Key))),
            null, "Ownership epoch (fencing token) of each shard that this node owns.");
        meter.CreateObservableCounter("process_cpu_seconds_total", () => Environment.CpuUsage.TotalTime.TotalSeconds, null,
            "User and system CPU time of the process in seconds.");

        // Initialize counters without labels to zero, because a rate needs a sample before the first event.
        foreach (var counter in new[] { processed, batchSuccess, batchEmpty, batchRevisions, batchForgotten, batchLateOutcomes, notAwaited }) counter.Add(0);
    }

    /// <summary>The renderer of the /metrics response.</summary>
    public PrometheusText Text { get; }

    public ForecastMetrics Forecasts { get; }

    public GunMetrics Guns { get; }

    public HistoryMetrics History { get; }

    public EffectMetrics Effects { get; }

    public QuestionMetrics Questions { get; }

    public NotificationMetrics Notifications { get; }

    public ExecutorMetrics Executors { get; }

    public ModuleMetrics Modules { get; }

    // The following totals since process start serve the API views. They are not read atomically. Each dictionary is a snapshot, so read the property once
    // for repeated lookups.

    /// <summary>The number of records consumed from each source topic.</summary>
    public IReadOnlyDictionary<string, long> FetchedByTopic => CountBy(fetched, labels => labels[0]);

    /// <summary>The number of finished call attempts, by module and outcome (result, nothing, error or timeout).</summary>
    public IReadOnlyDictionary<(string Module, string Outcome), long> Calls => CountBy(callSeconds, labels => (labels[0], labels[1]));

    /// <summary>The total call duration of each module.</summary>
    public IReadOnlyDictionary<string, double> CallSecondsByModule =>
        Text.Sums(callSeconds).GroupBy(series => series.Labels[0]).ToDictionary(module => module.Key, module => module.Sum(series => series.Sum));

    public IReadOnlyDictionary<string, long> UploadsByTopic => uploads.ToDictionary(topic => topic.Key, topic => Interlocked.Read(ref topic.Value.Value));

    public IReadOnlyDictionary<string, long> DeadLettersByReason => CountBy(deadLetters, labels => labels[1]);

    /// <summary>The number of finished batches, by module and by whether they timed out.</summary>
    public IReadOnlyDictionary<(string Module, bool TimedOut), long> BatchesByModule => batches.ToArray().ToDictionary();

    /// <summary>The number of records of station-keyed sources that were not in their station's partition or had a different key.</summary>
    public IReadOnlyDictionary<TopicPartition, long> MisplacedByPartition => misplaced.ToArray().ToDictionary();

    /// <summary>The partitions that are stopped until an operator intervenes, each with the reason.</summary>
    public IReadOnlyDictionary<TopicPartition, string> StoppedPartitions => stoppedPartitions;

    public long Outcomes => Interlocked.Read(ref outcomes);
    public long BatchesOpened => Interlocked.Read(ref batchesOpened);
    public long BatchesWhole => Interlocked.Read(ref wholeBatches);
    public long BatchesCompleted => batches.Sum(ended => ended.Key.TimedOut ? 0 : ended.Value);
    public long BatchesTimedOut => batches.Sum(ended => ended.Key.TimedOut ? ended.Value : 0);
    public long Missing => Count(missingRecords);
    public long Revisions => Count(batchRevisions);
    public long LateOutcomes => Count(batchLateOutcomes);
    public long LateOrders => Count(lateItems);
    public long Checkpoints => Count(checkpointSeconds);
    public long CheckpointBytes => (long)Text.Sums(checkpointBytes).Sum(series => series.Sum);
    public double CheckpointSeconds => Text.Sums(checkpointSeconds).Sum(series => series.Sum);
    public long OutputsSent => Count(produceSeconds);

    public void RecordsFetched(string topic, int count) => fetched.Add(count, Topic(topic));

    public long FetchedBytes => Interlocked.Read(ref fetchedBytes);

    public void BytesFetched(long bytes) => Interlocked.Add(ref fetchedBytes, bytes);

    public void RecordsApplied(string topic, long count) => records.Add(count, Topic(topic));

    public void DeadLettered(string topic, string reason)
    {
        deadLetters.Add(1, Topic(topic), new("reason", reason));
        Error("dead_letter");
    }

    /// <summary>Counts an error. The type must come from a small fixed set, because it is a label.</summary>
    public void Error(string errorType, int count = 1) => errors.Add(count, new KeyValuePair<string, object?>("error_type", errorType));

    public void LateItems(string topic, int count) => lateItems.Add(count, Topic(topic));

    public void RecordWarning(string topic, string reason, int count) => warnings.Add(count, Topic(topic), new("reason", reason));

    public void RecordsOutOfOrder(string topic, int count) => outOfOrder.Add(count, Topic(topic));

    public void ResultsNotAwaited(int count) => notAwaited.Add(count);

    public void RecordSkipped(string topic) => skipped.Add(1, Topic(topic));

    public void RecordWithoutValue(string topic) => withoutValue.Add(1, Topic(topic));

    public void GapSkipped(string topic, GapReason reason, long count)
    {
        gaps.Add(1, Topic(topic), new("reason", reason switch
        {
            GapReason.Trimmed => "trimmed",
            GapReason.Recreated => "recreated",
            GapReason.BeyondEnd => "beyond_end",
            _ => "operator",
        }));
        gapRecords.Add(count, Topic(topic));
    }

    /// <summary>Records that a partition is stopped until an operator intervenes.</summary>
    public void PartitionStopped(TopicPartition partition, string reason) => stoppedPartitions[partition] = reason;

    public void PartitionStarted(TopicPartition partition) => stoppedPartitions.TryRemove(partition, out _);

    public void RecordsMissing(string topic, long count) => missingRecords.Add(count, Topic(topic));

    public void RecordMisplaced(TopicPartition partition) => misplaced.AddOrUpdate(partition, 1, static (_, count) => count + 1);

    public void Uploaded(string topic) => Interlocked.Increment(ref uploads.GetOrAdd(topic, static _ => new StrongBox<long>()).Value);

    public void OutcomesAccepted(int count) => Interlocked.Add(ref outcomes, count);

    public void BatchOpened() => Interlocked.Increment(ref batchesOpened);

    /// <summary>Records the data quality of one or more module inputs.</summary>
    public void InputAssembled(string module, DataQuality quality, int count = 1)
    {
        var ratio = quality.AvailabilityRatio;
        for (var input = 0; input < count; input++) availabilityRatio.Record(ratio);
        missingTopics.Record(quality.MissingTopics.Count, Module(module));
        failedTopics.Record(quality.FailedTopics.Count, Module(module));
    }

    /// <summary>Records whether a module input contained the output of a dependency.</summary>
    public void DependencySeen(string module, string dependency, bool available, int count = 1) =>
        dependencyInputs.Add(count, Module(module), new("dependency", dependency), new("available", available ? "true" : "false"));

    /// <summary>Records the duration and outcome of one call attempt.</summary>
    public void CallFinished(string module, double seconds, CallOutcomeKind outcome) =>
        callSeconds.Record(seconds, Module(module), new("outcome", outcome.Label()));

    /// <summary>Records the time from an input to its final outcome.</summary>
    public void InputTook(double seconds) => processingSeconds.Record(seconds);

    /// <summary>Counts the inputs of a module that have reached a final outcome.</summary>
    public void InputsProcessed(string module, CallOutcomeKind outcome, int count = 1)
    {
        processed.Add(count);
        // Prometheus shows no increase for the first value of a series, which may be a whole burst of failures.
        if (!calledModules.ContainsKey(module) && calledModules.TryAdd(module, true))
            foreach (var kind in Enum.GetValues<CallOutcomeKind>()) calls.Add(0, Module(module), new KeyValuePair<string, object?>("outcome", kind.Label()));
        calls.Add(count, Module(module), new KeyValuePair<string, object?>("outcome", outcome.Label()));
        if (outcome == CallOutcomeKind.Result) results.Add(count, Module(module));
        else if (outcome == CallOutcomeKind.Error) Error("call_error", count);
        else if (outcome == CallOutcomeKind.Timeout) Error("call_timeout", count);
    }

    /// <param name="results">The number of stations with a result. A batch without results is not uploaded.</param>
    public void BatchEnded(string module, bool timedOut, int results)
    {
        batches.AddOrUpdate((module, timedOut), 1, static (_, count) => count + 1);
        if (results == 0) batchEmpty.Add(1);
        if (results == 0 || timedOut) return;
        batchSuccess.Add(1);
        batchStations.Record(results);
    }

    public void BatchWasWhole() => Interlocked.Increment(ref wholeBatches);

    /// <summary>Counts a revision, which uploads the late outcomes of a batch.</summary>
    public void BatchRevised() => batchRevisions.Add(1);

    /// <summary>Counts a finished batch that was evicted because too many batches are retained.</summary>
    public void BatchForgotten() => batchForgotten.Add(1);

    public void BatchOutcomesLate(int count) => batchLateOutcomes.Add(count);

    public void Produced(string topic, double seconds) => produceSeconds.Record(seconds, Topic(topic));

    /// <summary>Records a group commit.</summary>
    public void CheckpointCommitted(double seconds, long bytes, int shards)
    {
        checkpointSeconds.Record(seconds);
        checkpointBytes.Record(bytes);
        checkpointShards.Record(shards);
    }

    public void CheckpointFailed(CheckpointFailure failure)
    {
        checkpointFailures.Add(1, new KeyValuePair<string, object?>("outcome", failure switch
        {
            CheckpointFailure.Fenced => "fenced",
            CheckpointFailure.Unavailable => "unavailable",
            _ => "unknown",
        }));
        Error("checkpoint");
    }

    public void Lag(string topic, int partition, long value) => lags[new TopicPartition(topic, partition)] = value;

    public void WarmRecords(long count) => Volatile.Write(ref warmRecords, count);

    public void PendingCalls(int calls, double seconds)
    {
        pendingCalls.Record(calls);
        pendingSeconds.Record(seconds);
    }

    public void PendingInputs(long bytes) => pendingBytes.Record(bytes);

    /// <summary>Removes the lag series of a partition that this node has stopped reading.</summary>
    public void PartitionLost(string topic, int partition) => lags.TryRemove(new TopicPartition(topic, partition), out _);

    /// <param name="kind">Either "takeover" or "release".</param>
    public void ShardMoved(string kind, double seconds) => shardMoveSeconds.Record(seconds, new KeyValuePair<string, object?>("kind", kind));

    public void ShardOwned(ShardId shard, Epoch epoch) => ownedShards[shard] = epoch;

    /// <summary>Removes the series of a shard that has moved to another node.</summary>
    public void ShardLost(ShardId shard)
    {
        ownedShards.TryRemove(shard, out _);
        stations.TryRemove(shard, out _);
        Guns.Remove(shard);
        foreach (var key in windowBytes.Keys)
            if (key.Shard == shard) windowBytes.TryRemove(key, out _);
    }

    /// <summary>Sets the number of stations of a shard, including passivated stations.</summary>
    public void Stations(ShardId shard, long count) => stations[shard] = count;

    /// <summary>Sets the size in bytes of a topic's windows in one shard.</summary>
    public void WindowCache(ShardId shard, string topic, long bytes) => windowBytes[(shard, topic)] = bytes;

    public void Dispose()
    {
        Text.Dispose();
        meter.Dispose();
    }

    private static KeyValuePair<string, object?> Topic(string topic) => new("topic", topic);

    private static KeyValuePair<string, object?> Module(string module) => new("module", module);

    private static KeyValuePair<string, object?> Shard(ShardId shard) => new("shard", shard.ToString());

    private Histogram<double> Seconds(string name, string help) =>
        meter.CreateHistogram(name, null, help, null, new InstrumentAdvice<double> { HistogramBucketBoundaries = SecondsBuckets });

    private Histogram<long> Numbers(string name, string help, long[] buckets) =>
        meter.CreateHistogram(name, null, help, null, new InstrumentAdvice<long> { HistogramBucketBoundaries = buckets });

    private long Count(Instrument instrument) => Text.Sums(instrument).Sum(series => series.Count);

    private Dictionary<TKey, long> CountBy<TKey>(Instrument instrument, Func<string[], TKey> keyOf) where TKey : notnull =>
        Text.Sums(instrument).GroupBy(series => keyOf(series.Labels)).ToDictionary(group => group.Key, group => group.Sum(series => series.Count));

    private static IEnumerable<Measurement<long>> SumByTopic<TKey>(ConcurrentDictionary<TKey, long> counts, Func<TKey, string> topicOf) where TKey : notnull =>
        counts.GroupBy(entry => topicOf(entry.Key)).Select(topic => new Measurement<long>(topic.Sum(entry => entry.Value), Topic(topic.Key)));

    private IEnumerable<Measurement<long>> LagByPartition() =>
        lags.Select(entry => new Measurement<long>(entry.Value, Topic(entry.Key.Topic), new("partition", entry.Key.Partition)));
}
