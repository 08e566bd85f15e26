using System.Collections;
using System.ComponentModel.DataAnnotations;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Modules.States;

namespace Analytics.Actors.Node.Modules.Services;

/// <summary>Reads the settings of a C# module into its class, and checks the data annotations. Each setting reaches the class or is rejected.</summary>
internal static class ModuleSettings
{
    // Settings are handwritten, so unknown keys and missing required keys are errors.
    private static readonly JsonSerializerOptions Form = new(JsonSerializerDefaults.Web)
    {
        IncludeFields = true,
        NumberHandling = JsonNumberHandling.Strict,
        UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
        Converters = { new JsonStringEnumConverter(JsonNamingPolicy.CamelCase) },
        TypeInfoResolver = new DefaultJsonTypeInfoResolver { Modifiers = { RestorableMembers.AddSetters, SetComputedProperties } },
    };

    /// <summary>A declared setting that has the name of a code table and no value receives that table.</summary>
    /// <param name="type">Null if the constructor takes no settings.</param>
    /// <param name="unused">Receives the settings that the type does not declare. If null, such a setting is an error.</param>
    /// <exception cref="ModuleLoadException">A setting is invalid.</exception>
    public static object? Read(Type? type, CSharpCode code, List<string>? unused)
    {
        var given = JsonNode.Parse(code.Settings ?? "{}")!.AsObject();
        if (type is null)
        {
            if (unused is null && given.Count > 0)
                throw ModuleLoadException.InSettings($"settings: {code.TypeName} accepts no settings because its constructor has no parameter for them");
            unused?.AddRange(given.Select(setting => setting.Key));
            return null;
        }

        var known = Form.GetTypeInfo(type).Properties.Select(property => property.Name).ToList();
        // A type without properties, such as a dictionary, accepts every key.
        var unknown = given.Select(field => field.Key).Where(name => known.Count > 0 && !known.Contains(name, StringComparer.OrdinalIgnoreCase)).ToList();
        if (unknown is [var first, ..] && unused is null)
            throw ModuleLoadException.InSettings($"settings.{first}: unknown setting{NearestName.Suggest(first, known)}");
        unused?.AddRange(unknown);
        foreach (var name in unknown) given.Remove(name);
        foreach (var (name, table) in code.Tables.Where(table => known.Contains(table.Key) && !given.ContainsKey(table.Key)))
            given[name] = JsonSerializer.SerializeToNode(table);
        try
        {
            var settings = given.Deserialize(type, Form);
            Validate(settings, "settings", new HashSet<object>(ReferenceEqualityComparer.Instance));
            return settings;
        }
        catch (JsonException wrong)
        {
            throw ModuleLoadException.InSettings($"settings{wrong.Path?.TrimStart('$')}: {wrong.Message}", wrong);
        }
    }

    // The serializer would skip the value of such a property. A value that the property already returns loses nothing.
    private static void SetComputedProperties(JsonTypeInfo type)
    {
        foreach (var property in type.Properties)
        {
            var isPopulated = (property.ObjectCreationHandling ?? type.PreferredPropertyObjectCreationHandling) == JsonObjectCreationHandling.Populate;
            if (isPopulated || property is not { Get: { } get, Set: null, IsExtensionData: false }) continue;
            property.Set = (owner, value) =>
            {
                if (!Equals(get(owner), value)) throw new JsonException($"the property of {type.Type.Name} has no setter. Add one, or remove the setting");
            };
        }
    }

    // The framework's Validator keeps every type that it has seen, ignores the parameters of records, and skips nested objects.
    private static void Validate(object? value, string path, HashSet<object> seen)
    {
        if (value is null or string or JsonNode || !seen.Add(value)) return;
        if (value is IDictionary entries)
        {
            foreach (DictionaryEntry entry in entries) Validate(entry.Value, $"{path}.{entry.Key}", seen);
        }
        else if (value is IEnumerable elements)
        {
            var isUninitialized = value is ValueType && value.Equals(Activator.CreateInstance(value.GetType()));
            if (isUninitialized) return;
            foreach (var (index, element) in elements.Cast<object?>().Index()) Validate(element, $"{path}[{index}]", seen);
        }
        else if (value.GetType().Namespace?.Split('.')[0] != nameof(System))
        {
            ValidateObject(value, path, seen);
        }
    }

    private static void ValidateObject(object owner, string path, HashSet<object> seen)
    {
        foreach (var property in Form.GetTypeInfo(owner.GetType()).Properties)
        {
            if (property is not { Get: { } get, AttributeProvider: MemberInfo member }) continue;
            var context = new ValidationContext(owner) { DisplayName = property.Name, MemberName = member.Name };
            foreach (var rule in RulesOf(member).Concat(RulesOf(property.AssociatedParameter?.AttributeProvider)))
                Require(rule.GetValidationResult(get(owner), context), $"{path}.{property.Name}");
            // A computed property can throw, or return new objects without end.
            if (RestorableMembers.StorageOf(member) is { } storage) Validate(storage.GetValue(owner), $"{path}.{property.Name}", seen);
        }

        var whole = new ValidationContext(owner) { DisplayName = path };
        foreach (var rule in RulesOf(owner.GetType())) Require(rule.GetValidationResult(owner, whole), path);
        foreach (var result in (owner as IValidatableObject)?.Validate(whole) ?? []) Require(result, path);
    }

    private static IEnumerable<ValidationAttribute> RulesOf(ICustomAttributeProvider? target) =>
        target?.GetCustomAttributes(typeof(ValidationAttribute), inherit: true).Cast<ValidationAttribute>() ?? [];

    private static void Require(ValidationResult? violation, string path)
    {
        if (violation is not null) throw ModuleLoadException.InSettings($"{path}: {violation.ErrorMessage?.TrimEnd('.')}");
    }
}
