using System.Globalization;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Tool.Demo.Fleet;

namespace Analytics.Actors.Tool.Demo.Verification;

/// <summary>
/// The demo's end-to-end checker. It derives the expected effects from the records that Kafka acknowledged, and compares them with the
/// shards' applied checksums and with the uploads and dead letters read back from Kafka. Times are milliseconds on the caller's clock.
/// Memory is bounded: records are evicted after <see cref="KeepMs"/>, and only counters remain. The class is thread-safe, because the
/// producer and the consumers report from their own threads.
/// </summary>
internal sealed class DemoLedger
{
    private const int ExamplesKept = 10, ExamplesShown = 20;

    // The reason code of a result that arrived after its batch's deadline. It indicates an overloaded machine and not an invalid record.
    private const string LateOutcomeCode = "late-answer";
    private const int DeadLettersKept = 200_000;
    private const int PendingKept = 200_000;

    private readonly Lock gate = new();
    private readonly int shardCount;
    private readonly PipelineConfiguration pipeline;
    private readonly LedgerModule[] modules;
    private readonly Dictionary<string, LedgerModule> modulesByOutput = [];
    private readonly Dictionary<string, int> topicIndexes = [];
    private readonly Dictionary<string, LedgerStation> stations = [];
    private readonly bool[] globalTopics;
    private readonly Dictionary<(string Topic, int Partition), AcknowledgedRecords> records = [];
    private readonly Dictionary<ChecksumKey, EventChecksum> expected = [];
    private readonly HashSet<DeadLetterKey> deadLettersExpected = [];
    private readonly Dictionary<DeadLetterKey, int> deadLettersRead = [];
    private readonly Dictionary<(string Store, int Shard, string Topic, int Partition), long> sequences = [];
    private readonly Dictionary<(int Module, string BatchId), OpenBatch> openBatches = [];
    private readonly Dictionary<string, List<(DemoUpload Upload, LedgerModule Module, long ReadMs)>> waiting = [];
    private readonly Dictionary<string, (long Count, List<string> Examples)> faults = [];
    private readonly SortedDictionary<string, long> badRecords = [];
    private readonly List<string> produceFailures = [];
    private readonly LatencyDetails latency = new();
    private readonly BurstLatency bursts = new();
    private long recordsIn, recordsRejected, eventsExpected, deadLetterReads, uploadsRead, uploadRepeats, uploadsUnchecked, resultsRead;
    private long lateOutcomes, outputRepeats;
    private string? firstRepeat;
    private long produceFailed, faultCount, waitingCount, sweptAtMs;

    /// <param name="pipeline">Defines the enabled modules, their required topics and their output topics.</param>
    /// <param name="shardCount">The number of shards, which determines a station's shard.</param>
    public DemoLedger(PipelineConfiguration pipeline, int shardCount)
    {
        this.pipeline = pipeline;
        this.shardCount = shardCount;
        foreach (var topic in pipeline.Topics.Keys) topicIndexes.Add(topic, topicIndexes.Count);
        globalTopics = new bool[topicIndexes.Count];
        var enabled = pipeline.Modules.Values.Where(module => module.Enabled).ToArray();
        if (enabled.Length > 64) throw new ArgumentException("The demo can check at most 64 enabled modules.", nameof(pipeline));
        modules = [.. enabled.Select((module, index) => new LedgerModule(module, index, pipeline, topicIndexes))];
        foreach (var module in modules) modulesByOutput[module.Configuration.OutputTopic] = module;
    }

    /// <summary>True if a repeated output is a fault. Otherwise it is dropped by its origin, as a consumer would drop it.</summary>
    public bool IsExactlyOnce { get; init; }

    public InjectedFaults Injected { get; init; }

    /// <summary>How long records and outputs are kept, in milliseconds.</summary>
    public long KeepMs { get; init; } = 600_000;

    /// <summary>The end of the warm-up. The report shows the latencies that start from this time on separately.</summary>
    public long SteadyFromMs { get; set; }

    private sealed class LedgerModule
    {
        private readonly ExecutionPlans plans;

