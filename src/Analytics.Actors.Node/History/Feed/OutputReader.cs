using System.Collections.Concurrent;
using System.Threading.Channels;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.History.Journal;
using Analytics.Actors.Node.LogEvents;

namespace Analytics.Actors.Node.History.Feed;

/// <summary>The results in consecutive records of one partition.</summary>
/// <param name="After">The position after these records.</param>
/// <param name="OldestMs">The timestamp of the first record, or 0 if there is none.</param>
internal sealed record UploadRun(
    TopicPartition Partition, IReadOnlyList<StationResult> Results, FeedPosition After, long OldestMs, long Bytes);

/// <summary>
/// Reads output topics into a bounded channel. A full channel blocks the poll thread, which is the backpressure: the consumer belongs to no
/// group and serves nothing else, and its own queue is bounded.
/// </summary>
internal sealed class OutputReader : IAsyncDisposable
{
    private const int RunsMax = 2, QueueKilobytes = 4 * 1024;

    private readonly Channel<UploadRun> runs = Channel.CreateBounded<UploadRun>(RunsMax);
    private readonly ConcurrentDictionary<TopicPartition, FeedPosition> positions;
    private readonly ConcurrentDictionary<TopicPartition, PartitionSink> assigned = [];
    private readonly HashSet<string> topicsWithSkips = [];
    private readonly HistoryContext context;
    private readonly PositionLookup lookup;
    private readonly DataConsumer consumer;

    /// <param name="stored">The positions that the journal holds.</param>
    public OutputReader(HistoryContext context, PositionLookup lookup, IReadOnlyDictionary<TopicPartition, FeedPosition> stored)
    {
        this.context = context;
        this.lookup = lookup;
        positions = new(stored);
        // A low wait serves the latency of results. Here it would only cost CPU time on an idle node.
        var options = new Dictionary<string, string>(
            context.Kafka.Consumer) { ["fetch.wait.max.ms"] = "500", ["fetch.queue.backoff.ms"] = "100" };
        var kafka = context.Kafka with { Consumer = options, ConsumerQueueKilobytesMax = QueueKilobytes };
        consumer = new DataConsumer(kafka, context.Group, new PartitionSink(this, ""), context.KafkaLog, "history-feed", lookup.Denials);
        _ = consumer.Completion.ContinueWith(ended => runs.Writer.TryComplete(ended.Exception?.GetBaseException()), TaskScheduler.Default);
    }

    public ChannelReader<UploadRun> Runs => runs.Reader;

    /// <summary>Reads exactly these partitions from now on. A partition that cannot be opened yet is left for the next call.</summary>
    /// <exception cref="BrokerUnavailableException">The brokers do not respond.</exception>
    public async Task AssignAsync(IReadOnlyCollection<TopicPartition> wanted)
    {
        foreach (var partition in assigned.Keys.Except(wanted))
        {
            assigned.TryRemove(partition, out _);
            _ = consumer.Unassign(partition);
        }

        var closed = wanted.Where(partition => !assigned.ContainsKey(partition))
            .ToDictionary(partition => partition, one => positions.GetValueOrDefault(one));
        if (closed.Count == 0) return;
        var ids = await lookup.TopicIdsAsync([.. closed.Keys.Select(partition => partition.Topic).Distinct()]).ConfigureAwait(false);
        var logs = await lookup.ReadAsync(
            closed.ToDictionary(pair => pair.Key, pair => pair.Value is { Last: not null } known ? known.Next - 1 : (long?)null))
            .ConfigureAwait(false);
        foreach (var (partition, log) in logs)
        {
            if (!ids.TryGetValue(partition.Topic, out var id)) continue;
            var start = closed[partition] is { } known
                ? Resume(partition, known, id, log)
                : new FeedPosition(await FirstAsync(partition, log).ConfigureAwait(false), id, null);
            positions[partition] = start;
            context.Status.Stored(partition, start.Next);
            _ = consumer.Assign(partition, start.Next, assigned[partition] = new PartitionSink(this, id));
        }
    }

    public async ValueTask DisposeAsync()
    {
        // Releases the poll thread if it waits for room.
        runs.Writer.TryComplete();
        await consumer.DisposeAsync().ConfigureAwait(false);
    }

    private FeedPosition Resume(TopicPartition partition, FeedPosition known, string topicId, PartitionLogInfo log)
    {
        if (known.WhyInvalid(topicId, log.Log, log.Found) is not { } reason) return known;
        context.Logger.HistoryRepositioned(partition.ToString(), log.Log.Low, known.Next, reason);
        return new FeedPosition(log.Log.Low, topicId, null);
    }

    // The search by time is only a shortcut, because expired results are dropped in any case.
    private async Task<long> FirstAsync(TopicPartition partition, PartitionLogInfo log)
    {
        var keptMs = context.Modules.Where(module => module.OutputTopic == partition.Topic).Max(module => module.HistoryMs) ?? 0;
        var sinceMs = context.Time.GetUtcNow().ToUnixTimeMilliseconds() - keptMs;
        if (sinceMs <= 0 || log.Log.Low == log.Log.High) return log.Log.Low;
        try
        {
            return await lookup.FindAsync(partition, new StartPosition(StartKind.Timestamp, sinceMs)).ConfigureAwait(false);
        }
        catch (BrokerUnavailableException)
        {
            return log.Log.Low;
        }
    }

    private UploadRun Parse(RecordRun run, string topicId)
    {
        var results = new List<StationResult>();
        var bytes = 0L;
        foreach (var (index, record) in run.Records.Index())
        {
            bytes += record.Value.Length;
            var rowHeader = FetchedRecord.Find(run.Headers![index], Header.Row);
            if (rowHeader == Header.DeletedRow) continue;
            var standard = record with { Value = ResultRows.ToSingle(record.Value, rowHeader) };
            if (UploadParser.Parse(standard, FetchedRecord.Find(run.Headers[index], Header.ResultId)) is { } upload)
            {
                results.AddRange(upload);
                continue;
            }

            context.Status.Metrics.Skipped(run.Partition.Topic);
            if (topicsWithSkips.Add(run.Partition.Topic)) context.Logger.HistoryRecordSkipped(record.Offset, run.Partition.ToString());
        }

        var last = run.Records[^1];
        // The consumer has replaced the value of an encoded record, so its digest would not match the log.
        var digest = last.Encoded is null ? RecordDigest.Of(last.TimestampMs, last.Value.Span) : (RecordDigest?)null;
        return new UploadRun(run.Partition, results, new FeedPosition(last.Offset + 1, topicId, digest), run.Records[0].TimestampMs, bytes);
    }

    private void Deliver(UploadRun run)
    {
        positions[run.Partition] = run.After;
        while (!runs.Writer.TryWrite(run))
        {
            if (!runs.Writer.WaitToWriteAsync().AsTask().GetAwaiter().GetResult()) return;
        }
    }

    /// <summary>Receives the records of one assignment of one partition.</summary>
    private sealed class PartitionSink(OutputReader reader, string topicId) : IRecordSink
    {
        public bool WantsHeaders => true;

        public void OnRecords(RecordRun records)
        {
            var run = reader.Parse(records, topicId);
            records.Release();
            reader.Deliver(run);
        }

        public void OnSkipped(TopicPartition partition, long next) =>
            reader.Deliver(new UploadRun(partition, [], new FeedPosition(next, topicId, null), 0, 0));

        public void OnOutOfRange(TopicPartition partition, long position) =>
            reader.assigned.TryRemove(KeyValuePair.Create(partition, this));
    }
}
