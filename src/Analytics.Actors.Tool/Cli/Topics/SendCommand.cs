using System.CommandLine;
using System.Globalization;
using System.Runtime.ExceptionServices;
using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.Demo.Fleet;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.RecordFiles.Logs;
using Analytics.Actors.Tool.Terminal;
using Analytics.Actors.Tool.Topics;

namespace Analytics.Actors.Tool.Cli.Topics;

/// <summary>The <c>send</c> command: produces records from a file or a pipe to Kafka.</summary>
internal sealed class SendCommand
{
    private readonly Argument<string[]> arguments = new("TOPIC FILE")
    {
        Description = "Target topic and input file. Use - for standard input. "
            + "Omit the topic if the records specify their own, or if the columns of a table identify it.",
        Arity = new ArgumentArity(1, 2),
    };
    private readonly Option<string> form =
        new("--as")
        {
            Description = "Input format: values (JSON values), records (saved records with metadata) or lines (one value per line, JSON or not). "
                + "[default: detected from the first value]",
            HelpName = "FORMAT",
        };
    private readonly Option<string?> key = new("--record-key")
    {
        Description = "Key for records that have none. [default: the station id, if the topic is keyed]",
        HelpName = "TEXT",
    };
    private readonly Option<int?> create =
        new("--create") { Description = "Create the topic with this many partitions if it does not exist.", HelpName = "PARTITIONS" };
    private readonly Option<bool> now = new("--now") { Description = "Use the current time as the timestamp of every record." };
    private readonly Option<bool> warm = new(
        "--warm") { Description = "Send the records as history. Nodes fill their windows and call no module." };
    private readonly Option<string?> encoding = CommandRoot.EncodingOption();

    public Command Command()
    {
        var command = new Command(
            "send", "Send records from a file or a pipe to Kafka.") { arguments, form, encoding, key, create, now, warm };
        TableOptions.AddTo(command);
        var kafka = new KafkaTargetOptions(command);
        form.AcceptOnlyFromAmong("values", "records", "lines");
        // The argument after the topic is a file, which the shell completes itself.
        arguments.CompletionSources.Add(context => context.ParseResult.GetResult(arguments) is { } given
            && given.Tokens.Count > Math.Min(1, context.WordToComplete.Length)
            ? [] : KafkaTargetOptions.Names(KafkaTarget.TopicNames));
        command.SetAction(async (parse, cancellation) =>
        {
            var (topic, file) = parse.GetValue(arguments) is [var first, var second]
                ? (first, second) : (null, parse.GetValue(arguments)![0]);
            if (file != "-" && !Path.Exists(file))
                throw new BadArgumentsException(
                    $"File {file} was not found.{(topic is null ? " After a topic, specify a file, or - for standard input." : "")}");
            if (parse.GetValue(create) is < 1 or > 10_000)
                throw new BadArgumentsException(
                    $"--create {parse.GetValue(create)}: The number of partitions must be between 1 and 10000.");
            var request = new SendRequest(
                topic, file, FormOf(parse.GetValue(form)), parse.GetValue(key), parse.GetValue(create), parse.GetValue(now),
                parse.GetValue(warm));
            var settings = TableOptions.Read(parse, null, topic, cancellation);
            // Waiting for standard input must not delay an interruption.
            using var input = await Task
                .Run(() => new SendInput(
                    file, parse.GetValue(encoding), request.Form == RecordedForm.ByForm, settings.Separator), cancellation)
                .WaitAsync(cancellation).ConfigureAwait(false);
            var output = parse.InvocationConfiguration.Output;
            var error = parse.InvocationConfiguration.Error;
            var values = () => new RecordedLines(request.Name, topic, request.Form, isSent: true).Read(input.Open());
            // Validate the whole file first, so that an error on the last line is found before the first record is sent.
            var topics = file == "-" || !input.IsJson ? [] : Check(request, values());
            using var found = await kafka.FindAsync(parse, "analytics-send", cancellation).ConfigureAwait(false);
            using var table = input.IsJson
                ? null
                : FileRecords.Read(found.Pipeline, input.File!, input.Format, settings);
            if (table is FrameRecords && request.Key is not null)
                throw new BadArgumentsException(
                    $"--record-key {request.Key}: {request.Name} is a log of OCPP frames, and the key of each frame is its charger id. Remove the option.");
            if (table is null && !input.IsJson) topics = Check(request, values());
            var records = table is null ? values : () => Rows(table, request, found, error);
            if (table?.Count == 0) throw new BadArgumentsException($"{request.Name} contains no records.");
            using var sending = new SendSession(found, request, output, error);
            return await sending.RunAsync(table is null ? topics : [table.Topic], records, cancellation).ConfigureAwait(false);
        });
        HelpWithExamples.AddTo(command, """
            Examples:
              analytics send SCHEDULE-CAR-ORDER order.json
              jq -c '.[]' orders.json | analytics send SCHEDULE-CAR-ORDER -
              analytics send recorded.jsonl --now
              analytics send history.csv --warm
              analytics send ocpp-frames steve.log

            The input contains either JSON values or saved records; the first value determines which. A value can span several lines
            and is sent byte for byte. A saved record (a line from "analytics records", kcat -J or a similar tool) is sent to the topic
            that it specifies, with its key, headers and timestamp.

            The input can also be a CSV, Excel or Parquet table whose columns are named as the topic's fields. Its rows are sent in the
            order of their event times, which become their Kafka timestamps.

            A log of SteVe or of the Python library ocpp, and a table with a column of OCPP frames, give one record per frame. The
            charger id is its key, and the time of the line is its Kafka timestamp.
            """);
        return command;
    }

