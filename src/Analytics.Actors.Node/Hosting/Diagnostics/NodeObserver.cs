using System.Collections.Concurrent;
using Analytics.Actors.Charging;
using Analytics.Actors.Charging.Reliability;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Windows.Validation;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Positions;
using Analytics.Actors.Engine.Sources;
using Analytics.Actors.Modules.Diagnostics;
using Analytics.Actors.Node.Hosting.Loop;
using Analytics.Actors.Node.Hosting.Producing;
using Analytics.Actors.Node.LogEvents;
using Analytics.Actors.Node.Metrics;
using Analytics.Actors.Node.Texts;
using Microsoft.Extensions.Logging;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Node.Hosting.Diagnostics;

/// <summary>
/// Turns a node's events into metrics, log entries and the list of recent problems. It never affects processing. Its methods are called
/// from several threads.
/// </summary>
internal sealed class NodeObserver : IDisposable
{
    private readonly HashSet<string> reportedLosses = [];
    private readonly FetchedOffsets fetchedOffsets = new();
    private readonly ILogger logger;
    private readonly string node;
    private readonly TimeProvider time;
    private readonly ConcurrentDictionary<string, long> misplacedLogMs = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, bool> warnedOfErasing = new(StringComparer.Ordinal);
    private readonly WarningLog warnings;
    private readonly OrderWarnings orderWarnings;
    private string? storeFailure;

    // The dependencies of each module, with their output topics.
    private volatile Dictionary<string, IReadOnlyList<(string Module, string Topic)>> dependencies;

    public NodeObserver(ILogger logger, PipelineConfiguration pipeline, TimeProvider time, string node = "")
    {
        this.node = node;
        this.logger = logger;
        this.time = time;
        Sending = new SendProgress(time);
        Issues = new StationIssues(time);
        Splits = new SplitBatches(time);
        NewStations = new NewStations(time);
        Sources = new ReadRates(time);
        dependencies = DependenciesOf(pipeline);
        orderWarnings = new OrderWarnings(logger, Metrics, time);
        warnings = new WarningLog(time, text =>
        {
            AddProblem("notice", "", text);
            logger.EntryWarnings(text);
        });
    }

    /// <summary>The listener that publishes this node's cluster events. Set it before the node starts.</summary>
    public Action<ClusterEvent>? ClusterListener { get; set; }

    /// <summary>Switches to the pipeline that the node runs from here on.</summary>
    public void Use(PipelineConfiguration pipeline) => dependencies = DependenciesOf(pipeline);

    /// <summary>Logs that a version was applied through this node.</summary>
    public void ConfigurationApplied(long version, string by, string comment) => logger.ConfigurationApplied(
        version, by, comment.Length == 0 ? "." : $": {comment}");

    /// <summary>Logs that the node activates a configuration version.</summary>
    public void ConfigurationTakenOver(ConfigurationVersion version) => logger.ConfigurationTakenOver(
        version.Number, version.By, version.Comment.Length == 0 ? "." : $": {version.Comment}");

    private static Dictionary<string, IReadOnlyList<(string Module, string Topic)>> DependenciesOf(PipelineConfiguration pipeline) =>
        pipeline.Modules.Values.ToDictionary(
        module => module.Name,
        IReadOnlyList<(string, string)> (module) => module.DependsOn.Select(name => (name, pipeline.Modules[name].OutputTopic)).ToList(),
        StringComparer.Ordinal);

    public NodeMetrics Metrics { get; } = new();

    public RecentProblems Problems { get; } = new();

    public RecentActivity LastHour { get; } = new();

    /// <summary>Failed calls, dead letters and record warnings (see <see cref="WindowWarnings"/>) per station.</summary>
    public StationIssues Issues { get; }

    public SplitBatches Splits { get; }

    public NewStations NewStations { get; }

    public SendProgress Sending { get; }

    public ReadRates Sources { get; }

    /// <summary>Why the last store operation failed; null if it succeeded.</summary>
    public string? StoreFailure => Volatile.Read(ref storeFailure);

    /// <summary>The first loss of commits that a takeover has found, or null. It stays until the node restarts.</summary>
    public string? StoreLoss { get; private set; }

    /// <summary>True once an output may have exceeded the size limit of its topic.</summary>
    public bool HasLargeOutputs { get; private set; }

    /// <summary>The last failure of a loop, or null while all loops run.</summary>
    public string? Failure { get; private set; }

