using System.Collections.Concurrent;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Mime;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Http.Access;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.LogEvents;
using Analytics.Actors.Node.Membership.Peers;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Http.Peers;

/// <summary>The response of one node. It has either a body or an error.</summary>
internal sealed record NodeResponse<T>(string Node, int Status, T? Body, string? Error)
    where T : class
{
    /// <summary>Returns the body, or passes the error on to the client.</summary>
    public T Require() => Body ?? throw new RequestRefusedException(Status, Error!);
}

/// <summary>The responses of all nodes to one request.</summary>
/// <param name="Received">The responses without an error. If the local node is included, it is first.</param>
/// <param name="Silent">The nodes that should have responded but did not.</param>
internal sealed record ClusterResponses<T>(IReadOnlyList<(string Node, T Body)> Received, IReadOnlyList<NodeRow> Silent)
{
    /// <summary>
    /// The longest time in seconds since the last heartbeat of an unresponsive node, or null if all nodes responded. Data from the store may be this old.
    /// </summary>
    public double? LongestSilence => Silent.Count == 0 ? null : Silent.Max(row => row.AgeMs) / 1000.0;

    /// <inheritdoc cref="NodePeers.Errors"/>
    public IReadOnlyDictionary<string, string>? Errors { get; init; }

    /// <summary>Returns why a node with current heartbeats did not respond, with the remedy. Null if the node may simply have stopped.</summary>
    public string? ErrorOf(NodeRow silent) => silent.IsAlive ? Errors?.GetValueOrDefault(silent.Entry.Node) : null;
}

/// <summary>
/// The HTTP client for the other nodes, whose addresses come from their rows in the store. Requests carry the cluster token and <c>scope=node</c>, so
/// a request is never forwarded twice.
/// </summary>
internal sealed class NodePeers : IDisposable
{
    /// <summary>The default time that a cluster-wide request waits for each node.</summary>
    public static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(2);

    /// <summary>The timeout for requests that make a node load a module's code. A C# constructor runs twice.</summary>
    public static readonly TimeSpan LoadLimit = (2 * WorkerGroup.StartLimit) + TimeSpan.FromSeconds(5);

    /// <summary>A node that has sent no heartbeat for this long is not queried. It is reported as unreachable immediately.</summary>
    public const long MaxSilenceMs = 60_000;

    private const long MaxResponseBytes = 64 * 1024 * 1024;

    private readonly string own;
    private readonly Func<IReadOnlyList<NodeRow>> rows;
    private readonly ILogger logger;
    private readonly ConcurrentDictionary<string, bool> loggedRejections = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, string> errors = new(StringComparer.Ordinal);
    private readonly HttpClient http;

    /// <summary>The time to wait for each peer.</summary>
    public TimeSpan Limit { get; }

    /// <param name="own">The id of this node, which is not queried.</param>
    /// <param name="rows">Returns all nodes, as last read from the store.</param>
    /// <param name="limit">The time to wait for each peer, or null for <see cref="DefaultTimeout"/>.</param>
    /// <exception cref="EndpointUnavailableException">The CA file is unusable.</exception>
    public NodePeers(string own, AccessOptions access, Func<IReadOnlyList<NodeRow>> rows, ILogger logger, TimeSpan? limit = null)
    {
        this.own = own;
        Limit = limit ?? DefaultTimeout;
        this.logger = logger;
        this.rows = rows;
        var handler = new SocketsHttpHandler
        {
            // Only nodes may see the cluster token, so requests follow no redirects and use no proxy.
            AllowAutoRedirect = false,
            UseProxy = false,
            UseCookies = false,
            ConnectTimeout = Limit,
            ConnectCallback = (context, cancellation) => PeerConnector.ConnectAsync(context, Limit / 2, cancellation),
            PooledConnectionIdleTimeout = TimeSpan.FromMinutes(1),
        };
        if (access.ClusterCa is { } ca) handler.SslOptions.CertificateChainPolicy = ServerTls.TrustOnly(ServerTls.Authorities("cluster.ca", ca));
        http = new HttpClient(handler) { Timeout = Timeout.InfiniteTimeSpan, MaxResponseContentBufferSize = MaxResponseBytes };
        if (access.ClusterToken is { } token) http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", token.Reveal());
    }

    /// <summary>All nodes, as last read from the store.</summary>
    public IReadOnlyList<NodeRow> Rows => rows();

    /// <summary>Why the last request to a node has failed, by node id.</summary>
    public IReadOnlyDictionary<string, string> Errors => errors;

    /// <summary>The other running nodes.</summary>
    public IEnumerable<NodeEntry> Running => Rows.Select(row => row.Entry).Where(entry => entry.Node != own && entry.State is NodeState.Running);

