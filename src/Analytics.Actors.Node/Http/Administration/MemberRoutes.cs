using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Peers;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Analytics.Actors.Node.Http.Administration;

/// <summary>The routes that remove a node from the cluster. A leave command is forwarded to the target node. Any node can execute a down command.</summary>
internal sealed class MemberRoutes(IClusterAccess node, NodePeers peers)
{
    // The node responds immediately. Leaving takes longer, and the cluster events report its progress.
    private static readonly TimeSpan LeaveLimit = TimeSpan.FromSeconds(5);

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.Serve(ApiRoutes.Cluster.Leave, (request, order) => LeaveAsync(request, Signed(request, order)));
        routes.Serve(ApiRoutes.Cluster.Down, (request, order) => DownAsync(Signed(request, order)));
    }

    private static NodeOrder Signed(HttpRequest request, NodeOrder order) =>
        new(CommandBody.NotEmpty(order.Node, "node"), CommandBody.Author(request, order.By));

    private async Task<NodeOrderedView> LeaveAsync(HttpRequest request, NodeOrder order)
    {
        var (name, by) = order;
        if (name == node.Options.NodeId)
        {
            node.Leave(by);
            return new NodeOrderedView(name, by);
        }

        var row = Rows().FirstOrDefault(row => row.Entry.Node == name) ?? throw Unknown(name);
        if (row.Entry.State is NodeState.Left or NodeState.Down)
            throw new RequestRefusedException(StatusCodes.Status409Conflict,
                $"Node {name} is already in the state \"{row.Entry.State.ToString().ToLowerInvariant()}\".");
        if (await peers.PostAsync(name, ApiRoutes.Cluster.Leave, order, LeaveLimit, CancellationToken.None) is { } response) return response.Require();
        ClusterRoutes.SetUnreachable(request.HttpContext, [name]);
        throw new RequestRefusedException(StatusCodes.Status503ServiceUnavailable,
            $"Node {name} is not responding. If it has crashed or is frozen, run: analytics cluster down {name}");
    }

    private async Task<NodeOrderedView> DownAsync(NodeOrder order)
    {
        var (name, by) = order;
        var isKnown = Rows().Any(row => row.Entry.Node == name)
            || (await node.Cluster!.Store.ReadOwnersAsync(CancellationToken.None)).Any(owner => owner.Owner == name);
        if (!isKnown) throw Unknown(name);
        // A command that has started runs to completion, even if the client disconnects.
        var fenced = await node.DownAsync(name, by, CancellationToken.None);
        return new NodeOrderedView(name, by, [.. fenced.Select(shard => shard.Value)]);
    }

    private IReadOnlyList<NodeRow> Rows() =>
        node.Cluster?.Rows ?? throw RequestRefusedException.NodeIsStarting();

    private static RequestRefusedException Unknown(string name) =>
        new(StatusCodes.Status404NotFound, $"Node \"{name}\" was not found. List the nodes with \"analytics cluster show\".");
}
