using System.Diagnostics;
using Analytics.Actors.Kafka;
using Confluent.Kafka;
using CorePartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Workshop.Bench;

/// <summary>Measurements of a baseline loop, from its first fetch to its last record.</summary>
/// <param name="ProcessorSeconds">CPU time of the whole process, including the Kafka client's threads.</param>
/// <param name="AllocatedBytes">Bytes that the process allocated on the managed heap.</param>
internal readonly record struct RawOutcome(long Records, double Seconds, double ProcessorSeconds, long AllocatedBytes);

/// <summary>
/// Baseline loops that use only the Kafka client library and read only the bytes of each record. Benchmarks compare the node with them. The loops
/// keep no state and give no delivery guarantee.
/// </summary>
/// <param name="isEmbedded">True for an embedded broker. It responds to an empty fetch only after the full wait time, so the wait is shortened.</param>
internal sealed class RawLoop(string bootstrapServers, bool isEmbedded)
{
    // The source consumer may be at most this many records ahead of the second consumer, because the embedded broker discards old records.
    private const long AheadMax = 200_000;

    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(30);

    /// <summary>Reads this many records from the beginning of these partitions, with one <c>Consume</c> call per record.</summary>
    /// <param name="uncounted">The number of initial records to exclude from the measurement.</param>
    /// <param name="read">Receives the value of each record.</param>
    public RawOutcome Consume(
        IReadOnlyList<CorePartition> partitions, long records, CancellationToken cancellation, long uncounted = 0, Action<byte[]?>? read = null)
    {
        using var consumer = NewConsumer();
        Connect(consumer, partitions);
        var meter = new Meter();
        meter.Start();
        consumer.Assign(partitions.Select(partition => new TopicPartitionOffset(partition.ToClient(), 0)));
        for (var count = 0L; count < records; count++)
        {
            if (count == uncounted) meter.Start();
            var record = Next(consumer, count, records, cancellation);
            read?.Invoke(record.Message.Value);
        }

        return meter.Stop(records - uncounted);
    }

