using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Cluster;

namespace Analytics.Actors.Simulation;

/// <summary>
/// An in-memory checkpoint store for the simulator and the trace. It completes synchronously, uses no system clock or randomness, and lists
/// everything in a fixed order, so a seed reproduces a run. Like a database, it outlives the simulated nodes: several nodes open the same object, and
/// disposing it keeps the data. Byte arrays are copied in both directions, so that stored data cannot change with the caller's state.
/// </summary>
/// <param name="storeId">The store ID, 12 hex digits, which a database would generate at its creation.</param>
/// <param name="clockMs">The clock that ages node rows, in Unix milliseconds. If it is null, time does not advance.</param>
internal sealed partial class MemoryCheckpointStore(string storeId, Func<long>? clockMs = null) : ICheckpointStore, IClusterStore, IReshardStore
{
    // Multithreaded hosts may share one store, as in a demo without a database. A simulation never blocks on this lock.
    private readonly Lock gate = new();
    private readonly Dictionary<TopicPartition, PartitionRow> sources = [];
    private readonly Dictionary<string, string> rules = new(StringComparer.Ordinal);
    private readonly MemoryConfigurations configurations = new();
    private string? group;
    private int count;

    // All shards that have ever existed. Those at or above the shard count were removed by resharding.
    private List<Shard> shards = [];

    private IEnumerable<Shard> Present => shards.Take(count);

    public ValueTask<StoreIdentity> OpenAsync(string group, int shardCount, CancellationToken cancellation)
    {
        ArgumentException.ThrowIfNullOrEmpty(group);
        ArgumentOutOfRangeException.ThrowIfLessThan(shardCount, 1);
        cancellation.ThrowIfCancellationRequested();
        lock (gate)
        {
            if (this.group is null)
            {
                this.group = group;
                count = shardCount;
                shards = [.. Enumerable.Range(0, shardCount).Select(_ => new Shard())];
            }
            if (count != shardCount) throw StoreRefusedException.ShardCountMismatch("The store", count, shardCount);
            if (this.group != group)
                throw new StoreRefusedException($"The store belongs to the group '{this.group}' and is opened by the group '{group}'.");
            return ValueTask.FromResult(new StoreIdentity(storeId, 0) { ShardsEver = shards.Count });
        }
    }

    public ValueTask<RecoveredShard> TakeOverAsync(ShardId shard, string owner, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        lock (gate) return ValueTask.FromResult(Find(shard).TakeOver(shard, owner));
    }

    public ValueTask<IReadOnlyList<CheckpointOutcome>> CommitAsync(IReadOnlyList<ShardCheckpoint> checkpoints, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        ShardCheckpoint.RequireOnePerShard(checkpoints);
        lock (gate)
        {
            // Validate all checkpoints before the first change, so that the group commits atomically.
            foreach (var checkpoint in checkpoints) OfOwner(checkpoint.Shard).Verify(checkpoint);
            var outcomes = new CheckpointOutcome[checkpoints.Count];
            for (var i = 0; i < outcomes.Length; i++) outcomes[i] = Commit(checkpoints[i]);
            return ValueTask.FromResult<IReadOnlyList<CheckpointOutcome>>(outcomes);
        }
    }

    public ValueTask<IReadOnlyList<EntityState>> ReadEntitiesAsync(ShardId shard, EntityKind kind, IReadOnlyList<string>? keys, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        lock (gate) return ValueTask.FromResult<IReadOnlyList<EntityState>>(Find(shard).ReadEntities(kind, keys));
    }

    public ValueTask<IReadOnlyList<EntityState>> ReadPageAsync(ShardId shard, EntityKind kind, string? after, int limit, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        lock (gate) return ValueTask.FromResult<IReadOnlyList<EntityState>>(Find(shard).ReadPage(kind, after, limit));
    }

    public async ValueTask<IReadOnlyList<EntityState>> ReadBySuffixAsync(
        ShardId shard, EntityKind kind, IReadOnlyList<string> suffixes, CancellationToken cancellation) =>
    [
        .. (await ReadEntitiesAsync(shard, kind, null, cancellation).ConfigureAwait(false))
            .Where(entity => suffixes.Any(suffix => entity.Key.EndsWith(suffix, StringComparison.Ordinal))),
    ];

    public ValueTask<IReadOnlyList<PartitionRow>> UpdateSourcesAsync(IReadOnlyList<PartitionRow> changed, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        lock (gate)
        {
            RequireOpen();
            foreach (var source in changed)
            {
                if (!sources.TryGetValue(source.Partition, out var stored) || source.MayReplace(stored))
                    sources[source.Partition] = source;
            }
            return ValueTask.FromResult<IReadOnlyList<PartitionRow>>([.. sources.Values.OrderBy(source => source.Partition)]);
        }
    }

