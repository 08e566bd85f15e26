using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Windows.Validation;
using Analytics.Actors.Engine.Forecasts;

namespace Analytics.Actors.Engine.Outputs;

/// <summary>A station event was applied to a window. The station is empty for a global topic.</summary>
/// <param name="IsRemoval">True if the record was a tombstone, which cleared the window.</param>
internal sealed record EventApplied(ShardId Shard, string Station, SourcePartition Source, EventOffset Place, bool IsRemoval = false)
    : ShardEvent(Shard);

/// <summary>A tombstone was ignored because its key identifies no station.</summary>
internal sealed record TombstoneIgnored(ShardId Shard, SourcePartition Source, EventOffset Place) : ShardEvent(Shard);

/// <summary>A row of a table has left a station's window.</summary>
internal sealed record RowRemoved(ShardId Shard, string Station, string Topic) : ShardEvent(Shard);

/// <summary>A record was skipped, because the transform of a declaration selects nothing in it, or because no view needs it.</summary>
internal sealed record RecordFiltered(ShardId Shard, string Topic) : ShardEvent(Shard);

/// <summary>A station event was dropped as a duplicate.</summary>
internal sealed record DuplicateDropped(ShardId Shard, SourcePartition Source, EventOffset Place) : ShardEvent(Shard);

/// <summary>A sender referred to an earlier record that never arrived. The gap is counted and reported, and processing continues.</summary>
internal sealed record RecordMissing(ShardId Shard, SourcePartition Source, long Offset) : ShardEvent(Shard);

/// <summary>The source log has lost the shard's position, and the shard skipped to a later offset.</summary>
internal sealed record SourceSkipped(ShardId Shard, SourcePartition Source, long From, long To) : ShardEvent(Shard);

/// <summary>The shard has read the warm history of all its source partitions.</summary>
internal sealed record WarmingFinished(ShardId Shard) : ShardEvent(Shard);

/// <summary>
/// The source log has lost the shard's position. The shard stops reading the partition until an operator decides where to resume.
/// </summary>
internal sealed record SourceStopped(ShardId Shard, SourcePartition Source, long Position) : ShardEvent(Shard);

/// <summary>
/// A record of a keyed topic was in the wrong partition for its stations or had the wrong key. Reports how many of its station events were
/// forwarded to other shards.
/// </summary>
internal sealed record RecordMisplaced(ShardId Shard, TopicPartition Partition, long Offset, int ForwardedCount) : ShardEvent(Shard);

/// <summary>A dead letter was written.</summary>
internal sealed record DeadLettered(ShardId Shard, DeadLetter DeadLetter) : ShardEvent(Shard);

/// <summary>An operator replayed or discarded a dead letter.</summary>
internal sealed record DeadLetterClosed(ShardId Shard, DeadLetterId Id, Checkpoints.DeadLetterState State, string By) : ShardEvent(Shard);

/// <summary>An operator command for a station was executed.</summary>
internal sealed record StationCommandExecuted(ShardId Shard, long Number, string Station, StationCommand Command, string By, string Module = "")
    : ShardEvent(Shard);

/// <summary>Stations were evicted from memory. The store holds their complete state.</summary>
internal sealed record StationsPassivated(ShardId Shard, int Count) : ShardEvent(Shard);

/// <summary>An attempt of a module call ended.</summary>
/// <param name="IsFinal">True for the final outcome; false for an error that is retried.</param>
/// <param name="InputMs">When the input was captured, in ms. The time since then covers queueing and all attempts.</param>
internal sealed record CallEnded(
    ShardId Shard, string Station, string Module, CallOutcomeKind Outcome, string Reason, bool IsFinal, long InputMs) : ShardEvent(Shard)
{
    // Boxed, because most calls have none.
    private readonly object? span;

    /// <summary>The time in the module's input. In a backlog, it is earlier than <see cref="InputMs"/>, which is the node's time.</summary>
    public long InputTimeMs { get; init; } = InputMs;

    /// <summary>True if the module has returned, but its timers or items are invalid.</summary>
    public bool IsRefused { get; init; }

    /// <summary>The number of the call's trigger in its shard.</summary>
    public long Trigger { get; init; }

    /// <summary>The event-time window that the module was called for; null if the call was not for a window.</summary>
    public EventSpan? Span { get => (EventSpan?)span; init => span = value; }
}

/// <summary>
/// A module's result was stored in the station's window for that output. Raised only with <c>ShardSettings.DetailedEvents</c>.
/// </summary>
internal sealed record OutputStored(ShardId Shard, string Station, string Topic) : ShardEvent(Shard);