    /// <summary>
    /// Reads the records, produces each to its key's partition of <paramref name="hop"/> with delivery reports, and consumes them from there on another
    /// thread. Returns when the last record has arrived and all deliveries have succeeded.
    /// </summary>
    /// <param name="hop">The partitions of one topic. Their existing records are ignored.</param>
    public RawOutcome ConsumeProduceConsume(
        IReadOnlyList<CorePartition> partitions, IReadOnlyList<CorePartition> hop, Func<byte[], int> partitionOf, long records, CancellationToken cancellation)
    {
        using var source = NewConsumer();
        using var arrival = NewConsumer();
        var beginnings = hop.Select(
            partition => new TopicPartitionOffset(partition.ToClient(), arrival.QueryWatermarkOffsets(partition.ToClient(), MaxWait).High)).ToList();
        arrival.Assign(beginnings);
        Connect(source, partitions);
        var targets = hop.Select(partition => partition.ToClient()).ToArray();
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var arrived = 0L;
        var arriving = Task.Factory.StartNew(
            () =>
            {
                for (var count = 0L; count < records; count++)
                {
                    Next(arrival, count, records, stop.Token);
                    Volatile.Write(ref arrived, count + 1);
                }
            },
            CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        var producing = new ProducerConfig { BootstrapServers = bootstrapServers, LingerMs = 5, Acks = Acks.All };
        using var producer = new ProducerBuilder<byte[]?, byte[]?>(producing).Build();
        var delivered = 0L;
        string? refused = null;
        void Report(DeliveryReport<byte[]?, byte[]?> report)
        {
            if (report.Error.IsError) Volatile.Write(ref refused, report.Error.Reason);
            Interlocked.Increment(ref delivered);
        }

        var meter = new Meter();
        meter.Start();
        try
        {
            source.Assign(partitions.Select(partition => new TopicPartitionOffset(partition.ToClient(), 0)));
            for (var count = 0L; count < records; count++)
            {
                var record = Next(source, count, records, cancellation);
                while (count - Volatile.Read(ref arrived) > AheadMax && !arriving.IsFaulted) producer.Poll(TimeSpan.FromMilliseconds(1));
                Send(producer, targets[partitionOf(record.Message.Key!)], record.Message, Report);
            }

            while (producer.Flush(TimeSpan.FromMilliseconds(100)) > 0) cancellation.ThrowIfCancellationRequested();
            arriving.Wait(cancellation);
        }
        catch
        {
            stop.Cancel();
            ((IAsyncResult)arriving).AsyncWaitHandle.WaitOne(MaxWait);
            throw;
        }

        var outcome = meter.Stop(records);
        if (refused is not null || delivered != records)
            throw new InvalidOperationException($"The baseline forwarded {records} records and got {delivered} delivery reports. "
                + $"Last error: {refused ?? "none"}");
        return outcome;
    }

    /// <summary>Returns the number of records in the partitions, none of which may have been trimmed.</summary>
    /// <exception cref="InvalidOperationException">A partition has been trimmed.</exception>
    public long Count(IReadOnlyList<CorePartition> partitions)
    {
        using var consumer = NewConsumer();
        var count = 0L;
        foreach (var partition in partitions)
        {
            var ends = consumer.QueryWatermarkOffsets(partition.ToClient(), MaxWait);
            if (ends.Low.Value > 0)
                throw new InvalidOperationException($"The broker has discarded the first {ends.Low.Value} records of {partition}. Use a lower --records.");
            count += ends.High.Value;
        }

        return count;
    }

    /// <summary>
    /// Reads new records of these partitions until cancellation. Reports each record's partition, offset, key and arrival time
    /// (<see cref="Stopwatch.GetTimestamp"/>).
    /// </summary>
    /// <returns>A task that completes when reading has begun. Its result is the reading task, which ends gracefully on cancellation.</returns>
    public async Task<Task> WatchAsync(
        IReadOnlyList<CorePartition> partitions, Action<CorePartition, long, byte[]?, long> arrived, CancellationToken cancellation)
    {
        var begun = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var reading = Task.Factory.StartNew(
            () =>
            {
                using var consumer = NewConsumer();
                consumer.Assign(partitions.Select(
                    partition => new TopicPartitionOffset(partition.ToClient(), consumer.QueryWatermarkOffsets(partition.ToClient(), MaxWait).High)).ToList());
                begun.SetResult();
                while (!cancellation.IsCancellationRequested)
                {
                    if (consumer.Consume(20) is { } record)
                        arrived(record.TopicPartition.ToCore(), record.Offset.Value, record.Message.Key, Stopwatch.GetTimestamp());
                }
            },
            CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        await (await Task.WhenAny(begun.Task, reading).ConfigureAwait(false)).ConfigureAwait(false);
        return reading;
    }

    // Completes the broker lookup before the measurement starts. Fetching is still measured.
    private static void Connect(IConsumer<byte[]?, byte[]?> consumer, IReadOnlyList<CorePartition> partitions)
    {
        foreach (var topic in partitions.DistinctBy(partition => partition.Topic)) consumer.QueryWatermarkOffsets(topic.ToClient(), MaxWait);
    }

    private static void Send(
        IProducer<byte[]?, byte[]?> producer, TopicPartition target, Message<byte[]?, byte[]?> message, Action<DeliveryReport<byte[]?, byte[]?>> report)
    {
        while (true)
        {
            try
            {
                producer.Produce(target, message, report);
                return;
            }
            catch (ProduceException<byte[]?, byte[]?> full) when (full.Error.Code == ErrorCode.Local_QueueFull)
            {
                producer.Poll(TimeSpan.FromMilliseconds(1));
            }
        }
    }

    private static ConsumeResult<byte[]?, byte[]?> Next(IConsumer<byte[]?, byte[]?> consumer, long count, long records, CancellationToken cancellation)
    {
        if (count % 1_024 == 0) cancellation.ThrowIfCancellationRequested();
        var silent = 0;
        while (true)
        {
            if (consumer.Consume(1_000) is { } record) return record;
            cancellation.ThrowIfCancellationRequested();
            if (++silent > MaxWait.TotalSeconds)
                throw new InvalidOperationException($"The baseline consumer stalled for {silent} s after {count} of {records} records.");
        }
    }

    public IConsumer<byte[]?, byte[]?> NewConsumer()
    {
        KafkaNative.Initialize();
        var configuration = new ConsumerConfig
        {
            BootstrapServers = bootstrapServers,
            GroupId = "raw",
            EnableAutoCommit = false,
            AutoOffsetReset = AutoOffsetReset.Earliest,
            // Prefetch many records, because the client pauses for a second when its queue is full.
            QueuedMinMessages = 10_000_000,
            QueuedMaxMessagesKbytes = 65_536,
        };
        if (isEmbedded) configuration.FetchWaitMaxMs = 5;
        return new ConsumerBuilder<byte[]?, byte[]?>(configuration).Build();
    }

    private sealed class Meter
    {
        private readonly Stopwatch time = new();
        private TimeSpan processor;
        private long allocated;

        public void Start()
        {
            time.Reset();
            processor = Environment.CpuUsage.TotalTime;
            allocated = GC.GetTotalAllocatedBytes();
            time.Start();
        }

        public RawOutcome Stop(long records) =>
            new(records, time.Elapsed.TotalSeconds, (Environment.CpuUsage.TotalTime - processor).TotalSeconds, GC.GetTotalAllocatedBytes() - allocated);
    }
}