    private static RecordedForm FormOf(string? text) => text switch
    {
        null => RecordedForm.ByForm,
        "values" => RecordedForm.Values,
        "records" => RecordedForm.Records,
        _ => RecordedForm.Lines,
    };

    // The station is the key of a row, so that the rows of a station share a partition and keep their order.
    private static IEnumerable<RecordedLine> Rows(IFileRecords table, SendRequest request, KafkaTarget target, TextWriter error)
    {
        var retainedFromMs = DateTimeOffset.UtcNow.AddDays(-7).ToUnixTimeMilliseconds();
        if (!request.IsNow && table.Records().First().TimestampMs is { } firstMs && firstMs < retainedFromMs)
        {
            error.WriteLine(
                $"The first row is from {RecordTimestamp.Format(firstMs)}. Brokers delete records that are older than the topic's retention.ms "
                + "(7 days by default) within minutes. Keep the nodes running while you send, or pass --now.");
        }

        // Only the key of a frame names its charger.
        var hasOtherKey = table is TableRecords
            && (request.Key is not null || target.Pipeline.FindKafkaTopic(table.Topic) is { Keyed: true });
        return hasOtherKey ? table.Records().Select(row => row with { Key = null }) : table.Records();
    }

    // Validates the records and returns their topics.
    private static IReadOnlyCollection<string> Check(SendRequest request, IEnumerable<RecordedLine> records)
    {
        var count = 0;
        var topics = new SortedSet<string>(StringComparer.Ordinal);
        foreach (var record in records)
        {
            if (!record.IsRecord) continue;
            topics.Add(record.Topic ?? throw NoTopic(request, record));
            count++;
        }

        return count > 0 ? topics : throw new BadArgumentsException($"{request.File} contains no records.");
    }

    private static BadArgumentsException NoTopic(SendRequest request, RecordedLine record) =>
        new($"{request.Name}:{record.Line}: The record does not specify a topic. Put the topic before the file: analytics send TOPIC {request.File}");

    /// <summary>The parsed arguments of the <c>send</c> command.</summary>
    private sealed record SendRequest(string? Topic, string File, RecordedForm Form, string? Key, int? Create, bool IsNow, bool IsWarm)
    {
        public string Name => File == "-" ? "standard input" : File;
    }

