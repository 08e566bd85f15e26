using System.Text.Json;
using Analytics.Actors.Core.Modules.States;

namespace Analytics.Actors.Core.Modules;

/// <summary>
/// Reads and writes a module's private state as a .NET object, with <see cref="JsonSerializer"/>. The state includes public fields, tuples, and
/// properties with a private setter or without one.
/// </summary>
public static class ModuleStateJson
{
    /// <summary>Deserializes <see cref="ModuleInput.State"/>. Returns null if the module has no state for the station.</summary>
    /// <exception cref="JsonException">The stored state does not fit <typeparamref name="T"/>.</exception>
    public static T? DeserializeState<T>(this ModuleInput input, JsonSerializerOptions? options = null)
        where T : class
    {
        ArgumentNullException.ThrowIfNull(input);
        return input.State.IsEmpty ? null : (T?)Read(input.State.Span, typeof(T), options);
    }

    /// <summary>
    /// Serializes an object and passes it to <see cref="ModuleResult.WithState"/>. Null deletes the state. The node warns if the next call would
    /// receive a different object.
    /// </summary>
    public static ModuleResult WithSerializedState<T>(this ModuleResult result, T? state, JsonSerializerOptions? options = null)
        where T : class
    {
        if (state is null) return result.WithState("{}"u8.ToArray());
        var type = typeof(T) == typeof(object) ? state.GetType() : typeof(T);
        var json = Write(state, options);
        return result.WithState(json) with { StateLoss = StateSerializer.FindLoss(state, () => Read(json, type, options)) };
    }

    // A module must keep running if only its fields cannot be stored. It then gets its properties, and a warning about the rest.
    private static byte[] Write<T>(T state, JsonSerializerOptions? options)
    {
        try
        {
            var json = JsonSerializer.SerializeToUtf8Bytes(state, StateSerializer.Extend(options));
            return json.Length <= ModuleResult.StateBytesMax ? json : JsonSerializer.SerializeToUtf8Bytes(state, options);
        }
        catch (Exception failure) when (failure is JsonException || StateSerializer.IsUnsupportedType(failure))
        {
            return JsonSerializer.SerializeToUtf8Bytes(state, options);
        }
    }

    private static object? Read(ReadOnlySpan<byte> json, Type type, JsonSerializerOptions? options)
    {
        try
        {
            return JsonSerializer.Deserialize(json, type, StateSerializer.Extend(options));
        }
        catch (Exception failure) when (StateSerializer.IsUnsupportedType(failure))
        {
            return JsonSerializer.Deserialize(json, type, options);
        }
    }
}
