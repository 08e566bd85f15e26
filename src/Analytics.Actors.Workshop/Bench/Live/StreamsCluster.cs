using System.Globalization;
using Analytics.Actors.Workshop.Bench.Peers;

namespace Analytics.Actors.Workshop.Bench.Live;

/// <summary>Instances of the main job in Kafka Streams.</summary>
/// <param name="settings">Settings of Kafka Streams in the form KEY=VALUE.</param>
internal sealed class StreamsCluster(StreamsApplication application, IReadOnlyList<string> settings) : ILiveCluster
{
    // An instance does not report the end of a rebalance. This covers its start, and the rebalance that follows.
    private static readonly TimeSpan RebalanceTime = TimeSpan.FromSeconds(15);

    private readonly Dictionary<int, BenchProcess> instances = [];

    public IEnumerable<BenchProcess> Running => instances.Values;

    public Task StartAsync(int number, CancellationToken cancellation)
    {
        instances.Add(number, application.Start(number, settings));
        return Task.CompletedTask;
    }

    public async Task StopAsync(int number)
    {
        if (instances.Remove(number, out var instance)) await instance.DisposeAsync().ConfigureAwait(false);
    }

    public async Task KillAsync(int number)
    {
        await instances[number].KillAsync().ConfigureAwait(false);
        await StopAsync(number).ConfigureAwait(false);
    }

    public Task AwaitBalanceAsync(CancellationToken cancellation) => Task.Delay(RebalanceTime, cancellation);

    // See Split in Batches.java.
    public (int Partition, long Offset) RecordOf(string batchId)
    {
        var (offset, partition) = Math.DivRem(long.Parse(batchId, CultureInfo.InvariantCulture), LiveRun.Partitions);
        return ((int)partition, offset);
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(instances.Keys.ToList().Select(StopAsync)).ConfigureAwait(false);
        await application.DisposeAsync().ConfigureAwait(false);
    }
}
