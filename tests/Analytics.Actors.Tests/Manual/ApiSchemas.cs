using System.ComponentModel.DataAnnotations;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Schema;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Analytics.Actors.Node.Http.Contract;

namespace Analytics.Actors.Tests.Manual;

/// <summary>Generates the schemas of the API's records, with their documentation comments as descriptions.</summary>
internal sealed class ApiSchemas
{
    private static readonly ILookup<string, XElement> Comments = XDocument.Load(Path.ChangeExtension(typeof(ApiRoutes).Assembly.Location, ".xml"))
        .Descendants("member").ToLookup(member => member.Attribute("name")!.Value);

    /// <summary>The schemas of the records that have been used, by name.</summary>
    public JsonObject Components { get; } = [];

    public static string? SummaryOf(MemberInfo member)
    {
        var name = member is Type type ? $"T:{type.FullName}" : $"P:{member.DeclaringType!.FullName}.{member.Name}";
        return Comments[name].Elements("summary").Select(summary => Regex.Replace(summary.Value.Trim(), @"\s+", " ")).FirstOrDefault();
    }

    /// <param name="nullability">Whether the value, and then its items at each level, can be null.</param>
    public JsonObject Of(Type type, NullabilityInfo? nullability = null)
    {
        var info = ApiJson.Options.GetTypeInfo(Nullable.GetUnderlyingType(type) ?? type);
        var schema = info.Kind switch
        {
            _ when info.Type == typeof(RawObject) || info.Type == typeof(JsonObject) => new JsonObject { ["type"] = "object" },
            JsonTypeInfoKind.Object => ReferenceTo(info),
            JsonTypeInfoKind.Enumerable => new JsonObject { ["type"] = "array", ["items"] = Items() },
            JsonTypeInfoKind.Dictionary => new JsonObject { ["type"] = "object", ["additionalProperties"] = Items() },
            _ => info.GetJsonSchemaAsNode(new() { TreatNullObliviousAsNonNullable = true }) as JsonObject ?? [],
        };
        if (info.Type == typeof(long)) schema["format"] = "int64";
        return schema;

        JsonObject Items()
        {
            var item = nullability?.GenericTypeArguments.LastOrDefault();
            return item?.ReadState == NullabilityState.Nullable ? OrNull(Of(info.ElementType!, item)) : Of(info.ElementType!, item);
        }
    }

    private static JsonObject OrNull(JsonObject schema)
    {
        if (schema.ContainsKey("$ref")) return new JsonObject { ["oneOf"] = new JsonArray(schema, new JsonObject { ["type"] = "null" }) };
        if (schema["type"] is JsonValue type) schema["type"] = new JsonArray($"{type}", "null");
        (schema["enum"] as JsonArray)?.Add(null);
        return schema;
    }

    private static bool IsOptional(JsonPropertyInfo field) => field.AssociatedParameter is { HasDefaultValue: true }
        || ((MemberInfo)field.AttributeProvider!).GetCustomAttribute<JsonIgnoreAttribute>() is not null;

    private JsonObject ReferenceTo(JsonTypeInfo record)
    {
        var name = Regex.Replace(record.Type.Name, "View$", "");
        if (Components.TryAdd(name, null)) Components[name] = Describe(record);
        return new JsonObject { ["$ref"] = $"#/components/schemas/{name}" };
    }

    private JsonObject Describe(JsonTypeInfo record)
    {
        var fields = record.Properties.Where(field => field is { IsExtensionData: false, Get: not null }).ToList();
        var isRequest = record.Type.IsAssignableTo(typeof(ApiRequest));
        var schema = new JsonObject { ["type"] = "object" };
        if (SummaryOf(record.Type) is { } summary) schema["description"] = summary;
        schema["required"] = JsonSerializer.SerializeToNode(fields.Where(field => !IsOptional(field)).Select(field => field.Name));
        schema["properties"] = new JsonObject(fields.Select(field => KeyValuePair.Create(field.Name, (JsonNode?)Describe(field, isRequest))));
        return schema;
    }

    private JsonObject Describe(JsonPropertyInfo field, bool isRequest)
    {
        var property = (PropertyInfo)field.AttributeProvider!;
        var schema = Of(field.PropertyType, new NullabilityInfoContext().Create(property));
        var declaration = field.AssociatedParameter?.AttributeProvider ?? property;
        if (declaration.GetCustomAttributes(inherit: false).OfType<AllowedValuesAttribute>().FirstOrDefault() is { } allowed)
            (schema["items"] ?? schema)["enum"] = JsonSerializer.SerializeToNode(allowed.Values);
        // A response omits an optional field instead of writing null.
        if (field.IsGetNullable && (isRequest || !IsOptional(field))) schema = OrNull(schema);
        if (SummaryOf(property) is { } summary) schema["description"] = summary;
        return schema;
    }
}
