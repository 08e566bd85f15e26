using System.Runtime.InteropServices;
using System.Text.Json;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Modules;

namespace Analytics.Actors.Modules.Code.Plain.Binding;

/// <summary>Converts the results of a module to a type of an application, by the rules for the input of a plain class.</summary>
internal sealed class ResultBinder<T>
{
    private readonly ValueReader reader;

    /// <param name="warn">Receives a warning about a property that receives no value.</param>
    /// <exception cref="InvalidOperationException">The type is not supported.</exception>
    public ResultBinder(Action<string> warn)
    {
        try
        {
            reader = new ValueReaders(warn).For(typeof(T));
            if (reader is ScalarReader) throw new ModuleLoadException("a result is an object. Use a record, a class, a dictionary or JsonElement");
        }
        catch (ModuleLoadException unsupported)
        {
            throw new InvalidOperationException($"Cannot read results as {TypeNames.Of(typeof(T))}: {unsupported.Message}.");
        }
    }

    /// <exception cref="BindingException">The value does not fit.</exception>
    public T Bind(JsonElement value) => (T)(reader.Read(value) ?? throw BindingException.Missing(typeof(T)));

    /// <summary>Binds a result as the upload of a batch has it. A dictionary gets only the entries that the module has returned.</summary>
    public T BindItem(JsonElement item) => reader is DictionaryReader dictionary ? (T)dictionary.ReadWithout(item, "station_id") : Bind(item);

    /// <summary>Binds a result that lacks the field <c>station_id</c> like one that has it.</summary>
    public T BindResult(JsonElement result, string station)
    {
        using var item = ValueReader.Parse(ResultItem.Of(station, JsonMarshal.GetRawUtf8Value(result).ToArray()));
        return BindItem(item.RootElement);
    }
}
