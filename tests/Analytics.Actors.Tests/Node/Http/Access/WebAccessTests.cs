using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Text;
using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Tests.Node.Http.Access;

/// <summary>Tests what the API guarantees to web pages and busy back ends: allowed origins, rate limits and size limits.</summary>
[Trait("Tier", "Component")]
public sealed class WebAccessTests : IDisposable
{
    private const string Console = "https://console.example.org";
    private const string Stranger = "https://stranger.example.org";
    private const string OpsToken = "ops-0123456789abcdef";
    private const string EvaToken = "eva-0123456789abcdef";
    private const string ClusterToken = "cluster-0123456789abcdef";

    private static readonly AccessOptions Known = new()
    {
        Tokens = [AccessToken.Of("ops", Right.Steer, OpsToken), AccessToken.Of("eva", Right.Read, EvaToken)],
        ClusterToken = new SecretText(ClusterToken),
    };

    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("web-");

    public void Dispose() => folder.Delete(recursive: true);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Only_the_configured_origins_may_read_and_run_commands(bool credentials)
    {
        await using var node = await StartAsync(Known with { Cors = new OriginOptions { Origins = [Console], Credentials = credentials } });
        // The browser first sends a preflight request without a token.
        using (var preflight = await SendAsync(node, "OPTIONS", "/api/v1/positions", null, Console, ("Access-Control-Request-Method", "POST"),
            ("Access-Control-Request-Headers", "authorization,content-type")))
        {
            preflight.StatusCode.ShouldBe(HttpStatusCode.NoContent);
            Header(preflight, "Access-Control-Allow-Origin").ShouldBe(Console);
            Header(preflight, "Access-Control-Allow-Methods").ShouldContain("POST");
            Header(preflight, "Access-Control-Allow-Headers").ShouldBe("authorization,content-type");
            Header(preflight, "Access-Control-Allow-Credentials").ShouldBe(credentials ? "true" : "");
        }

        using (var refused = await SendAsync(node, "OPTIONS", "/api/v1/positions", null, Stranger, ("Access-Control-Request-Method", "POST")))
            Header(refused, "Access-Control-Allow-Origin").ShouldBe("");

        foreach (var (origin, expected) in new[] { (Console, HttpStatusCode.BadRequest), (Stranger, HttpStatusCode.Forbidden),
            ("null", HttpStatusCode.Forbidden), ($"{Console}.evil.example", HttpStatusCode.Forbidden) })
        {
            var allowed = origin == Console ? Console : "";
            using var read = await SendAsync(node, "GET", "/api/v1", OpsToken, origin);
            (read.StatusCode, Header(read, "Access-Control-Allow-Origin")).ShouldBe((HttpStatusCode.OK, allowed), origin);
            using var posted = await SendAsync(node, "POST", "/api/v1/positions", OpsToken, origin);
            (posted.StatusCode, Header(posted, "Access-Control-Allow-Origin")).ShouldBe((expected, allowed), origin);
            // The header lets a page detect that it needs a token.
            using var unknown = await SendAsync(node, "GET", "/api/v1", null, origin);
            (unknown.StatusCode, Header(unknown, "Access-Control-Allow-Origin")).ShouldBe((HttpStatusCode.Unauthorized, allowed), origin);
        }
    }

    [Fact]
    public async Task Without_configured_origins_no_CORS_headers_are_sent()
    {
        await using var node = await StartAsync(Known);
        using var read = await SendAsync(node, "GET", "/api/v1", OpsToken, Console);
        (read.StatusCode, Header(read, "Access-Control-Allow-Origin")).ShouldBe((HttpStatusCode.OK, ""));
        using var preflight = await SendAsync(node, "OPTIONS", "/api/v1/positions", null, Console, ("Access-Control-Request-Method", "POST"));
        (preflight.StatusCode, Header(preflight, "Access-Control-Allow-Origin")).ShouldBe((HttpStatusCode.Unauthorized, ""));
    }

