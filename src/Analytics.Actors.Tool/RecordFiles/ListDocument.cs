using System.Runtime.InteropServices;
using System.Text.Json;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Node.Tracing;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>A JSON value that is or contains a list of objects, such as the response of an API. It can be divided into one record per object.</summary>
internal sealed class ListDocument
{
    private const int DepthMax = 4, ProbedMax = 50;

    // Each part repeats the rest of the document.
    private const long CopiedBytesMax = 1L << 30;

    private readonly RecordedLine whole;
    private readonly JsonElement root;
    private readonly JsonElement list;

    private ListDocument(RecordedLine whole, JsonElement root, JsonElement list, string[] path) =>
        (this.whole, this.root, this.list, Path) = (whole, root, list, path);

    /// <summary>The names of the fields that lead to the list. Empty if the value is the list.</summary>
    public IReadOnlyList<string> Path { get; }

    public IEnumerable<JsonElement> Items => list.EnumerateArray();

    /// <summary>Finds the longest list of objects in the value of a line. Returns null if there is none.</summary>
    /// <param name="path">The path of the list, if an earlier document has shown it. On a short page, another list may be longer.</param>
    public static ListDocument? Of(RecordedLine line, IReadOnlyList<string>? path = null)
    {
        if (line.Value is null) return null;
        try
        {
            var root = JsonElement.Parse(line.Value);
            return Lists(root, []).Where(found => path is null || path.SequenceEqual(found.Path, StringComparer.Ordinal))
                .OrderByDescending(found => found.List.GetArrayLength()).Take(1)
                .Where(found => (long)(line.Value.Length - JsonMarshal.GetRawUtf8Value(found.List).Length) * found.List.GetArrayLength() <= CopiedBytesMax)
                .Select(found => new ListDocument(line, root, found.List, found.Path)).FirstOrDefault();
        }
        catch (Exception invalid) when (invalid is JsonException or InvalidOperationException)
        {
            // The reader of the record reports the error.
            return null;
        }
    }

    /// <summary>
    /// Divides documents of sessions into one record per session, with the session's end as its timestamp. As one record, a document would arrive after
    /// its last session, and no module would see the time before. Returns null for any other input.
    /// </summary>
    /// <param name="lines">The lines of a file, which are enumerated several times.</param>
    public static IEnumerable<RecordedLine>? SplitSessions(PipelineConfiguration pipeline, IEnumerable<RecordedLine> lines)
    {
        if (!pipeline.Topics.Values.Any(TopicFields.HasSpans) || lines.FirstOrDefault() is not { TimestampMs: null } first || Of(first) is not { } document)
            return null;
        if (lines.Any(line => line is not { IsRecord: true, TimestampMs: null, AgoMs: null, Offset: null } || line.Topic != first.Topic)) return null;
        if ((first.Topic ?? RecordDefaults.InferTopic(pipeline, lines)) is not { } name || new TopicFields(pipeline, name) is not { IsOfSpans: true } topic)
            return null;

        var (split, items) = (new SplitRecord(), new SourceItems(pipeline));
        // A list within one session, such as its tariff periods, gives the same time for each of its entries.
        if (document.Parts().Take(ProbedMax).Select(TimeOf).OfType<long>().Distinct().Count() < 2) return null;
        return lines.SelectMany(line => Of(line, document.Path)?.Parts() ?? [line])
            .Select(part => part with { Topic = topic.Name, TimestampMs = TimeOf(part) });

        long? TimeOf(RecordedLine part) => RecordDefaults.OwnTime(pipeline, topic.Name, part, split, items);
    }

    /// <summary>Returns one copy of the document per object, whose list has only that object. Its line is the line of the object.</summary>
    public IEnumerable<RecordedLine> Parts()
    {
        var all = JsonMarshal.GetRawUtf8Value(root).ToArray();
        var (start, length) = PlaceOf(list);
        var (line, counted) = (whole.Line, 0);
        foreach (var item in Items)
        {
            var place = PlaceOf(item);
            line += all.AsSpan(counted, place.Start - counted).Count((byte)'\n');
            counted = place.Start;
            byte[] value = [.. all.AsSpan(0, start + 1), .. all.AsSpan(place.Start, place.Length), .. all.AsSpan(start + length - 1)];
            yield return whole with { Line = line, Value = value };
        }
    }

    private (int Start, int Length) PlaceOf(JsonElement part)
    {
        var bytes = JsonMarshal.GetRawUtf8Value(part);
        JsonMarshal.GetRawUtf8Value(root).Overlaps(bytes, out var start);
        return (start, bytes.Length);
    }

    private static IEnumerable<(JsonElement List, string[] Path)> Lists(JsonElement value, string[] path) => value.ValueKind switch
    {
        JsonValueKind.Array when value.GetArrayLength() > 0 && value[0].ValueKind == JsonValueKind.Object => [(value, path)],
        JsonValueKind.Object when path.Length < DepthMax => value.EnumerateObject().SelectMany(field => Lists(field.Value, [.. path, field.Name])),
        _ => [],
    };
}