    /// <summary>Handles shard events in order. The shard executors call this concurrently.</summary>
    public void OnEvents(IReadOnlyList<ShardEvent> events, long nowMs)
    {
        // Frequent counts are summed here, so that the executors update the shared totals only once per call of this method.
        var calls = default(ActivityBucket);
        var outcomes = 0;
        var processed = new ProcessedInputs(Metrics);
        foreach (var shardEvent in events)
        {
            switch (shardEvent)
            {
                case OutcomeAccepted accepted:
                    outcomes++;
                    logger.BatchOutcomeAdded(accepted.Station, accepted.BatchId, accepted.Module);
                    break;
                case CallEnded ended:
                    calls = calls.WithCall(ended.Outcome, ended.IsFinal, Math.Max(0, nowMs - ended.InputMs));
                    if (ended.IsFinal) processed.Add(ended.Module, ended.Outcome, nowMs - ended.InputMs);
                    OnCallEnded(ended);
                    break;
                case HandlerCallEnded ended:
                    calls = calls.WithCall(ended.Outcome, ended.IsFinal, Math.Max(0, nowMs - ended.InputMs));
                    if (ended.IsFinal) processed.Add(ended.Handler, ended.Outcome, nowMs - ended.InputMs);
                    OnHandlerCallEnded(ended);
                    break;
                case ForecastScored scored:
                    Metrics.Forecasts.Add(scored.Module, scored.Scores);
                    break;
                case BatchOpened opened:
                    Metrics.BatchOpened();
                    logger.BatchOpened(opened.BatchId, opened.Module, opened.Expected);
                    break;
                case BatchCompleted completed:
                    Metrics.BatchEnded(completed.Module, timedOut: false, completed.Results);
                    if (completed.IsWhole) Metrics.BatchWasWhole();
                    break;
                case BatchTimedOut timedOut:
                    Metrics.BatchEnded(timedOut.Module, timedOut: true, timedOut.Results);
                    AddProblem("batch-timeout", "",
                        $"Batch {timedOut.BatchId} of module {timedOut.Module} timed out with results from {timedOut.Results} of "
                        + $"{timedOut.Expected} stations. {SplitBatches.Explain(timedOut.Cause, timedOut.Station)}");
                    if (timedOut is { Expected: > 1, Cause: not SplitCause.RemovedModule })
                        Splits.Add(timedOut.Module, timedOut.Cause, timedOut.BatchId, timedOut.Station);
                    logger.BatchTimedOut(timedOut.BatchId, timedOut.Module, timedOut.Results, timedOut.Expected);
                    break;
                case UploadDivided divided:
                    HasLargeOutputs = true;
                    Splits.Add(divided.Module, SplitCause.Size, divided.BatchId, divided.Topic);
                    logger.UploadDivided(divided.BatchId, divided.Module, divided.Bytes, divided.Parts);
                    break;
                case Uploaded uploaded:
                    Metrics.Uploaded(uploaded.Topic);
                    calls = calls with { Uploads = calls.Uploads + 1 };
                    break;
                case DeadLettered dead:
                    LastHour.DeadLettered(nowMs);
                    if (dead.DeadLetter.Reason.Code is DeadLetter.UploadTooLarge or DeadLetter.PayloadRefused or DeadLetter.HandlerFailed)
                        HasLargeOutputs = true;
                    Metrics.DeadLettered(dead.DeadLetter.Source.Topic, dead.DeadLetter.Reason.Code);
                    if (dead.DeadLetter is { Station.Length: > 0, Form: not RejectedForm.Internal })
                        Issues.Add(dead.DeadLetter.Station, dead.DeadLetter.Source.Topic, StationIssue.DeadLetter,
                            $"{dead.DeadLetter.Reason}");
                    AddProblem(StationIssue.DeadLetter, dead.DeadLetter.Station,
                        $"{dead.DeadLetter.Source} offset {dead.DeadLetter.Offset} item {dead.DeadLetter.Index}: {dead.DeadLetter.Reason}");
                    logger.DeadLetter(dead.DeadLetter.Source, dead.DeadLetter.Offset, dead.DeadLetter.Index, dead.DeadLetter.Reason);
                    break;
                case DeadLetterClosed closed:
                    logger.DeadLetterClosed(closed.Id, closed.State, closed.By);
                    break;
                case StationCommandExecuted executed:
                    // One reset can cover all stations, and the audit log has its request.
                    if (executed.Command != StationCommand.ResetState) logger.StationCommandExecuted(executed.Station, executed.Command, executed.By);
                    break;
                case RecordMissing missing:
                    Metrics.RecordsMissing(missing.Source.Topic, 1);
                    AddProblem("record-missing", "", $"Shard {missing.Shard} never received offset {missing.Offset} of {missing.Source}.");
                    logger.RecordMissing(missing.Shard, missing.Offset, missing.Source);
                    break;
                case BatchRevised revised:
                    Metrics.BatchRevised();
                    logger.BatchRevised(revised.BatchId, revised.Module, revised.Revision, revised.Results);
                    break;
                case BatchEvicted forgotten:
                    Metrics.BatchForgotten();
                    AddProblem("batch-forgotten", "",
                        $"Batch {forgotten.BatchId} of module {forgotten.Module} was evicted because too many batches are waiting for late outcomes.");
                    logger.BatchForgotten(forgotten.BatchId, forgotten.Module);
                    break;
                case RecordMisplaced misplaced:
                    Metrics.RecordMisplaced(misplaced.Partition);
                    LogMisplaced(misplaced, nowMs);
                    break;
                case OutcomeLate late:
                    Metrics.BatchOutcomesLate(1);
                    logger.OutcomeLate(late.Station, late.BatchId, late.Module);
                    break;
                case WarmingFinished warmed:
                    logger.WarmingFinished(warmed.Shard);
                    break;
                case OutputRolledBack output:
                    logger.OutputTakenBack(output.Origin, output.Topic, output.Shard);
                    break;
                case WarningsRaised raised:
                    foreach (var (kind, what, count) in raised.Warnings.Describe(raised.Station))
                    {
                        Metrics.RecordWarning(raised.Topic, kind, count);
                        // Each shard reports it once, and the log needs it only once.
                        if (kind != WindowWarnings.ErasedKind || warnedOfErasing.TryAdd(raised.Topic, true))
                            warnings.Add(raised.Topic, kind, what, count);
                        if (raised.Station.Length > 0 || WindowWarnings.SuggestsConfigChange(kind))
                            Issues.Add(raised.Station, raised.Topic, kind, WindowWarnings.Format(count, what), raised.Warnings.OtherTimeMs);
                    }

                    break;
                case ChargerWarned warned:
                    Note(warned);
                    break;
                case SourceSilent silent:
                    Note(silent);
                    break;
                case StationAppeared appeared:
                    NewStations.Add(appeared.Station);
                    break;
                case TombstoneIgnored empty:
                    Metrics.RecordWithoutValue(empty.Source.Topic);
                    break;
                case RecordFiltered skipped:
                    Metrics.RecordSkipped(skipped.Topic);
                    break;
                case TimerChanged change:
                    Metrics.Effects.Timer(change.Module, change.DueMs is null ? "canceled" : "set");
                    break;
                case TimerFired { Module: { } module }:
                    Metrics.Effects.Timer(module, "fired");
                    break;
                case ItemsSent sent:
                    Metrics.Effects.Items(sent.Module, sent.Topic, sent.Items.Count);
                    break;
                case OrderLate late:
                    Metrics.LateItems(late.Topic, late.Count);
                    break;
                case RecordsOutOfOrder records:
                    orderWarnings.Add(records);
                    break;
                case TableAfterHistory table:
                    orderWarnings.Add(table);
                    break;
                case ResultsNotAwaited results:
                    orderWarnings.Add(results);
                    break;
                case InputStalled stalled:
                    orderWarnings.Add(stalled);
                    break;
                case GlobalCached cached:
                    logger.GlobalCached(cached.Topic, cached.Shard);
                    break;
                case GlobalApplied applied:
                    logger.GlobalApplied(applied.Topic, applied.Count, applied.Shard);
                    break;
                default:
                    break;
            }
        }

        processed.Flush();
        if (outcomes > 0) Metrics.OutcomesAccepted(outcomes);
        if (calls != default) LastHour.Add(nowMs, calls);
    }

