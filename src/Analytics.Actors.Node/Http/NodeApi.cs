using Analytics.Actors.Core;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Engine.Views;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Hosting.Loop;
using Analytics.Actors.Node.Http.Access;
using Analytics.Actors.Node.Http.Administration;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Fleet;
using Analytics.Actors.Node.Http.Monitoring;
using Analytics.Actors.Node.Http.Peers;
using Analytics.Actors.Node.Http.Stations;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Analytics.Actors.Node.Http;

/// <summary>
/// Maps the HTTP API: health, inspection routes and commands. State is read on the executors' threads in small queries, and cluster-wide
/// responses are gathered from all nodes (<see cref="ClusterRoutes"/>). <see cref="ApiRoutes"/> declares every route.
/// </summary>
internal static class NodeApi
{
    internal static readonly string Version = ProductVersion.Text;

    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(5);

    public static void Map(IEndpointRouteBuilder routes, NodeFacade node, NodePeers peers)
    {
        var health = NodeHealth.Of(node);
        var cluster = new ClusterRoutes(routes, node, peers);
        routes.ServeResult(ApiRoutes.Health.Report, request => HealthAsync(node, health, peers, request.HttpContext))
            .WithMetadata(new OpenToLocalUsers()).DisableRateLimiting();
        health.MapStatus(routes);
        ApiDocument.Map(routes);
        cluster.Get(ApiRoutes.Cluster.Show, async _ => ClusterViews.Cluster(node, await AskAsync(node, shards => shards.PhasesAsync())),
            (responses, _) => ClusterViews.Merged(responses, peers.Rows));
        cluster.Get(ApiRoutes.Cluster.Shards, _ => ShardsAsync(node),
            async (responses, _) => ClusterViews.WithOwners(node, responses, await OwnersAsync(node, node)));
        OverviewApi.MapCluster(routes, node);
        OverviewApi.MapNode(cluster, node, node, node, health);
        PositionApi.Map(routes, cluster, node, node);
        cluster.Get(ApiRoutes.Sources.Marks, request => DedupOffsetsAsync(node, JsonResponses.Limit(request)),
            (responses, request) => ClusterViews.FirstDedupOffsets(responses.Items(), JsonResponses.Limit(request)));
        cluster.Get(ApiRoutes.Modules.Batches, request => BatchesAsync(node, JsonResponses.Limit(request)),
            (responses, request) => ClusterMerge.Batches(responses.Items(), JsonResponses.Limit(request)));
        cluster.Get(ApiRoutes.Modules.List, _ => ModulesAsync(node), (responses, _) => ClusterMerge.Modules(responses));
        cluster.Get(ApiRoutes.Modules.Counters, async _ => WorkViews.Counters(node, await AskAsync(node, shards => shards.AppliedByTopicAsync())),
            (responses, _) => ClusterMerge.Counters(responses));
        cluster.Get(ApiRoutes.Modules.Problems, request => Task.FromResult(WorkViews.Problems(node, JsonResponses.Limit(request))),
            (responses, request) => ClusterMerge.Problems(responses, JsonResponses.Limit(request)));
        OutcomeViews.Map(cluster, node);
        DeadLetterApi.Map(routes, node, peers);
        var fleet = new FleetApi(node, node, peers);
        fleet.Map(routes);
        new StationRoutes(cluster, node, node, node, StationFinder.Of(node, peers), fleet).Map(routes);
        new MemberRoutes(node, peers).Map(routes);
        ConfigurationApi.Map(routes, node, node, peers);
        new ModuleRoutes(node, node, peers).Map(routes);
        new CodeDownloadApi(node).Map(routes);
        new DeploymentApi(node, peers).Map(routes, cluster);
    }

    private static async Task<IResult> HealthAsync(INodeInfo node, NodeHealth health, NodePeers peers, HttpContext context)
    {
        var own = await health.DescribeAsync();
        if (ClusterRoutes.IsForNode(context.Request)) return health.Respond(own, context);
        // An unhealthy node's response also counts, whatever its HTTP status.
        var others = await peers.AskAllAsync(ApiRoutes.Health.Report, context.RequestAborted);
        ClusterRoutes.SetUnreachable(context, others.Silent.Select(row => row.Entry.Node));
        var all = others with { Received = [(node.Options.NodeId, own), .. others.Received] };
        return health.Respond(NodeHealth.Merged(all), context);
    }

