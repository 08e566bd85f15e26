using System.Net;
using System.Net.Sockets;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Http.Access;
using Analytics.Actors.Node.Http.Engine;
using Analytics.Actors.Node.Http.Monitoring;
using Analytics.Actors.Node.Http.Peers;
using Analytics.Actors.Node.Http.Stations;
using Analytics.Actors.Node.LogEvents;
using Analytics.Actors.Node.Metrics;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Analytics.Actors.Node.Http;

/// <summary>
/// The exception that is thrown when a node cannot listen on a configured endpoint. The message names the key and its value, and says what
/// is expected.
/// </summary>
internal sealed class EndpointUnavailableException(string message, Exception? inner = null) : Exception(message, inner);

/// <summary>
/// The listeners of a node: the API, health and dashboard on <c>http</c>, only <c>/metrics</c> on <c>metrics</c>, and gRPC if it is
/// enabled. The server may start before the node, which it then reports as starting, and it keeps running while the node stops.
/// </summary>
internal sealed class NodeServer : IAsyncDisposable
{
    public const int RequestBytesMax = 4 * 1024 * 1024;

    // Requests in progress may finish, but an open browser connection must not delay the node's shutdown.
    private static readonly TimeSpan StopLimit = TimeSpan.FromSeconds(2);

    // A scrape waits this long for the loops, and then returns the previous values.
    private static readonly TimeSpan SampleLimit = TimeSpan.FromSeconds(2);

    private readonly NodeHost host;
    private readonly ILoggerFactory logging;
    private readonly NodeFacade node;
    private readonly MetricsSampler sampler;
    private readonly ILogger logger;
    private ServerTls? tls;
    private Authorizer? authorizer;
    private NodePeers? peers;
    private WebApplication? api;
    private WebApplication? metrics;
    private WebApplication? engine;
    private ModuleInvoker? invoker;

    public NodeServer(NodeHost host, ILoggerFactory logging)
    {
        this.host = host;
        this.logging = logging;
        node = new NodeFacade(host);
        sampler = new MetricsSampler(node);
        logger = logging.CreateLogger("Analytics.Actors.Http");
    }

    /// <summary>
    /// The address of the API, health routes and dashboard, with the port that was actually bound. Null before the start.
    /// </summary>
    public Uri? Address { get; private set; }

    /// <summary>The address of the /metrics listener. Null before the start.</summary>
    public Uri? MetricsAddress { get; private set; }

    /// <summary>The address of the gRPC listener. Null before the start, or if the node does not serve gRPC.</summary>
    public Uri? GrpcAddress { get; private set; }

    /// <summary>The routes of the API. Empty before the start.</summary>
    internal IReadOnlyList<Endpoint> Routes =>
        api is null ? [] : [.. ((IEndpointRouteBuilder)api).DataSources.SelectMany(source => source.Endpoints)];

    /// <exception cref="EndpointUnavailableException">A port is in use, an address is not local or is exposed without protection, or a
    /// certificate is unusable.</exception>
    public async Task StartAsync(CancellationToken cancellation)
    {
        var access = node.Options.Access;
        if (access.CheckHost(node.Options.Http.Host, false) is { } problem)
            throw new EndpointUnavailableException($"http.host: value \"{node.Options.Http.Host}\": {problem}");
        if (access.CheckHost(node.Options.Metrics.Host, access.IsMetricsOpen) is { } metricsProblem)
            throw new EndpointUnavailableException($"metrics.host: value \"{node.Options.Metrics.Host}\": {metricsProblem}");
        if (access.Tls is { } certificates) tls = new ServerTls(certificates);
        peers = new NodePeers(
            node.Options.NodeId, access, () => node.Cluster?.Rows ?? [], logger, node.QueryTimeout(NodePeers.DefaultTimeout));
        authorizer = new Authorizer(access, logger, TimeProvider.System);
        api = Build(node.Options.Http.Endpoint, new AccessGate(access, authorizer, false));
        api.Use(new AuditLog(auditEvent => node.Cluster?.Report(auditEvent), node.Options.NodeId, logger).InvokeAsync);
        RoleGate.Use(api, node);
        NodeApi.Map(api, node, peers);
        if (node.Options.Roles.Api) DashboardPage.Map(api);
        metrics = Build(node.Options.Metrics.Endpoint, new AccessGate(access with { Cors = null }, authorizer, access.IsMetricsOpen));
        metrics.MapGet("/metrics", WriteMetricsAsync).ForMonitoring().DisableRateLimiting();
        try
        {
            host.ListeningAt = Address = await StartAsync(api, "http", node.Options.Http.Endpoint, cancellation).ConfigureAwait(false);
            MetricsAddress = await StartAsync(metrics, "metrics", node.Options.Metrics.Endpoint, cancellation).ConfigureAwait(false);
            if (node.Options.Grpc.Endpoint is { } grpc && node.Options.Roles.Api)
                await StartEngineAsync(grpc, cancellation).ConfigureAwait(false);
        }
        catch
        {
            await StopAsync().ConfigureAwait(false);
            throw;
        }

        logger.HttpStarted(Address.ToString(), $"{MetricsAddress}metrics", GrpcAddress is null ? "" : $", gRPC on {GrpcAddress.Authority}",
            Describe(access));
        if ((access.Tokens.Count > 0 || access.Jwt is not null) && tls is null && !AccessOptions.IsLoopback(node.Options.Http.Host))
            logger.TokensWithoutTls(Address);
    }