    /// <summary>Records the inputs of module calls. A retry has the same input and is not counted again.</summary>
    public void CallsBegin(ReadOnlySpan<ModuleCall> calls)
    {
        for (int first = 0, end; first < calls.Length; first = end)
        {
            var (module, quality, count) = (calls[first].Module, calls[first].Input.Quality, 0);
            for (end = first; end < calls.Length && ReferenceEquals(calls[end].Input.Quality, quality) && calls[end].Module.Name == module.Name; end++)
                if (calls[end].Id.Attempt <= 1) count++;
            // The input of a batch handler has no topics, so it would distort the data quality metrics.
            if (count == 0 || module.HandlerOf is not null) continue;
            Metrics.InputAssembled(module.Name, quality, count);
            if (!dependencies.TryGetValue(module.Name, out var needed)) continue;
            for (var index = 0; index < needed.Count; index++)
                Metrics.DependencySeen(module.Name, needed[index].Module, quality.AvailableTopics.Contains(needed[index].Topic), count);
        }
    }

    /// <summary>Records an attempt that has ended or timed out. It runs on the pool's threads.</summary>
    public void CallFinished(string module, TimeSpan elapsed, CallOutcomeKind outcome) =>
        Metrics.CallFinished(module, elapsed.TotalSeconds, outcome);