        public LedgerModule(
            ModuleConfiguration configuration, int index, PipelineConfiguration pipeline, Dictionary<string, int> topicIndexes)
        {
            Configuration = configuration;
            Index = index;
            Required = [.. configuration.RequiredTopics.Select(topic => topicIndexes[topic])];
            var waitsForTrigger = configuration.OnIncomplete == IncompletePolicy.Wait
                && !configuration.RequiredTopics.All(configuration.IsTriggeredBy);
            LaterTriggers = waitsForTrigger ? [.. configuration.Topics.Union(configuration.TriggerTopics ?? [])
                .Where(configuration.IsTriggeredBy).Select(topic => topicIndexes[topic])] : [];
            plans = pipeline.Plans;
            Causes = [.. pipeline.Topics.Values.Where(topic => topic.OutputOf is null && InPlanOf(topic.Name) is not null)
                .Select(topic => topicIndexes[topic.Name])];
        }

        public ModuleConfiguration Configuration { get; }
        public int Index { get; }
        public ulong Bit => 1UL << Index;
        public int[] Required { get; }

        /// <summary>
        /// The topics of which the module needs another record once its input is complete. Empty if completing the input calls it.
        /// </summary>
        public int[] LaterTriggers { get; }

        /// <summary>
        /// The source topics that trigger the module, also through dependencies. Their records decide whether its input is complete.
        /// </summary>
        public int[] Causes { get; }

        public bool IsLegacy => Configuration.UploadFormat == UploadFormat.Legacy;

        /// <summary>Returns the module's entry in the topic's execution plan, or null if the topic does not trigger the module.</summary>
        public PlanStep? InPlanOf(string topic) => plans.Of(topic).Find(Configuration.Name);
    }

    private sealed class LedgerStation(int shard, int topics, int modules)
    {
        public int Shard { get; } = shard;
        public bool[] Topics { get; } = new bool[topics];
        public long[] LastArrivalMs { get; } = new long[topics];
        public long?[] ReadyAtMs { get; } = new long?[modules];
        public ulong Called { get; set; }
        public OrderSeconds? Orders { get; set; }
    }

    /// <summary>Records that Kafka has acknowledged a record. Call this once per record, from the producer's delivery report.</summary>
    public void Acknowledged(DemoRecord record, int partition, long offset, long ackMs)
    {
        lock (gate)
        {
            var expectation = record.Expectation;
            ref var log = ref CollectionsMarshal.GetValueRefOrAddDefault(records, (record.Topic, partition), out _);
            log ??= new AcknowledgedRecords();
            if (!log.Add(offset, expectation, ackMs, KeepMs))
            {
                Fault("an offset was acknowledged twice", $"{record.Topic}:{partition}:{offset}");
                return;
            }

            recordsIn++;
            if (expectation.IsRejectedWhole) recordsRejected++;
            if (expectation.Bad is { } kind)
            {
                badRecords[kind.ToString()] = badRecords.GetValueOrDefault(kind.ToString()) + 1;
                foreach (var rejection in expectation.Rejections)
                    deadLettersExpected.Add(new DeadLetterKey(record.Topic, partition, offset, rejection.Index, rejection.Code));
            }

            if (expectation.IsGlobal)
            {
                for (var shard = 0; shard < shardCount; shard++)
                    Expect(new ChecksumKey(shard, record.Topic, partition), new EventOffset(offset, 0, 0));
                GlobalArrived(record.Topic, ackMs);
            }

            foreach (var stationEvent in expectation.Events)
            {
                var station = Station(stationEvent.Station);
                Expect(new ChecksumKey(station.Shard, record.Topic, partition), new EventOffset(offset, stationEvent.Index, 0));
                Arrived(station, record.Topic, ackMs);
                if (IsOrders(record.Topic)) (station.Orders ??= new OrderSeconds()).Acknowledged(record.TimestampMs, ackMs);
            }

            if (waiting.Count > 0) CheckWaiting(Trigger(record.Topic, partition, offset));
        }
    }

    /// <summary>Records a failed delivery. The record may or may not be in Kafka, so the ledger cannot be reconciled.</summary>
    public void ProduceFailed(DemoRecord record, string reason)
    {
        lock (gate)
        {
            produceFailed++;
            if (produceFailures.Count < ExamplesKept) produceFailures.Add($"{record.Topic}: {reason}");
        }
    }

