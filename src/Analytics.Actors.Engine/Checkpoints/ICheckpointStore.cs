using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;

namespace Analytics.Actors.Engine.Checkpoints;

/// <summary>
/// The durable store for shard state. Each database has one implementation, and all of them pass the same conformance suite. Any method may throw
/// <see cref="StoreUnavailableException"/>, which means that nothing was changed. The store never retries; the node decides.
/// </summary>
internal interface ICheckpointStore : IDeadLetterStore, IConfigurationStore, IAsyncDisposable
{
    /// <summary>
    /// Creates or migrates the schema. The first call records the group, the shard count and a random store id. Later calls with a different shard
    /// count or group throw <see cref="StoreRefusedException"/>.
    /// </summary>
    ValueTask<StoreIdentity> OpenAsync(string group, int shardCount, CancellationToken cancellation);

    /// <summary>
    /// Takes over a shard. Commits a higher epoch first and reads the state afterwards, so any later commit of a previous owner is fenced. The
    /// epoch's row also records whether the last owner released the shard gracefully. A failed call may still have raised the epoch. A retry raises
    /// it again, which is harmless.
    /// </summary>
    ValueTask<RecoveredShard> TakeOverAsync(ShardId shard, string owner, CancellationToken cancellation);

    /// <summary>
    /// Commits the checkpoints of several shards in one transaction (group commit). The first statement for each shard increments its checkpoint
    /// number, provided that the epoch and number are as expected and no newer configuration version is required. If that statement changes no row,
    /// the shard is reported as fenced or outdated and the other shards still commit. Returns the outcomes in input order. Throws
    /// <see cref="CommitOutcomeUnknownException"/> if it is unknown whether the transaction committed.
    /// </summary>
    ValueTask<IReadOnlyList<CheckpointOutcome>> CommitAsync(IReadOnlyList<ShardCheckpoint> checkpoints, CancellationToken cancellation);

    /// <summary>
    /// Reads a shard's entities of one kind. If <paramref name="keys"/> is null, returns all of them in key order. Otherwise returns those that
    /// exist, in the requested order.
    /// </summary>
    ValueTask<IReadOnlyList<EntityState>> ReadEntitiesAsync(ShardId shard, EntityKind kind, IReadOnlyList<string>? keys, CancellationToken cancellation);

    /// <summary>
    /// Reads up to <paramref name="limit"/> entities of one kind whose keys follow <paramref name="after"/> in UTF-8 byte order. Null starts at the
    /// first key.
    /// </summary>
    ValueTask<IReadOnlyList<EntityState>> ReadPageAsync(ShardId shard, EntityKind kind, string? after, int limit, CancellationToken cancellation);

    /// <summary>Reads a shard's entities of one kind whose keys end with one of the suffixes, in key order. No suffix may be empty.</summary>
    ValueTask<IReadOnlyList<EntityState>> ReadBySuffixAsync(ShardId shard, EntityKind kind, IReadOnlyList<string> suffixes, CancellationToken cancellation);

    /// <summary>
    /// Upserts source partition metadata (see <see cref="PartitionRow"/>) and returns all stored rows, ordered by topic and partition. An empty list
    /// only reads. A change that <see cref="PartitionRow.MayReplace"/> rejects is skipped, which the caller can see in the result.
    /// </summary>
    ValueTask<IReadOnlyList<PartitionRow>> UpdateSourcesAsync(IReadOnlyList<PartitionRow> changed, CancellationToken cancellation);

    /// <summary>Reads the committed source positions of all shards, in no particular order.</summary>
    ValueTask<IReadOnlyList<ShardPosition>> ReadPositionsAsync(CancellationToken cancellation);

    /// <summary>
    /// Pins routing rules by name, adding the names that are new. Returns the rules that differ from their stored form, in name order. If any rule
    /// differs, nothing is changed.
    /// </summary>
    ValueTask<IReadOnlyList<ChangedRule>> PinRulesAsync(IReadOnlyList<RoutingRule> rules, CancellationToken cancellation);
}