    public ValueTask<IReadOnlyList<ShardPosition>> ReadPositionsAsync(CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        lock (gate)
        {
            RequireOpen();
            return ValueTask.FromResult<IReadOnlyList<ShardPosition>>(
                [.. Present.SelectMany((shard, id) => shard.Positions.Select(position => new ShardPosition(new ShardId(id), position)))]);
        }
    }

    public ValueTask<IReadOnlyList<ChangedRule>> PinRulesAsync(IReadOnlyList<RoutingRule> rules, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        lock (gate)
        {
            RequireOpen();
            var changed = rules.Where(rule => this.rules.TryGetValue(rule.Name, out var stored) && stored != rule.Rule)
                .Select(rule => new ChangedRule(rule.Name, this.rules[rule.Name], rule.Rule)).ToList();
            if (changed.Count == 0)
            {
                foreach (var rule in rules) this.rules[rule.Name] = rule.Rule;
            }

            return ValueTask.FromResult<IReadOnlyList<ChangedRule>>(changed);
        }
    }

    public ValueTask<ConfigurationVersion?> ReadConfigurationAsync(long? number, CancellationToken cancellation) =>
        WithConfigurations(() => configurations.Read(number), cancellation);

    public ValueTask<IReadOnlyList<ConfigurationVersion>> ListConfigurationsAsync(CancellationToken cancellation) =>
        WithConfigurations(configurations.List, cancellation);

    public ValueTask<ConfigurationOutcome> ApplyConfigurationAsync(ConfigurationChange change, CancellationToken cancellation) =>
        WithConfigurations(() =>
        {
            var outcome = configurations.Apply(change, sources.Values, Present.SelectMany(shard => shard.Positions), version =>
            {
                foreach (var shard in shards) shard.Rules = version;
            });
            foreach (var pin in outcome.Applied ? change.Pins : []) rules[pin.Name] = pin.Rule;
            return outcome;
        }, cancellation);

    public ValueTask<IReadOnlyList<SourceRules>> ReadRulesAsync(IReadOnlyList<SourcePartition> sources, CancellationToken cancellation) =>
        WithConfigurations(() => configurations.ReadRules(sources), cancellation);

    public ValueTask<IReadOnlyList<DeadLetterStation>> ListDeadLetterStationsAsync(string from, int limit, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        lock (gate)
        {
            RequireOpen();
            return ValueTask.FromResult<IReadOnlyList<DeadLetterStation>>([.. shards.SelectMany(shard => shard.DeadLetters.Values)
                .Where(stored => stored is { State: DeadLetterState.Open, DeadLetter: { Form: not Core.Records.RejectedForm.Internal, Station.Length: > 0 } })
                .CountBy(stored => stored.DeadLetter.Station).Where(station => string.CompareOrdinal(station.Key, from) >= 0)
                .OrderBy(station => station.Key, StringComparer.Ordinal).Take(limit).Select(station => new DeadLetterStation(station.Key, station.Value))]);
        }
    }

    public ValueTask<IReadOnlyList<StoredDeadLetter>> ListDeadLettersAsync(
        DeadLetterFilter filter, DeadLetterId? after, int limit, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        lock (gate)
        {
            RequireOpen();
            var all = shards.SelectMany(shard => shard.DeadLetters.Values);
            if (after is { } last)
            {
                var from = FindIncludingRemoved(last.Shard)?.DeadLetters.GetValueOrDefault(last.Number);
                all = from is null ? []
                    : all.Where(deadLetter => (deadLetter.DeadLetter.TimeMs, deadLetter.Id).CompareTo((from.DeadLetter.TimeMs, from.Id)) < 0);
            }

            return ValueTask.FromResult<IReadOnlyList<StoredDeadLetter>>(
            [
                .. all.Where(deadLetter => filter.Matches(deadLetter)).OrderByDescending(deadLetter => (deadLetter.DeadLetter.TimeMs, deadLetter.Id))
                .Take(limit)
                    .Select(deadLetter => deadLetter with { DeadLetter = deadLetter.DeadLetter with { Bytes = default } }),
            ]);
        }
    }

    public ValueTask<IReadOnlyList<StoredDeadLetter>> ReadDeadLettersAsync(
        ShardId shard, DeadLetterFilter filter, long above, int limit, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        lock (gate)
        {
            return ValueTask.FromResult<IReadOnlyList<StoredDeadLetter>>(
                [.. (FindIncludingRemoved(shard)?.DeadLetters.Values ?? Enumerable.Empty<StoredDeadLetter>())
                    .Where(deadLetter => deadLetter.Id.Number > above && filter.Matches(deadLetter))
                    .Take(limit).Select(Copied)]);
        }
    }

