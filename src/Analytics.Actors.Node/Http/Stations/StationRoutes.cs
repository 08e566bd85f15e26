using Analytics.Actors.Core;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Http.Administration;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Fleet;
using Analytics.Actors.Node.Http.Peers;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;

namespace Analytics.Actors.Node.Http.Stations;

/// <summary>
/// The station routes for the whole cluster. Queries and commands for one station go to the node that runs its shard. If that node does not respond,
/// queries fall back to the owner's last checkpoint in the store.
/// </summary>
internal sealed class StationRoutes(ClusterRoutes cluster, IShardAccess node, IAdminAccess admin, IHistoryAccess history, StationFinder finder, FleetApi fleet)
{
    private const string Why = "/why", History = "/history";

    public void Map(IEndpointRouteBuilder routes)
    {
        cluster.Get(ApiRoutes.Stations.List, request => StationApi.ListAsync(node, request), async (responses, request) =>
        {
            var limit = JsonResponses.Limit(request);
            return await fleet.AddToAsync(ClusterMerge.Stations(responses, await StoredAsync(responses.Silent, request, limit), limit), request);
        });
        cluster.Get(ApiRoutes.Stations.Stale, request => StationApi.StaleAsync(node, request), async (responses, request) =>
        {
            var lines = responses.Items().Concat(await StoredAsync(responses.Silent, request, ListLimit.Largest));
            return lines.OrderBy(line => line.Newest).ThenBy(line => line.Station, StringComparer.Ordinal).Take(JsonResponses.Limit(request)).ToList();
        });
        cluster.Get(ApiRoutes.Stations.Troubles, request => Task.FromResult(StationViews.Issues(node, JsonResponses.Limit(request))),
            (responses, request) => responses.Items().OrderByDescending(line => line.Time).Take(JsonResponses.Limit(request)).ToList());

        // An id may contain slashes.
        var byPath = ApiRoutes.Stations.ShowByPath;
        routes.Serve(byPath with { Path = byPath.Path.Replace("{id}", "{**id}", StringComparison.Ordinal) }, request => ShowAsync(request, IdOf(request)));
        routes.Serve(ApiRoutes.Stations.WhyByPath, request => ExplainAsync(request, IdOf(request)[..^Why.Length]));
        routes.Serve(ApiRoutes.Stations.HistoryByPath, request => HistoryAsync(request, IdOf(request).TrimEnd('/')[..^History.Length]));
        routes.Serve(ApiRoutes.Stations.Show, request => ShowAsync(request, request.Query["id"].ToString()));
        routes.Serve(ApiRoutes.Stations.Why, request => ExplainAsync(request, request.Query["id"].ToString()));
        routes.Serve(ApiRoutes.Stations.History, request => HistoryAsync(request, request.Query["id"].ToString()));
        ServeCommand(ApiRoutes.Stations.Pause, StationCommand.Pause);
        ServeCommand(ApiRoutes.Stations.Resume, StationCommand.Resume);
        ServeCommand(ApiRoutes.Stations.Forget, StationCommand.Forget);

        void ServeCommand(PostRoute<StationOrder, StationOrderedView> route, StationCommand command) => routes.Serve(route, (request, given) =>
        {
            var order = new StationOrder(CommandBody.NotEmpty(given.Id, "id"), CommandBody.Author(request, given.By));
            var shard = node.Options.ShardOf(node.StationIdOf(order.Id));
            return cluster.AtOwnerAsync(request, shard, route, order, () => StationApi.ExecuteAsync(admin, history, order, command));
        });
    }

    /// <summary>
    /// Decodes the id from the raw path. The framework leaves %2F encoded, so it cannot distinguish an id with a slash from an id that contains "%2F".
    /// </summary>
    private static string IdOf(HttpRequest request)
    {
        const string Before = "/api/v1/stations/";
        var target = request.HttpContext.Features.Get<IHttpRequestFeature>()?.RawTarget ?? "";
        var path = target.Split('?', 2)[0];
        var begin = path.IndexOf(Before, StringComparison.OrdinalIgnoreCase);
        return begin < 0 ? "" : Uri.UnescapeDataString(path[(begin + Before.Length)..]);
    }

    private async Task<WhyView> ExplainAsync(HttpRequest request, string id)
    {
        CheckNamed(id);
        id = node.StationIdOf(id);
        var (shown, silent) = await finder.ExplainAsync(id, ClusterRoutes.IsForNode(request), request.HttpContext.RequestAborted);
        if (silent.Length > 0) ClusterRoutes.SetUnreachable(request.HttpContext, [silent]);
        return shown;
    }

    private Task<HistoryView> HistoryAsync(HttpRequest request, string id)
    {
        CheckNamed(id);
        return HistoryApi.ReadAsync(history, request, node.StationIdOf(id));
    }

    private static void CheckNamed(string id)
    {
        if (id.Length == 0)
            throw new RequestRefusedException(StatusCodes.Status400BadRequest, "A station id is required. Use /api/v1/stations/ID or /api/v1/station?id=ID.");
    }

    private async Task<StationView> ShowAsync(HttpRequest request, string id)
    {
        CheckNamed(id);
        id = node.StationIdOf(id);
        var isForNode = ClusterRoutes.IsForNode(request);
        var (shown, silent) = await finder.FindAsync(id, request.Query["module"].ToString(), isForNode, request.HttpContext.RequestAborted);
        if (silent.Length > 0) ClusterRoutes.SetUnreachable(request.HttpContext, [silent]);
        return shown ?? throw new RequestRefusedException(StatusCodes.Status404NotFound, isForNode
            ? $"Station \"{id}\" was not found on this node."
            : StationDiagnosis.NotFound(id) + await finder.HintAsync(id, request.HttpContext.RequestAborted));
    }

    /// <summary>Reads the stations of shards whose node does not respond from the store. The limit applies per shard.</summary>
    private async Task<List<StationLineView>> StoredAsync(IReadOnlyList<NodeRow> unreachable, HttpRequest request, int limit)
    {
        List<StationLineView> lines = [];
        var silent = unreachable.ToDictionary(row => row.Entry.Node, row => row.AgeMs / 1000.0);
        for (var number = 0; silent.Count > 0 && number < node.Options.Shards; number++)
        {
            var shard = new ShardId(number);
            var owner = await NodeApi.QueryAsync(node, () => node.Stored.OwnerAsync(shard));
            if (!silent.TryGetValue(owner.Name, out var age)) continue;
            var stored = await StationApi.StoredLinesAsync(node, shard, request, limit);
            lines.AddRange(stored.Select(line => StationViews.Line(line, owner.Name) with { Stale = true, AgeSeconds = age }));
        }

        return lines;
    }
}