    /// <summary>
    /// A record that is ready to be produced. A resent result does not carry its original sequence number, so consumers do not treat it as
    /// a duplicate.
    /// </summary>
    private sealed record ReadyRecord(
        long Line, TopicPartition To, byte[]? Key, ReadOnlyMemory<byte>? Value, IReadOnlyList<RecordHeader> Headers, long TimestampMs);

    /// <summary>One execution of the <c>send</c> command: produces the records and tracks the outcome of each.</summary>
    private sealed class SendSession : IDisposable
    {
        private const int InFlightMax = 10_000, NamedMax = 10;
        private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30), MetadataTimeout = TimeSpan.FromSeconds(2);

        private static readonly RecordHeader WarmHeader = new(Header.Warm, "true"u8.ToArray());

        private readonly KafkaTarget target;
        private readonly SendRequest request;
        private readonly TextWriter output;
        private readonly TextWriter error;
        private readonly PartitionProducer producer;
        private readonly PositionLookup lookup;
        private readonly SemaphoreSlim capacity = new(InFlightMax, InFlightMax);
        private readonly StickyPartitioner unkeyed = new();
        private readonly SplitRecord split = new();
        private SourceItems? derived;
        private readonly Dictionary<string, int> partitions = new(StringComparer.Ordinal);
        private readonly Lock gate = new();

        // The gate guards these fields, because the client's threads update them.
        private readonly SortedDictionary<string, long> sent = new(StringComparer.Ordinal);
        private readonly List<string> refused = [];
        private long refusedCount;
        private long skippedCount;
        private readonly List<ReadyRecord> refusedTogether = [];

        public SendSession(KafkaTarget target, SendRequest request, TextWriter output, TextWriter error)
        {
            this.target = target;
            this.request = request;
            this.output = output;
            this.error = error;
            // Allow one request at a time, so that a retry cannot reorder records.
            var kafka = target.Kafka with
            {
                Producer =
                    new Dictionary<string, string>(target.Kafka.Producer) { ["max.in.flight.requests.per.connection"] = "1" },
            };
            producer = new PartitionProducer(kafka);
            lookup = new PositionLookup(kafka, "none");
        }

        /// <param name="topics">The topics that are known in advance. Other topics are looked up when their first record appears.</param>
        public async Task<int> RunAsync(
            IReadOnlyCollection<string> topics, Func<IEnumerable<RecordedLine>> records, CancellationToken cancellation)
        {
            foreach (var topic in topics) partitions[topic] = await FindTopicAsync(topic, cancellation).ConfigureAwait(false);
            Exception? wrong = null;
            try
            {
                // Reading standard input blocks its thread and ignores cancellation.
                await Task.Run(() => SendAllAsync(records(), cancellation), cancellation).WaitAsync(cancellation).ConfigureAwait(false);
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

        public void Dispose()
        {
            producer.Dispose();
            lookup.Dispose();
            capacity.Dispose();
        }

        private async Task SendAllAsync(IEnumerable<RecordedLine> records, CancellationToken cancellation)
        {
            var progress = ProgressLine.ForStderr(error);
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

            var topic = record.Topic ?? throw NoTopic(request, record);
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
            var nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
            var timestampMs = request.IsNow ? nowMs : record.TimestampMs ?? nowMs - (record.AgoMs ?? 0);
            Send(new ReadyRecord(record.Line, new TopicPartition(topic, partition), key,
                record.Value is null ? default(ReadOnlyMemory<byte>?) : record.Value,
                request.IsWarm ? [.. record.Headers.Where(header => header.Name != Header.Warm), WarmHeader] : record.Headers, timestampMs),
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

            if (request.Create is not { } wanted || target.SourceOf(topic) is not null)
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
                if (await KafkaTargetOptions.AskAsync(target.Node, "sources", cancellation)
                    .ConfigureAwait(false) is System.Text.Json.Nodes.JsonArray sources
                    && sources.Any(source => source?["topic"]?.ToString() == topic)) return;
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

            return failed.Count == 0 && isFlushed ? CommandRoot.Done : CommandRoot.Failed;
        }
    }
}