/// <summary>A named routing rule in its stored text form.</summary>
internal readonly record struct RoutingRule(string Name, string Rule)
{
    /// <summary>Precedes the topic in the name of the rule that records when the topic's consumption began.</summary>
    public const string StartPrefix = "start ";
}

/// <summary>A routing rule that differs from its stored form.</summary>
internal readonly record struct ChangedRule(string Name, string Stored, string Given);

/// <summary>The identity and schema version of a store.</summary>
/// <param name="StoreId">12 random hex digits, generated with the database and renewed when a backup is restored.</param>
/// <param name="SchemaVersion">The number of the last migration applied.</param>
internal sealed record StoreIdentity(string StoreId, int SchemaVersion)
{
    /// <summary>The outputs that the store wrote under its earlier ids, before it was restored.</summary>
    public EarlierStores Earlier { get; init; } = EarlierStores.None;

    /// <summary>The stored form of the records that an operator has excluded with <c>store skip</c>.</summary>
    public IReadOnlyList<RoutingRule> SkipRules { get; init; } = Array.Empty<RoutingRule>();

    /// <summary>The stored form of the offset numbering after a switch of brokers.</summary>
    public IReadOnlyList<RoutingRule> NumberingRules { get; init; } = Array.Empty<RoutingRule>();

    /// <summary>The highest shard count that the store has ever had. Dead letters may refer to a shard that resharding removed.</summary>
    public int ShardsEver { get; init; }

    /// <summary>A risk in the database setup that does not prevent a node from starting, or null if there is none.</summary>
    public string? Warning { get; init; }
}

/// <summary>The outcome of one checkpoint in a group commit.</summary>
internal enum CheckpointOutcome
{
    Committed,

    /// <summary>The shard's epoch or checkpoint number differs from the expected value, so the shard has another owner.</summary>
    Fenced,

    /// <summary>A newer configuration version routes records differently. The work since the last checkpoint must be repeated with that version.</summary>
    Outdated,
}

/// <summary>The kind of state in an entity row. The numbers are persisted and must not change.</summary>
internal enum EntityKind
{
    /// <summary>A station's triggers and timers, without its windows. Key: station id.</summary>
    Station = 1,

    /// <summary>One window of a station. Key: station id, U+001F, topic.</summary>
    Window = 2,

    /// <summary>One batch. Key: module, U+001F, batch id. A delta row appends U+001F and its row number to that key.</summary>
    Batch = 3,

    /// <summary>The window of a global topic. Key: topic.</summary>
    Global = 4,

    /// <summary>
    /// A pending call of a batch handler. Key: the shard that queued it, a dot, its sequence. The row of its attempts appends U+001F and "attempts".
    /// Earlier releases neither read nor delete rows of this kind.
    /// </summary>
    HandlerCall = 5,

    /// <summary>The input of a station's pending call (<see cref="CallRows"/>). Key: station id, U+001F, row number. Schema 15 introduced this kind.</summary>
    Call = 6,
}

/// <summary>One entity's persisted state (protobuf). A null state in a checkpoint deletes the row.</summary>
internal sealed record EntityState(EntityKind Kind, string Key, byte[]? State)
{
    /// <summary>Separates the parts of a key, such as a station and one of its topics.</summary>
    public const char KeySeparator = '\u001f';
}

/// <summary>A shard's read position in one source partition.</summary>
/// <param name="Next">The next offset to read.</param>
/// <param name="LastTimestampMs">Timestamp of the last record read, used to detect a re-created topic; -1 if unknown.</param>
/// <param name="LastChecksum">CRC-32C of the last record's value; 0 if unknown.</param>
/// <param name="Incarnation">The incarnation of the partition that the position refers to.</param>
internal sealed record PartitionPosition(TopicPartition Partition, long Next, long LastTimestampMs, uint LastChecksum, int Incarnation = 0)
{
    /// <summary>True if the timestamp or checksum of the record before <see cref="Next"/> is known.</summary>
    public bool HasDigest => Next > 0 && (LastTimestampMs != -1 || LastChecksum != 0);

    public RecordDigest Digest => new(LastTimestampMs, LastChecksum);
}

/// <summary>A partition position and the shard that it belongs to.</summary>
internal readonly record struct ShardPosition(ShardId Shard, PartitionPosition Position);

