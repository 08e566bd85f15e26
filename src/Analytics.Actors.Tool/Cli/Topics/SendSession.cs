using System.Globalization;
using System.Runtime.ExceptionServices;
using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.Demo.Fleet;
using Analytics.Actors.Tool.Terminal;
using Analytics.Actors.Tool.Topics;

namespace Analytics.Actors.Tool.Cli.Topics;

/// <summary>The parsed arguments of the <c>send</c> command.</summary>
internal sealed record SendRequest(string? Topic, string File, RecordedForm Form, string? Key, int? Create, bool IsNow, bool IsWarm)
{
    public string Name => File == "-" ? "standard input" : File;

    public BadArgumentsException NoTopic(RecordedLine record) =>
        new($"{Name}:{record.Line}: The record does not specify a topic. Put the topic before the file: analytics send TOPIC {File}");

    public BadArgumentsException KeyOfLog() =>
        new($"--record-key {Key}: {Name} is a log of OCPP frames, and the key of each frame is its charger id. Remove the option.");
}

/// <summary>One execution of the <c>send</c> command: produces the records and tracks the outcome of each.</summary>
internal sealed class SendSession : IDisposable
{
    private const int InFlightMax = 10_000, NamedMax = 10, RecordOverheadBytes = 64;
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30), MetadataTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan WaitStep = TimeSpan.FromMilliseconds(500);

    private static readonly RecordHeader WarmHeader = new(Header.Warm, "true"u8.ToArray());

    private readonly KafkaTarget target;
    private readonly SendRequest request;
    private readonly TextWriter output;
    private readonly TextWriter error;
    private readonly ProgressLine progress;
    private readonly PartitionProducer producer;
    private readonly PositionLookup lookup;
    private readonly SemaphoreSlim capacity = new(InFlightMax, InFlightMax);
    private readonly StickyPartitioner unkeyed = new();
    private readonly SplitRecord split = new();
    private SourceItems? derived;
    private readonly Dictionary<int, long> unconfirmedBytes = [];
    private readonly Dictionary<string, int> partitions = new(StringComparer.Ordinal);
    private readonly Lock gate = new();

    // The gate guards these fields, because the client's threads update them.
    private readonly SortedDictionary<string, long> sent = new(StringComparer.Ordinal);
    private readonly List<string> refused = [];
    private long refusedCount;
    private long skippedCount;
    private bool hasUnconfirmed, hasReportedRefusals;
    private readonly List<ReadyRecord> refusedTogether = [];

    public SendSession(KafkaTarget target, SendRequest request, TextWriter output, TextWriter error)
    {
        this.target = target;
        this.request = request;
        this.output = output;
        this.error = error;
        IsWarm = request.IsWarm;
        progress = ProgressLine.ForStderr(error);
        // Allow one request at a time, so that a retry cannot reorder records.
        var kafka = target.Kafka with
        {
            Producer =
                new Dictionary<string, string>(target.Kafka.Producer) { ["max.in.flight.requests.per.connection"] = "1" },
        };
        producer = new PartitionProducer(kafka);
        lookup = new PositionLookup(kafka, "none");
    }

    /// <summary>True if the next records are history.</summary>
    public bool IsWarm { get; set; }

    /// <summary>True if reading the records can ignore cancellation, as reading standard input does.</summary>
    public bool MayBlock { get; init; } = true;

    /// <param name="topics">The topics that are known in advance. Other topics are looked up when their first record appears.</param>
    public async Task<int> RunAsync(
        IReadOnlyCollection<string> topics, Func<IEnumerable<RecordedLine>> records, CancellationToken cancellation)
    {
        foreach (var topic in topics) partitions[topic] = await FindTopicAsync(topic, cancellation).ConfigureAwait(false);
        Exception? wrong = null;
        try
        {
            var sending = Task.Run(() => SendAllAsync(records(), cancellation), cancellation);
            await (MayBlock ? sending.WaitAsync(cancellation) : sending).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // After Ctrl-C, the records in flight are flushed below.
        }
        catch (Exception line) when (line is BadArgumentsException or TopicException or BrokerUnavailableException)
        {
            // The preceding records have been sent, and are reported before the error.
            wrong = line;
        }

        var isFlushed = await Task.Run(() => producer.Flush(Limit) && SendSingly(), CancellationToken.None).ConfigureAwait(false);
        var code = await ReportAsync(isFlushed).ConfigureAwait(false);
        if (wrong is not null) ExceptionDispatchInfo.Throw(wrong);
        return code;
    }

    /// <summary>Prints a line in place of the progress.</summary>
    public void Announce(string line)
    {
        progress.Clear();
        error.WriteLine(line);
    }

    public List<TopicPartition> PartitionsOf(string topic) =>
        [.. Enumerable.Range(0, partitions[topic]).Select(number => new TopicPartition(topic, number))];

    /// <summary>Blocks until the brokers have stored or rejected every record. Call it from the enumeration of the records.</summary>
    /// <exception cref="BrokerUnavailableException">The outcome of a record is unknown.</exception>
    /// <returns>The most bytes that one partition has received since the previous call.</returns>
    public long Confirm(CancellationToken cancellation)
    {
        for (var waited = TimeSpan.Zero; !producer.Flush(WaitStep) || !SendSingly(); waited += WaitStep)
        {
            cancellation.ThrowIfCancellationRequested();
            if (waited == Limit) error.WriteLine($"The brokers {target.Kafka.BootstrapServers} do not confirm records. Waiting for them.");
        }

        lock (gate)
        {
            if (hasUnconfirmed)
                throw new BrokerUnavailableException("Some records were not stored. Start the command again to repeat them.");
            foreach (var line in refused) error.WriteLine(line);
            if (refusedCount > refused.Count) error.WriteLine($"{refusedCount - refused.Count} more records were not sent.");
            hasReportedRefusals |= refusedCount > 0;
            refused.Clear();
            refusedCount = 0;
        }

        var bytes = unconfirmedBytes.Values.DefaultIfEmpty().Max();
        unconfirmedBytes.Clear();
        return bytes;
    }

    public void Dispose()
    {
        producer.Dispose();
        lookup.Dispose();
        capacity.Dispose();
    }

    private async Task SendAllAsync(IEnumerable<RecordedLine> records, CancellationToken cancellation)
    {
        var count = 0L;
        try
        {
            foreach (var record in records)
            {
                cancellation.ThrowIfCancellationRequested();
                progress.Report(() => string.Create(CultureInfo.InvariantCulture, $"{count:#,0} records sent"));
                if (record.IsRecord) count++;
                await SendAsync(record, cancellation).ConfigureAwait(false);
            }
        }
        finally
        {
            progress.Clear();
        }
    }

    private async Task SendAsync(RecordedLine record, CancellationToken cancellation)
    {
        if (record.PauseMs is { } pause)
        {
            producer.Flush(Limit);
            await Task.Delay(TimeSpan.FromMilliseconds(pause), cancellation).ConfigureAwait(false);
            return;
        }

        if (!record.IsRecord)
        {
            skippedCount++;
            return;
        }

        var topic = record.Topic ?? throw request.NoTopic(record);
        var count = partitions.TryGetValue(topic, out var known)
            ? known
            : partitions[topic] = await FindTopicAsync(topic, cancellation).ConfigureAwait(false);
        if (record.Partition >= count)
            throw new BadArgumentsException(
                $"{request.Name}:{record.Line}: Partition {record.Partition} does not exist. Topic {topic} has {count} partitions, numbered from 0.");
        await capacity.WaitAsync(cancellation).ConfigureAwait(false);
        Send(record, topic, count);
    }

    private void Send(RecordedLine record, string topic, int count)
    {
        var key = record.Key ?? ((request.Key ?? StationOf(record, topic)) is { } named ? Encoding.UTF8.GetBytes(named) : null);
        var partition = record.Partition
            ?? (key is null ? unkeyed.Next(topic, count, record.Value?.Length ?? 0) : Murmur2.Partition(key, count));
        unconfirmedBytes[partition] = unconfirmedBytes.GetValueOrDefault(partition) + RecordOverheadBytes + (record.Value?.Length ?? 0);
        var nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        var timestampMs = request.IsNow ? nowMs : record.TimestampMs ?? nowMs - (record.AgoMs ?? 0);
        Send(new ReadyRecord(record.Line, new TopicPartition(topic, partition), key,
            record.Value is null ? default(ReadOnlyMemory<byte>?) : record.Value,
            IsWarm ? [.. record.Headers.Where(header => header.Name != Header.Warm), WarmHeader] : record.Headers, timestampMs),
            isAlone: false);
    }

    private void Send(ReadyRecord record, bool isAlone) => producer.Send(
        record.To, record.Key, record.Value, [.. record.Headers], record.TimestampMs, outcome =>
    {
        lock (gate)
        {
            if (outcome.Result == SendResult.Sent) sent[record.To.Topic] = sent.GetValueOrDefault(record.To.Topic) + 1;
            else if (outcome.Result == SendResult.Impossible && !isAlone) refusedTogether.Add(record);
            else if (refusedCount++ < NamedMax)
                refused.Add($"{request.Name}:{record.Line}: Not sent to {record.To.Topic}: {Explain(outcome, record)}");
            // Only a record that is too large cannot be sent later.
            hasUnconfirmed |= outcome.Result != SendResult.Sent && !outcome.IsTooLarge
                && (outcome.Result != SendResult.Impossible || isAlone);
        }

        capacity.Release();
    });

    // A broker rejects the whole batch that contains an invalid record. Resending each record alone identifies the invalid one.
    private bool SendSingly()
    {
        List<ReadyRecord> again;
        lock (gate) again = [.. refusedTogether.OrderBy(record => record.Line)];
        foreach (var record in again)
        {
            lock (gate) refusedTogether.Remove(record);
            capacity.Wait();
            Send(record, isAlone: true);
            if (!producer.Flush(Limit)) return false;
        }

        return true;
    }

    // In a keyed topic, a station's records belong in its shard's partition. A record without a station is still read.
    private string? StationOf(RecordedLine record, string topic)
    {
        if (target.Pipeline.FindKafkaTopic(topic) is not { Keyed: true } declared) return null;
        if (declared.IsDerived)
            return (derived ??= new SourceItems(target.Pipeline)).Of(topic, record) is [var first, ..] ? first.Id : null;
        RecordSplitter.Split(declared, record.Value, split);
        return split.Events.Count == 0 ? null : split.Events[0].StationText;
    }

    private string Explain(SendOutcome outcome, ReadyRecord record) =>
        outcome.IsTooLarge ? string.Create(
            CultureInfo.InvariantCulture,
            $"The record has {record.Value?.Length ?? 0:#,0} bytes, which exceeds the topic's max.message.bytes or "
                + $"maxRecordBytes ({target.Kafka.MaxRecordBytes:#,0}).")
        : outcome.IsTimestampRefused
            ? $"The topic rejects the timestamp {RecordTimestamp.Format(record.TimestampMs)} (message.timestamp.after.max.ms, "
                + "message.timestamp.before.max.ms). "
                + "Use --now to send the record with the current time."
        : outcome.Result == SendResult.Impossible ? outcome.Error!
        : $"Delivery was not confirmed, but the record may have been written. Cause: {outcome.Error}";

    private async Task<int> FindTopicAsync(string topic, CancellationToken cancellation)
    {
        var all = await lookup.PartitionCountsAsync().WaitAsync(cancellation).ConfigureAwait(false);
        if (all.TryGetValue(topic, out var count))
        {
            // Fetch the metadata first, because the topic's first records would otherwise wait for a second.
            await producer.PrepareAsync([topic], MetadataTimeout).ConfigureAwait(false);
            return count;
        }

        if (request.Create is not { } wanted || target.SourceOf(topic) is not null || target.HasSenders(topic))
            throw target.NoTopic(topic, all.Keys, " Use --create 4 to create it with 4 partitions.");

        using var admin = new TopicAdmin(target.Kafka);
        await admin.EnsureTopicAsync(topic, wanted, cancellation: cancellation).ConfigureAwait(false);
        await error.WriteLineAsync($"Created topic {topic} with {wanted} partitions.").ConfigureAwait(false);
        await AwaitReaderAsync(topic, cancellation).ConfigureAwait(false);
        return wanted;
    }

    // A running node reads a newly created topic from its first record. A node that is still starting may find the topic already there,
    // and then begins at its "start" setting.
    private async Task AwaitReaderAsync(string topic, CancellationToken cancellation)
    {
        if (target.Node is null || target.Pipeline.FindKafkaTopic(topic) is null) return;
        for (var attempt = 0; attempt < 30; attempt++)
        {
            var sources = await KafkaTargetOptions.AskAsync(target.Node, ApiRoutes.Sources.List, cancellation).ConfigureAwait(false);
            if (sources?.Exists(source => source.Topic == topic) == true) return;
            await Task.Delay(TimeSpan.FromSeconds(1), cancellation).ConfigureAwait(false);
        }

        await error.WriteLineAsync(
            $"No node reads {topic} yet. The topic's \"start\" setting determines whether these records will be read.")
            .ConfigureAwait(false);
    }

    private async Task<int> ReportAsync(bool isFlushed)
    {
        List<string> summaries = [], failed;
        long more;
        lock (gate)
        {
            summaries.AddRange(sent.Select(topic => $"{topic.Value} {(topic.Value == 1 ? "record" : "records")} sent to {topic.Key}"));
            failed = [.. refused];
            more = refusedCount - refused.Count;
        }

        foreach (var line in summaries.DefaultIfEmpty("No records were sent.")) await output.WriteLineAsync(line).ConfigureAwait(false);
        if (skippedCount > 0)
            await error.WriteLineAsync($"Skipped {skippedCount} lines that apply only to trace (\"advance\", \"answer\").")
                .ConfigureAwait(false);
        foreach (var line in failed) await error.WriteLineAsync(line).ConfigureAwait(false);
        if (more > 0) await error.WriteLineAsync($"{more} more records were not sent.").ConfigureAwait(false);
        if (!isFlushed)
        {
            await error.WriteLineAsync(
                $"{producer.InFlightCount} records were not acknowledged within {Limit.TotalSeconds:0} s, but may have been written. "
                + $"A broker of {target.Kafka.BootstrapServers} is down, or its advertised address is not reachable from here.")
                .ConfigureAwait(false);
        }

        return failed.Count == 0 && !hasReportedRefusals && isFlushed ? CommandRoot.Done : CommandRoot.Failed;
    }

    /// <summary>
    /// A record that is ready to be produced. A resent result does not carry its original sequence number, so consumers do not treat it as
    /// a duplicate.
    /// </summary>
    private sealed record ReadyRecord(
        long Line, TopicPartition To, byte[]? Key, ReadOnlyMemory<byte>? Value, IReadOnlyList<RecordHeader> Headers, long TimestampMs);
}
