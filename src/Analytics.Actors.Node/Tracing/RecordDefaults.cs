using System.Text.Json;
using System.Text.RegularExpressions;
using Analytics.Actors.Charging.Ocpp;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Records.Timestamps;

namespace Analytics.Actors.Node.Tracing;

/// <summary>
/// Fills in the metadata that recorded lines omit and that Kafka would supply: topic, partition, offset and timestamp. The topic is
/// inferred if exactly one topic of the pipeline fits. The timestamp is the record's event time if its topic declares one, so the same
/// input always has the same meaning.
/// </summary>
internal static partial class RecordDefaults
{
    // 2025-11-04 11:00 China Standard Time, the same start as in the Python test kit.
    public const long StartMs = 1_762_225_200_000;

    // 2001-01-01. A charger whose clock was reset reports an earlier time.
    private const long PlausibleFromMs = 978_307_200_000;

    private static readonly string[] OcppFields =
        ["connectorId", "connectorStatus", "errorCode", "evseId", "idTag", "meterStart", "meterStop", "meterValue", "sampledValue", "transactionInfo"];

    /// <param name="lines">The lines, which may be enumerated several times, also while an enumeration is in progress.</param>
    /// <exception cref="TraceInputException">The topic of a value is ambiguous.</exception>
    public static IEnumerable<RecordedLine> Apply(PipelineConfiguration pipeline, string file, IEnumerable<RecordedLine> lines)
    {
        string? inferred = null;
        Dictionary<TopicPartition, long> next = [];
        var split = new SplitRecord();
        var derived = new SourceItems(pipeline);
        long? lastMs = null;
        foreach (var line in lines)
        {
            if (!line.IsRecord)
            {
                yield return line;
                continue;
            }

            var place = new TopicPartition(KafkaTopicOf(line), line.Partition ?? 0);
            var offset = line.Offset ?? next.GetValueOrDefault(place);
            next[place] = offset + 1;
            var timeMs = line.TimestampMs is { } given ? RecordTimestamp.Read(given) : DefaultTime(line, place.Topic);
            if (timeMs != RecordTimestamp.None) lastMs = timeMs;
            yield return line with
            {
                Topic = place.Topic, Partition = place.Partition, Offset = offset,
                TimestampMs = line.TimestampMs ?? timeMs - (line.AgoMs ?? 0),
            };
        }

        // A line may name a declaration instead of its source.
        string KafkaTopicOf(RecordedLine line)
        {
            var name = line.Topic ?? (inferred ??= InferTopic(pipeline, lines.Where(other => other.IsRecord && other.Topic is null)))
                ?? throw new TraceInputException(
                    $"{file}:{line.Line}: the record has no topic, and the topic cannot be inferred from the pipeline. Pass --topic TOPIC. "
                        + RecordedLines.Form);
            if (pipeline.Topics.GetValueOrDefault(name) is { From: [var sender, ..] })
                throw new TraceInputException($"{file}:{line.Line}: {name} is no Kafka topic. It receives the items of modules such as {sender}.");
            return pipeline.Topics.GetValueOrDefault(name)?.SourceName ?? name;
        }

        long? TimeOf(RecordedLine line) =>
            line.IsRecord ? line.TimestampMs ?? OwnTime(pipeline, KafkaTopicOf(line), line, split, derived) : null;

        long DefaultTime(RecordedLine line, string name)
        {
            if (!pipeline.Sources.ContainsKey(name) && pipeline.FindKafkaTopic(name) is not { Grid.IsSampled: true })
                return TimeOf(line) ?? lastMs ?? LeadingTime();
            // Raw telemetry arrives late and out of order, which must not set the clock back. Leading lines without a time, such as lookup
            // entries, get the first time of the input.
            var ownMs = TimeOf(line) is >= PlausibleFromMs and var plausible ? plausible : (long?)null;
            return lastMs is { } last ? Math.Max(last, ownMs ?? last) : ownMs ?? FirstTime() ?? StartMs;
        }

        // Input that was written for the default start keeps it. In any other history, that start would put the line months away from its
        // neighbors.
        long LeadingTime() => FirstTime() is { } firstMs && Math.Abs(firstMs - StartMs) > TimeSpan.MillisecondsPerDay ? firstMs : StartMs;

        long? FirstTime() => lines.Select(TimeOf).FirstOrDefault(ms => ms >= PlausibleFromMs);
    }

    /// <summary>Returns the newest event time in a record of the Kafka topic <paramref name="name"/>.</summary>
    public static long? OwnTime(PipelineConfiguration pipeline, string name, RecordedLine line, SplitRecord split, SourceItems derived) =>
        ItemTimes(pipeline, name, line, split, derived).Max();

    /// <summary>
    /// Returns the event time of each item in a record. The result is valid until the next use of <paramref name="split"/>.
    /// </summary>
    public static IEnumerable<long?> ItemTimes(
        PipelineConfiguration pipeline, string name, RecordedLine line, SplitRecord split, SourceItems derived)
    {
        if (line.Value is null) return [];
        if (pipeline.Sources.ContainsKey(name))
            return derived.Of(name, line)
                .Select(item => item.Reader.Views.Count > 0 ? FrameTime(item.Json) : ItemTime(pipeline, item.Reader, item.Json));
        if (pipeline.FindKafkaTopic(name) is not { TimeField: not null } topic) return [];
        RecordSplitter.Split(topic, line.Value, split);
        return split.Items.Select(item => ItemTime(pipeline, topic, item));
    }

