using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Storage.Brokers;
using Analytics.Actors.Storage.ChangeLog;
using Analytics.Actors.Storage.DeadLetters;
using Analytics.Actors.Storage.Failover;
using Analytics.Actors.Storage.Patches;

namespace Analytics.Actors.Storage;

/// <summary>
/// The database-independent part of the checkpoint store, which maps each operation to SQL statements. Subclasses manage connections,
/// schedule writers and classify failures. Cancellation never interrupts a commit, so it never causes an unknown outcome.
/// </summary>
internal abstract partial class CheckpointStore : ICheckpointStore, IClusterStore, IStoreAdministration, ISchemaVerdictStore, IReshardStore
{
    /// <summary>The category of a write. Subclasses use it to keep one category from waiting for another.</summary>
    protected enum WriteKind
    {
        Checkpoints, Takeover, Other,

        /// <summary>
        /// Node registration and membership. A long checkpoint or read must not delay it, or the node would appear to have vanished.
        /// On SQLite, it must still wait for the running transaction.
        /// </summary>
        Nodes,
    }

    private readonly CommitQueue commitQueue;
    private readonly EarlierNodes earlierNodes = new();
    private SeenCommits seen = new();
    private string storeId = "";
    private int shardCount;

    /// <param name="parallelCommits">The maximum number of checkpoint transactions that may run at the same time.</param>
    protected CheckpointStore(int parallelCommits = 1) => commitQueue = new CommitQueue(parallelCommits, WriteCheckpointsAsync);

    /// <summary>
    /// The change logs of the shards that this store has taken over, or null if checkpoints always go to the tables directly.
    /// </summary>
    protected OwnedChangeLogs? ChangeLogs { get; init; }

    /// <inheritdoc cref="StoreIdentity.Warning"/>
    protected virtual string? Warning => null;

    public async ValueTask<StoreIdentity> OpenAsync(string group, int shardCount, CancellationToken cancellation)
    {
        ArgumentException.ThrowIfNullOrEmpty(group);
        ArgumentOutOfRangeException.ThrowIfLessThan(shardCount, 1);
        var identity = await IdempotentAsync(WriteKind.Other, session => Schema.OpenAsync(session, group, shardCount, earlierNodes, cancellation), cancellation)
            .ConfigureAwait(false);
        seen = new SeenCommits();
        storeId = identity.StoreId;
        this.shardCount = shardCount;
        return identity with { Warning = Warning };
    }

    public async ValueTask<RecoveredShard> TakeOverAsync(ShardId shard, string owner, CancellationToken cancellation)
    {
        RequireShard(shard);
        var last = seen.Of(shard);
        var (epoch, releasedGracefully, earlierLoss) = await StoringLossAsync(
            IdempotentAsync(WriteKind.Takeover, session => RaiseEpochAsync(session, shard, owner, last.Epoch), cancellation)).ConfigureAwait(false);
        CrashPoint.Reached(CrashPoint.TakeoverAfterEpoch);
        // The new epoch is committed, so a previous owner can no longer change the state that is read here.
        var recovered = await ReadAsync(session => RecoverAsync(session, shard, owner, epoch, releasedGracefully), cancellation, isSnapshot: true)
            .ConfigureAwait(false);
        var loss = recovered.CheckpointNumber < last.Number ? LostCommits.Checkpoints(shard, last.Number, recovered.CheckpointNumber) : recovered.Loss;
        seen.HasStoredLoss = earlierLoss is not null;
        // If this write fails, the next takeover must find the loss again.
        if (loss is not null) await StoreLossAsync(loss).ConfigureAwait(false);
        seen.Add(shard, epoch, recovered.CheckpointNumber);
        return recovered with { Loss = loss ?? earlierLoss };
    }

    public async ValueTask<IReadOnlyList<CheckpointOutcome>> CommitAsync(
        IReadOnlyList<ShardCheckpoint> checkpoints, CancellationToken cancellation)
    {
        if (checkpoints.Count == 0) return [];
        ShardCheckpoint.RequireOnePerShard(checkpoints);
        foreach (var checkpoint in checkpoints) RequireShard(checkpoint.Shard);
        return await commitQueue.CommitAsync(checkpoints, cancellation).ConfigureAwait(false);
    }

