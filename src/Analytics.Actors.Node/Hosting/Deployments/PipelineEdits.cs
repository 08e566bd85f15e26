using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Engine.Routing;

namespace Analytics.Actors.Node.Hosting.Deployments;

/// <summary>Compares and edits the texts of valid pipelines. A path is a list of keys. An edit keeps the comments outside the object that it changes.</summary>
internal static class PipelineEdits
{
    private static readonly JsonDocumentOptions Lenient = new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true };

    /// <summary>Returns the paths of the innermost values that differ, or that only one text has. A list counts as one value.</summary>
    public static List<string[]> Differences(string one, string other) => [.. Differences(SectionDiff.Parse(one), SectionDiff.Parse(other), [])];

    /// <summary>Gives paths of a text the values that they have in another text. It skips a path whose parent the text lacks.</summary>
    public static string Restore(string text, string earlier, IEnumerable<string[]> paths)
    {
        var source = SectionDiff.Parse(earlier);
        return paths.Aggregate(text, (edited, path) => Set(edited, path, Find(source, path)));
    }

    private static IEnumerable<string[]> Differences(JsonElement? one, JsonElement? other, string[] path)
    {
        if (AreEqual(one, other)) return [];
        if (one is not { ValueKind: JsonValueKind.Object } first || other is not { ValueKind: JsonValueKind.Object } second) return [path];
        var (left, right) = (FieldsOf(first), FieldsOf(second));
        return left.Keys.Union(right.Keys).SelectMany(key => Differences(left.GetValueOrDefault(key), right.GetValueOrDefault(key), [.. path, key]));
    }

    private static string Set(string text, string[] path, JsonElement? value)
    {
        var utf8 = Encoding.UTF8.GetBytes(text.TrimStart('\uFEFF'));
        using var document = JsonDocument.Parse(utf8, Lenient);
        var present = Find(document.RootElement, path);
        if (AreEqual(present, value) || Find(document.RootElement, path[..^1]) is not { ValueKind: JsonValueKind.Object } parent) return text;
        if (present is { } old && value is { } restored) return Replace(utf8, old, restored.GetRawText());
        var fields = parent.EnumerateObject().Where(field => field.Name != path[^1]).Select(field => field.ToString()).ToList();
        if (value is { } added) fields.Add($"{JsonSerializer.Serialize(path[^1])}: {added.GetRawText()}");
        var indent = new string(' ', 2 * (path.Length - 1));
        return Replace(utf8, parent, $"{{{string.Join(',', fields.Select(field => $"\n{indent}  {field}"))}\n{indent}}}");
    }

    // The document must have been parsed from these bytes.
    private static string Replace(ReadOnlySpan<byte> utf8, JsonElement value, string json)
    {
        var raw = JsonMarshal.GetRawUtf8Value(value);
        return utf8.Overlaps(raw, out var start)
            ? Encoding.UTF8.GetString(utf8[..start]) + json + Encoding.UTF8.GetString(utf8[(start + raw.Length)..])
            : throw new InvalidOperationException("The value is not part of the text.");
    }

    private static JsonElement? Find(JsonElement root, string[] path) => path.Aggregate(
        (JsonElement?)root, (parent, key) => parent is { ValueKind: JsonValueKind.Object } fields && fields.TryGetProperty(key, out var value) ? value : null);

    private static Dictionary<string, JsonElement?> FieldsOf(JsonElement fields) =>
        fields.EnumerateObject().DistinctBy(field => field.Name).ToDictionary(field => field.Name, field => (JsonElement?)field.Value, StringComparer.Ordinal);

    private static bool AreEqual(JsonElement? one, JsonElement? other) =>
        one is { } first && other is { } second ? JsonElement.DeepEquals(first, second) : one is null && other is null;
}
