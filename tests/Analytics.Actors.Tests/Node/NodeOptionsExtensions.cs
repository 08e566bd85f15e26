using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Tests.Node;

internal static class NodeOptionsExtensions
{
    /// <summary>Returns the options with these settings in their three sections.</summary>
    public static NodeOptions With(this NodeOptions options, AccessOptions access) => options with
    {
        Http = options.Http with { Tokens = access.Tokens, Tls = access.Tls, Jwt = access.Jwt, Cors = access.Cors, RateLimit = access.RateLimit },
        Metrics = options.Metrics with { Open = access.IsMetricsOpen },
        Cluster = options.Cluster with { Token = access.ClusterToken, Ca = access.ClusterCa },
    };
}