    /// <summary>Checks a record that was read back from an output topic.</summary>
    public void UploadRead(UploadRecord record)
    {
        lock (gate)
        {
            var place = $"{record.Topic}:{record.Partition}:{record.Offset}";
            if (!modulesByOutput.TryGetValue(record.Topic, out var module))
            {
                Fault("an upload's topic belongs to no enabled module", place);
                return;
            }

            if (IsDuplicate(record.Topic, record.Origin, place))
            {
                uploadRepeats++;
                return;
            }

            uploadsRead++;
            // An empty record has nothing to compare.
            if (record.Value.IsEmpty) return;
            // A batch handler chooses the format of its uploads.
            if (module.Configuration.Handler is not null)
            {
                uploadsUnchecked++;
                return;
            }

            var (upload, fault) = DemoUpload.Read(record.Value);
            if (upload is null)
            {
                Fault(fault!, place);
                return;
            }

            // The module has no batches, or an interval or global data triggered the call instead of a batch's record.
            if (upload.SingleStation is not null || module.Configuration.Batch.Kind == BatchKind.None)
            {
                if (upload.SingleStation is null || upload.Module != module.Configuration.Name || !upload.HasTimestamp)
                    Fault("a single-station result has no station_id, module or timestamp", place);
                else RecordResults(module, record, [upload.SingleStation]);
                return;
            }

            var alone = BatchCheck.CheckFormat(upload, module.Configuration.Name, module.IsLegacy);
            foreach (var found in alone) Fault(found, place);
            if (upload.Stations is null || upload.Failed is null || upload.Missing is null || upload.BatchId is null
                || upload.Revision is null) return;
            RecordResults(module, record, upload.Stations);
            if (module.Configuration.Batch.Kind != BatchKind.Record)
            {
                uploadsUnchecked++;
                return;
            }

            if (Check(upload, module, record.ReadMs) || waitingCount >= PendingKept) return;
            // The producer's thread may not have reported the acknowledgement yet.
            ref var list = ref CollectionsMarshal.GetValueRefOrAddDefault(waiting, upload.BatchId, out _);
            (list ??= []).Add((upload, module, record.ReadMs));
            waitingCount++;
        }
    }

    /// <summary>Records a dead letter that was read back.</summary>
    /// <param name="origin">The <c>aa-origin</c> header, if present. It identifies a duplicate of the same outbox entry.</param>
    /// <param name="topic">The topic from which the dead letter was read, for duplicate detection.</param>
    public void DeadLetterRead(DeadLetterKey key, string? origin = null, string topic = "")
    {
        lock (gate)
        {
            if (origin is not null && IsDuplicate(topic, origin, key.ToString())) return;
            if (key.Code == LateOutcomeCode)
            {
                lateOutcomes++;
                return;
            }

            deadLetterReads++;
            ref var count = ref CollectionsMarshal.GetValueRefOrAddDefault(deadLettersRead, key, out var exists);
            count++;
            if (exists || deadLettersRead.Count <= DeadLettersKept) return;
            deadLettersRead.Remove(key);
            Fault("there are more dead letters than the checker can track", key.ToString());
        }
    }

    /// <summary>
    /// The number of dead letters for results that arrived after their batch had expired. They are counted separately from those of invalid
    /// records.
    /// </summary>
    public long LateOutcomes
    {
        get { lock (gate) return lateOutcomes; }
    }

    /// <summary>The counters so far.</summary>
    public LedgerProgress Progress()
    {
        lock (gate)
        {
            return new LedgerProgress(deadLetterReads, uploadsRead, faultCount)
            {
                Latency = LatencyReport.IfAny(latency.Steady),
                BetweenBursts = LatencyReport.IfAny(bursts.Steady),
                DuringBursts = LatencyReport.IfAny(bursts.Burst),
            };
        }
    }

    /// <summary>
    /// Returns true if the shards have applied every acknowledged record and all expected dead letters have been read, so the demo can end.
    /// </summary>
    public bool IsReconciled(IReadOnlyList<AppliedChecksum> checksums)
    {
        lock (gate)
        {
            var applied = ChecksumComparison.Sum(checksums, IsSource);
            return expected.Count == applied.Count
                && expected.All(entry => applied.TryGetValue(entry.Key, out var checksum) && checksum == entry.Value)
                && deadLettersExpected.All(deadLettersRead.ContainsKey);
        }
    }

