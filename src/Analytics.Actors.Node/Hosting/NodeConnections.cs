using Analytics.Actors.Core;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Hosting.Brokers;
using Analytics.Actors.Node.Hosting.Consuming;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Node.LogEvents;
using Analytics.Actors.Node.Membership;
using Analytics.Actors.Node.Membership.Questions;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Hosting;

/// <summary>
/// The result of the first startup phase: the store is open, the node is registered in it, and the node is joining its cluster.
/// The node can stay in this phase for a long time, for example while Kafka is unreachable.
/// </summary>
internal sealed class NodeConnections
{
    private readonly ILogger logger;
    private readonly NodeObserver observer;

    /// <param name="identity">What the node publishes about itself in the store.</param>
    /// <param name="isRunning">Whether startup has finished. Only then do silent brokers make the node give up its shards.</param>
    public NodeConnections(NodeContext context, StoreIdentity store, NodeIdentity identity, Func<bool> isRunning, QuestionHandler questions)
    {
        var options = context.Options;
        var dependencies = context.Dependencies;
        logger = context.Logger;
        observer = context.Observer;
        Store = store;
        Registrar = new ClusterRegistrar(dependencies.Store, identity, dependencies.Time, logger);
        var member = new ClusterSystemSettings(
            TransportSetup.Of(options, Registrar.IsTrustedAsync), options.Roles.Names, options.Shards, options.StopDeadline,
            Registrar.Store,
            dependencies.Logging, dependencies.Akka, dependencies.MembershipTime, dependencies.Application?.Root) { Questions = questions };
        // Created after the certificates have been read, so that an unreadable certificate does not leave a Kafka client open.
        Lookup = new PositionLookup(context.Kafka, ShardSettings.PositionsGroupOf(options.Group), context.KafkaLog);
        Brokers = new BrokerProbe(Lookup, context.Kafka.Connections!, $"{options.Group}.dead-letters", dependencies.Time);
        Guard = new BrokerGuard(context, Registrar, Lookup);
        Claims = new ClaimWatch(context, store.StoreId, Registrar, Lookup);
        Membership = new ClusterMembership(member, Registrar, options.Cluster.Seeds, () => isRunning() ? Brokers.UnusableFor : null, logger);
        context.Observer.ClusterListener = Registrar.Report;
        Activity = new ActivityArchive(observer.LastHour, dependencies.Store, Registrar.Session, dependencies.Time);
        Registrar.HeartbeatStored += () => _ = Activity.Save();
        Registrar.Vanished += row => observer.NodeLost($"Node {row.Entry.Node} has sent no heartbeat since "
            + $"{RecordTimestamp.Format(dependencies.Time.GetUtcNow().ToUnixTimeMilliseconds() - row.AgeMs)}. Other nodes take over its shards.");
        Registrar.Start();
        Membership.Start();
    }

    public StoreIdentity Store { get; }

    /// <summary>Writes this node's row and the cluster events to the store, and reads the rows of the other nodes.</summary>
    public ClusterRegistrar Registrar { get; }

    public ActivityArchive Activity { get; }
    public ClusterMembership Membership { get; }
    public PositionLookup Lookup { get; }
    public BrokerProbe Brokers { get; }
    public BrokerGuard Guard { get; }
    public ClaimWatch Claims { get; }

    /// <summary>
    /// Declares this node or another node down, whether it is alive or not. From then on the store rejects its checkpoints, and other nodes
    /// take over its shards immediately. Its process exits with code 1 as soon as it finds out.
    /// </summary>
    /// <returns>The shards that were fenced.</returns>
    /// <exception cref="StoreUnavailableException">The store is unreachable.</exception>
    public async Task<IReadOnlyList<ShardId>> DownAsync(string node, string by, CancellationToken cancellation)
    {
        var fenced = await Registrar.FenceAsync(node, by, cancellation).ConfigureAwait(false);
        if (Registrar.Rows.FirstOrDefault(row => row.Entry.Node == node) is { } row) Membership.Remove(row.Entry.Member.Address);
        logger.NodeDown(node, by, fenced.Count == 0 ? "none" : string.Join(", ", fenced));
        observer.NodeLost($"Node {node} was declared down by {by}.");
        Registrar.Wake();
        return fenced;
    }

    /// <summary>Stops the actor system and records in the store that the node has left.</summary>
    /// <param name="unfinished">The work that the shutdown did not finish.</param>
    public async Task DeregisterAsync(IEnumerable<string> unfinished)
    {
        await Task.WhenAll(Activity.FlushAsync(), Membership.DisposeAsync().AsTask()).ConfigureAwait(false);
        if (!await Registrar.LeaveAsync(string.Join("; ", unfinished)).ConfigureAwait(false))
            logger.LeaveNotStored();
    }
}
