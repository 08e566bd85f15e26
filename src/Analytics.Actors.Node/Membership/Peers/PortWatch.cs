using System.Collections.Immutable;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Node.LogEvents;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Membership.Peers;

/// <summary>
/// Probes the cluster port of each other member when the member joins, and again when a connection ends. A port that was open and is closed now shows that
/// the member has ended. A port that was never open shows only a firewall: such a member works through the connections that it has opened itself.
/// </summary>
internal sealed class PortWatch(ClusterSystem system, ClusterRegistrar registrar, ProbePort probe, TimeProvider time, ILogger logger)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100), RetryInterval = TimeSpan.FromSeconds(5);

    // The failure detector removes a frozen member before so many probes have failed.
    private const int FailuresBeforeWarning = 3;

    private volatile ImmutableDictionary<string, WatchedPort> ports = ImmutableDictionary<string, WatchedPort>.Empty;

    /// <summary>Raised after probes have ended.</summary>
    public Signal Probed { get; } = new();

    /// <summary>Describes the members whose ports do not accept new connections from this node.</summary>
    public IEnumerable<string> Warnings => ports.Values.Where(port => port.Failures >= FailuresBeforeWarning).Select(port => port.Warning);

    /// <summary>Returns whether the member's port was open, and is closed now.</summary>
    public bool HasClosed(string member) => ports.GetValueOrDefault(member) is { WasOpen: true, Status.State: PortState.Closed };

    /// <summary>Returns whether the last probe of the member's port has failed in any way.</summary>
    public bool HasFailed(string member) => ports.GetValueOrDefault(member) is { Status.IsOpen: false };

    /// <summary>Runs until it is canceled.</summary>
    public async Task RunAsync(CancellationToken cancellation)
    {
        for (var isDisconnected = false; ;)
        {
            var (disconnected, changed, read) = (system.Disconnected.Next, system.MembersChanged.Next, registrar.RowsRead.Next);
            var members = system.OtherMembers.Select(member => ClusterSystem.NameOf(member.UniqueAddress)).ToHashSet();
            var peers = registrar.Rows.Select(row => row.Entry).Where(entry => members.Contains(entry.Member.Address)).ToList();
            // All results appear together, so that a node that is cut off from all members does not take the first of them for dead.
            var probed = await Task.WhenAll(peers.Select(peer => UpdateAsync(peer, isDisconnected, cancellation))).ConfigureAwait(false);
            ports = probed.ToImmutableDictionary(port => port.Peer.Member.Address);
            Probed.Raise();
            List<Task> wakes = [disconnected, changed];
            if (peers.Count < members.Count) wakes.Add(read);
            if (probed.Any(port => !port.Status.IsOpen)) wakes.Add(Task.Delay(RetryInterval, time, cancellation));
            var pause = Task.Delay(Pause, time, cancellation);
            await Task.WhenAny(wakes).WaitAsync(cancellation).ConfigureAwait(false);
            await pause.ConfigureAwait(false);
            isDisconnected = disconnected.IsCompleted;
        }
    }

    private async Task<WatchedPort> UpdateAsync(NodeEntry peer, bool isDisconnected, CancellationToken cancellation)
    {
        var before = ports.GetValueOrDefault(peer.Member.Address);
        if (before is { Status.IsOpen: true } && !isDisconnected) return before;
        var status = await probe(peer.Member, cancellation).ConfigureAwait(false);
        if (status.IsOpen) return new WatchedPort(peer, status, WasOpen: true, Failures: 0, FailedAt: 0);
        // Disconnections can follow each other quickly, and must not hasten the warning.
        if (before is { Failures: > 0 } && time.GetElapsedTime(before.FailedAt) < RetryInterval) return before with { Status = status };
        var port = new WatchedPort(peer, status, before is { WasOpen: true }, (before?.Failures ?? 0) + 1, time.GetTimestamp());
        if (port.Failures == FailuresBeforeWarning) logger.PeerUnreachable(port.Warning);
        return port;
    }

    /// <param name="Failures">The number of retry intervals in a row in which a probe has failed.</param>
    /// <param name="FailedAt">The timestamp of the last failure that was counted.</param>
    private sealed record WatchedPort(NodeEntry Peer, PortStatus Status, bool WasOpen, int Failures, long FailedAt)
    {
        public string Warning => $"{Status.Describe(Peer)} Until then, no other node can join.";
    }
}
