using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Http.Access;
using Microsoft.AspNetCore.Builder;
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
    /// <param name="merge">Merges the responses into one. It owns the responses and may modify them.</param>
    public void Get(string path, Func<HttpRequest, Task<JsonNode>> own, Func<ClusterResponses, HttpRequest, Task<JsonNode>> merge) =>
        routes.MapGet(path, async (HttpContext context) =>
        {
            var response = await own(context.Request).ConfigureAwait(false);
            if (IsForNode(context.Request)) return JsonResponses.Json(ClusterMerge.TagWithNode(node.Options.NodeId, response));
            return JsonResponses.Json(await merge(await GatherAsync(context, response).ConfigureAwait(false), context.Request).ConfigureAwait(false));
        }).Needs(Right.Read);

    /// <summary>Maps a cluster-wide GET route with a synchronous merge function.</summary>
    public void Get(string path, Func<HttpRequest, Task<JsonNode>> own, Func<ClusterResponses, HttpRequest, JsonNode> merge) =>
        Get(path, own, (responses, request) => Task.FromResult(merge(responses, request)));

    /// <summary>Sends the same request to the other nodes, and lists those that did not respond in the response header.</summary>
    public async Task<ClusterResponses> GatherAsync(HttpContext context, JsonNode own)
    {
        var (responses, silent) = await peers.AskAllAsync(
            PathOf(context.Request), response => response.Status == StatusCodes.Status200OK, context.RequestAborted)
            .ConfigureAwait(false);
        SetUnreachable(context, silent.Select(row => row.Entry.Node));
        return new ClusterResponses([new NodeResponse(node.Options.NodeId, StatusCodes.Status200OK, own), .. responses], silent) { Errors = peers.Errors };
    }

    /// <summary>Sends a further request to the other nodes that have responded, and returns the bodies of the successful responses.</summary>
    public async Task<IEnumerable<JsonNode>> FollowUpAsync(ClusterResponses responses, string path, CancellationToken cancellation)
    {
        var requests = responses.Received.Skip(1).Select(peer => peers.SendAsync(peer.Node, HttpMethod.Get, path, null, peers.Limit, cancellation));
        return (await Task.WhenAll(requests).ConfigureAwait(false)).OfType<NodeResponse>()
            .Where(response => response.Status == StatusCodes.Status200OK).Select(response => response.Body);
    }

    /// <summary>
    /// Executes a shard command on the node that runs the shard. A forwarded command includes the caller's name. The route must require write access,
    /// because only then can the request body be read twice.
    /// </summary>
    public async Task<IResult> AtOwnerAsync(HttpRequest request, ShardId shard, Func<Task<IResult>> own)
    {
        if (IsForNode(request) || await NodeApi.RunsAsync(node, shard).ConfigureAwait(false))
            return await own().ConfigureAwait(false);
        var owner = (await NodeApi.QueryAsync(node, () => node.Stored.OwnerAsync(shard)).ConfigureAwait(false)).Name;
        if (owner == node.Options.NodeId || owner.Length == 0) return await own().ConfigureAwait(false);
        request.Body.Position = 0;
        var body = await JsonNode.ParseAsync(request.Body).ConfigureAwait(false);
        if (body is JsonObject command) command["by"] = Caller.Of(request.HttpContext).Sign(command["by"]?.ToString() ?? "");
        // A started command runs to completion, even if the client no longer waits for the response.
        if (await peers.SendAsync(owner, HttpMethod.Post, PathOf(request), body, CommandTimeout, CancellationToken.None).ConfigureAwait(false) is { } response)
            return JsonResponses.Json(response.Body, response.Status);
        SetUnreachable(request.HttpContext, [owner]);
        return JsonResponses.Error(StatusCodes.Status503ServiceUnavailable,
            $"Shard {shard} is owned by {owner}, which is not responding. Check whether the command took effect, and repeat it after failover.");
    }

    private static string PathOf(HttpRequest request) =>
        request.Path.ToUriComponent() + QueryString.Create(request.Query.Where(parameter => parameter.Key != "scope")).ToUriComponent();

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
