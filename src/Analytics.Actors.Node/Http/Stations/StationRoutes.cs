using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Http.Access;
using Analytics.Actors.Node.Http.Fleet;
using Analytics.Actors.Node.Http.Peers;
using Microsoft.AspNetCore.Builder;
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
    private const string Root = "/api/v1", Why = "/why", History = "/history";

    public void Map(IEndpointRouteBuilder routes)
    {
        cluster.Get($"{Root}/stations", request => StationApi.ListAsync(node, request), async (responses, request) =>
        {
            var limit = JsonResponses.Limit(request, 1_000);
            return await fleet.AddToAsync(ClusterMerge.Stations(responses, await StoredAsync(responses, request, limit), limit), request);
        });
        cluster.Get($"{Root}/stale-stations", request => StationApi.StaleAsync(node, request), async (responses, request) =>
        {
            var limit = JsonResponses.Limit(request, 50);
            var stored = await StoredAsync(responses, request, JsonResponses.MaxItems);
            return ClusterMerge.First(ClusterMerge.Order(responses.Received.SelectMany(ClusterMerge.Take).Concat(stored), "newest", "station"), limit);
        });
        cluster.Get($"{Root}/troubles", request => Task.FromResult(StationViews.Issues(node, JsonResponses.Limit(request, 100))),
            (responses, request) => new JsonArray([.. responses.Received.SelectMany(ClusterMerge.Take)
                .OrderByDescending(line => ClusterMerge.Number(line["time"])).Take(JsonResponses.Limit(request, 100))]));
        routes.MapGet($"{Root}/stations/{{**id}}", (HttpRequest request) => ShowAsync(request, IdOf(request))).Needs(Right.Read);
        routes.MapGet($"{Root}/stations/{{id}}{Why}", (HttpRequest request) => ExplainAsync(request, IdOf(request)[..^Why.Length])).Needs(Right.Read);
        routes.MapGet($"{Root}/station", (HttpRequest request) => ShowAsync(request, request.Query["id"].ToString())).Needs(Right.Read);
        routes.MapGet($"{Root}/station{Why}", (HttpRequest request) => ExplainAsync(request, request.Query["id"].ToString())).Needs(Right.Read);
        routes.MapGet($"{Root}/stations/{{id}}{History}", (HttpRequest request) => HistoryAsync(request, IdOf(request).TrimEnd('/')[..^History.Length]))
            .Needs(Right.Read);
        routes.MapGet($"{Root}/station{History}", (HttpRequest request) => HistoryAsync(request, request.Query["id"].ToString())).Needs(Right.Read);
        foreach (var command in (StationCommand[])[StationCommand.Pause, StationCommand.Resume, StationCommand.Forget])
        {
            routes.MapPost($"{Root}/station/{StationApi.Name(command)}", async (HttpRequest request) =>
            {
                var shard = node.Options.ShardOf(node.StationIdOf(await StationApi.StationOfAsync(request)));
                return await cluster.AtOwnerAsync(request, shard, () => StationApi.ExecuteAsync(admin, history, request, command));
            }).Needs(Right.Steer);
        }
    }

    /// <summary>
    /// Decodes the id from the raw path. The framework leaves %2F encoded, so it cannot distinguish an id with a slash from an id that contains "%2F".
    /// </summary>
    private static string IdOf(HttpRequest request)
    {
        const string Before = $"{Root}/stations/";
        var target = request.HttpContext.Features.Get<IHttpRequestFeature>()?.RawTarget ?? "";
        var path = target.Split('?', 2)[0];
        var begin = path.IndexOf(Before, StringComparison.OrdinalIgnoreCase);
        return begin < 0 ? "" : Uri.UnescapeDataString(path[(begin + Before.Length)..]);
    }

    private async Task<IResult> ExplainAsync(HttpRequest request, string id)
    {
        CheckNamed(id);
        id = node.StationIdOf(id);
        var (shown, silent) = await finder.ExplainAsync(id, ClusterRoutes.IsForNode(request), request.HttpContext.RequestAborted);
        if (silent.Length > 0) ClusterRoutes.SetUnreachable(request.HttpContext, [silent]);
        return JsonResponses.Json(shown);
    }

    private Task<IResult> HistoryAsync(HttpRequest request, string id)
    {
        CheckNamed(id);
        return HistoryApi.ReadAsync(history, request, node.StationIdOf(id));
    }

    private static void CheckNamed(string id)
    {
        if (id.Length == 0)
            throw new RequestRefusedException(StatusCodes.Status400BadRequest, "A station id is required. Use /api/v1/stations/ID or /api/v1/station?id=ID.");
    }

    private async Task<IResult> ShowAsync(HttpRequest request, string id)
    {
        CheckNamed(id);
        id = node.StationIdOf(id);
        var isForNode = ClusterRoutes.IsForNode(request);
        var (shown, silent) = await finder.FindAsync(id, request.Query["module"].ToString(), isForNode, request.HttpContext.RequestAborted);
        if (silent.Length > 0) ClusterRoutes.SetUnreachable(request.HttpContext, [silent]);
        if (shown is not null) return JsonResponses.Json(shown);
        return JsonResponses.Error(StatusCodes.Status404NotFound, isForNode
            ? $"Station \"{id}\" was not found on this node."
            : StationDiagnosis.NotFound(id) + await finder.HintAsync(id, request.HttpContext.RequestAborted));
    }

    /// <summary>Reads the stations of shards whose node does not respond from the store. The limit applies per shard.</summary>
    private async Task<IReadOnlyList<JsonObject>> StoredAsync(ClusterResponses responses, HttpRequest request, int limit)
    {
        List<JsonObject> lines = [];
        var silent = responses.Silent.ToDictionary(row => row.Entry.Node, row => row.AgeMs / 1000.0);
        for (var number = 0; silent.Count > 0 && number < node.Options.Shards; number++)
        {
            var shard = new ShardId(number);
            var owner = await NodeApi.QueryAsync(node, () => node.Stored.OwnerAsync(shard));
            if (!silent.TryGetValue(owner.Name, out var age)) continue;
            lines.AddRange(
                (await StationApi.StoredLinesAsync(node, shard, request, limit)).Select(line => ClusterMerge.Stale(StationViews.Line(line), owner.Name, age)));
        }

        return lines;
    }
}
