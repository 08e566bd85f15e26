using System.Diagnostics;
using Analytics.Actors.Core;
using Analytics.Actors.Kafka;
using Analytics.Actors.Workshop.Bench.Workloads;

namespace Analytics.Actors.Workshop.Bench;

/// <summary>Produces the records of a workload, either as fast as the broker accepts them or at a fixed rate.</summary>
internal sealed class BenchFeed(KafkaClientOptions kafka, params IReadOnlyList<(string Name, string Value)> options) : IDisposable
{
    private const int InFlightMax = 50_000;
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(2);

    private readonly PartitionProducer producer = new(kafka with { Producer = options.ToDictionary(option => option.Name, option => option.Value) });
    private readonly SemaphoreSlim capacity = new(InFlightMax, InFlightMax);
    private string? refused;

    /// <param name="sent">Receives the record's offset.</param>
    public async ValueTask SendAsync(TopicPartition partition, WorkloadRecord record, Action<long>? sent, CancellationToken cancellation)
    {
        if (!capacity.Wait(0, CancellationToken.None)) await capacity.WaitAsync(cancellation).ConfigureAwait(false);
        producer.Send(partition, record.Key, record.Value, [], record.TimestampMs, outcome =>
        {
            if (outcome.Result != SendResult.Sent) Volatile.Write(ref refused, outcome.Error);
            else sent?.Invoke(outcome.Offset);
            capacity.Release();
        });
    }

    /// <summary>Fetches the metadata of these topics. Otherwise, the first records of each topic wait for up to a second.</summary>
    public Task PrepareAsync(IEnumerable<string> topics) => producer.PrepareAsync(topics, Limit);

    /// <summary>Sends a record immediately, regardless of how many are in flight.</summary>
    public void Send(TopicPartition partition, byte[] key, byte[] value) =>
        producer.Send(partition, key, value, [], DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), outcome =>
    {
        if (outcome.Result != SendResult.Sent) Volatile.Write(ref refused, outcome.Error);
    });

    /// <summary>Generates an open-loop load. Each record is sent when it is due, regardless of how long earlier records take.</summary>
    /// <param name="next">Returns the next record and its partition. The record is stamped with its send time.</param>
    /// <param name="sent">Receives a record's partition, its offset and its due time (<see cref="Stopwatch.GetTimestamp"/>).</param>
    /// <returns>The number of records sent.</returns>
    public async Task<long> PaceAsync(
        double perSecond, double seconds, Func<(TopicPartition Partition, WorkloadRecord Record)> next, Action<TopicPartition, long, long>? sent,
        CancellationToken cancellation)
    {
        var begun = Stopwatch.GetTimestamp();
        var total = (long)(perSecond * seconds);
        for (var count = 0L; count < total;)
        {
            var due = Math.Min(total, (long)(Stopwatch.GetElapsedTime(begun).TotalSeconds * perSecond));
            for (; count < due; count++)
            {
                var (partition, record) = next();
                var dueAt = begun + (long)(count / perSecond * Stopwatch.Frequency);
                var stamped = record with { TimestampMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() };
                await SendAsync(partition, stamped, sent is null ? null : offset => sent(partition, offset, dueAt), cancellation).ConfigureAwait(false);
            }

            await Task.Delay(Tick, cancellation).ConfigureAwait(false);
        }

        return total;
    }

    /// <summary>Waits until every record is in the log.</summary>
    public void Finish()
    {
        if (!producer.Flush(Limit) || refused is not null)
            throw new BenchFailedException($"Cannot produce the records: {refused ?? "the broker does not respond"}");
    }

    public void Dispose()
    {
        producer.Dispose();
        capacity.Dispose();
    }
}
