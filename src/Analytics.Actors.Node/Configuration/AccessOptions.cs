using System.Net;
using System.Security.Cryptography;
using System.Text;
using Analytics.Actors.Core.Configuration;

namespace Analytics.Actors.Node.Configuration;

/// <summary>The access level of an API caller. Each level includes the lower ones.</summary>
internal enum Right
{
    Read = 1,
    Admin = 2,
    Deploy = 3,
}

/// <summary>An API bearer token from the configuration. Only the hash is stored, so the token can never be printed.</summary>
/// <param name="Name">The name under which the audit log records the caller's commands.</param>
/// <param name="Hash">The SHA-256 hash of the token's bytes.</param>
internal sealed record AccessToken(string Name, Right Right, ReadOnlyMemory<byte> Hash)
{
    public static AccessToken Of(string name, Right right, string token) => new(name, right, HashOf(token));

    public static byte[] HashOf(string token) => SHA256.HashData(Encoding.UTF8.GetBytes(token));
}

/// <summary>Wraps a secret string so that <c>ToString</c> never prints it.</summary>
internal sealed class SecretText(string text)
{
    public string Reveal() => text;

    public override string ToString() => Secrets.Masked;
}

/// <summary>The <c>http.tls</c> section: the PEM files that the node's listeners use for TLS.</summary>
/// <param name="Certificate">The node's certificate, followed by any intermediate certificates.</param>
/// <param name="ClientCa">The CA that issues trusted client certificates. If null, the node does not request a client certificate.</param>
/// <param name="Clients">Maps the common name of a client certificate to its access level.</param>
internal sealed record TlsOptions(string Certificate, string Key, string? ClientCa, IReadOnlyDictionary<string, Right> Clients);

/// <summary>
/// The authentication and authorization settings of a node. Without tokens or client certificates, the node listens on loopback only, and
/// accepts its own user and root.
/// </summary>
internal sealed record AccessOptions
{
    public static readonly AccessOptions None = new();

    public IReadOnlyList<AccessToken> Tokens { get; init; } = [];
    public TlsOptions? Tls { get; init; }

    /// <summary>The settings for tokens of an identity provider, or null if JWTs are not accepted.</summary>
    public JwtOptions? Jwt { get; init; }

    /// <summary>The web origins that may call the API, or null for none.</summary>
    public OriginOptions? Cors { get; init; }

    /// <summary>The request rate limit per caller, or null for no limit.</summary>
    public RateLimitOptions? RateLimit { get; init; }

    /// <summary>Whether /metrics requires no authentication, on any address.</summary>
    public bool IsMetricsOpen { get; init; }

    /// <summary>The token that authenticates requests between nodes, or null if they use none.</summary>
    public SecretText? ClusterToken { get; init; }

    /// <summary>The PEM file of the CA that issues the other nodes' certificates, or null to use the system's trusted CAs.</summary>
    public string? ClusterCa { get; init; }

    /// <summary>Whether no authentication is configured, so that all callers are anonymous.</summary>
    public bool IsOpen => Tokens.Count == 0 && Jwt is null && ClusterToken is null && Tls?.ClientCa is null;

    /// <summary>Returns the reason why a listener must not bind to the host, or null if it may.</summary>
    public string? CheckHost(string host, bool isOpenOnPurpose) =>
        !IsOpen || isOpenOnPurpose || IsLoopback(host)
            ? null
            : "a non-loopback address requires authentication. Use 127.0.0.1, or set \"http.tokens\" (for example [{\"name\": \"ops\", \"tokenFile\": "
                + "\"/etc/analytics/ops.token\", \"rights\": \"steer\"}]), \"http.jwt\", or \"http.tls\" with \"clientCa\" and \"clients\"";

    public static bool IsLoopback(string host) => host == "localhost" || (IPAddress.TryParse(host, out var address) && IPAddress.IsLoopback(address));

    internal static AccessOptions Read(ConfigurationObject http, ConfigurationObject metrics, ConfigurationObject cluster)
    {
        var options = new AccessOptions
        {
            Tokens = ReadTokens(http),
            Tls = TlsSection(http) is { } tls ? ReadTls(tls) : null,
            Jwt = JwtOptions.Read(http),
            RateLimit = RateLimitOptions.Read(http),
            IsMetricsOpen = metrics.Find("open")?.Flag() ?? false,
            ClusterToken = ReadToken(cluster) is { } token ? new SecretText(token) : null,
            ClusterCa = cluster.Find("ca")?.Text("the path of a PEM file", lengthMax: 4096),
        };
        cluster.Close();
        options = options with { Cors = OriginOptions.Read(http, options.IsOpen) };
        if (HostOf(http) is { } api && options.CheckHost(api.Display, false) is { } apiProblem) api.Reject(apiProblem);
        if (HostOf(metrics) is { } scraped && options.CheckHost(scraped.Display, options.IsMetricsOpen) is { } metricsProblem)
            scraped.Reject($"{metricsProblem}. To allow unauthenticated access to the metrics, set \"metrics.open\": true");
        return options;

        // A host that is not an IP address has already been rejected.
        static ConfigurationValue? HostOf(ConfigurationObject section) =>
            section.Find("host") is { } host && host.TryString(out var text) && IPAddress.TryParse(text, out _) ? host : null;
    }

