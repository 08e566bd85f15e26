using Analytics.Actors.Core;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Storage.Brokers;
using Analytics.Actors.Storage.Nodes;

namespace Analytics.Actors.Storage;

// Node registrations, cluster events, the lease, and the Kafka cluster that the nodes use.
partial class CheckpointStore
{
    public ValueTask<IReadOnlyList<NodeRow>> RegisterAsync(NodeEntry entry, CancellationToken cancellation) =>
        WriteClusterAsync(
            async session =>
            {
                var nodes = await NodeQueries.RegisterAsync(session, entry).ConfigureAwait(false);
                if (ChangeLogs is not null) StartBackgroundCompaction(ChangeLogs);
                return nodes;
            },
            cancellation);

    public ValueTask<IReadOnlyList<NodeRow>> ReadNodesAsync(CancellationToken cancellation) =>
        QueryAsync(NodeQueries.ReadAsync, cancellation);

    public ValueTask NoteRivalAsync(string node, string rival, CancellationToken cancellation) =>
        WriteClusterAsync(session => NodeReports.WriteRival(session, node, rival), cancellation);

    public ValueTask<IReadOnlyList<ShardOwnerRow>> ReadOwnersAsync(CancellationToken cancellation) =>
        QueryAsync(NodeQueries.ReadOwnersAsync, cancellation);

    public ValueTask<IReadOnlyList<ShardId>> FenceNodeAsync(string node, string by, CancellationToken cancellation)
    {
        ArgumentException.ThrowIfNullOrEmpty(node);
        return WriteClusterAsync(session => NodeQueries.FenceAsync(session, node, by), cancellation);
    }

    public ValueTask ForgetNodeAsync(string node, CancellationToken cancellation) =>
        WriteClusterAsync(session => NodeQueries.Forget(session, node), cancellation);

    public ValueTask AppendEventsAsync(IReadOnlyList<ClusterEvent> events, CancellationToken cancellation) =>
        events.Count == 0 ? ValueTask.CompletedTask : WriteClusterAsync(session => NodeQueries.Append(session, events), cancellation);

    public ValueTask<IReadOnlyList<NumberedEvent>> ReadEventsAsync(long? after, int limit, CancellationToken cancellation) =>
        QueryAsync(session => NodeQueries.ReadEventsAsync(session, after, limit), cancellation);

    /// <summary>Stores the counters of a node's process by the start of their time step, and deletes the earlier steps of all processes.</summary>
    public ValueTask SaveActivityAsync(string session, IReadOnlyList<(long StartMs, string Counters)> steps, long keptFromMs, CancellationToken cancellation) =>
        ChangeAsync(opened => NodeQueries.SaveActivity(opened, session, steps, keptFromMs), cancellation);

    public ValueTask<List<(string Session, string Counters)>> ReadActivityAsync(long fromMs, CancellationToken cancellation) => QueryAsync(
        session => session.ReadAsync("SELECT session, counters FROM node_activity WHERE start_ms >= $1", row => (row.Text(0), row.Text(1)), fromMs),
        cancellation);

    public ValueTask<string> FoundAsync(string session, string cluster, IReadOnlyCollection<Heartbeat> dead, CancellationToken cancellation) =>
        WriteClusterAsync(opened => MembershipQueries.FoundAsync(opened, session, cluster, dead), cancellation);

    public ValueTask<bool> LeaseAsync(string member, TimeSpan duration, CancellationToken cancellation) =>
        WriteClusterAsync(session => MembershipQueries.LeaseAsync(session, member, duration), cancellation);

    public ValueTask ReleaseLeaseAsync(string member, CancellationToken cancellation) =>
        WriteClusterAsync(session => MembershipQueries.ReleaseLease(session, member), cancellation);

    public ValueTask<bool> NoteRemovedAsync(string by, IReadOnlyList<string> members, CancellationToken cancellation) =>
        WriteClusterAsync(session => MembershipQueries.NoteRemovedAsync(session, by, members), cancellation);

    /// <summary>Returns the id of the store's Kafka cluster, or null if it has recorded none.</summary>
    public ValueTask<string?> ReadClusterIdAsync(CancellationToken cancellation) => QueryAsync(BrokerQueries.ReadClusterIdAsync, cancellation);

    /// <inheritdoc cref="BrokerAdoption.AppliedUntilMs"/>
    public ValueTask<long?> ReadAppliedUntilAsync(CancellationToken cancellation) => QueryAsync(BrokerQueries.ReadAppliedUntilAsync, cancellation);

    /// <inheritdoc cref="BrokerQueries.ProposeAsync"/>
    public ValueTask<IReadOnlyList<string>> ProposeClusterAsync(string node, string nodeSession, string clusterId, CancellationToken cancellation) =>
        ChangeAsync(session => BrokerQueries.ProposeAsync(session, node, nodeSession, clusterId), cancellation);

    /// <inheritdoc cref="BrokerQueries.AdoptAsync"/>
    public ValueTask<bool> AdoptClusterAsync(BrokerAdoption adoption, CancellationToken cancellation) =>
        ChangeAsync(session => BrokerQueries.AdoptAsync(session, adoption), cancellation);

    public async ValueTask<StoredSources> ReadSourcesAsync(CancellationToken cancellation) =>
        await AdministerAsync(BrokerQueries.ReadSourcesAsync, force: null, cancellation, commits: _ => false).ConfigureAwait(false);

    public async ValueTask<StoreRenewal> SwitchBrokersAsync(BrokerSwitch change, CancellationToken cancellation) =>
        await AdministerAsync(session => BrokerQueries.SwitchAsync(session, change), force: null, cancellation).ConfigureAwait(false);

    private ValueTask<T> WriteClusterAsync<T>(Func<StoreSession, ValueTask<T>> work, CancellationToken cancellation) =>
        ChangeAsync(work, cancellation, WriteKind.Nodes);

    private ValueTask WriteClusterAsync(Action<StoreSession> work, CancellationToken cancellation) => ChangeAsync(work, cancellation, WriteKind.Nodes);
}
