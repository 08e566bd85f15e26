using System.Numerics;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Workers;
using Analytics.Actors.Node.Workers.Output;

namespace Analytics.Actors.Node.Modules.Plain;

/// <summary>Serializes what a plain class returns. As for Python, a result that loses information succeeds with a warning.</summary>
internal static class PlainResults
{
    private static readonly JsonSerializerOptions Strict = FormOf(rejectsLosses: true), Lenient = FormOf(rejectsLosses: false);
    private static readonly Type[] OpenTypes = [typeof(object), typeof(ModuleResult), typeof(JsonElement), typeof(JsonNode), typeof(JsonObject)];

    /// <exception cref="ModuleLoadException">No value of the type is a JSON object with names.</exception>
    public static void Check(Type declared)
    {
        var type = Nullable.GetUnderlyingType(declared) ?? declared;
        if (OpenTypes.Contains(type) || type.IsDefined(typeof(JsonConverterAttribute), inherit: false)) return;
        var hasNoNames = type == typeof(void) || type.IsAssignableTo(typeof(ITuple)) || type.IsAssignableTo(typeof(Task));
        if (hasNoNames || Strict.GetTypeInfo(type).Kind is not (JsonTypeInfoKind.Object or JsonTypeInfoKind.Dictionary))
            throw new ModuleLoadException($"a result is a JSON object, so its type must be a record, a class or a dictionary, not {TypeNames.Of(declared)}");
    }

    /// <summary>Throws a value that is an exception.</summary>
    public static ModuleResult Of(object? value)
    {
        if (value is null) return ModuleResult.Nothing;
        if (value is ModuleResult result) return result;
        if (value is Exception failure) ExceptionDispatchInfo.Throw(failure);
        if (value is Task) throw new ModuleCallException("the result is a task. Await it, or declare the method with the return type Task<T>");
        try
        {
            return ModuleResult.FromJson(JsonSerializer.SerializeToUtf8Bytes(value, value.GetType(), Strict));
        }
        catch (LossException loss)
        {
            ModuleScope.Current?.Lost($"result{loss.Path?.TrimStart('$')}", loss.Message);
            return ModuleResult.FromJson(JsonSerializer.SerializeToUtf8Bytes(value, value.GetType(), Lenient));
        }
    }

    private static JsonSerializerOptions FormOf(bool rejectsLosses) => new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        IncludeFields = true,
        Converters =
        {
            new NumberWriter<double>((json, number) => json.WriteNumberValue(number), rejectsLosses),
            new NumberWriter<float>((json, number) => json.WriteNumberValue(number), rejectsLosses),
            new MatrixWriter(),
            new JsonStringEnumConverter(JsonNamingPolicy.CamelCase),
        },
        TypeInfoResolver = rejectsLosses ? new DefaultJsonTypeInfoResolver { Modifiers = { RejectLosses } } : new DefaultJsonTypeInfoResolver(),
    };

    private static void RejectLosses(JsonTypeInfo contract)
    {
        if (contract.Kind != JsonTypeInfoKind.Object || Nullable.GetUnderlyingType(contract.Type) is not null) return;
        var type = contract.Type;
        var hidesData = contract.Properties.Count == 0 && type.GetFields(BindingFlags.Instance | BindingFlags.NonPublic).Length > 0;
        if (type.IsAssignableTo(typeof(ITuple)))
            contract.OnSerializing = _ => throw new LossException("is a tuple, whose names become item1, item2 and so on. Use a record");
        else if (hidesData || type == typeof(BigInteger) || type == typeof(StringBuilder))
            contract.OnSerializing = _ => throw new LossException($"is of type {TypeNames.Of(type)}, whose value is in no public property. Convert it");
        else if (!type.IsSealed)
            contract.OnSerializing += RejectDerived;

        void RejectDerived(object value)
        {
            if (value.GetType() == type || Lenient.GetTypeInfo(value.GetType()).Properties.Count <= contract.Properties.Count) return;
            throw new LossException($"is of type {TypeNames.Of(value.GetType())}, but only the properties of {TypeNames.Of(type)} are written. "
                + "Declare the member as object, or add [JsonDerivedType]");
        }
    }

    // The serializer adds the path to this kind of exception.
    private sealed class LossException(string problem) : JsonException(problem);

    private sealed class MatrixWriter : JsonConverter<double[,]>
    {
        public override double[,] Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => throw new NotSupportedException();

        public override void Write(Utf8JsonWriter writer, double[,] value, JsonSerializerOptions options)
        {
            var numbers = (JsonConverter<double>)options.GetConverter(typeof(double));
            writer.WriteStartArray();
            for (var row = 0; row < value.GetLength(0); row++)
            {
                writer.WriteStartArray();
                for (var column = 0; column < value.GetLength(1); column++) numbers.Write(writer, value[row, column], options);
                writer.WriteEndArray();
            }

            writer.WriteEndArray();
        }
    }

    private sealed class NumberWriter<T>(Action<Utf8JsonWriter, T> write, bool rejectsLosses) : JsonConverter<T>
        where T : INumber<T>
    {
        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => throw new NotSupportedException();

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options)
        {
            if (rejectsLosses && T.IsInfinity(value)) throw new LossException("is infinite, and becomes null. Return a finite number, NaN or null");
            if (T.IsFinite(value)) write(writer, value);
            else writer.WriteNullValue();
        }
    }
}