/// <summary>
/// The persisted deduplication offset of one sender. It includes a digest of the applied station events: their count and the XOR of the hashes of
/// their places.
/// </summary>
/// <param name="Log">The partition through which the sender's records arrive.</param>
/// <param name="Source">The sender's key: a source partition with its incarnation, or an origin (store, shard, topic, partition).</param>
internal sealed record DedupState(TopicPartition Log, string Source, EventOffset Highest, long AppliedCount, ulong AppliedHash);

/// <summary>
/// A record that waits in the outbox. Its topic and partition are already fixed, and sequence numbers are contiguous per shard, topic and partition.
/// </summary>
/// <param name="Value">Empty for a tombstone.</param>
/// <param name="Headers">Header names and their values, which are sent as UTF-8.</param>
internal sealed record OutboxEntry(
    TopicPartition Destination, long Sequence, byte[]? Key, byte[] Value,
    IReadOnlyList<KeyValuePair<string, string>> Headers, long TimestampMs);

/// <summary>States that a destination has acknowledged all entries up to and including a sequence number, so they can be deleted.</summary>
internal sealed record OutboxAcknowledgement(TopicPartition Destination, long UpToSequence);

/// <summary>Everything that one checkpoint writes for one shard. The store commits it atomically.</summary>
internal sealed record ShardCheckpoint
{
    public required ShardId Shard { get; init; }
    public required Epoch Epoch { get; init; }

    /// <summary>The number of this checkpoint. The stored number must be one less.</summary>
    public required long Number { get; init; }

    /// <summary>The shard's own small state (protobuf). Every checkpoint writes it.</summary>
    public required byte[] ShardState { get; init; }
    public required IReadOnlyList<EntityState> Entities { get; init; }

    /// <summary>Only the entries that changed since the previous checkpoint.</summary>
    public required IReadOnlyList<PartitionPosition> Positions { get; init; }

    /// <summary>Only the entries that changed since the previous checkpoint.</summary>
    public required IReadOnlyList<DedupState> DedupOffsets { get; init; }
    public required IReadOnlyList<OutboxEntry> OutboxAdded { get; init; }
    public required IReadOnlyList<OutboxAcknowledgement> OutboxRemoved { get; init; }

    /// <summary>New dead letters. All are open and have numbers that the shard has never used.</summary>
    public IReadOnlyList<DeadLetter> DeadLettersAdded { get; init; } = [];

    /// <summary>Dead letters that were replayed or discarded. Changes to deleted dead letters are ignored.</summary>
    public IReadOnlyList<DeadLetterChange> DeadLettersChanged { get; init; } = [];

    public IReadOnlyList<FailedCallChange> FailedCallsChanged { get; init; } = [];

    /// <summary>The dead letters to delete after the additions and changes, which may include new ones; null deletes none.</summary>
    public DeadLetterExpiry? DeadLettersExpired { get; init; }

    /// <summary>True for the owner's last checkpoint before a graceful release. The next owner then needs no write-ahead attempts.</summary>
    public bool Release { get; init; }

    /// <summary>The configuration version that the owner runs.</summary>
    public long Version { get; init; }

    /// <summary>Throws if a group commit contains two checkpoints of the same shard.</summary>
    public static void RequireOnePerShard(IReadOnlyList<ShardCheckpoint> checkpoints)
    {
        var seen = new HashSet<ShardId>(checkpoints.Count);
        foreach (var checkpoint in checkpoints)
            if (!seen.Add(checkpoint.Shard))
                throw new ArgumentException($"Shard {checkpoint.Shard} has two checkpoints in one group commit.", nameof(checkpoints));
    }
}

/// <summary>The shard state that a takeover reads from the store.</summary>
internal sealed record RecoveredShard
{
    public required ShardId Shard { get; init; }

    /// <summary>The new epoch, which this takeover raised.</summary>
    public required Epoch Epoch { get; init; }

    /// <summary>The number of the last committed checkpoint; 0 if the shard has none.</summary>
    public required long CheckpointNumber { get; init; }

    /// <summary>True if the last owner released the shard gracefully, or if there was no owner.</summary>
    public required bool ReleasedGracefully { get; init; }