    /// <summary>Compares the acknowledged records with the results. Call it after processing has finished.</summary>
    public DemoReport Report(IReadOnlyList<AppliedChecksum> checksums)
    {
        lock (gate)
        {
            var applied = ChecksumComparison.Sum(checksums, IsSource);
            Injected.ApplyTo(applied, key => PlacesOf(key).Places);
            var differences = ChecksumComparison.Compare(expected, applied, PlacesOf);
            var deadLetters = DeadLetterComparison.Compare(deadLettersExpected, deadLettersRead);
            foreach (var (batchId, uploads) in waiting)
                foreach (var _ in uploads) Fault("an upload refers to a record that was never acknowledged", batchId);
            waiting.Clear();
            waitingCount = 0;
            var lost = differences.Sum(difference => difference.Lost);
            var duplicated = differences.Sum(difference => difference.Duplicated);
            var shares = modules.Select(Share).ToArray();
            var uploadFaults = faults.Select(fault => new UploadFault(fault.Key, fault.Value.Count, fault.Value.Examples))
                .OrderBy(fault => fault.Fault, StringComparer.Ordinal).ToArray();
            var planted = LedgerSelfCheck.Run();
            return new DemoReport
            {
                RecordsIn = recordsIn,
                RecordsRejected = recordsRejected,
                RecordsApplied = Math.Max(0, recordsIn - recordsRejected - lost),
                RecordsLost = lost,
                RecordsDuplicated = duplicated,
                PartsExpected = eventsExpected,
                PartsApplied = applied.Values.Sum(checksum => checksum.Count),
                Stations = stations.Count,
                Uploads = uploadsRead,
                ResultsRead = resultsRead,
                UploadRepeats = uploadRepeats,
                UploadsUnchecked = uploadsUnchecked,
                DeadLetters = deadLetterReads,
                BadRecords = new SortedDictionary<string, long>(badRecords),
                Differences = [.. differences.Take(ExamplesShown).Select(DifferenceReport.Of)],
                DeadLetterDifferences = DeadLetterReport.Of(deadLettersExpected.Count, deadLetters, ExamplesShown),
                UploadFaults = uploadFaults,
                Modules = shares,
                LatencyMs = LatencyReport.Of(latency.All()),
                LatencySteadyMs = LatencyReport.Of(latency.Steady),
                LatencyBetweenBurstsMs = bursts.Steady,
                LatencyDuringBurstsMs = bursts.Burst,
                BurstSeconds = bursts.BurstMs / 1000.0,
                LatencyDetailsMs = latency,
                CanaryFaults = planted,
                Checks = [.. Checks(differences, lost, duplicated, deadLetters, uploadFaults, shares), LedgerSelfCheck.Judge(planted)],
            };
        }
    }

    /// <summary>Returns the checksums that correct shards would report. For tests, and for demos without a node.</summary>
    public IReadOnlyList<AppliedChecksum> ExpectedChecksums()
    {
        lock (gate)
        {
            return [.. expected.Select(
                entry => new AppliedChecksum(entry.Key.Shard, entry.Key.Topic, entry.Key.Partition, entry.Value.Count, entry.Value.Hash))];
        }
    }

