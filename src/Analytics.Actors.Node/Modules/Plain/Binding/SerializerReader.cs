using System.Text.Json;
using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Node.Modules.Plain.Binding;

/// <summary>Reads a type that has a converter of its own, such as an enum, a GUID or a <see cref="JsonElement"/>.</summary>
internal sealed class SerializerReader(Type type, JsonSerializerOptions options) : ValueReader(type)
{
    public override bool Accepts(InputField field) => true;

    protected override object? Convert(JsonElement value)
    {
        try
        {
            return value.Deserialize(Type, options);
        }
        catch (Exception wrong) when (wrong is JsonException or NotSupportedException)
        {
            throw BindingException.WrongType(value, Type);
        }
    }
}
