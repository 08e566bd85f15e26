using Google.Protobuf.Reflection;
using Google.Protobuf.WellKnownTypes;
using FieldType = Google.Protobuf.Reflection.FieldDescriptorProto.Types.Type;

namespace Analytics.Actors.Kafka.Schemas;

/// <summary>A field of a <see cref="ProtobufMessage"/>, with its type resolved.</summary>
/// <param name="HasDefault">True if an absent value means the default value. Otherwise it means null.</param>
internal sealed record ProtobufField(FieldDescriptorProto Declared, FieldType Type, ProtobufMessage? Message, EnumDescriptorProto? Enum, bool HasDefault)
{
    public bool IsRepeated => Declared.Label == FieldDescriptorProto.Types.Label.Repeated;
}

/// <summary>A message type.</summary>
internal sealed class ProtobufMessage(string fullName, DescriptorProto declared)
{
    public string FullName => fullName;
    public DescriptorProto Declared => declared;
    public List<ProtobufField> Fields { get; } = [];
    public Dictionary<int, int> IndexByNumber { get; } = [];
}

/// <summary>
/// The message types of a registered file descriptor and of its references. The library cannot build them, because registries leave type names
/// unresolved and do not list their built-in files as references.
/// </summary>
internal sealed class ProtobufSchema
{
    private static readonly FileDescriptorProto[] BuiltIn =
    [
        .. new[]
        {
            TimestampReflection.Descriptor, DurationReflection.Descriptor, WrappersReflection.Descriptor, StructReflection.Descriptor,
            AnyReflection.Descriptor, EmptyReflection.Descriptor, FieldMaskReflection.Descriptor,
        }.Select(file => file.ToProto()),
        FileOf("confluent.type", "Decimal", ("value", FieldType.Bytes), ("precision", FieldType.Uint32), ("scale", FieldType.Int32)),
        FileOf("google.type", "Decimal", ("value", FieldType.String)),
        FileOf("google.type", "Date", ("year", FieldType.Int32), ("month", FieldType.Int32), ("day", FieldType.Int32)),
        FileOf("google.type", "TimeOfDay", ("hours", FieldType.Int32), ("minutes", FieldType.Int32), ("seconds", FieldType.Int32), ("nanos", FieldType.Int32)),
        FileOf("google.type", "LatLng", ("latitude", FieldType.Double), ("longitude", FieldType.Double)),
        FileOf("google.type", "Money", ("currency_code", FieldType.String), ("units", FieldType.Int64), ("nanos", FieldType.Int32)),
    ];

    private readonly FileDescriptorProto root;
    private readonly Dictionary<string, (ProtobufMessage Message, FileDescriptorProto File)> messages = new(StringComparer.Ordinal);
    private readonly Dictionary<string, EnumDescriptorProto> enums = new(StringComparer.Ordinal);

    public ProtobufSchema(FileDescriptorProto file, IEnumerable<FileDescriptorProto> references)
    {
        root = file;
        foreach (var known in references.Prepend(file).Concat(BuiltIn)) Declare(known, known.Package, known.MessageType, known.EnumType);
        foreach (var (message, origin) in messages.Values)
        {
            foreach (var field in message.Declared.Field)
                if (message.IndexByNumber.TryAdd(field.Number, message.Fields.Count)) message.Fields.Add(Resolve(field, message.FullName, origin));
        }
    }

    /// <summary>Returns the message type at a path of indexes, or null if the file has none there.</summary>
    public ProtobufMessage? Find(IEnumerable<long> indexes)
    {
        var (scope, nested) = (root.Package, root.MessageType);
        foreach (var index in indexes)
        {
            if (index < 0 || index >= nested.Count) return null;
            (scope, nested) = (Join(scope, nested[(int)index].Name), nested[(int)index].NestedType);
        }

        return messages.GetValueOrDefault(scope).Message;
    }

    private static string Join(string scope, string name) => scope.Length == 0 ? name : $"{scope}.{name}";

    private static FileDescriptorProto FileOf(string package, string message, params (string Name, FieldType Type)[] fields)
    {
        var declared = fields.Select((field, index) => new FieldDescriptorProto { Name = field.Name, Type = field.Type, Number = index + 1 });
        return new FileDescriptorProto { Package = package, Syntax = "proto3", MessageType = { new DescriptorProto { Name = message, Field = { declared } } } };
    }

    private static bool HasImplicitPresence(FieldDescriptorProto field, FileDescriptorProto file)
    {
        var features = field.Options?.Features is { HasFieldPresence: true } own ? own : file.Options?.Features;
        return file.Syntax == "proto3" || features?.FieldPresence == FeatureSet.Types.FieldPresence.Implicit;
    }

    private void Declare(FileDescriptorProto file, string scope, IEnumerable<DescriptorProto> nested, IEnumerable<EnumDescriptorProto> nestedEnums)
    {
        foreach (var declared in nestedEnums) enums.TryAdd(Join(scope, declared.Name), declared);
        foreach (var declared in nested)
        {
            var name = Join(scope, declared.Name);
            if (messages.TryAdd(name, (new ProtobufMessage(name, declared), file))) Declare(file, name, declared.NestedType, declared.EnumType);
        }
    }

    private ProtobufField Resolve(FieldDescriptorProto field, string scope, FileDescriptorProto file)
    {
        var hasDefault = (HasImplicitPresence(field, file) && !field.HasOneofIndex && !field.Proto3Optional) || field.HasDefaultValue;
        if (field.TypeName.Length == 0) return new ProtobufField(field, field.Type, null, null, hasDefault);
        foreach (var name in CandidatesOf(field.TypeName, scope))
        {
            if (enums.TryGetValue(name, out var declared)) return new ProtobufField(field, FieldType.Enum, null, declared, hasDefault);
            if (messages.TryGetValue(name, out var known)) return new ProtobufField(field, FieldType.Message, known.Message, null, HasDefault: false);
        }

        return new ProtobufField(field, FieldType.Message, null, null, HasDefault: false);
    }

    // A relative name is searched from the innermost scope outward.
    private static IEnumerable<string> CandidatesOf(string typeName, string scope)
    {
        var parts = typeName[0] == '.' ? [] : scope.Split('.');
        for (var count = parts.Length; count >= 0; count--) yield return Join(string.Join('.', parts[..count]), typeName.TrimStart('.'));
    }
}
