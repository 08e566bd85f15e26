using System.Diagnostics;
using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Kafka;
using Analytics.Actors.Workshop.Bench.Workloads;
using static System.FormattableString;

namespace Analytics.Actors.Workshop.Bench.ScaleOut;

/// <summary>Produces bursts of the main job with live timestamps, and checks their results.</summary>
internal sealed class MainJobBursts : IDisposable
{
    // The embedded broker retains 5 MB of a partition, and all records may go to one partition.
    private const int EmbeddedEventsMax = 100_000;
    private const double Tolerance = 1e-9;

    private static readonly TimeSpan SilenceLimit = TimeSpan.FromMinutes(2), PollInterval = TimeSpan.FromMilliseconds(200);

    private readonly BenchBroker broker;
    private readonly ListWorkload workload;
    private readonly IReadOnlyList<TopicPartition> input;
    private readonly BenchFeed feed;
    private readonly Confluent.Kafka.IConsumer<byte[]?, byte[]?> consumer;
    private long produced, missing;
    private double sum;

    public MainJobBursts(BenchBroker broker, ListWorkload workload, IReadOnlyList<TopicPartition> input, IEnumerable<TopicPartition> outputs)
    {
        (this.broker, this.workload, this.input) = (broker, workload, input);
        feed = new BenchFeed(broker.Kafka, ("linger.ms", "5"), ("batch.size", "200000"));
        consumer = broker.Raw.NewConsumer();
        consumer.Assign(outputs.Select(partition => new Confluent.Kafka.TopicPartitionOffset(partition.ToClient(), 0)));
    }

    /// <summary>Produces the next records at once, and returns when both modules have a result for each of their stations.</summary>
    public async Task RunAsync(long records, CancellationToken cancellation)
    {
        await feed.PrepareAsync([input[0].Topic]).ConfigureAwait(false);
        for (var end = produced + records; produced < end; missing += 2 * workload.GroupSize)
        {
            if (broker.IsEmbedded) ReadUntil(2 * EmbeddedEventsMax, cancellation);
            var record = workload.At(produced++) with { TimestampMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() };
            await feed.SendAsync(input[broker.PartitionOf(record.Key)], record, null, cancellation).ConfigureAwait(false);
        }

        feed.Finish();
        ReadUntil(0, cancellation);
        var expected = workload.SumOfMeans(produced) * (1 + ListWorkload.Price);
        if (Math.Abs(sum - expected) > expected * Tolerance)
            throw new BenchFailedException(Invariant($"The results do not match the input: their sum is {sum} instead of {expected}."));
    }

    public void Dispose()
    {
        consumer.Dispose();
        feed.Dispose();
    }

    private void ReadUntil(long missingMax, CancellationToken cancellation)
    {
        for (var silence = Stopwatch.StartNew(); missing > missingMax;)
        {
            cancellation.ThrowIfCancellationRequested();
            if (silence.Elapsed > SilenceLimit) throw new BenchFailedException($"{missing} results are missing, and none has arrived for 2 minutes.");
            if (consumer.Consume(PollInterval) is not { } record) continue;
            silence.Restart();
            using var upload = JsonDocument.Parse(record.Message.Value);
            foreach (var result in upload.RootElement.GetProperty("stations").EnumerateArray())
            {
                sum += (result.TryGetProperty(ListWorkload.Fee, out var fee) ? fee : result.GetProperty(ListWorkload.Mean)).GetDouble();
                missing--;
            }
        }
    }
}