    public async ValueTask<IReadOnlyList<PartitionRow>> UpdateSourcesAsync(IReadOnlyList<PartitionRow> changed, CancellationToken cancellation)
    {
        var known = seen.Sources;
        var rows = await (changed.Count == 0
            ? QueryAsync(SourceQueries.ReadAsync, cancellation)
            : ChangeAsync(session => SourceQueries.UpdateAsync(session, changed), cancellation)).ConfigureAwait(false);
        // The shards keep committing positions in the incarnations that the node has opened, so rows that a database failover has lost are written again.
        if (SeenCommits.Lost(known, rows) is { Count: > 0 } lost)
            rows = await ChangeAsync(session => RewriteSourcesAsync(session, lost), cancellation).ConfigureAwait(false);
        return seen.Sources = rows;
    }

    public ValueTask<IReadOnlyList<ShardPosition>> ReadPositionsAsync(CancellationToken cancellation) =>
        QueryAsync(ShardStateReader.ReadPositionsAsync, cancellation);

    public ValueTask<IReadOnlyList<ChangedRule>> PinRulesAsync(IReadOnlyList<RoutingRule> rules, CancellationToken cancellation) =>
        ChangeAsync(session => SourceQueries.PinRulesAsync(session, rules), cancellation);

    /// <summary>Stores a rule, even if it is pinned with another value.</summary>
    public async ValueTask ReplaceRuleAsync(RoutingRule rule, CancellationToken cancellation) =>
        await ChangeAsync(session =>
        {
            BrokerQueries.WriteRules(session, [rule]);
            return ValueTask.FromResult(true);
        }, cancellation).ConfigureAwait(false);

    public async ValueTask<ConfigurationVersion?> ReadConfigurationAsync(long? number, CancellationToken cancellation)
    {
        var version = await QueryAsync(session => ConfigQueries.ReadAsync(session, number), cancellation).ConfigureAwait(false);
        seen.AddConfiguration(version?.Number ?? 0);
        return version;
    }

    /// <summary>Returns the number of the current configuration version, or 0 if there is none.</summary>
    /// <exception cref="StoreRefusedException">The store has lost a version that this process has read.</exception>
    public ValueTask<long> ReadConfigurationNumberAsync(CancellationToken cancellation) =>
        StoringLossAsync(QueryAsync(CheckConfigurationAsync, cancellation).AsTask());

    /// <inheritdoc cref="ConfigQueries.IsUpgradeDueAsync"/>
    public ValueTask<bool> IsUpgradeDueAsync(CancellationToken cancellation) => QueryAsync(ConfigQueries.IsUpgradeDueAsync, cancellation);

    public ValueTask<IReadOnlyList<ConfigurationVersion>> ListConfigurationsAsync(CancellationToken cancellation) =>
        QueryAsync(ConfigQueries.ListAsync, cancellation);

    public ValueTask<ConfigurationOutcome> ApplyConfigurationAsync(ConfigurationChange change, CancellationToken cancellation) =>
        ChangeAsync(session => ConfigQueries.ApplyAsync(session, change), cancellation);

    public ValueTask<IReadOnlyList<SourceRules>> ReadRulesAsync(IReadOnlyList<SourcePartition> sources, CancellationToken cancellation) =>
        ChangeAsync(session => ConfigQueries.ReadRulesAsync(session, sources), cancellation);

    public ValueTask<IReadOnlyList<DeadLetterStation>> ListDeadLetterStationsAsync(
        string from, int limit, CancellationToken cancellation) =>
        QueryAsync(session => DeadLetterQueries.ListStationsAsync(session, from, limit), cancellation);

    public ValueTask<IReadOnlyList<StoredDeadLetter>> ListDeadLettersAsync(
        DeadLetterFilter filter, DeadLetterId? after, int limit, CancellationToken cancellation) =>
        QueryAsync(session => DeadLetterQueries.ListAsync(session, filter, after, limit), cancellation);

