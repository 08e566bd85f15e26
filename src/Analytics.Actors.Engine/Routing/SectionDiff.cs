using System.Text.Json;
using Analytics.Actors.Core;

namespace Analytics.Actors.Engine.Routing;

/// <summary>
/// Compares the section of one topic or module in two versions of the pipeline file, and describes the changes with the keys and values as
/// written.
/// </summary>
/// <param name="before">The old section. Undefined if the file does not have it.</param>
internal sealed class SectionDiff(JsonElement before, JsonElement after)
{
    private const int DisplayLengthMax = 100;

    private static readonly JsonDocumentOptions Lenient = new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true };

    /// <summary>Parses a pipeline file. An empty text yields an empty object.</summary>
    public static JsonElement Parse(string text)
    {
        using var document = JsonDocument.Parse(text.Length == 0 ? "{}" : text.TrimStart('\uFEFF'), Lenient);
        return document.RootElement.Clone();
    }

    /// <summary>Returns the section of a topic or module.</summary>
    public static JsonElement Section(JsonElement file, string section, string name) => Field(Field(file, section), name);

    /// <summary>Lists each changed key with its old and new value. If only an inherited setting changed, lists just the keys.</summary>
    public string Of(params IReadOnlyList<string> keys) =>
        string.Join(", ",
            keys.SelectMany(key => Changed(key, Field(before, key), Field(after, key))).DefaultIfEmpty(string.Join(", ", keys)));

    public bool Differs(string key) => Changed(key, Field(before, key), Field(after, key)).Any();

    /// <summary>Describes the changes of all keys except the given ones.</summary>
    public string Except(params IReadOnlyList<string> keys) => Of([.. Names(before).Union(Names(after)).Except(keys)]);

    private static IEnumerable<string> Changed(string path, JsonElement old, JsonElement given)
    {
        if (old.ValueKind == given.ValueKind && (old.ValueKind == JsonValueKind.Undefined || JsonElement.DeepEquals(old, given))) return [];
        return old.ValueKind == JsonValueKind.Object && given.ValueKind == JsonValueKind.Object
            ? Names(old).Union(Names(given)).SelectMany(name => Changed($"{path}.{name}", Field(old, name), Field(given, name)))
            : [$"{path} {Show(old)} -> {Show(given)}"];
    }

    private static string Show(JsonElement value)
    {
        if (value.ValueKind == JsonValueKind.Undefined) return "default";
        var text = JsonSerializer.Serialize(value, ReadableJson.Compact);
        return text.Length <= DisplayLengthMax ? text : $"{text[..DisplayLengthMax]}…";
    }

    private static JsonElement Field(JsonElement section, string name) =>
        section.ValueKind == JsonValueKind.Object && section.TryGetProperty(name, out var value) ? value : default;

    private static IEnumerable<string> Names(JsonElement section) =>
        section.ValueKind == JsonValueKind.Object ? section.EnumerateObject().Select(property => property.Name) : [];
}
