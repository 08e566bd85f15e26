namespace Analytics.Actors.Node.Membership;

/// <summary>The cluster members that can relay source partitions. A name identifies one incarnation of a node, so it changes when the node rejoins.</summary>
/// <param name="Self">The name of this node.</param>
/// <param name="Nodes">The members that are up and reachable, including this node, in ordinal order. Empty while this node is not up.</param>
internal sealed record RelayMembers(string Self, IReadOnlyList<string> Nodes)
{
    public static readonly RelayMembers None = new("", []);
}

/// <summary>What the relay needs from the cluster: its members, and authenticated connections to them. It outlives the node's actor systems.</summary>
internal interface IRelayTransport
{
    RelayMembers Members { get; }

    /// <summary>Starts the notifications.</summary>
    /// <param name="changed">Is called on any thread after <see cref="Members"/> has changed. It must not block.</param>
    /// <param name="accept">Takes ownership of a connection that another node has opened. It must not block.</param>
    void Attach(Action changed, Action<Stream> accept);

    /// <summary>Opens a new connection to a member.</summary>
    Task<Stream> ConnectAsync(string member, CancellationToken cancellation);
}
