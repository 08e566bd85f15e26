using Analytics.Actors.Core;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Positions;

namespace Analytics.Actors.Engine.Brokers;

/// <summary>A position that one or more shards have in a partition, with what is known about its place among the records.</summary>
/// <param name="Last">The last record before the position, or null if it is unknown.</param>
/// <param name="SinceMs">If that record is unknown, the time from which the records follow the position. Null if that is unknown too.</param>
internal sealed record Anchor(long Next, RecordDigest? Last, long? SinceMs = null)
{
    /// <summary>The time of the last record before the position, in Unix milliseconds; null if it is unknown.</summary>
    public long? TimeMs => Last is { } last && RecordTimestamp.Read(last.TimestampMs) is var timeMs and not RecordTimestamp.None ? timeMs : SinceMs - 1;
}

/// <summary>A source partition as the store has it before a switch.</summary>
/// <param name="Readers">The position of every shard that reads the partition, in its current incarnation.</param>
internal sealed record StoredSource(PartitionRow Row, IReadOnlyList<ShardPosition> Readers)
{
    public TopicPartition Partition => Row.Partition;

    /// <summary>The distinct positions, in ascending order.</summary>
    public IReadOnlyList<Anchor> Anchors { get; private init; } = AnchorsOf(Readers);

    /// <summary>True if no shard has reached the end of the partition's warm history.</summary>
    public bool IsWarming => Row.WarmUntil > Anchors[^1].Next;

    /// <summary>The records between the positions whose batches have not ended, ordered by offset.</summary>
    public IReadOnlyList<OpenRecord> OpenRecords { get; init; } = [];

    /// <summary>The numbering on the store's present brokers.</summary>
    public OffsetNumbering Numbering { get; init; } = OffsetNumbering.Unchanged;

    /// <param name="positions">The stored positions in the row's partition.</param>
    /// <param name="readers">The shards that read the partition. A shard without a position is at the start of the incarnation.</param>
    public static StoredSource Of(PartitionRow row, IEnumerable<ShardPosition> positions, IEnumerable<ShardId> readers)
    {
        var current = positions.Where(one => one.Position.Incarnation == row.Incarnation).ToDictionary(one => one.Shard, one => one.Position);
        return new StoredSource(row, [.. readers.Select(shard => new ShardPosition(shard, current.GetValueOrDefault(shard) ?? row.Position))]);
    }

    /// <summary>Returns the source with a time for the shards that have read nothing yet.</summary>
    /// <param name="startMs">The time from which the topic was to be read, including any warm history, or null if it is unknown.</param>
    public StoredSource StartedAt(long? startMs)
    {
        return this with { Anchors = [.. Anchors.Select(anchor => anchor.Last is null ? anchor with { SinceMs = TimeOf(anchor.Next) } : anchor)] };

        long? TimeOf(long next)
        {
            // After a gap, the mirror may also have the records of the earlier log, which were applied.
            if (Row.GapFrom >= 0) return null;
            var isFirstOffset = next % OffsetNumbering.ShiftStep == 0;
            return isFirstOffset ? 0 : next == Row.Next ? startMs : null;
        }
    }

    /// <summary>Returns the source with all positions at a time that an operator has chosen.</summary>
    public StoredSource ResumedAt(long timeMs) => this with { Anchors = [.. Anchors.Select(anchor => new Anchor(anchor.Next, null, timeMs))] };

    private static List<Anchor> AnchorsOf(IEnumerable<ShardPosition> readers) =>
    [
        .. from reader in readers
           group reader.Position by reader.Position.Next into equal
           orderby equal.Key
           select new Anchor(equal.Key, equal.FirstOrDefault(position => position.HasDigest)?.Digest),
    ];
}
