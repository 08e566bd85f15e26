using System.Net;
using Akka.Actor;
using Akka.Cluster;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Node.LogEvents;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Membership.Joining;

/// <summary>Makes one incarnation a member. It discovers the other nodes in the store, and forms a new cluster if none exists.</summary>
/// <param name="seeds">Seed nodes to contact in addition to the nodes in the store.</param>
/// <param name="report">Receives the reason why the node is not a member yet.</param>
internal sealed class ClusterJoin(
    ClusterSystem system, ClusterRegistrar registrar, IReadOnlyList<DnsEndPoint> seeds, Action<string> report, TimeProvider time, ILogger logger)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    // The polling interval for detecting that another node has formed the cluster.
    private static readonly TimeSpan FastPoll = TimeSpan.FromMilliseconds(100);

    // After this timeout, the nodes are looked up again, because the contacted nodes may be gone.
    private static readonly TimeSpan JoinLimit = TimeSpan.FromSeconds(3);

    // Akka repeats a join request that gets no result forever, and ClusterLog drops its warnings.
    private static readonly TimeSpan AdmittedWithin = TimeSpan.FromSeconds(60);

    // A member that is briefly unreachable may still recover.
    private static readonly TimeSpan StrandedAfter = TimeSpan.FromSeconds(3);

    private readonly PeerCheck peers = new(registrar, system.Probe);
    private string cluster = "";
    private bool isLogged;
    private bool hasRequested;

    // The heartbeat of the unreachable peer when it first kept this node out.
    private (string Member, Heartbeat Heartbeat)? suspect;

    /// <summary>Completes when the node is a member, or returns the reason why this incarnation cannot join.</summary>
    public async Task<string?> RunAsync(CancellationToken cancellation)
    {
        long? strandedAt = null;
        var isRequesting = false;
        var requestingSince = time.GetTimestamp();
        var up = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        system.Cluster.RegisterOnMemberUp(() => up.TrySetResult());
        while (!system.Terminated.IsCompleted && system.Cluster.SelfMember.Status is not MemberStatus.Up)
        {
            cancellation.ThrowIfCancellationRequested();
            strandedAt = IsStranded(system.Cluster) ? strandedAt ?? time.GetTimestamp() : null;
            if (strandedAt is { } since && time.GetElapsedTime(since) >= StrandedAfter)
                return "the node that was handling the join request is gone";
            // Only uninterrupted requests count. An unreachable member delays every join until it is removed, and Akka logs that member.
            if (!isRequesting || !system.Cluster.State.Unreachable.IsEmpty) requestingSince = time.GetTimestamp();
            if (time.GetElapsedTime(requestingSince) >= AdmittedWithin)
                return $"the cluster did not admit this node within {AdmittedWithin.TotalSeconds:0} s. Check that the nodes can reach each other";
            if (registrar.Obstacle is not null && system.HasLostAddress) return ClusterSystem.AddressLost;

            var attempt = await AttemptAsync(cancellation).ConfigureAwait(false);
            isRequesting = attempt == Attempt.Requested;
            hasRequested |= isRequesting;
            var pause = attempt switch
            {
                // A node also looks stranded between a change of its view and the next gossip, so several checks must agree.
                Attempt.Requested when strandedAt is null => JoinLimit,
                Attempt.NobodyToAsk => FastPoll,
                Attempt.KeptOut when registrar.Obstacle is not null => ClusterRegistrar.Interval,
                _ => PollInterval,
            };
            await Task.WhenAny(up.Task, system.Terminated, Task.Delay(pause, time, cancellation)).ConfigureAwait(false);
        }

        // The member can come up at any moment of the loop. Without its cluster's name, it would take the others for a second cluster.
        if (system.Cluster.SelfMember.Status == MemberStatus.Up) registrar.Member = registrar.Member with { Cluster = cluster };
        registrar.Obstacle = null;
        registrar.Wake();
        return null;
    }

    // Only full members can down an unreachable node, and no node can join until then. So a joining node needs a reachable full member that
    // exchanges gossip with it. If the member that accepted the join fails before it informs the others, they ignore this node's gossip forever.
    private static bool IsStranded(Cluster cluster)
    {
        var state = cluster.State;
        return !state.Unreachable.IsEmpty
            && !state.Members.Except(state.Unreachable).Any(member => member.Status != MemberStatus.Joining && state.SeenBy.Contains(member.Address));
    }

    private async Task<Attempt> AttemptAsync(CancellationToken cancellation)
    {
        try
        {
            // The other nodes admit a node only if its certificate fingerprint is in a heartbeat row.
            await registrar.RefreshAsync(cancellation).ConfigureAwait(false);
            if (await IsKeptOutAsync(cancellation).ConfigureAwait(false)) return Attempt.KeptOut;
            registrar.Obstacle = null;
            var dead = await peers.FindDeadAsync(cancellation).ConfigureAwait(false);
            cluster = await registrar.Store.FoundAsync(registrar.Session, system.Address, dead, cancellation).ConfigureAwait(false);
            registrar.Member = registrar.Member with { Cluster = cluster == system.Address ? cluster : "" };
            if (cluster != system.Address) return await AskMembersAsync().ConfigureAwait(false);
            system.Cluster.Join(system.Cluster.SelfAddress);
            return Attempt.Requested;
        }
        catch (StoreUnavailableException failure)
        {
            report($"the store is unreachable: {failure.Message}");
            logger.JoinWaitsForStore(failure.Message);
            return Attempt.KeptOut;
        }
    }

    private async Task<bool> IsKeptOutAsync(CancellationToken cancellation)
    {
        if (FindIncompatible() is { } other)
        {
            SetObstacle($"Node {other.Node} (version {other.Version}) uses cluster protocol {other.Member.Protocol}, but this node uses "
                + $"protocol {MemberEntry.CurrentProtocol}. This node joins when {other.Node} has stopped.");
            return true;
        }

        // Akka cannot take a request back.
        if (hasRequested || await peers.FindObstacleAsync(cancellation).ConfigureAwait(false) is not { } peer) return false;
        if (IsRunning(peer.Entry)) SetObstacle($"{peer.Status.Describe(peer.Entry)} This node joins when it reaches all members.");
        else if (registrar.Obstacle is null) report($"this node cannot connect to {peer.Entry.Node}, which may have stopped");
        return true;
    }

    // A member that has just crashed needs no remedy, so a peer is reported only after it has sent another heartbeat.
    private bool IsRunning(NodeEntry peer)
    {
        if (registrar.Rows.FirstOrDefault(row => row.Entry.Member.Address == peer.Member.Address) is not { } row) return false;
        if (suspect?.Member != peer.Member.Address) suspect = (peer.Member.Address, row.Heartbeat);
        return suspect.Value.Heartbeat != row.Heartbeat;
    }

    private void SetObstacle(string obstacle)
    {
        if (registrar.Obstacle != obstacle) logger.NodeWaits(obstacle);
        registrar.Obstacle = obstacle;
        report(obstacle);
    }

    // Finds a node with an incompatible protocol. Of two nodes that start at the same time, the one with the older protocol proceeds.
    private NodeEntry? FindIncompatible() => registrar.LiveOthers.FirstOrDefault(other =>
        other.Member.Protocol < MemberEntry.CurrentProtocol || (other.Member.Protocol > MemberEntry.CurrentProtocol && other.Member.Cluster.Length > 0));

    private async Task<Attempt> AskMembersAsync()
    {
        var members = registrar.LiveOthers.Where(other => other.Member.Cluster == cluster).ToList();
        if (!isLogged) logger.NodeJoining(members.Count == 0 ? "a node that is starting" : string.Join(", ", members.Select(member => member.Node)));
        isLogged = true;
        List<Address> addresses =
        [
            .. members.Select(member => ClusterSystem.AddressOf(member.Member.Address)),
            .. seeds.Select(seed => system.At(seed.Host, seed.Port)),
            .. await system.DiscoverAsync(PollInterval).ConfigureAwait(false),
        ];
        // A node that lists itself as a seed would form a separate cluster.
        addresses.Remove(system.Cluster.SelfAddress);
        // A leaving node can accept a join request and exit before it has completed the join or handed over the shard coordinator.
        var areAllLeaving = members.Count > 0 && members.TrueForAll(member => member.State == NodeState.Leaving);
        if (addresses.Count == 0 || areAllLeaving) return Attempt.NobodyToAsk;
        system.Cluster.JoinSeedNodes(addresses);
        return Attempt.Requested;
    }

    private enum Attempt { KeptOut, NobodyToAsk, Requested }
}