    private List<LedgerCheck> Checks(
        IReadOnlyList<ChecksumMismatch> differences, long lost, long duplicated, DeadLetterDifferences deadLetters,
        UploadFault[] uploadFaults, ModuleReport[] shares)
    {
        var checks = new List<LedgerCheck>
        {
            new("records were produced", recordsIn > 0 && produceFailed == 0,
                produceFailed == 0 ? $"{recordsIn} acknowledged" : $"{produceFailed} failed: {string.Join("; ", produceFailures)}"),
            new("every station event was applied exactly once", differences.Count == 0,
                differences.Count == 0
                    ? $"{eventsExpected} events"
                    : $"{lost} lost, {duplicated} duplicated: {string.Join("; ", differences.Take(ExamplesKept).Select(Describe))}"),
            new("the dead letters match the invalid records", deadLetters.Total == 0,
                deadLetters.Total == 0
                    ? $"{deadLettersExpected.Count} dead letters"
                    : $"{deadLetters.Missing.Count} missing, {deadLetters.Unexpected.Count} unexpected, {deadLetters.Repeated.Count} "
                        + $"repeated: {string.Join("; ", deadLetters.Missing.Concat(deadLetters.Unexpected).Concat(deadLetters.Repeated).Take(ExamplesKept))}"),
            new("every upload matches its source record", uploadFaults.Length == 0,
                uploadFaults.Length == 0
                    ? $"{uploadsRead} uploads, {resultsRead} results"
                    : string.Join("; ", uploadFaults.Select(fault => $"{fault.Count} x {fault.Fault} ({fault.Examples[0]})"))),
        };
        if (IsExactlyOnce)
        {
            checks.Add(new LedgerCheck("no upload or dead letter was repeated", outputRepeats == 0,
                outputRepeats == 0 ? $"{uploadsRead + deadLetterReads + lateOutcomes} records" : $"{outputRepeats} repeated, first {firstRepeat}"));
        }

        foreach (var share in shares)
        {
            checks.Add(new LedgerCheck(CustomModuleCheck.CheckOf(share), share.CalledShare >= ModuleReport.MinShare,
                share.ReadyStations == 0
                    ? "no station was ready"
                    : string.Create(
                        CultureInfo.InvariantCulture, $"{share.CalledStations} of {share.ReadyStations} ({share.CalledShare:P1})")));
        }

        if (shares.Length > 0)
            checks.Add(new LedgerCheck("at least one module had a ready station", shares.Any(share => share.ReadyStations > 0),
                $"{shares.Count(share => share.ReadyStations > 0)} of {shares.Length} modules"));
        return checks;
    }

    private static string Describe(ChecksumMismatch difference) => difference.Explanation.Length > 0
        ? difference.Explanation
        : $"shard {difference.Key.Shard}, {difference.Key.Topic}[{difference.Key.Partition}]: {difference.Applied.Count} applied, "
            + $"{difference.Expected.Count} expected";

    private ModuleReport Share(LedgerModule module)
    {
        var ready = 0;
        var called = 0;
        foreach (var station in stations.Values)
        {
            if (station.ReadyAtMs[module.Index] is not { } readyMs) continue;
            var isCalled = (station.Called & module.Bit) != 0;
            // Topics have no common order, so a trigger that is sent just after the required data can be applied before it.
            bool IsLater(int topic) => station.LastArrivalMs[topic] > readyMs + 1_000;
            var isTriggered = module.LaterTriggers is []
                || (module.LaterTriggers.Any(IsLater) && (module.Causes is [] || module.Causes.Any(IsLater)));
            if (isCalled || isTriggered) ready++;
            if (isCalled) called++;
        }

        return new ModuleReport(module.Configuration.Name, ready, called);
    }

    private bool IsSource(string topic) => pipeline.Topics.TryGetValue(topic, out var configuration) && configuration.OutputOf is null;

    private bool IsOrders(string topic) =>
        pipeline.Topics.TryGetValue(topic, out var configuration) && configuration.Mode == UpdateMode.Second;

    private static string Trigger(string topic, int partition, long offset) =>
        string.Create(CultureInfo.InvariantCulture, $"{topic}:{partition}:{offset}");

    private (IEnumerable<EventOffset> Places, bool AreAll) PlacesOf(ChecksumKey key) =>
        records.TryGetValue((key.Topic, key.Partition), out var log)
        ? (log.PlacesOf(key.Shard, shardCount), !log.HasDropped)
        : ([], true);

    private void Expect(ChecksumKey key, EventOffset place)
    {
        ref var checksum = ref CollectionsMarshal.GetValueRefOrAddDefault(expected, key, out _);
        checksum = checksum.With(place);
        eventsExpected++;
    }

    private LedgerStation Station(string id)
    {
        ref var station = ref CollectionsMarshal.GetValueRefOrAddDefault(stations, id, out _);
        return station ??= new LedgerStation(Murmur2.Partition(id, shardCount), topicIndexes.Count, modules.Length);
    }

