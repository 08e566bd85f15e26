using System.Text.Json;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Json;

namespace Analytics.Actors.Tests.Core.Records;

/// <summary>
/// A reference implementation of the record rules on top of the .NET JSON document. It is slow, and too simple to share the bugs of the production
/// reader.
/// </summary>
internal static class ReferenceReader
{
    /// <summary>Returns the items that have a valid station id, with their indexes. Returns none for invalid JSON.</summary>
    public static List<(int Index, string Station)> Items(TopicConfiguration topic, byte[] record)
    {
        List<(int, string)> items = [];
        if (topic.Scope == TopicScope.Global || !TryParse(record, out var root) || (root.ValueKind == JsonValueKind.Object && Repeats(root))) return items;
        foreach (var form in topic.Envelope)
        {
            var list = form.Kind switch
            {
                EnvelopeKind.List => root,
                EnvelopeKind.Member when root.ValueKind == JsonValueKind.Object && root.TryGetProperty(form.Member!, out var field) => field,
                _ => default,
            };
            if (list.ValueKind == JsonValueKind.Array)
            {
                var index = 0;
                foreach (var item in list.EnumerateArray())
                {
                    if (item.ValueKind == JsonValueKind.Object && !Repeats(item) && Station(topic, item) is { } station) items.Add((index, station));
                    index++;
                }

                return items;
            }

            if (root.ValueKind != JsonValueKind.Object || form.Kind is EnvelopeKind.Member or EnvelopeKind.List) continue;
            var holder = form.Kind == EnvelopeKind.Object ? root : root.TryGetProperty("output", out var output) ? output : default;
            if (holder.ValueKind == JsonValueKind.Undefined) continue;
            if (holder.ValueKind == JsonValueKind.Object && !Repeats(holder) && Station(topic, root) is { } only) items.Add((0, only));
            return items;
        }

        return items;
    }

    /// <summary>Returns the raw JSON at a path, or an empty string if there is none.</summary>
    public static string Field(byte[] json, string path)
    {
        TryParse(json, out var value);
        return Field(value, path, isExact: false) is { ValueKind: not JsonValueKind.Undefined } found ? found.GetRawText() : "";
    }

    /// <summary>Returns whether an object at any level has a duplicate field.</summary>
    public static bool HasRepeat(byte[] json) => TryParse(json, out var value) && HasRepeat(value);

    private static bool HasRepeat(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Object => Repeats(value) || value.EnumerateObject().Any(field => HasRepeat(field.Value)),
        JsonValueKind.Array => value.EnumerateArray().Any(HasRepeat),
        _ => false,
    };

    private static bool Repeats(JsonElement value) => value.EnumerateObject().GroupBy(field => field.Name).Any(group => group.Count() > 1);

    private static JsonElement Field(JsonElement value, string path, bool isExact)
    {
        foreach (var name in path.Split('.'))
        {
            if (value.ValueKind != JsonValueKind.Object) return default;
            var holder = value;
            if (holder.TryGetProperty(name, out value)) continue;
            var others = holder.EnumerateObject().Where(field => field.Name.Trim(Padding).Equals(name, StringComparison.OrdinalIgnoreCase)).ToList();
            if (isExact || others.Count != 1 || name.Length == 0) return default;
            value = others[0].Value;
        }

        return value;
    }

    private static readonly char[] Padding = [.. Enumerable.Range(0, ' ' + 1).Select(code => (char)code), '\u007f', '\uFEFF', '\u00A0', '\u3000'];

    // Accepts only unambiguous ids.
    private static string? Station(TopicConfiguration topic, JsonElement item) =>
        topic.StationPaths.Select(path => Field(item, path, isExact: true)).Where(value => value.ValueKind != JsonValueKind.Undefined).Select(value =>
            value.ValueKind == JsonValueKind.String ? value.GetString()!
            : value.ValueKind == JsonValueKind.Number && value.TryGetInt64(out var number) && number > 0 ? value.GetRawText() : "")
            .FirstOrDefault() is { Length: > 0 and < 20 } id && id != "0" && id.All(char.IsAsciiLetterOrDigit) ? id : null;

    private static bool TryParse(byte[] json, out JsonElement root)
    {
        root = default;
        if (!System.Text.Unicode.Utf8.IsValid(json) || JsonText.HasLoneSurrogate(json)) return false;
        try
        {
            root = JsonDocument.Parse(json.AsSpan().StartsWith("\uFEFF"u8) ? json.AsMemory(3) : json).RootElement;
            return true;
        }
        catch (JsonException)
        {
            return false;
        }
    }
}
