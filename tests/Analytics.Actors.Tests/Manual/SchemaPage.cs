using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Analytics.Actors.Tests.Manual;

/// <summary>Renders a JSON Schema as one table of keys per titled section. Untitled sections appear in their parent's table with dotted keys.</summary>
internal sealed class SchemaPage(ConfigurationSchema schema)
{
    private static readonly JsonSerializerOptions Unescaped = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public string Render() => string.Join("\n\n", schema.Sections.Where(section => section.ContainsKey("title")).Select(section =>
        $"## {section["title"]}\n\n{section["description"]}\n\n{Markdown.Table(["Key", "Type", "Default", "Description"], Rows(section, PrefixOf(section)))}"));

    private string PrefixOf(JsonObject section) => section.Parent == schema.Root["properties"] ? $"{section.GetPropertyName()}." : "";

    private IEnumerable<string[]> Rows(JsonObject section, string prefix)
    {
        foreach (var (key, value) in section["properties"]!.AsObject())
        {
            var isRequired = section["required"]?.AsArray().Any(name => (string?)name == key) ?? false;
            yield return [$"`{prefix}{key}`", TypeOf(value!), isRequired ? "required" : Code(value!["default"]), (string)value!["description"]!];
            foreach (var row in NestedRows(value, prefix + key)) yield return row;
        }
    }

    private IEnumerable<string[]> NestedRows(JsonNode part, string path) => schema.Alternatives(part).SelectMany(form =>
        form.ContainsKey("title") ? []
        : form.ContainsKey("properties") ? Rows(form, $"{path}.")
        : form["items"] is { } items ? NestedRows(items, $"{path}[]")
        : form["additionalProperties"] is JsonObject values ? NestedRows(values, $"{path}.NAME") : []);

    private string TypeOf(JsonNode part) => string.Join(", ", schema.Alternatives(part).Select(form =>
        (string?)form["title"] is { } title ? form.ContainsKey("properties") ? Markdown.Link(title) : title
        : form["enum"] is JsonArray choices ? string.Join(", ", choices.Select(Code))
        : form["const"] is { } constant ? Code(constant)
        : form["items"] is { } items ? $"list of ({TypeOf(items)})"
        : form["additionalProperties"] is JsonObject values ? $"map of ({TypeOf(values)})"
        : form.ContainsKey("minimum") ? $"{form["type"]} from {form["minimum"]} to {form["maximum"]}"
        : form["type"] is JsonArray types ? string.Join(", ", types) : (string?)form["type"] ?? "any"));

    private static string Code(JsonNode? value) => value is null ? "" : $"`{value.ToJsonString(Unescaped)}`";
}
