using System.Buffers;
using System.Numerics;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Modules.States;
using Analytics.Actors.Modules.Workers.Output;

namespace Analytics.Actors.Modules.Code.Plain;

/// <summary>Serializes a result or an item of a plain class. As for Python, a result that loses information succeeds with a warning.</summary>
internal static class ResultSerializer
{
    private const int KeptBytesMax = 64 * 1024, LossesMax = 10;

    // The serializer's callbacks get no context, so they find the running output here.
    [ThreadStatic]
    private static Output? running;

    [ThreadStatic]
    private static Output? idle;

    public static JsonSerializerOptions Form { get; } = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        IncludeFields = true,
        Converters =
        {
            new NumberWriter<double>(),
            new NumberWriter<float>(),
            new NumberWriter<decimal>(),
            new MatrixWriter(),
            new EnumNames(JsonNamingPolicy.CamelCase),
        },
        TypeInfoResolver = new DefaultJsonTypeInfoResolver { Modifiers = { WatchObject, WatchCollection } },
    };

    public static byte[] Serialize(object value, string subject = "result")
    {
        // An output is reused only after a success.
        var output = idle ?? new Output();
        idle = null;
        running = output;
        // As an object, a value gets the discriminator that its base class declares with [JsonDerivedType].
        JsonSerializer.Serialize<object>(output.Writer, value, Form);
        running = null;
        var json = output.Buffer.WrittenSpan.ToArray();
        if (output.FatalLoss is var (at, fatal)) throw new InvalidOperationException($"{PlaceOf(subject, json, at)} {fatal}.");
        foreach (var (position, problem) in output.Losses) ModuleScope.Current?.Lost(PlaceOf(subject, json, position), problem);
        output.Losses.Clear();
        output.Writer.Reset();
        output.Buffer.ResetWrittenCount();
        if (output.Buffer.Capacity <= KeptBytesMax) idle = output;
        return json;
    }

    private static void NoteLoss(string problem)
    {
        if (running is { Losses.Count: < LossesMax, Writer: var writer }) running.Losses.Add((writer.BytesCommitted + writer.BytesPending, problem));
    }

    // The call fails after the whole result is written, because only then can the place be named.
    private static void Refuse(string problem)
    {
        if (running is { Writer: var writer }) running.FatalLoss ??= (writer.BytesCommitted + writer.BytesPending, problem);
    }

    // Returns the names that lead to the first value at or after a position.
    private static string PlaceOf(string subject, byte[] json, long position)
    {
        List<(int Depth, string Name)> path = [];
        var reader = new Utf8JsonReader(json);
        while (reader.Read())
        {
            var isName = reader.TokenType == JsonTokenType.PropertyName;
            var keptDepth = isName ? reader.CurrentDepth - 1 : reader.CurrentDepth;
            path.RemoveAll(step => step.Depth > keptDepth);
            if (isName) path.Add((reader.CurrentDepth, reader.GetString()!));
            else if (reader.TokenStartIndex >= position) break;
        }

        return string.Join('.', path.Select(step => step.Name).Prepend(subject));
    }

    private static void WatchCollection(JsonTypeInfo contract)
    {
        if (contract.Kind is not (JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary)) return;
        var type = contract.Type;
        var isGroup = type.GetInterfaces().Append(type).Any(one => one.IsGenericType && one.GetGenericTypeDefinition() == typeof(IGrouping<,>));
        var hasOwnData = type.GetMembers(BindingFlags.Instance | BindingFlags.Public).Any(IsOwnData);
        if (isGroup || hasOwnData)
            contract.OnSerializing += _ => Refuse($"is of type {TypeNames.Of(type)}, of which only the elements would be written. Use a record with a list");

        static bool IsOwnData(MemberInfo member) => !TypeNames.IsOfFramework(member.DeclaringType!)
            && RestorableMembers.StorageOf(member) is not null && !member.IsDefined(typeof(JsonIgnoreAttribute));
    }

    private static void WatchObject(JsonTypeInfo contract)
    {
        if (contract.Kind != JsonTypeInfoKind.Object || Nullable.GetUnderlyingType(contract.Type) is not null) return;
        var type = contract.Type;
        var hidesData = contract.Properties.Count == 0 && type.GetFields(BindingFlags.Instance | BindingFlags.NonPublic).Length > 0;
        if (type.IsAssignableTo(typeof(ITuple)))
            contract.OnSerializing += _ => NoteLoss("is a tuple, whose names become item1, item2 and so on. Use a record");
        else if (hidesData || type == typeof(BigInteger) || type == typeof(StringBuilder))
            contract.OnSerializing += _ => Refuse($"is of type {TypeNames.Of(type)}, whose value is in no public property. Convert it");
        else if (!type.IsSealed)
            contract.OnSerializing += RefuseIfDerived;

        void RefuseIfDerived(object value)
        {
            if (value.GetType() == type || Form.GetTypeInfo(value.GetType()).Properties.Count <= contract.Properties.Count) return;
            Refuse($"is of type {TypeNames.Of(value.GetType())}, but only the properties of {TypeNames.Of(type)} would be written. "
                + "Declare the member as object, or add [JsonDerivedType]");
        }
    }

    private sealed class Output
    {
        public Output() => Writer = new Utf8JsonWriter(Buffer);

        public ArrayBufferWriter<byte> Buffer { get; } = new();

        public Utf8JsonWriter Writer { get; }

        public List<(long Position, string Problem)> Losses { get; } = [];

        public (long Position, string Problem)? FatalLoss { get; set; }
    }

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

    private sealed class NumberWriter<T> : JsonConverter<T>
        where T : INumber<T>
    {
        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => throw new NotSupportedException();

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options)
        {
            if (T.IsInfinity(value)) NoteLoss("is infinite, and becomes null. Return a finite number, NaN or null");
            writer.WriteFraction(value);
        }
    }
}
