using System.Text.Json;
using System.Text.Json.Nodes;
using Avro;

namespace Analytics.Actors.Kafka.Schemas;

/// <summary>
/// Parses Avro schemas without the library's handling of logical types. The library throws on an invalid logical type, where the specification
/// requires the underlying type, and it forgets the logical type of a named type after its first use.
/// </summary>
internal static class AvroSchemas
{
    private const string LogicalTypeProperty = "logicalType", HiddenProperty = "x-logicalType";

    /// <param name="names">The named types that the schema may refer to. Its own named types are added.</param>
    public static Schema Parse(string json, SchemaNames? names = null)
    {
        var schema = JsonNode.Parse(json, null, new JsonDocumentOptions { MaxDepth = 256, CommentHandling = JsonCommentHandling.Skip });
        HideLogicalTypes(schema);
        return Schema.Parse(schema?.ToJsonString(new JsonSerializerOptions { MaxDepth = 256 }) ?? "\"null\"", names ?? new SchemaNames(), null)
            ?? throw new SchemaParseException("The schema names an undefined type.");
    }

    /// <summary>The name of the schema's logical type, whether or not it fits the underlying type; null if there is none.</summary>
    public static string? LogicalTypeOf(Schema schema) => schema.GetProperty(HiddenProperty)?.Trim('"');

    /// <summary>The name of the schema's type in Kafka Connect, which is all that marks the types of Debezium; null if there is none.</summary>
    public static string? ConnectNameOf(Schema schema) => schema.GetProperty("connect.name")?.Trim('"');

    private static void HideLogicalTypes(JsonNode? node)
    {
        if (node is JsonArray list)
        {
            foreach (var element in list) HideLogicalTypes(element);
        }
        else if (node is JsonObject fields)
        {
            if (fields.Remove(LogicalTypeProperty, out var name)) fields[HiddenProperty] = name;
            foreach (var (_, value) in fields) HideLogicalTypes(value);
        }
    }
}
