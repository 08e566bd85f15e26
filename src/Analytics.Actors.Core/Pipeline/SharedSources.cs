using System.Text.Json;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Pipeline;

/// <summary>The section <c>sources</c>, whose keys are the defaults of all declarations that read a Kafka topic.</summary>
internal static class SharedSources
{
    public const string Name = "sources";

    /// <summary>Validates the entries, so that a problem is reported once and at its place. Returns the valid entries.</summary>
    public static Dictionary<string, JsonElement> Read(
        ConfigurationObject section, IReadOnlyDictionary<string, TopicConfiguration> lookups, LocalClock? timeZone,
        IDeviceProtocol protocol, ConfigurationProblems problems)
    {
        var sources = new Dictionary<string, JsonElement>(StringComparer.Ordinal);
        foreach (var (name, value) in section.Fields())
        {
            var problemCount = problems.Errors.Count;
            if (value.Section() is not { } source) continue;
            TopicReader.ValidateShared(source, lookups, timeZone, protocol);
            if (problems.Errors.Count == problemCount) sources.Add(name, value.Element);
        }

        return sources;
    }

    /// <summary>
    /// Returns a declaration of a pipeline file, including the keys of its source. Undefined if the file does not have it.
    /// </summary>
    public static JsonElement Declaration(JsonElement file, string name, IDeviceProtocol protocol)
    {
        var own = Field(Field(file, "topics"), name);
        return Merge(own, Field(Field(file, Name), SourceOf(name, own)), protocol);
    }

    public static string SourceOf(string name, JsonElement declaration) =>
        Field(declaration, "source") is { ValueKind: JsonValueKind.String } source ? source.GetString()! : name;

    /// <summary>Returns the declaration with those keys of its source that apply to it.</summary>
    public static JsonElement Merge(JsonElement declaration, JsonElement source, IDeviceProtocol protocol)
    {
        if (declaration.ValueKind != JsonValueKind.Object || source.ValueKind != JsonValueKind.Object) return declaration;
        // A transform and a format are alternatives, so either of them replaces both keys of the source.
        var hasOwnReading = Has("transform")
            || (Has("format") && Field(declaration, "format").ToString() != Field(source, "format").ToString());
        var inherited = source.EnumerateObject().Where(field => !Has(field.Name) && (protocol.FormatKeys.Contains(field.Name)
            ? Has(protocol.Key) && !hasOwnReading
            : field.Name != "transform" || !hasOwnReading));
        return JsonElement.Parse($"{{{string.Join(',', declaration.EnumerateObject().Concat(inherited))}}}", new JsonDocumentOptions
        {
            CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true, MaxDepth = int.MaxValue,
        });

        bool Has(string key) => declaration.TryGetProperty(key, out _);
    }

    private static JsonElement Field(JsonElement section, string name) =>
        section.ValueKind == JsonValueKind.Object && section.TryGetProperty(name, out var value) ? value : default;
}
