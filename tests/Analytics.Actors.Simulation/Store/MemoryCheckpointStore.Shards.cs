using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Simulation;

// Resharding.
partial class MemoryCheckpointStore
{
    public ValueTask<T> ReshardAsync<T>(Func<IShardRows, T> work, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        lock (gate)
        {
            RequireOpen();
            var before = (count, shards);
            shards = [.. shards.Select(shard => shard.Copied())];
            try
            {
                return ValueTask.FromResult(work(new ShardRows(this)));
            }
            catch
            {
                (count, shards) = before;
                throw;
            }
        }
    }

    /// <summary>Gives exclusive access to all rows of the store during resharding.</summary>
    private sealed class ShardRows(MemoryCheckpointStore store) : IShardRows
    {
        public StoredShards Read() => new(
            store.group!, store.count, [.. store.shards.Select((shard, number) => shard.Row(new ShardId(number)))],
            [.. store.shards.SelectMany((shard, number) => shard.Positions.Select(position => new ShardPosition(new ShardId(number), position)))],
            [.. store.shards.SelectMany((shard, number) => shard.DedupOffsets.Select(dedup => new ShardDedup(new ShardId(number), dedup)))],
            store.shards.Sum(shard => shard.Waiting), [.. store.rules.Select(rule => new RoutingRule(rule.Key, rule.Value))]);

        public IReadOnlyList<EntityState> ReadPage(ShardId shard, EntityKind kind, string? after, int limit) =>
            [.. store.shards[shard.Value].ReadPage(kind, after, limit).Select(row => kind == EntityKind.Window ? row with { State = [] } : row)];

        public void Move(ShardId from, IReadOnlyList<MovedEntity> moved)
        {
            while (store.shards.Count <= moved.Max(row => row.To.Value)) store.shards.Add(new Shard());
            foreach (var row in moved)
            {
                var state = store.shards[from.Value].Take(row.Kind, row.Key);
                store.shards[row.To.Value].Put(row.Kind, row.Key, row.State ?? state);
            }
        }

        public void Write(StoredShards shards, IReadOnlyList<EntityState> globals)
        {
            store.count = shards.Count;
            while (store.shards.Count < shards.Shards.Count) store.shards.Add(new Shard());
            var (positions, offsets) = (shards.Positions.ToLookup(position => position.Shard, position => position.Position),
                shards.Dedup.ToLookup(dedup => dedup.Shard, dedup => dedup.State));
            foreach (var row in shards.Shards)
                store.shards[row.Shard.Value].Write(row, positions[row.Shard], offsets[row.Shard], row.Shard.Value < shards.Count ? globals : []);
        }
    }

    private sealed partial class Shard
    {
        public IEnumerable<DedupState> DedupOffsets => dedupOffsets.Values;
        public int Waiting => outbox.Values.Sum(entries => entries.Count);

        public Shard Copied()
        {
            var copy = new Shard { epoch = epoch, number = number, released = released, state = state, owner = owner, Rules = Rules };
            foreach (var (key, row) in entities) copy.entities.Add(key, row);
            foreach (var (key, position) in positions) copy.positions.Add(key, position);
            foreach (var (key, dedup) in dedupOffsets) copy.dedupOffsets.Add(key, dedup);
            foreach (var (key, entries) in outbox) copy.outbox.Add(key, new SortedDictionary<long, OutboxEntry>(entries));
            foreach (var (key, deadLetter) in DeadLetters) copy.DeadLetters.Add(key, deadLetter);
            foreach (var (key, used) in Used) copy.Used.Add(key, used);
            return copy;
        }

        public StoredShard Row(ShardId shard) => new(shard, new Epoch(epoch), number, released, Rules, Copy(state));

        public byte[] Take(EntityKind kind, string key) =>
            entities.Remove((kind, key), out var row) ? row : throw new InvalidOperationException($"There is no {kind} '{key}' to be moved.");

        public void Put(EntityKind kind, string key, byte[] row) => entities.Add((kind, key), Copy(row));

        public void Write(StoredShard row, IEnumerable<PartitionPosition> newPositions, IEnumerable<DedupState> newOffsets, IReadOnlyList<EntityState> globals)
        {
            (epoch, number, released, Rules, state, owner) = (row.Epoch.Value, row.CheckpointNumber, row.ReleasedGracefully, row.Rules, Copy(row.State), "");
            positions.Clear();
            foreach (var position in newPositions) positions.Add(position.Partition, position);
            dedupOffsets.Clear();
            foreach (var dedup in newOffsets) dedupOffsets.Add((dedup.Log, dedup.Source), dedup);
            foreach (var old in entities.Keys.Where(key => key.Kind == EntityKind.Global).ToList()) entities.Remove(old);
            foreach (var global in globals) Put(global.Kind, global.Key, global.State!);
        }
    }
}
