using System.Runtime.InteropServices;
using System.Text.Json;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Node.Tracing;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>
/// A JSON value that is or contains a list of objects, such as the response of an API. It can be divided into one record per object.
/// </summary>
internal sealed class ListDocument
{
    private const int DepthMax = 4, ListsMax = 8, ProbedMax = 50;

    // Each part repeats the rest of the document.
    private const long CopiedBytesMax = 1L << 30;

    private readonly RecordedLine whole;
    private readonly JsonElement root;
    private readonly JsonElement list;

    private ListDocument(RecordedLine whole, JsonElement root, JsonElement list, string[] path)
    {
        this.whole = whole;
        this.root = root;
        this.list = list;
        Path = path;
    }

    /// <summary>The names of the fields that lead to the list. Empty if the value is the list.</summary>
    public IReadOnlyList<string> Path { get; }

    public IEnumerable<JsonElement> Items => list.EnumerateArray();

    /// <summary>Finds the longest list of objects in the value of a line. Returns null if there is none.</summary>
    /// <param name="path">The path of the list, if an earlier document has shown it. On a short page, another list may be longer.</param>
    public static ListDocument? Of(RecordedLine line, IReadOnlyList<string>? path = null) =>
        All(line).FirstOrDefault(document => path is null || path.SequenceEqual(document.Path, StringComparer.Ordinal));

    /// <summary>
    /// Divides documents of sessions into one record per session, with the session's end as its timestamp. As one record, a document would
    /// arrive after its last session, and no module would see the time before. Returns null for any other input.
    /// </summary>
    /// <param name="lines">The lines of a file, which are enumerated several times.</param>
    public static IEnumerable<RecordedLine>? SplitSessions(PipelineConfiguration pipeline, IEnumerable<RecordedLine> lines)
    {
        if (TopicOfSpans(pipeline, lines) is not { } topic) return null;
        var first = lines.First();
        if (lines.Any(line => line is not { IsRecord: true, TimestampMs: null, AgoMs: null, Offset: null } || line.Topic != first.Topic))
            return null;

        var split = new SplitRecord();
        var items = new SourceItems(pipeline);
        if (lines.Take(ProbedMax).SelectMany(line => All(line).Take(ListsMax)).FirstOrDefault(HasSessions) is not { } document) return null;
        return lines.SelectMany(line => Of(line, document.Path)?.Parts() ?? [line])
            .Select(part => part with { Topic = topic, TimestampMs = TimeOf(part) });

        long? TimeOf(RecordedLine part) => RecordDefaults.OwnTime(pipeline, topic, part, split, items);

        // Any other list, such as the tariff periods of one session, gives the same time for each of its entries.
        bool HasSessions(ListDocument candidate) =>
            candidate.Parts().Where((_, index) => index % (candidate.list.GetArrayLength() / ProbedMax + 1) == 0)
            .Select(TimeOf).OfType<long>().Distinct().Skip(1).Any();
    }

    /// <summary>Warns if one of the first records holds the sessions of more than a day, which then arrive together.</summary>
    public static void WarnOfUndivided(PipelineConfiguration pipeline, IEnumerable<RecordedLine> lines, string file, TextWriter error)
    {
        var probed = lines.Take(ProbedMax).Where(line => line is { IsRecord: true, Offset: null }).ToList();
        if (TopicOfSpans(pipeline, probed) is not { } topic) return;
        var split = new SplitRecord();
        var items = new SourceItems(pipeline);
        // Each declaration gets its own item from a single session.
        var readers = pipeline.Sources.TryGetValue(topic, out var source) ? source.Readers.Count : 1;
        foreach (var line in probed.Where(line => line.Topic == probed[0].Topic))
        {
            var ends = RecordDefaults.ItemTimes(pipeline, topic, line, split, items).ToList();
            if (ends.Count <= readers || (ends.Max() - ends.Min() ?? 0) <= TimeSpan.MillisecondsPerDay) continue;
            error.WriteLine(
                $"{file}:{line.Line}: one record holds the sessions of more than a day. They arrive together, so modules do not see them "
                + "one by one. Save each session as its own JSON value, or as a row of a table.");
            return;
        }
    }

    /// <summary>Returns one copy of the document per object, whose list has only that object. Its line is the line of the object.</summary>
    public IEnumerable<RecordedLine> Parts()
    {
        var all = JsonMarshal.GetRawUtf8Value(root).ToArray();
        var (start, length) = PlaceOf(list);
        var line = whole.Line;
        var counted = 0;
        foreach (var item in Items)
        {
            var place = PlaceOf(item);
            line += all.AsSpan(counted, place.Start - counted).Count((byte)'\n');
            counted = place.Start;
            byte[] value = [.. all.AsSpan(0, start + 1), .. all.AsSpan(place.Start, place.Length), .. all.AsSpan(start + length - 1)];
            yield return whole with { Line = line, Value = value };
        }
    }

    private static string? TopicOfSpans(PipelineConfiguration pipeline, IEnumerable<RecordedLine> lines) =>
        pipeline.Topics.Values.Any(TopicFields.HasSpans) && lines.FirstOrDefault() is { } first
        && (first.Topic ?? RecordDefaults.InferTopic(pipeline, lines)) is { } name
        && new TopicFields(pipeline, name) is { IsOfSpans: true } topic
            ? topic.Name
            : null;

    // The longest list comes first.
    private static List<ListDocument> All(RecordedLine line)
    {
        if (line.Value is null) return [];
        try
        {
            var root = JsonElement.Parse(line.Value);
            return [.. Lists(root, []).OrderByDescending(found => found.List.GetArrayLength())
                .Where(found =>
                    (long)(line.Value.Length - JsonMarshal.GetRawUtf8Value(found.List).Length) * found.List.GetArrayLength() <= CopiedBytesMax)
                .Select(found => new ListDocument(line, root, found.List, found.Path))];
        }
        catch (Exception invalid) when (invalid is JsonException or InvalidOperationException)
        {
            // The reader of the record reports the error.
            return [];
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
        JsonValueKind.Object when path.Length < DepthMax =>
            value.EnumerateObject().SelectMany(field => Lists(field.Value, [.. path, field.Name])),
        _ => [],
    };
}
