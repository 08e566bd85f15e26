using System.Net;
using System.Net.Http.Headers;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Http.Access;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Tool.Cli.Administration;
using Microsoft.Extensions.Primitives;

namespace Analytics.Actors.Tests.Node.Http.Access;

/// <summary>Tests callers with tokens from an identity provider: the rights that a token grants, and the tokens that are rejected.</summary>
[Trait("Tier", "Component")]
public sealed class JwtTests : IDisposable
{
    private const string OpsToken = "steer-0123456789abcdef";

    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("jwt-");
    private readonly TestIssuer issuer;

    public JwtTests() => issuer = new TestIssuer(folder.FullName);

    public void Dispose()
    {
        issuer.Dispose();
        folder.Delete(recursive: true);
    }

    [Fact]
    public async Task A_token_grants_the_rights_in_its_claims_and_commands_are_recorded_under_its_subject()
    {
        await using var node = await StartAsync(new AccessOptions { Jwt = issuer.Options, Tokens = [AccessToken.Of("ops", Right.Steer, OpsToken)] });
        (HttpStatusCode Read, HttpStatusCode Admin) none = (HttpStatusCode.Forbidden, HttpStatusCode.Forbidden), read =
            (HttpStatusCode.OK, HttpStatusCode.Forbidden), admin = (HttpStatusCode.OK, HttpStatusCode.BadRequest);
        (string Token, (HttpStatusCode, HttpStatusCode) Expected)[] callers =
        [
            (issuer.Token("eva", "openid analytics:read"), read),
            (issuer.Token("eva", "openid analytics:steer email"), admin),
            (issuer.Token("eva", "openid"), none),
            (issuer.Token("eva", "analytics:steering"), none),
            (issuer.Token("eva", "", ("scope", null), ("scp", "analytics:read")), read),
            (issuer.Token("eva", "", ("roles", new JsonArray("analytics:read", "analytics:steer"))), admin),
            (issuer.Token("eva", "analytics:read", ("aud", new JsonArray("other", TestIssuer.Audience))), read),
            (OpsToken, admin),
        ];
        foreach (var (token, expected) in callers)
        {
            using var queried = await SendAsync(node, "GET", "/api/v1", token);
            using var posted = await SendAsync(node, "POST", "/api/v1/positions", token);
            (queried.StatusCode, posted.StatusCode).ShouldBe(expected);
        }

        node.Log.Of("Steered").ShouldContain(line => line.StartsWith("Steered: eva requested the administrative command POST /api/v1/positions", StringComparison.Ordinal));
        using var nobody = await SendAsync(node, "GET", "/api/v1", null);
        (nobody.StatusCode, nobody.Headers.WwwAuthenticate.ToString()).ShouldBe((HttpStatusCode.Unauthorized, "Bearer"));
        node.Log.All.ShouldAllBe(line => callers.All(caller => !line.Contains(caller.Token, StringComparison.Ordinal)));
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task Roles_are_read_from_the_configured_claim()
    {
        using var nested = new Authorizer(new AccessOptions { Jwt = issuer.Options with { Claim = "realm_access.roles", Steer = "operator" } },
            new LogLines(), TimeProvider.System);
        async Task<int> StatusAsync(JsonNode access) => (await DecideAsync(nested, issuer.Token("eva", "operator", ("realm_access", access)))).Status;
        (await StatusAsync(new JsonObject { ["roles"] = new JsonArray("viewer", "operator") })).ShouldBe(200);
        (await StatusAsync(new JsonObject { ["roles"] = "operator" })).ShouldBe(200);
        (await StatusAsync(new JsonObject { ["roles"] = new JsonArray("viewer", 1) })).ShouldBe(403);
        (await StatusAsync(new JsonObject { ["groups"] = new JsonArray("operator") })).ShouldBe(403);
        (await StatusAsync("operator")).ShouldBe(403);
    }

    [Fact]
    public async Task Every_kind_of_invalid_token_is_rejected()
    {
        var now = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
        using var stranger = new TestIssuer(folder.FullName);
        var good = issuer.Token("eva", "analytics:steer");
        var parts = good.Split('.');
        (string Name, string Token, string Message)[] wrong =
        [
            ("expired", issuer.Token("eva", "analytics:steer", ("exp", now - 301)), "The token expired at"),
            ("not valid yet", issuer.Token("eva", "analytics:steer", ("nbf", now + 3_600)), "The token is not valid before"),
            ("for ever", issuer.Token("eva", "analytics:steer", ("exp", null)), "The token has no expiration"),
            ("of another issuer", issuer.Token("eva", "analytics:steer", ("iss", "https://other.example.org/")),
                "The issuer 'https://other.example.org/' is invalid"),
            ("with an issuer that is no header", issuer.Token("eva", "analytics:steer", ("iss", "a\r\nSet-Cookie: \"b\" \u00fc")),
                "The issuer 'a??Set-Cookie: ?b? ?' is invalid"),
            ("for another audience", issuer.Token("eva", "analytics:steer", ("aud", "billing")), "The audience"),
            ("for nobody", issuer.Token("eva", "analytics:steer", ("aud", null)), "The audience"),
            ("signed with another key", stranger.Token("eva", "analytics:steer"), "The signature"),
            ("with other claims", $"{parts[0]}.{issuer.Token("eve", "analytics:steer").Split('.')[1]}.{parts[2]}", "The signature"),
            ("without a signature", $"{parts[0]}.{parts[1]}.", "invalid_token"),
            ("that asks for none", issuer.Forged("none", _ => []), "invalid_token"),
            ("that asks for None, and is signed", issuer.Forged("None", _ => [1, 2, 3]), "invalid_token"),
            ("signed with the public key's text as a secret",
                issuer.Forged("HS256", text => HMACSHA256.HashData(Encoding.UTF8.GetBytes(issuer.PublicPem), text)), "invalid_token"),
            ("signed with the public key's bytes as a secret", issuer.Forged("HS256", text => HMACSHA256.HashData(issuer.PublicBytes, text)), "invalid_token"),
            ("of nobody", issuer.Token("", "analytics:steer"), "invalid_token"),
            ("of somebody with two lines", issuer.Token("eva\nops", "analytics:steer"), "invalid_token"),
            ("that is none", "a.b.c", "invalid_token"),
        ];
        foreach (var options in (JwtOptions[])[issuer.Options, issuer.WithFile()])
        {
            await using var node = await StartAsync(new AccessOptions { Jwt = options });
            using (var response = await SendAsync(node, "GET", "/api/v1", good)) response.StatusCode.ShouldBe(HttpStatusCode.OK);
            foreach (var (name, token, message) in wrong)
            {
                using var response = await SendAsync(node, "GET", "/api/v1", token);
                response.StatusCode.ShouldBe(HttpStatusCode.Unauthorized, name);
                var challenge = response.Headers.WwwAuthenticate.ShouldHaveSingleItem();
                challenge.Scheme.ShouldBe("Bearer");
                challenge.Parameter!.ShouldStartWith("error=\"invalid_token\"", customMessage: name);
                challenge.Parameter!.ShouldContain(message, customMessage: name);
                (await response.Content.ReadAsStringAsync()).ShouldBe(
                """{"error":"Authentication is required. Send the header \"Authorization: Bearer TOKEN\" or a client certificate."}""");
            }

            node.Log.Of("AccessRefused").Count.ShouldBeInRange(1, 5, "nobody may fill the log");
        }
    }

    [Fact]
    public async Task A_shared_secret_validates_only_tokens_that_are_signed_with_it()
    {
        var secret = "0123456789abcdef0123456789abcdef";
        using var authorizer =
            new Authorizer(new AccessOptions { Jwt = issuer.Options with { Key = new SecretText(secret) } }, new LogLines(), TimeProvider.System);
        (await DecideAsync(authorizer, issuer.Forged("HS256", text => HMACSHA256.HashData(Encoding.UTF8.GetBytes(secret), text)))).Caller!.Name.ShouldBe("eva");
        (await DecideAsync(authorizer, issuer.Forged("HS256", text => HMACSHA256.HashData(Encoding.UTF8.GetBytes(secret[1..]), text)))).Status.ShouldBe(401);
        (await DecideAsync(authorizer, issuer.Token("eva", "analytics:steer"))).Status.ShouldBe(401);
    }

    [Fact]
    public async Task Tokens_get_503_instead_of_401_while_the_issuer_keys_are_unavailable()
    {
        string? published = null;
        var (server, address) = await TestIssuer.PublishAsync(() => published);
        await using var _ = server;
        await using var node = await StartAsync(
            new AccessOptions { Jwt = issuer.Options with { Key = null, Jwks = address }, Tokens = [AccessToken.Of("ops", Right.Steer, OpsToken)] });
        (await StatusAsync(node)).ShouldBe(HttpStatusCode.ServiceUnavailable);
        (await StatusAsync(node)).ShouldBe(HttpStatusCode.ServiceUnavailable);
        using (var other = await SendAsync(node, "GET", "/api/v1", OpsToken)) other.StatusCode.ShouldBe(HttpStatusCode.OK);
        node.Log.Of("JwtKeysUnavailable").ShouldHaveSingleItem().ShouldContain(address);
        published = issuer.Jwks;
        await node.WaitUntilAsync("keys are read", async () => await StatusAsync(node) == HttpStatusCode.OK);
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task A_rotated_issuer_key_is_loaded()
    {
        var published = issuer.Jwks;
        var (server, address) = await TestIssuer.PublishAsync(() => published);
        await using var _ = server;
        await using var node = await StartAsync(new AccessOptions { Jwt = issuer.Options with { Key = null, Jwks = address } });
        (await StatusAsync(node)).ShouldBe(HttpStatusCode.OK);
        issuer.RotateKey();
        published = issuer.Jwks;
        await node.WaitUntilAsync("the new key is read", async () => await StatusAsync(node) == HttpStatusCode.OK);
    }

    [Fact]
    public async Task Commands_send_long_tokens_and_report_why_a_token_is_rejected()
    {
        await using var node = await StartAsync(new AccessOptions { Jwt = issuer.Options });
        async Task<(bool HasResponse, string Error)> RunCommandAsync(string token)
        {
            using var error = new StringWriter();
            using var http = NodeClient.Connect(node.Address, token, null, null, null, Waiting.Timeout);
            return (await new NodeClient(http, error).GetAsync(ApiRoutes.Discovery.Contents, default) is not null, error.ToString());
        }

        var groups = new JsonArray([.. Enumerable.Range(0, 100).Select(number => (JsonNode)$"a group with a long name, number {number}")]);
        var long_ = issuer.Token("eva", "analytics:read", ("groups", groups));
        long_.Length.ShouldBeGreaterThan(4_000);
        (await RunCommandAsync($"{long_}\n")).ShouldBe((true, ""));
        var (hasResponse, message) = await RunCommandAsync(issuer.Token("eva", "analytics:read", ("exp", 1)));
        hasResponse.ShouldBeFalse();
        message.ShouldContain("rejected the token (--token or ANALYTICS_TOKEN): error=\"invalid_token\", error_description=\"The token expired at");
    }

    [Theory]
    [InlineData("", "analytics:steer", "steer")]
    [InlineData("", "analytics:deploy", "deploy")]
    [InlineData(""", "deploy": "releaser" """, "releaser", "deploy")]
    [InlineData(""", "steer": "analytics:deploy" """, "analytics:deploy", "steer")]
    public async Task Only_its_own_claim_value_grants_the_right_to_deploy(string keys, string scope, string right)
    {
        var file = Path.Combine(folder.FullName, "node.json");
        await File.WriteAllTextAsync(file, $$"""
            { "kafka": { "bootstrapServers": "127.0.0.1:9" }, "store": { "path": "unused.db" },
              "http": { "jwt": { "issuer": "i", "audience": "a", "key": "{{new string('k', 40)}}"{{keys}} } } }
            """);
        var read = NodeConfiguration.Read(file, new Dictionary<string, string>(), []).Require().Access.Jwt!;
        var options = issuer.Options with { Steer = read.Steer, Deploy = read.Deploy };
        using var authorizer = new Authorizer(new AccessOptions { Jwt = options }, new LogLines(), TimeProvider.System);
        AccessOptions.Name((await DecideAsync(authorizer, issuer.Token("eva", scope))).Caller!.Right!.Value).ShouldBe(right);
    }

    private static async Task<AccessDecision> DecideAsync(Authorizer authorizer, string token) =>
        await authorizer.DecideAsync(new Credentials(new StringValues($"Bearer {token}"), null, IPAddress.Loopback), Right.Steer, true, CancellationToken.None);

    private async Task<HttpStatusCode> StatusAsync(LiveNode node)
    {
        using var response = await SendAsync(node, "GET", "/api/v1", issuer.Token("eva", "analytics:read"));
        return response.StatusCode;
    }

    private Task<LiveNode> StartAsync(AccessOptions access) => LiveNode.ListeningAsync(folder.FullName, access);

    private static async Task<HttpResponseMessage> SendAsync(LiveNode node, string method, string path, string? token)
    {
        using var request = new HttpRequestMessage(new HttpMethod(method), new Uri(node.Server.Address!, path));
        if (token is not null) request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", token);
        if (method != "GET") request.Content = new StringContent("{}", Encoding.UTF8, "application/json");
        return await node.Http.SendAsync(request);
    }
}
