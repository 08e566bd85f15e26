namespace Analytics.Actors.Engine.Cluster;

/// <summary>
/// Provides node discovery and arbitrates cluster membership. A cluster can be founded only while no other cluster is alive. After a network
/// partition, only the side that acquires the lease continues.
/// </summary>
internal interface IMembershipStore
{
    /// <summary>
    /// Founds a cluster, unless a live node is in a cluster or is founding one. Returns the cluster to join. That is <paramref name="cluster"/> if this
    /// call or an earlier call of this session founded it.
    /// </summary>
    /// <param name="session">The session of the calling node. The node must already have written its row.</param>
    /// <param name="cluster">The node's address as the first member of the new cluster.</param>
    /// <param name="dead">The last heartbeats of the nodes that the caller has found dead. A node that has sent another heartbeat since is alive.</param>
    ValueTask<string> FoundAsync(string session, string cluster, IReadOnlyCollection<Heartbeat> dead, CancellationToken cancellation);

    /// <summary>
    /// Acquires or extends the lease. Returns false if another member holds the lease, or if the other members have removed this member. A step of the
    /// store's clock can end a lease early, but cannot extend it.
    /// </summary>
    /// <param name="member">The address of the calling member.</param>
    ValueTask<bool> LeaseAsync(string member, TimeSpan duration, CancellationToken cancellation);

    /// <summary>Releases the lease if this member holds it.</summary>
    ValueTask ReleaseLeaseAsync(string member, CancellationToken cancellation);

    /// <summary>
    /// Records that the cluster has removed these members as unreachable. Each of them sees the removal in its own row and rejoins. Of two members that
    /// remove each other, only the first succeeds.
    /// </summary>
    /// <param name="by">The address of the calling member.</param>
    /// <returns>False if the caller was itself removed. Nothing is recorded then.</returns>
    ValueTask<bool> NoteRemovedAsync(string by, IReadOnlyList<string> members, CancellationToken cancellation);
}

/// <summary>The identity and address of a node as an Akka cluster member.</summary>
/// <param name="Address">Includes the incarnation number, such as akka.tcp://analytics@10.0.0.1:8002#1234; empty until the node has an
/// address.</param>
/// <param name="Certificate">SHA-256 of the certificate that the node presents.</param>
/// <param name="Cluster">The node's cluster, as returned by <see cref="IMembershipStore.FoundAsync"/>; empty if it has not joined one.</param>
/// <param name="Protocol">The version of the protocol between nodes, which must be equal on all of them. 0 means that a Kafka consumer group places
/// the shards.</param>
/// <param name="HasBrokers">True if the node can reach a Kafka broker.</param>
internal sealed record MemberEntry(string Address, string Certificate, string Cluster, int Protocol, bool HasBrokers = false)
{
    /// <summary>The protocol version of this release.</summary>
    public const int CurrentProtocol = 2;

    public static readonly MemberEntry None = new("", "", "", CurrentProtocol);
}
