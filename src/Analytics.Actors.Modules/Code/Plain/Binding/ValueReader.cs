using System.Text.Json;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Windows;

namespace Analytics.Actors.Modules.Code.Plain.Binding;

/// <summary>Converts a value of a module input to one .NET type. It never replaces a value that does not fit.</summary>
internal abstract class ValueReader(Type type)
{
    // A record may be nested 64 levels deep, and the input adds a few levels around it.
    private static readonly JsonDocumentOptions Deep = new() { MaxDepth = 128 };

    public Type Type => type;

    /// <summary>The number of nested lists in the type.</summary>
    public virtual int ListDepth => 0;

    public static JsonDocument Parse(ReadOnlyMemory<byte> json) => JsonDocument.Parse(json, Deep);

    /// <summary>Returns null for a missing value. The result does not refer to the element's document.</summary>
    /// <exception cref="BindingException">The value does not fit.</exception>
    public object? Read(JsonElement value) => value.ValueKind == JsonValueKind.Null ? null : Convert(value);

    /// <summary>Reads a field of a topic. An override avoids the JSON text.</summary>
    public virtual object? Read(InputFragment fragment, string name)
    {
        using var document = Parse(fragment.GetJson(name));
        return Read(document.RootElement);
    }

    /// <summary>Returns false if no value of a declared field can fit.</summary>
    /// <exception cref="BindingException">A property inside the field cannot be supplied.</exception>
    public abstract bool Accepts(InputField field);

    protected abstract object? Convert(JsonElement value);
}
