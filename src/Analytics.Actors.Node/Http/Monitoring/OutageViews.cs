using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Node.Hosting.Loop;
using Analytics.Actors.Node.Http.Contract;

namespace Analytics.Actors.Node.Http.Monitoring;

/// <summary>Reads and merges the outages of modules.</summary>
internal static class OutageViews
{
    /// <summary>Returns the outages on this node.</summary>
    public static async Task<IReadOnlyList<OutageView>> ReadAsync(IModuleAccess node, ShardRouter? shards)
    {
        var enabled = node.Pipeline.Callables.Select(module => module.Name);
        if (shards is null || node.Calls?.Outages.IntersectBy(enabled, outage => outage.Module).ToList() is not [_, ..] outages) return [];
        var counts = await shards.SelectManyAsync(shard => shard.Calls.PendingByModule).ConfigureAwait(false);
        var nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        return outages.ConvertAll(outage => new OutageView(
            outage.Module, outage.IsSuspended ? "suspended" : "failing", nowMs - outage.ForMs, [node.Options.NodeId], SuspensionLog.Shorten(outage.LastError),
            counts.Where(count => count.Key == outage.Module).Sum(count => count.Value), outage.FailedCalls, outage.PausedMs / 1_000));
    }

    /// <summary>Adds up the outages of several nodes.</summary>
    public static IReadOnlyList<OutageView> Merge(IEnumerable<OutageView> outages) =>
    [
        .. outages.GroupBy(outage => (outage.Module, outage.IsSuspended), (_, alike) => alike.Aggregate((sum, next) => sum with
        {
            Since = Math.Min(sum.Since, next.Since),
            Nodes = [.. sum.Nodes.Concat(next.Nodes).Order(StringComparer.Ordinal)],
            PendingCalls = sum.PendingCalls + next.PendingCalls,
            FailedCalls = sum.FailedCalls + next.FailedCalls,
            PausedSeconds = Math.Max(sum.PausedSeconds, next.PausedSeconds),
        })),
    ];

    /// <summary>Returns the problems in a node's report, except its outages.</summary>
    public static IEnumerable<string> OtherProblems(IEnumerable<string> problems, IEnumerable<OutageView>? outages) =>
        problems.Where(problem => outages?.Any(outage => outage.Text == problem) != true);
}
