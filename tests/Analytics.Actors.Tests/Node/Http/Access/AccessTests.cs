using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Text;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Http;
using Analytics.Actors.Node.Http.Access;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Peers;
using Analytics.Actors.Tool.Cli;
using Analytics.Actors.Tool.Cli.Administration;
using Microsoft.AspNetCore.Routing;

namespace Analytics.Actors.Tests.Node.Http.Access;

/// <summary>Tests authorization for every route and every kind of caller, with and without a certificate.</summary>
[Trait("Tier", "Component")]
public sealed class AccessTests : IDisposable
{
    private const string ReadToken = "read-0123456789abcdef";
    private const string AdminToken = "steer-0123456789abcdef";
    private const string ClusterToken = "cluster-0123456789abcdef";
    private const string WrongToken = "wrong-0123456789abcdef";

    // These routes report only a status or serve static content.
    private static readonly string[] OpenRoutes = ["/", "/dashboard.css", "/states.css", "/health/live", "/health/ready"];

    // These routes only read, but their input is too long for a query string.
    private static readonly string[] ReadByPost = ["/api/v1/config/plan"];

    private static readonly string[] DeployRoutes =
        [.. ((string[])["archives", "archives/1-1", "code", "rehearse", "deploy", "rollback"]).Select(route => $"/api/v1/modules/{route}")];

    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("access-");
    private readonly TestAuthority authority;

    public AccessTests() => authority = new TestAuthority(folder.FullName);

    public void Dispose()
    {
        authority.Dispose();
        folder.Delete(recursive: true);
    }

    [Fact]
    public async Task Every_route_admits_only_authorized_callers()
    {
        await using var node = await StartAsync(Tls(Tokens()));
        using var reader = authority.Client("reader");
        using var admin = authority.Client("steerer");
        using var stranger = authority.Client("stranger");
        (string Name, Right? Right, HttpStatusCode Refused, string? Authorization, System.Security.Cryptography.X509Certificates.X509Certificate2? Certificate)[] callers =
        [
            ("nobody", null, HttpStatusCode.Unauthorized, null, null),
            ("a wrong token", null, HttpStatusCode.Unauthorized, $"Bearer {WrongToken}", null),
            ("a token cut short", null, HttpStatusCode.Unauthorized, $"Bearer {AdminToken[..^1]}", null),
            ("an empty token", null, HttpStatusCode.Unauthorized, "Bearer ", null),
            ("another scheme", null, HttpStatusCode.Unauthorized, $"Basic {AdminToken}", null),
            ("a wrong token with a certificate", null, HttpStatusCode.Unauthorized, $"Bearer {WrongToken}", admin),
            ("the token to read", Right.Read, HttpStatusCode.Forbidden, $"Bearer {ReadToken}", null),
            ("the token to steer", Right.Steer, HttpStatusCode.Forbidden, $"Bearer {AdminToken}", null),
            ("the cluster's token", Right.Steer, HttpStatusCode.Forbidden, $"bearer {ClusterToken}", null),
            ("a certificate to read", Right.Read, HttpStatusCode.Forbidden, null, reader),
            ("a certificate to steer", Right.Steer, HttpStatusCode.Forbidden, null, admin),
            ("a certificate without rights", null, HttpStatusCode.Forbidden, null, stranger),
        ];
        var routes = node.Server.Routes.OfType<RouteEndpoint>().ToList();
        routes.Count.ShouldBeGreaterThan(15);
        var refused = new List<string>();
        foreach (var (name, right, refusal, authorization, certificate) in callers)
        {
            using var http = authority.Http(certificate);
            if (authorization is not null) http.DefaultRequestHeaders.TryAddWithoutValidation("Authorization", authorization);
            foreach (var route in routes)
            {
                var path = route.RoutePattern.RawText!.Replace("{id}", "1-1", StringComparison.Ordinal).Replace("{**id}", "17", StringComparison.Ordinal);
                var method = route.Metadata.GetMetadata<HttpMethodMetadata>().ShouldNotBeNull(path).HttpMethods.ShouldHaveSingleItem();
                route.Metadata.GetMetadata<RequiredRight>()
                    .ShouldNotBeNull($"{method} {path} says nothing of the right that it needs: declare it in ApiRoutes");
                var needed = OpenRoutes.Contains(path) || path.EndsWith(".js", StringComparison.Ordinal) ? (Right?)null : method == "GET" || ReadByPost.Contains(path) ? Right.Read : Right.Steer;
                if (DeployRoutes.Contains(path) || (path is "/api/v1/modules/prepare" or "/api/v1/modules/compare" && name != "the cluster's token")) needed = Right.Deploy;
                var what = $"{method} {path} by {name}";
                var isAllowed = needed is null || right >= needed;
                using var response = await SendAsync(http, node.Server.Address!, method, path, "{}");
                var body = await response.Content.ReadAsStringAsync();
                if (isAllowed)
                {
                    response.StatusCode.ShouldNotBeOneOf(HttpStatusCode.Unauthorized, HttpStatusCode.Forbidden, HttpStatusCode.NotFound,
                        HttpStatusCode.MethodNotAllowed, HttpStatusCode.UnsupportedMediaType);
                }
                else
                {
                    response.StatusCode.ShouldBe(refusal, what);
                    if (refusal == HttpStatusCode.Unauthorized) response.Headers.WwwAuthenticate.ShouldHaveSingleItem().Scheme.ShouldBe("Bearer");
                    refused.Add(body);
                }

                // Only callers with read access learn that a method or path does not exist.
                using var other = await SendAsync(http, node.Server.Address!, method == "GET" ? "DELETE" : "GET", path == "/" ? "/nothing" : path, "{}");
                if (right is null) other.StatusCode.ShouldBe(refusal, what);
            }

            using var metrics = await http.GetAsync(new Uri(node.Server.MetricsAddress!, "/metrics"));
            metrics.StatusCode.ShouldBe(right is null ? refusal : HttpStatusCode.OK, $"metrics by {name}");
        }

        // Each case has one fixed message, which reveals nothing about the request or the node.
        refused.Distinct().ShouldBe(
        [
            """{"error":"Authentication is required. Send the header \"Authorization: Bearer TOKEN\" or a client certificate."}""",
            """{"error":"This request requires the \"steer\" right."}""",
            """{"error":"This request requires the \"read\" right."}""",
            """{"error":"This request requires the \"deploy\" right."}""",
        ], ignoreOrder: true);
        foreach (var secret in (string[])[ReadToken, AdminToken, ClusterToken, WrongToken, AdminToken[..^1]])
            node.Log.All.ShouldAllBe(line => !line.Contains(secret));
        node.Log.Of("AccessRefused").Count.ShouldBeInRange(1, 20);
    }

