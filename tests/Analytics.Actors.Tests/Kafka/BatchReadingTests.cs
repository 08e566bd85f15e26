using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Kafka;

namespace Analytics.Actors.Tests.Kafka;

/// <summary>Checks that fetching many records at a time from the native client loses or mixes up no part of a record.</summary>
[Trait("Tier", "Component")]
public sealed class BatchReadingTests(BrokerFixture fixture) : IClassFixture<BrokerFixture>
{
    [Fact]
    public async Task Records_of_several_topics_and_partitions_arrive_complete_and_in_order()
    {
        var partitions = new[] { fixture.NewTopic(3),
            fixture.NewTopic(2) }.SelectMany((topic, index) => Enumerable.Range(0, 3 - index).Select(number => new TopicPartition(topic, number))).ToArray();
        using var producer = new PartitionProducer(fixture.Options);
        var random = TestSeed.Random(5);
        var sent = partitions.ToDictionary(partition => partition, _ => new List<ReadRecord>());
        for (var number = 0; number < 4_000; number++)
        {
            var partition = partitions[random.Next(partitions.Length)];
            var value = Bytes(random, random.Next(10) switch { 0 => 0, 1 => random.Next(20_000), _ => random.Next(500) });
            var hasValue = random.Next(20) > 0;
            var key = random.Next(4) switch { 0 => null, 1 => [], _ => Bytes(random, random.Next(1, 20)) };
            // The last header of a name wins, and unrelated headers are ignored.
            List<RecordHeader> headers = random.Next(6) switch
            {
                0 => [new("traceparent", Bytes(random, 50))],
                1 => [new("aa-origin", "first"u8.ToArray()), new("aa-origin", "zweiter-ü"u8.ToArray()), new("aa", [1])],
                2 => [new("aa-origin", [])],
                // Kafka allows headers without a value. Only a foreign producer writes such a header with this name.
                3 => [new("aa-origin", [1]), new("aa-origin", null!)],
                _ => [],
            };
            var origin = headers.LastOrDefault(header => header.Name == "aa-origin") is { Value: { } text } ? Encoding.UTF8.GetString(text) : null;
            sent[partition].Add(new ReadRecord(partition, sent[partition].Count, 1_000 + number, key, hasValue ? value : [], hasValue, origin));
            producer.Send(partition, key, hasValue ? value : default(ReadOnlyMemory<byte>?), [.. headers], 1_000 + number, _ => { });
        }

        producer.Flush(Waiting.Timeout).ShouldBeTrue();
        var sink = new RecordingSink();
        await using var consumer = new DataConsumer(fixture.Options, "reader", sink);
        foreach (var partition in partitions) _ = consumer.Assign(partition, 0);
        await sink.Records.WaitUntil(records => records.Count >= 4_000);

        sink.Records.All.Count.ShouldBe(4_000);
        foreach (var (partition, expected) in sent)
            sink.Records.All.Where(record => record.Partition == partition).Select(Text).ShouldBe(expected.Select(Text));
    }

    [Fact]
    public async Task A_run_ends_when_its_chunk_is_full_and_an_oversized_record_forms_its_own_run()
    {
        var partition = new TopicPartition(fixture.NewTopic(1), 0);
        using var producer = new PartitionProducer(fixture.Options);
        var random = TestSeed.Random(6);
        // The embedded broker retains 5 MB per partition.
        byte[][] values = [.. new[] { 600_000, 500_000, 300_000, 2_000_000, 10, RecordChunk.PooledBytesMax, 20 }.Select(size => Bytes(random, size))];
        foreach (var value in values) (await producer.SendAsync(partition, value)).Result.ShouldBe(SendResult.Sent);

        var sink = new RunSink();
        await using var consumer = new DataConsumer(fixture.Options, "reader", sink);
        _ = consumer.Assign(partition, 0);
        await sink.Runs.WaitUntil(runs => runs.Sum(run => run.Count) == values.Length);

        var runs = sink.Runs.All;
        runs.SelectMany(run => run).Select(record => Convert.ToHexString(Checksum(record.Value)))
            .ShouldBe(values.Select(value => Convert.ToHexString(Checksum(value))));
        foreach (var run in runs) (run.Count == 1 || run.Sum(record => record.Value.Length) <= RecordChunk.PooledBytesMax).ShouldBeTrue();
    }

