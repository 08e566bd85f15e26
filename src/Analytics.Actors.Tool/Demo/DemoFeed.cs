using Analytics.Actors.Kafka;
using Analytics.Actors.Tool.Demo.Fleet;
using Analytics.Actors.Tool.Demo.Verification;

namespace Analytics.Actors.Tool.Demo;

/// <summary>
/// Produces the demo's records to Kafka and reports each acknowledgement to the ledger. It applies backpressure while too much data is unread,
/// because the embedded broker discards old records.
/// </summary>
/// <param name="appliedEvents">Returns the number of station events applied so far; null if the broker retains all records.</param>
internal sealed class DemoFeed(StationProducer producer, DemoLedger ledger, Func<CancellationToken, Task<long>>? appliedEvents) : IDisposable
{
    // The embedded broker keeps only 5 MB per partition.
    private const long UnreadBytesMax = 2L * 1024 * 1024;
    private const int UnacknowledgedMax = 2_000;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(5);

    private readonly SemaphoreSlim capacity = new(UnacknowledgedMax, UnacknowledgedMax);
    private readonly Queue<(long Events, long Bytes)> produced = new();
    private long producedEvents;
    private long producedBytes;
    private long readBytes;

    /// <inheritdoc cref="DemoBroker.TopicPrefix"/>
    public string TopicPrefix { get; init; } = "";

    /// <summary>Sends one record. Waits while the number of unacknowledged records is at its limit.</summary>
    public async Task SendAsync(DemoRecord record, int shards, CancellationToken cancellation)
    {
        record = record with { Topic = TopicPrefix + record.Topic };
        await capacity.WaitAsync(cancellation).ConfigureAwait(false);
        producer.Send(record, (partition, outcome) =>
        {
            if (outcome.Result == SendResult.Sent) ledger.Acknowledged(record, partition, outcome.Offset, NowMs);
            else ledger.ProduceFailed(record, outcome.Error ?? outcome.Result.ToString());
            capacity.Release();
        });
        if (appliedEvents is null) return;
        producedEvents += record.Expectation.IsGlobal ? shards : record.Expectation.Events.Count;
        producedBytes += record.Value.Length;
        produced.Enqueue((producedEvents, producedBytes));
    }

    /// <summary>Waits until the backlog of produced but unapplied records is below the limit.</summary>
    /// <exception cref="TimeoutException">The nodes make no progress.</exception>
    public async Task ThrottleAsync(CancellationToken cancellation)
    {
        StallMonitor? monitor = null;
        while (appliedEvents is not null && producedBytes - readBytes > UnreadBytesMax)
        {
            var applied = await appliedEvents(cancellation).ConfigureAwait(false);
            while (produced.TryPeek(out var oldest) && oldest.Events <= applied)
            {
                readBytes = oldest.Bytes;
                produced.Dequeue();
            }

            if (producedBytes - readBytes <= UnreadBytesMax) return;
            monitor ??= new StallMonitor(TimeProvider.System);
            monitor.Observe(applied, $"only {applied} of {producedEvents} station events were applied");
            await Task.Delay(Pause, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Waits until the broker has acknowledged or rejected every record.</summary>
    /// <exception cref="TimeoutException">The broker does not respond.</exception>
    public static void Flush(StationProducer producer)
    {
        if (!producer.Flush(StallMonitor.Limit))
            throw new TimeoutException($"the broker did not acknowledge all records within {StallMonitor.Limit.TotalSeconds:0} s");
    }

    /// <summary>The demo's only clock, in Unix milliseconds.</summary>
    public static long NowMs => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    public void Dispose() => capacity.Dispose();
}
