using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Tests.Storage;

/// <summary>A store decorator that counts the data passing through it.</summary>
internal sealed class CountingStore(ICheckpointStore store, CountingStore.Counts counts) : ICheckpointStore
{
    /// <summary>The counters. They outlive the store, because a restarted node opens a new store.</summary>
    internal sealed class Counts
    {
        /// <summary>Reads by suffix wait for this task.</summary>
        public Task SuffixGate { get; set; } = Task.CompletedTask;

        /// <summary>The number of station and window rows that takeovers returned.</summary>
        public int TakenOver { get; set; }

        /// <summary>The number of station and window rows that were loaded on demand.</summary>
        public int Loaded { get; set; }

        /// <summary>The number of rows that scans for pending calls and timers read.</summary>
        public int Searched { get; set; }
    }

    public ValueTask<StoreIdentity> OpenAsync(string group, int shardCount, CancellationToken cancellation) => store.OpenAsync(group, shardCount, cancellation);

    public async ValueTask<RecoveredShard> TakeOverAsync(ShardId shard, string owner, CancellationToken cancellation)
    {
        var recovered = await store.TakeOverAsync(shard, owner, cancellation);
        counts.TakenOver += recovered.Entities.Count(entity => entity.Kind is EntityKind.Station or EntityKind.Window);
        return recovered;
    }

    public ValueTask<IReadOnlyList<CheckpointOutcome>> CommitAsync(IReadOnlyList<ShardCheckpoint> checkpoints, CancellationToken cancellation) =>
        store.CommitAsync(checkpoints, cancellation);

    public async ValueTask<IReadOnlyList<EntityState>> ReadEntitiesAsync(
        ShardId shard, EntityKind kind, IReadOnlyList<string>? keys, CancellationToken cancellation)
    {
        var rows = await store.ReadEntitiesAsync(shard, kind, keys, cancellation);
        counts.Loaded += rows.Count;
        return rows;
    }

    public async ValueTask<IReadOnlyList<EntityState>> ReadPageAsync(ShardId shard, EntityKind kind, string? after, int limit, CancellationToken cancellation)
    {
        var rows = await store.ReadPageAsync(shard, kind, after, limit, cancellation);
        counts.Searched += rows.Count;
        return rows;
    }

    public async ValueTask<IReadOnlyList<EntityState>> ReadBySuffixAsync(
        ShardId shard, EntityKind kind, IReadOnlyList<string> suffixes, CancellationToken cancellation)
    {
        await counts.SuffixGate;
        return await store.ReadBySuffixAsync(shard, kind, suffixes, cancellation);
    }

    public ValueTask<IReadOnlyList<PartitionRow>> UpdateSourcesAsync(IReadOnlyList<PartitionRow> changed, CancellationToken cancellation) =>
        store.UpdateSourcesAsync(changed, cancellation);

    public ValueTask<IReadOnlyList<ShardPosition>> ReadPositionsAsync(CancellationToken cancellation) => store.ReadPositionsAsync(cancellation);

    public ValueTask<IReadOnlyList<ChangedRule>> PinRulesAsync(IReadOnlyList<RoutingRule> rules, CancellationToken cancellation) =>
        store.PinRulesAsync(rules, cancellation);

    public ValueTask<ConfigurationVersion?> ReadConfigurationAsync(long? number, CancellationToken cancellation) =>
        store.ReadConfigurationAsync(number, cancellation);

    public ValueTask<IReadOnlyList<ConfigurationVersion>> ListConfigurationsAsync(CancellationToken cancellation) =>
        store.ListConfigurationsAsync(cancellation);

    public ValueTask<ConfigurationOutcome> ApplyConfigurationAsync(ConfigurationChange change, CancellationToken cancellation) =>
        store.ApplyConfigurationAsync(change, cancellation);

    public ValueTask<IReadOnlyList<SourceRules>> ReadRulesAsync(IReadOnlyList<SourcePartition> sources, CancellationToken cancellation) =>
        store.ReadRulesAsync(sources, cancellation);

    public ValueTask<IReadOnlyList<DeadLetterStation>> ListDeadLetterStationsAsync(string from, int limit, CancellationToken cancellation) =>
        store.ListDeadLetterStationsAsync(from, limit, cancellation);

    public ValueTask<IReadOnlyList<StoredDeadLetter>> ListDeadLettersAsync(
        DeadLetterFilter filter, DeadLetterId? after, int limit, CancellationToken cancellation) =>
        store.ListDeadLettersAsync(filter, after, limit, cancellation);

    public ValueTask<IReadOnlyList<StoredDeadLetter>> ReadDeadLettersAsync(
        ShardId shard, DeadLetterFilter filter, long above, int limit, CancellationToken cancellation) =>
        store.ReadDeadLettersAsync(shard, filter, above, limit, cancellation);

    public ValueTask<IReadOnlyList<StoredDeadLetter>> FindDeadLettersAsync(
        IReadOnlyList<DeadLetterId> ids, bool withPayloads, CancellationToken cancellation) =>
        store.FindDeadLettersAsync(ids, withPayloads, cancellation);

    public ValueTask<IReadOnlyList<StoredDeadLetter>> ListFailedCallsAsync(string module, DeadLetter? after, int limit, CancellationToken cancellation) =>
        store.ListFailedCallsAsync(module, after, limit, cancellation);

    public ValueTask<IReadOnlyList<CallGroupRow>> GroupFailedCallsAsync(DeadLetterFilter filter, bool byError, int limit, CancellationToken cancellation) =>
        store.GroupFailedCallsAsync(filter, byError, limit, cancellation);

    public ValueTask<ShardOwner> OwnerAsync(ShardId shard, CancellationToken cancellation) => store.OwnerAsync(shard, cancellation);

    public ValueTask DisposeAsync() => store.DisposeAsync();
}