    /// <summary>Checks that a partition that is repeatedly repositioned at full speed is read from exactly the requested offset, without gaps.</summary>
    [Fact]
    public async Task Records_fetched_before_a_seek_are_not_delivered_after_it()
    {
        const int Count = 20_000;
        var topic = fixture.NewTopic(2);
        var (moved, steady) = (new TopicPartition(topic, 0), new TopicPartition(topic, 1));
        using var producer = new PartitionProducer(fixture.Options);
        foreach (var partition in new[] { moved, steady })
        {
            for (var number = 0; number < Count; number++) producer.Send(partition, null, new byte[100], [], 1, _ => { });
        }

        producer.Flush(Waiting.Timeout).ShouldBeTrue();
        var (ends, faults) = (new EventLog<long>(), new List<string>());
        await using var consumer = new DataConsumer(fixture.Options, "reader", new OrderSink(0, ends, faults));
        _ = consumer.Assign(steady, 0);
        var random = TestSeed.Random(7);
        for (var round = 0; round < 60; round++)
        {
            var from = random.Next(Count - 10);
            var reached = new EventLog<long>();
            _ = consumer.Assign(moved, from, new OrderSink(from, reached, faults));
            if (round % 3 == 0)
            {
                _ = consumer.Pause(moved);
                _ = consumer.Resume(moved);
            }

            await reached.WaitFor(offset => offset >= from);
        }

        faults.ShouldBeEmpty();
        await ends.WaitFor(offset => offset == Count - 1);
    }

    [Fact]
    public Task Fetching_resumes_when_a_full_queue_has_capacity_again() => ReadThroughFullQueueAsync(fixture);

    internal static async Task ReadThroughFullQueueAsync(BrokerFixture fixture)
    {
        const int Count = 2_000;
        var topic = fixture.NewTopic(4);
        // A fetch returns at least one batch per partition.
        using var producer = new PartitionProducer(fixture.Options with { Producer = new Dictionary<string, string> { ["batch.num.messages"] = "50" } });
        for (var number = 0; number < Count * 4; number++) producer.Send(new TopicPartition(topic, number % 4), null, new byte[1_000], [], 1, _ => { });
        producer.Flush(Waiting.Timeout).ShouldBeTrue();
        var sink = new BusySink();
        // A single fetch fills the queue.
        var small = new Dictionary<string, string>(fixture.Options.Consumer) { ["max.partition.fetch.bytes"] = "32768" };
        await using var consumer = new DataConsumer(fixture.Options with { ConsumerQueueKilobytesMax = 64, Consumer = small }, "reader", sink);
        for (var partition = 0; partition < 4; partition++) _ = consumer.Assign(new TopicPartition(topic, partition), 0);

        (await sink.Read.WaitUntil(counts => counts.Sum() >= Count * 4)).Sum().ShouldBe(Count * 4);
    }

    private static byte[] Bytes(Random random, int count)
    {
        var bytes = new byte[count];
        random.NextBytes(bytes);
        return bytes;
    }

    private static byte[] Checksum(byte[] value) => System.Security.Cryptography.SHA256.HashData(value);

    private static string Text(ReadRecord record) =>
        $"{record.Partition} {record.Offset} {record.TimestampMs} {(record.Key is null ? "none" : Convert.ToHexString(record.Key))} {record.HasValue} {Convert.ToHexString(Checksum(record.Value))} {record.Origin ?? "none"}";

    /// <summary>A sink that is slower than the client's fetches, so the client's queue is always full.</summary>
    private sealed class BusySink : IRecordSink
    {
        public EventLog<int> Read { get; } = new();

        public void OnRecords(RecordRun records)
        {
            var count = records.Records.Count;
            Thread.SpinWait(2_000 * count);
            records.Release();
            Read.Add(count);
        }

        public void OnOutOfRange(TopicPartition partition, long position)
        {
        }
    }

    private sealed class RunSink : IRecordSink
    {
        public EventLog<List<ReadRecord>> Runs { get; } = new();

        public void OnRecords(RecordRun records)
        {
            var run = ReadRecord.Of(records);
            records.Release();
            Runs.Add(run);
        }

        public void OnOutOfRange(TopicPartition partition, long position)
        {
        }
    }

    /// <summary>A sink that expects consecutive offsets of a partition, starting at a given offset.</summary>
    private sealed class OrderSink(long from, EventLog<long> reached, List<string> faults) : IRecordSink
    {
        private long next = from;

        public void OnRecords(RecordRun records)
        {
            foreach (var record in records.Records)
            {
                if (record.Offset != next) faults.Add($"{record.Partition} offset {record.Offset} instead of {next}");
                next = record.Offset + 1;
            }

            reached.Add(next - 1);
            records.Release();
        }

        public void OnOutOfRange(TopicPartition partition, long position) => faults.Add($"{partition} has no {position}");
    }
}