/// <summary>Values of a module's forecasts were compared with the values that the station has measured.</summary>
internal sealed record ForecastScored(ShardId Shard, string Station, string Module, ForecastScores Scores) : ShardEvent(Shard);

/// <summary>The first record of a station arrived.</summary>
internal sealed record StationAppeared(ShardId Shard, string Station) : ShardEvent(Shard);

/// <summary>A record of a global topic changed the topic's window.</summary>
internal sealed record GlobalCached(ShardId Shard, string Topic) : ShardEvent(Shard);

/// <summary>
/// A record of a global topic became part of the inputs of this many stations. Stations that appear later read it from the cache.
/// </summary>
internal sealed record GlobalApplied(ShardId Shard, string Topic, int Count) : ShardEvent(Shard);

/// <summary>
/// A timer of a station or batch fired. The kind is module, order-second, incomplete, retry, interval, window, period, device, deadline or
/// revision.
/// </summary>
internal sealed record TimerFired(ShardId Shard, string Kind, string Entity) : ShardEvent(Shard)
{
    public const string OfModule = "module";

    /// <summary>The module and the name of a timer that a module has set.</summary>
    public string? Module { get; init; }

    public string? Name { get; init; }
}

/// <summary>A module has set a timer, or the timer was canceled and has no due time.</summary>
internal sealed record TimerChanged(ShardId Shard, string Station, string Module, string Name, long? DueMs) : ShardEvent(Shard);

/// <summary>A call has sent items to a declaration.</summary>
/// <param name="TimeMs">The time of the call's cause.</param>
internal sealed record ItemsSent(ShardId Shard, string Station, string Module, string Topic, long TimeMs, IReadOnlyList<OutgoingItem> Items)
    : ShardEvent(Shard);

/// <summary>A call has deleted its module's state and timers. Raised only with <c>ShardSettings.DetailedEvents</c>.</summary>
internal sealed record KeyForgotten(ShardId Shard, string Station, string Module) : ShardEvent(Shard);

/// <summary>A manifest opened a batch.</summary>
internal sealed record BatchOpened(ShardId Shard, string Module, string BatchId, int Expected) : ShardEvent(Shard);

/// <summary>
/// A station reported an outcome to a batch in its own shard. Raised only with <c>ShardSettings.DetailedEvents</c>. Other outcomes are sent
/// as messages.
/// </summary>
internal sealed record LocalOutcomeReported(ShardId Shard, Core.Protocol.BatchOutcome Message) : ShardEvent(Shard);

/// <summary>A batch accepted a station's outcome.</summary>
internal sealed record OutcomeAccepted(ShardId Shard, string Module, string BatchId, string Station) : ShardEvent(Shard);

/// <summary>A batch completed. Results is the number of stations in its upload, or 0 if no upload was sent.</summary>
/// <param name="IsWhole">False if the batch has completed at a share of its stations, or if its upload was divided.</param>
internal sealed record BatchCompleted(ShardId Shard, string Module, string BatchId, int Expected, int Results, bool IsWhole) : ShardEvent(Shard);

/// <summary>Why the first upload of a batch lacks outcomes.</summary>
internal enum SplitCause { Deadline, Straggler, StalledShard, SkippedRecord, RemovedModule, Size }

/// <summary>A batch ended without some of its outcomes. Results is the number of stations in its upload.</summary>
/// <param name="Station">One of the stations without an outcome, or empty.</param>
internal sealed record BatchTimedOut(ShardId Shard, string Module, string BatchId, int Expected, int Results, SplitCause Cause, string Station)
    : ShardEvent(Shard);

/// <summary>The late results and errors of a finished batch were uploaded as its next revision.</summary>
internal sealed record BatchRevised(ShardId Shard, string Module, string BatchId, int Revision, int Results, int Failed)
    : ShardEvent(Shard);

/// <summary>An upload of this size was too large for one record, and became several revisions.</summary>
internal sealed record UploadDivided(ShardId Shard, string Module, string BatchId, string Topic, int Bytes, int Parts) : ShardEvent(Shard);

/// <summary>A batch revision, or a replayed dead letter, waits for the module's batch handler.</summary>
/// <param name="Upload">The upload that the module would send without a handler.</param>
internal sealed record HandlerCallQueued(ShardId Shard, string Module, string BatchId, int Revision, ReadOnlyMemory<byte> Upload)
    : ShardEvent(Shard);

