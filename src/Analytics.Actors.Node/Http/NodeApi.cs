using System.Text.Json.Nodes;
using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Cluster;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Nodes;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Shards;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Node.Http.Access;
using Analytics.Actors.Node.Http.Administration;
using Analytics.Actors.Node.Http.Monitoring;
using Analytics.Actors.Node.Http.Peers;
using Analytics.Actors.Node.Http.Stations;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Analytics.Actors.Node.Http;

/// <summary>
/// Maps the HTTP API: health, inspection routes and commands. State is read on the loop's thread in small queries, and cluster-wide responses are
/// gathered from all nodes (<see cref="ClusterRoutes"/>). openapi.json describes every route.
/// </summary>
internal static class NodeApi
{
    internal static readonly string Version = typeof(NodeApi).Assembly.GetName().Version!.ToString(3);

    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(5);

    private const string Root = "/api/v1";

    public static void Map(IEndpointRouteBuilder routes, NodeFacade node, NodePeers peers)
    {
        var health = NodeHealth.Of(node);
        var cluster = new ClusterRoutes(routes, node, peers);
        routes.MapGet("/health", (HttpRequest request) => HealthAsync(node, health, peers, request.HttpContext)).Needs(Right.Read).DisableRateLimiting();
        health.MapStatus(routes);
        ApiDocument.Map(routes, Root);
        cluster.Get($"{Root}/cluster", async _ => ClusterViews.Cluster(node, await AskAsync(node, core => core.Phases.ToList())),
            (picture, _) => ClusterViews.Merged(picture, peers.Rows));
        cluster.Get($"{Root}/shards", async _ => await ShardsAsync(node),
            async (picture, _) => ClusterViews.WithOwners(node, picture, await OwnersAsync(node, node)));
        OverviewApi.MapCluster(routes, node);
        OverviewApi.MapNode(cluster, node, node, health);
        PositionApi.Map(routes, cluster, node, node, Root);
        cluster.Get($"{Root}/marks", request => ListAsync(node, request, ClusterViews.DedupOffsets), (picture, request) =>
            ClusterMerge.First(ClusterMerge.List(picture, "shard", "topic", "partition"), Limit(request)));
        cluster.Get($"{Root}/batches", request => ListAsync(node, request, WorkViews.Batches),
            (picture, request) => ClusterMerge.Batches(picture, Limit(request)));
        cluster.Get($"{Root}/modules",
            async _ => WorkViews.Modules(node, await AskAsync(node, WorkViews.OpenBatches), await AskAsync(node, WorkViews.Scores)),
            (picture, _) => ClusterMerge.Modules(picture));
        cluster.Get($"{Root}/counters", async _ => WorkViews.Counters(node, await AskAsync(node, core => core.AppliedByTopic())),
            (picture, _) => ClusterMerge.Counters(picture));
        cluster.Get($"{Root}/problems", request => Task.FromResult<JsonNode>(WorkViews.Problems(node, ProblemLimit(request))),
            (picture, request) => ClusterMerge.Problems(picture, ProblemLimit(request)));
        OutcomeViews.Map(cluster, node);
        DeadLetterApi.Map(routes, node, peers);
        new StationRoutes(cluster, node, node, node, StationFinder.Of(node, peers)).Map(routes);
        new MemberRoutes(node, peers).Map(routes);
        ConfigurationApi.Map(routes, node, node, peers);
        new ModuleRoutes(node, peers).Map(routes);
    }

    private static async Task<IResult> HealthAsync(INodeInfo node, NodeHealth health, NodePeers peers, HttpContext context)
    {
        var own = await health.DescribeAsync();
        if (ClusterRoutes.IsForNode(context.Request)) return NodeHealth.Respond(own);
        // Also one that is unhealthy has answered.
        var (answers, silent) = await peers.AskAllAsync("/health", answer => answer.Body["status"] is not null, context.RequestAborted);
        ClusterRoutes.SetUnreachable(context, silent.Select(row => row.Entry.Node));
        return NodeHealth.Respond(
            NodeHealth.Merged(new ClusterResponses([new NodeResponse(node.Options.NodeId, StatusCodes.Status200OK, own), .. answers], silent)));
    }

    private static int Limit(HttpRequest request) => JsonResponses.Limit(request, 1_000);

    private static int ProblemLimit(HttpRequest request) => JsonResponses.Limit(request, 100, RecentProblems.Kept);

    private static async Task<JsonNode> ListAsync(IShardAccess node, HttpRequest request, Func<NodeCore, int, JsonArray> view)
    {
        var limit = Limit(request);
        return await AskAsync(node, core => view(core, limit));
    }

    private static async Task<IReadOnlyList<ShardOwnerRow>> OwnersAsync(IShardAccess node, IClusterAccess cluster) => cluster.Cluster is { } registrar
        ? await QueryAsync(node, async () => await registrar.Store.ReadOwnersAsync(CancellationToken.None))
        : [];

    private static async Task<JsonArray> ShardsAsync(IShardAccess node)
    {
        var lags = await QueryAsync(node, node.Progress.LagsAsync);
        return await AskAsync(node, core => ClusterViews.Shards(core, lags));
    }

    internal static Task<T> AskAsync<T>(IShardAccess node, Func<NodeCore, T> question) => QueryAsync(node, () => node.Shards!.Ask(question));

    /// <summary>The same of each shard that runs here, one after the other, so that records pass between.</summary>
    internal static async Task<IReadOnlyList<T>> AskShardsAsync<T>(IShardAccess node, Func<Shard, IEnumerable<T>> question)
    {
        List<T> answers = [];
        foreach (var shard in await AskAsync(node, core => core.Running.Select(shard => shard.Id).ToList()))
            answers.AddRange(await AskAsync(node, core => core.Find(shard) is { } running ? question(running).ToList() : []));
        return answers;
    }

    /// <summary>The module that a request names.</summary>
    internal static ModuleConfiguration ModuleOf(INodeInfo node, string name, int unlessThere = StatusCodes.Status400BadRequest) =>
        node.Pipeline.Modules.GetValueOrDefault(name) ?? throw new RequestRefusedException(unlessThere,
            $"module: value \"{name}\": is not in the pipeline (\"analytics config apply FILE\" adds a module while the nodes run)"
            + NearestName.Suggest(name, node.Pipeline.Modules.Keys));

    internal static async Task<T> QueryAsync<T>(IShardAccess node, Func<Task<T>> question)
    {
        if (node.Shards is null) throw RequestRefusedException.NodeIsStarting();
        var limit = node.QueryTimeout(QueryTimeout);
        try
        {
            return await question().WaitAsync(limit);
        }
        catch (TimeoutException)
        {
            throw new RequestRefusedException(StatusCodes.Status503ServiceUnavailable, $"The node did not respond within {limit.TotalSeconds:0} s.");
        }
        catch (StoreUnavailableException away)
        {
            throw new RequestRefusedException(StatusCodes.Status503ServiceUnavailable, $"The database is unavailable: {away.Message}");
        }
        catch (Exception ended) when (ended is OperationCanceledException or ObjectDisposedException)
        {
            throw new RequestRefusedException(StatusCodes.Status503ServiceUnavailable, "The node has stopped.");
        }
    }
}