    public void Fetched(FetchedRange range)
    {
        var partition = range.Partition;
        var count = fetchedOffsets.CountNew(range);
        if (count == 0) return;
        Sources.Fetched(partition, count, range.LastTimestampMs);
        LastHour.Fetched(time.GetUtcNow().ToUnixTimeMilliseconds(), count);
        Metrics.RecordsFetched(partition.Topic, count);
        logger.RecordsFetched(count, partition.Topic);
    }

    public void SendBegins() => Sending.Begun();

    /// <summary>Records the delivery report of a message.</summary>
    public void SendEnded(string topic, TimeSpan elapsed, bool sent)
    {
        Sending.Ended(sent);
        if (sent) Metrics.Produced(topic, elapsed.TotalSeconds);
    }

    public void Committed(IReadOnlyList<ShardCheckpoint> checkpoints, IReadOnlyList<CheckpointOutcome> outcomes, TimeSpan elapsed)
    {
        storeFailure = null;
        var bytes = 0L;
        foreach (var checkpoint in checkpoints)
        {
            bytes += checkpoint.ShardState.Length;
            foreach (var entity in checkpoint.Entities) bytes += entity.State?.Length ?? 0;
            foreach (var entry in checkpoint.OutboxAdded) bytes += entry.Value.Length;
        }

        Metrics.CheckpointCommitted(elapsed.TotalSeconds, bytes, checkpoints.Count);
        foreach (var outcome in outcomes)
        {
            if (outcome == CheckpointOutcome.Fenced) Metrics.CheckpointFailed(CheckpointFailure.Fenced);
        }
    }

    public void CommitFailed(CheckpointFailure failure, string reason)
    {
        Metrics.CheckpointFailed(failure);
        // Every executor retries every second, and the repeats would displace all other problems.
        if (Interlocked.Exchange(ref storeFailure, reason) == reason) return;
        AddProblem("store", "",
            failure == CheckpointFailure.Unavailable
                ? $"A checkpoint failed: {reason}" : $"A checkpoint may or may not have been committed: {reason}");
    }

    public void TookOver(ShardId shard, string? failure)
    {
        storeFailure = failure;
        if (failure is not null) AddProblem("store", "", $"Cannot take over shard {shard}: {failure}");
    }

    public void NodeLost(string text) => AddProblem("node-lost", "", text);

    public void CommitsLost(string loss)
    {
        // Every takeover reports a stored loss.
        lock (reportedLosses)
            if (!reportedLosses.Add(loss)) return;
        StoreLoss ??= loss;
        AddProblem("store", "", loss);
        logger.CommitsLost(loss);
    }

    /// <summary>Records a completed takeover and the time since the shard's assignment.</summary>
    public void ShardTakenOver(ShardId shard, TimeSpan took)
    {
        Metrics.ShardMoved("takeover", took.TotalSeconds);
        logger.ShardTakenOver(shard, took.TotalMilliseconds);
        ReportEvent("takenOver", shard, took, "");
    }