/// <summary>An attempt of a batch handler call ended, or the call ended without an attempt.</summary>
/// <param name="IsFinal">True for the final outcome; false for an error that is retried.</param>
/// <param name="InputMs">When the call was queued, in ms.</param>
internal sealed record HandlerCallEnded(
    ShardId Shard, string Module, string BatchId, int Revision, CallOutcomeKind Outcome, string Reason, bool IsFinal, long InputMs)
        : ShardEvent(Shard)
{
    /// <summary>The name under which metrics and logs report the handler.</summary>
    public string Handler => $"{Module}.handler";
}

/// <summary>A finished batch was evicted before its retention ended, because too many newer batches are retained.</summary>
internal sealed record BatchEvicted(ShardId Shard, string Module, string BatchId) : ShardEvent(Shard);

/// <summary>An outcome arrived too late for a revision of its finished batch.</summary>
internal sealed record OutcomeLate(ShardId Shard, string Module, string BatchId, string Station) : ShardEvent(Shard);

/// <summary>The shard read one of the cluster's own outputs that a restore from backup rolled back. The output is produced again.</summary>
internal sealed record OutputRolledBack(ShardId Shard, Origin Origin, string Topic) : ShardEvent(Shard);

/// <summary>Charging orders arrived for a second that had already been delivered to modules.</summary>
internal sealed record OrderLate(ShardId Shard, string Station, string Topic, int Count) : ShardEvent(Shard);

/// <summary>
/// Entries of a topic raised data quality warnings, for example about their timestamps. The station is empty for a global topic.
/// </summary>
internal sealed record WarningsRaised(ShardId Shard, string Station, string Topic, WindowWarnings Warnings) : ShardEvent(Shard);

/// <summary>A device has produced an item of a view. Raised only with <c>ShardSettings.DivertsViewItems</c>.</summary>
/// <param name="RecordMs">The timestamp of the record that caused the item.</param>
/// <param name="FinalUntilMs">No later item changes the timelines of the device before this time.</param>
internal sealed record ViewItemDiverted(
    ShardId Shard, string Device, TopicConfiguration Topic, ReadOnlyMemory<byte> Item, long RecordMs, long FinalUntilMs)
    : ShardEvent(Shard);

/// <summary>An upload or a single result was added to the outbox.</summary>
internal record Uploaded(ShardId Shard, string Topic, string Key, ReadOnlyMemory<byte> Value, BatchRevision? Revision = null) : ShardEvent(Shard)
{
    /// <summary>The value, or the single result that a row stands for.</summary>
    public virtual ReadOnlyMemory<byte> Standard => Value;
}

/// <summary>An upload in the format <c>rows</c>.</summary>
/// <param name="RowHeader">The value of <see cref="Header.Row"/>.</param>
internal sealed record RowUploaded(ShardId Shard, string Topic, string Key, ReadOnlyMemory<byte> Value, string RowHeader) : Uploaded(Shard, Topic, Key, Value)
{
    public override ReadOnlyMemory<byte> Standard => ResultRows.ToSingle(Value, RowHeader);
}

/// <summary>Records of a partition were applied after related records with a later timestamp.</summary>
internal sealed record RecordsOutOfOrder(ShardId Shard, TopicPartition Partition, int Count) : ShardEvent(Shard);

/// <summary>The first record of a table is newer than records that trigger its modules, so their calls lack the table.</summary>
internal sealed record TableAfterHistory(ShardId Shard, string Table, string Topic) : ShardEvent(Shard);

/// <summary>Records or timers of a backlog were applied although their stations' calls of a dependency had not returned.</summary>
/// <param name="Topics">The related topics.</param>
internal sealed record ResultsNotAwaited(ShardId Shard, IReadOnlyList<string> Topics, int Count) : ShardEvent(Shard);

/// <summary>A group of related topics continues without a partition or a shard that has delivered nothing for too long.</summary>
/// <param name="Input">The name of the partition or of the shard.</param>
internal sealed record InputStalled(ShardId Shard, string Input) : ShardEvent(Shard);

/// <summary>The outputs after a rejected one have left the outbox unsent, up to and including a sequence number. They follow with new numbers.</summary>
internal sealed record OutputsWithdrawn(ShardId Shard, TopicPartition Destination, long RefusedSequence, long UpToSequence) : ShardEvent(Shard);

/// <summary>A withdrawn output is in the outbox again, with its value unchanged.</summary>
internal sealed record OutputRequeued(ShardId Shard, TopicPartition Destination, long FormerSequence, long Sequence) : ShardEvent(Shard);
