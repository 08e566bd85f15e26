using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Kafka;
using Analytics.Actors.Workshop.Bench.Workloads;

namespace Analytics.Actors.Workshop.Bench.Live;

/// <summary>Sends the records of the main job at a fixed rate, and measures how long each waits for its last upload.</summary>
/// <param name="fees">The partitions of the last module's output topic.</param>
internal sealed class LiveTraffic(
    BenchBroker broker, ListWorkload workload, IReadOnlyList<TopicPartition> input, IReadOnlyList<TopicPartition> fees, ILiveCluster cluster) : IAsyncDisposable
{
    private const double RecordsPerSecond = 4;

    private static readonly TimeSpan UploadLimit = TimeSpan.FromMinutes(3), PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly BenchFeed feed = new(broker.Kafka, ("linger.ms", "0"));
    private readonly CancellationTokenSource sendingEnds = new(), readingEnds = new();
    private readonly ConcurrentDictionary<(int Partition, long Offset), long> sentAt = [];

    // Only the first upload of a record counts, because output is at-least-once.
    private readonly ConcurrentDictionary<(int Partition, long Offset), (long ReadAt, double Sum)> uploads = [];
    private Task sending = Task.CompletedTask, reading = Task.CompletedTask;
    private long records;

    /// <summary>The sum of all fees that the records so far must cause.</summary>
    public double ExpectedSum => workload.SumOfMeans(records) * ListWorkload.Price;

    public double UploadedSum => uploads.Values.Sum(upload => upload.Sum);

    public async Task StartAsync()
    {
        await feed.PrepareAsync([input[0].Topic]).ConfigureAwait(false);
        reading = Task.Factory.StartNew(Read, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        sending = SendAsync();
    }

    /// <summary>Stops sending, and waits for the remaining uploads.</summary>
    public async Task FinishAsync(CancellationToken cancellation)
    {
        await sendingEnds.CancelAsync().ConfigureAwait(false);
        await sending.ConfigureAwait(false);
        feed.Finish();
        await AwaitUploadsAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>Waits until all records that have been sent by now have their uploads.</summary>
    public async Task AwaitUploadsAsync(CancellationToken cancellation)
    {
        var awaited = sentAt.Keys.ToList();
        var waited = Stopwatch.StartNew();
        while (true)
        {
            if (reading.IsFaulted) await reading.ConfigureAwait(false);
            foreach (var process in cluster.Running) process.ThrowIfExited();
            var missing = awaited.Count(record => !uploads.ContainsKey(record));
            if (missing == 0) return;
            if (waited.Elapsed > UploadLimit) throw new BenchFailedException($"{missing} records have had no upload for 3 minutes.");
            await Task.Delay(PollInterval, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Returns the waits of all records. Call it after <see cref="FinishAsync"/>.</summary>
    public IEnumerable<LiveWait> Waits() => sentAt.Select(sent => new LiveWait(sent.Value, uploads[sent.Key].ReadAt));

    public async ValueTask DisposeAsync()
    {
        await sendingEnds.CancelAsync().ConfigureAwait(false);
        await readingEnds.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(sending, reading).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        feed.Dispose();
        sendingEnds.Dispose();
        readingEnds.Dispose();
    }

    private async Task SendAsync()
    {
        using var pace = new PeriodicTimer(TimeSpan.FromSeconds(1 / RecordsPerSecond));
        while (await pace.WaitForNextTickAsync().ConfigureAwait(false) && !sendingEnds.IsCancellationRequested)
        {
            var record = workload.At(records) with { TimestampMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() };
            records++;
            var partition = input[broker.PartitionOf(record.Key)];
            var now = Stopwatch.GetTimestamp();
            await feed.SendAsync(partition, record, offset => sentAt[(partition.Partition, offset)] = now, CancellationToken.None).ConfigureAwait(false);
        }
    }

    private void Read()
    {
        using var consumer = broker.Raw.NewConsumer();
        consumer.Assign(fees.Select(partition => new Confluent.Kafka.TopicPartitionOffset(partition.ToClient(), 0)));
        while (!readingEnds.IsCancellationRequested)
        {
            if (consumer.Consume(PollInterval) is not { } record) continue;
            var readAt = Stopwatch.GetTimestamp();
            var upload = JsonElement.Parse(record.Message.Value);
            var sum = upload.GetProperty("stations").EnumerateArray().Sum(result => result.GetProperty(ListWorkload.Fee).GetDouble());
            uploads.TryAdd(cluster.RecordOf(upload.GetProperty("batch_id").GetString()!), (readAt, sum));
        }
    }
}
