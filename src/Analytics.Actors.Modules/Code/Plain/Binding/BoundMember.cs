using System.Reflection;
using System.Text.Json;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Modules.Code.Plain.Binding;

/// <summary>A constructor parameter, a property or a field that receives one field of the input.</summary>
/// <param name="ExactName">The name from <c>[JsonPropertyName]</c>, or null.</param>
internal sealed record BoundMember(string Name, string? ExactName, ValueReader Reader, bool AllowsNull, Action<string> Warn)
{
    private const int ListedNamesMax = 12;

    // False while the member may be misspelled without anyone having been warned.
    private bool isNameChecked;

    /// <summary>The name of the field that the member prefers to all others.</summary>
    public string UsualName { get; } = ExactName ?? JsonNamingPolicy.CamelCase.ConvertName(Name);

    public ParameterInfo? Parameter { get; init; }

    public Action<object, object?>? Set { get; init; }

    public bool IsOptional => AllowsNull || Parameter is { HasDefaultValue: true };

    // Reflection returns the default value of a nullable enum as a number.
    private object? DefaultValue => (Parameter!.DefaultValue, Nullable.GetUnderlyingType(Parameter.ParameterType)) switch
    {
        ({ } number, { IsEnum: true } type) => Enum.ToObject(type, number),
        var (value, _) => value,
    };

    /// <summary>Removes letter case and separators, so that <c>PeakKw</c> equals <c>peak_kw</c>.</summary>
    public static string Normalize(string name) => string.Concat(name.Where(char.IsLetterOrDigit).Select(char.ToLowerInvariant));

    /// <summary>Returns the name of the member's field, or null.</summary>
    /// <exception cref="BindingException">Several fields match equally well.</exception>
    public string? FindIn(IReadOnlyCollection<string> names)
    {
        if (names.Contains(UsualName)) return UsualName;
        if (ExactName is not null) return null;
        if (names.Contains(Name)) return Name;
        var normalized = Normalize(Name);
        var alike = names.Where(name => Normalize(name) == normalized).Distinct().ToList();
        return alike.Count <= 1 ? alike.FirstOrDefault()
            : throw new BindingException($"matches the fields \"{alike[0]}\" and \"{alike[1]}\". Select one with [JsonPropertyName]");
    }

    /// <summary>Returns the argument for a field that exists.</summary>
    /// <param name="value">Null for a missing value.</param>
    public object? For(object? value)
    {
        isNameChecked = true;
        if (value is not null || AllowsNull) return value;
        if (Reader.Type == typeof(JsonElement)) return JsonElement.Parse("null");
        return IsOptional ? DefaultValue : throw BindingException.Missing(Reader.Type);
    }

    /// <summary>Returns the argument for a field that does not exist, or <see cref="Missing.Value"/> to keep the member's initial value.</summary>
    /// <param name="cause">Why the field may be absent although its name is right.</param>
    public object? ForAbsent(IReadOnlyCollection<string> names, string? cause = null)
    {
        if (!IsOptional) throw cause is null ? NoMatchIn(names) : BindingException.Missing(Reader.Type, $"is missing. {cause}");
        var mayBeMisspelled = !isNameChecked && (cause is null || NearestName.Find(UsualName, names) is not null);
        if (mayBeMisspelled)
        {
            isNameChecked = true;
            Warn($"optional property {Name} has matched no field so far ({Alternatives(names)}). Check its name");
        }

        if (Parameter is null) return Missing.Value;
        return Parameter.HasDefaultValue ? DefaultValue : null;
    }

    /// <summary>Returns the declared field of the member, or null if only a record can show whether it exists.</summary>
    /// <exception cref="BindingException">The pipeline cannot supply the member.</exception>
    public InputField? Check(InputSchema schema)
    {
        var names = schema.Fields.Select(field => field.Name).ToList();
        try
        {
            if (FindIn(names) is not { } name)
            {
                return schema.IsOpen ? null
                    : throw new BindingException($"is no field of the module's topics ({Alternatives(names)}). "
                        + "Rename the property, declare the field, or add the module that returns it to \"dependsOn\"");
            }

            isNameChecked = true;
            var declared = schema.Fields[names.IndexOf(name)];
            if (declared.CanBeOverwritten || Reader.Accepts(declared)) return declared;
            var type = TypeNames.Of(Reader.Type);
            // A field without a type can only need more lists.
            var fitting = declared.Type == FieldType.Any ? NaturalTypes.InLists(type, declared.ListDepth - Reader.ListDepth) : NaturalTypes.Of(declared);
            throw new BindingException($"has the type {type}, which does not fit the field \"{name}\". Declare it as {fitting}");
        }
        catch (BindingException wrong)
        {
            wrong.Prepend($".{Name}");
            throw;
        }
    }

    // A nullable type would only hide a misspelled name.
    private BindingException NoMatchIn(IReadOnlyCollection<string> names)
    {
        var problem = $"matches no field ({Alternatives(names)})";
        var looksMisspelled = NearestName.Find(UsualName, names) is not null;
        return looksMisspelled ? new BindingException($"{problem}. Check the name of the property") : BindingException.Missing(Reader.Type, problem);
    }

    private string Alternatives(IReadOnlyCollection<string> names)
    {
        if (NearestName.Find(UsualName, names) is { } nearest) return $"did you mean \"{nearest}\"?";
        if (names.Count == 0) return "the object is empty";
        return $"the fields are {string.Join(", ", names.Take(ListedNamesMax))}{(names.Count > ListedNamesMax ? " and others" : "")}";
    }
}
