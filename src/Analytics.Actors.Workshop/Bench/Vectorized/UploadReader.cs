using System.Diagnostics;
using System.Text.Json;
using Analytics.Actors.Kafka;
using Confluent.Kafka;
using CorePartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Workshop.Bench.Vectorized;

/// <summary>Reads uploads one at a time, and checks that each has a result for every station.</summary>
internal sealed class UploadReader : IDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(90);
    private readonly IConsumer<byte[]?, byte[]?> consumer;

    public UploadReader(BenchBroker broker, IEnumerable<CorePartition> partitions)
    {
        consumer = broker.Raw.NewConsumer();
        consumer.Assign(partitions.Select(partition => new TopicPartitionOffset(partition.ToClient(), Offset.Beginning)));
    }

    /// <summary>Waits for the next upload and returns the <see cref="Stopwatch"/> timestamp of its arrival.</summary>
    public long Read(string module, int stations, CancellationToken cancellation)
    {
        for (var waited = Stopwatch.StartNew(); waited.Elapsed < Limit; cancellation.ThrowIfCancellationRequested())
        {
            if (consumer.Consume(100) is not { } record) continue;
            var arrivedAt = Stopwatch.GetTimestamp();
            using var upload = JsonDocument.Parse(record.Message.Value);
            var sender = upload.RootElement.GetProperty("module").GetString();
            var count = upload.RootElement.GetProperty("station_count").GetInt32();
            return sender == module && count == stations
                ? arrivedAt
                : throw new BenchFailedException(
                    $"Expected {stations} results of module {module}, but the upload has {count} results of module {sender}.");
        }

        throw new BenchFailedException($"Module {module} sent no upload within {Limit.TotalSeconds:0} s.");
    }

    public void Dispose() => consumer.Dispose();
}
