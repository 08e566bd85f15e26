using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Node.Configuration.Declarations;

namespace Analytics.Actors.Node.Configuration;

/// <summary>The section <c>grpc</c>.</summary>
internal sealed record GrpcOptions
{
    public static readonly GrpcOptions None = new() { Enabled = false };

    private const int DefaultPort = 50051;

    [Description("Whether gRPC is served.")]
    public bool Enabled { get; init; } = true;

    [Description("The IP address on which gRPC listens, or `localhost`.")]
    [Text(EndpointOptions.HostForm)]
    public string Host { get; init; } = EndpointOptions.Loopback;

    [Description(
        "The port, 50051 by default. 0 selects any free port, which is the default if `http.port` is 0. If this key is omitted and port 50051 is in use, "
        + "the node runs without gRPC.")]
    [Range(0, 65_535)]
    public int? Port { get; init; }

    [Description("Use any free port if the port is in use.")]
    public bool OrAnyPort { get; init; }

    [Description("The maximum number of concurrent module calls for gRPC requests. Further requests wait.")]
    [Range(1, 10_000)]
    public int CallsAtOnce { get; init; } = 64;

    /// <summary>If a configured port is in use, the node fails to start. If the default port is in use, the node runs without gRPC.</summary>
    public bool IsPortGiven { get; init; }

    /// <summary>The address to listen on, or null if gRPC is disabled.</summary>
    public EndpointOptions? Endpoint => Enabled ? new(Host, Port ?? DefaultPort, OrAnyPort) : null;

    /// <param name="http">If the API uses any free port, so does gRPC by default.</param>
    internal static GrpcOptions Read(ConfigurationObject section, HttpOptions http)
    {
        var options = section.Bind<GrpcOptions>();
        new EndpointOptions(options.Host, DefaultPort).CheckHost(section);
        section.Close();
        return options with { IsPortGiven = options.Port is not null, Port = options.Port ?? (http.Port == 0 ? 0 : DefaultPort) };
    }
}
