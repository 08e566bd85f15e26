using Analytics.Actors.Core;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Http.Contract;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Analytics.Actors.Node.Http.Peers;

/// <summary>
/// Maps routes that respond for the whole cluster. The node queries itself and its peers and merges the responses. With <c>scope=node</c> it responds
/// only for itself. The <c>aa-unreachable</c> header lists the nodes that did not respond.
/// </summary>
internal sealed class ClusterRoutes(IEndpointRouteBuilder routes, IShardAccess node, NodePeers peers)
{
    // A command completes when its checkpoint has committed. The owner itself waits up to 10 s for that.
    public static readonly TimeSpan CommandTimeout = TimeSpan.FromSeconds(30);

    public const string UnreachableHeader = "aa-unreachable";

    /// <summary>Maps a cluster-wide GET route.</summary>
    /// <param name="own">Builds this node's response.</param>
    /// <param name="merge">Merges the responses into one.</param>
    public void Get<T>(GetRoute<T> route, Func<HttpRequest, Task<T>> own, Func<ClusterResponses<T>, HttpRequest, Task<T>> merge)
        where T : class => routes.Serve(route, async request =>
        {
            var response = await own(request).ConfigureAwait(false);
            return IsForNode(request) ? response : await merge(await GatherAsync(request, response).ConfigureAwait(false), request).ConfigureAwait(false);
        });

    /// <summary>Maps a cluster-wide GET route with a synchronous merge function.</summary>
    public void Get<T>(GetRoute<T> route, Func<HttpRequest, Task<T>> own, Func<ClusterResponses<T>, HttpRequest, T> merge)
        where T : class => Get(route, own, (responses, request) => Task.FromResult(merge(responses, request)));

    /// <summary>Sends the same request to the other nodes, and lists those that did not respond in the response header.</summary>
    public async Task<ClusterResponses<T>> GatherAsync<T>(HttpRequest request, T own)
        where T : class
    {
        var query = QueryString.Create(request.Query.Where(parameter => parameter.Key != ApiParameters.Scope.Name));
        var same = new GetRoute<T>(request.Path.ToUriComponent() + query.ToUriComponent(), Right.Read, "");
        var others = await peers.AskAllAsync(same, request.HttpContext.RequestAborted).ConfigureAwait(false);
        SetUnreachable(request.HttpContext, others.Silent.Select(row => row.Entry.Node));
        return others with { Received = [(node.Options.NodeId, own), .. others.Received] };
    }

    /// <summary>Sends a further request to other nodes, and returns the bodies of the successful responses.</summary>
    public async Task<IEnumerable<T>> FollowUpAsync<T>(IEnumerable<string> others, GetRoute<T> route, CancellationToken cancellation)
        where T : class
    {
        var responses = await Task.WhenAll(others.Select(peer => peers.GetAsync(peer, route, peers.Limit, cancellation))).ConfigureAwait(false);
        return responses.Select(response => response?.Body).OfType<T>();
    }

    /// <summary>Executes a shard command on the node that runs the shard.</summary>
    /// <param name="command">The command, which already includes the caller's name.</param>
    public async Task<T> AtOwnerAsync<TBody, T>(HttpRequest request, ShardId shard, PostRoute<TBody, T> route, TBody command, Func<Task<T>> own)
        where TBody : ApiRequest
        where T : class
    {
        if (IsForNode(request) || await NodeApi.RunsAsync(node, shard).ConfigureAwait(false))
            return await own().ConfigureAwait(false);
        var owner = (await NodeApi.QueryAsync(node, () => node.Stored.OwnerAsync(shard)).ConfigureAwait(false)).Name;
        if (owner == node.Options.NodeId || owner.Length == 0) return await own().ConfigureAwait(false);

        // A started command runs to completion, even if the client no longer waits for the response.
        if (await peers.PostAsync(owner, route, command, CommandTimeout, CancellationToken.None).ConfigureAwait(false) is { } response)
            return response.Require();
        SetUnreachable(request.HttpContext, [owner]);
        throw new RequestRefusedException(StatusCodes.Status503ServiceUnavailable,
            $"Shard {shard} is owned by {owner}, which is not responding. Check whether the command took effect, and repeat it after failover.");
    }

    public static void SetUnreachable(HttpContext context, IEnumerable<string> nodes)
    {
        if (nodes.ToList() is { Count: > 0 } silent) context.Response.Headers[UnreachableHeader] = string.Join(',', silent);
    }

    /// <summary>Returns whether the request is for this node only.</summary>
    public static bool IsForNode(HttpRequest request) => request.Query["scope"].ToString() switch
    {
        "" or "cluster" => false,
        "node" => true,
        var other => throw new RequestRefusedException(StatusCodes.Status400BadRequest, $"scope: value \"{other}\": must be node or cluster"),
    };
}
