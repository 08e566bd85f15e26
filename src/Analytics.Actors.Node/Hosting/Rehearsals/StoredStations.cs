using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Storage;

namespace Analytics.Actors.Node.Hosting.Rehearsals;

/// <summary>Selects and reads the stations of a rehearsal. It uses only the store, so it cannot change or delay a shard.</summary>
internal sealed class StoredStations(CheckpointStore store, NodeOptions options, PipelineConfiguration pipeline)
{
    public const int SampleMax = 1_000;

    /// <summary>Returns a sample of the stations that have data of these topics, and the number of all such stations. Every node gets the same one.</summary>
    public async Task<(List<string> Sample, int Total)> SampleAsync(IEnumerable<string> topics, CancellationToken cancellation)
    {
        var suffixes = topics.Select(topic => StationRows.WindowKey("", topic)).ToList();
        List<(string Key, int Rank)> sample = [];
        var total = 0;
        for (var shard = 0; shard < options.Shards; shard++)
        {
            var keys = await store.ReadKeysAsync(new ShardId(shard), EntityKind.Window, suffixes, cancellation).ConfigureAwait(false);
            total += keys.DistinctBy(StationRows.StationOf).Count();
            var byTopic = sample.Select(row => row.Key).Concat(keys).GroupBy(key => StationRows.NameOf(key).ToString());
            sample = [.. byTopic.SelectMany(Rank)];
        }

        // The topics take turns, so the few stations with a battery are not crowded out.
        return ([.. sample.OrderBy(row => row.Rank).Select(row => StationRows.StationOf(row.Key)).Distinct().Take(SampleMax)], total);
    }

    /// <summary>Omits paused stations, whose modules an operator does not want to be called.</summary>
    public async Task<List<StoredStation>> ReadAsync(IEnumerable<string> stations, CancellationToken cancellation)
    {
        List<StoredStation> found = [];
        foreach (var ids in stations.GroupBy(options.ShardOf))
        {
            var own = await store.ReadEntitiesAsync(ids.Key, EntityKind.Station, [.. ids], cancellation).ConfigureAwait(false);
            var globals = await store.ReadEntitiesAsync(ids.Key, EntityKind.Global, null, cancellation).ConfigureAwait(false);
            var windowKeys = StationRows.WindowKeys(ids, pipeline);
            var windows = await store.ReadEntitiesAsync(ids.Key, EntityKind.Window, windowKeys, cancellation).ConfigureAwait(false);
            var windowsOf = windows.ToLookup(row => StationRows.StationOf(row.Key));
            var paused = own.Where(StationRows.IsPaused).Select(row => row.Key);
            found.AddRange(ids.Except(paused).Select(id => new StoredStation(id, [.. windowsOf[id]], globals)));
        }

        return found;
    }

    // The order of the stations' hashes is the same on every node.
    private static IEnumerable<(string Key, int Rank)> Rank(IEnumerable<string> windowKeys) =>
        windowKeys.OrderBy(key => Murmur2.Partition(StationRows.StationOf(key), int.MaxValue)).Take(SampleMax).Select((key, rank) => (key, rank));
}