    /// <param name="wasRunning">Whether the takeover had completed. False if the shard was only assigned.</param>
    /// <param name="took">The time since the revocation, or null if the shard was not revoked.</param>
    public void ShardReleased(ReleaseShard release, bool wasRunning, TimeSpan? took)
    {
        var shard = release.Shard;
        var isGraceful = release.IsGraceful;
        var isUnfinished = release.CallsUnfinished + release.OutputsUnsent > 0;
        if (isUnfinished) Warn(ShardMoveTracker.Explain(release));
        logger.ShardReleased(shard, isGraceful ? "gracefully" : "without a final checkpoint");
        if (!wasRunning) return;
        if (isGraceful && took is { } elapsed) Metrics.ShardMoved("release", elapsed.TotalSeconds);
        ReportEvent(isGraceful ? "released" : "lost", shard, isGraceful ? took : null,
            isUnfinished ? $"{release.CallsUnfinished} calls and {release.OutputsUnsent} outputs were not finished" : "");
    }

    public void ShardFenced(ShardId shard, Epoch epoch)
    {
        AddProblem("warning", "", $"Shard {shard} was fenced in epoch {epoch}.");
        logger.ShardFenced(shard, epoch);
        ReportEvent("fenced", shard, null, $"epoch {epoch}");
    }

    /// <summary>Adds an event of a module's outage to the cluster's event log.</summary>
    public void ModuleEvent(string kind, TimeSpan? took, string text, bool isProblem)
    {
        if (isProblem) AddProblem("outage", "", text);
        ReportEvent(kind, null, took, text);
    }

    public void CallsLost(string module, string text)
    {
        logger.CallsLost(module, text);
        ModuleEvent("callsLost", null, $"Module {module}: {text}", isProblem: true);
    }

    private void ReportEvent(string kind, ShardId? shard, TimeSpan? took, string detail) =>
        ClusterListener?.Invoke(
            new ClusterEvent(kind, node, shard, took is { } elapsed ? (long)elapsed.TotalMilliseconds : null, "", detail));

    private void Note(ChargerWarned warned)
    {
        var warning = warned.Warning;
        var text = warning.Describe(warned.Charger);
        Metrics.RecordWarning(warned.Topic, warning.Name, 1);
        warnings.Add(
            warned.Topic, warning.Name, count => $"{text} ({warning.Name}{(count > 1 ? $", the latest of {count} warnings" : "")})", 1);
        Issues.Add(warned.Charger, warned.Topic, warning.Name, text, kwh: double.IsNaN(warning.Kwh) ? 0 : warning.Kwh);
    }

    private void Note(SourceSilent silent)
    {
        var text = SilenceText.Of(silent);
        if (silent.UntilMs is null) logger.SourceSilent(text, silent.Shard);
        else logger.SourceResumed(text, silent.Shard);
        AddProblem(SilenceText.Reason, "", text);
    }

    // A producer that uses the wrong key does so for every record. Log once per minute and topic, with the count.
    private void LogMisplaced(RecordMisplaced record, long nowMs)
    {
        var topic = record.Partition.Topic;
        // Another executor may have logged at a slightly later time than this one has read from the clock.
        var isKnown = misplacedLogMs.TryGetValue(topic, out var loggedMs);
        if (isKnown && Math.Abs(nowMs - loggedMs) < 60_000) return;
        if (!(isKnown ? misplacedLogMs.TryUpdate(topic, nowMs, loggedMs) : misplacedLogMs.TryAdd(topic, nowMs))) return;
        var count = Metrics.MisplacedByPartition.Sum(partition => partition.Key.Topic == topic ? partition.Value : 0);
        var text = $"Topic {topic} is declared as keyed by station, but {count} records since startup were in the wrong partition or had a different key. "
            + $"The latest is offset {record.Offset} of {record.Partition}. These records are still applied, but forwarding them is slower. "
            + "Configure the producer to use the station id as the key and the murmur2 partitioner (the default of Kafka's Java client).";
        AddProblem("misplaced", "", text);
        logger.RecordMisplaced(text);
    }

    /// <summary>
    /// Records that a source partition was opened. Either it is consumed in this incarnation, or its shards wait for an operator.
    /// </summary>
    /// <param name="before">The previous row in the store, or null if the partition had never been read.</param>
    /// <param name="gap">The reason why consumption resumes at a different offset, or null if it does not.</param>
    public void SourceOpened(SourceOpening opened, PartitionRow? before, PartitionRow row, bool isGrown, GapReason? gap)
    {
        var partition = opened.Partition;
        if (row.IsStopped)
        {
            PartitionStopped(partition,
                $"A shard is at offset {row.GapFrom}, which is out of range, and the topic's outOfRange policy is \"stop\" ({row.GapReason.TrimEnd('.')}). "
                + HowToSet(partition));
            return;
        }

        PartitionRead(partition);
        if (isGrown) logger.NewPartition(partition, opened.Begin);
        else if (before?.Incarnation != row.Incarnation)
            logger.SourcePositioned(partition, opened.Begin, opened.Incarnation);
        if (gap is { } reason && row.GapFrom >= 0) Gap(opened, row.GapFrom, row.GapTo, reason, row.GapReason);
    }