    [Fact]
    public async Task A_certificate_must_come_from_the_authority_and_be_currently_valid_for_client_use()
    {
        await using var node = await StartAsync(Tls(Tokens()));
        using var other = new TestAuthority(folder.FullName, "other");
        using var foreign = other.Client("steerer");
        using var ended = authority.Client("steerer", hours: -0.5);
        using var server = authority.ServerAsClient();
        foreach (var certificate in new[] { foreign, ended, server })
        {
            using var http = authority.Http(certificate);
            await Should.ThrowAsync<HttpRequestException>(() => http.GetAsync(new Uri(node.Server.Address!, "/health/live")), certificate.Subject);
        }

        using var good = authority.Client("steerer");
        using var known = authority.Http(good);
        (await known.GetAsync(new Uri(node.Server.Address!, "/health"))).StatusCode.ShouldBe(HttpStatusCode.OK);
        // A request without TLS gets no response.
        using var plain = new HttpClient();
        await Should.ThrowAsync<HttpRequestException>(() => plain.GetAsync(new Uri($"http://{node.Server.Address!.Authority}/health/live")));
    }

    /// <summary>Otherwise any client could make a node connect to an arbitrary address.</summary>
    [Fact]
    public async Task The_node_does_not_download_the_issuer_of_a_client_certificate()
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        await using var node = await StartAsync(Tls(Tokens()));
        using var other = new TestAuthority(folder.FullName, "other") { FoundAt = $"http://{silent.LocalEndpoint}/ca.cer" };
        using var foreign = other.Client("steerer");
        using var http = authority.Http(foreign);
        await Should.ThrowAsync<HttpRequestException>(() => http.GetAsync(new Uri(node.Server.Address!, "/health/live")));
        silent.Pending().ShouldBeFalse();
    }

    [Fact]
    public async Task A_node_at_the_address_of_a_crashed_node_responds_only_for_itself()
    {
        await using var node = await StartAsync(Tokens());
        var crashed = new NodeEntry("crashed", "s", $"{node.Server.Address}", "1", ["api"], NodeState.Running, 1, 0, default, 0);
        NodeRow[] rows = [new(crashed, 20_000), new(crashed with { Node = "new", StartedMs = 2 }, 0)];
        using var peers = new NodePeers("own", new AccessOptions { ClusterToken = new SecretText(ClusterToken) }, () => rows, new LogLines(), Waiting.Timeout);
        var (responses, silent) = await peers.AskAllAsync(ApiRoutes.Health.Report, default);
        responses.ShouldHaveSingleItem().Node.ShouldBe("new");
        silent.ShouldHaveSingleItem().Entry.ShouldBe(crashed);
    }

    [Fact]
    public async Task Nodes_and_commands_authenticate_by_token_or_certificate_and_verify_the_server()
    {
        await using var node = await StartAsync(Tls(Tokens()));
        var log = new LogLines();
        using var other = new TestAuthority(folder.FullName, "other");
        async Task<int?> AskAsync(string? token, string ca)
        {
            var entry = new NodeEntry("node-9", "s", $"{node.Server.Address}", "1", ["api"], NodeState.Running, 0, 0, default, 0);
            var access = new AccessOptions { ClusterToken = token is null ? null : new SecretText(token), ClusterCa = ca };
            using var peers = new NodePeers("node-8", access, () => [new NodeRow(entry, 0)], log, Waiting.Timeout);
            return (await peers.GetAsync("node-9", ApiRoutes.Health.Report, Waiting.Timeout, default))?.Status;
        }

        (await AskAsync(ClusterToken, authority.Pem)).ShouldBe(200);
        (await AskAsync(ClusterToken, other.Pem)).ShouldBeNull("a server that is not of the cluster's authority");
        log.All.ShouldBeEmpty();
        (await AskAsync(WrongToken, authority.Pem)).ShouldBe(401);
        (await AskAsync(null, authority.Pem)).ShouldBe(401);
        log.Of("PeerRefused").Count.ShouldBe(2);
        log.All.ShouldAllBe(line => !line.Contains(WrongToken));

        var (certificate, key) = authority.ClientFiles("reader");
        async Task<(bool HasResponse, string Error)> RunCommandAsync(string? token, string ca, string? client)
        {
            using var error = new StringWriter();
            using var http = NodeClient.Connect(node.Address, token, ca, client, client is null ? null : key, Waiting.Timeout);
            return (await new NodeClient(http, error).GetAsync(ApiRoutes.Health.Report, default) is not null, error.ToString());
        }

        (await RunCommandAsync(ReadToken, authority.Pem, null)).ShouldBe((true, ""));
        (await RunCommandAsync(null, authority.Pem, certificate)).ShouldBe((true, ""));
        (await RunCommandAsync(null, authority.Pem, null)).Error.ShouldContain("requires authentication");
        (await RunCommandAsync(WrongToken, authority.Pem, null)).Error.ShouldContain("rejected the token (--token or ANALYTICS_TOKEN). Use a token from");
        (await RunCommandAsync(ReadToken, other.Pem, null)).Error.ShouldContain("Cannot connect to a node");
        (await RunCommandAsync(ReadToken, other.Pem, null)).Error.ShouldNotContain("inner exception");
        using var plain = NodeClient.Connect(node.Address, null, null, null, null, Waiting.Timeout);
        using var errors = new StringWriter();
        (await new NodeClient(plain, errors).GetAsync(ApiRoutes.Health.Report, default)).ShouldBeNull();
        errors.ToString().ShouldContain($"Try --address https://{node.Address}, and add --ca FILE");
        Should.Throw<BadArgumentsException>(() =>
            NodeClient.Connect(node.Address, "secret", null, null, null, TimeSpan.FromSeconds(1))).Message.ShouldNotContain("secret");
        Should.Throw<BadArgumentsException>(() => NodeClient.Connect(node.Address, null, key, null, null, TimeSpan.FromSeconds(1))).Message.ShouldStartWith(
            $"--ca {key}: ");
        (await CommandRoot.RunAsync(["positions", "show", "--address", node.Address, "--key", key])).ShouldBe(CommandRoot.BadArguments);
    }

    [Fact]
    public async Task Without_credentials_local_callers_have_full_access_but_cross_site_requests_are_refused()
    {
        await using var node = await StartAsync(AccessOptions.None);
        (await node.GetAsync("/health")).Status.ShouldBe(HttpStatusCode.OK);
        var positions = new Uri(node.Server.Address!, "/api/v1/positions");
        async Task<HttpStatusCode> PostAsync(string type, string? origin = null, string? host = null)
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, positions) { Content = new StringContent("{}", new MediaTypeHeaderValue(type)) };
            if (origin is not null) request.Headers.Add("Origin", origin);
            request.Headers.Host = host;
            using var response = await node.Http.SendAsync(request);
            return response.StatusCode;
        }

        var passes = HttpStatusCode.BadRequest;
        (await PostAsync("application/json")).ShouldBe(passes);
        (await PostAsync("application/json", $"http://{node.Address}")).ShouldBe(passes);
        (await PostAsync("application/json", host: "localhost:9000")).ShouldBe(passes, "a tunnel");
        (await PostAsync("text/plain")).ShouldBe(HttpStatusCode.UnsupportedMediaType);
        (await PostAsync("application/x-www-form-urlencoded")).ShouldBe(HttpStatusCode.UnsupportedMediaType);
        (await PostAsync("application/json", "http://example.org")).ShouldBe(HttpStatusCode.Forbidden);
        (await PostAsync("application/json", "null")).ShouldBe(HttpStatusCode.Forbidden);
        // DNS rebinding: another site's name resolves to this machine.
        (await PostAsync("application/json", "http://example.org", "example.org")).ShouldBe(HttpStatusCode.Forbidden);
        using var rebound = new HttpRequestMessage(HttpMethod.Get,
            new Uri(node.Server.Address!, "/health")) { Headers = { Host = $"example.org:{node.Server.Address!.Port}" } };
        (await node.Http.SendAsync(rebound)).StatusCode.ShouldBe(HttpStatusCode.Forbidden);
    }

    [Theory]
    [InlineData("0.0.0.0", "127.0.0.1", "http.host")]
    [InlineData("127.0.0.1", "::", "metrics.host")]
    public async Task Beyond_loopback_a_node_without_credentials_does_not_start(string api, string metrics, string key)
    {
        var options = LiveNode.Options("127.0.0.1:9", folder.FullName) with { Http = new() { Host = api, Port = 0 }, Metrics = new() { Host = metrics, Port = 0 } };
        await using var node = new LiveNode(options, LiveNode.Meters);
        var refused = await Should.ThrowAsync<EndpointUnavailableException>(() => node.Server.StartAsync(CancellationToken.None));
        refused.Message.ShouldStartWith($"{key}: value ");
        refused.Message.ShouldContain("set \"http.tokens\"");
        node.Server.Address.ShouldBeNull();

        await using var known = new LiveNode(options.With(Tokens()), LiveNode.Meters);
        await known.Server.StartAsync(CancellationToken.None);
        known.Log.All.ShouldContain(line => line.Contains("unencrypted", StringComparison.Ordinal) == (api == "0.0.0.0"));
    }

    [Fact]
    public async Task Metrics_may_be_opened_on_purpose()
    {
        await using var node = await StartAsync(Tokens() with { IsMetricsOpen = true });
        (await node.ScrapeAsync()).Families.Count.ShouldBeGreaterThan(0);
        (await node.GetAsync("/health")).Status.ShouldBe(HttpStatusCode.Unauthorized);
    }

    [Fact]
    public async Task An_unreadable_certificate_is_reported_with_its_configuration_key()
    {
        var missing = Path.Combine(folder.FullName, "none.pem");
        await using var node =
            new LiveNode(Options(new AccessOptions { Tls = new TlsOptions { Certificate = missing, Key = missing } }), LiveNode.Meters);
        (await Should.ThrowAsync<EndpointUnavailableException>(() => node.Server.StartAsync(CancellationToken.None))).Message.ShouldStartWith(
            $"http.tls.certificate: value \"{missing}");
    }

    [Fact]
    public void Refusals_do_not_fill_the_log()
    {
        var (log, time) = (new LogLines(), new FakeTimeProvider());
        var refusals = new RejectionLog(log, time);
        for (var attempt = 0; attempt < 1_000; attempt++) refusals.Record(401, IPAddress.Loopback, "");
        time.Advance(RejectionLog.Pause);
        refusals.Record(403, IPAddress.Loopback, "grafana");
        log.Of("AccessRefused").ShouldBe(
        [
            "AccessRefused: Returned HTTP 401 for a request from 127.0.0.1.",
            "AccessRefused: Returned HTTP 403 for a request from 127.0.0.1 (grafana). 999 more were rejected since the last entry.",
        ]);
    }

    private AccessOptions Tokens() => new()
    {
        Tokens = [AccessToken.Of("grafana", Right.Read, ReadToken), AccessToken.Of("ops", Right.Steer, AdminToken)],
        ClusterToken = new SecretText(ClusterToken),
    };

    private AccessOptions Tls(AccessOptions access)
    {
        var (certificate, key) = authority.Server();
        return access with { Tls =
            new TlsOptions
            {
                Certificate = certificate, Key = key, ClientCa = authority.Pem,
                Clients = new Dictionary<string, Right> { ["reader"] = Right.Read, ["steerer"] = Right.Steer },
            } };
    }

    private NodeOptions Options(AccessOptions access) => LiveNode.Options("127.0.0.1:9", folder.FullName).With(access);

    /// <summary>Starts only the node's server, so authorized callers get the response that the node is starting.</summary>
    private Task<LiveNode> StartAsync(AccessOptions access) => LiveNode.ListeningAsync(folder.FullName, access);

    private static Task<HttpResponseMessage> SendAsync(HttpClient http, Uri address, string method, string path, string body)
    {
        var request = new HttpRequestMessage(new HttpMethod(method), new Uri(address, path));
        if (method != "GET") request.Content = new StringContent(body, Encoding.UTF8, "application/json");
        return http.SendAsync(request);
    }
}
