using Analytics.Actors.Core;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Engine.Brokers;
using Analytics.Actors.Engine.Routing;
using static System.FormattableString;

namespace Analytics.Actors.Node.Hosting.Brokers;

/// <summary>Explains to an operator why a position is approximate, or why it cannot be placed.</summary>
internal static class SwitchMessages
{
    public const string KeepNames = "Mirrored topics must keep their names and partitions.";

    public static IEnumerable<string> WarningsOf(PartitionPlacement placement)
    {
        var partition = placement.Source.Partition;
        if (placement.Cuts.FirstOrDefault(cut => !cut.IsExact) is { } first)
            yield return $"{partition} {(placement.StartsLate ? LateStart(first) : Approximation(first))}";
        if (placement.Source.IsWarming)
        {
            yield return $"{partition} has not finished its warm history. The history now ends at the time of the topic's start, "
                + "or at once if the topic starts at a group's offsets.";
        }

        if (placement.UnidentifiedCount > 0)
        {
            yield return Invariant($"{partition} has open batches of {placement.UnidentifiedCount:#,0} records that cannot be identified on these brokers. ")
                + "Their results are uploaded in incomplete batches, or become the dead letter \"late-answer\".";
        }
    }

    public static string Unskipped(SkippedRecord record) =>
        Invariant($"Offset {record.Offset} of {new TopicPartition(record.Source.Topic, record.Source.Partition)} is no longer skipped, ")
        + "because its record gets another offset. If the record stops a node again, repeat \"store skip\" with the offset that the node names.";

    public static string Explain(MirrorSearch search, PlacementFailure failure)
    {
        var cause = failure switch
        {
            PlacementFailure.LimitReached => Invariant($"its last processed record is not among the {search.ReadCount:#,0} records from offset {search.From}. ")
                + "Raise --search-limit, or choose a time with --resume-at.",
            PlacementFailure.ForeignRecords =>
                "between the positions of two shards, these brokers have records that the source did not have. Choose a time with --resume-at.",
            _ => "the store has no record and no time for it. Choose a time with --resume-at.",
        };
        return $"Cannot place the position in {search.Source.Partition}: {cause}";
    }

    /// <param name="existing">The topics of the brokers.</param>
    public static string MissingTopic(string topic, IEnumerable<string> existing)
    {
        var hint = existing.Where(other => other.EndsWith($".{topic}", StringComparison.Ordinal)).Min() is { } prefixed
            ? $" They have {prefixed}, so set MirrorMaker's replication.policy.class to org.apache.kafka.connect.mirror.IdentityReplicationPolicy."
            : "";
        return $"These brokers have no topic {topic}, or this user may not see it. {KeepNames}{hint}";
    }

    private static string LateStart(Cut cut) =>
        $"resumes at its first record, because these brokers have nothing up to its position{TimeOf(cut)}. Unread records may be missing.";

    private static string Approximation(Cut cut) => cut.Kind switch
    {
        CutKind.Ambiguous => $"has several records like its last processed one{TimeOf(cut)}, and resumes after the last of them. Records may be skipped.",
        CutKind.RecordMissing => $"resumes by time, because these brokers lack its last processed record{TimeOf(cut)}. "
            + "Records near that time may be missing or count twice.",
        CutKind.ByTime => $"resumes by time{TimeOf(cut)}, because a shard has stored no record for its position.",
        _ => "resumes at a position that was counted from that of another shard. If the source had transactions, some records count twice or are skipped.",
    };

    private static string TimeOf(Cut cut) => (cut.Anchor.SinceMs ?? cut.Anchor.TimeMs) is > 0 and var timeMs ? $" ({RecordTimestamp.Format(timeMs)})" : "";
}
