using System.Collections;
using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Modules.Code.Plain.Binding;

/// <summary>Reads an object as a dictionary.</summary>
/// <param name="concrete">A class that implements <see cref="IDictionary"/> and the declared type.</param>
internal sealed class DictionaryReader(Type concrete, Type keyType, Elements values) : ValueReader(concrete)
{
    public override bool Accepts(InputField field) => field is { ListDepth: 0, Type: FieldType.Any or FieldType.Object };

    /// <param name="skippedKey">The key that is no entry, or null.</param>
    public object ReadWithout(JsonElement value, string? skippedKey)
    {
        if (value.ValueKind != JsonValueKind.Object) throw BindingException.WrongType(value, Type);
        var entries = (IDictionary)Activator.CreateInstance(Type)!;
        (entries as IJsonOnDeserializing)?.OnDeserializing();
        foreach (var entry in value.EnumerateObject())
        {
            if (entry.Name == skippedKey) continue;
            var key = KeyOf(entry.Name);
            // "1" and "01" are one number.
            if (key is null || (key is not string && entries.Contains(key)))
                throw new BindingException($"has the key \"{entry.Name}\", which is no distinct {TypeNames.Of(keyType)}. Use string keys");
            entries[key] = values.Read(entry.Value);
        }

        (entries as IJsonOnDeserialized)?.OnDeserialized();
        return entries;
    }

    protected override object Convert(JsonElement value) => ReadWithout(value, skippedKey: null);

    private object? KeyOf(string name)
    {
        if (keyType == typeof(string)) return name;
        if (keyType.IsEnum) return Enum.TryParse(keyType, name, ignoreCase: true, out var member) && EnumNames.IsValid(member, name) ? member : null;
        if (keyType == typeof(DateOnly)) return DateOnly.TryParseExact(name, "O", out var day) ? day : null;
        try
        {
            return TypeDescriptor.GetConverter(keyType).ConvertFromInvariantString(name);
        }
        catch (Exception wrong) when (wrong is ArgumentException or FormatException)
        {
            return null;
        }
    }
}