    private void Arrived(LedgerStation station, string topic, long atMs)
    {
        if (!topicIndexes.TryGetValue(topic, out var index)) return;
        station.LastArrivalMs[index] = Math.Max(station.LastArrivalMs[index], atMs);
        if (station.Topics[index]) return;
        station.Topics[index] = true;
        BecomesReady(station, atMs);
    }

    private void GlobalArrived(string topic, long atMs)
    {
        if (!topicIndexes.TryGetValue(topic, out var index) || globalTopics[index]) return;
        globalTopics[index] = true;
        foreach (var station in stations.Values) BecomesReady(station, atMs);
    }

    private void BecomesReady(LedgerStation station, long atMs)
    {
        foreach (var module in modules)
        {
            if (station.ReadyAtMs[module.Index] is not null) continue;
            bool Has(int topic) => station.Topics[topic] || globalTopics[topic];
            if (module.Configuration.RequiresAny ? module.Required.Any(Has) : module.Required.All(Has))
                station.ReadyAtMs[module.Index] = atMs;
        }
    }

    // Origin sequences are gapless per shard and partition. A sequence at or below the highest one is a duplicate, and a jump means a loss.
    private bool IsDuplicate(string topic, string? originText, string place)
    {
        if (!Origin.TryParse(originText, out var origin))
        {
            Fault("an output record has no aa-origin header", place);
            return false;
        }

        ref var highest = ref CollectionsMarshal.GetValueRefOrAddDefault(
            sequences, (origin.Store, origin.Shard.Value, topic, origin.Partition), out var known);
        if (known && origin.Sequence <= highest)
        {
            outputRepeats++;
            firstRepeat ??= $"{origin} at {place}";
            return true;
        }

        if (known && origin.Sequence > highest + 1)
            Fault("the output sequence numbers have a gap", $"{place}: {origin.Sequence} after {highest}");
        highest = origin.Sequence;
        return false;
    }

    private void RecordResults(LedgerModule module, UploadRecord record, IReadOnlyList<string> resulted)
    {
        resultsRead += resulted.Count;
        foreach (var id in resulted)
        {
            // The batch check reports a station that appeared in no record.
            if (!stations.TryGetValue(id, out var station)) continue;
            station.Called |= module.Bit;
            Arrived(station, record.Topic, record.ReadMs);
        }
    }

    private void CheckWaiting(string trigger)
    {
        if (!waiting.Remove(trigger, out var uploads)) return;
        waitingCount -= uploads.Count;
        foreach (var (upload, module, readMs) in uploads) Check(upload, module, readMs);
    }

    /// <summary>Checks an upload against its batch. Returns false if the record that opened the batch is not known yet.</summary>
    private bool Check(DemoUpload upload, LedgerModule module, long readMs)
    {
        var batchId = upload.BatchId!;
        var colon = batchId.IndexOf(':', StringComparison.Ordinal);
        var topic = colon < 0 ? "" : batchId[..colon];
        if (module.InPlanOf(topic) is not { } step)
        {
            Fault("a batch comes from a topic that does not trigger the module", $"{module.Configuration.Name} {batchId}");
            return true;
        }

        var trigger = batchId.AsSpan(colon + 1);
        var second = trigger.IndexOf(':');
        if (second < 0)
        {
            // The batch comes from a result that no record triggered, or from a result that another producer wrote.
            if (Origin.TryParse(trigger.ToString(), out _)) uploadsUnchecked++;
            else Fault("a batch_id identifies neither a record nor an origin", batchId);
            return true;
        }

        if (!int.TryParse(trigger[..second], NumberStyles.None, CultureInfo.InvariantCulture, out var partition)
            || !long.TryParse(trigger[(second + 1)..], NumberStyles.None, CultureInfo.InvariantCulture, out var offset))
        {
            Fault("a batch_id identifies neither a record nor an origin", batchId);
            return true;
        }

        if (!records.TryGetValue((topic, partition), out var log)) return false;
        ref var record = ref log.Find(offset);
        if (Unsafe.IsNullRef(ref record))
        {
            if (!log.IsDropped(offset)) return false;
            uploadsUnchecked++;
            return true;
        }

        if (record.Expectation.IsGlobal)
        {
            Fault("a global record has a batch", batchId);
            return true;
        }

        var named = record.Expectation.Events;
        Settle(upload, module, topic,
            named.Count == 1 ? [named[0].Station] : [.. named.Select(stationEvent => stationEvent.Station)], ref record,
            readMs, step.WaitsFor.Length > 0);
        return true;
    }

