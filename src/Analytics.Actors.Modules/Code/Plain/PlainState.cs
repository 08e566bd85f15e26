using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Modules.States;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Modules.Workers.Output;
using Analytics.Actors.Node.Modules;

namespace Analytics.Actors.Modules.Code.Plain;

/// <summary>Reads and writes the parameter <c>state</c> of a plain class. A state that would not survive fails its call.</summary>
internal sealed class PlainState
{
    // The format is that of WithSerializedState, so a module keeps its states when it becomes a plain class.
    private static readonly JsonSerializerOptions ExactCase = new(StateSerializer.Extend(null))
    {
        TypeInfoResolver = StateSerializer.Extend(null).TypeInfoResolver!.WithAddedModifier(SkipComputedProperties),
        Converters = { new InstantConverter() },
    };

    private static readonly JsonSerializerOptions AnyCase = new(ExactCase) { PropertyNameCaseInsensitive = true };
    private static readonly ConditionalWeakTable<JsonSerializerOptions, JsonSerializerOptions> StrictForms = [];
    private static readonly byte[] Empty = "{}"u8.ToArray();

    private readonly JsonSerializerOptions lenient;
    private readonly JsonSerializerOptions strict;

    /// <param name="canBeReplaced">True if the module can also return another object.</param>
    /// <exception cref="ModuleLoadException">The type cannot keep a state.</exception>
    public PlainState(Type type, bool canBeReplaced)
    {
        Type = type;
        lenient = FormOf(type);
        strict = Strict(lenient);
        if (!canBeReplaced && (type.IsValueType || IsImmutable(type, [])))
            throw new ModuleLoadException($"the method cannot change a state of type {TypeNames.Of(type)} in place. Use a class with settable members");
        try
        {
            Write(JsonSerializer.Deserialize(Empty, type, strict));
        }
        catch (Exception wrong) when (wrong is JsonException || StateSerializer.IsUnsupportedType(wrong))
        {
            throw new ModuleLoadException(
                $"a state starts as the JSON object {{}}, which does not fit {TypeNames.Of(type)}. Use a class without required members. {Sentence(wrong)}");
        }
        catch (ModuleCallException lossy)
        {
            throw new ModuleLoadException(lossy.Message);
        }
    }

    public Type Type { get; }

    /// <summary>Reads a state outside a call.</summary>
    /// <exception cref="JsonException">The type lacks a stored member, or a value does not fit.</exception>
    public static object? ReadExactly(JsonElement state, Type type) => state.Deserialize(type, Strict(FormOf(type)));

    /// <exception cref="ModuleCallException">The stored state does not fit the type.</exception>
    public object Read(ModuleInput input)
    {
        var json = input.State.IsEmpty ? Empty : input.State.Span;
        try
        {
            return JsonSerializer.Deserialize(json, Type, strict)!;
        }
        catch (JsonException unmapped)
        {
            var state = ReadKnownMembers(json);
            ModuleScope.Current?.Lost($"state{unmapped.Path?.TrimStart('$')}",
                $"is stored, but {TypeNames.Of(Type)} has no such member, so it is deleted. After a rename, keep the old name with [JsonPropertyName]");
            return state;
        }
    }

    /// <param name="state">Null deletes the state.</param>
    /// <exception cref="ModuleCallException">The next call would receive another state.</exception>
    public byte[] Write(object? state)
    {
        if (state is null) return Empty;
        byte[] json;
        try
        {
            json = JsonSerializer.SerializeToUtf8Bytes(state, Type, lenient);
        }
        catch (Exception wrong) when (wrong is JsonException || StateSerializer.IsUnsupportedType(wrong))
        {
            throw new ModuleCallException($"the state cannot be stored. Change the member's type, or add [JsonIgnore]. {Sentence(wrong)}");
        }

        var loss = StateSerializer.FindLoss(state, () => JsonSerializer.Deserialize(json, Type, lenient));
        if (loss is { MayBeHarmless: false }) throw new ModuleCallException($"the {loss}");
        if (loss is not null) ModuleScope.Current?.Lost($"state{loss.Path}", loss.Problem);
        return json;
    }

    // A class with a stored field "values" and a property "Values" needs the exact names.
    private static JsonSerializerOptions FormOf(Type type)
    {
        AnyCase.MakeReadOnly();
        try
        {
            return AnyCase.GetTypeInfo(type).Options;
        }
        catch (InvalidOperationException)
        {
            return ExactCase;
        }
    }

    private static JsonSerializerOptions Strict(JsonSerializerOptions form) =>
        StrictForms.GetValue(form, lenient => new JsonSerializerOptions(lenient) { UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow });

    // A mean of no values would throw.
    private static void SkipComputedProperties(JsonTypeInfo type)
    {
        foreach (var property in type.Properties.Where(property => RestorableMembers.IsComputed(property, type))) property.Get = null;
    }

    private static string Sentence(Exception failure) => failure.Message.TrimEnd('.');

    // An assignment such as "state = state with { Count = 2 }" compiles, but does not reach the node.
    private static bool IsImmutable(Type type, HashSet<Type> seen)
    {
        if (type.IsValueType || type == typeof(string) || type == typeof(object) || !seen.Add(type)) return true;
        if (type.Namespace == "System.Collections.Immutable" || type.Name.StartsWith("IReadOnly", StringComparison.Ordinal)) return true;
        if (type.IsArray || type.IsInterface) return false;
        return IsImmutable(type.BaseType!, seen) && type.GetFields(RestorableMembers.Declared).All(one => one.IsInitOnly && IsImmutable(one.FieldType, seen));
    }

    private object ReadKnownMembers(ReadOnlySpan<byte> json)
    {
        try
        {
            return JsonSerializer.Deserialize(json, Type, lenient)!;
        }
        catch (JsonException wrong)
        {
            throw new ModuleCallException($"the stored state{wrong.Path?.TrimStart('$')} does not fit {TypeNames.Of(Type)}. "
                + "Restore the member's previous type, or run \"analytics modules reset-state\"");
        }
    }

    // After a member has changed its type, the serializer would give a stored local time the offset of the machine.
    private sealed class InstantConverter : JsonConverter<DateTimeOffset>
    {
        public override DateTimeOffset Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            reader.GetDateTime().Kind == DateTimeKind.Unspecified ? throw new JsonException() : reader.GetDateTimeOffset();

        public override void Write(Utf8JsonWriter writer, DateTimeOffset value, JsonSerializerOptions options) => writer.WriteStringValue(value);
    }
}
