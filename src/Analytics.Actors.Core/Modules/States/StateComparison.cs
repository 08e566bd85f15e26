using System.Collections;
using System.Collections.Immutable;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace Analytics.Actors.Core.Modules.States;

/// <summary>A part of a private state that the next call would not receive.</summary>
/// <param name="Path">The members that lead to it, such as <c>.Guns[].Count</c>.</param>
/// <param name="Problem">What happens to the value, and the remedy.</param>
internal sealed record StateLoss(string Path, string Problem)
{
    /// <summary>True if all values survive, and only a later change in place would have another effect.</summary>
    public bool MayBeHarmless { get; init; }

    public override string ToString() => $"state{Path} {Problem}";
}

/// <summary>
/// Compares a state with the copy that the next call would receive, field by field. A check of the type alone could not tell whether a private field
/// belongs to a stored property, or whether a member holds a derived class.
/// </summary>
/// <param name="findsHarmless">False to look only for the losses that are certain.</param>
internal sealed class StateComparison(bool findsHarmless)
{
    // The serializer's default limit is 64, so anything deeper is not from JSON.
    private const int DepthMax = 200;

    private static readonly StateLoss NotRestored = new("",
        "is not restored for the next call. Keep the value in a public, settable property or field of a simple type, a list, a dictionary or "
        + "your own class. If the value need not survive, add [JsonIgnore]");

    private static readonly StateLoss Duplicated = new("",
        "is the same object as another member, but the next call receives two objects. Store its key or a copy") { MayBeHarmless = true };

    private static readonly StateLoss Detached = new("",
        "is a read-only collection or a query, but the next call receives a copy of its elements. Compute it with \"=>\", or store a plain collection")
    {
        MayBeHarmless = true,
    };

    private static readonly ConditionalWeakTable<Type, FieldInfo[]> Fields = [];

    // The copy of each object that has been reached.
    private readonly Dictionary<object, object> copies = new(ReferenceEqualityComparer.Instance);
    private int depth;

    public static StateLoss? FindLoss(object state, object? restored)
    {
        var loss = new StateComparison(findsHarmless: true).Compare(state, restored);
        return loss is { MayBeHarmless: true } ? new StateComparison(findsHarmless: false).Compare(state, restored) ?? loss : loss;
    }

    private StateLoss? Compare(object? value, object? restored)
    {
        if (ReferenceEquals(value, restored)) return null;
        if (value is null || restored is null) return NotRestored;
        if (AreEqualValues(value, restored) is { } areEqual) return areEqual ? null : TypeChange(value, restored) ?? NotRestored;
        if (depth == DepthMax) return null;
        if (value is not ValueType && !copies.TryAdd(value, restored))
        {
            // A constructor can link an object to its owner.
            if (ReferenceEquals(copies[value], restored)) return null;
            if (findsHarmless && IsMutable(value)) return Duplicated;
        }

        depth++;
        var loss = CompareFields(value, restored) ?? CompareElements(ElementsOf(value), ElementsOf(restored));
        depth--;
        return loss;
    }

    // Returns null if the parts of the objects must be compared.
    private static bool? AreEqualValues(object value, object restored) => (value, restored) switch
    {
        (IConvertible or DateTimeOffset or Half or Uri, _) => value.Equals(restored),
        (JsonElement element, JsonElement other) => JsonElement.DeepEquals(element, other),
        (JsonNode or JsonDocument, JsonNode or JsonDocument) => true,
        (Delegate, Delegate) => true,
        _ => null,
    };

    // Most large states are lists of numbers, which need no boxing. Returns null for any other collection.
    private static bool? AreEqualNumbers(IEnumerable elements, IEnumerable restored) => (elements, restored) switch
    {
        (double[] numbers, double[] others) => numbers.AsSpan().SequenceEqual(others),
        (List<double> numbers, List<double> others) => CollectionsMarshal.AsSpan(numbers).SequenceEqual(CollectionsMarshal.AsSpan(others)),
        _ => null,
    };

    private static StateLoss? TypeChange(object value, object restored) => value.GetType() == restored.GetType() ? null
        : new StateLoss("", $"is of type {TypeNames.Of(value.GetType())}, but the next call receives {TypeNames.Of(restored.GetType())}. "
            + "Declare the member with its actual type, or add [JsonDerivedType] to its base class");

