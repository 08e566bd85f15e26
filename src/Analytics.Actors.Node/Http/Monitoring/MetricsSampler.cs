using System.Runtime.InteropServices;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Views;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Hosting.Loop;
using Analytics.Actors.Node.Http.Fleet;
using Analytics.Actors.Node.Metrics;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Node.Http.Monitoring;

/// <summary>
/// Samples the metrics that are not updated by events: sizes, lag, ownership and the shards' own counters. It runs on each scrape and
/// queries one shard at a time, so that records are processed in between. A metric that cannot be sampled in time keeps its last value.
/// </summary>
internal sealed class MetricsSampler(IShardAccess node) : IDisposable
{
    private readonly NodeMetrics metrics = node.Observer.Metrics;
    private readonly SemaphoreSlim sampling = new(1);
    private readonly Dictionary<string, long> applied = new(StringComparer.Ordinal);
    private readonly GunSampler guns = new(node);
    private HashSet<ShardId> owned = [];
    private HashSet<TopicPartition> lagging = [];

    public async Task SampleAsync(TimeSpan limit)
    {
        if (node.Shards is not { } shards || !await sampling.WaitAsync(limit).ConfigureAwait(false)) return;
        try
        {
            using var ending = new CancellationTokenSource(limit);
            await SampleShardsAsync(shards, ending.Token).ConfigureAwait(false);
            await Task.WhenAll(SampleLagsAsync(ending.Token), guns.SampleAsync(owned, ending.Token)).ConfigureAwait(false);
        }
        catch (StoreUnavailableException)
        {
            // The health report and the checkpoint metrics show the outage.
        }
        catch (OperationCanceledException)
        {
            // The time limit has expired, or the loop has ended.
        }
        catch (ObjectDisposedException)
        {
            // A consumer has stopped concurrently.
        }
        finally
        {
            sampling.Release();
        }
    }

    public void Dispose() => sampling.Dispose();

    private async Task SampleShardsAsync(ShardRouter shards, CancellationToken ending)
    {
        var counts = await shards.AppliedByTopicAsync().WaitAsync(ending).ConfigureAwait(false);
        var running = await shards.SelectAsync(shard => (shard.Id, shard.Epoch, shard.Calls.InputBytes)).WaitAsync(ending).ConfigureAwait(false);
        foreach (var (topic, count) in counts)
        {
            metrics.RecordsApplied(topic, count - applied.GetValueOrDefault(topic));
            applied[topic] = count;
        }

        var pending = await node.PendingCallsAsync().WaitAsync(ending).ConfigureAwait(false);
        metrics.PendingCalls(pending.Count, pending.OldestSeconds ?? 0);
        metrics.PendingInputs(running.Sum(shard => shard.InputBytes));
        var now = running.Select(shard => shard.Id).ToHashSet();
        foreach (var lost in owned.Except(now)) metrics.ShardLost(lost);
        owned = now;
        foreach (var (id, epoch, _) in running)
        {
            metrics.ShardOwned(id, epoch);
            var (stations, bytes) = await shards.AskShard(id, shard => shard is null ? (0, []) : ((int)shard.StationCount, WindowBytesOf(shard)))
                .WaitAsync(ending).ConfigureAwait(false);
            metrics.Stations(id, stations);
            foreach (var topic in node.Pipeline.Topics.Keys) metrics.WindowCache(id, topic, bytes.GetValueOrDefault(topic));
        }
    }

    // This runs on the executor for every resident station, so it allocates nothing per window.
    private static Dictionary<string, long> WindowBytesOf(ReadOnlyShard shard)
    {
        Dictionary<string, long> bytes = new(StringComparer.Ordinal);
        foreach (var station in shard.Residents)
            foreach (var window in station.Windows) Add(window);
        foreach (var window in shard.Globals) Add(window);
        return bytes;

        void Add(TopicWindow window) => CollectionsMarshal.GetValueRefOrAddDefault(bytes, window.Topic.Name, out _) += window.SizeBytes;
    }

    private async Task SampleLagsAsync(CancellationToken ending)
    {
        var positions = await node.Progress.SourcesAsync().WaitAsync(ending).ConfigureAwait(false);
        metrics.WarmRecords(positions.Sum(position => node.Progress.WarmAfter(position.Partition, position.Next)));
        HashSet<TopicPartition> now = [];
        foreach (var (partition, next, end) in positions)
        {
            if (end is null) continue;
            now.Add(partition);
            metrics.Lag(partition.Topic, partition.Partition, Math.Max(0, end.Value - next));
        }

        foreach (var lost in lagging.Except(now)) metrics.PartitionLost(lost.Topic, lost.Partition);
        lagging = now;
    }
}
