using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Tests.Node.Configuration;

/// <summary>Tests the configuration of tokens, certificates and listen addresses, and that no output contains a token.</summary>
public class AccessConfigurationTests
{
    private const string Token = "hunter2-hunter2-hunter2";

    [Fact]
    public void Tokens_come_from_the_file_from_secret_files_and_from_the_environment()
    {
        using var folder = new ConfigurationFolder($$"""
            { {{ConfigurationFolder.Minimal}}, "http": { "host": "0.0.0.0", "tokens": [
                { "name": "ops", "token": "{{Token}}", "rights": "steer" },
                { "name": "grafana", "tokenFile": "FILE", "rights": "read" } ] },
              "metrics": { "host": "0.0.0.0" }, "cluster": { "token": "{{Token}}-nodes" } }
            """);
        var file = folder.In("grafana.token");
        File.WriteAllText(file, $"{Token}-file\n");
        File.WriteAllText(folder.Node, File.ReadAllText(folder.Node).Replace("FILE", file, StringComparison.Ordinal));
        var options = folder.Valid();
        options.Access.Tokens.Select(token => (token.Name, token.Rights)).ShouldBe([("ops", Right.Steer), ("grafana", Right.Read)]);
        options.Access.Tokens[1].Token.ToArray().ShouldBe(AccessToken.HashOf($"{Token}-file"));
        options.Access.ClusterToken!.Reveal().ShouldBe($"{Token}-nodes");
        options.Describe().ShouldContain("http.tokens: ***");
        options.Describe().ShouldNotContain("hunter2");
        options.ToString().ShouldNotContain("hunter2");

        var other = folder.Valid(
            [$$"""ANALYTICS__Http__Tokens=[{"name":"eva","token":"{{Token}}","rights":"read"}]"""],
            [$"cluster.token={Token}-other"]);
        other.Access.Tokens.ShouldHaveSingleItem().Name.ShouldBe("eva");
        other.Access.ClusterToken!.Reveal().ShouldBe($"{Token}-other");
    }

    [Fact]
    public void The_cluster_token_is_configured_in_the_same_section_as_the_cluster_address()
    {
        using var folder = new ConfigurationFolder(
            $$"""{ {{ConfigurationFolder.Minimal}}, "cluster": { "token": "{{Token}}", "port": 8012, "host": "10.0.0.1", "seeds": ["10.0.0.2:8012"] } }""");
        var options = folder.Valid();
        (options.Cluster.Port, options.Cluster.Host, options.Cluster.Seeds.Count, options.Access.ClusterToken!.Reveal()).ShouldBe((8012, "10.0.0.1", 1, Token));
    }

    [Fact]
    public void Client_certificates_grant_rights_by_name()
    {
        using var folder = new ConfigurationFolder($$"""
            { {{ConfigurationFolder.Minimal}}, "http": { "host": "::", "tls": { "certificate": "/c.pem", "key": "/k.pem", "clientCa": "/ca.pem", "clients": { "ops": "steer" } } },
              "metrics": { "host": "0.0.0.0", "open": true } }
            """);
        var access = folder.Valid(["ANALYTICS__Http__Tls__Clients__grafana=read"]).Access;
        access.Tls!.Clients.ShouldBe(new Dictionary<string, Right> { ["ops"] = Right.Steer, ["grafana"] = Right.Read }, ignoreOrder: true);
        access.IsOpen.ShouldBeFalse();
        access.IsMetricsOpen.ShouldBeTrue();
    }

