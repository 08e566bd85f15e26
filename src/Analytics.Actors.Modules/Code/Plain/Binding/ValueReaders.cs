using System.Collections;
using System.Collections.Immutable;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Modules.States;
using Analytics.Actors.Modules.Workers.Output;
using Analytics.Actors.Node.Modules;

namespace Analytics.Actors.Modules.Code.Plain.Binding;

/// <summary>
/// Builds the readers of a type and of its members. The serializer only describes the types. It cannot read the columns of a window, and would take a
/// missing number for 0.
/// </summary>
/// <param name="warn">Receives a warning about a member that receives no value.</param>
internal sealed class ValueReaders(Action<string> warn)
{
    private static readonly JsonSerializerOptions Form = new()
    {
        IncludeFields = true,
        MaxDepth = 128,
        Converters = { new EnumNames() },
        TypeInfoResolver = new DefaultJsonTypeInfoResolver { Modifiers = { RestorableMembers.AddSetters } },
    };

    private readonly Dictionary<Type, ObjectReader> objects = [];
    private readonly NullabilityInfoContext nullability = new();

    /// <summary>Creates readers that warn in the log of the module whose call is running.</summary>
    public ValueReaders() : this(problem => ModuleScope.Current?.Hint($"the input's {problem}"))
    {
    }

