using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Analytics.Actors.Tool.Import;

/// <summary>Records the outcome of each key of an imported file, and everything that the import writes without such a key.</summary>
internal sealed class ImportLog(ImportSource source)
{
    public const string UnknownKey = "not a known key of the Python library";

    /// <summary>All keys of the source, in processing order.</summary>
    public List<ImportedKey> Keys { get; } = [];

    /// <summary>The additions, each with its place in the written files.</summary>
    public List<string> Added { get; } = [];

    public static string Text(JsonNode? value) => value is null ? ""
        : value.GetValueKind() == JsonValueKind.String ? value.GetValue<string>() : value.ToJsonString();

    /// <summary>Converts a number that the file holds as text, as the default of an environment variable is.</summary>
    public static JsonNode? AsNumber(JsonNode? value) => long.TryParse(Text(value), CultureInfo.InvariantCulture, out var number) ? number : value?.DeepClone();

    /// <summary>Returns true if a key is set to None. An unknown value is also null, but it is not None.</summary>
    public bool IsNone(string key, JsonNode? value) => value is null && !IsUnknown(key);

    /// <summary>Returns true and records the outcome if a key is set to None.</summary>
    public bool SkipsNone(string key, JsonNode? value)
    {
        if (!IsNone(key, value)) return false;
        NotNeeded(key, "the value is None, so the default applies");
        return true;
    }

    public bool IsUnknown(string key) => source.IsUnknown(key);

    /// <summary>Returns true if a section may have keys that could not be read.</summary>
    public bool IsIncomplete(string section) => IsUnknown(section) || source.Remarks.ContainsKey(section);

    /// <summary>Passes the name, the path and the value of each field of a section to an action.</summary>
    public void Each(string section, JsonNode? value, Action<string, string, JsonNode?> take)
    {
        if (SkipsNone(section, value)) return;
        if (IsUnknown(section)) NotKnown(section, PythonImport.IsOfPipeline(section) ? "pipeline" : "node");
        else if (value is not JsonObject fields) Refuse(section, "must be a mapping");
        else foreach (var (key, inner) in fields) take(key, $"{section}.{key}", inner);
    }

    /// <summary>Runs the action, unless the key's value is unknown.</summary>
    public void Take(string key, ImportTarget to, Action take, string? variable = null)
    {
        if (IsUnknown(key))
        {
            NotKnown(key, to.Text, variable);
            return;
        }

        take();
        Keys.Add(new ImportedKey(key, KeyOutcome.Taken, to.Text, variable) { Target = to });
    }

    public void NotKnown(string key, string to, string? variable = null) => Keys.Add(new ImportedKey(key, KeyOutcome.NotKnown, to, variable));

    public void NotNeeded(string key, string why) => Keys.Add(new ImportedKey(key, KeyOutcome.NotNeeded, why));

    public void Refuse(string key, string why) => Keys.Add(new ImportedKey(key, KeyOutcome.Refused, why));
}
