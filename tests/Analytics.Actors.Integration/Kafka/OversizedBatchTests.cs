using Analytics.Actors.Core;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Kafka;
using Analytics.Actors.Tests;

namespace Analytics.Actors.Integration.Kafka;

/// <summary>
/// Tests batches above the fetch size. A real broker returns one only if no earlier partition of the request has records.
/// </summary>
[Collection(RealKafkaTests.Name)]
[Trait(Tier.Trait, Tier.Gate)]
public sealed class OversizedBatchTests(SharedKafka kafka)
{
    private const int SmallRecords = 2_000, LargeRecords = 3;
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(120);

    [RealKafkaFact]
    public async Task Large_batches_are_fetched_while_other_partitions_have_an_endless_backlog()
    {
        var options = new KafkaClientOptions { BootstrapServers = kafka.Server.Bootstrap };
        var topic = $"oversized-{Guid.NewGuid():n}";
        using var admin = new KafkaAdmin(kafka.Server.Bootstrap);
        await admin.CreateAsync(topic, 10);
        var partitions = Enumerable.Range(0, 10).Select(number => new TopicPartition(topic, number)).ToList();
        var (large, nowMs) = (partitions[8..], DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
        using (var producer = new PartitionProducer(options with { Producer = new Dictionary<string, string> { ["batch.size"] = "16384" } }))
        {
            foreach (var partition in partitions)
            {
                var (count, value) = large.Contains(partition)
                    ? (LargeRecords, new byte[600_000])
                    : (SmallRecords + (partition.Partition * 300), new byte[1_000]);
                for (var number = 0; number < count; number++) producer.Send(partition, null, value, [], nowMs, _ => { });
            }

            producer.Flush(Limit).ShouldBeTrue();
        }

        var sink = new Sink(large);
        await using var consumer = sink.Consumer = new DataConsumer(options, "reader", sink, mode: FetchMode.Paced);
        foreach (var partition in partitions) _ = consumer.Assign(partition, 0);

        await sink.Done.Task.EventuallyAsync();
        foreach (var partition in large) sink.Offsets[partition].ShouldBe([0, 1, 2]);
    }

    /// <summary>Collects the offsets of the large records, and rewinds every other partition when it reaches its end.</summary>
    private sealed class Sink(List<TopicPartition> large) : IRecordSink
    {
        public DataConsumer? Consumer { get; set; }
        public Dictionary<TopicPartition, List<long>> Offsets { get; } = large.ToDictionary(partition => partition, _ => new List<long>());
        public TaskCompletionSource Done { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void OnRecords(RecordRun records)
        {
            if (Offsets.TryGetValue(records.Partition, out var offsets)) offsets.AddRange(records.Records.Select(record => record.Offset));
            else if (records.Records[^1].Offset + 1 == records.End) _ = Consumer!.Assign(records.Partition, 0);
            records.Release();
            if (Offsets.Values.All(read => read.Count >= LargeRecords)) Done.TrySetResult();
        }

        public void OnOutOfRange(TopicPartition partition, long position) =>
            Done.TrySetException(new InvalidOperationException($"{partition} has no offset {position}."));
    }
}
