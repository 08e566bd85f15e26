using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Fetching.Merging;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Engine.Replays;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Engine.Sources;

namespace Analytics.Actors.Engine.Nodes;

// Messages that a node receives are named in the past tense. Effects that its host executes are named in the imperative.

/// <summary>An event that the host passes to <see cref="NodeCore"/>.</summary>
internal closed record NodeMessage;

/// <summary>The cluster has assigned these shards to the node.</summary>
internal sealed record ShardsAssigned(IReadOnlyList<ShardId> Shards) : NodeMessage;

/// <summary>The cluster revokes these shards and waits until the node has drained, checkpointed and released them.</summary>
internal sealed record ShardsRevoked(IReadOnlyList<ShardId> Shards) : NodeMessage;

/// <summary>The node has already lost these shards and must stop them immediately.</summary>
internal sealed record ShardsLost(IReadOnlyList<ShardId> Shards) : NodeMessage;

/// <summary>A takeover has raised the shard's epoch and read its state.</summary>
internal sealed record ShardTakenOver(RecoveredShard Recovered) : NodeMessage;

/// <summary>A takeover failed. It is retried after a delay.</summary>
internal sealed record TakeOverFailed(ShardId Shard, string Reason) : NodeMessage;

/// <summary>
/// The configuration has a new version, or one of its output topics has been created. Shards with the previous settings are released gracefully and
/// taken over again.
/// </summary>
internal sealed record ConfigurationChanged(ShardSettings Settings) : NodeMessage;

/// <summary>The rows that <see cref="LoadStations"/> requested. A station without rows does not exist yet.</summary>
internal sealed record StationsLoaded(LoadStations Load, IReadOnlyList<EntityState> Rows) : NodeMessage;

/// <summary>The page that <see cref="LoadPage"/> requested.</summary>
internal sealed record PageLoaded(LoadPage Load, IReadOnlyList<EntityState> Rows) : NodeMessage;

/// <summary>A load was discarded because the shard has a new owner, which may have changed the rows.</summary>
internal sealed record LoadFenced(ShardLoad Load) : NodeMessage;

/// <summary>The store could not be read. The load is retried after a delay.</summary>
internal sealed record LoadFailed(ShardLoad Load, string Reason) : NodeMessage;

/// <summary>A source partition is available for reading, or its incarnation or routing rules have changed.</summary>
internal sealed record SourceOpened(SourceOpening Opening) : NodeMessage;

/// <summary>The code of a call has run for this long. The host reports each slow call every <see cref="Stations.CallTimes.ReportMs"/>.</summary>
internal sealed record CallRunning(CallId Call, long ElapsedMs) : NodeMessage;

/// <summary>The epochs of the shards in the store. A shard that neither commits nor loads would otherwise never notice that it was fenced.</summary>
internal sealed record EpochsSeen(IReadOnlyDictionary<ShardId, Epoch> Epochs) : NodeMessage;

/// <summary>A source partition is closed because its topic is not in the configuration.</summary>
internal sealed record SourceClosed(TopicPartition Partition) : NodeMessage;

/// <summary>A run was fetched from a source partition. The node owns the run and releases it.</summary>
/// <param name="Shards">The shards to which the hub has delivered the run. Null for all shards, if the host supplies records without a hub.</param>
internal sealed record RunArrived(RoutedRun Run, IReadOnlyList<ShardId>? Shards = null) : NodeMessage;

/// <summary>A message from another shard arrived for a shard of this node.</summary>
internal sealed record MessageArrived(ShardMessage Message) : NodeMessage;

/// <summary>A module call returned or timed out.</summary>
/// <param name="Releases">False for a timed-out call whose code is still running.</param>
internal sealed record CallReturned(CallId Call, CallOutcome Outcome, bool Releases) : NodeMessage;

/// <summary>Signals that the code of a timed-out call has returned.</summary>
internal sealed record CallReleased(CallId Call) : NodeMessage;

/// <summary>A group commit completed. The outcomes are in the order of its checkpoints.</summary>
internal sealed record CommitFinished(IReadOnlyList<CheckpointOutcome> Outcomes) : NodeMessage;

/// <summary>Nothing was committed. The same checkpoints are retried after a delay.</summary>
internal sealed record CommitFailed(string Reason) : NodeMessage;

/// <summary>It is unknown whether the commit succeeded, so its shards are treated as lost.</summary>
internal sealed record CommitUnknown(string Reason) : NodeMessage;

/// <summary>The broker has acknowledged all entries of a destination up to and including this sequence number.</summary>
internal sealed record OutputsSent(ShardId Shard, Epoch Epoch, TopicPartition Destination, long UpToSequence) : NodeMessage;

/// <summary>The broker rejected this entry, and has acknowledged all earlier entries of the destination.</summary>
internal sealed record OutputRefused(ShardId Shard, Epoch Epoch, TopicPartition Destination, long Sequence, string Reason, bool IsTooLarge = false)
    : NodeMessage;

/// <summary>The current max.message.bytes of the output topics.</summary>
internal sealed record TopicLimitsSeen(IReadOnlyDictionary<string, int> BytesMax) : NodeMessage;

/// <summary>A producer wants to send a shard's outputs. <see cref="ConfirmClaim"/> follows when a checkpoint names it as the writer.</summary>
/// <param name="Generation">Counts the initializations of the transactional id <paramref name="Writer"/>.</param>
internal sealed record ClaimRequested(ShardId Shard, Epoch Epoch, string Writer, long Generation) : NodeMessage;

/// <summary>
/// An operator command to replay or discard dead letters of a shard. They were read from the store after the shard was seen running in this epoch. In
/// any other epoch the command is ignored, because they may have been closed since.
/// </summary>
/// <param name="By">Who issued the command.</param>
internal sealed record DeadLettersRequested(ShardId Shard, Epoch Epoch, IReadOnlyList<DeadLetter> DeadLetters, DeadLetterState State, string By) : NodeMessage;

