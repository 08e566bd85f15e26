using Analytics.Actors.Core;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Http.Peers;
using Analytics.Actors.Node.Notifications;
using Analytics.Actors.Storage;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Http.Fleet;

/// <summary>
/// Runs the notifiers of a node. Only the node that runs shard 0 sends, so the placement of shards also elects the sender. It reads the
/// fleet from the store, and therefore never delays a shard.
/// </summary>
internal sealed class FleetNotifier : IAsyncDisposable
{
    private readonly NodeFacade node;
    private readonly NodePeers peers;
    private readonly FleetReader reader;
    private readonly SilenceClassifier classifier = new();
    private readonly CancellationTokenSource stopping = new();
    private readonly Task running;

    public FleetNotifier(NodeFacade node, CheckpointStore store, ILoggerFactory logging)
    {
        this.node = node;
        var logger = logging.CreateLogger("Analytics.Actors.Notifications");
        peers = new NodePeers(
            node.Options.NodeId, node.Options.Access, () => node.Cluster?.Rows ?? [], logger, node.QueryTimeout(NodePeers.DefaultTimeout));
        // A snapshot expires within the shortest interval, so two comparisons of one target never share it.
        reader = new FleetReader(node.Stored, TimeProvider.System, pauseFactor: 1, maxAge: TimeSpan.FromSeconds(1));
        var context = new NotifierContext(
            ReadAsync, store, () => node.StoreId, node.Observer.Metrics.Notifications, logger, TimeProvider.System);
        running = Task.WhenAll(node.Options.Notifications.Select(target => new TargetNotifier(target, context).RunAsync(stopping.Token)));
    }

    public async ValueTask DisposeAsync()
    {
        await stopping.CancelAsync().ConfigureAwait(false);
        await running.ConfigureAwait(false);
        stopping.Dispose();
        peers.Dispose();
    }

    private async Task<FleetObservation> ReadAsync(CancellationToken cancellation)
    {
        if (node.IsStopping || !await NodeApi.RunsAsync(node, new ShardId(0)).WaitAsync(cancellation).ConfigureAwait(false))
            return new FleetObservation.NotResponsible();
        var views = ReliabilityViews.AvailabilityOf(node.Pipeline);
        if (views.Count == 0)
            return new FleetObservation.Unreliable(
                "The pipeline has no states of connectors. Declare a topic with \"ocpp\": \"availability\".");
        var freshness = await FleetFreshness.ReadAsync(node, node, peers, views, node.Options.Shards, cancellation).WaitAsync(cancellation)
            .ConfigureAwait(false);
        if (freshness.Delays.FirstOrDefault() is { } delay) return new FleetObservation.Unreliable(delay);

        var fleet = await reader.ReadAsync(FleetRequest.Of(node, views)).WaitAsync(cancellation).ConfigureAwait(false);
        var (silences, partitions) = classifier.Classify(freshness, topic => node.Pipeline.FindKafkaTopic(topic) is { Keyed: true });
        var connectors =
            from station in fleet.Stations
            from gun in station.Guns
            where gun.Current is not null
            let isPartitionSilent = partitions.Contains((gun.Source, node.Options.ShardOf(gun.Charger).Value))
            let connector = ConnectorState.Of(new ConnectorId(station.Id, gun.Charger, gun.Name), gun.Current!, gun.DownSinceMs, isPartitionSilent)
            select connector with { Site = gun.Site, IsHidden = connector.IsHidden || gun.IsExcluded };
        var own = peers.Rows.FirstOrDefault(row => row.Entry.Node == node.Options.NodeId)?.Entry.Address;
        return new FleetObservation.Current(
            fleet.AtMs, [.. connectors], silences, node.Options.Roles.Api && own is { Length: > 0 } ? new Uri(own) : null);
    }
}