    private void Settle(
        DemoUpload upload, LedgerModule module, string topic, IReadOnlyList<string> named, ref AcknowledgedRecord record, long readMs,
        bool isChained)
    {
        var batchId = upload.BatchId!;
        var place = $"{module.Configuration.Name} {batchId}";
        if ((record.CompleteModules & module.Bit) != 0)
        {
            Fault("a batch revision was uploaded twice", place);
            return;
        }

        var key = (module.Index, batchId);
        var before = openBatches.GetValueOrDefault(key);
        var found = BatchCheck.InBatch(upload, named, before);
        foreach (var fault in found) Fault(fault, place);
        var isFirst = before is null;
        if (isFirst || upload.Revision > before!.Revision)
        {
            if (BatchCheck.After(upload, named, before, readMs) is { } open)
            {
                openBatches[key] = open;
            }
            else
            {
                record.CompleteModules |= module.Bit;
                openBatches.Remove(key);
            }
        }

        Sweep(readMs);
        if (found.Count > 0) return;
        Measure(upload, module, topic, named, record, readMs, isChained);
    }

    private void Measure(DemoUpload upload, LedgerModule module, string topic, IReadOnlyList<string> named, AcknowledgedRecord record,
        long readMs, bool isChained)
    {
        var startMs = record.AckMs;
        var isBurst = record.Expectation.IsBurst;
        // Stations without a result may also be listed as missing. Only a batch that lasted until its deadline has timed out.
        var hasMissing = (upload.MissingCount ?? upload.Missing!.Count) > 0;
        if (upload.Revision > 1 || (hasMissing && readMs - startMs >= module.Configuration.Batch.DeadlineMs))
        {
            latency.Deadline.Add(readMs - startMs);
            // If no station was waiting for data, the batch timed out because the cluster was still working on it.
            if (isBurst && named.All(id => Station(id).ReadyAtMs[module.Index] <= startMs)) bursts.AddPeriod(startMs, readMs);
            return;
        }

        var isOrders = IsOrders(topic);
        var fromMs = startMs;
        foreach (var id in named)
        {
            var station = Station(id);
            // A trigger is completed by the batch's own record or by the last required record, whichever is later.
            if (station.ReadyAtMs[module.Index] is not { } readyAtMs)
            {
                latency.Incomplete.Add(readMs - startMs);
                return;
            }

            fromMs = Math.Max(fromMs, readyAtMs);
            if (!isOrders) continue;
            // The order's window was evicted before its upload arrived.
            if (station.Orders?.ClosedAtMs(startMs) is not { } closedAtMs) return;
            fromMs = Math.Max(fromMs, closedAtMs);
        }

        (isChained ? latency.Chained : isOrders ? latency.Orders : latency.Events).Add(readMs - fromMs);
        if (isBurst) bursts.AddPeriod(fromMs, readMs);
        if (isChained) return;
        bursts.Add(fromMs, readMs);
        (fromMs >= SteadyFromMs ? latency.Steady : latency.WarmUp).Add(readMs - fromMs);
    }

    // Without this, batches that never complete and the start times of latencies would stay forever.
    private void Sweep(long nowMs)
    {
        if (nowMs < sweptAtMs + KeepMs / 4) return;
        sweptAtMs = nowMs;
        // Records are evicted in steps, so an upload can refer to a record that is somewhat older than KeepMs.
        bursts.EvictBefore(nowMs - 2 * KeepMs);
        foreach (var key in openBatches.Where(entry => entry.Value.ReadMs < nowMs - KeepMs).Select(entry => entry.Key).ToArray())
            openBatches.Remove(key);
    }

    private void Fault(string fault, string example)
    {
        faultCount++;
        ref var entry = ref CollectionsMarshal.GetValueRefOrAddDefault(faults, fault, out _);
        entry.Examples ??= [];
        entry.Count++;
        if (entry.Examples.Count < ExamplesKept) entry.Examples.Add(example);
    }
}
