using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Engine.Views;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Peers;

namespace Analytics.Actors.Node.Http.Monitoring;

/// <summary>The <see cref="MergeWait"/> of one or more shards, as the API reports it.</summary>
/// <param name="Module">In a wait for capacity or for results, the module with the most pending calls.</param>
internal sealed record TopicWait(
    IReadOnlyList<string> Topics, IReadOnlyList<int> Shards, WaitReason Reason, long SinceMs, long? ClockMs, IReadOnlyList<string> Awaited,
    IReadOnlyList<string> Stalled, string? Module = null)
{
    /// <summary>Shorter waits are normal for live traffic.</summary>
    public const long MomentaryMs = 1_000;

    /// <summary>Returns the waits of a shard that are worth reporting. Runs on the thread of the shard's executor.</summary>
    public static List<TopicWait> Capture(ReadOnlyNode core, ShardId shard)
    {
        var nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        var waits = core.WaitsOf(shard).Select(wait => Of(wait, shard, nowMs)).OfType<TopicWait>().ToList();
        return Combine(core.Find(shard) is { } running ? waits.Select(wait => wait with { Module = wait.BusiestModule(running) }) : waits);
    }

    /// <summary>Returns null for a momentary wait of live traffic, unless an input is stalled.</summary>
    public static TopicWait? Of(MergeWait wait, ShardId shard, long nowMs) =>
        wait.Reason != WaitReason.None && (wait.ClockMs is not null || nowMs - wait.SinceMs >= MomentaryMs)
            ? new(wait.Topics, [shard.Value], wait.Reason, wait.SinceMs, wait.ClockMs, wait.Awaited, wait.Stalled)
            : wait.Stalled.Count > 0 ? new(wait.Topics, [shard.Value], WaitReason.None, wait.SinceMs, wait.ClockMs, [], wait.Stalled) : null;

    /// <summary>Returns one wait for each group of topics and cause, with the earliest times of its shards.</summary>
    public static List<TopicWait> Combine(IEnumerable<TopicWait> waits) =>
    [
        .. waits.GroupBy(wait => (Topics: string.Join(' ', wait.Topics), wait.Reason, wait.Module))
            .OrderBy(alike => alike.Key.Topics, StringComparer.Ordinal).ThenBy(alike => alike.Key.Reason).Select(alike => alike.First() with
            {
                Shards = [.. alike.SelectMany(wait => wait.Shards).Distinct().Order()],
                SinceMs = alike.Min(wait => wait.SinceMs),
                ClockMs = alike.Min(wait => wait.ClockMs),
                Awaited = Sorted(alike.SelectMany(wait => wait.Awaited)),
                Stalled = Sorted(alike.SelectMany(wait => wait.Stalled)),
            }),
    ];

    /// <summary>Reads the waits of a shard or source. It skips reasons that only later releases know.</summary>
    public static IEnumerable<TopicWait> Read(IEnumerable<WaitView>? waits)
    {
        foreach (var wait in waits ?? [])
        {
            if (!Enum.TryParse<WaitReason>(wait.Reason, ignoreCase: true, out var reason)) continue;
            yield return new(wait.Topics, wait.Shards, reason, wait.Since, wait.Clock, wait.Awaited, wait.Stalled, wait.Module);
        }
    }

    /// <summary>Returns null if there are no waits.</summary>
    public static List<WaitView>? ToViews(IEnumerable<TopicWait> waits) => waits.Select(wait => wait.ToView()).NullIfEmpty();

    public WaitView ToView() => new(Topics, Shards, Reason.ToString().ToLowerInvariant(), SinceMs, ClockMs, Awaited, Stalled, Module);

    public static List<string> StalledIn(IEnumerable<TopicWait> waits) => Sorted(waits.SelectMany(wait => wait.Stalled));

    private static List<string> Sorted(IEnumerable<string> names) => [.. names.Distinct().Order(StringComparer.Ordinal)];

    // All topics share the capacity of a shard, but they wait only for the results of their own modules.
    private string? BusiestModule(ReadOnlyShard shard)
    {
        if (Reason is not (WaitReason.Capacity or WaitReason.Stations)) return null;
        // A call that waits for a dependency is not the cause.
        return shard.Calls.IndependentByModule.OrderByDescending(module => module.Value).Select(module => module.Key)
            .FirstOrDefault(module => Reason == WaitReason.Capacity || IsReadBy(module, shard.Settings.Pipeline));
    }

    private bool IsReadBy(string module, PipelineConfiguration pipeline) =>
        pipeline.Groups.OfInputs(pipeline.Modules.GetValueOrDefault(module)?.Topics ?? []) is { } group
        && group.AllSources.Any(Topics.Contains);
}