    private static async Task<List<MarkView>> DedupOffsetsAsync(IShardAccess node, int limit)
    {
        var executors = await AskAsync(node, shards => shards.AskAll(core => ClusterViews.DedupOffsets(core, node.Options.NodeId, limit)));
        return ClusterViews.FirstDedupOffsets(executors.SelectMany(marks => marks), limit);
    }

    private static async Task<List<BatchView>> BatchesAsync(IShardAccess node, int limit) =>
        WorkViews.Batches(await AskAsync(node, shards => shards.AskAll(core => WorkViews.BatchLines(core, node.Options.NodeId, limit))), limit);

    private static async Task<List<ModuleView>> ModulesAsync(NodeFacade node)
    {
        var open = await AskAsync(node, shards => shards.SelectManyAsync(WorkViews.OpenBatches));
        var scores = await AskAsync(node, shards => shards.SelectManyAsync(shard => shard.Scores));
        return WorkViews.Modules(
            node, open.AggregateBy(count => count.Key, 0, (sum, count) => sum + count.Value).ToDictionary(StringComparer.Ordinal),
            scores.ToLookup(module => module.Key, module => module.Value, StringComparer.Ordinal),
            await AskAsync(node, shards => OutageViews.ReadAsync(node, shards)));
    }

    private static async Task<IReadOnlyList<ShardOwnerRow>> OwnersAsync(IShardAccess node, IClusterAccess cluster) =>
        cluster.Cluster is { } registrar
        ? await QueryAsync(node, async () => await registrar.Store.ReadOwnersAsync(CancellationToken.None))
        : [];

    internal static async Task<List<ShardView>> ShardsAsync(IShardAccess node)
    {
        var lags = await QueryAsync(node, node.Progress.TopicLagsAsync);
        var lines = await AskAsync(node, shards => shards.AskAll(core => ClusterViews.Shards(core, node.Options.NodeId, lags, node.Progress.Waiting)));
        return [.. ShardQueries.InShardOrder(lines, line => new ShardId(line.Shard))];
    }

    internal static Task<T> AskAsync<T>(IShardAccess node, Func<ShardRouter, Task<T>> query) => QueryAsync(node, () => query(node.Shards!));

    /// <inheritdoc cref="ShardRouter.AskShard"/>
    internal static Task<T> AskShardAsync<T>(IShardAccess node, ShardId shard, Func<ReadOnlyShard?, T> query) =>
        AskAsync(node, shards => shards.AskShard(shard, query));

    internal static Task<bool> RunsAsync(IShardAccess node, ShardId shard) => AskShardAsync(node, shard, running => running is not null);

    internal static Task<long> CountStationsAsync(IShardAccess node) =>
        AskAsync(node, shards => shards.SumAsync(shard => shard.StationCount));

    /// <summary>Queries the running shards one after the other, so that records are processed in between.</summary>
    internal static async Task<IReadOnlyList<T>> AskShardsAsync<T>(IShardAccess node, Func<ReadOnlyShard, IEnumerable<T>> query)
    {
        List<T> results = [];
        foreach (var shard in await AskAsync(node, shards => shards.SelectAsync(shard => shard.Id)))
            results.AddRange(await AskShardAsync(node, shard, running => running is null ? [] : query(running).ToList()));
        return results;
    }

    internal static ModuleConfiguration ModuleOf(INodeInfo node, string name, int statusIfMissing = StatusCodes.Status400BadRequest) =>
        node.Pipeline.Modules.GetValueOrDefault(name) ?? throw new RequestRefusedException(statusIfMissing,
            $"module: value \"{name}\": is not in the pipeline (\"analytics config apply FILE\" adds a module while the nodes run)"
            + NearestName.Suggest(name, node.Pipeline.Modules.Keys));

    internal static async Task<T> QueryAsync<T>(IShardAccess node, Func<Task<T>> query)
    {
        if (node.Shards is null) throw RequestRefusedException.NodeIsStarting();
        var limit = node.QueryTimeout(QueryTimeout);
        try
        {
            return await query().WaitAsync(limit);
        }
        catch (TimeoutException)
        {
            throw new RequestRefusedException(
                StatusCodes.Status503ServiceUnavailable, $"The node did not respond within {limit.TotalSeconds:0} s.");
        }
        catch (StoreUnavailableException failure)
        {
            throw new RequestRefusedException(StatusCodes.Status503ServiceUnavailable, $"The database is unavailable: {failure.Message}");
        }
        catch (Exception ended) when (ended is OperationCanceledException or ObjectDisposedException)
        {
            throw new RequestRefusedException(StatusCodes.Status503ServiceUnavailable, "The node has stopped.");
        }
    }
}
