using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Node.Membership.Peers;

namespace Analytics.Actors.Node.Membership.Joining;

/// <summary>A node that a joining node must reach, and the result of the probe.</summary>
internal sealed record ProbedPeer(NodeEntry Entry, PortStatus Status);

/// <summary>Applies the <see cref="JoinRule"/> for one incarnation, with the rows of the store and probes of the other nodes.</summary>
internal sealed class PeerCheck(ClusterRegistrar registrar, ProbePort probe)
{
    private readonly HashSet<string> reached = new(StringComparer.Ordinal);

    /// <summary>Probes the nodes concurrently.</summary>
    public static Task<ProbedPeer[]> ProbeAsync(IEnumerable<NodeEntry> peers, ProbePort probe, CancellationToken cancellation) =>
        Task.WhenAll(peers.Select(async peer => new ProbedPeer(peer, await probe(peer.Member, cancellation).ConfigureAwait(false))));

    /// <summary>Returns the peer that keeps this node out, or null if the node may join. Call this after a heartbeat.</summary>
    public async Task<ProbedPeer?> FindObstacleAsync(CancellationToken cancellation)
    {
        var unreachable = await FindUnreachableAsync(cancellation).ConfigureAwait(false);
        if (!registrar.MayJoin && !unreachable.Exists(MustYield))
        {
            registrar.MayJoin = true;
            // The first heartbeat reads the rows before its commit, so two nodes could miss each other's bit.
            await registrar.RefreshAsync(cancellation).ConfigureAwait(false);
            await registrar.RefreshAsync(cancellation).ConfigureAwait(false);
            unreachable = await FindUnreachableAsync(cancellation).ConfigureAwait(false);
        }

        if (unreachable.Count == 0) return null;
        // The wait can be long, so the next attempt must probe all nodes again.
        reached.Clear();
        var superior = unreachable.Find(MustYield);
        if (superior is not null) registrar.MayJoin = false;
        return superior ?? unreachable[0];
    }

    /// <summary>Returns the last heartbeats of the nodes that cannot be in a cluster any more.</summary>
    public async Task<List<Heartbeat>> FindDeadAsync(CancellationToken cancellation)
    {
        var rows = registrar.Rows;
        var dead = rows.Where(registrar.HasSeenVanish).ToList();
        var hasLiveMember = rows.Any(row => row.IsAlive && row.Entry.Member.Cluster.Length > 0);
        if (hasLiveMember) return dead.ConvertAll(row => row.Heartbeat);
        // After an outage of the database or a step of its clock, the heartbeats of running members look old too. Their ports still respond.
        var doubtful = rows.Where(row => row.IsVanished && row.Entry.Member.Address.Length > 0).Except(dead).ToList();
        var probed = await ProbeAsync(doubtful.Select(row => row.Entry), probe, cancellation).ConfigureAwait(false);
        dead.AddRange(doubtful.Where((_, index) => !probed[index].Status.IsOpen));
        return dead.ConvertAll(row => row.Heartbeat);
    }

    private bool MustYield(ProbedPeer peer) => JoinRule.YieldsTo(peer.Entry, registrar.Node);

    private async Task<List<ProbedPeer>> FindUnreachableAsync(CancellationToken cancellation)
    {
        var unknown = JoinRule.MustReach(registrar.Rows, registrar.Node).Where(peer => !reached.Contains(peer.Member.Address));
        var probed = await ProbeAsync(unknown, probe, cancellation).ConfigureAwait(false);
        reached.UnionWith(probed.Where(peer => peer.Status.IsOpen).Select(peer => peer.Entry.Member.Address));
        return [.. probed.Where(peer => !peer.Status.IsOpen)];
    }
}
