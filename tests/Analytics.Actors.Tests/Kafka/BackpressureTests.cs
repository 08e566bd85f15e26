using Analytics.Actors.Core;
using Analytics.Actors.Kafka;

namespace Analytics.Actors.Tests.Kafka;

/// <summary>Tests that pausing a consumer is prompt, fetches nothing twice, keeps memory bounded and does not hold up other partitions.</summary>
[Trait("Tier", "Component")]
public class BackpressureTests(BrokerFixture fixture) : IClassFixture<BrokerFixture>
{
    private const int LimitKilobytes = 4_096, BlockedBytes = 30_000_000;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_pause_after_every_run_stops_delivery_at_once_and_fetches_nothing_twice(bool isPaced)
    {
        const int Partitions = 24, Batches = 20, Records = 50, RecordBytes = 1_000;
        var partitions = FetchCounter.Fill(fixture, Partitions, Batches, Records, RecordBytes);
        var counter = new FetchCounter(fixture);
        await using var reader = new Reader(counter.Options, isPaced, partitions, Batches * Records, counter.Log, (reader, partition) =>
        {
            reader.Pause(partition);
            _ = Task.Run(() => reader.Resume(partition));
        });

        await reader.ReadToEndAsync();
        (counter.Bytes / (double)(Partitions * Batches * Records * RecordBytes)).ShouldBeInRange(1, 1.05);
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task A_thousand_blocked_partitions_are_not_all_fetched_and_do_not_block_another() =>
        (await ReadPastBlockedPartitionsAsync()).ShouldBeLessThan(BlockedBytes / 2);

    // On a slow machine, turns expire before their responses arrive, and further partitions are fetched.
    [Fact]
    [Trait("Suite", "timing")]
    public async Task A_thousand_blocked_partitions_stay_within_twice_the_limit() =>
        (await ReadPastBlockedPartitionsAsync()).ShouldBeLessThan(2 * LimitKilobytes * 1024L);

    // Returns the most bytes that the consumer has buffered.
    private async Task<long> ReadPastBlockedPartitionsAsync()
    {
        const int Batches = 3, Records = 10;
        var partitions = FetchCounter.Fill(fixture, 1_001, Batches, Records, 1_000);
        var (healthy, isBlocked, mostBytes) = (partitions[^1], true, 0L);
        var options = fixture.Options with { ConsumerQueueKilobytesMax = LimitKilobytes };
        await using var reader = new Reader(options, isPaced: true, partitions, Batches * Records, null, (reader, partition) =>
        {
            mostBytes = Math.Max(mostBytes, reader.Consumer.BufferedBytes);
            if (isBlocked && partition != healthy) reader.Pause(partition);
            if (partition != healthy || reader.Next[healthy] < Batches * Records) return;
            isBlocked = false;
            foreach (var blocked in partitions) reader.Resume(blocked);
        });

        await reader.ReadToEndAsync();
        return mostBytes;
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Random_pauses_with_a_tiny_buffer_neither_lose_nor_repeat_a_record(bool isPaced)
    {
        const int Batches = 30, Records = 20;
        var partitions = FetchCounter.Fill(fixture, 20, Batches, Records, 1_000);
        var random = TestSeed.Random(5);
        var options = fixture.Options with { ConsumerQueueKilobytesMax = isPaced ? 1_024 : 64 };
        await using var reader = new Reader(options, isPaced, partitions, Batches * Records, null, (reader, _) =>
        {
            var other = partitions[random.Next(partitions.Count)];
            reader.Pause(other);
            Task.Run(() => reader.Resume(other));
        });

        await reader.ReadToEndAsync();
    }

    [Fact]
    public async Task Partitions_with_a_backlog_take_turns()
    {
        const int Batches = 20, Records = 10;
        var partitions = FetchCounter.Fill(fixture, 60, Batches, Records, 1_000);
        long? slowest = null;
        await using var reader = new Reader(fixture.Options, isPaced: true, partitions, Batches * Records, null, (reader, partition) =>
        {
            if (reader.Next[partition] == Batches * Records) slowest ??= reader.Next.Values.Min();
        });

        await reader.ReadToEndAsync();
        slowest.ShouldNotBeNull().ShouldBeGreaterThanOrEqualTo(Batches * Records / 2);
    }

    [Fact]
    public async Task A_paced_consumer_follows_moves_new_records_and_positions_out_of_range()
    {
        var partitions = FetchCounter.Fill(fixture, 2, batches: 10, recordsPerBatch: 5, recordBytes: 10);
        var (moved, beyond) = (partitions[0], partitions[1]);
        var sink = new RecordingSink();
        await using var consumer = new DataConsumer(fixture.Options, "reader", sink, mode: FetchMode.Paced);
        _ = consumer.Assign(beyond, 100);
        foreach (var from in (int[])[40, 3, 22, 0, 49])
        {
            var own = new RecordingSink();
            _ = consumer.Assign(moved, from, own);
            await own.WaitForOffset(moved, from);
            await consumer.Pause(moved);
            var offsets = own.Offsets(moved);
            offsets.ShouldBe(Enumerable.Range(from, offsets.Length).Select(offset => (long)offset));
        }

        await consumer.Assign(moved, 50);
        using var producer = new PartitionProducer(fixture.Options);
        await producer.SendNumbersAsync(moved, 50, 2);
        await sink.WaitForOffset(moved, 51);
        sink.Offsets(moved).ShouldBe([50, 51]);
        await sink.OutOfRange.WaitFor(report => report == (beyond, 100));
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public async Task A_backlog_is_handed_to_the_paced_consumer_and_back_when_it_has_cleared()
    {
        var partition = FetchCounter.Fill(fixture, 1, batches: 300, recordsPerBatch: 100, recordBytes: 10)[0];
        var sink = new MovableSink();
        await using var eager = new DataConsumer(fixture.Options, "reader", sink);
        await using var paced = new DataConsumer(fixture.Options, "reader", sink, mode: FetchMode.Paced);

        _ = eager.Assign(partition, 0);
        var first = (await sink.Handovers.WaitUntil(all => all.Count == 1))[0];
        _ = paced.Assign(partition, first.Next, hasMore: first.HasMore);
        (await sink.Handovers.WaitUntil(all => all.Count == 2))[1].ShouldBe((30_000, false));
        sink.Offsets.ShouldBe(Enumerable.Range(0, 30_000).Select(offset => (long)offset));
    }

    private sealed class MovableSink : IRecordSink
    {
        public List<long> Offsets { get; } = [];
        public EventLog<(long Next, bool HasMore)> Handovers { get; } = new();
        public bool CanMove => true;

        public void OnRecords(RecordRun records)
        {
            Offsets.AddRange(records.Records.Select(record => record.Offset));
            records.Release();
        }

        public void OnHandover(TopicPartition partition, long next, bool hasMore) => Handovers.Add((next, hasMore));

        public void OnOutOfRange(TopicPartition partition, long position) => throw new InvalidOperationException($"{position} is out of range.");
    }

    /// <summary>Reads partitions from their start. It fails on a gap, on a repeated record, and on a run of a partition that the sink has paused.</summary>
    private sealed class Reader : IRecordSink, IAsyncDisposable
    {
        private readonly Lock gate = new();
        private readonly HashSet<TopicPartition> paused = [];
        private readonly TaskCompletionSource ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly Action<Reader, TopicPartition> taken;
        private long remaining;

        public Reader(
            KafkaClientOptions options, bool isPaced, List<TopicPartition> partitions, int count, ClientLog? log, Action<Reader, TopicPartition> taken)
        {
            (this.taken, remaining) = (taken, (long)count * partitions.Count);
            Next = partitions.ToDictionary(partition => partition, _ => 0L);
            Consumer = new DataConsumer(options, "reader", this, log, mode: isPaced ? FetchMode.Paced : FetchMode.Eager);
            var posted = new TaskCompletionSource();
            _ = Consumer.HoldCommands(posted.Task, Waiting.Timeout);
            foreach (var partition in partitions) _ = Consumer.Assign(partition, 0);
            posted.SetResult();
        }

        public DataConsumer Consumer { get; }
        public Dictionary<TopicPartition, long> Next { get; }

        public Task ReadToEndAsync() => Task.WhenAny(ended.Task, Consumer.Completion).Unwrap().EventuallyAsync();

        public void Pause(TopicPartition partition)
        {
            lock (gate)
            {
                paused.Add(partition);
                _ = Consumer.Pause(partition);
            }
        }

        public void Resume(TopicPartition partition)
        {
            lock (gate)
            {
                paused.Remove(partition);
                _ = Consumer.Resume(partition);
            }
        }

        public void OnRecords(RecordRun records)
        {
            var partition = records.Partition;
            lock (gate) paused.ShouldNotContain(partition);
            records.Records[0].Offset.ShouldBe(Next[partition]);
            Next[partition] = records.Records[^1].Offset + 1;
            remaining -= records.Records.Count;
            records.Release();
            taken(this, partition);
            if (remaining == 0) ended.SetResult();
        }

        public void OnOutOfRange(TopicPartition partition, long position) => throw new InvalidOperationException($"{partition} has no offset {position}.");

        public ValueTask DisposeAsync() => Consumer.DisposeAsync();
    }
}