    // An amount for a time span is known only at the end of the span.
    private static long? ItemTime(PipelineConfiguration pipeline, TopicConfiguration topic, ReadOnlyMemory<byte> item)
    {
        var ends = topic.Grid is { IsSampled: true } grid
            ? grid.KeyedSeries.Concat(grid.RowSeries).Select(series => series.Sampling?.Until) : [];
        return item.IsEmpty ? null : ends.Append(topic.TimeField).OfType<string>().Max(path =>
            new FieldLocator([path]).First(item.Span) is { IsPresent: true } found
            && EventTime.TryRead(found.Of(item.Span), topic.TimeZone ?? pipeline.TimeZone, out var timeMs) ? timeMs : (long?)null);
    }

    private static long? FrameTime(ReadOnlyMemory<byte> frame)
    {
        var reader = new OcppReader();
        if (reader.Read(frame.Span) is not null) return null;
        var message = reader.Message;
        return message.Readings.Select(reading => (long?)reading.TimeMs).Concat(message.Events.Select(change => change.TimeMs))
            .Append(message.TimeMs).Append(message.CurrentTimeMs).Max();
    }

    /// <summary>
    /// Infers the topic of the values, or returns null if it is ambiguous. The result is the pipeline's only topic, or the topic whose
    /// matching fields are a strict superset of those of every other topic.
    /// </summary>
    public static string? InferTopic(PipelineConfiguration pipeline, IEnumerable<RecordedLine> lines)
    {
        var topics = pipeline.KafkaTopics.Where(topic => topic.OutputOf is null).ToList();
        if (topics.Count == 1) return topics[0].Name;
        HashSet<string> fields = new(StringComparer.Ordinal);
        foreach (var line in lines) Collect(line.Value, fields);
        var fitting = topics.Select(
            topic => (topic.Name, Own: Declared(pipeline, topic).Where(fields.Contains).ToHashSet(StringComparer.Ordinal)))
            .OrderByDescending(topic => topic.Own.Count).ToList();
        return fitting is [{ Own.Count: > 0 } first, ..] && fitting.Skip(1).All(other => other.Own.IsProperSubsetOf(first.Own))
            ? first.Name : null;
    }

    /// <summary>Returns the field names that the pipeline reads from the records of a Kafka topic.</summary>
    public static IEnumerable<string> Declared(PipelineConfiguration pipeline, TopicConfiguration topic) =>
        !pipeline.Sources.TryGetValue(topic.Name, out var source) ? Declared(topic) : source.Readers.SelectMany(reader =>
            (reader.Views.Count > 0 ? OcppFields : []).Concat(
                reader.Transform is { } text ? InputNames().Matches(text).Select(NameOf)
                : reader.IsDeviceWindow ? reader.StationPaths : Declared(reader)));

    // The names in a JMESPath expression, except for the document's own fields and the keys of the objects that the expression builds.
    [GeneratedRegex("""(?<quoted>"(?:[^"\\]|\\.)*")|\b(?!(?<!\.)(?:value|key|headers|timestamp)\b)[A-Za-z_]\w*\b(?!\s*[:(])""")]
    private static partial Regex InputNames();

    private static string NameOf(Match name)
    {
        try
        {
            return name.Groups["quoted"].Success ? JsonSerializer.Deserialize<string>(name.Value)! : name.Value;
        }
        catch (JsonException)
        {
            // The quotes are part of a raw string.
            return name.Value;
        }
    }

    private static IEnumerable<string> Declared(TopicConfiguration topic)
    {
        var paths = topic.Fields.Select(field => field.IndexOf ?? field.Source).Append(topic.TimeField).Append(topic.DeviceField)
            .Append(topic.ColumnsField)
            .Concat(topic.Grid is { } grid ? [grid.Keys, .. grid.KeyedSeries.Concat(grid.RowSeries).Select(series => series.Source)] : [])
            .Concat(topic.Aligned is { } aligned ? [aligned.Keys, .. aligned.Series.Select(series => series.Source)] : [])
            .Append(topic.Tariff is { Count: > 0 } tariff ? $"{tariff.Prefix}1" : null);
        return paths.OfType<string>().SelectMany(path => path.Split('.'))
            .Concat(topic.Envelope.Select(form => form.Member).OfType<string>())
            .Except(topic.StationPaths);
    }

    private static void Collect(byte[]? value, HashSet<string> fields)
    {
        if (value is null) return;
        try
        {
            var reader = new Utf8JsonReader(value);
            while (reader.Read()) if (reader.TokenType == JsonTokenType.PropertyName) fields.Add(reader.GetString()!);
        }
        catch (Exception none) when (none is JsonException or InvalidOperationException)
        {
            // Invalid JSON gives no hint about its topic. Its dead letter reports the error.
        }
    }
}
