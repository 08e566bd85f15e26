using Analytics.Actors.Core;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Membership;

namespace Analytics.Actors.Node.Hosting.Consuming;

/// <summary>
/// Reports the log end offsets of the source partitions to the shards, every two seconds and on request. Merges and idle timers need them to tell
/// a partition without records from one whose records are still unread. The watch does not depend on the store.
/// </summary>
/// <param name="shift">The difference between the stored offsets and those of the brokers.</param>
internal sealed class LogEndWatch(PositionLookup lookup, long shift, Action<LogEndsSeen> post, Action<string> warn, bool isAligning, TimeProvider time)
    : IAsyncDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private readonly CancellationTokenSource stopping = new();
    private readonly SemaphoreSlim requests = new(0);
    private volatile Watched? watched;
    private Task? running;

    /// <summary>Replaces the partitions. The first call starts the watch. Calls must not overlap.</summary>
    /// <param name="unread">See <see cref="LogEnds.Unread"/>.</param>
    public void Watch(IReadOnlyList<TopicPartition> partitions, IReadOnlyList<string> unread, long version)
    {
        if (watched is { } before && before.Version == version && before.Partitions.SequenceEqual(partitions) && before.Unread.SequenceEqual(unread)) return;
        watched = new Watched(partitions, unread, version);
        Request();
        running ??= Task.Run(RunAsync);
    }

    /// <summary>Causes a query that starts after this call.</summary>
    public void Request() => requests.Release();

    public async ValueTask DisposeAsync()
    {
        await stopping.CancelAsync().ConfigureAwait(false);
        if (running is not null) await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task RunAsync()
    {
        var reportedAt = time.GetTimestamp();
        var pause = new RequestPause(time);
        for (var isDue = true; !stopping.IsCancellationRequested;)
        {
            while (await requests.WaitAsync(0).ConfigureAwait(false)) continue;
            if (isDue) reportedAt = time.GetTimestamp();
            try
            {
                await ReportAsync(watched!, isDue).ConfigureAwait(false);
            }
            catch (Exception failure) when (!stopping.IsCancellationRequested)
            {
                warn($"Cannot fetch the end offsets of the source partitions; retrying. Cause: {failure.Message}");
            }

            if (!isDue) await Task.Delay(pause.Next(), stopping.Token).ConfigureAwait(false);
            isDue = time.GetElapsedTime(reportedAt) >= Interval
                || !await requests.WaitAsync(TimerAlignment.Until(Interval), stopping.Token).ConfigureAwait(false);
        }
    }

    private async Task ReportAsync(Watched current, bool isPeriodic)
    {
        var askedMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        var known = await lookup.ReachableEndsAsync(current.Partitions, mayRefresh: isPeriodic).ConfigureAwait(false);
        var offsets = current.Partitions.ToDictionary(
            partition => partition, partition => known.TryGetValue(partition, out var end) ? shift + end : LogEnds.Unknown);
        post(new LogEndsSeen(new LogEnds(offsets, askedMs) { Version = current.Version, Unread = current.Unread, IsAligning = isAligning }, isPeriodic));
    }

    private sealed record Watched(IReadOnlyList<TopicPartition> Partitions, IReadOnlyList<string> Unread, long Version);
}
