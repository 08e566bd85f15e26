using System.Runtime.CompilerServices;
using System.Text.Json;
using Analytics.Actors.Core.Modules.States;

namespace Analytics.Actors.Core.Modules;

/// <summary>
/// Reads and writes a module's private state as a .NET object, with <see cref="JsonSerializer"/>. The state includes public fields, tuples,
/// properties with a private setter, and objects and collections without a setter.
/// </summary>
public static class ModuleStateJson
{
    // The interval is prime, so that a fleet in a fixed order does not always have the same stations checked.
    private const int SmallStateBytes = 1_024, FirstChecks = 100, CheckInterval = 17;

    private static readonly ConditionalWeakTable<Type, StrongBox<long>> LargeStates = [];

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
        var loss = IsChecked(type, json) ? StateSerializer.FindLoss(state, () => Read(json, type, options)) : null;
        return result.WithState(json) with { StateLoss = loss };
    }

    // The check costs more than the serialization, and only leads to a warning. A count that threads lose does no harm.
    private static bool IsChecked(Type type, byte[] json)
    {
        if (json.Length <= SmallStateBytes) return true;
        var count = LargeStates.GetOrCreateValue(type);
        count.Value++;
        return count.Value <= FirstChecks || count.Value % CheckInterval == 0;
    }

    // A module must keep running if only its fields cannot be stored. It then gets its properties, and a warning about the rest.
    private static byte[] Write<T>(T state, JsonSerializerOptions? options)
    {
        if (TryWriteAll(state, options) is not { Length: <= ModuleResult.StateBytesMax } json) return JsonSerializer.SerializeToUtf8Bytes(state, options);
        // NaN in a property fails the call unless the options allow it. Modules rely on that to keep a missing value out of their sums.
        var mayHaveNaN = json.AsSpan().IndexOf("\"NaN\""u8) >= 0 || json.AsSpan().IndexOf("Infinity\""u8) >= 0;
        if (mayHaveNaN) JsonSerializer.Serialize(Stream.Null, state, options);
        return json;
    }

    private static byte[]? TryWriteAll<T>(T state, JsonSerializerOptions? options)
    {
        try
        {
            return JsonSerializer.SerializeToUtf8Bytes(state, StateSerializer.Extend(options));
        }
        catch (Exception)
        {
            // The getters of a field's type can throw anything.
            return null;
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