    [Theory]
    [InlineData("\"http\": { \"host\": \"0.0.0.0\" }", "http.host", "0.0.0.0", "set \"http.tokens\"")]
    [InlineData("\"http\": { \"host\": \"10.0.0.1\", \"tls\": { \"certificate\": \"c\", \"key\": \"k\" } }", "http.host", "10.0.0.1", "\"clientCa\"")]
    [InlineData("\"metrics\": { \"host\": \"::\" }", "metrics.host", "::", "\"metrics.open\": true")]
    [InlineData("\"http\": { \"tokens\": [{ \"name\": \"ops\", \"token\": \"hunter2\", \"rights\": \"read\" }] }", "http.tokens[0].token", "***", "16 to 500")]
    [InlineData("\"http\": { \"tokens\": [{ \"name\": \"ops\", \"token\": \"hunter2 hunter2 hunter2\", \"rights\": \"read\" }] }", "http.tokens[0].token",
        "***", "16 to 500")]
    [InlineData("\"http\": { \"tokens\": [{ \"name\": \"ops\", \"token\": \"hunter2-hunter2-hunter2\", \"rights\": \"all\" }] }", "http.tokens[0].rights",
        "***", "\"read\", \"steer\" or \"deploy\"")]
    [InlineData("\"http\": { \"tokens\": [{ \"name\": \"ops\", \"rights\": \"read\" }] }", "http.tokens[0].token", "", "\"tokenFile\"")]
    [InlineData("\"http\": { \"tokens\": [{ \"name\": \"ops\", \"tokenFile\": \"/no/such/file\", \"rights\": \"read\" }] }", "http.tokens[0].tokenFile", "***",
        "cannot read the file /no/such/file")]
    [InlineData("\"http\": { \"tokens\": \"hunter2-hunter2-hunter2\" }", "http.tokens", "***", "must be a list of tokens")]
    [InlineData("\"http\": { \"tls\": { \"certificate\": \"c\" } }", "http.tls.key", "", "the certificate's private key")]
    [InlineData("\"http\": { \"tls\": { \"certificate\": \"c\", \"key\": \"k\", \"clientCa\": \"a\" } }", "http.tls.clients", "", "common names")]
    [InlineData("\"cluster\": { \"token\": \"hunter2\" }", "cluster.token", "***", "16 to 500")]
    [InlineData("\"cluster\": { \"tokken\": \"hunter2\" }", "cluster.tokken", "***", "unknown key")]
    public void An_invalid_option_is_reported_without_revealing_the_token(string option, string path, string value, string rule)
    {
        using var folder = new ConfigurationFolder($$"""{ {{ConfigurationFolder.Minimal}}, {{option}} }""");
        var (exitCode, error) = folder.Check();
        exitCode.ShouldBe(2);
        error.ShouldStartWith($"{folder.Node}: {path}: value \"{value}\": ");
        error.ShouldContain(rule);
        error.ShouldNotContain("hunter2");
        error.Split(Environment.NewLine, StringSplitOptions.RemoveEmptyEntries).Length.ShouldBe(1);
    }

    [Fact]
    public void An_issuer_with_its_key_is_enough_to_listen_beyond_loopback()
    {
        using var folder = new ConfigurationFolder($$"""
            { {{ConfigurationFolder.Minimal}}, "http": { "host": "0.0.0.0", "jwt": { "issuer": "https://login", "audience": "analytics", "key": "{{Token}}-{{Token}}" },
              "cors": { "origins": ["https://console.example.org", "http://localhost:5173"], "credentials": true }, "rateLimit": { "requestsPerSecond": 2.5 } } }
            """);
        var options = folder.Valid();
        var jwt = options.Access.Jwt.ShouldNotBeNull();
        (jwt.Issuer, jwt.Audience, jwt.Key!.Reveal(), string.Join(' ', jwt.Claims), jwt.Read, jwt.Steer)
            .ShouldBe(("https://login", "analytics", $"{Token}-{Token}", "scope scp roles", "analytics:read", "analytics:steer"));
        options.Access.IsOpen.ShouldBeFalse();
        options.Access.Cors!.Origins.Count.ShouldBe(2);
        options.Access.RateLimit.ShouldBe(new RateLimitOptions { RequestsPerSecond = 2.5, Burst = 5 });
        foreach (var line in (string[])["http.jwt.issuer: https://login", "http.jwt.key: ***", "http.cors.credentials: true", "http.rateLimit.burst: 5"])
            options.Describe().ShouldContain(line);
        foreach (var printed in (string[])[options.Describe(), options.ToString()]) printed.ShouldNotContain("hunter2");

        // All options can come from the environment. The key can be a file or a single line.
        using var rsa = System.Security.Cryptography.RSA.Create(2048);
        var pem = rsa.ExportSubjectPublicKeyInfoPem();
        File.WriteAllText(folder.In("key.pem"), pem);
        using var bare = new ConfigurationFolder();
        foreach (var key in (string[])[$"KeyFile={folder.In("key.pem")}", $"Key={pem.Replace("\n", "\\n", StringComparison.Ordinal)}",
            $"Key={Convert.ToBase64String(rsa.ExportSubjectPublicKeyInfo())}"])
        {
            var secret = bare.Valid(
                ["ANALYTICS__Http__Jwt__Issuer=i", "ANALYTICS__Http__Jwt__Audience=a", "ANALYTICS__Http__Jwt__Claim=groups",
                    $"ANALYTICS__Http__Jwt__{key}"]).Access.Jwt!.Key!;
            JwtKey.Read(secret.Reveal(), out _)
                .ShouldBeOfType<Microsoft.IdentityModel.Tokens.RsaSecurityKey>("a public key must never be a secret to sign with");
        }
    }