    /// <summary>The shard's own state (protobuf); empty for a new shard.</summary>
    public required byte[] ShardState { get; init; }

    /// <summary>
    /// The batches, global windows and handler calls, ordered by kind and key. The owner needs them immediately. Stations and their windows are
    /// loaded on demand, so the takeover time does not depend on the number of stations.
    /// </summary>
    public required IReadOnlyList<EntityState> Entities { get; init; }
    public required IReadOnlyList<PartitionPosition> Positions { get; init; }

    /// <summary>The minimum configuration version that a commit must have.</summary>
    public long MinVersion { get; init; }
    public required IReadOnlyList<DedupState> DedupOffsets { get; init; }

    /// <summary>The unacknowledged entries, ordered by destination and sequence number. All of them must be sent again.</summary>
    public required IReadOnlyList<OutboxEntry> Outbox { get; init; }

    /// <summary>A message for the operator if the database has lost commits of this shard, or null.</summary>
    public string? Loss { get; init; }
}

/// <summary>
/// Stored metadata of a source partition: its current incarnation and the offset at which that begins. Read progress is in the shards' positions.
/// </summary>
/// <param name="PartitionCount">The topic's partition count when this partition was first seen.</param>
/// <param name="GapFrom">First offset of the last skipped range; -1 if there is none.</param>
/// <param name="GapTo">First offset after that range. If it is -1 and a gap is set, the partition is stopped until an operator decides.</param>
/// <param name="GapReason">Why the range was skipped, and by whom.</param>
internal sealed record PartitionRow(TopicPartition Partition, int PartitionCount, int Incarnation, long GapFrom = -1, long GapTo = -1, string GapReason = "")
{
    /// <summary>The <see cref="TopicId"/> of a partition whose log is on brokers that the store has left. No topic has this id.</summary>
    public const string LeftBehind = "left behind";

    /// <summary>False on brokers without topic ids, and until the partition is read on brokers that the store has moved to.</summary>
    public bool HasTopicId => TopicId is not ("" or LeftBehind);

    /// <summary>When the gap was recorded, in Unix milliseconds; -1 if there is no gap.</summary>
    public long GapAtMs { get; init; } = -1;

    /// <summary>The next offset to read as of the last write of this row; -1 if unknown.</summary>
    public long Next { get; init; } = -1;

    /// <summary>Timestamp of the record before <see cref="Next"/>. See <see cref="PartitionPosition"/>.</summary>
    public long LastTimestampMs { get; init; } = -1;
    public uint LastChecksum { get; init; }

    /// <summary>Kafka's topic id for this incarnation; empty if unknown. Brokers before 2.8 have no topic ids.</summary>
    public string TopicId { get; init; } = "";

    /// <summary>True if a seek to <see cref="Next"/> was requested and no reader has been notified yet.</summary>
    public bool IsSeekRequested { get; init; }

    public PartitionPosition Position => new(Partition, Next, LastTimestampMs, LastChecksum, Incarnation);
    public SourcePartition Source => new(Partition.Topic, Incarnation, Partition.Partition);

    /// <summary>True if the partition is stopped at <see cref="GapFrom"/> until an operator decides how to continue.</summary>
    public bool IsStopped => GapFrom >= 0 && GapTo < 0;

    /// <summary>
    /// The first offset after the warm history, or -1 if this incarnation has none. It is stored in <see cref="GapTo"/>, which is free while the row has
    /// no gap. The first gap replaces it, because that gap starts a new incarnation or lies beyond the history.
    /// </summary>
    public long WarmUntil => GapFrom < 0 && GapReason.Length == 0 ? GapTo : -1;

    /// <summary>Returns the row of a first opening that reads warm records from <paramref name="begin"/> up to <see cref="Next"/>.</summary>
    public PartitionRow WithWarmRecords(long begin) =>
        begin < Next ? this with { Next = begin, GapFrom = -1, GapTo = Next, GapReason = "", GapAtMs = -1 } : this;

    /// <summary>Returns the row of a first opening with stored offsets instead of those of the brokers.</summary>
    public PartitionRow ShiftedBy(long shift) => this with { Next = shift + Next, GapTo = WarmUntil < 0 ? GapTo : shift + WarmUntil };

