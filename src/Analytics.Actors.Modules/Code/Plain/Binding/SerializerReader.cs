using System.Text.Json;
using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Modules.Code.Plain.Binding;

/// <summary>Reads a type that has a converter of its own, such as an enum, a GUID or a <see cref="JsonElement"/>.</summary>
internal sealed class SerializerReader(Type type, JsonSerializerOptions options) : ValueReader(type)
{
    public override bool Accepts(InputField field) => field.ListDepth == 0 || !(Type.IsEnum || Type == typeof(Guid));

    protected override object? Convert(JsonElement value)
    {
        try
        {
            var read = value.Deserialize(Type, options);
            var isUndefined = read is Enum && !EnumNames.IsValid(read, value.ToString());
            return isUndefined ? throw BindingException.WrongType(value, Type) : read;
        }
        catch (Exception wrong) when (wrong is JsonException or NotSupportedException)
        {
            return FindEnumMember(value) ?? throw BindingException.WrongType(value, Type);
        }
    }

    // As for properties, "suspended_ev" matches SuspendedEv.
    private object? FindEnumMember(JsonElement value)
    {
        if (!Type.IsEnum || value.ValueKind != JsonValueKind.String) return null;
        var wanted = BoundMember.Normalize(value.GetString()!);
        return Array.FindAll(Enum.GetNames(Type), name => BoundMember.Normalize(name) == wanted) is [var only] ? Enum.Parse(Type, only) : null;
    }
}
