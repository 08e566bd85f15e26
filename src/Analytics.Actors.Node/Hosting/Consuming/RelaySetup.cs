using Analytics.Actors.Core.Routing;
using Analytics.Actors.Node.Membership;
using Analytics.Actors.Node.Metrics;
using Analytics.Actors.Node.Relay;

namespace Analytics.Actors.Node.Hosting.Consuming;

/// <summary>Decides whether a node relays source partitions, and creates its relay network.</summary>
internal static class RelaySetup
{
    /// <summary>Returns the node's Akka roles. The other nodes connect only to members with the relay role.</summary>
    public static IReadOnlyList<string> ClusterRoles(NodeContext context) =>
        IsEnabled(context) ? [.. context.Options.Roles.Names, ClusterSystem.RelayRole] : context.Options.Roles.Names;

    /// <summary>Returns the network, which does nothing until it is started, or null if the node fetches all partitions itself.</summary>
    public static RelayNetwork? CreateNetwork(NodeContext context, NodeConnections connections, ShardSettings settings)
    {
        if (!IsEnabled(context)) return null;
        var parts = context.Dependencies;
        return new RelayNetwork(new RelayContext(
            connections.Membership.Relay,
            () => RelayCompatibility.Describe(settings, connections.Store.SkipRules, parts.Kafka.SchemaRegistry.Count > 0, Traces.IsEnabled),
            RelayLimits.For(settings.RecordBytesMax), context.Observer.Metrics.Relay, context.Logger, parts.MembershipTime));
    }

    private static bool IsEnabled(NodeContext context) =>
        context.Options is { Roles.Shard: true, Cluster.Relay: true } && !context.Dependencies.AlignsShards;
}
