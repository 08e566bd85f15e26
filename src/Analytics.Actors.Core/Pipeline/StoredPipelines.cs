using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;

namespace Analytics.Actors.Core.Pipeline;

/// <summary>Migrates the texts of stored pipelines. An edit keeps the comments, and its result is valid for the previous release too.</summary>
internal static class StoredPipelines
{
    private static readonly JsonDocumentOptions Lenient = new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true };

    /// <summary>Writes the time zone that was the default up to release 0.10, and replaces <c>"late": "dead-letter"</c>.</summary>
    public static string StateFormerDefaults(string text)
    {
        var utf8 = Encoding.UTF8.GetBytes(text.TrimStart('\uFEFF'));
        using var document = JsonDocument.Parse(utf8, Lenient);
        var root = document.RootElement;
        List<(int Start, int Length, string Text)> edits = [];
        if (!root.TryGetProperty("timeZone", out _)) edits.Add((StartOf(utf8, root) + 1, 0, " \"timeZone\": \"+08:00\","));
        if (Field(root, "modules") is { ValueKind: JsonValueKind.Object } modules)
        {
            var choices = modules.EnumerateObject().Select(module => Field(Field(module.Value, "trigger"), "late"));
            foreach (var late in choices.Where(late => late.ValueKind == JsonValueKind.String))
                edits.Add((StartOf(utf8, late), JsonMarshal.GetRawUtf8Value(late).Length, "{ \"correct\": \"24h\" }"));
        }

        return edits.Count == 0 ? text : Apply(utf8, edits);
    }

    /// <summary>Declares output topics as <c>external</c>, so that their readers keep receiving the results through Kafka.</summary>
    public static string KeepInKafka(string text, IReadOnlyCollection<string> topics)
    {
        if (topics.Count == 0) return text;
        var utf8 = Encoding.UTF8.GetBytes(text.TrimStart('\uFEFF'));
        using var document = JsonDocument.Parse(utf8, Lenient);
        List<(int Start, int Length, string Text)> edits = [];
        foreach (var declaration in topics.Select(topic => Field(Field(document.RootElement, "topics"), topic)))
        {
            if (Field(declaration, "external") is { ValueKind: JsonValueKind.False } stated) edits.Add((StartOf(utf8, stated), "false".Length, "true"));
            else if (declaration.ValueKind == JsonValueKind.Object) edits.Add((StartOf(utf8, declaration) + 1, 0, " \"external\": true,"));
        }
        return Apply(utf8, edits);
    }

    private static string Apply(byte[] utf8, List<(int Start, int Length, string Text)> edits)
    {
        var edited = new StringBuilder();
        var copied = 0;
        foreach (var (start, length, replacement) in edits.Order())
        {
            edited.Append(Encoding.UTF8.GetString(utf8.AsSpan(copied..start))).Append(replacement);
            copied = start + length;
        }
        return edited.Append(Encoding.UTF8.GetString(utf8.AsSpan(copied))).ToString();
    }

    private static int StartOf(byte[] utf8, JsonElement value) => utf8.AsSpan().Overlaps(JsonMarshal.GetRawUtf8Value(value), out var start)
        ? start : throw new InvalidOperationException("The value is not part of the text.");

    private static JsonElement Field(JsonElement parent, string name) =>
        parent.ValueKind == JsonValueKind.Object && parent.TryGetProperty(name, out var value) ? value : default;
}
