using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Tests.Tidy;
using Json.Schema;

namespace Analytics.Actors.Tests.Manual;

/// <summary>One of the JSON Schemas in cluster-config.</summary>
internal sealed class ConfigurationSchema
{
    private readonly JsonSchema validator;

    public ConfigurationSchema(string name)
    {
        var text = File.ReadAllText(Path.Combine(Repository.Root, "cluster-config", $"{name}.schema.json"));
        Root = JsonNode.Parse(text)!.AsObject();
        validator = JsonSchema.FromText(text, new BuildOptions { SchemaRegistry = new SchemaRegistry() });
    }

    public JsonObject Root { get; }

    /// <summary>Every part of the schema that describes an object with fixed keys, in file order.</summary>
    public IEnumerable<JsonObject> Sections => Descendants(Root).OfType<JsonObject>().Where(node => node["additionalProperties"] is JsonValue);

    public bool Accepts(JsonNode document) => validator.Evaluate(JsonSerializer.SerializeToElement(document)).IsValid;

    /// <summary>Returns the definition that a part of the schema refers to, or the part itself.</summary>
    public JsonObject Resolve(JsonNode part) => ((string?)part["$ref"] is { } target ? Root["$defs"]![target["#/$defs/".Length..]]! : part).AsObject();

    /// <summary>The forms that a value may have.</summary>
    public IEnumerable<JsonObject> Alternatives(JsonNode part) =>
        Resolve(part)["anyOf"] is JsonArray forms ? forms.SelectMany(form => Alternatives(form!)) : [Resolve(part)];

    /// <summary>Pairs each object of a document that has fixed keys with its section of the schema and its configuration path.</summary>
    public IEnumerable<(JsonObject Section, JsonObject Value, string Path)> Match(JsonNode document) => Match(Root, document, "");

    private IEnumerable<(JsonObject, JsonObject, string)> Match(JsonNode part, JsonNode? value, string path)
    {
        if (value is JsonArray list && Alternatives(part).FirstOrDefault(form => form.ContainsKey("items")) is { } array)
            return list.SelectMany((item, index) => Match(array["items"]!, item, $"{path}[{index}]"));
        if (value is not JsonObject fields || Alternatives(part).FirstOrDefault(form => Describes(form, fields)) is not { } section) return [];
        var children = fields.SelectMany(field => (section["properties"]?[field.Key] ?? section["additionalProperties"] as JsonObject) is { } child
            ? Match(child, field.Value, ConfigurationProblems.Join(path, field.Key)) : []);
        return section.ContainsKey("properties") ? children.Prepend((section, fields, path)) : children;
    }

    private static bool Describes(JsonObject form, JsonObject value) =>
        form.ContainsKey("additionalProperties") && (form["properties"]?["kind"]?["const"] is not { } kind || JsonNode.DeepEquals(kind, value["kind"]));

    private static IEnumerable<JsonNode> Descendants(JsonNode node) =>
        (node switch { JsonObject fields => fields.Select(field => field.Value), JsonArray items => items, _ => [] })
        .OfType<JsonNode>().SelectMany(Descendants).Prepend(node);
}
