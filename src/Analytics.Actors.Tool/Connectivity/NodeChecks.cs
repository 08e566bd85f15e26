using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Http.Peers;
using Analytics.Actors.Node.Membership;
using Analytics.Actors.Node.Membership.Heartbeats;
using Analytics.Actors.Node.Membership.Joining;
using Analytics.Actors.Node.Membership.Peers;

namespace Analytics.Actors.Tool.Connectivity;

/// <summary>Checks the node id and the other nodes, with the rules and the probes that a joining node uses.</summary>
internal static class NodeChecks
{
    /// <param name="running">The rows of the nodes that send heartbeats.</param>
    public static async Task<List<CheckLine>> RunAsync(NodeOptions options, IReadOnlyList<NodeRow> running, CancellationToken cancellation)
    {
        var others = running.Select(row => row.Entry).Where(entry => entry.Node != options.NodeId).ToList();
        var id = CheckId(options, running.FirstOrDefault(row => row.Entry.Node == options.NodeId)?.Entry);
        if (running.Count == 0) return [id, CheckLine.Ok("nodes", "No node is running.")];
        var apis = Task.WhenAll(others.Where(other => other.Address.Length > 0).Select(other => CheckApiAsync(other, cancellation)));
        var members = await PeerCheck.ProbeAsync(JoinRule.MustReach(running, options.NodeId), PortProbe.WithoutIdentity().RunPatientlyAsync, cancellation)
            .ConfigureAwait(false);
        var clocks = others.Where(other => other.Report.ClockAheadSeconds != 0)
            .Select(other => CheckLine.Warning($"clock {other.Node}", ClockSkew.Describe(other.Node, other.Report.ClockAheadSeconds)));
        return [id, .. members.Select(Describe), .. await apis.ConfigureAwait(false), .. clocks];
    }

    private static CheckLine CheckId(NodeOptions options, NodeEntry? holder)
    {
        const string Check = "node id";
        if (holder is null) return CheckLine.Ok(Check, $"No running node has the id \"{options.NodeId}\".");
        if (holder.Report.Machine == TransportSetup.MachineOf(options))
            return CheckLine.Ok(Check, $"The node \"{options.NodeId}\" is already running on this machine.");
        return CheckLine.Failed(Check, NodeIdCheck.DescribeHolder(holder));
    }

    private static CheckLine Describe(ProbedPeer peer) => peer.Status.IsOpen
        ? CheckLine.Ok($"port {peer.Entry.Node}", $"The node responds at {PortStatus.EndpointOf(peer.Entry.Member)}.")
        : CheckLine.Failed($"port {peer.Entry.Node}", peer.Status.Describe(peer.Entry));

    private static async Task<CheckLine> CheckApiAsync(NodeEntry peer, CancellationToken cancellation)
    {
        var error = await MachineCheck.TryAsync(ConnectAsync, cancellation).ConfigureAwait(false);
        return error is null
            ? CheckLine.Ok($"api {peer.Node}", $"The API at {peer.Address} accepts connections.")
            : CheckLine.Warning($"api {peer.Node}", PeerConnector.Describe(peer, error));

        async Task ConnectAsync(CancellationToken limit)
        {
            await using var stream = await PeerConnector.ConnectAsync(peer, NodePeers.DefaultTimeout / 2, limit).ConfigureAwait(false);
        }
    }
}