    [Fact]
    public async Task The_rate_limit_of_one_caller_does_not_affect_other_callers()
    {
        // The bucket gains one token in 1,000 seconds, so it does not refill during the test.
        await using var node = await StartAsync(Known with { RateLimit = new RateLimitOptions { RequestsPerSecond = 0.001, Burst = 3 } });
        async Task<IReadOnlyList<int>> AskAsync(string? token, int times, string path = "/api/v1")
        {
            List<int> statuses = [];
            for (var time = 0; time < times; time++)
            {
                using var response = await SendAsync(node, "GET", path, token);
                statuses.Add((int)response.StatusCode);
                if (response.StatusCode != HttpStatusCode.TooManyRequests) continue;
                response.Headers.RetryAfter!.Delta!.Value.TotalSeconds.ShouldBeInRange(1, 1_000);
                (await response.Content.ReadAsStringAsync()).ShouldBe("""{"error":"Too many requests. The limit is 0.001 per second."}""");
            }

            return statuses;
        }

        (await AskAsync(OpsToken, 5)).ShouldBe([200, 200, 200, 429, 429]);
        (await AskAsync(EvaToken, 4)).ShouldBe([200, 200, 200, 429]);
        (await AskAsync(null, 2)).ShouldBe([401, 401]);
        (await AskAsync("wrong-0123456789abcdef", 2)).ShouldBe([401, 429], "nobody knows them: they are one address");
        (await AskAsync(ClusterToken, 10)).ShouldAllBe(status => status == 200);
        (await AskAsync(OpsToken, 10, "/health")).ShouldAllBe(status => status == 200);
        (await AskAsync(null, 10, "/health/live")).ShouldAllBe(status => status == 200);
        for (var time = 0; time < 10; time++)
        {
            using var request = new HttpRequestMessage(HttpMethod.Get,
                new Uri(node.Server.MetricsAddress!, "/metrics")) { Headers = { Authorization = new AuthenticationHeaderValue("Bearer", OpsToken) } };
            using var scraped = await node.Http.SendAsync(request);
            scraped.StatusCode.ShouldBe(HttpStatusCode.OK);
        }
    }

    [Fact]
    public async Task A_limited_caller_may_retry_later_and_nodes_without_a_token_are_never_limited()
    {
        await using var node = await StartAsync(new AccessOptions { RateLimit = new RateLimitOptions { RequestsPerSecond = 1, Burst = 1 } });
        async Task<HttpStatusCode> AskAsync(string path)
        {
            using var response = await SendAsync(node, "GET", path, null);
            return response.StatusCode;
        }

        await node.WaitUntilAsync("too many requests", async () => await AskAsync("/api/v1") == HttpStatusCode.TooManyRequests);
        (await AskAsync("/api/v1?scope=node")).ShouldBe(HttpStatusCode.OK);
        await node.WaitUntilAsync("one more is allowed", async () => await AskAsync("/api/v1") == HttpStatusCode.OK);
    }

    [Theory]
    [InlineData("/api/v1/positions", true)]
    [InlineData("/api/v1/positions", false)]
    [InlineData("/api/v1/config/plan", true)]
    [InlineData("/api/v1/config/plan", false)]
    public async Task An_oversized_body_is_rejected_before_it_is_fully_received(string path, bool hasContentLength)
    {
        const int Most = 4 * 1024 * 1024;
        await using var node = await StartAsync(Known);
        using var connection = new TcpClient();
        await connection.ConnectAsync(IPAddress.Loopback, node.Server.Address!.Port);
        await using var stream = connection.GetStream();
        var length = hasContentLength ? $"Content-Length: {Most + 1}" : "Transfer-Encoding: chunked";
        await stream.WriteAsync(
            Encoding.ASCII.GetBytes(
                $"POST {path} HTTP/1.1\r\nHost: {node.Address}\r\nAuthorization: Bearer {OpsToken}\r\nContent-Type: application/json\r\n{length}\r\n\r\n"));
        // The client stops after the first byte above the limit and never sends the rest of the body.
        if (!hasContentLength) await stream.WriteAsync(Encoding.ASCII.GetBytes($"{Most + 100:x}\r\n{new string(' ', Most + 1)}"));
        using var reader = new StreamReader(stream, Encoding.ASCII);
        (await reader.ReadLineAsync().EventuallyAsync()).ShouldBe("HTTP/1.1 413 Payload Too Large");
        (await reader.ReadToEndAsync().EventuallyAsync()).ShouldContain("{\"error\":\"The request is too large. The limit is 4 MB");
    }

    private Task<LiveNode> StartAsync(AccessOptions access) => LiveNode.ListeningAsync(folder.FullName, access);

    private static string Header(HttpResponseMessage response, string name) =>
        response.Headers.TryGetValues(name, out var values) ? string.Join(',', values) : "";

    private static async Task<HttpResponseMessage> SendAsync(
        LiveNode node, string method, string path, string? token, string? origin = null, params (string Name, string Value)[] headers)
    {
        using var request = new HttpRequestMessage(new HttpMethod(method), new Uri(node.Server.Address!, path));
        if (token is not null) request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", token);
        if (origin is not null) request.Headers.Add("Origin", origin);
        foreach (var (name, value) in headers) request.Headers.Add(name, value);
        if (method == "POST") request.Content = new StringContent("{}", Encoding.UTF8, "application/json");
        return await node.Http.SendAsync(request);
    }
}