    public void Warming(TopicPartition partition, long next, long until) => logger.Warming(partition, next, until);

    /// <summary>
    /// Records that a partition is stopped until an operator intervenes. A repeated call with the same reason is not logged again.
    /// </summary>
    public void PartitionStopped(TopicPartition partition, string reason)
    {
        var isKnown = Metrics.StoppedPartitions.GetValueOrDefault(partition) == reason;
        Metrics.PartitionStopped(partition, reason);
        if (isKnown) return;
        AddProblem("partition-stopped", "", $"{partition}: {reason}");
        logger.PartitionStopped(partition, reason);
    }

    /// <summary>Clears the stopped state of a partition that is being consumed or that has left this node.</summary>
    public void PartitionRead(TopicPartition partition) => Metrics.PartitionStarted(partition);

    /// <summary>Records that consumption resumes at a different offset.</summary>
    private void Gap(SourceOpening opened, long from, long to, GapReason reason, string text)
    {
        var partition = opened.Partition;
        // A re-created topic starts below the old position, so the number of lost records is unknown.
        Metrics.GapSkipped(partition.Topic, reason, opened.Numbering.CountBetween(from, to));
        AddProblem("gap", "", $"Partition {partition} resumes at offset {to} instead of {from}: {text}");
        ReportEvent("gap", null, null, $"{partition} resumes at offset {to} instead of {from}: {text}");
        logger.Gap(partition, to, from, text);
    }

    private static string HowToSet(TopicPartition partition) =>
        $"To choose where to resume, run: analytics positions set {partition.Topic} --partition {partition.Partition} --to earliest|latest|TIME";

    public void Warn(string text)
    {
        AddProblem("warning", "", text);
        logger.NodeWarning(text);
    }

    public void ShardFailed(ShardFailed failed)
    {
        var cause = ShardStatus.Describe(failed.Failure);
        AddProblem("failure", "", cause);
        logger.ShardFailed(failed.Failure, failed.Shard, failed.PauseMs / 1000.0, cause);
    }

    public void LoopFailed(Exception failure)
    {
        Failure = failure.ToString();
        AddProblem("failure", "", failure.Message);
        logger.LoopFailed(failure);
    }

    public void Dispose()
    {
        warnings.Dispose();
        Metrics.Dispose();
    }

    private void OnCallEnded(CallEnded ended)
    {
        if (ended.Outcome is CallOutcomeKind.Result or CallOutcomeKind.Nothing)
        {
            Issues.Resolve(ended.Station, ended.Module, StationIssue.Call);
            return;
        }

        if (ended.IsFinal) Issues.Add(ended.Station, ended.Module, StationIssue.Call, ended.Reason);
        var again = ended.IsFinal ? "" : " (retrying)";
        AddProblem(ended.Outcome == CallOutcomeKind.Timeout ? "call-timeout" : StationIssue.Call, ended.Station,
            $"{ended.Module}: {ended.Reason}{again}");
        logger.CallFailed(ended.Module, ended.Station, ended.Reason, again);
    }

    private void OnHandlerCallEnded(HandlerCallEnded ended)
    {
        if (ended.Outcome is CallOutcomeKind.Result or CallOutcomeKind.Nothing)
        {
            logger.HandlerFinished(
                ended.Handler, ended.BatchId, ended.Revision, ended.Outcome == CallOutcomeKind.Result ? "an upload" : "no upload");
            return;
        }

        var again = ended.IsFinal ? "" : " (retrying)";
        AddProblem(ended.Outcome == CallOutcomeKind.Timeout ? "call-timeout" : StationIssue.Call, "",
            $"{ended.Handler}, batch {ended.BatchId}: {ended.Reason}{again}");
        logger.HandlerFailed(ended.Handler, ended.BatchId, ended.Revision, ended.Reason, again);
    }

    public void AddProblem(string kind, string station, string text) => Problems.Add(new Problem(time.GetUtcNow(), kind, station, text));
}
