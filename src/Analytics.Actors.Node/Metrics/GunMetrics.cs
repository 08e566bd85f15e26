using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Analytics.Actors.Core;

namespace Analytics.Actors.Node.Metrics;

/// <summary>The number of guns in each state. A node reports only the shards that it owns, so the sum over the nodes counts each gun once.</summary>
internal sealed class GunMetrics
{
    private readonly ConcurrentDictionary<ShardId, IReadOnlyList<KeyValuePair<string, long>>> byShard = [];

    public GunMetrics(Meter meter) => meter.CreateObservableGauge("data_analysis_guns", Measure, null,
        "Number of connectors in the shards that this node owns, including passivated stations, by state: available, occupied, faulted, "
        + "unavailable, offline and unknown. It requires the OCPP view availability.");

    public void Set(ShardId shard, IReadOnlyList<KeyValuePair<string, long>> countByState) => byShard[shard] = countByState;

    public void Remove(ShardId shard) => byShard.TryRemove(shard, out _);

    private IEnumerable<Measurement<long>> Measure() =>
        from count in byShard.Values.SelectMany(counts => counts)
        group count.Value by count.Key into state
        select new Measurement<long>(state.Sum(), new KeyValuePair<string, object?>("state", state.Key));
}
