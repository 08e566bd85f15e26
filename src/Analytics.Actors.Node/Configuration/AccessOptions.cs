using System.Net;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Node.Configuration.Declarations;

namespace Analytics.Actors.Node.Configuration;

/// <summary>Wraps a secret string so that <c>ToString</c> never prints it.</summary>
internal sealed class SecretText(string text)
{
    public string Reveal() => text;

    public override string ToString() => Secrets.Masked;
}

/// <summary>
/// The settings of three sections that decide who may call a node. Without tokens or client certificates, the node listens on loopback only, and
/// accepts its own user and root.
/// </summary>
internal sealed record AccessOptions
{
    public static readonly AccessOptions None = new();

    public IReadOnlyList<AccessToken> Tokens { get; init; } = [];

    public TlsOptions? Tls { get; init; }

    public JwtOptions? Jwt { get; init; }

    public OriginOptions? Cors { get; init; }

    public RateLimitOptions? RateLimit { get; init; }

    public bool IsMetricsOpen { get; init; }

    public SecretText? ClusterToken { get; init; }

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

    public static string Name(Right right) => Settings.KeyOf($"{right}");

    internal static AccessOptions Of(HttpOptions http, MetricsOptions metrics, ClusterOptions cluster) => new()
    {
        Tokens = http.Tokens, Tls = http.Tls, Jwt = http.Jwt, Cors = http.Cors, RateLimit = http.RateLimit,
        IsMetricsOpen = metrics.Open, ClusterToken = cluster.Token, ClusterCa = cluster.Ca,
    };

    /// <summary>Rejects the settings that would expose a node without authentication.</summary>
    internal void CheckExposure(ConfigurationObject http, ConfigurationObject metrics)
    {
        if (HostOf(http) is { } api && CheckHost(api.Display, false) is { } apiProblem) api.Reject(apiProblem);
        if (HostOf(metrics) is { } scraped && CheckHost(scraped.Display, IsMetricsOpen) is { } metricsProblem)
            scraped.Reject($"{metricsProblem}. To allow unauthenticated access to the metrics, set \"metrics.open\": true");

        // Any website in a browser on this machine could administer the node.
        if (IsOpen && Cors?.Origins.Contains(OriginOptions.Any) == true)
        {
            http.SectionOf(nameof(Cors)).ValueOf(nameof(Cors.Origins))!.Reject(
                "must not be \"*\" when authentication is disabled. List the origins, or set \"http.tokens\" or \"http.jwt\"");
        }

        // A host that is not an IP address has already been rejected.
        static ConfigurationValue? HostOf(ConfigurationObject section) =>
            section.ValueOf(nameof(HttpOptions.Host)) is { } host && host.TryString(out var text) && IPAddress.TryParse(text, out _) ? host : null;
    }
}
