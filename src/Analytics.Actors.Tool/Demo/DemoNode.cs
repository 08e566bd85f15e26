using System.Diagnostics;
using System.Globalization;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Hosting.Loop;
using Analytics.Actors.Node.Http;
using Analytics.Actors.Tool.Demo.Verification;

namespace Analytics.Actors.Tool.Demo;

/// <summary>A demo cluster that consists of one node in the demo's own process.</summary>
internal sealed class DemoNode(NodeHost node, NodeServer server) : IDemoCluster
{
    public int Nodes => 1;

    public int IdlePolls => 10;

    public bool HasFailed => node.Halted.IsCompleted;

    public string Addresses =>
        $"dashboard {server.Address}  health {server.Address}health  metrics {server.MetricsAddress}metrics  gRPC {server.GrpcAddress?.Authority}";

    public async Task StartAsync(CancellationToken cancellation)
    {
        await node.StartAsync(cancellation).ConfigureAwait(false);
        var waited = Stopwatch.StartNew();
        while (!await WatchAsync(node.IsReadyAsync()).ConfigureAwait(false))
        {
            if (waited.Elapsed > DemoRunner.StartLimit)
                throw new TimeoutException(
                    $"The node did not become ready within {DemoRunner.StartLimit.TotalSeconds:0} s. Check its log for the cause.");
            await Task.Delay(50, cancellation).ConfigureAwait(false);
        }
    }

    public Task<string> PendingWorkAsync() => WatchAsync(DescribePendingWorkAsync());

    public Task<long> AppliedEventsAsync(IReadOnlySet<string> sources) => WatchAsync(node.Running!.Shards.SumAsync(shard =>
        shard.AppliedByTopic.Where(topic => sources.Contains(topic.Key)).Sum(topic => topic.Value)));

    public Task<IReadOnlyList<AppliedChecksum>> ChecksumsAsync() => WatchAsync(node.Running!.Shards
        .SelectManyAsync(shard => shard.Applied.Where(events => events.Count > 0)
            .Select(events => AppliedChecksum.Of(shard.Id, events.Source, events.Count, events.Hash))));

    public Task<DemoActivity> ReadAsync() => WatchAsync(ReadActivityAsync());

    public Task<IReadOnlyList<string>> StopAsync() => node.StopAsync();

    public async ValueTask DisposeAsync()
    {
        await server.DisposeAsync().ConfigureAwait(false);
        await node.DisposeAsync().ConfigureAwait(false);
    }

    private async Task<T> WatchAsync<T>(Task<T> query) => await node.WatchAsync(query).ConfigureAwait(false) is { } reason
        ? throw new InvalidOperationException(
            $"The demo's node has stopped. {reason.TrimEnd('.')}. Run the demo with --keep DIR to keep the node's log.")
        : await query.ConfigureAwait(false);

    private async Task<string> DescribePendingWorkAsync()
    {
        var shards = await node.Running!.Shards.SelectAsync(shard => (
            Calls: shard.Residents.Sum(station => station.CallCount),
            Batches: shard.Batches.UnfinishedCount + shard.Batches.WaitingRevisions,
            Outputs: shard.OutboxCount,
            Timers: shard.Residents.Count(station => station.NextDueMs is { } due && due - DemoFeed.NowMs < 2_000)))
            .ConfigureAwait(false);
        if (shards.Count < node.Options.Shards) return $"only {shards.Count} of {node.Options.Shards} shards are running";
        var calls = shards.Sum(shard => shard.Calls);
        var batches = shards.Sum(shard => shard.Batches);
        var outputs = shards.Sum(shard => shard.Outputs);
        var timers = shards.Sum(shard => shard.Timers);
        if (calls + batches + outputs + timers > 0)
            return string.Create(CultureInfo.InvariantCulture,
                $"{calls} pending calls, {batches} open batches, {outputs} unsent outputs, {timers} stations with a timer that is due");
        var lag = (await LagsAsync().ConfigureAwait(false)).Values.Sum();
        return lag == 0 ? "" : $"lag of {lag} records";
    }

    private async Task<DemoActivity> ReadActivityAsync()
    {
        var counters = node.Context.Observer.Metrics;
        var activity = new DemoActivity
        {
            FetchedByTopic = counters.FetchedByTopic,
            UploadsByTopic = counters.UploadsByTopic,
            Calls = counters.Calls,
            BatchesWhole = counters.BatchesWhole,
            BatchesCompleted = counters.BatchesCompleted,
            BatchesTimedOut = counters.BatchesTimedOut,
            Missing = counters.Missing,
        };
        if (node.Running?.Shards is not { } shards) return activity;
        var stations = (int)await shards.SumAsync(shard => shard.StationCount).ConfigureAwait(false);
        var open = (await shards.SelectManyAsync(shard => shard.Batches.Unfinished.Select(batch => batch.Module)).ConfigureAwait(false))
            .GroupBy(module => module)
            .ToDictionary(group => group.Key, group => group.LongCount());
        return activity with { Stations = stations, OpenBatchesByModule = open, LagByTopic = await LagsAsync().ConfigureAwait(false) };
    }

    private async Task<Dictionary<string, long>> LagsAsync() => (await node.Running!.Progress.SourcesAsync().ConfigureAwait(false))
        .GroupBy(position => position.Partition.Topic)
        .ToDictionary(group => group.Key, group => group.Sum(position => Math.Max(0, (position.End ?? position.Next) - position.Next)),
            StringComparer.Ordinal);
}
