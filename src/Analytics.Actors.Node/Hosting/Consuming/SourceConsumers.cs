using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Fetching;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Sources;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Schemas;
using Analytics.Actors.Node.Hosting.Diagnostics;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Node.Hosting.Consuming;

/// <summary>
/// Manages the Kafka consumers of a node's source partitions. Partitions are spread over channels, so that several threads fetch and split
/// records. Each channel has up to three consumers, which are created on first use. The first fetches fresh records. Partitions with a
/// backlog move to the second, so that they do not delay the fresh records of other partitions. The third fetches records again for lagging
/// shards.
/// </summary>
/// <param name="versions">Returns the settings by which a configuration version splits records. It must know every version that an opened
/// partition refers to.</param>
/// <param name="take">Receives the fetched runs. It may block, and several threads call it at the same time.</param>
/// <param name="lost">Is called when a partition must be reopened.</param>
/// <param name="schemas">Decodes schema registry formats, or is null if there is no registry. It is disposed with the consumers.</param>
/// <param name="counts">Returns whether this node reports the fetch metrics of a partition.</param>
/// <param name="channels">The number of channels; see <see cref="ChannelsFor"/>.</param>
internal sealed class SourceConsumers(
    KafkaClientOptions options, string group, Func<long, ShardSettings> versions, Action<RunFetched> take, Action<TopicPartition> lost,
    Func<TopicPartition, bool> counts, NodeObserver observer, AclErrors aclErrors, ClientLog? log, SchemaDecoder? schemas = null,
    int channels = 1)
    : IAsyncDisposable
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(2);

    // How long the first partitions wait for the partitions of shards that are still being taken over.
    private static readonly TimeSpan GatherLimit = TimeSpan.FromMilliseconds(250);

    // Fetching and splitting take less than a third of a node's CPU time. More channels would only add broker connections.
    private const int ExecutorsPerChannel = 2, ChannelsMax = 8;

    // The channels share the configured queue size, but none gets less than this.
    private const int ChannelKilobytesMin = 16 * 1024;

    private readonly Lock gate = new();
    private readonly Dictionary<(TopicPartition Partition, FetchStream Stream), PartitionFeed> assignments = [];
    private readonly TaskCompletionSource ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource takenOver = new();
    private readonly CancellationTokenSource stopping = new();
    private readonly Dictionary<(int Channel, Role Role), Fetcher> fetchers = [];
    private readonly PartitionChannels placement = new(channels);

    internal enum Role { Front, Backlog, Behind }

    /// <summary>Faults when a consumer stops unexpectedly.</summary>
    public Task Completion => ended.Task;

    /// <summary>Returns the number of channels for a node with this many shard executors.</summary>
    public static int ChannelsFor(int executors) => Math.Min((executors + ExecutorsPerChannel - 1) / ExecutorsPerChannel, ChannelsMax);

    public void Read(ReadSource request)
    {
        var partition = request.Opening.Partition;
        lock (gate)
        {
            if (assignments.GetValueOrDefault((partition, request.Stream)) is not { } feed)
            {
                Begin(request, placement.Add(partition.Topic, request.Stream),
                    request.Stream == FetchStream.Behind ? Role.Behind : Role.Front);
                return;
            }

            feed.IsOver = true;
            _ = feed.Fetcher.Consumer.Unassign(partition);
            // A partition that had a backlog probably still has one.
            Begin(request, feed.Fetcher.Channel, feed.Fetcher.Role);
        }
    }

    /// <summary>Signals that no takeover is in progress and that all shards have requested their partitions.</summary>
    public void TakenOver() => takenOver.TrySetResult();

    public void Pause(PauseSource request)
    {
        lock (gate)
        {
            if (!assignments.TryGetValue((request.Partition, request.Stream), out var feed)) return;
            feed.IsPaused = request.Pause;
            _ = request.Pause ? feed.Fetcher.Consumer.Pause(request.Partition) : feed.Fetcher.Consumer.Resume(request.Partition);
        }
    }

    public void Stop(StopSource request)
    {
        lock (gate)
        {
            if (!assignments.Remove((request.Partition, request.Stream), out var feed)) return;
            feed.IsOver = true;
            placement.Remove(request.Partition.Topic, request.Stream, feed.Fetcher.Channel);
            _ = feed.Fetcher.Consumer.Unassign(request.Partition);
        }
    }

    /// <summary>Returns a partition's high watermark on the brokers as of the last fetch, or null if it is unknown.</summary>
    public Task<long?> EndOf(TopicPartition partition)
    {
        lock (gate) return assignments.TryGetValue((partition, FetchStream.Front), out var feed)
            ? feed.Fetcher.Consumer.GetHighWatermark(partition)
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

    private Fetcher FetcherOf(int channel, Role role)
    {
        if (fetchers.TryGetValue((channel, role), out var fetcher)) return fetcher;
        // Linux shows 15 characters of a thread's name, and the thread of a consumer is named "kafka-" plus the consumer's name.
        var name = channels == 1
            ? role switch { Role.Front => "sources", Role.Backlog => "sources-backlog", _ => "sources-behind" }
            : role switch { Role.Front => $"sources-{channel}", Role.Backlog => $"backlog-{channel}", _ => $"behind-{channel}" };
        var kilobytes = Math.Max(
            options.ConsumerQueueKilobytesMax / channels, Math.Min(options.ConsumerQueueKilobytesMax, ChannelKilobytesMin));
        fetcher = fetchers[(channel, role)] = new Fetcher(channel, role, versions, sink => new DataConsumer(
            options with { ConsumerQueueKilobytesMax = kilobytes }, group, sink, log, name, aclErrors,
            role == Role.Front ? FetchMode.Eager : FetchMode.Paced,
            observer.Metrics.BytesFetched));
        _ = fetcher.Consumer.Completion.ContinueWith(
            failed => ended.TrySetException(failed.Exception!.InnerExceptions), CancellationToken.None,
            TaskContinuationOptions.OnlyOnFaulted, TaskScheduler.Default);
        if (role == Role.Front) _ = fetcher.Consumer.HoldCommands(takenOver.Task, GatherLimit);
        return fetcher;
    }

    private void Begin(ReadSource request, int channel, Role role, bool hasMore = false)
    {
        // A consumer that was created now would never be disposed.
        if (stopping.IsCancellationRequested) return;
        var fetcher = FetcherOf(channel, role);
        var feed = new PartitionFeed(request, fetcher, this, take, schemas);
        assignments[(request.Opening.Partition, request.Stream)] = feed;
        _ = fetcher.Consumer.Assign(request.Opening.Partition, request.Opening.Numbering.BrokerPosition(request.From), feed, hasMore);
    }

    /// <summary>
    /// Counts each record once per cluster, even if several nodes fetch it or one node fetches it again for lagging shards.
    /// </summary>
    internal void Count(PartitionFeed feed, IReadOnlyList<LogRecord> records)
    {
        var opening = feed.Request.Opening;
        if (feed.Request.Stream != FetchStream.Front || feed.IsOver || !counts(opening.Partition)) return;
        observer.Fetched(
            new FetchedRange(opening.Partition, opening.Incarnation, records[^1].Offset + 1, records.Count, records[^1].TimestampMs));
    }

    internal void Reopen(TopicPartition partition) => lost(partition);

    // Resumes reading once the registry has returned the schema of the next record. An unavailable registry is reported.
    internal async Task AwaitSchemaAsync(PartitionFeed feed, SchemaRequest schema, long next)
    {
        var partition = feed.Request.Opening.Partition;
        lock (gate)
        {
            // The partition was reassigned in the meantime. The new assignment rereads these records, possibly on the same consumer.
            if (assignments.GetValueOrDefault((partition, feed.Request.Stream)) != feed) return;
            feed.IsOver = true;
            _ = feed.Fetcher.Consumer.Unassign(partition);
        }

        for (var isReported = false; !stopping.IsCancellationRequested;)
        {
            try
            {
                await schemas!.LearnAsync(schema).ConfigureAwait(false);
                if (isReported) observer.PartitionRead(partition);
                break;
            }
            catch (Exception failure)
            {
                observer.PartitionStopped(partition, $"{failure.Message.TrimEnd('.')}; retrying.");
                isReported = true;
            }

            await Task.Delay(RetryDelay, stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        lock (gate) Resume(feed, next, feed.Fetcher.Role);
    }

    // Moves the partition between the consumers for fresh records and for backlogs.
    internal void Move(PartitionFeed feed, long next, bool hasMore)
    {
        lock (gate)
        {
            if (feed.IsOver) return;
            feed.IsOver = true;
            Resume(feed, next, feed.Fetcher.Role == Role.Front ? Role.Backlog : Role.Front, hasMore);
        }
    }

    // Resumes reading, unless the assignment has been replaced or stopped in the meantime.
    private void Resume(PartitionFeed feed, long next, Role role, bool hasMore = false)
    {
        var partition = feed.Request.Opening.Partition;
        var stream = feed.Request.Stream;
        if (assignments.GetValueOrDefault((partition, stream)) != feed) return;
        Begin(feed.Request with { From = next }, feed.Fetcher.Channel, role, hasMore);
        if (feed.IsPaused) Pause(new PauseSource(partition, stream, true));
    }

    /// <summary>A consumer together with the run builder that splits everything that it fetches.</summary>
    internal sealed class Fetcher : IRecordSink
    {
        public Fetcher(int channel, Role role, Func<long, ShardSettings> versions, Func<IRecordSink, DataConsumer> createConsumer)
        {
            Channel = channel;
            Role = role;
            Runs = new RunBuilder(versions);
            Consumer = createConsumer(this);
        }

        public int Channel { get; }
        public Role Role { get; }
        public RunBuilder Runs { get; }
        public DataConsumer Consumer { get; }

        // Each assigned partition has its own sink, so records that arrive here are only released.
        public void OnRecords(RecordRun records) => records.Release();

        public void OnOutOfRange(TopicPartition partition, long position)
        {
        }
    }
}
