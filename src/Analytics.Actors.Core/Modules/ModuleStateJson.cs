using System.Text.Json;

namespace Analytics.Actors.Core.Modules;

/// <summary>Reads and writes a module's private state as a .NET object, with <see cref="JsonSerializer"/>.</summary>
public static class ModuleStateJson
{
    /// <summary>Deserializes <see cref="ModuleInput.State"/>. Returns null if the module has no state for the station.</summary>
    /// <exception cref="JsonException">The stored state does not fit <typeparamref name="T"/>.</exception>
    public static T? DeserializeState<T>(this ModuleInput input, JsonSerializerOptions? options = null)
        where T : class
    {
        ArgumentNullException.ThrowIfNull(input);
        return input.State.IsEmpty ? null : JsonSerializer.Deserialize<T>(input.State.Span, options);
    }

    /// <summary>Serializes an object and passes it to <see cref="ModuleResult.WithState"/>. Null deletes the state.</summary>
    public static ModuleResult WithSerializedState<T>(this ModuleResult result, T? state, JsonSerializerOptions? options = null)
        where T : class =>
        result.WithState(state is null ? "{}"u8.ToArray() : JsonSerializer.SerializeToUtf8Bytes(state, options));
}
