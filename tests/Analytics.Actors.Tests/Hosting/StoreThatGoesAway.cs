using Analytics.Actors.Core;
using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Cluster;
using Analytics.Actors.Tests.Kafka;

namespace Analytics.Actors.Tests.Hosting;

/// <summary>One node's way to the store, which the test cuts.</summary>
internal sealed class StoreThatGoesAway(IClusterStore inner) : IClusterStore
{
    public bool IsAway { get; set; }

    /// <summary>Heartbeats wait for it: what was sent is lost, and nobody says so.</summary>
    public Task Silence { get; set; } = Task.CompletedTask;

    /// <summary>The same, from the first heartbeat on that says of which cluster the node is a member.</summary>
    public Task SilenceToMember { get; set; } = Task.CompletedTask;

    /// <summary>What a wish for the lease waits for, and whether it was given up before.</summary>
    public Task LeaseSilence { get; set; } = Task.CompletedTask;
    public EventLog<bool> LeasesGivenUp { get; } = new();

    /// <summary>What the node has written of itself.</summary>
    public EventLog<NodeEntry> Told { get; } = new();

    public async ValueTask<IReadOnlyList<NodeRow>> RegisterAsync(NodeEntry entry, CancellationToken cancellation)
    {
        await Silence.WaitAsync(cancellation);
        if (entry.Member.Cluster.Length > 0) await SilenceToMember.WaitAsync(cancellation);
        var rows = await Try(() => inner.RegisterAsync(entry, cancellation));
        Told.Add(entry);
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

    public ValueTask<string> FoundAsync(string session, string cluster, CancellationToken cancellation) =>
        Try(() => inner.FoundAsync(session, cluster, cancellation));

    public async ValueTask<bool> LeaseAsync(string member, TimeSpan duration, CancellationToken cancellation)
    {
        try
        {
            await LeaseSilence.WaitAsync(cancellation);
        }
        catch (OperationCanceledException)
        {
            LeasesGivenUp.Add(true);
            throw;
        }

        return await Try(() => inner.LeaseAsync(member, duration, cancellation));
    }

    public ValueTask ReleaseLeaseAsync(string member, CancellationToken cancellation) => Try(() => inner.ReleaseLeaseAsync(member, cancellation));

    public ValueTask NoteRemovedAsync(IReadOnlyList<string> members, CancellationToken cancellation) =>
        Try(() => inner.NoteRemovedAsync(members, cancellation));

    private T Try<T>(Func<T> operation) => IsAway ? throw new StoreUnavailableException("away") : operation();
}
