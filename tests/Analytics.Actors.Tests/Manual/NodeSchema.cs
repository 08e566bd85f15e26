using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Schema;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Configuration.Declarations;

namespace Analytics.Actors.Tests.Manual;

/// <summary>Generates <c>node.schema.json</c> from the declarations of the node's settings.</summary>
internal static class NodeSchema
{
    private static readonly JsonSerializerOptions Form = new()
    {
        UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
        Converters = { new JsonStringEnumConverter(JsonNamingPolicy.CamelCase) },
        TypeInfoResolver = new DefaultJsonTypeInfoResolver { Modifiers = { WithoutProperties } },
    };

    public static JsonObject Generate()
    {
        var schema = Export(typeof(NodeOptions));
        schema.Insert(0, "$schema", "https://json-schema.org/draft/2020-12/schema");
        schema.Insert(1, "allowComments", true);
        schema.Insert(2, "allowTrailingCommas", true);
        schema["properties"]!.AsObject().Insert(0, "$schema", TextKey("The JSON Schema that editors use for this file. Nodes ignore it."));
        return schema;
    }

    private static JsonObject Export(Type type) => Form.GetJsonSchemaAsNode(
        type, new JsonSchemaExporterOptions { TreatNullObliviousAsNonNullable = true, TransformSchemaNode = Annotate }).AsObject();

    private static JsonObject TextKey(string description) => new() { ["description"] = description, ["type"] = "string" };

    // The exporter would replace a repeated type with a reference, so each setting gets its schema from an export of its own.
    private static void WithoutProperties(JsonTypeInfo info)
    {
        if (info.Kind != JsonTypeInfoKind.Object) return;
        info.CreateObject = () => throw new NotSupportedException();
        info.Properties.Clear();
    }

    private static JsonNode Annotate(JsonSchemaExporterContext context, JsonNode node)
    {
        if (context.TypeInfo.Kind != JsonTypeInfoKind.Object) return node;
        var section = context.TypeInfo.Type;
        var keys = new JsonObject();
        foreach (var setting in Settings.Of(section))
        {
            keys[Settings.KeyOf(setting.Name)] = SchemaOf(setting, Activator.CreateInstance(section)!);
            if (setting.GetCustomAttribute<OrFileAttribute>() is { } file) keys[$"{Settings.KeyOf(setting.Name)}File"] = TextKey(file.Description);
        }

        var required = Settings.Of(section).Where(setting => setting.IsDefined(typeof(RequiredAttribute))).Select(setting => Settings.KeyOf(setting.Name));
        if (required.Any()) node["required"] = JsonSerializer.SerializeToNode(required);
        node["properties"] = keys;
        return Titled(node.AsObject(), section);
    }

    private static JsonObject SchemaOf(PropertyInfo setting, object defaults)
    {
        var type = setting.GetCustomAttribute<WrittenAttribute>()?.Type ?? Nullable.GetUnderlyingType(setting.PropertyType) ?? setting.PropertyType;
        var schema = Titled(Export(type), setting);
        if (type.IsEnum) schema["enum"] = JsonSerializer.SerializeToNode(Settings.ChoicesOf(setting).Select(Settings.TextOf));
        if (setting.GetCustomAttribute<RangeAttribute>() is { } range)
        {
            // The range of a pool applies to its form as a number.
            var number = schema["additionalProperties"]?["anyOf"]?[0] ?? schema;
            number["minimum"] = JsonSerializer.SerializeToNode(range.Minimum);
            number["maximum"] = JsonSerializer.SerializeToNode(range.Maximum);
        }

        if (setting.GetCustomAttribute<WrittenAttribute>()?.Examples is { } examples) schema["examples"] = JsonSerializer.SerializeToNode(examples);
        if (DefaultOf(setting, defaults) is { } value) schema["default"] = JsonSerializer.SerializeToNode(value);
        return schema;
    }

    private static object? DefaultOf(PropertyInfo setting, object defaults)
    {
        if (setting.GetCustomAttribute<DefaultValueAttribute>() is { } stated) return stated.Value;
        if (setting.IsDefined(typeof(RequiredMemberAttribute))) return null;
        return setting.GetValue(defaults) switch
        {
            (Enum or TimeSpan) and var value => Settings.TextOf(value),
            (string or bool or int or long or double or IReadOnlyList<string> { Count: > 0 }) and var value => value,
            _ => null,
        };
    }

    private static JsonObject Titled(JsonObject schema, MemberInfo declaration)
    {
        if (declaration.GetCustomAttribute<DescriptionAttribute>() is { } text) schema.Insert(0, "description", text.Description);
        if (declaration.GetCustomAttribute<DisplayNameAttribute>() is { } title) schema.Insert(0, "title", title.DisplayName);
        return schema;
    }
}