    /// <summary>Stops listening, after a short grace period for requests in progress.</summary>
    public async Task StopAsync()
    {
        foreach (var application in new[] { api, metrics, engine })
        {
            if (application is null) continue;
            using var limit = new CancellationTokenSource(StopLimit);
            await application.StopAsync(limit.Token).ConfigureAwait(false);
            await application.DisposeAsync().ConfigureAwait(false);
        }

        api = metrics = engine = null;
        invoker?.Dispose();
        peers?.Dispose();
        authorizer?.Dispose();
        tls?.Dispose();
        peers = null;
        authorizer = null;
        tls = null;
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync().ConfigureAwait(false);
        sampler.Dispose();
    }

    private async Task WriteMetricsAsync(HttpContext context)
    {
        await sampler.SampleAsync(node.QueryTimeout(SampleLimit)).ConfigureAwait(false);
        context.Response.ContentType = PrometheusText.ContentType;
        await context.Response.WriteAsync(node.Observer.Metrics.Text.Render(), context.RequestAborted).ConfigureAwait(false);
    }

    private async Task StartEngineAsync(EndpointOptions endpoint, CancellationToken cancellation)
    {
        var access = node.Options.Access;
        if (access.CheckHost(endpoint.Host, false) is { } problem)
            throw new EndpointUnavailableException($"grpc.host: value \"{endpoint.Host}\": {problem}");
        invoker = new ModuleInvoker(node, StationFinder.Of(node, peers!), node.Options.Grpc.CallsAtOnce);
        // With TLS, the protocol is negotiated.
        var shared = tls is null ? new SharedPort() : null;
        var health = NodeHealth.Of(node);
        engine = Build(endpoint, new AccessGate(access with { Cors = null }, authorizer!, false), shared,
            services => EngineRoutes.Add(services, node, health, invoker));
        EngineRoutes.Map(engine, node, health);
        try
        {
            GrpcAddress = await StartAsync(engine, "grpc", endpoint, cancellation).ConfigureAwait(false);
        }
        catch (EndpointUnavailableException taken) when (!node.Options.Grpc.IsPortGiven)
        {
            // The user did not configure the gRPC port, so the node runs without gRPC.
            logger.GrpcNotStarted(taken.Message);
        }
    }

    private static string Describe(AccessOptions access) => access.IsOpen
        ? "no tokens, so only the node's user and root have access"
        : string.Join(", ",
        [
            .. access.Tokens.Select(token => $"token {token.Name} ({AccessOptions.Name(token.Rights)})"),
            .. access.Tls?.Clients.Select(client => $"certificate {client.Key} ({AccessOptions.Name(client.Value)})") ?? [],
            .. access.Jwt is { } jwt ? (string[])[$"JWTs issued by {jwt.Issuer} (rights from their claims)"] : [],
            .. access.ClusterToken is null ? (string[])[] : ["cluster token (requests between nodes)"],
        ]);