    /// <summary>Returns the row with another position in the same incarnation, and clears the seek request.</summary>
    public PartitionRow At(PartitionPosition position) =>
        this with { Next = position.Next, LastTimestampMs = position.LastTimestampMs, LastChecksum = position.LastChecksum, IsSeekRequested = false };

    /// <summary>
    /// Returns true if this row may replace the stored row. The incarnation never decreases, and a seek request needs a new incarnation, so only one
    /// of two concurrent position changes succeeds. The start offset of an incarnation and its <see cref="WarmUntil"/> are written once and
    /// change only for a gap.
    /// </summary>
    public bool MayReplace(PartitionRow stored) =>
        Incarnation > stored.Incarnation
        || (Incarnation == stored.Incarnation && !IsSeekRequested
            && (stored.Next < 0 || (Next == stored.Next && (GapFrom != stored.GapFrom || GapTo == stored.GapTo)) || GapReason.Length > 0));
}

/// <summary>The node that last took over a shard, and the epoch of that takeover.</summary>
internal readonly record struct ShardOwner(string Name, Epoch Epoch);

/// <summary>The store is unreachable or temporarily rejects work. Nothing was changed.</summary>
internal class StoreUnavailableException(string message, Exception? inner = null) : Exception(message, inner);

/// <summary>It is unknown whether a commit succeeded. Its shards are treated as lost and are taken over again.</summary>
internal sealed class CommitOutcomeUnknownException(string message, Exception? inner = null) : Exception(message, inner);

/// <summary>The store is incompatible with this node, for example because of its shard count or a newer schema. The message says how to fix it.</summary>
internal sealed class StoreRefusedException(string message) : Exception(message)
{
    /// <summary>True if the cause is that the database has lost commits.</summary>
    public bool HasLostCommits { get; init; }

    /// <param name="database">The name of the database in messages.</param>
    public static StoreRefusedException ShardCountMismatch(string database, int stored, int given) => new(
        $"The node is configured for {given} shards, but {database} has {stored} shards. Set \"shards\" to {stored} in the node configuration, "
        + $"or stop all nodes and run \"analytics store reshard {given}\".");
}

/// <summary>Nodes of an incompatible release or other database sessions block a migration. The store can be opened after they have ended.</summary>
internal sealed class MigrationBlockedException(string message) : StoreUnavailableException(message);

/// <summary>Helper operations built on the methods of the store interface.</summary>
internal static class CheckpointStoreExtensions
{
    /// <summary>
    /// Takes over a shard and reads all of its state, for checks and reports. Stations and windows are read after the new epoch has committed, so no
    /// previous owner can change them.
    /// </summary>
    public static async ValueTask<RecoveredShard> TakeOverWholeAsync(this ICheckpointStore store, ShardId shard, string owner, CancellationToken cancellation)
    {
        var recovered = await store.TakeOverAsync(shard, owner, cancellation).ConfigureAwait(false);
        return recovered with { Entities = [.. await store.ReadStationsAsync(shard, null, null, cancellation).ConfigureAwait(false), .. recovered.Entities] };
    }

    /// <summary>Reads the rows of the given stations and windows. A null list reads all rows of that kind in the shard.</summary>
    public static async ValueTask<IReadOnlyList<EntityState>> ReadStationsAsync(
        this ICheckpointStore store, ShardId shard, IReadOnlyList<string>? stations, IReadOnlyList<string>? windowKeys, CancellationToken cancellation)
    {
        var own = await store.ReadEntitiesAsync(shard, EntityKind.Station, stations, cancellation).ConfigureAwait(false);
        // Only tests read all stations, and their rows need not be valid.
        if (stations is not null && CallRows.KeysIn(own) is [_, ..] keys)
            own = CallRows.FillIn(own, await store.ReadEntitiesAsync(shard, EntityKind.Call, keys, cancellation).ConfigureAwait(false));
        return [.. own, .. await store.ReadEntitiesAsync(shard, EntityKind.Window, windowKeys, cancellation).ConfigureAwait(false)];
    }
}
