using System.Collections;
using System.ComponentModel.DataAnnotations;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Modules.States;
using Analytics.Actors.Modules.Code.Plain;
using Analytics.Actors.Modules.Workers.Output;
using Analytics.Actors.Node.Modules;

namespace Analytics.Actors.Modules.Code.Services;

/// <summary>Reads the settings of a C# module into its class, and checks the data annotations. Each setting reaches the class or is reported.</summary>
internal sealed class ModuleSettings(JsonSerializerOptions form)
{
    // Settings are handwritten, so unknown keys and missing required keys are errors.
    private static readonly JsonSerializerOptions WithFields = new(JsonSerializerDefaults.Web)
    {
        IncludeFields = true,
        NumberHandling = JsonNumberHandling.Strict,
        UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
        Converters = { new JsonStringEnumConverter(JsonNamingPolicy.CamelCase) },
        TypeInfoResolver = new DefaultJsonTypeInfoResolver { Modifiers = { RestorableMembers.AddSetters } },
    };

    private static readonly JsonSerializerOptions WithoutFields = new(WithFields) { IncludeFields = false };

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

        return new ModuleSettings(FormOf(type)).Bind(given, type, code, unused);
    }

    /// <summary>True if a class that is read as settings looks like a service, which an application would have filled with its data.</summary>
    public static bool MayBeService(Type type, Type module, CSharpCode code)
    {
        var contract = FormOf(type).GetTypeInfo(type);
        if (contract.Kind != JsonTypeInfoKind.Object) return false;
        var takesNoSettings = contract.Properties.All(property => RestorableMembers.IsComputed(property, contract));
        // A service is defined in a library that the module shares with the application.
        var isUnconfiguredLibraryType = code.Settings is null && type.Assembly != module.Assembly;
        return takesNoSettings || isUnconfiguredLibraryType;
    }

    // A field can make a class unusable whose properties work, as "limit" beside "Limit" does. The key of a field is then an unknown setting.
    private static JsonSerializerOptions FormOf(Type type)
    {
        WithFields.MakeReadOnly();
        try
        {
            return WithFields.GetTypeInfo(type).Options;
        }
        catch (InvalidOperationException)
        {
            return WithoutFields;
        }
    }

    private object? Bind(JsonObject given, Type type, CSharpCode code, List<string>? unused)
    {
        MatchKeys(given, type, "settings");
        var contract = form.GetTypeInfo(type);
        var known = contract.Properties.Select(property => property.Name).ToList();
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
            var settings = given.Deserialize(type, form);
            Validate(settings, "settings", new HashSet<object>(ReferenceEqualityComparer.Instance));
            return settings;
        }
        catch (JsonException wrong)
        {
            throw ModuleLoadException.InSettings($"settings{wrong.Path?.TrimStart('$')}: {wrong.Message}", wrong);
        }
    }

    // A module with its own System.Text.Json has had its attributes ignored, so the name of the member stays valid beside [JsonPropertyName].
    private void MatchKeys(JsonNode? given, Type type, string path)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (given is JsonValue && type.IsEnum) CheckEnum(given.ToString(), type, path);
        if (given is not (JsonObject or JsonArray)) return;
        var contract = form.GetTypeInfo(type);
        if (contract.ElementType is { } element)
        {
            foreach (var inner in given as JsonArray ?? given.AsObject().Select(entry => entry.Value)) MatchKeys(inner, element, $"{path}[]");
            return;
        }

        foreach (var (key, value) in (given as JsonObject)?.ToList() ?? [])
        {
            var property = contract.Properties.FirstOrDefault(one => key.Equals(one.Name, StringComparison.OrdinalIgnoreCase))
                ?? contract.Properties.FirstOrDefault(one => key.Equals((one.AttributeProvider as MemberInfo)?.Name, StringComparison.OrdinalIgnoreCase));
            if (property is null or { IsExtensionData: true }) continue;
            if (!key.Equals(property.Name, StringComparison.OrdinalIgnoreCase)) Rename(given.AsObject(), key, property.Name);
            var isSkipped = property is { Get: null, Set: null } || RestorableMembers.IsComputed(property, contract);
            if (isSkipped) ReportSkipped($"{path}.{key}", value, type);
            else if (property.CustomConverter is null) MatchKeys(value, property.PropertyType, $"{path}.{key}");
        }
    }

    // Existing pipelines keep their values, so these are warnings, and the enum's own converter stays unused.
    private static void CheckEnum(string text, Type type, string path)
    {
        if (!Enum.TryParse(type, text, ignoreCase: true, out var member)) return;
        var mayBeCode = type.IsDefined(typeof(JsonConverterAttribute), inherit: false) && long.TryParse(text, out _);
        if (mayBeCode || !EnumNames.IsValid(member, text))
            ModuleScope.Current?.Hint($"{path}: the value \"{text}\" is read as {member}. Write the name of one member of {type.Name}");
    }

    private static void Rename(JsonObject owner, string key, string name)
    {
        if (owner.ContainsKey(name)) return;
        var value = owner[key];
        owner.Remove(key);
        owner.Add(name, value);
    }

    // A single value may only repeat what the class computes, as in a file that was generated from the class.
    private static void ReportSkipped(string path, JsonNode? value, Type owner)
    {
        var problem = $"{path}: the value has no effect, because the property of {owner.Name} is ignored or has no setter";
        if (value is JsonObject or JsonArray) throw ModuleLoadException.InSettings(problem);
        ModuleScope.Current?.Hint(problem);
    }

    // The framework's Validator keeps every type that it has seen, ignores the parameters of records, and skips nested objects.
    private void Validate(object? value, string path, HashSet<object> seen)
    {
        if (value is null or string or JsonNode || !seen.Add(value)) return;
        if (value is IDictionary entries)
        {
            foreach (DictionaryEntry entry in entries) Validate(entry.Value, $"{path}.{entry.Key}", seen);
        }
        else if (value is IEnumerable elements)
        {
            var isUninitialized = value is ValueType && value.Equals(Activator.CreateInstance(value.GetType()));
            // A sequence without a count is computed, and may have no end.
            var isStored = value is ICollection || value.GetType().GetProperty("Count") is not null;
            if (isUninitialized || !isStored) return;
            foreach (var (index, element) in elements.Cast<object?>().Index()) Validate(element, $"{path}[{index}]", seen);
        }
        else if (!TypeNames.IsOfFramework(value.GetType()))
        {
            ValidateObject(value, path, seen);
        }
    }

    private void ValidateObject(object owner, string path, HashSet<object> seen)
    {
        foreach (var property in form.GetTypeInfo(owner.GetType()).Properties)
        {
            if (property is not { Get: { } get, AttributeProvider: MemberInfo member }) continue;
            var context = new ValidationContext(owner) { DisplayName = property.Name, MemberName = member.Name };
            foreach (var rule in RulesOf(member).Concat(RulesOf(property.AssociatedParameter?.AttributeProvider)))
                Require(rule.GetValidationResult(get(owner), context), $"{path}.{property.Name}");
            // A computed property can throw, or return new objects without end.
            if (FieldOf(member) is { } storage) Validate(storage.GetValue(owner), $"{path}.{property.Name}", seen);
        }

        var whole = new ValidationContext(owner) { DisplayName = path };
        foreach (var rule in RulesOf(owner.GetType())) Require(rule.GetValidationResult(owner, whole), path);
        foreach (var result in (owner as IValidatableObject)?.Validate(whole) ?? []) Require(result, path);
    }

    // A handwritten property usually keeps its value in a field such as "_limits".
    private static FieldInfo? FieldOf(MemberInfo member) => RestorableMembers.StorageOf(member)
        ?? Array.Find(member.DeclaringType!.GetFields(RestorableMembers.Declared), field =>
            field.FieldType == (member as PropertyInfo)?.PropertyType && field.Name.EndsWith(member.Name, StringComparison.OrdinalIgnoreCase));

    private static IEnumerable<ValidationAttribute> RulesOf(ICustomAttributeProvider? target) =>
        target?.GetCustomAttributes(typeof(ValidationAttribute), inherit: true).Cast<ValidationAttribute>() ?? [];

    private static void Require(ValidationResult? violation, string path)
    {
        if (violation is not null) throw ModuleLoadException.InSettings($"{path}: {violation.ErrorMessage?.TrimEnd('.')}");
    }
}
