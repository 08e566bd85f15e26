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

    public Task Failure => node.Failure;

    public string Addresses =>
        $"dashboard {server.Address}  health {server.Address}health  metrics {server.MetricsAddress}metrics  gRPC {server.GrpcAddress?.Authority}";

    public async Task StartAsync(CancellationToken cancellation)
    {
        await node.StartAsync(cancellation).ConfigureAwait(false);
        var waited = Stopwatch.StartNew();
        while (!await node.IsReadyAsync().ConfigureAwait(false))
        {
            if (node.Failure.IsFaulted) await node.Failure.ConfigureAwait(false);
            if (waited.Elapsed > DemoRunner.StartLimit)
                throw new TimeoutException($"The node did not become ready within {DemoRunner.StartLimit.TotalSeconds:0} s. Check its log for the cause.");
            await Task.Delay(50, cancellation).ConfigureAwait(false);
        }
    }

    public async Task<string> PendingWorkAsync()
    {
        var shards = await node.Running!.Shards.SelectAsync(shard => (
            Calls: shard.Stations.Values.Sum(station => station.TriggerCount),
            Batches: shard.Batches.Batches.Count + shard.Batches.WaitingRevisions,
            Outputs: shard.Outputs.Outbox.Count,
            Buffered: shard.Stations.Values.Count(station => station.NextDueMs is { } due && due - DemoFeed.NowMs < 2_000))).ConfigureAwait(false);
        var (calls, batches) = (shards.Sum(shard => shard.Calls), shards.Sum(shard => shard.Batches));
        var (outputs, buffered) = (shards.Sum(shard => shard.Outputs), shards.Sum(shard => shard.Buffered));
        if (calls + batches + outputs + buffered > 0)
            return string.Create(CultureInfo.InvariantCulture,
                $"{calls} pending calls, {batches} open batches, {outputs} unsent outputs, {buffered} stations with buffered charging orders");
        var lag = (await LagsAsync().ConfigureAwait(false)).Values.Sum();
        return lag == 0 ? "" : $"lag of {lag} records";
    }

    public Task<long> AppliedEventsAsync(IReadOnlySet<string> sources) => node.Running!.Shards.SumAsync(shard =>
        shard.AppliedByTopic.Where(topic => sources.Contains(topic.Key)).Sum(topic => topic.Value));

    public Task<IReadOnlyList<AppliedChecksum>> ChecksumsAsync() => node.Running!.Shards
        .SelectManyAsync(shard => shard.DedupOffsets.Sources.Where(mark => mark.Log != shard.BatchLog && mark.Mark.AppliedCount > 0)
            .Select(mark => AppliedChecksum.Of(shard.Id, mark.Source, mark.Mark.AppliedCount, mark.Mark.AppliedHash)));

    public async Task<DemoActivity> ReadAsync()
    {
        var counters = node.Context.Observer.Metrics;
        var activity = new DemoActivity
        {
            FetchedByTopic = counters.FetchedByTopic,
            UploadsByTopic = counters.UploadsByTopic,
            Calls = counters.Calls,
            BatchesCompleted = counters.BatchesCompleted,
            BatchesTimedOut = counters.BatchesTimedOut,
            Missing = counters.Missing,
        };
        if (node.Running?.Shards is not { } shards) return activity;
        var stations = (int)await shards.SumAsync(shard => shard.StationCount).ConfigureAwait(false);
        var open = (await shards.SelectManyAsync(shard => shard.Batches.Batches.Keys).ConfigureAwait(false)).GroupBy(key => key.Module)
            .ToDictionary(group => group.Key, group => group.LongCount());
        return activity with { Stations = stations, OpenBatchesByModule = open, LagByTopic = await LagsAsync().ConfigureAwait(false) };
    }

    public Task<IReadOnlyList<string>> StopAsync() => node.StopAsync();

    public async ValueTask DisposeAsync()
    {
        await server.DisposeAsync().ConfigureAwait(false);
        await node.DisposeAsync().ConfigureAwait(false);
    }

    private async Task<Dictionary<string, long>> LagsAsync() => (await node.Running!.Progress.SourcesAsync().ConfigureAwait(false))
        .GroupBy(position => position.Partition.Topic)
        .ToDictionary(group => group.Key, group => group.Sum(position => Math.Max(0, (position.End ?? position.Next) - position.Next)), StringComparer.Ordinal);
}