    [Theory]
    [InlineData("\"jwt\": { \"audience\": \"a\", \"jwks\": \"https://i/k\" }", "http.jwt.issuer", "", "the issuer of the tokens")]
    [InlineData("\"jwt\": { \"issuer\": \"i\", \"jwks\": \"https://i/k\" }", "http.jwt.audience", "", "the audience of the tokens")]
    [InlineData("\"jwt\": { \"issuer\": \"i\", \"audience\": \"a\" }", "http.jwt.jwks", "", "\"keyFile\"")]
    [InlineData("\"jwt\": { \"issuer\": \"i\", \"audience\": \"a\", \"jwks\": \"http://i/k\" }", "http.jwt.jwks", "http://i/k", "https")]
    [InlineData("\"jwt\": { \"issuer\": \"i\", \"audience\": \"a\", \"jwks\": \"/no/such/file\" }", "http.jwt.jwks", "/no/such/file", "cannot read the file")]
    [InlineData("\"jwt\": { \"issuer\": \"i\", \"audience\": \"a\", \"key\": \"hunter2\" }", "http.jwt.key", "***", "at least 32 bytes")]
    [InlineData("\"jwt\": { \"issuer\": \"i\", \"audience\": \"a\", \"key\": \"-----BEGIN PRIVATE KEY-----hunter2\" }", "http.jwt.key", "***",
        "only the issuer may have")]
    [InlineData("\"jwt\": { \"issuer\": \"i\", \"audience\": \"a\", \"key\": \"-----BEGIN PUBLIC KEY-----hunter2\" }", "http.jwt.key", "***",
        "the PEM data is invalid")]
    [InlineData("\"jwt\": { \"issuer\": \"i\", \"audience\": \"a\", \"keyFile\": \"/no/such/file\" }", "http.jwt.keyFile", "***",
        "cannot read the file /no/such/file")]
    [InlineData("\"jwt\": { \"issuer\": \"i\", \"audience\": \"a\", \"kee\": \"hunter2\", \"jwks\": \"https://i/k\" }", "http.jwt.kee", "***", "unknown key")]
    [InlineData("\"jwt\": { \"issuer\": \"i\", \"audience\": \"a\", \"jwks\": \"https://i/k\", \"steer\": \"analytics:read\" }", "http.jwt.steer",
        "analytics:read", "must differ")]
    [InlineData("\"jwt\": { \"issuer\": \"i\", \"audience\": \"a\", \"jwks\": \"https://i/k\", \"read\": \"a b\" }", "http.jwt.read", "a b",
        "without whitespace")]
    [InlineData("\"cors\": { }", "http.cors.origins", "", "a list of origins")]
    [InlineData("\"cors\": { \"origins\": [\"https://a.example.org/\"] }", "http.cors.origins[0]", "https://a.example.org/", "scheme://host")]
    [InlineData("\"cors\": { \"origins\": [\"*\"] }", "http.cors.origins", "[...]", "when authentication is disabled")]
    [InlineData("\"tokens\": [{ \"name\": \"ops\", \"token\": \"hunter2-hunter2-hunter2\", \"rights\": \"read\" }], \"cors\": { \"origins\": [\"*\"], "
        + "\"credentials\": true }", "http.cors.credentials", "true", "List the origins")]
    [InlineData("\"rateLimit\": { \"burst\": 3 }", "http.rateLimit.requestsPerSecond", "", "the number of requests per second")]
    [InlineData("\"rateLimit\": { \"requestsPerSecond\": 0 }", "http.rateLimit.requestsPerSecond", "0", "from 0.01")]
    [InlineData("\"rateLimit\": { \"requestsPerSecond\": 10, \"burst\": 3 }", "http.rateLimit.burst", "3", "at least \"requestsPerSecond\"")]
    public void JWT_CORS_and_rate_limit_options_are_validated_at_startup(string option, string path, string value, string rule) =>
        An_invalid_option_is_reported_without_revealing_the_token($"\"http\": {{ {option} }}", path, value, rule);

    [Theory]
    [InlineData("""[{"name":"a","token":"hunter2-hunter2-hunter2","rights":"read"},{"name":"a","token":"hunter2-hunter2-hunter3","rights":"read"}]""",
        "is used twice")]
    [InlineData("""[{"name":"a","token":"hunter2-hunter2-hunter2","rights":"read"},{"name":"b","token":"hunter2-hunter2-hunter2","rights":"steer"}]""",
        "same token as another entry")]
    [InlineData("""[{"name":"a b","token":"hunter2-hunter2-hunter2","rights":"read"}]""", "letters, digits")]
    [InlineData("""[{"name":"hunter2" """, "must be a list of tokens")]
    [InlineData("hunter2", "must be a list of tokens")]
    public void A_token_list_from_the_environment_is_validated_as_strictly_as_one_from_the_file(string tokens, string rule)
    {
        using var folder = new ConfigurationFolder();
        var (exitCode, error) = folder.Check($"ANALYTICS__Http__Tokens={tokens}");
        exitCode.ShouldBe(2);
        error.ShouldContain("http.tokens");
        error.ShouldContain(rule);
        error.ShouldNotContain("hunter2");
    }
}
