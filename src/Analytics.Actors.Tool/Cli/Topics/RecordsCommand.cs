using System.CommandLine;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Windows.Devices;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.Topics;

namespace Analytics.Actors.Tool.Cli.Topics;

/// <summary>
/// The <c>records</c> command: prints the latest records of a topic as JSON Lines, in the format that <c>trace</c>, <c>send</c> and other
/// commands read.
/// </summary>
internal sealed class RecordsCommand
{
    private const int DefaultLimit = 10, LimitMax = TopicTail<RecordLine>.ScannedMax;

    private readonly Argument<string> topic = new(
        "TOPIC") { Description = "Kafka topic. It does not have to be declared in the pipeline." };
    private readonly Option<int?> limit = new("--limit")
    {
        Description = $"Number of latest records to print. [default: {DefaultLimit}, or all with --since]",
    };
    private readonly Option<string?> station = new(
        "--station") { Description = "Print only the records of this station.", HelpName = "ID" };
    private readonly Option<string?> since = new("--since")
    {
        Description = "Print only records at or after this time: a timestamp such as 2025-11-04T10:00:00+08:00 "
            + "(in the pipeline's time zone if it has no offset), or a duration before now such as 2h.",
        HelpName = "TIME",
    };

    public Command Command()
    {
        var command = new Command("records", "Print the latest records of a topic as JSON Lines, oldest first.")
        {
            topic, limit, station, since,
        };
        var kafka = new KafkaTargetOptions(command);
        topic.CompletionSources.Add(_ => KafkaTargetOptions.Names(KafkaTarget.TopicNames));
        command.SetAction(async (parse, cancellation) =>
        {
            OptionRange.Require(limit.Name, parse.GetValue(limit), LimitMax);
            using var found = await kafka.FindAsync(parse, "analytics-records", cancellation).ConfigureAwait(false);
            var sinceMs = TimeRangeOptions.Time(
                since.Name, parse.GetValue(since), found.Pipeline.TimeZone, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
            var most = parse.GetValue(limit) ?? (sinceMs is null ? DefaultLimit : (int?)null);
            return await WriteAsync(parse, found, most, sinceMs, cancellation).ConfigureAwait(false);
        });
        HelpWithExamples.AddTo(command, """
            Examples:
              analytics records SCHEDULE-CAR-ORDER --limit 100 > orders.jsonl
              analytics records SCHEDULE-CAR-ORDER --since 2h | analytics trace --records -
              analytics records SCHEDULE-CAR-ORDER | analytics send --bootstrap test:9092 -

            Each line is one complete record with the fields "topic", "partition", "offset", "timestamp" and "value", plus "key" and "headers" if present.
            A value that is not JSON is printed as base64 in "raw". A key that is not text is printed as base64 in "rawKey".

            The command uses the node's Kafka settings. It joins no consumer group, commits no offsets, and exits at the end of the topic.
            """);
        return command;
    }

    /// <summary>Returns the latest records of a topic that match the filter, oldest first.</summary>
    /// <exception cref="BadArgumentsException">The topic does not exist.</exception>
    public static async Task<IReadOnlyList<RecordLine>> ReadAsync(
        KafkaTarget target, string topic, int most, long? sinceMs, Func<LogRecord, LogRecord?> take, TextWriter error,
        CancellationToken cancellation)
    {
        await using var tail = TailOf(target, topic, take);
        List<RecordLine> newest = [];
        if (!await tail.ScanAsync(most, newest.Add, cancellation, sinceMs).ConfigureAwait(false)) throw target.NoTopic(topic, tail.Topics);
        if (newest.Count == 0) await error.WriteLineAsync(ExplainEmpty(tail, topic, sinceMs, tail.IsTruncated)).ConfigureAwait(false);
        else if (newest.Count < most && tail.HasOlder)
            await error.WriteLineAsync($"Only the latest records of {topic} were searched. Older ones may match too.").ConfigureAwait(false);

        // Records of one partition stay in log order, regardless of their timestamps.
        List<(long NewestMs, RecordLine Record)> ordered = [];
        foreach (var partition in newest.GroupBy(record => record.Place.Partition))
        {
            var newestMs = long.MinValue;
            foreach (var record in partition.OrderBy(record => record.Place.Offset))
                ordered.Add((newestMs = Math.Max(newestMs, record.Place.TimeMs), record));
        }

        return [.. ordered.OrderBy(entry => entry.Record.Place with { TimeMs = entry.NewestMs }).TakeLast(most).Select(entry => entry.Record)];
    }

    private static async IAsyncEnumerable<RecordLine> ReadAllAsync(
        KafkaTarget target, string topic, long? sinceMs, Func<LogRecord, LogRecord?> take, TextWriter error,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        await using var tail = TailOf(target, topic, take);
        if (!await tail.OpenAsync(sinceMs, null, cancellation).ConfigureAwait(false)) throw target.NoTopic(topic, tail.Topics);
        var isEmpty = true;
        await foreach (var record in tail.ReadAllAsync(cancellation).ConfigureAwait(false))
        {
            isEmpty = false;
            yield return record;
        }

        if (tail.WasTrimmed) throw new TopicException($"Records are missing, because retention removed some of {topic} while it was read.");
        if (isEmpty) await error.WriteLineAsync(ExplainEmpty(tail, topic, sinceMs, isTruncated: false)).ConfigureAwait(false);
    }

    private static TopicTail<RecordLine> TailOf(KafkaTarget target, string topic, Func<LogRecord, LogRecord?> take) =>
        new(target.Kafka, target.Group, "records", topic, (record, headers) =>
            take(record with { Headers = RecordHeader.AsPairs(headers) }) is { } wanted ? RecordLine.Of(wanted, headers) : null);

    private static string ExplainEmpty(TopicTail<RecordLine> tail, string topic, long? sinceMs, bool isTruncated)
    {
        var span = sinceMs is null ? "" : $" since {RecordTimestamp.Format(sinceMs.Value)}";
        return tail.IsEmpty ? $"Topic {topic} has no records{span}."
            : $"None of the {(isTruncated ? "latest " : "")}records of {topic}{span} match the filter.";
    }

    /// <param name="most">Null for all records.</param>
    private async Task<int> WriteAsync(ParseResult parse, KafkaTarget target, int? most, long? sinceMs, CancellationToken cancellation)
    {
        var name = parse.GetValue(topic)!;
        Func<LogRecord, LogRecord?> take = parse.GetValue(station) is { } id
            ? target.Pipeline.Sources.ContainsKey(name)
                ? new SourceFilter(target.Pipeline, id).Take
                : new StationFilter(target.Pipeline.FindKafkaTopic(name), id).Take
            : record => record;
        var output = parse.InvocationConfiguration.Output;
        var error = parse.InvocationConfiguration.Error;
        var records = most is { } count
            ? (await ReadAsync(target, name, count, sinceMs, take, error, cancellation).ConfigureAwait(false)).ToAsyncEnumerable()
            : ReadAllAsync(target, name, sinceMs, take, error, cancellation);
        var isEmpty = true;
        await foreach (var record in records.ConfigureAwait(false))
        {
            isEmpty = false;
            await output.WriteLineAsync(record.Line).ConfigureAwait(false);
        }

        if (isEmpty && parse.GetValue(station) is not null
            && target.Pipeline.Topics.Values.FirstOrDefault(
                declared => declared.SourceName == name && declared.Lookup is { Entries: null }) is { } byLookup)
        {
            await error.WriteLineAsync(
                $"The records of {name} name devices, and only the cluster has the entries of lookup \"{byLookup.Lookup!.Name}\". "
                + "Pass a device id to --station.")
                .ConfigureAwait(false);
        }

        await output.FlushAsync(cancellation).ConfigureAwait(false);
        return CommandRoot.Done;
    }

    /// <summary>A record formatted as one JSON line, with its position in the topic.</summary>
    internal sealed record RecordLine(TailPosition Place, string Line) : ITailItem
    {
        int ITailItem.Count => 1;

        public static RecordLine Of(LogRecord record, IReadOnlyList<RecordHeader> headers) =>
            new(new TailPosition(record.TimestampMs, record.Partition.Partition, record.Offset), RecordedLines.Write(record, headers));
    }

    /// <summary>Selects the whole records from which a derived declaration or a lookup gets an item for one station or device.</summary>
    private sealed class SourceFilter(PipelineConfiguration pipeline, string id)
    {
        private readonly SourceItems items = new(pipeline);
        private readonly byte[] utf8 = Encoding.UTF8.GetBytes(id);

        public LogRecord? Take(LogRecord record) =>
            (record.Key is { } key && key.Span.SequenceEqual(utf8)) || items.Of(record).Exists(Matches) ? record : null;

        private bool Matches(SourceItem item) => item.Id == id || item.Reader.Scope == TopicScope.Global
            || (item.Reader is { IsDeviceWindow: true, Lookup: not null } && LookupItems.Read(item.Json).Station == id)
            || item.Reader.Views.Append(item.Reader).Any(reader => reader.Lookup?.Entries?.GetValueOrDefault(item.Id) == id);
    }

    /// <summary>
    /// Selects the records of one station. It looks for the id where the topic declares it. If the pipeline does not declare the topic, it
    /// searches the whole value.
    /// </summary>
    private sealed class StationFilter(TopicConfiguration? topic, string station)
    {
        private readonly SplitRecord split = new();
        private readonly byte[] id = Encoding.UTF8.GetBytes(station);

        /// <summary>
        /// Returns the record if it concerns the station. A list with items of several stations is reduced to this station's items.
        /// </summary>
        public LogRecord? Take(LogRecord record)
        {
            if (record.Key is { } key && key.Span.SequenceEqual(id)) return record;
            if (topic is null) return IsAnywhere(record.Value.Span) ? record : null;
            RecordSplitter.Split(topic, record.Value, split, key: record.Key ?? default);
            if (split.IsGlobal) return record;
            var place = split.Events.FindIndex(stationEvent => stationEvent.Station.Span.SequenceEqual(id));
            return place < 0 ? null : split.Events.Count == 1
                ? record : record with { Value = WithItems(record.Value, split.ItemsOf(split.Events[place])) };
        }

        // Keeps the envelope, so that resending the record has the same effect on this station.
        private ReadOnlyMemory<byte> WithItems(ReadOnlyMemory<byte> value, ReadOnlySpan<ReadOnlyMemory<byte>> items)
        {
            var fields = JsonNode.Parse(value.Span) as JsonObject;
            var list = new JsonArray();
            foreach (var item in items) list.Add(JsonNode.Parse(item.Span));
            var name = topic!.Envelope.Select(form => form.Member)
                .FirstOrDefault(field => field is not null && fields?[field] is JsonArray);
            if (fields is null || name is null) return JsonSerializer.SerializeToUtf8Bytes(list, ReadableJson.Compact);
            fields[name] = list;
            return JsonSerializer.SerializeToUtf8Bytes(fields, ReadableJson.Compact);
        }

        private bool IsAnywhere(ReadOnlySpan<byte> value)
        {
            try
            {
                var reader = new Utf8JsonReader(value);
                while (reader.Read())
                {
                    if (reader.TokenType == JsonTokenType.String && reader.ValueTextEquals(id)) return true;
                    if (reader.TokenType == JsonTokenType.Number && reader.ValueSpan.SequenceEqual(id)) return true;
                }
            }
            catch (JsonException)
            {
                // The station of an invalid JSON value is unknown.
            }

            return false;
        }
    }
}
