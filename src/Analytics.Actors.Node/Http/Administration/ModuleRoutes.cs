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
        var problem = await node.ReloadModuleAsync(module, by);
        List<JsonNode> done = [new JsonObject { ["node"] = node.Options.NodeId, ["problem"] = problem, ["version"] = node.Modules.VersionOf(module) }];
        if (!ClusterRoutes.IsForNode(request))
        {
            var body = new JsonObject { ["module"] = module, ["by"] = by };
            done.AddRange(await Task.WhenAll(peers.Running.Select(other => ReloadOnAsync(other.Node, body))));
        }

        return JsonResponses.Json(new JsonObject
        {
            ["module"] = module,
            ["by"] = by,
            ["nodes"] = new JsonArray([.. done]),
        });
    }

    private async Task<JsonNode> ReloadOnAsync(string other, JsonObject body) =>
        await peers.SendAsync(other, HttpMethod.Post, Path, body, NodePeers.LoadLimit, CancellationToken.None)
            is { Status: StatusCodes.Status200OK } response
            ? response.Body["nodes"]![0]!.DeepClone()
            : new JsonObject { ["node"] = other, ["problem"] = "the node is not responding" };
}
