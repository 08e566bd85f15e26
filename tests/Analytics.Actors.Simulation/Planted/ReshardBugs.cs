using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Google.Protobuf;

namespace Analytics.Actors.Simulation;

/// <summary>Planted bugs that migrate rows incorrectly during resharding.</summary>
internal static class ReshardBugs
{
    public static IReadOnlyList<Func<PlantedBug>> All { get; } =
    [
        () => new("reshard-gives-origins-twice", "exactly-once-output: resharding never reuses a sequence number")
        {
            OnReshard = rows => new Rows(rows) { OnState = state => state.Destinations.Clear() },
        },
        () => new("reshard-hears-old-messages", "exactly-once-output: a shard ignores messages from before the resharding")
        {
            OnReshard = rows => new Rows(rows) { OnState = state => state.ReshardedSequence = 0 },
            FavorScenario = scenario => scenario with { Shards = 4, Records = 150 },
            FavorFaults = _ => Faults.None with { MessageLate = 1 },
        },
        () => new("reshard-anywhere", "exactly-once-state: lagging shards catch up before resharding")
        {
            SkipsAlignment = true,
            OnReshard = rows => new Rows(rows) { OnRead = AtFurthestPosition },
        },
        () => new("reshard-forgets-marks", "events-once: deduplication offsets survive resharding")
        {
            OnReshard = rows => new Rows(rows) { OnWrite = shards => shards with { Dedup = [] } },
        },
        () => new("reshard-drops-owed-calls", "one-outcome: pending calls survive resharding")
        {
            OnReshard = rows => new Rows(rows) { OnMove = WithoutTriggers },
        },
    ];

    // Falsely reports that all shards are at the position of the furthest shard.
    private static StoredShards AtFurthestPosition(StoredShards shards)
    {
        var furthest = shards.Positions.GroupBy(position => position.Position.Partition)
            .ToDictionary(group => group.Key, group => group.MaxBy(position => (position.Position.Incarnation, position.Position.Next)).Position);
        return shards with
        {
            Positions = [.. Enumerable.Range(0, shards.Count)
                .SelectMany(shard => furthest.Values.Select(position => new ShardPosition(new ShardId(shard), position)))],
        };
    }

    private static MovedEntity WithoutTriggers(MovedEntity moved)
    {
        if (moved.Kind != EntityKind.Station || moved.State is null) return moved;
        var state = StationState.Parser.ParseFrom(moved.State);
        state.Triggers.Clear();
        return moved with { State = state.ToByteArray() };
    }

    /// <summary>Filters what resharding reads and writes.</summary>
    internal sealed class Rows(IShardRows rows) : IShardRows
    {
        public Func<StoredShards, StoredShards> OnRead { get; init; } = shards => shards;
        public Func<StoredShards, StoredShards> OnWrite { get; init; } = shards => shards;
        public Func<MovedEntity, MovedEntity> OnMove { get; init; } = moved => moved;
        public EntityKind? Hidden { get; init; }
        public Action<ShardState> OnState { get; init; } = _ => { };

        public StoredShards Read() => OnRead(rows.Read());

        public IReadOnlyList<EntityState> ReadPage(ShardId shard, EntityKind kind, string? after, int limit) =>
            kind == Hidden ? [] : rows.ReadPage(shard, kind, after, limit);

        public void Move(ShardId from, IReadOnlyList<MovedEntity> moved) => rows.Move(from, [.. moved.Select(OnMove)]);

        public void Write(StoredShards shards, IReadOnlyList<EntityState> globals) =>
            rows.Write(OnWrite(shards) with { Shards = [.. OnWrite(shards).Shards.Select(Change)] }, globals);

        private StoredShard Change(StoredShard shard)
        {
            var state = ShardState.Parser.ParseFrom(shard.State);
            OnState(state);
            return shard with { State = state.ToByteArray() };
        }
    }
}