    /// <exception cref="ModuleLoadException">The type or one of its members is not supported.</exception>
    public ValueReader For(Type type, NullabilityInfo? annotations = null, bool isProperty = false)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (ScalarReader.Find(type) is { } scalar) return scalar;
        if (objects.TryGetValue(type, out var known)) return known;
        if (type == typeof(double[,])) return new ListReader(type, ElementsOf(typeof(double[]), null), ToMatrix, isProperty);
        if (type.IsVariableBoundArray) throw Unsupported(type, "Use an array of arrays");
        var contract = Form.GetTypeInfo(type);
        if (contract.ElementType == type) throw Unsupported(type, "Use a class that has a collection as its property");
        return contract.Kind switch
        {
            JsonTypeInfoKind.Object => ForObject(contract),
            JsonTypeInfoKind.Enumerable => new ListReader(type, ElementsOf(contract.ElementType!, annotations), CollectorOf(contract), isProperty),
            JsonTypeInfoKind.Dictionary => ForDictionary(contract, annotations),
            _ => new SerializerReader(type, Form),
        };
    }

    private static ModuleLoadException Unsupported(Type type, string remedy) => new($"an input cannot have the type {TypeNames.Of(type)}. {remedy}");

    private static Func<Array, object> CollectorOf(JsonTypeInfo contract)
    {
        var (type, element) = (contract.Type, contract.ElementType!);
        if (type.IsArray) return array => array;
        if (type == typeof(ImmutableArray<>).MakeGenericType(element))
        {
            var create = typeof(ImmutableArray).GetMethod(nameof(ImmutableArray.Create), [Type.MakeGenericMethodParameter(0).MakeArrayType()])!;
            var typed = create.MakeGenericMethod(element);
            return array => typed.Invoke(null, [array])!;
        }

        Type[] candidates = [typeof(List<>).MakeGenericType(element), typeof(HashSet<>).MakeGenericType(element), type];
        var constructor = candidates.First(type.IsAssignableFrom).GetConstructor([element.MakeArrayType()])
            ?? throw Unsupported(type, "Use an array or a list");
        var invoker = ConstructorInvoker.Create(constructor);
        return array =>
        {
            var collection = invoker.Invoke(array);
            (collection as IJsonOnDeserialized)?.OnDeserialized();
            return collection;
        };
    }

    private static double[,] ToMatrix(Array array)
    {
        var rows = (double[][])array;
        var matrix = new double[rows.Length, rows.FirstOrDefault()?.Length ?? 0];
        foreach (var (index, row) in rows.Index())
        {
            if (row.Length != matrix.GetLength(1)) throw new BindingException("has rows of different lengths. Declare it as double[][]");
            Buffer.BlockCopy(row, 0, matrix, index * Buffer.ByteLength(row), Buffer.ByteLength(row));
        }

        return matrix;
    }

    private Elements ElementsOf(Type type, NullabilityInfo? collection)
    {
        var annotations = collection?.ElementType ?? collection?.GenericTypeArguments.LastOrDefault();
        var allowsNull = type.IsValueType ? Nullable.GetUnderlyingType(type) is not null : annotations is { ReadState: not NullabilityState.NotNull };
        return new Elements(type, For(type, annotations), allowsNull);
    }

    private DictionaryReader ForDictionary(JsonTypeInfo contract, NullabilityInfo? annotations)
    {
        var key = contract.KeyType!;
        var standard = typeof(Dictionary<,>).MakeGenericType(key, contract.ElementType!);
        var concrete = standard.IsAssignableTo(contract.Type) ? standard : contract.Type;
        var hasSimpleKeys = key == typeof(string) || key.IsPrimitive || key.IsEnum || key == typeof(DateOnly) || key == typeof(Guid);
        var canBeFilled = concrete.IsAssignableTo(typeof(IDictionary)) && concrete.GetConstructor(Type.EmptyTypes) is not null;
        return hasSimpleKeys && canBeFilled ? new DictionaryReader(concrete, key, ElementsOf(contract.ElementType!, annotations))
            : throw Unsupported(contract.Type, "Use a Dictionary with string or number keys");
    }

    private ObjectReader ForObject(JsonTypeInfo contract)
    {
        var type = contract.Type;
        var isOwnClass = !type.IsAbstract && !TypeNames.IsOfFramework(type) && type != typeof(Core.Windows.NumericSeries);
        if (!isOwnClass) throw Unsupported(type, "Use a simple type, an array, or your own record or class");
        if (contract.PolymorphismOptions is not null) throw Unsupported(type, "Replace [JsonDerivedType] with nullable members, or use JsonElement");
        if (contract.Properties.Any(property => property.IsExtensionData)) throw Unsupported(type, "Replace [JsonExtensionData] with a parameter ModuleInput");
        // The serializer ignores the primary constructor of a struct, and thus its default values.
        var constructor = type.GetConstructors() is [var only] ? only : contract.ConstructorAttributeProvider as ConstructorInfo;
        if (constructor is null && !type.IsValueType) throw Unsupported(type, "Give it exactly one public constructor");
        var reader = new ObjectReader(type, constructor, warn);
        objects.Add(type, reader);

        // An ignored member has neither a getter nor a setter.
        var properties = contract.Properties.ToList();
        foreach (var parameter in constructor?.GetParameters() ?? [])
        {
            var property = properties.Find(one => MemberOf(one).Name == parameter.Name)
                ?? properties.Find(one => MemberOf(one).Name.Equals(parameter.Name, StringComparison.OrdinalIgnoreCase));
            if (property is not null) properties.Remove(property);
            var member = Bind(parameter.Name!, nullability.Create(parameter), property);
            reader.Add(member with { Parameter = parameter });
        }

        foreach (var property in properties.Where(IsInput))
        {
            var annotations = MemberOf(property) is FieldInfo field ? nullability.Create(field) : nullability.Create((PropertyInfo)MemberOf(property));
            reader.Add(Bind(MemberOf(property).Name, annotations, property) with { Set = property.Set });
        }

        var stored = type.GetMembers(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
            .Where(member => RestorableMembers.StorageOf(member) is not null && !member.IsDefined(typeof(JsonIgnoreAttribute)));
        reader.Skipped = [.. stored.Select(member => member.Name).Except(reader.Members.Select(member => member.Name))];
        return reader;

        // A constructor with parameters computes the members that it alone can set.
        bool IsInput(JsonPropertyInfo property)
        {
            var isReadOnly = MemberOf(property) is PropertyInfo { CanWrite: false } or FieldInfo { IsInitOnly: true };
            var isComputed = isReadOnly && constructor?.GetParameters().Length > 0;
            return property.Set is not null && !isComputed;
        }
    }

    private static MemberInfo MemberOf(JsonPropertyInfo property) => (MemberInfo)property.AttributeProvider!;

    private BoundMember Bind(string name, NullabilityInfo annotations, JsonPropertyInfo? property)
    {
        var type = annotations.Type;
        var fieldName = property is null ? null : MemberOf(property).GetCustomAttribute<JsonPropertyNameAttribute>()?.Name;
        var allowsNull = annotations.ReadState != NullabilityState.NotNull;
        if (InputBinder.IsMetadata(type)) return new BoundMember(name, fieldName, new SerializerReader(type, Form), allowsNull, warn);
        if (property?.CustomConverter is { } converter)
        {
            var options = new JsonSerializerOptions(Form);
            options.Converters.Insert(0, new MemberConverter(converter, Form));
            return new BoundMember(name, fieldName, new SerializerReader(type, options), allowsNull, warn);
        }

        try
        {
            return new BoundMember(name, fieldName, For(type, annotations, isProperty: true), allowsNull, warn);
        }
        catch (ModuleLoadException unsupported)
        {
            throw new ModuleLoadException($"{name}: {unsupported.Message}");
        }
    }
}
