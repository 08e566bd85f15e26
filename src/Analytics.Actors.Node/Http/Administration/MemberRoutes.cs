using System.Text.Json.Nodes;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Http.Access;
using Analytics.Actors.Node.Http.Peers;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Analytics.Actors.Node.Http.Administration;

/// <summary>The routes that remove a node from the cluster. A leave command is forwarded to the target node. Any node can execute a down command.</summary>
internal sealed class MemberRoutes(IClusterAccess node, NodePeers peers)
{
    private const string Root = "/api/v1/cluster";

    // The node responds immediately. Leaving takes longer, and the cluster events report its progress.
    private static readonly TimeSpan LeaveLimit = TimeSpan.FromSeconds(5);

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapPost($"{Root}/leave", (HttpRequest request) => LeaveAsync(request)).Needs(Right.Steer);
        routes.MapPost($"{Root}/down", (HttpRequest request) => DownAsync(request)).Needs(Right.Steer);
    }

    private async Task<IResult> LeaveAsync(HttpRequest request)
    {
        var (name, by) = await CommandBody.ReadAsync(request, "node");
        if (name == node.Options.NodeId)
        {
            node.Leave(by);
            return JsonResponses.Json(new JsonObject { ["node"] = name, ["by"] = by });
        }

        var row = Rows().FirstOrDefault(row => row.Entry.Node == name);
        if (row is null) return Unknown(name);
        if (row.Entry.State is NodeState.Left or NodeState.Down)
            return JsonResponses.Error(StatusCodes.Status409Conflict,
                $"Node {name} is already in the state \"{row.Entry.State.ToString().ToLowerInvariant()}\".");
        var body = new JsonObject { ["node"] = name, ["by"] = by };
        if (await peers.SendAsync(name, HttpMethod.Post, $"{Root}/leave", body, LeaveLimit, CancellationToken.None) is { } response)
            return JsonResponses.Json(response.Body, response.Status);
        ClusterRoutes.SetUnreachable(request.HttpContext, [name]);
        return JsonResponses.Error(StatusCodes.Status503ServiceUnavailable,
            $"Node {name} is not responding. If it has crashed or is frozen, run: analytics cluster down {name}");
    }

    private async Task<IResult> DownAsync(HttpRequest request)
    {
        var (name, by) = await CommandBody.ReadAsync(request, "node");
        var isKnown = Rows().Any(row => row.Entry.Node == name)
            || (await node.Cluster!.Store.ReadOwnersAsync(CancellationToken.None)).Any(owner => owner.Owner == name);
        if (!isKnown) return Unknown(name);
        // A command that has started runs to completion, even if the client disconnects.
        var fenced = await node.DownAsync(name, by, CancellationToken.None);
        return JsonResponses.Json(
            new JsonObject { ["node"] = name, ["by"] = by, ["shards"] = new JsonArray([.. fenced.Select(shard => (JsonNode)shard.Value)]) });
    }

    private IReadOnlyList<NodeRow> Rows() =>
        node.Cluster?.Rows ?? throw RequestRefusedException.NodeIsStarting();

    private static IResult Unknown(string name) =>
        JsonResponses.Error(StatusCodes.Status404NotFound, $"Node \"{name}\" was not found. List the nodes with \"analytics cluster show\".");
}
