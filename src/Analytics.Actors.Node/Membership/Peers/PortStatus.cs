using Analytics.Actors.Engine.Cluster;

namespace Analytics.Actors.Node.Membership.Peers;

/// <summary>What a probe has learned about a node's cluster port.</summary>
internal enum PortState
{
    /// <summary>The node's process has responded.</summary>
    Open,

    /// <summary>The host has responded, but the node's process does not listen on the port.</summary>
    Closed,

    /// <summary>The probe proves nothing about the process, which may be slow, frozen or behind a firewall.</summary>
    Silent,
}

/// <summary>The result of a probe.</summary>
/// <param name="Error">A clause that says why the port is not open.</param>
internal readonly record struct PortStatus(PortState State, string Error)
{
    public static readonly PortStatus Open = new(PortState.Open, "");

    public string Remedy { get; init; } = "Open this port between the machines.";

    public bool IsOpen => State == PortState.Open;

    /// <summary>Returns the host and the port in a member's address.</summary>
    public static string EndpointOf(MemberEntry member)
    {
        var address = ClusterSystem.AddressOf(member.Address);
        return $"{address.Host}:{address.Port}";
    }

    /// <summary>Names the peer, its address, the error and the remedy.</summary>
    public string Describe(NodeEntry peer) =>
        $"Cannot connect to {peer.Node} at {EndpointOf(peer.Member)}: {Error}. {Remedy} "
        + $"If other machines cannot use this address, set advertise or cluster.host on {peer.Node}.";
}

/// <summary>Probes the cluster port of a node. It throws only if it is canceled.</summary>
internal delegate Task<PortStatus> ProbePort(MemberEntry peer, CancellationToken cancellation);