/// <summary>The replayed calls of a module, for <see cref="ReplayUploads.Owner"/>. The epoch is that of <see cref="DeadLettersRequested"/>.</summary>
internal sealed record CallsReplayed(Epoch Epoch, string Module, IReadOnlyList<ReplayedCall> Calls, string By) : NodeMessage;

/// <summary>A clock tick, which fires the timers that are due.</summary>
internal sealed record TimePassed : NodeMessage;

/// <summary>
/// An operator pauses, resumes or forgets a station. The request is not carried out unless the node runs the shard in this epoch.
/// <see cref="StationCommandEnded"/> reports the outcome.
/// </summary>
/// <param name="Number">Assigned by the host to identify the request.</param>
/// <param name="By">The name of the operator.</param>
internal sealed record StationCommandIssued(long Number, ShardId Shard, Epoch Epoch, string Station, StationCommand Command, string By, string Module = "")
    : NodeMessage;

/// <summary>The brokers have reported the log end offsets of the source partitions.</summary>
/// <param name="IsPeriodic">False for the response to <see cref="RequestLogEnds"/>. Idle timers use only the periodic reports.</param>
internal sealed record LogEndsSeen(LogEnds Ends, bool IsPeriodic = true) : NodeMessage;

/// <summary>The node must stop gracefully and release every shard.</summary>
internal sealed record StopRequested : NodeMessage;

/// <summary>All shards have reached the resharding barrier. No more calls start, so the outboxes drain (see <see cref="Alignment"/>).</summary>
internal sealed record BarrierReached : NodeMessage;

/// <summary>Raise the shard's epoch in the store, then read its state. Report with <see cref="ShardTakenOver"/> or <see cref="TakeOverFailed"/>.</summary>
internal sealed record TakeOver(ShardId Shard) : NodeEffect;

/// <summary>Run this call in its module's pool. Report with <see cref="CallReturned"/>.</summary>
internal sealed record BeginCall(ModuleCall Call) : NodeEffect;

/// <summary>Discard the calls and unsent outputs of a shard that was given up in this epoch.</summary>
internal sealed record AbandonShard(ShardId Shard, Epoch Epoch) : NodeEffect;

/// <summary>
/// Commit these checkpoints in one transaction. Report with <see cref="CommitFinished"/>, <see cref="CommitFailed"/> or <see cref="CommitUnknown"/>.
/// </summary>
internal sealed record Commit(IReadOnlyList<ShardCheckpoint> Checkpoints) : NodeEffect;

/// <summary>An effect for the host's sender of outputs.</summary>
internal closed record OutputEffect : NodeEffect;

/// <summary>Prepare exactly-once output for a shard that was taken over. This effect precedes all others for that shard and epoch.</summary>
/// <param name="Writer">The transactional id in the last checkpoint, or an empty string.</param>
/// <param name="Restored">The entries for Kafka in the stored outbox. A previous owner may have sent any of them.</param>
internal sealed record OpenOutputs(ShardId Shard, Epoch Epoch, string Writer, IReadOnlyList<OutboxEntry> Restored) : OutputEffect;

/// <summary>Notifies the host that the checkpoint for a <see cref="ClaimRequested"/> has committed.</summary>
internal sealed record ConfirmClaim(ShardId Shard, Epoch Epoch, long Generation) : OutputEffect;

/// <summary>
/// Produce these outbox entries in order. Report with <see cref="OutputsSent"/> or <see cref="OutputRefused"/>.
/// </summary>
internal sealed record SendOutputs(ShardId Shard, Epoch Epoch, IReadOnlyList<OutboxEntry> Entries) : OutputEffect;

/// <summary>Notifies the host that the shard is running and can receive input.</summary>
internal sealed record AnnounceShard(ShardId Shard) : NodeEffect;

/// <summary>Resume sending to a destination, because the dead letter of its rejected entry has committed.</summary>
/// <param name="RemovedUpTo">The entries up to and including this sequence number have left the outbox, and must not be sent.</param>
internal sealed record ReleaseOutputs(ShardId Shard, Epoch Epoch, TopicPartition Destination, long RemovedUpTo) : OutputEffect;

/// <summary>Notifies the host that the node has finished with the shard, so the revocation can complete.</summary>
/// <param name="IsGraceful">True if the final checkpoint committed; false if the shard was fenced, lost or ran out of time.</param>
/// <param name="CallsUnfinished">Calls that were still running at the time limit. The next owner runs them again.</param>
/// <param name="OutputsUnsent">Outputs that the brokers had not acknowledged by then. The next owner sends them again.</param>
internal sealed record ReleaseShard(ShardId Shard, bool IsGraceful, int CallsUnfinished = 0, int OutputsUnsent = 0) : NodeEffect;

/// <summary>Read the configuration version that a shard waits for. Report with <see cref="ConfigurationChanged"/> when it is available.</summary>
internal sealed record ReadConfiguration(long Version) : NodeEffect;

/// <summary>Log a warning for the operator.</summary>
internal record Warn(string Text) : NodeEffect;

/// <summary>An exception has stopped the shard. If the shard stays on this node, it resumes from its last checkpoint after the pause.</summary>
internal sealed record ShardFailed(ShardId Shard, Exception Failure, long PauseMs) : Warn(Failure.Message);

/// <summary>Warns that the shard has another owner, or that an operator declared this node down.</summary>
internal sealed record ShardFenced(ShardId Shard, Epoch Epoch) : Warn($"Shard {Shard} was fenced in epoch {Epoch}. Another node has taken it over.");
