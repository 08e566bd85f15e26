using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Analytics.Actors.Core;

namespace Analytics.Actors.Node.Http.Contract;

/// <summary>
/// Converts between the API's records and JSON. Fields have the names of the properties in snake case, and computed properties are omitted.
/// A constructor parameter with a default value is an optional field, which is omitted while it has that value.
/// </summary>
internal static class ApiJson
{
    /// <summary>A station's records may be deeply nested.</summary>
    public const int DepthMax = 256;

    // Ids and payloads contain user text, which should stay readable. Relaxed escaping is safe, because the content type is not HTML.
    public static readonly JsonSerializerOptions Options = new(ReadableJson.Compact)
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        MaxDepth = DepthMax,
        TypeInfoResolver = new DefaultJsonTypeInfoResolver { Modifiers = { SelectFields } },
    };

    public static string Write(object record) => JsonSerializer.Serialize(record, Options);

    /// <exception cref="JsonException">The text has another form.</exception>
    public static T Read<T>(string json) => JsonSerializer.Deserialize<T>(json, Options) ?? throw new JsonException("The value is null.");

    private static void SelectFields(JsonTypeInfo type)
    {
        foreach (var property in type.Properties.ToList())
        {
            var isComputed = property is { Set: null, AssociatedParameter: null };
            if (isComputed && property.AttributeProvider?.IsDefined(typeof(JsonIncludeAttribute), inherit: false) != true) type.Properties.Remove(property);
            if (property.AssociatedParameter is { HasDefaultValue: true, DefaultValue: var absent })
                property.ShouldSerialize = (_, value) => !Equals(value, absent);
        }
    }
}
