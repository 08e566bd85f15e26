using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Engine.Fetching.Merging;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Node.Hosting.Loop;
using Analytics.Actors.Node.Http.Contract;

namespace Analytics.Actors.Node.Http.Monitoring;

/// <summary>Describes what related topics wait for, in the list of sources, the station diagnosis and the health report.</summary>
internal static class WaitViews
{
    public const string StalledAdvice =
        "Results may lack that data. Check that each partition has a leader, and that each shard has an owner (analytics shards).";

    public static async Task<IReadOnlyList<TopicWait>> CaptureAsync(ShardRouter shards) =>
    [
        .. (await shards.AskAll(core => core.Running.SelectMany(shard => TopicWait.Capture(core, shard.Id)).ToList()).ConfigureAwait(false))
            .SelectMany(waits => waits),
    ];

    /// <summary>Sets "waits" in the first line of each waiting topic. A copy in every line would grow with the square of the partition count.</summary>
    public static List<SourceView> AddTo(IEnumerable<SourceView> sources, IEnumerable<TopicWait> waits)
    {
        var combined = TopicWait.Combine(waits);
        var seen = new HashSet<string>(StringComparer.Ordinal);
        return [.. sources.Select(source => source with
        {
            Waits = seen.Add(source.Topic) ? TopicWait.ToViews(combined.Where(wait => wait.Topics.Contains(source.Topic))) : null,
        })];
    }

    public static string Cause(TopicWait wait)
    {
        var awaited = wait.Reason switch
        {
            WaitReason.Input => $"{(wait.Awaited.Count > 0 ? ProblemGroups.Listed(wait.Awaited) : "another input")}, which may have older records",
            WaitReason.Capacity => "free capacity (backpressure)",
            WaitReason.Receivers => "other shards to acknowledge forwarded events",
            WaitReason.Stations => "stations to load or for module calls to return",
            WaitReason.Brokers => "the Kafka brokers to report end offsets",
            _ => "nothing",
        };
        var shards = $"{(wait.Shards.Count == 1 ? "shard" : "shards")} {ProblemGroups.Listed([.. wait.Shards.Select(shard => $"{shard}")])}";
        var topics = wait.Topics.Count == 1 ? $"topic {wait.Topics[0]} waits" : $"topics {ProblemGroups.Listed(wait.Topics)} wait";
        return $"In {shards}, {topics} for {awaited}.";
    }

    public static string Detail(TopicWait wait, long nowMs)
    {
        List<string> sentences = [];
        if (nowMs - wait.SinceMs >= TopicWait.MomentaryMs) sentences.Add($"The wait began at {RecordTimestamp.Format(wait.SinceMs)}.");
        if (wait.ClockMs is { } clockMs) sentences.Add($"Processing has reached {RecordTimestamp.Format(clockMs)}.");
        if (wait.Module is { } module) sentences.Add($"Module {module} has the most pending calls.");
        return string.Join(' ', sentences);
    }

    public static string NextCommand(TopicWait wait) => wait switch
    {
        { Module: not null } or { Reason: WaitReason.Stations } => "analytics modules list",
        { Reason: WaitReason.Capacity } => "analytics shards",
        { Reason: WaitReason.Brokers } => "analytics cluster status",
        _ => "analytics sources",
    };

    /// <summary>Names every stalled partition and shard once. Returns null if there is none.</summary>
    public static string? Stalled(IEnumerable<TopicWait> waits) => TopicWait.StalledIn(waits) is { Count: > 0 } inputs
        ? $"Related topics continue without {string.Join(", ", inputs)}, which delivered nothing for {GroupMerge.StalledAfterMs / 1000} s."
        : null;
}