    /// <summary>Queries all other nodes that are expected to respond, concurrently.</summary>
    public async Task<ClusterResponses<T>> AskAllAsync<T>(GetRoute<T> route, CancellationToken cancellation)
        where T : class
    {
        // A node without an API address, such as one that has just begun to start, is not expected to respond.
        var others = Rows.Where(row => row.Entry.Node != own && row.Entry.Address.Length > 0
            && row.Entry.State is NodeState.Starting or NodeState.Running or NodeState.Leaving).ToList();
        var responses = await Task.WhenAll(
            others.Select(row => row.SilentMs > MaxSilenceMs
                ? Task.FromResult<NodeResponse<T>?>(null)
                : SendAsync(row, route, null, Limit, cancellation))).ConfigureAwait(false);
        var received = responses.Where(response => response?.Body is not null).Select(response => (response!.Node, response.Body!));
        var silent = others.Where((row, index) => responses[index]?.Body is null && row.Entry.State != NodeState.Starting);
        return new ClusterResponses<T>([.. received], [.. silent]) { Errors = Errors };
    }

    /// <summary>Sends a query to one node. Returns null if the node is unknown or does not respond in time.</summary>
    public Task<NodeResponse<T>?> GetAsync<T>(string node, GetRoute<T> route, TimeSpan limit, CancellationToken cancellation)
        where T : class => SendAsync(Find(node), route, null, limit, cancellation);

    /// <summary>Sends a command to one node. Returns null if the node is unknown or does not respond in time.</summary>
    public Task<NodeResponse<T>?> PostAsync<TBody, T>(string node, PostRoute<TBody, T> route, TBody body, TimeSpan limit, CancellationToken cancellation)
        where TBody : ApiRequest
        where T : class => SendAsync(Find(node), route, body, limit, cancellation);

    public void Dispose() => http.Dispose();

    private NodeRow? Find(string node) => Rows.FirstOrDefault(row => row.Entry.Node == node && row.Entry.Address.Length > 0 && node != own);

    private async Task<NodeResponse<T>?> SendAsync<T>(NodeRow? row, ApiRoute<T> route, ApiRequest? body, TimeSpan limit, CancellationToken cancellation)
        where T : class
    {
        if (row is null) return null;
        // A newer node may have taken over the address of a crashed one. Its response must not count for both nodes.
        var sharing = Rows.Where(other => other.Entry.Address == row.Entry.Address && other.Entry.Node != row.Entry.Node && other.IsExpected);
        if (sharing.FirstOrDefault(other => other.Entry.Node == own || other.AgeMs < row.AgeMs) is { } holder)
            return Fail<T>(row.Entry, $"{holder.Entry.Node} has the same address");
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(limit);
        try
        {
            using var request = new HttpRequestMessage(route.Method, new Uri(new Uri(row.Entry.Address), route.ForNode().Target));
            request.Options.Set(PeerConnector.Peer, row.Entry);
            if (body is not null) request.Content = new StringContent(ApiJson.Write(body), Encoding.UTF8, MediaTypeNames.Application.Json);
            using var response = await http.SendAsync(request, timeout.Token).ConfigureAwait(false);
            var json = await response.Content.ReadAsStringAsync(timeout.Token).ConfigureAwait(false);
            // Log once per node, because the rejection persists until the configuration changes.
            if (response.StatusCode is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden && loggedRejections.TryAdd(row.Entry.Node, true))
                logger.PeerRefused(row.Entry.Node, row.Entry.Address);
            // The report of an unhealthy node has the status 503, but no error.
            var error = response.IsSuccessStatusCode ? null : ApiJson.Read<ErrorView>(json).Error;
            var isReport = response.IsSuccessStatusCode || (route.IsProbe && error is null);
            var received = new NodeResponse<T>(
                row.Entry.Node, (int)response.StatusCode, isReport ? ApiJson.Read<T>(json) : null, isReport ? null : error ?? json);
            errors.TryRemove(row.Entry.Node, out _);
            return received;
        }
        catch (Exception failure) when (failure is HttpRequestException or JsonException or UriFormatException or IOException
            || (failure is OperationCanceledException && !cancellation.IsCancellationRequested))
        {
            return Fail<T>(
                row.Entry, failure is OperationCanceledException ? $"no response within {limit.TotalSeconds:0} s" : ConnectionErrors.Describe(failure));
        }
    }

    private NodeResponse<T>? Fail<T>(NodeEntry peer, string error)
        where T : class
    {
        errors[peer.Node] = PeerConnector.Describe(peer, error);
        return null;
    }
}
