using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Membership;
using Microsoft.AspNetCore.Http;

namespace Analytics.Actors.Node.Http.Peers;

/// <summary>Sends a long request to every running node with the role <c>shard</c>. Only a node without a heartbeat may stay silent.</summary>
/// <param name="own">This node, or null if it lacks the role.</param>
internal sealed class ShardNodes(string? own, List<NodeRow> others, NodePeers peers)
{
    // The heartbeat of a node that has died expires, and this node reads that, within this time.
    private static readonly TimeSpan HeartbeatLimit = TimeSpan.FromMilliseconds(NodeRow.VanishedAfterMs) + (2 * ClusterRegistrar.Interval);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>The other nodes with the role, including those that are down or starting.</summary>
    public IEnumerable<string> Expected => others.Select(row => row.Entry.Node);

    public List<string> Running => [.. others.Where(IsRunning).Select(row => row.Entry.Node).Prepend(own).OfType<string>()];

    public static async Task<ShardNodes> FindAsync(IClusterAccess node, NodePeers peers, CancellationToken cancellation)
    {
        await node.Cluster!.RefreshAsync(cancellation);
        var others = peers.Rows.Where(row => row.IsExpected && row.Entry.Node != node.Options.NodeId && row.Entry.Roles.Contains("shard"));
        return new ShardNodes(node.Options.Roles.Shard ? node.Options.NodeId : null, [.. others], peers);
    }

    /// <summary>Returns the responses of the nodes that are still running.</summary>
    /// <param name="runHere">Handles the body for this node.</param>
    public async Task<List<NodeResponse<CodeReportView>>> AskAsync<TBody>(
        PostRoute<TBody, CodeReportView> route, Func<string, TBody> bodyFor, Func<TBody, Task<CodeReportView>> runHere, TimeSpan limit,
        CancellationToken cancellation)
        where TBody : ApiRequest
    {
        var responses = await Task.WhenAll(Running.Select(async name => name == own
            ? new NodeResponse<CodeReportView>(name, StatusCodes.Status200OK, await runHere(bodyFor(name)), null)
            : await AskAsync(others.First(row => row.Entry.Node == name).Entry, route, bodyFor(name), limit, cancellation)));
        return [.. responses.OfType<NodeResponse<CodeReportView>>()];
    }

    private static bool IsRunning(NodeRow row) => row is { IsAlive: true, Entry.State: NodeState.Running };

    // Returns null if the node's process has ended or is frozen.
    private async Task<NodeResponse<CodeReportView>?> AskAsync<TBody>(
        NodeEntry other, PostRoute<TBody, CodeReportView> route, TBody body, TimeSpan limit, CancellationToken cancellation)
        where TBody : ApiRequest
    {
        using var unneeded = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        try
        {
            var request = peers.PostAsync(other.Node, route, body, limit, unneeded.Token);
            for (var silent = TimeSpan.Zero; silent < HeartbeatLimit; silent += request.IsCompleted ? PollInterval : TimeSpan.Zero)
            {
                var pause = Task.Delay(PollInterval, cancellation);
                if (await Task.WhenAny(request, pause) == request && await request is { Status: not StatusCodes.Status503ServiceUnavailable } response)
                    return response;
                await pause;
                var row = peers.Rows.FirstOrDefault(found => found.Entry.Session == other.Session);
                if (row is not { IsGone: false, Entry.State: NodeState.Running }) return null;
            }

            const string Silent = "the node is running, but did not respond. Check that this node can reach its HTTP API, and try again";
            return await request ?? new(other.Node, StatusCodes.Status504GatewayTimeout, null, Silent);
        }
        finally
        {
            await unneeded.CancelAsync();
        }
    }
}