    public ValueTask<IReadOnlyList<StoredDeadLetter>> ReadDeadLettersAsync(
        ShardId shard, DeadLetterFilter filter, long above, int limit, CancellationToken cancellation) =>
        QueryAsync(session => DeadLetterQueries.ReadAsync(session, shard, filter, above, limit), cancellation);

    public ValueTask<IReadOnlyList<StoredDeadLetter>> FindDeadLettersAsync(
        IReadOnlyList<DeadLetterId> ids, bool withPayloads, CancellationToken cancellation) =>
        QueryAsync(session => DeadLetterQueries.FindAsync(session, ids, withPayloads), cancellation);

    public ValueTask<IReadOnlyList<StoredDeadLetter>> ListFailedCallsAsync(string module, DeadLetter? after, int limit, CancellationToken cancellation) =>
        QueryAsync(session => DeadLetterQueries.ListCallsAsync(session, module, after, limit), cancellation);

    public ValueTask<IReadOnlyList<CallGroupRow>> GroupFailedCallsAsync(DeadLetterFilter filter, bool byError, int limit, CancellationToken cancellation) =>
        QueryAsync(session => DeadLetterQueries.GroupCallsAsync(session, filter, byError, limit), cancellation);

    public ValueTask<ShardOwner> OwnerAsync(ShardId shard, CancellationToken cancellation) =>
        QueryAsync(shard, session => ShardStateReader.ReadOwnerAsync(session, shard), cancellation);

    public async ValueTask<StoreDescription> DescribeAsync(CancellationToken cancellation) =>
        await ReadAsync(AdminQueries.DescribeAsync, cancellation).ConfigureAwait(false);

    public async ValueTask<StoreRenewal> RenewAsync(bool force, CancellationToken cancellation) =>
        await AdministerAsync(session => AdminQueries.RenewAsync(session, force), force, cancellation).ConfigureAwait(false);

    public async ValueTask<SkippedRecord> SkipAsync(RecordAddress record, string by, CancellationToken cancellation) =>
        await AdministerAsync(session => AdminQueries.SkipAsync(session, record, by), force: null, cancellation).ConfigureAwait(false);

    public ValueTask<SchemaVerdict> DecideSchemaAsync(string schema, long slot, bool isKnown, CancellationToken cancellation) =>
        ChangeAsync(session => SchemaVerdicts.DecideAsync(session, schema, slot, isKnown), cancellation);

    public async ValueTask<T> ReshardAsync<T>(Func<IShardRows, T> work, CancellationToken cancellation) => await AdministerAsync(
        async session =>
        {
            await AdminQueries.PrepareAsync(session, force: false, mayForce: false).ConfigureAwait(false);
            await ChangeLogRows.LockAndCompactAllAsync(session).ConfigureAwait(false);
            return work(new ShardRows(session));
        },
        force: null, cancellation).ConfigureAwait(false);

    public abstract ValueTask BackUpAsync(Stream to, CancellationToken cancellation);

    public abstract ValueTask<string?> RestoreAsync(Stream from, CancellationToken cancellation);

    /// <summary>Frees the memory that only speeds up later operations. A busy or failing store keeps it.</summary>
    public virtual void ReleaseCaches()
    {
    }

    /// <summary>Waits for the operations in progress, then closes the database connections.</summary>
    public abstract ValueTask DisposeAsync();

