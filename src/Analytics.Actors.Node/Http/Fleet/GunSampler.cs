using Analytics.Actors.Core;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Metrics;

namespace Analytics.Actors.Node.Http.Fleet;

/// <summary>Counts the guns of a node's shards by state, for a scrape of the metrics.</summary>
internal sealed class GunSampler(IShardAccess node)
{
    private readonly GunMetrics metrics = node.Observer.Metrics.Guns;
    private readonly FleetReader fleet = new(node.Stored, TimeProvider.System, pauseFactor: 200, maxAge: TimeSpan.FromMinutes(1));

    public async Task SampleAsync(IReadOnlySet<ShardId> owned, CancellationToken ending)
    {
        var views = ReliabilityViews.AvailabilityOf(node.Pipeline);
        List<ShardId> shards = [.. owned.OrderBy(shard => shard.Value)];
        if (views.Count == 0)
        {
            shards.ForEach(metrics.Remove);
            return;
        }

        // A read can outlast the scrape that started it. Its result then stands until the next read completes.
        if (fleet.LastCompleted is { } earlier && earlier.Request.Views.SequenceEqual(views)) Publish(earlier);
        Publish(await fleet.ReadAsync(FleetRequest.Of(node, views, shards)).WaitAsync(ending).ConfigureAwait(false));

        void Publish(FleetSnapshot snapshot)
        {
            var stations = snapshot.Stations.ToLookup(station => station.Shard);
            foreach (var shard in snapshot.Request.Shards.Where(owned.Contains)) metrics.Set(shard, FleetViews.CountByState(stations[shard.Value]));
        }
    }
}
