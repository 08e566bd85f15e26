using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Records.Timestamps;

namespace Analytics.Actors.Node.Tracing;

/// <summary>
/// Fills in the metadata that recorded lines omit and that Kafka would supply: topic, partition, offset and timestamp. The topic is inferred if
/// exactly one topic of the pipeline fits. The timestamp is the record's event time if its topic declares one, so the same input always has the same
/// meaning.
/// </summary>
internal static class RecordDefaults
{
    // 2025-11-04 11:00 in China, as the test kit for Python has it.
    private const long StartMs = 1_762_225_200_000;

    /// <exception cref="TraceInputException">The topic of a value is ambiguous.</exception>
    public static IReadOnlyList<RecordedLine> Apply(PipelineConfiguration pipeline, string file, IReadOnlyList<RecordedLine> lines)
    {
        var topicless = lines.Where(line => line.IsRecord && line.Topic is null).ToList();
        var topic = topicless.Count == 0 ? null : InferTopic(pipeline, topicless) ?? throw new TraceInputException(
            $"{file}:{topicless[0].Line}: the record has no topic, and the topic cannot be inferred from the pipeline. Pass --topic TOPIC. "
                + RecordedLines.Form);
        Dictionary<TopicPartition, long> next = [];
        var split = new SplitRecord();
        var lastMs = StartMs;
        List<RecordedLine> whole = new(lines.Count);
        foreach (var line in lines)
        {
            if (!line.IsRecord)
            {
                whole.Add(line);
                continue;
            }

            var place = new TopicPartition(line.Topic ?? topic!, line.Partition ?? 0);
            var offset = line.Offset ?? next.GetValueOrDefault(place);
            next[place] = offset + 1;
            var timeMs = line.TimestampMs is { } given ? RecordTimestamp.Read(given) : OwnTime(pipeline, place.Topic, line.Value, split) ?? lastMs;
            if (timeMs != RecordTimestamp.None) lastMs = timeMs;
            whole.Add(line with
            {
                Topic = place.Topic, Partition = place.Partition, Offset = offset, TimestampMs = line.TimestampMs ?? timeMs - (line.AgoMs ?? 0),
            });
        }

        return whole;
    }

    // The newest of a record's own times.
    private static long? OwnTime(PipelineConfiguration pipeline, string name, byte[]? value, SplitRecord split)
    {
        if (value is null || !pipeline.Topics.TryGetValue(name, out var topic) || topic.TimeField is not { } member) return null;
        RecordSplitter.Split(topic, value, split);
        var locator = new FieldLocator([member]);
        long? newestMs = null;
        foreach (var item in split.Items)
        {
            if (locator.First(item.Span) is { IsPresent: true } found
                && EventTime.TryRead(found.Of(item.Span), topic.TimeZone ?? pipeline.TimeZone, out var timeMs))
                newestMs = Math.Max(newestMs ?? timeMs, timeMs);
        }

        return newestMs;
    }

    /// <summary>
    /// Infers the topic of the values, or returns null if it is ambiguous. The result is the pipeline's only topic, or the topic whose matching
    /// fields are a strict superset of those of every other topic.
    /// </summary>
    public static string? InferTopic(PipelineConfiguration pipeline, IEnumerable<RecordedLine> lines)
    {
        var topics = pipeline.Topics.Values.Where(topic => topic.OutputOf is null).ToList();
        if (topics.Count == 1) return topics[0].Name;
        HashSet<string> members = new(StringComparer.Ordinal);
        foreach (var line in lines) Collect(line.Value, members);
        var fitting = topics.Select(topic => (topic.Name, Own: Declared(topic).Where(members.Contains).ToHashSet(StringComparer.Ordinal)))
            .OrderByDescending(topic => topic.Own.Count).ToList();
        return fitting is [{ Own.Count: > 0 } first, ..] && fitting.Skip(1).All(other => other.Own.IsProperSubsetOf(first.Own)) ? first.Name : null;
    }

    private static IEnumerable<string> Declared(TopicConfiguration topic)
    {
        var paths = topic.Fields.Select(field => field.IndexOf ?? field.Source).Append(topic.TimeField).Append(topic.DeviceField).Append(topic.ColumnsField)
            .Concat(topic.Grid is { } grid ? [grid.Keys, .. grid.KeyedSeries.Concat(grid.RowSeries).Select(series => series.Source)] : [])
            .Concat(topic.Aligned is { } aligned ? [aligned.Keys, .. aligned.Series.Select(series => series.Source)] : [])
            .Append(topic.Tariff is { Count: > 0 } tariff ? $"{tariff.Prefix}1" : null);
        return paths.OfType<string>().SelectMany(path => path.Split('.')).Concat(topic.Envelope.Select(form => form.Member).OfType<string>())
            .Except(topic.StationPaths);
    }

    private static void Collect(byte[]? value, HashSet<string> members)
    {
        if (value is null) return;
        try
        {
            var reader = new Utf8JsonReader(value);
            while (reader.Read()) if (reader.TokenType == JsonTokenType.PropertyName) members.Add(reader.GetString()!);
        }
        catch (Exception none) when (none is JsonException or InvalidOperationException)
        {
            // What is no JSON says nothing of its topic; its dead letter says why.
        }
    }
}