    private async Task<CheckpointOutcome[]> WriteCheckpointsAsync(IReadOnlyList<ShardCheckpoint> checkpoints)
    {
        var writes = ChangeLogs is null
            ? [.. checkpoints.Select(checkpoint => new PlannedWrite(checkpoint, Log: null, IsAppended: false))]
            : await PlanAsync(ChangeLogs, checkpoints).ConfigureAwait(false);
        CheckpointOutcome[] outcomes;
        try
        {
            outcomes = await WriteAsync(
                WriteKind.Checkpoints, session => CheckpointWriter.WriteAsync(session, writes, ChangeLogs), CancellationToken.None,
                commits: found => found.Contains(CheckpointOutcome.Committed)).ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            ChangeLogs?.Fail(writes, isRolledBack: failure is StoreUnavailableException);
            if (failure is RepeatedKeyException repeated)
                throw new InvalidOperationException($"{CheckpointWriter.NameOf(repeated.Key, checkpoints)} was assigned twice.", repeated);
            throw;
        }

        ChangeLogs?.Finish(writes, outcomes);
        foreach (var (checkpoint, outcome) in checkpoints.Zip(outcomes))
            if (outcome == CheckpointOutcome.Committed) seen.Add(checkpoint.Shard, checkpoint.Epoch, checkpoint.Number);
        return outcomes;
    }

    private async ValueTask<RecoveredShard> RecoverAsync(StoreSession session, ShardId shard, string owner, Epoch epoch, bool releasedGracefully)
    {
        var patches = new PatchReader(shard);
        if (ChangeLogs is null) return await ShardStateReader.ReadAsync(session, patches, shard, epoch, releasedGracefully).ConfigureAwait(false);
        var decode = ChangeLogRows.Query(session, shard);
        var stored = await ShardStateReader.ReadAsync(session, patches, shard, epoch, releasedGracefully).ConfigureAwait(false);
        var changes = decode();
        var recovered = changes.ApplyTo(stored);
        ChangeLogs.TakenOver(recovered, owner, changes);
        return recovered with
        {
            Entities = patches.ApplyTo(recovered.Entities, changes.Entities(EntityKind.Global, null)),
            Loss = changes.IsRepaired ? LostCommits.WithRemedy(LostCommits.RepairedLog(shard)) : null,
        };
    }

    // A restored store lacks rows on purpose, and has another id.
    private async ValueTask<IReadOnlyList<PartitionRow>> RewriteSourcesAsync(StoreSession session, IReadOnlyList<PartitionRow> lost)
    {
        var ids = await session.ReadAsync("SELECT store_id FROM store", row => row.Text(0)).ConfigureAwait(false);
        return await SourceQueries.UpdateAsync(session, ids.Contains(storeId) ? lost : []).ConfigureAwait(false);
    }

    private async ValueTask<T> StoringLossAsync<T>(Task<T> operation)
    {
        try
        {
            return await operation.ConfigureAwait(false);
        }
        catch (StoreRefusedException refused) when (refused.HasLostCommits)
        {
            await StoreLossAsync(refused.Message).ConfigureAwait(false);
            throw;
        }
    }

    // Every poll finds a lost configuration version again.
    private async Task StoreLossAsync(string loss)
    {
        if (seen.HasStoredLoss) return;
        await PinRulesAsync([new RoutingRule(LostCommits.RuleName(storeId), loss)], CancellationToken.None).ConfigureAwait(false);
        seen.HasStoredLoss = true;
    }

    private async ValueTask<long> CheckConfigurationAsync(StoreSession session)
    {
        var known = seen.Configuration;
        var stored = await ConfigQueries.ReadNumberAsync(session).ConfigureAwait(false);
        seen.RequireConfiguration(session.Location, known, stored);
        return stored;
    }

    /// <param name="above">The last epoch of this process. The store may have lost it, but a commit or a message of that epoch may still be in flight.</param>
    private async ValueTask<(Epoch Epoch, bool ReleasedGracefully, string? Loss)> RaiseEpochAsync(
        StoreSession session, ShardId shard, string owner, Epoch above)
    {
        session.Lock("SELECT 1 FROM shard WHERE shard = $1 FOR NO KEY UPDATE", shard.Value);
        var released = session.Query("SELECT released FROM shard WHERE shard = $1", row => row.Boolean(0), shard.Value);
        var epoch = session.Query(
            $"""
            UPDATE shard SET {ChangeLogRows.RaiseEpoch("1 + CASE WHEN epoch < $3 THEN $3 - epoch ELSE 0 END")}, owner = $2, released = false
            WHERE shard = $1 RETURNING epoch
            """,
            row => new Epoch(row.Integer(0)), shard.Value, owner, above.Value);
        var loss = session.Query("SELECT rule FROM routing_rule WHERE name = $1", row => row.Text(0), LostCommits.RuleName(storeId));
        // Read last, under the lock on the shard's row, because a store renewal changes every shard row.
        var store = session.Query("SELECT store_id, shard_count FROM store", row => (row.Text(0), (int)row.Integer(1)));
        await session.SendAsync().ConfigureAwait(false);
        StoreChecks.RequireSameStore(session.Location, (storeId, shardCount), store.Single());
        await CheckConfigurationAsync(session).ConfigureAwait(false);
        return (epoch.Single(), released.Single(), loss.SingleOrDefault());
    }

