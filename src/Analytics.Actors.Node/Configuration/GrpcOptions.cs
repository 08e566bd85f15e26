using Analytics.Actors.Core.Configuration;

namespace Analytics.Actors.Node.Configuration;

/// <summary>The gRPC listener settings of a node.</summary>
/// <param name="Endpoint">The address to listen on, or null if gRPC is disabled.</param>
/// <param name="IsPortGiven">Whether the port was configured explicitly. If an explicit port is in use, the node fails to start. If the default port
/// is in use, the node runs without gRPC.</param>
/// <param name="CallsAtOnce">The maximum number of concurrent module calls for gRPC clients.</param>
internal sealed record GrpcOptions(EndpointOptions? Endpoint, bool IsPortGiven, int CallsAtOnce)
{
    public static readonly GrpcOptions None = new(null, false, DefaultCalls);

    private const int DefaultPort = 50051, DefaultCalls = 64;

    /// <param name="http">The API endpoint. If it uses any free port, so does gRPC by default.</param>
    internal static GrpcOptions Read(ConfigurationObject section, EndpointOptions http)
    {
        var isEnabled = section.Find("enabled")?.Flag() ?? true;
        var isPortGiven = section.Has("port");
        var endpoint = EndpointOptions.Read(section, http.Port == 0 ? 0 : DefaultPort);
        var calls = (int)(section.Find("callsAtOnce")?.Integer(1, 10_000) ?? DefaultCalls);
        section.Close();
        return new GrpcOptions(isEnabled ? endpoint : null, isPortGiven, calls);
    }

    internal IEnumerable<(string Path, string Value)> Describe() =>
        Endpoint is null ? [("grpc.enabled", "false")] : [.. Endpoint.Describe("grpc"), ("grpc.callsAtOnce", NodeOptions.Text(CallsAtOnce))];
}
