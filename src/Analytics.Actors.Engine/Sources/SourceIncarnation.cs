using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Positions;
using Analytics.Actors.Engine.Routing;

namespace Analytics.Actors.Engine.Sources;

/// <summary>The stored state and broker metadata that determine the incarnation of a source partition before it is read.</summary>
internal sealed record IncarnationFacts
{
    /// <summary>The stored row; null if the partition has never been read.</summary>
    public PartitionRow? Row { get; init; }

    /// <summary>The shards' positions in the partition.</summary>
    public IReadOnlyList<PartitionPosition> Positions { get; init; } = [];

    /// <summary>See <see cref="SourceIncarnation.HasReaderWithoutPosition"/>.</summary>
    public bool HasReaderWithoutPosition { get; init; }

    /// <summary>The log's offset range, queried after the positions were read.</summary>
    public LogRange Log { get; init; }

    /// <summary>
    /// The digest of the record before the position that <see cref="SourceIncarnation.PositionToVerify"/> returns; null if the log has no record there.
    /// </summary>
    public RecordDigest? Found { get; init; }

    /// <summary>The topic id that the brokers report; empty if they have none.</summary>
    public string TopicId { get; init; } = "";

    /// <summary>True for the embedded broker, which loses a log only as a whole.</summary>
    public bool IsEmbedded { get; init; }

    /// <summary>True if the partition was added after the topic was first seen, or if the topic did not exist at the first lookup.</summary>
    public bool IsGrown { get; init; }
    public StartPosition Start { get; init; } = new(StartKind.Earliest);
}

/// <summary>Which incarnation a partition's log belongs to, and where a shard without a position in it starts.</summary>
internal abstract record IncarnationDecision
{
    /// <summary>The stored incarnation continues.</summary>
    public sealed record Continue(PartitionRow Row) : IncarnationDecision;

    /// <summary>The partition is read for the first time, with this incarnation number.</summary>
    public sealed record First(StartPosition At, int Incarnation) : IncarnationDecision;

    /// <summary>
    /// A new incarnation starts. Either the log was replaced and is read from its first record, or it was truncated and the replacement records are
    /// read.
    /// </summary>
    public sealed record Restart(GapReason Reason, long From, long Begin, int Incarnation) : IncarnationDecision
    {
        /// <summary>
        /// For a truncated log, the timestamp in ms of the last record read. Replacement records are newer. If they start before <see cref="Begin"/>,
        /// reading starts with them.
        /// </summary>
        public long? NewerThanMs { get; init; }
    }
}

/// <summary>
/// Detects new incarnations of a source partition. A deleted and re-created topic restarts its offsets, and old positions and deduplication offsets
/// must not cause its records to be skipped.
/// </summary>
internal static class SourceIncarnation
{
    /// <summary>
    /// Returns the highest position in the current incarnation that has a digest of its preceding record. The caller looks that record up.
    /// </summary>
    public static PartitionPosition? PositionToVerify(IncarnationFacts facts) =>
        CurrentPositions(facts).Where(position => position.HasDigest).MaxBy(position => position.Next);

    /// <summary>Returns true if a shard that reads the partition has no position in its current incarnation.</summary>
    /// <param name="stored">The stored positions in this partition.</param>
    public static bool HasReaderWithoutPosition(PartitionRow? row, IEnumerable<PartitionPosition> stored, ShardSettings settings) => row is not null
        && stored.Count(position => position.Incarnation == row.Incarnation) < (settings.IsKeyed(row.Partition.Topic) ? 1 : settings.ShardCount);

    /// <summary>Returns the lowest shard position in the current incarnation. A shard without a position is at the incarnation's start offset.</summary>
    public static long LowestOffset(IncarnationFacts facts, PartitionRow row) =>
        Shards(facts).Select(position => position.Next).Concat(facts.HasReaderWithoutPosition ? [row.Next] : []).DefaultIfEmpty(row.Next).Min();

    /// <summary>
    /// Returns the resharding barrier: the offset that all shards must reach before the shard count changes. It is the highest position in this
    /// incarnation, so every shard can reach it and no event is read twice. It includes all warm history, which the live records of other partitions need.
    /// </summary>
    /// <param name="skipTo">Where shards resume if the log has lost their position; null if they do not resume.</param>
    public static long Barrier(IncarnationFacts facts, PartitionRow row, long? skipTo) =>
        facts.Positions.Where(position => position.Incarnation == row.Incarnation).Select(position => position.Next).Append(row.Next).Append(skipTo ?? row.Next)
        .Append(Math.Min(row.WarmUntil, facts.Log.High)).Max();

    public static IncarnationDecision Decide(IncarnationFacts facts)
    {
        var incarnation = facts.Row?.Incarnation ?? 0;
        if (facts.Row is not { Next: >= 0 } row)
            return new IncarnationDecision.First(facts.IsGrown ? new StartPosition(StartKind.Earliest) : facts.Start, facts.Row is null ? 0 : incarnation + 1);

        var furthest = CurrentPositions(facts).Select(position => position.Next).Append(row.Next).Max();
        // Each restart of the embedded broker would otherwise report a gap for every unused partition.
        if (row.TopicId.Length == 0 || (facts.IsEmbedded && furthest == 0)) row = row with { TopicId = facts.TopicId };
        IncarnationDecision RestartAt(GapReason reason, long begin) => new IncarnationDecision.Restart(reason, furthest, begin, incarnation + 1);
        var hasOtherId = facts.TopicId.Length > 0 && facts.TopicId != row.TopicId;
        if (hasOtherId || row.TopicId == PartitionRow.LeftBehind) return RestartAt(GapReason.Recreated, facts.Log.Low);
        var isAnother = PositionToVerify(facts) is { } read && IsAnotherLog(read, facts.Log, facts.Found);
        if (furthest <= facts.Log.High && !isAnother) return new IncarnationDecision.Continue(row);
        // The topic id is unchanged, so a broker failure truncated the log. The truncation point is unknown, and the log may have grown since. All
        // shards therefore re-read from the lowest position, and also read every record that is newer than the last one read.
        return facts.TopicId.Length > 0 && !facts.IsEmbedded
            ? new IncarnationDecision.Restart(GapReason.BeyondEnd, furthest, Math.Clamp(LowestOffset(facts, row), facts.Log.Low, facts.Log.High),
                incarnation + 1) { NewerThanMs = PositionToVerify(facts)?.LastTimestampMs }
            : RestartAt(isAnother ? GapReason.Recreated : GapReason.BeyondEnd, facts.Log.Low);
    }

    // A different record at the last offset read means a different log. A record missing from the middle proves nothing, because compaction may have
    // removed it.
    private static bool IsAnotherLog(PartitionPosition read, LogRange log, RecordDigest? found) =>
        read.Next > log.High || (log.HasOffset(read.Next - 1) && found is { } other && other != read.Digest);

    private static IEnumerable<PartitionPosition> CurrentPositions(IncarnationFacts facts) =>
        Shards(facts).Concat(facts.Row is { Next: >= 0 } row ? [row.Position] : []);

    private static IEnumerable<PartitionPosition> Shards(IncarnationFacts facts) =>
        facts.Positions.Where(position => position.Incarnation == facts.Row?.Incarnation);
}