    /// <summary>Runs read-only work concurrently with writers.</summary>
    /// <param name="isSnapshot">True if all statements must see the same snapshot of the database.</param>
    protected abstract Task<T> ReadAsync<T>(Func<StoreSession, ValueTask<T>> work, CancellationToken cancellation, bool isSnapshot = false);

    /// <summary>Waits for a connection of the given category, then runs the work in one transaction.</summary>
    /// <param name="commits">Returns false for a result whose transaction should be rolled back.</param>
    protected abstract Task<T> WriteAsync<T>(WriteKind kind, Func<StoreSession, ValueTask<T>> work,
        CancellationToken cancellation, Func<T, bool>? commits = null);

    /// <summary>Runs an operator command in one transaction. The store need not be open.</summary>
    /// <param name="force">True to run even while nodes are connected; null if the command cannot be forced.</param>
    /// <param name="commits">Returns false for a result whose transaction should be rolled back.</param>
    protected virtual Task<T> AdministerAsync<T>(
        Func<StoreSession, ValueTask<T>> work, bool? force, CancellationToken cancellation, Func<T, bool>? commits = null) =>
        WriteAsync(WriteKind.Other, work, cancellation, commits);

    /// <summary>
    /// Runs an idempotent write. An unknown commit outcome is reported as an ordinary failure, because the caller can safely retry.
    /// </summary>
    private async Task<T> IdempotentAsync<T>(WriteKind kind, Func<StoreSession, ValueTask<T>> work, CancellationToken cancellation)
    {
        try
        {
            return await WriteAsync(kind, work, cancellation).ConfigureAwait(false);
        }
        catch (CommitOutcomeUnknownException failure)
        {
            throw new StoreUnavailableException(failure.Message, failure);
        }
    }

    private async ValueTask<T> QueryAsync<T>(Func<StoreSession, ValueTask<T>> work, CancellationToken cancellation)
    {
        RequireOpen();
        return await ReadAsync(work, cancellation).ConfigureAwait(false);
    }

    private async ValueTask<T> QueryAsync<T>(ShardId shard, Func<StoreSession, ValueTask<T>> work, CancellationToken cancellation)
    {
        RequireShard(shard);
        return await ReadAsync(work, cancellation).ConfigureAwait(false);
    }

    private async ValueTask<T> ChangeAsync<T>(
        Func<StoreSession, ValueTask<T>> work, CancellationToken cancellation, WriteKind kind = WriteKind.Other)
    {
        RequireOpen();
        return await IdempotentAsync(kind, work, cancellation).ConfigureAwait(false);
    }

    private async ValueTask ChangeAsync(Action<StoreSession> work, CancellationToken cancellation, WriteKind kind = WriteKind.Other) => await ChangeAsync(
        session =>
        {
            work(session);
            return ValueTask.FromResult(true);
        },
        cancellation, kind).ConfigureAwait(false);

    private void RequireOpen()
    {
        if (shardCount == 0) throw new InvalidOperationException("The store is not open. Call OpenAsync first.");
    }

    private void RequireShard(ShardId shard)
    {
        RequireOpen();
        if ((uint)shard.Value >= (uint)shardCount)
            throw new ArgumentOutOfRangeException(nameof(shard), shard, $"The shard must be from 0 to {shardCount - 1}.");
    }
}
