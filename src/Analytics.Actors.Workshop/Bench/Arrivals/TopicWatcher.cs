using Analytics.Actors.Core;

namespace Analytics.Actors.Workshop.Bench.Arrivals;

/// <summary>Consumes partitions in the background until it is disposed.</summary>
internal sealed class TopicWatcher(CancellationTokenSource stop, Task reading) : IAsyncDisposable
{
    public static async Task<TopicWatcher> StartAsync(
        BenchBroker broker, IReadOnlyList<TopicPartition> partitions, Action<TopicPartition, long, byte[]?, long> arrived,
        CancellationToken cancellation)
    {
        var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        try
        {
            return new TopicWatcher(stop, await broker.Raw.WatchAsync(partitions, arrived, stop.Token).ConfigureAwait(false));
        }
        catch
        {
            stop.Dispose();
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await stop.CancelAsync().ConfigureAwait(false);
        await reading.ConfigureAwait(false);
        stop.Dispose();
    }
}
