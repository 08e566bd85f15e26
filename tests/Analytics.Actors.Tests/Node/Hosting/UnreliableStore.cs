using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Tests.Kafka;

namespace Analytics.Actors.Tests.Node.Hosting;

/// <summary>One node's connection to the store, which a test can interrupt.</summary>
internal sealed class UnreliableStore(IClusterStore inner) : IClusterStore
{
    public bool IsUnavailable { get; set; }

    /// <summary>A task that heartbeats wait for. It simulates a request that is lost without an error.</summary>
    public Task Stall { get; set; } = Task.CompletedTask;

    /// <summary>A task that heartbeats wait for, starting with the first heartbeat that names the node's cluster.</summary>
    public Task MemberStall { get; set; } = Task.CompletedTask;

    /// <summary>A task that lease requests wait for. The store records whether a request was abandoned before the task completed.</summary>
    public Task LeaseStall { get; set; } = Task.CompletedTask;
    public EventLog<bool> LeasesAbandoned { get; } = new();

    /// <summary>The entries that the node has registered.</summary>
    public EventLog<NodeEntry> Registrations { get; } = new();

    public async ValueTask<IReadOnlyList<NodeRow>> RegisterAsync(NodeEntry entry, CancellationToken cancellation)
    {
        await Stall.WaitAsync(cancellation);
        if (entry.Member.Cluster.Length > 0) await MemberStall.WaitAsync(cancellation);
        var rows = await Try(() => inner.RegisterAsync(entry, cancellation));
        Registrations.Add(entry);
        return rows;
    }

    public ValueTask<IReadOnlyList<NodeRow>> ReadNodesAsync(CancellationToken cancellation) => Try(() => inner.ReadNodesAsync(cancellation));

    public ValueTask<IReadOnlyList<ShardOwnerRow>> ReadOwnersAsync(CancellationToken cancellation) => Try(() => inner.ReadOwnersAsync(cancellation));

    public ValueTask<IReadOnlyList<ShardId>> FenceNodeAsync(string node, string by, CancellationToken cancellation) =>
        Try(() => inner.FenceNodeAsync(node, by, cancellation));

    public ValueTask ForgetNodeAsync(string node, CancellationToken cancellation) => Try(() => inner.ForgetNodeAsync(node, cancellation));

    public ValueTask AppendEventsAsync(IReadOnlyList<ClusterEvent> events, CancellationToken cancellation) =>
        Try(() => inner.AppendEventsAsync(events, cancellation));

    public ValueTask<IReadOnlyList<NumberedEvent>> ReadEventsAsync(long? after, int limit, CancellationToken cancellation) =>
        Try(() => inner.ReadEventsAsync(after, limit, cancellation));

    public ValueTask<string> FoundAsync(string session, string cluster, IReadOnlyCollection<Heartbeat> dead, CancellationToken cancellation) =>
        Try(() => inner.FoundAsync(session, cluster, dead, cancellation));

    public async ValueTask<bool> LeaseAsync(string member, TimeSpan duration, CancellationToken cancellation)
    {
        try
        {
            await LeaseStall.WaitAsync(cancellation);
        }
        catch (OperationCanceledException)
        {
            LeasesAbandoned.Add(true);
            throw;
        }

        return await Try(() => inner.LeaseAsync(member, duration, cancellation));
    }

    public ValueTask ReleaseLeaseAsync(string member, CancellationToken cancellation) => Try(() => inner.ReleaseLeaseAsync(member, cancellation));

    public ValueTask<bool> NoteRemovedAsync(string by, IReadOnlyList<string> members, CancellationToken cancellation) =>
        Try(() => inner.NoteRemovedAsync(by, members, cancellation));

    public ValueTask NoteRivalAsync(string node, string rival, CancellationToken cancellation) => Try(() => inner.NoteRivalAsync(node, rival, cancellation));

    private T Try<T>(Func<T> operation) => IsUnavailable ? throw new StoreUnavailableException("away") : operation();
}
