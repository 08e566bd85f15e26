using System.Text.Json.Nodes;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Http.Access;
using Analytics.Actors.Node.Http.Peers;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Analytics.Actors.Node.Http.Administration;

/// <summary>The route that makes every node reload a module's code from its files.</summary>
internal sealed class ModuleRoutes(IModuleAccess node, NodePeers peers)
{
    private const string Path = "/api/v1/modules/reload";

    public void Map(IEndpointRouteBuilder routes) => routes.MapPost(Path, (HttpRequest request) => ReloadAsync(request)).Needs(Right.Admin);

    private async Task<IResult> ReloadAsync(HttpRequest request)
    {
        var (module, by) = await CommandBody.ReadAsync(request, "module");
        _ = NodeApi.ModuleOf(node, module, StatusCodes.Status404NotFound);
        List<(string Node, string? Problem)> done = [(node.Options.NodeId, await node.ReloadModuleAsync(module, by))];
        if (!ClusterRoutes.IsForNode(request))
        {
            var body = new JsonObject { ["module"] = module, ["by"] = by };
            done.AddRange(await Task.WhenAll(peers.Running.Select(async other =>
                (other.Node,
                    await peers.SendAsync(other.Node, HttpMethod.Post, Path, body, NodePeers.LoadLimit,
                        CancellationToken.None) is { Status: StatusCodes.Status200OK } response
                    ? response.Body["nodes"]![0]!["problem"]?.ToString() : "the node is not responding"))));
        }

        return JsonResponses.Json(new JsonObject
        {
            ["module"] = module,
            ["by"] = by,
            ["nodes"] = new JsonArray([.. done.Select(one => (JsonNode)new JsonObject { ["node"] = one.Node, ["problem"] = one.Problem })]),
        });
    }
}
