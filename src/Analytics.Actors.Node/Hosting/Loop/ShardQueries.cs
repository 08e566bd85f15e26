using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Views;

namespace Analytics.Actors.Node.Hosting.Loop;

/// <summary>The phase of a shard on this node.</summary>
/// <param name="Epoch">Null until the takeover has completed.</param>
/// <param name="Failure">The exception for which the shard is stopped, or null.</param>
internal readonly record struct ShardStatus(ShardId Shard, ShardPhase Phase, Epoch? Epoch, Exception? Failure = null)
{
    public static string Describe(Exception failure) => (failure as RecordFailedException)?.WithAdvice ?? failure.Message;
}

/// <summary>Queries about all shards of a node. They combine the executors' results, so a result does not depend on the number of executors.</summary>
internal static class ShardQueries
{
    /// <summary>Runs a query for every running shard on the thread of its executor, and returns the results in shard order.</summary>
    public static async Task<IReadOnlyList<T>> SelectAsync<T>(this ShardRouter shards, Func<ReadOnlyShard, T> query)
    {
        var parts = await shards.AskAll(core => core.Running.Select(shard => (shard.Id, Result: query(shard))).ToList()).ConfigureAwait(false);
        return [.. InShardOrder(parts, found => found.Id).Select(found => found.Result)];
    }

    /// <summary>Like <see cref="SelectAsync"/>, but concatenates the results. Each sequence is enumerated on the executor's thread.</summary>
    public static async Task<IReadOnlyList<T>> SelectManyAsync<T>(this ShardRouter shards, Func<ReadOnlyShard, IEnumerable<T>> query) =>
        [.. (await shards.SelectAsync(shard => query(shard).ToList()).ConfigureAwait(false)).SelectMany(results => results)];

    public static async Task<long> SumAsync(this ShardRouter shards, Func<ReadOnlyShard, long> query) =>
        (await shards.SelectAsync(query).ConfigureAwait(false)).Sum();

    /// <summary>Returns every shard that the node manages, in shard order.</summary>
    public static async Task<IReadOnlyList<ShardStatus>> PhasesAsync(this ShardRouter shards) =>
        [.. InShardOrder(await shards.AskAll(PhasesOf).ConfigureAwait(false), status => status.Shard)];

    /// <inheritdoc cref="NodeCore.AppliedByTopic"/>
    public static async Task<Dictionary<string, long>> AppliedByTopicAsync(this ShardRouter shards) =>
        (await shards.AskAll(core => core.AppliedByTopic()).ConfigureAwait(false)).SelectMany(counts => counts)
        .AggregateBy(count => count.Key, 0L, (sum, count) => sum + count.Value, StringComparer.Ordinal).ToDictionary(StringComparer.Ordinal);

    /// <summary>Merges the executors' results. A shard that moves during the query can be reported by two executors, and is returned once.</summary>
    public static IEnumerable<T> InShardOrder<T>(IEnumerable<IEnumerable<T>> parts, Func<T, ShardId> shardOf) =>
        parts.SelectMany(part => part).DistinctBy(shardOf).OrderBy(result => shardOf(result).Value);

    private static List<ShardStatus> PhasesOf(ReadOnlyNode core) =>
        [.. core.Phases.Select(slot => new ShardStatus(slot.Shard, slot.Phase, core.Find(slot.Shard)?.Epoch, core.FailureOf(slot.Shard)))];
}
