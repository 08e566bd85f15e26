using Analytics.Actors.Core.Positions;

namespace Analytics.Actors.Kafka;

/// <summary>Gaps in words.</summary>
internal static class Gaps
{
    /// <summary>How the reason begins where an operator set a position.</summary>
    public const string SetBy = "set to ";

    public static string Explain(GapReason reason, LogRange log) => reason switch
    {
        GapReason.Trimmed => $"trimmed: the log begins at {log.Low}",
        GapReason.Recreated => $"recreated: another record stands where the last one read was; the log holds {log}",
        GapReason.BeyondEnd => $"beyond the end: the log ended before that, and holds {log}",
        _ => throw new ArgumentOutOfRangeException(nameof(reason), reason, "an operator gives the reason"),
    };

    /// <summary>Why a topic keyed by station is not read that has another number of partitions than there are shards.</summary>
    public static string Misfit(string topic, int shards, int partitions) =>
        $"topic {topic} has {partitions} partitions, and {shards} are pinned: a station belongs to one of {shards} for good. Make the topic with {shards} "
            + $"partitions again; what was written beyond them is not read";
}