    private WebApplication Build(
        EndpointOptions endpoint, AccessGate gate, SharedPort? shared = null, Action<IServiceCollection>? add = null)
    {
        // The empty builder ignores the files, environment variables and arguments of ASP.NET, unlike the slim builder. Only the node
        // handles signals.
        var builder = WebApplication.CreateEmptyBuilder(
            new WebApplicationOptions { ApplicationName = typeof(NodeServer).Assembly.GetName().Name });
        // The host would log a stack trace for a port that is in use, which the node explains itself.
        builder.Services.AddSingleton<ILoggerFactory>(new WithoutHostLog(logging));
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>();
        builder.Services.Configure<HostOptions>(options => options.ShutdownTimeout = StopLimit);
        builder.Services.AddRoutingCore();
        add?.Invoke(builder.Services);
        builder.Services.AddCors();
        builder.WebHost.UseKestrelCore();
        if (endpoint.OrAnyPort) builder.WebHost.UseSockets(sockets => sockets.CreateBoundListenSocket = TakePortOrAny);
        // Register this factory after Kestrel's default, because Kestrel adds its default only if no factory exists yet.
        if (shared is not null) builder.Services.AddSingleton<IConnectionListenerFactory>(shared);
        if (tls is not null) builder.WebHost.UseKestrelHttpsConfiguration();
        builder.WebHost.ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            kestrel.Limits.MaxConcurrentConnections = 256;
            kestrel.Limits.MaxRequestBodySize = RequestBytesMax;
            kestrel.Limits.RequestHeadersTimeout = TimeSpan.FromSeconds(10);
            // gRPC rejects an oversized message by its length prefix and reports an error. Kestrel's limit would truncate the message
            // silently.
            if (add is not null) kestrel.Limits.MaxRequestBodySize = null;
            Listen(kestrel, endpoint, shared);
        });
        var application = builder.Build();
        JsonResponses.UseJsonErrors(application);
        gate.Use(application);
        return application;
    }

    private void Listen(KestrelServerOptions kestrel, EndpointOptions endpoint, SharedPort? shared)
    {
        // "localhost" means both loopback addresses, which cannot share a dynamically chosen port. In that case, listen only on IPv4.
        if (endpoint.Host != "localhost") kestrel.Listen(IPAddress.Parse(endpoint.Host), endpoint.Port, Configure);
        else if (endpoint.Port == 0 || endpoint.OrAnyPort) kestrel.Listen(IPAddress.Loopback, endpoint.Port, Configure);
        else kestrel.ListenLocalhost(endpoint.Port, Configure);
        if (shared is not null) kestrel.Listen(shared.Inside, listen => listen.Protocols = HttpProtocols.Http2);

        void Configure(ListenOptions listen)
        {
            if (tls is not null) listen.UseHttps(tls.Configure);
            shared?.Use(listen);
        }
    }

    // Several sockets can bind to the same port, so only a successful Listen reserves the port.
    private static Socket TakePortOrAny(EndPoint wanted)
    {
        Socket? socket = null;
        try
        {
            socket = SocketTransportOptions.CreateDefaultBoundListenSocket(wanted);
            socket.Listen();
            return socket;
        }
        catch (SocketException taken) when (taken.SocketErrorCode is SocketError.AddressAlreadyInUse or SocketError.AccessDenied)
        {
            socket?.Dispose();
            return SocketTransportOptions.CreateDefaultBoundListenSocket(new IPEndPoint(((IPEndPoint)wanted).Address, 0));
        }
    }

    private static async Task<Uri> StartAsync(
        WebApplication application, string key, EndpointOptions endpoint, CancellationToken cancellation)
    {
        try
        {
            await application.StartAsync(cancellation).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is IOException or SocketException)
        {
            throw new EndpointUnavailableException(Explain(key, endpoint, failure), failure);
        }

        var addresses = application.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses;
        return new Uri(addresses.First());
    }

    private static string Explain(string key, EndpointOptions endpoint, Exception failure)
    {
        var socket = failure as SocketException ?? failure.InnerException as SocketException
            ?? failure.InnerException?.InnerException as SocketException;
        var isTaken = failure.InnerException is Microsoft.AspNetCore.Connections.AddressInUseException
            || socket?.SocketErrorCode == SocketError.AddressAlreadyInUse;
        if (isTaken)
            return $"{key}.port: value {endpoint.Port}: another program is listening on {endpoint.Host}:{endpoint.Port}. "
                + "Stop that program or choose another port (0 selects a free port).";
        return socket?.SocketErrorCode switch
        {
            SocketError.AddressNotAvailable =>
                $"{key}.host: value \"{endpoint.Host}\": is not an address of this machine. Use a local address such as 127.0.0.1, or 0.0.0.0 for all.",
            SocketError.AccessDenied =>
                $"{key}.port: value {endpoint.Port}: this user is not permitted to listen on the port. Use port 1024 or higher (0 selects a free port).",
            _ => $"{key}: cannot listen on {endpoint.Host}:{endpoint.Port}: {failure.Message}",
        };
    }

    private sealed class WithoutHostLog(ILoggerFactory inner) : ILoggerFactory
    {
        public ILogger CreateLogger(string categoryName) =>
            categoryName == "Microsoft.Extensions.Hosting.Internal.Host" ? NullLogger.Instance : inner.CreateLogger(categoryName);

        public void AddProvider(ILoggerProvider provider) => inner.AddProvider(provider);

        public void Dispose()
        {
        }
    }

    /// <summary>A host lifetime that ignores process signals, so the web host stops only on request.</summary>
    private sealed class NoLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
