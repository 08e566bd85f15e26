using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Node.Membership.Heartbeats;
using Analytics.Actors.Node.Membership.Peers;

namespace Analytics.Actors.Node.Membership.Joining;

/// <summary>
/// Keeps a starting process from taking the node id of a running one. A wrong guess is safe: the process that loses its row exits, and its supervisor starts
/// a successor, which waits.
/// </summary>
/// <param name="machine">See <see cref="NodeReport.Machine"/>.</param>
internal sealed class NodeIdCheck(IClusterStore store, string node, string machine, ProbePort probe, TimeProvider time)
{
    private readonly HeartbeatWatch watch = new(time);
    private Heartbeat? first;
    private long reports;

    /// <summary>The row with this node id at the last check, or null.</summary>
    public NodeRow? Holder { get; private set; }

    private bool HasSeenHolderRun => Holder?.Heartbeat != first;

    /// <summary>Describes the process that a row's <see cref="NodeRow.Rival"/> names.</summary>
    public static string DescribeRival(NodeRow row) =>
        $"Another process on {row.Rival.Split(' ')[0]} has the same nodeId \"{row.Entry.Node}\", and waits. Give each node a unique nodeId.";

    /// <summary>Names the running process that has a node id, and the remedy.</summary>
    public static string DescribeHolder(NodeEntry holder)
    {
        var place = holder.Report.Machine is { Length: > 0 } other ? other : holder.Address;
        return $"A running process{(place.Length > 0 ? $" on {place}" : "")} has the same nodeId \"{holder.Node}\". Give each node a unique nodeId.";
    }

    /// <summary>Returns why this process must not take the id yet, or null. A process that waits also notifies the holder.</summary>
    /// <exception cref="StoreUnavailableException">The store is unreachable.</exception>
    public async Task<string?> WhyWaitAsync(CancellationToken cancellation)
    {
        if (await IsFreeAsync(cancellation).ConfigureAwait(false)) return null;
        if (!HasSeenHolderRun) return $"A process with the nodeId \"{node}\" has sent a recent heartbeat. This node starts if no further heartbeat follows.";
        // The counter makes the message change, which shows that this process still waits.
        reports++;
        await store.NoteRivalAsync(node, $"{machine} {reports}", cancellation).ConfigureAwait(false);
        return $"{DescribeHolder(Holder!.Entry)} This node starts when that process has stopped.";
    }

    private async Task<bool> IsFreeAsync(CancellationToken cancellation)
    {
        var sentAt = time.GetTimestamp();
        try
        {
            watch.Add(await store.ReadNodesAsync(cancellation).ConfigureAwait(false), sentAt);
        }
        catch (StoreUnavailableException)
        {
            watch.Interrupt();
            throw;
        }

        Holder = watch.Rows.FirstOrDefault(row => row.Entry.Node == node);
        if (Holder is not { IsExpected: true } holder) return true;
        first ??= holder.Heartbeat;
        var isSilent = HasSeenHolderRun ? watch.HasSeenVanish(holder) : holder.IsVanished;
        return isSilent || await HasEndedHereAsync(holder.Entry, cancellation).ConfigureAwait(false);
    }

    // A closed port on another machine could be a firewall. On this machine, it spares a restarted node the wait.
    private async Task<bool> HasEndedHereAsync(NodeEntry holder, CancellationToken cancellation)
    {
        var isElsewhere = holder.Report.Machine.Length > 0 && holder.Report.Machine != machine;
        if (isElsewhere || HasSeenHolderRun || holder.Member.Address.Length == 0) return false;
        return (await probe(holder.Member, cancellation).ConfigureAwait(false)).State == PortState.Closed;
    }
}
