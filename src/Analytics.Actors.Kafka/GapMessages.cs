using Analytics.Actors.Engine.Positions;

namespace Analytics.Actors.Kafka;

/// <summary>Formats the messages that explain why offsets of a source partition were skipped.</summary>
internal static class GapMessages
{
    /// <summary>The prefix of the reason when an operator has set the position.</summary>
    public const string SetBy = "set to ";

    public static string Explain(GapReason reason, LogRange log) => reason switch
    {
        GapReason.Trimmed => $"trimmed: the log starts at offset {log.Low}",
        GapReason.Recreated => $"recreated: the last consumed offset holds a different record; the log has offsets {log}",
        GapReason.BeyondEnd => $"beyond the end: the stored offset is past the end of the log, which has offsets {log}",
        _ => throw new ArgumentOutOfRangeException(nameof(reason), reason, "This gap reason has no standard explanation."),
    };

    /// <summary>Explains why a topic keyed by station is not read when its partition count differs from the shard count.</summary>
    public static string PartitionMismatch(string topic, int shards, int partitions) =>
        $"Topic {topic} has {partitions} partitions, but a topic keyed by station must have one partition per shard ({shards}). "
        + "No record of the topic is consumed until the numbers match. " + (partitions < shards
            ? $"Add partitions until the topic has {shards}."
            : $"Raise the number of shards to {partitions}, or re-create the topic with {shards} partitions, which deletes its unread records.");
}
