using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Connections;
using Analytics.Actors.Node.Membership;

namespace Analytics.Actors.Node.Hosting.Consuming;

/// <summary>
/// Checks every two seconds whether any Kafka broker responds to this node, and reviews the connections of the clients that do the work. A node that has
/// lost only its Kafka connection still looks healthy to the cluster, so its shards would otherwise stall.
/// </summary>
internal sealed class BrokerProbe(PositionLookup lookup, ConnectionWatch connections, string topic, TimeProvider time) : IAsyncDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    // A quota can delay a fetch for longer than a node may be without brokers.
    private static readonly TimeSpan FetchGrace = TimeSpan.FromSeconds(5);

    private readonly CancellationTokenSource stopping = new();
    private long respondedAt = time.GetTimestamp();
    private volatile bool isMissed;
    private Task running = Task.CompletedTask;

    /// <summary>The time for which the node has been unable to use Kafka, because no broker responds or because its fetches get no response.</summary>
    public TimeSpan UnusableFor => TimeSpan.FromTicks(Math.Max(SilentFor.Ticks, (connections.FetchStalledFor - FetchGrace).Ticks));

    /// <inheritdoc cref="ConnectionWatch.Problems"/>
    public IReadOnlyList<string> SilentConnections => connections.Problems;

    /// <summary>The time since the last response if the latest probe failed, or null if it succeeded.</summary>
    public TimeSpan? DownFor => isMissed ? SilentFor : null;

    private TimeSpan SilentFor => time.GetElapsedTime(Interlocked.Read(ref respondedAt));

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
            connections.Review();
            await Task.WhenAny(Task.Delay(TimerAlignment.Until(Interval, time), time, stopping.Token)).ConfigureAwait(false);
        }
    }
}
