using Analytics.Actors.Node.Membership;

namespace Analytics.Actors.Node.Hosting.Consuming;

/// <summary>Decides whether a node relays source partitions, and creates its relay network.</summary>
internal static class RelaySetup
{
    /// <summary>Returns the node's Akka roles. The other nodes connect only to members with the relay role.</summary>
    public static IReadOnlyList<string> ClusterRoles(NodeContext context) =>
        IsEnabled(context) ? [.. context.Options.Roles.Names, ClusterSystem.RelayRole] : context.Options.Roles.Names;

    private static bool IsEnabled(NodeContext context) =>
        context.Options is { Roles.Shard: true, Cluster.Relay: true } && !context.Dependencies.AlignsShards;
}
