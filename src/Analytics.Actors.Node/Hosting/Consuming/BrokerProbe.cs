using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Membership;

namespace Analytics.Actors.Node.Hosting.Consuming;

/// <summary>
/// Checks every two seconds whether any Kafka broker responds to this node. A node that has lost only its Kafka connection still looks healthy to the
/// cluster, so its shards would otherwise stall.
/// </summary>
internal sealed class BrokerProbe(PositionLookup lookup, string topic, TimeProvider time) : IAsyncDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private readonly CancellationTokenSource stopping = new();
    private long respondedAt = time.GetTimestamp();
    private volatile bool isMissed;
    private Task running = Task.CompletedTask;

    /// <summary>The time since the last response from a broker.</summary>
    public TimeSpan SilentFor => time.GetElapsedTime(Interlocked.Read(ref respondedAt));

    /// <summary>The time since the last response if the latest probe failed, or null if it succeeded.</summary>
    public TimeSpan? DownFor => isMissed ? SilentFor : null;

    public void Start()
    {
        Interlocked.Exchange(ref respondedAt, time.GetTimestamp());
        running = Task.Run(RunAsync);
    }

    public async ValueTask DisposeAsync()
    {
        await stopping.CancelAsync().ConfigureAwait(false);
        await running.ConfigureAwait(false);
        stopping.Dispose();
    }

    private async Task RunAsync()
    {
        while (!stopping.IsCancellationRequested)
        {
            var isReachable = await lookup.IsReachableAsync(topic, Interval).ConfigureAwait(false);
            if (isReachable) Interlocked.Exchange(ref respondedAt, time.GetTimestamp());
            isMissed = !isReachable;
            await Task.WhenAny(Task.Delay(TimerAlignment.Until(Interval, time), time, stopping.Token)).ConfigureAwait(false);
        }
    }
}
