using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Node.Configuration.Declarations;

namespace Analytics.Actors.Node.Configuration;

/// <summary>The section <c>http</c>.</summary>
internal sealed record HttpOptions
{
    [Description(
        "The IP address on which the API listens, or `localhost`. Any address other than loopback requires `tokens`, `jwt`, or `tls` with `clientCa`.")]
    [Text(EndpointOptions.HostForm)]
    public string Host { get; init; } = EndpointOptions.Loopback;

    [Description("The port. 0 selects any free port.")]
    [Range(0, 65_535)]
    public int Port { get; init; } = 8000;

    [Description("Use any free port if the port is in use. It requires `nodeId`.")]
    public bool OrAnyPort { get; init; }

    [Description("Bearer tokens. In an environment variable, write the list as JSON.")]
    public IReadOnlyList<AccessToken> Tokens { get; init; } = [];

    [Description("JWTs from an identity provider. `issuer`, `audience`, and one of `jwks`, `key` and `keyFile` are required.")]
    public JwtOptions? Jwt { get; init; }

    [Description("TLS for the API port and the metrics port. `certificate` and `key` are required.")]
    public TlsOptions? Tls { get; init; }

    [Description("Cross-origin access from browsers.")]
    public OriginOptions? Cors { get; init; }

    [Description("The request rate limit per caller. If omitted, there is no limit.")]
    public RateLimitOptions? RateLimit { get; init; }

    public EndpointOptions Endpoint => new(Host, Port, OrAnyPort);

    internal static HttpOptions Read(ConfigurationObject section)
    {
        var options = section.Bind<HttpOptions>() with
        {
            Tokens = AccessToken.ReadAll(section.ValueOf(nameof(Tokens))),
            Jwt = section.OptionalSectionOf<JwtOptions>(nameof(Jwt)) is { } jwt ? JwtOptions.ReadFrom(jwt) : null,
            Tls = section.OptionalSectionOf<TlsOptions>(nameof(Tls)) is { } tls ? TlsOptions.Read(tls) : null,
            Cors = section.OptionalSectionOf<OriginOptions>(nameof(Cors)) is { } cors ? OriginOptions.Read(cors) : null,
            RateLimit = section.OptionalSectionOf<RateLimitOptions>(nameof(RateLimit)) is { } limit ? RateLimitOptions.Read(limit) : null,
        };
        options.Endpoint.CheckHost(section);
        section.Close();
        return options;
    }
}

/// <summary>The section <c>metrics</c>.</summary>
internal sealed record MetricsOptions
{
    [Description("The IP address on which the endpoint listens, or `localhost`.")]
    [Text(EndpointOptions.HostForm)]
    public string Host { get; init; } = EndpointOptions.Loopback;

    [Description("The port. 0 selects any free port.")]
    [Range(0, 65_535)]
    public int Port { get; init; } = 8001;

    [Description("Use any free port if the port is in use.")]
    public bool OrAnyPort { get; init; }

    [Description("Serve metrics without authentication on any address.")]
    public bool Open { get; init; }

    public EndpointOptions Endpoint => new(Host, Port, OrAnyPort);

    internal static MetricsOptions Read(ConfigurationObject section)
    {
        var options = section.Bind<MetricsOptions>();
        options.Endpoint.CheckHost(section);
        section.Close();
        return options;
    }
}

/// <summary>The section <c>http.tls</c>.</summary>
internal sealed record TlsOptions
{
    [Description("The PEM file of the node's certificate, followed by any intermediate certificates.")]
    [Text("the PEM file of the node's certificate", TextAttribute.PathLengthMax)]
    public required string Certificate { get; init; }

    [Description("The PEM file of the private key.")]
    [Text("the PEM file of the certificate's private key", TextAttribute.PathLengthMax)]
    public required string Key { get; init; }

    [Description("The PEM file of the CA that issues client certificates. It requires `clients`.")]
    [Text("the PEM file of the CA that issues client certificates", TextAttribute.PathLengthMax)]
    public string? ClientCa { get; init; }

    [Description("The access rights of client certificates, by common name.")]
    public IReadOnlyDictionary<string, Right> Clients { get; init; } = new Dictionary<string, Right>();

    internal static TlsOptions Read(ConfigurationObject section)
    {
        var options = section.Bind<TlsOptions>();
        var entries = section.SectionOf(nameof(Clients)).Entries();
        var clients = new OrderedDictionary<string, Right>(StringComparer.Ordinal);
        foreach (var (name, value) in entries)
            if (value.Choice([.. Enum.GetValues<Right>().Select(right => (AccessOptions.Name(right), right))]) is { } right) clients[name] = right;

        if (options.ClientCa is null) section.ValueOf(nameof(Clients))?.Reject("requires \"clientCa\"");
        else if (entries.Count == 0)
            section.ReportMissing(Settings.KeyOf(nameof(Clients)), "must map certificate common names to rights, such as {\"ops\": \"steer\"}");
        section.Close();
        return options with { Clients = clients };
    }
}
