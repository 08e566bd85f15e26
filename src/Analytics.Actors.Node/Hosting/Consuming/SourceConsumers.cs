using Analytics.Actors.Core.Nodes;
using Analytics.Actors.Core.Routing;
using Analytics.Actors.Core.Sources;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Schemas;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Storage;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Node.Hosting.Consuming;

/// <summary>
/// Manages the Kafka consumers of a node's source partitions. Partitions are spread over lanes, so that several threads fetch and split records. Each
/// lane has up to three consumers, which are created on first use. The first fetches fresh records. Partitions with a backlog move to the second, so
/// that they do not delay the fresh records of other partitions. The third fetches records again for lagging shards.
/// </summary>
/// <param name="versions">Returns the settings by which a configuration version splits records. It must know every version that an opened partition
/// refers to.</param>
/// <param name="take">Receives the fetched runs. It may block, and several threads call it at the same time.</param>
/// <param name="lost">Is called when a partition must be reopened.</param>
/// <param name="schemas">Decodes schema registry formats, or is null if there is no registry. It is disposed with the consumers.</param>
/// <param name="counts">Returns whether this node reports the fetch metrics of a partition.</param>
/// <param name="lanes">The number of lanes; see <see cref="LanesFor"/>.</param>
internal sealed class SourceConsumers(
    KafkaClientOptions options, string group, Func<long, ShardSettings> versions, Action<RunArrived> take, Action<TopicPartition> lost,
    Func<TopicPartition, bool> counts, NodeObserver observer, AclErrors rights, ClientLog? log, SchemaDecoder? schemas = null, int lanes = 1)
    : IAsyncDisposable
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(2);

    // How long the first partitions wait for the partitions of shards that are still being taken over.
    private static readonly TimeSpan GatherLimit = TimeSpan.FromMilliseconds(250);

    // Fetching and splitting take less than a third of a node's CPU time. More lanes would only add broker connections.
    private const int ExecutorsPerLane = 2, LanesMax = 8;

    // The lanes share the configured queue size, but none gets less than this.
    private const int LaneKilobytesMin = 16 * 1024;

    private readonly Lock gate = new();
    private readonly Dictionary<(TopicPartition Partition, FetchStream Stream), Assignment> assignments = [];
    private readonly TaskCompletionSource ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource takenOver = new();
    private readonly CancellationTokenSource stopping = new();
    private readonly Dictionary<(int Lane, Role Role), Fetcher> fetchers = [];
    private readonly PartitionLanes placement = new(lanes);

    private enum Role { Front, Backlog, Behind }

    /// <summary>Faults when a consumer stops unexpectedly.</summary>
    public Task Completion => ended.Task;

    /// <summary>Returns the number of lanes for a node with this many shard executors.</summary>
    public static int LanesFor(int executors) => Math.Min((executors + ExecutorsPerLane - 1) / ExecutorsPerLane, LanesMax);

    public void Read(ReadSource order)
    {
        var partition = order.Opening.Partition;
        lock (gate)
        {
            if (assignments.GetValueOrDefault((partition, order.Stream)) is not { } reading)
            {
                Begin(order, placement.Add(partition.Topic, order.Stream), order.Stream == FetchStream.Behind ? Role.Behind : Role.Front);
                return;
            }

            reading.IsOver = true;
            _ = reading.Consumer.Unassign(partition);
            // A partition that had a backlog probably still has one.
            Begin(order, reading.Lane, reading.Role);
        }
    }

    /// <summary>Signals that no takeover is in progress and that all shards have requested their partitions.</summary>
    public void TakenOver() => takenOver.TrySetResult();

    public void Pause(PauseSource order)
    {
        lock (gate)
        {
            if (!assignments.TryGetValue((order.Partition, order.Stream), out var reading)) return;
            reading.IsPaused = order.Pause;
            _ = order.Pause ? reading.Consumer.Pause(order.Partition) : reading.Consumer.Resume(order.Partition);
        }
    }

    public void Stop(StopSource order)
    {
        lock (gate)
        {
            if (!assignments.Remove((order.Partition, order.Stream), out var reading)) return;
            reading.IsOver = true;
            placement.Remove(order.Partition.Topic, order.Stream, reading.Lane);
            _ = reading.Consumer.Unassign(order.Partition);
        }
    }

    /// <summary>Returns a partition's high watermark as of the last fetch, or null if it is unknown.</summary>
    public Task<long?> EndOf(TopicPartition partition)
    {
        lock (gate) return assignments.TryGetValue((partition, FetchStream.Front), out var reading)
            ? reading.Consumer.GetHighWatermark(partition)
            : Task.FromResult<long?>(null);
    }

    public async ValueTask DisposeAsync()
    {
        await stopping.CancelAsync().ConfigureAwait(false);
        List<Fetcher> all;
        lock (gate) all = [.. fetchers.Values];
        await Task.WhenAll(all.Select(fetcher => fetcher.Consumer.DisposeAsync().AsTask())).ConfigureAwait(false);
        schemas?.Dispose();
    }

    private Fetcher FetcherOf(int lane, Role role)
    {
        if (fetchers.TryGetValue((lane, role), out var fetcher)) return fetcher;
        // Linux shows 15 characters of a thread's name, and the thread of a consumer is named "kafka-" plus the consumer's name.
        var name = lanes == 1
            ? role switch { Role.Front => "sources", Role.Backlog => "sources-backlog", _ => "sources-behind" }
            : role switch { Role.Front => $"sources-{lane}", Role.Backlog => $"backlog-{lane}", _ => $"behind-{lane}" };
        var kilobytes = Math.Max(options.ConsumerQueueKilobytesMax / lanes, Math.Min(options.ConsumerQueueKilobytesMax, LaneKilobytesMin));
        fetcher = fetchers[(lane, role)] = new Fetcher(versions, sink => new DataConsumer(
            options with { ConsumerQueueKilobytesMax = kilobytes }, group, sink, log, name, rights, role == Role.Front ? FetchMode.Eager : FetchMode.Paced,
            observer.Metrics.BytesFetched));
        _ = fetcher.Consumer.Completion.ContinueWith(failed => ended.TrySetException(failed.Exception!.InnerExceptions), CancellationToken.None,
            TaskContinuationOptions.OnlyOnFaulted, TaskScheduler.Default);
        if (role == Role.Front) _ = fetcher.Consumer.HoldCommands(takenOver.Task, GatherLimit);
        return fetcher;
    }

    private void Begin(ReadSource order, int lane, Role role, bool hasMore = false)
    {
        // A consumer that was created now would never be disposed.
        if (stopping.IsCancellationRequested) return;
        var fetcher = FetcherOf(lane, role);
        var reading = new Assignment(order, fetcher.Consumer, lane, role);
        assignments[(order.Opening.Partition, order.Stream)] = reading;
        var feed = new PartitionFeed(
            order.Opening, order.From, fetcher.Runs, (partition, records) =>
            {
                // Count each record once per cluster, even if several nodes fetch it or one node refetches it for lagging shards.
                if (order.Stream == FetchStream.Front && !reading.IsOver && counts(partition))
                    observer.Fetched(new FetchedRange(partition, order.Opening.Incarnation, records[^1].Offset + 1, records.Count, records[^1].TimestampMs));
            },
            run => Take(reading, run), lost, schemas, (schema, next) => _ = AwaitSchemaAsync(reading, schema, next),
            role == Role.Behind ? null : (next, continues) => Move(reading, next, continues));
        _ = fetcher.Consumer.Assign(order.Opening.Partition, order.From, feed, hasMore);
    }

    private void Take(Assignment reading, RoutedRun run)
    {
        if (reading.IsOver)
        {
            run.Release();
            return;
        }

        CrashPoint.Reached(CrashPoint.SourceRead);
        take(new RunArrived(run, reading.Order.Stream));
    }

    // Resumes reading once the registry has returned the schema of the next record. An unavailable registry is reported.
    private async Task AwaitSchemaAsync(Assignment reading, SchemaRequest schema, long next)
    {
        var partition = reading.Order.Opening.Partition;
        lock (gate)
        {
            // The partition was reassigned in the meantime. The new assignment rereads these records, possibly on the same consumer.
            if (assignments.GetValueOrDefault((partition, reading.Order.Stream)) != reading) return;
            reading.IsOver = true;
            _ = reading.Consumer.Unassign(partition);
        }

        for (var isTold = false; !stopping.IsCancellationRequested;)
        {
            try
            {
                await schemas!.LearnAsync(schema).ConfigureAwait(false);
                if (isTold) observer.PartitionRead(partition);
                break;
            }
            catch (Exception away)
            {
                observer.PartitionStopped(partition, $"{away.Message.TrimEnd('.')}; retrying.");
                isTold = true;
            }

            await Task.Delay(RetryDelay, stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        lock (gate) Resume(reading, next, reading.Role);
    }

    // Moves the partition between the consumers for fresh records and for backlogs.
    private void Move(Assignment reading, long next, bool hasMore)
    {
        lock (gate)
        {
            if (reading.IsOver) return;
            reading.IsOver = true;
            Resume(reading, next, reading.Role == Role.Front ? Role.Backlog : Role.Front, hasMore);
        }
    }

    // Resumes reading, unless the assignment has been replaced or stopped in the meantime.
    private void Resume(Assignment reading, long next, Role role, bool hasMore = false)
    {
        var (partition, stream) = (reading.Order.Opening.Partition, reading.Order.Stream);
        if (assignments.GetValueOrDefault((partition, stream)) != reading) return;
        Begin(reading.Order with { From = next }, reading.Lane, role, hasMore);
        if (reading.IsPaused) Pause(new PauseSource(partition, stream, true));
    }

    /// <summary>The assignment of a partition to one consumer.</summary>
    private sealed class Assignment(ReadSource order, DataConsumer consumer, int lane, Role role)
    {
        public ReadSource Order => order;
        public DataConsumer Consumer => consumer;
        public int Lane => lane;
        public Role Role => role;
        public bool IsPaused { get; set; }

        /// <summary>Whether this assignment was superseded. Records that still arrive for it are dropped.</summary>
        public bool IsOver { get; set; }
    }

    /// <summary>A consumer together with the run builder that splits everything that it fetches.</summary>
    private sealed class Fetcher : IRecordSink
    {
        public Fetcher(Func<long, ShardSettings> versions, Func<IRecordSink, DataConsumer> createConsumer)
        {
            Runs = new RunBuilder(versions);
            Consumer = createConsumer(this);
        }

        public RunBuilder Runs { get; }
        public DataConsumer Consumer { get; }

        // Each assigned partition has its own sink, so records that arrive here are only released.
        public void OnRecords(RecordRun records) => records.Release();

        public void OnOutOfRange(TopicPartition partition, long position)
        {
        }
    }
}