    private StateLoss? CompareFields(object value, object restored)
    {
        var fields = Fields.GetValue(value.GetType(), FieldsOf);
        var hasOnlyElements = fields.Length == 0 && value is IEnumerable && restored is IEnumerable;
        if (hasOnlyElements) return CollectionChange(value, restored);
        if (TypeChange(value, restored) is { } change) return change;
        foreach (var field in fields)
        {
            if (Compare(field.GetValue(value), field.GetValue(restored)) is not { } loss) continue;
            var isImplementationDetail = !field.IsPublic && TypeNames.IsOfFramework(field.DeclaringType!);
            return isImplementationDetail && !loss.MayBeHarmless ? NotRestored : loss with { Path = $".{NameOf(field)}{loss.Path}" };
        }

        return null;
    }

    // A member that is declared as an interface comes back as the serializer's collection for that interface. A set then accepts duplicates, and
    // a view no longer follows its source.
    private StateLoss? CollectionChange(object collection, object restored)
    {
        var type = collection.GetType();
        var staysList = restored is IList && IsPlainList(type);
        if (type == restored.GetType() || staysList) return null;
        if (IsMutable(collection)) return TypeChange(collection, restored);
        return findsHarmless ? Detached : null;
    }

    private StateLoss? CompareElements(IEnumerable? elements, IEnumerable? restored)
    {
        if (elements is null || restored is null) return null;
        if (AreEqualNumbers(elements, restored) is { } areEqual) return areEqual ? null : NotRestored;
        if (RestorableMembers.HasEqualKeys(restored)) return new StateLoss("", "has two keys that its comparer considers equal. Merge these entries");
        if (RestorableMembers.CustomComparerOf(elements)?.GetType() != RestorableMembers.CustomComparerOf(restored)?.GetType())
            return new StateLoss("", "loses its comparer. Set the comparer in the initializer of a property, or normalize the keys");
        List<object?> before = [.. elements], after = [.. restored];
        if (before.Count != after.Count) return NotRestored;
        if (elements is IDictionary entries && restored is IDictionary restoredEntries)
        {
            var keys = entries.Keys.Cast<object>().ToList();
            if (!keys.TrueForAll(restoredEntries.Contains)) return NotRestored;
            before = keys.ConvertAll(key => entries[key]);
            after = keys.ConvertAll(key => restoredEntries[key]);
        }

        if (before.Zip(after, Compare).FirstOrDefault(found => found is not null) is not { } loss) return null;
        var isStack = elements.GetType().Name.EndsWith("Stack`1", StringComparison.Ordinal);
        return isStack ? new StateLoss("", "comes back in reverse order. Use a List<T> instead of a stack") : loss with { Path = $"[]{loss.Path}" };
    }

    private static IEnumerable? ElementsOf(object value) =>
        IsMemory(value.GetType()) ? (IEnumerable?)value.GetType().GetMethod("ToArray")!.Invoke(value, null) : value as IEnumerable;

    private static FieldInfo[] FieldsOf(Type type)
    {
        // The fields of a standard collection hold its capacity and its version, which need not survive.
        var isStandard = type.IsArray || TypeNames.IsOfFramework(type) || type.Name.StartsWith('<');
        if (type.BaseType is null || IsMemory(type) || (isStandard && type.IsAssignableTo(typeof(IEnumerable)))) return [];
        var ignored = type.GetMembers(RestorableMembers.Declared).Where(IsIgnored).Select(RestorableMembers.StorageOf);
        return [.. type.GetFields(RestorableMembers.Declared).Where(field => !ignored.Contains(field)), .. FieldsOf(type.BaseType)];
    }

    private static bool IsIgnored(MemberInfo member) => member.GetCustomAttribute<JsonIgnoreAttribute>() is { Condition: JsonIgnoreCondition.Always };

    private static bool IsMemory(Type type) =>
        type.IsGenericType && type.GetGenericTypeDefinition() is var definition && (definition == typeof(Memory<>) || definition == typeof(ReadOnlyMemory<>));

    private static bool IsPlainList(Type type)
    {
        var isList = type.IsGenericType && type.GetGenericTypeDefinition() == typeof(List<>);
        var isCollectionExpression = type.Name.StartsWith("<>z__", StringComparison.Ordinal);
        return type.IsArray || isList || isCollectionExpression || type.Namespace == typeof(ImmutableArray).Namespace;
    }

    private static bool IsMutable(object value)
    {
        if (value is Array array) return array.Length > 0;
        if (value is IList or IDictionary) return value is IList { IsReadOnly: false } or IDictionary { IsReadOnly: false };
        var isStandardCollection = value is IEnumerable && value.GetType().Namespace == typeof(Queue<>).Namespace;
        return isStandardCollection || Array.Exists(Fields.GetValue(value.GetType(), FieldsOf), field => !field.IsInitOnly);
    }

    // The compiler names the field of a property or of a primary constructor's parameter "<Name>...".
    private static string NameOf(FieldInfo field) => field.Name.TrimStart('<').Split('>')[0];
}