    public ValueTask<ShardOwner> OwnerAsync(ShardId shard, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        lock (gate) return ValueTask.FromResult(Find(shard).Owner);
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private ValueTask<T> WithConfigurations<T>(Func<T> work, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        lock (gate)
        {
            RequireOpen();
            return ValueTask.FromResult(work());
        }
    }

    private void RequireOpen()
    {
        if (group is null) throw new InvalidOperationException("OpenAsync comes first.");
    }

    private Shard Find(ShardId shard)
    {
        RequireOpen();
        return (uint)shard.Value < (uint)count
            ? shards[shard.Value]
            : throw new ArgumentOutOfRangeException(nameof(shard), shard, $"The store has the shards 0 to {count - 1}.");
    }

    // A removed shard is still found, so that its former owner is fenced.
    private Shard OfOwner(ShardId shard) => FindIncludingRemoved(shard) ?? Find(shard);

    private Shard? FindIncludingRemoved(ShardId shard)
    {
        RequireOpen();
        return (uint)shard.Value < (uint)shards.Count ? shards[shard.Value] : null;
    }

    private CheckpointOutcome Commit(ShardCheckpoint checkpoint)
    {
        var outcome = OfOwner(checkpoint.Shard).Commit(checkpoint);
        if (outcome == CheckpointOutcome.Committed) WriteDeadLetters(checkpoint);
        return outcome;
    }

    private static byte[] Copy(byte[] bytes) => [.. bytes];

    private static StoredDeadLetter Copied(StoredDeadLetter stored) =>
        stored with { DeadLetter = stored.DeadLetter with { Bytes = stored.DeadLetter.Bytes.ToArray() } };

    /// <summary>The rows of one shard.</summary>
    private sealed partial class Shard
    {
        private readonly Dictionary<(EntityKind Kind, string Key), byte[]> entities = [];
        private readonly Dictionary<TopicPartition, PartitionPosition> positions = [];
        private readonly Dictionary<(TopicPartition Log, string Source), DedupState> dedupOffsets = [];
        private readonly Dictionary<TopicPartition, SortedDictionary<long, OutboxEntry>> outbox = [];
        private long epoch;
        private long number;
        private bool released = true;
        private byte[] state = [];

        public SortedDictionary<long, StoredDeadLetter> DeadLetters { get; } = [];

        /// <summary>The cost of the log of each dead letter, up to and including it.</summary>
        public Dictionary<long, long> Used { get; } = [];
        public IEnumerable<PartitionPosition> Positions => positions.Values;
        public ShardOwner Owner => new(owner, new Epoch(epoch));
        private string owner = "";

        /// <summary>The minimum configuration version that a commit must have.</summary>
        public long Rules { get; set; }

        public ShardOwnerRow OwnerRow(ShardId shard) => new(shard, released ? "" : owner, new Epoch(epoch), released);

        public bool FenceOwner(string node)
        {
            if (owner != node) return false;
            owner = "";
            epoch++;
            return true;
        }

        public RecoveredShard TakeOver(ShardId shard, string owner)
        {
            this.owner = owner;
            var releasedGracefully = released;
            epoch++;
            released = false;
            return new RecoveredShard
            {
                Shard = shard,
                Epoch = new Epoch(epoch),
                CheckpointNumber = number,
                ReleasedGracefully = releasedGracefully,
                MinVersion = Rules,
                ShardState = Copy(state),
                Entities = [.. InOrder(entities.Where(row => row.Key.Kind is EntityKind.Batch or EntityKind.Global or EntityKind.HandlerCall))],
                Positions = [.. positions.Values.OrderBy(position => position.Partition)],
                DedupOffsets = [.. dedupOffsets.Values.OrderBy(dedup => dedup.Log).ThenBy(dedup => dedup.Source, Utf8Order.Instance)],
                Outbox = [.. outbox.OrderBy(destination => destination.Key).SelectMany(destination => destination.Value.Values).Select(Copied)],
            };
        }

        /// <summary>Throws if the checkpoint breaks an invariant of its shard.</summary>
        public void Verify(ShardCheckpoint checkpoint)
        {
            if (IsFenced(checkpoint)) return;
            var removed = checkpoint.OutboxRemoved.GroupBy(acknowledged => acknowledged.Destination)
                .ToDictionary(destination => destination.Key, destination => destination.Max(acknowledged => acknowledged.UpToSequence));
            var added = new HashSet<(TopicPartition, long)>();
            foreach (var entry in checkpoint.OutboxAdded)
            {
                var stored = outbox.TryGetValue(entry.Destination, out var entries) && entries.ContainsKey(entry.Sequence)
                    && !(removed.TryGetValue(entry.Destination, out var upTo) && entry.Sequence <= upTo);
                if (stored || !added.Add((entry.Destination, entry.Sequence)))
                    throw new InvalidOperationException(
                        $"Shard {checkpoint.Shard} gave the sequence {entry.Sequence} of {entry.Destination} to a second outbox entry.");
            }

            foreach (var deadLetter in checkpoint.DeadLettersAdded)
                if (DeadLetters.ContainsKey(deadLetter.Id!.Value.Number))
                    throw new InvalidOperationException($"Shard {checkpoint.Shard} gave the id {deadLetter.Id} to a second dead letter.");
        }

        public CheckpointOutcome Commit(ShardCheckpoint checkpoint)
        {
            if (IsFenced(checkpoint)) return CheckpointOutcome.Fenced;
            if (checkpoint.Version < Rules) return CheckpointOutcome.Outdated;
            number = checkpoint.Number;
            released = checkpoint.Release;
            state = Copy(checkpoint.ShardState);
            foreach (var entity in checkpoint.Entities)
            {
                if (entity.State is null) entities.Remove((entity.Kind, entity.Key));
                else entities[(entity.Kind, entity.Key)] = Copy(entity.State);
            }
            foreach (var position in checkpoint.Positions) positions[position.Partition] = position;
            foreach (var dedup in checkpoint.DedupOffsets) dedupOffsets[(dedup.Log, dedup.Source)] = dedup;
            foreach (var acknowledged in checkpoint.OutboxRemoved) RemoveFromOutbox(acknowledged);
            foreach (var entry in checkpoint.OutboxAdded)
            {
                if (!outbox.TryGetValue(entry.Destination, out var entries)) outbox.Add(entry.Destination, entries = []);
                entries.Add(entry.Sequence, Copied(entry));
            }
            return CheckpointOutcome.Committed;
        }

        public List<EntityState> ReadEntities(EntityKind kind, IReadOnlyList<string>? keys)
        {
            if (keys is null) return [.. InOrder(entities.Where(row => row.Key.Kind == kind))];
            var found = new List<EntityState>(keys.Count);
            foreach (var key in keys)
                if (entities.TryGetValue((kind, key), out var state)) found.Add(new EntityState(kind, key, Copy(state)));
            return found;
        }

        public List<EntityState> ReadPage(EntityKind kind, string? after, int limit) =>
            [.. InOrder(entities.Where(row => row.Key.Kind == kind && (after is null || Utf8Order.Instance.Compare(row.Key.Key, after) > 0))).Take(limit)];

        private bool IsFenced(ShardCheckpoint checkpoint) => checkpoint.Epoch.Value != epoch || checkpoint.Number != number + 1;

        private void RemoveFromOutbox(OutboxAcknowledgement acknowledged)
        {
            if (!outbox.TryGetValue(acknowledged.Destination, out var entries)) return;
            while (entries.Count > 0 && entries.First().Key is var first && first <= acknowledged.UpToSequence) entries.Remove(first);
        }

        private static IEnumerable<EntityState> InOrder(IEnumerable<KeyValuePair<(EntityKind Kind, string Key), byte[]>> rows) =>
            rows.OrderBy(row => row.Key.Kind).ThenBy(row => row.Key.Key, Utf8Order.Instance)
                .Select(row => new EntityState(row.Key.Kind, row.Key.Key, Copy(row.Value)));

        private static OutboxEntry Copied(OutboxEntry entry) =>
            entry with { Key = entry.Key is null ? null : Copy(entry.Key), Value = Copy(entry.Value), Headers = [.. entry.Headers] };
    }

    /// <summary>
    /// Compares strings by their UTF-8 bytes, as databases do, which is code point order. It differs from .NET's ordinal order only in that
    /// characters beyond U+FFFF (surrogates in UTF-16) sort after U+E000 to U+FFFF.
    /// </summary>
    private sealed class Utf8Order : IComparer<string>
    {
        public static readonly Utf8Order Instance = new();

        public int Compare(string? left, string? right)
        {
            var common = left.AsSpan().CommonPrefixLength(right);
            if (common == left!.Length || common == right!.Length) return left.Length.CompareTo(right!.Length);
            return Rank(left[common]).CompareTo(Rank(right[common]));
        }

        private static int Rank(char unit) => char.IsSurrogate(unit) ? unit + 0x10000 : unit;
    }
}