    internal IEnumerable<(string Path, string Value)> Describe()
    {
        if (Tokens.Count > 0) yield return ("http.tokens", Secrets.Masked);
        if (Tls is not null)
        {
            yield return ("http.tls.certificate", Tls.Certificate);
            yield return ("http.tls.key", Tls.Key);
            if (Tls.ClientCa is not null) yield return ("http.tls.clientCa", Tls.ClientCa);
            foreach (var (name, right) in Tls.Clients) yield return ($"http.tls.clients.{name}", Name(right));
        }

        foreach (var line in (IEnumerable<(string, string)>)[.. Jwt?.Describe() ?? [], .. Cors?.Describe() ?? [], .. RateLimit?.Describe() ?? []])
            yield return line;
        yield return ("metrics.open", IsMetricsOpen ? "true" : "false");
        if (ClusterToken is not null) yield return ("cluster.token", Secrets.Masked);
        if (ClusterCa is not null) yield return ("cluster.ca", ClusterCa);
    }

    public static string Name(Right right) => right switch { Right.Deploy => "deploy", Right.Admin => "steer", _ => "read" };

    private static List<AccessToken> ReadTokens(ConfigurationObject http)
    {
        List<AccessToken> tokens = [];
        foreach (var entry in http.Find("tokens")?.List(
            "a list of tokens, [{\"name\": NAME, \"token\" or \"tokenFile\": TOKEN, \"rights\": \"read\", \"steer\" or \"deploy\"}]") ?? [])
        {
            if (entry.Section() is not { } section) continue;
            var name = section.Find("name");
            if (name is null) section.ReportMissing("name", "must be the name that identifies the token's user in the audit log");
            var rights = section.Find("rights");
            if (rights is null) section.ReportMissing("rights", "must be \"read\", \"steer\" or \"deploy\"");
            if (!section.Has("token") && !section.Has("tokenFile"))
                section.ReportMissing("token", $"must be {TokenForm}, or set \"tokenFile\" to a file that contains the token");
            var token = ReadToken(section);
            section.Close();
            if (name?.Text("a name", lengthMax: 100) is not { } tokenName || ReadRight(rights) is not { } right || token is null) continue;
            var accessToken = AccessToken.Of(tokenName, right, token);
            if (tokenName.Any(c => !char.IsAsciiLetterOrDigit(c) && c is not ('.' or '-' or '_')))
                name.Reject("must contain only letters, digits, dots, hyphens and underscores");
            else if (tokens.Any(other => other.Name == tokenName)) name.Reject("is used twice. Token names must be unique, because the audit log records them");
            else if (tokens.Any(other => other.Hash.Span.SequenceEqual(accessToken.Hash.Span)))
                entry.Reject("has the same token as another entry. Generate a separate token for each name");
            else tokens.Add(accessToken);
        }

        return tokens;
    }

    private static readonly string[] TlsKeys = ["certificate", "key", "clientCa"];

    internal const string TokenForm = "16 to 500 letters, digits or -._~+/= (generate a token with \"openssl rand -hex 32\")";

    private static string? ReadToken(ConfigurationObject section) => Secrets.Read(section, "token", TokenForm, text => IsToken(text) ? null : "");

    internal static bool IsToken(string text) => text.Length <= 500 && IsBearer(text);

    /// <summary>Returns whether the text is a valid bearer token. The length limit allows a JWT as long as a server accepts.</summary>
    internal static bool IsBearer(string text) =>
        text.Length is >= 16 and <= 16_384 && text.All(c => char.IsAsciiLetterOrDigit(c) || "-._~+/=".Contains(c, StringComparison.Ordinal));

    // Overrides can set the keys of this section even if the file does not contain the section.
    private static ConfigurationObject? TlsSection(ConfigurationObject http)
    {
        if (http.Find("tls") is { } given) return given.Section();
        var section = http.Section("tls");
        return TlsKeys.Any(section.Has) ? section : null;
    }

    private static TlsOptions? ReadTls(ConfigurationObject tls)
    {
        var certificate = Required("certificate", "the PEM file of the node's certificate");
        var key = Required("key", "the PEM file of the certificate's private key");
        var clientCa = tls.Find("clientCa")?.Text("the PEM file of the CA that issues client certificates", lengthMax: 4096);
        var clients = new OrderedDictionary<string, Right>(StringComparer.Ordinal);
        foreach (var (name, value) in tls.Section("clients").Entries())
        {
            if (ReadRight(value) is { } right) clients[name] = right;
        }

        tls.Forbid("clients", clientCa is null, "requires \"clientCa\"");
        if (clientCa is not null && !tls.Section("clients").Entries().Any())
            tls.ReportMissing("clients", "must map certificate common names to rights, such as {\"ops\": \"steer\"}");
        tls.Close();
        return certificate is null || key is null ? null : new TlsOptions(certificate, key, clientCa, clients);

        string? Required(string name, string what)
        {
            if (tls.Find(name) is { } value) return value.Text(what, lengthMax: 4096);
            tls.ReportMissing(name, $"must be {what}");
            return null;
        }
    }

    private static Right? ReadRight(ConfigurationValue? value) => value?.Choice(("read", Right.Read), ("steer", Right.Admin), ("deploy", Right.Deploy));
}
