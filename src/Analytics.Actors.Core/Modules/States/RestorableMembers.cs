using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Analytics.Actors.Core.Modules.States;

/// <summary>Makes <see cref="System.Text.Json.JsonSerializer"/> read the members that it would write but skip when reading.</summary>
internal static class RestorableMembers
{
    public const BindingFlags Declared = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly ConditionalWeakTable<object, object> WithEqualKeys = [];

    /// <summary>A contract modifier for private setters, auto-properties without a setter and read-only fields.</summary>
    /// <remarks>A collection is replaced instead of populated, because its initial elements would otherwise be added again with each read.</remarks>
    public static void AddSetters(JsonTypeInfo type)
    {
        if (type.Kind != JsonTypeInfoKind.Object) return;
        // An ignored member has no getter.
        foreach (var property in type.Properties.Where(property => property.Get is not null && !property.IsExtensionData))
        {
            var storage = StorageOf(property.AttributeProvider as MemberInfo);
            property.Set ??= SetterOf(property.AttributeProvider as PropertyInfo, storage);
            if (property.Set is { } set && storage is not null && MayHaveComparer(property.PropertyType))
                property.Set = (owner, value) => set(owner, WithComparerOf(storage.GetValue(owner), value));
        }
    }

    /// <summary>The contract modifier for states, which an earlier version of the code may have stored.</summary>
    public static void AddStateSetters(JsonTypeInfo type)
    {
        AddSetters(type);
        foreach (var property in type.Properties)
        {
            if (IsSetByConstructor(property, type.Type)) property.Set = null;
            // A state that was stored without its fields must stay readable.
            if (property.AttributeProvider is FieldInfo) property.IsRequired = false;
        }
    }

    /// <summary>True for a member that is written, but that <see cref="AddSetters"/> has found no way to read.</summary>
    public static bool IsComputed(JsonPropertyInfo property, JsonTypeInfo type)
    {
        var isPopulated = (property.ObjectCreationHandling ?? type.PreferredPropertyObjectCreationHandling) == JsonObjectCreationHandling.Populate;
        return !isPopulated && property is { Get: not null, Set: null, AssociatedParameter: null, IsExtensionData: false };
    }

    /// <summary>Returns the field itself, or the field of an auto-property. Returns null for any other property.</summary>
    public static FieldInfo? StorageOf(MemberInfo? member) =>
        member as FieldInfo ?? member?.DeclaringType!.GetField($"<{member.Name}>k__BackingField", Declared);

    /// <summary>True for a dictionary that was read without the comparer of its member, because that comparer considers two keys equal.</summary>
    public static bool HasEqualKeys(object collection) => WithEqualKeys.TryGetValue(collection, out _);

    /// <summary>Returns the comparer of a dictionary or a set, or null if it has none or compares as it does by default.</summary>
    public static object? CustomComparerOf(object? collection)
    {
        if (collection is null or IList) return null;
        var property = collection.GetType().GetProperty("Comparer") ?? collection.GetType().GetProperty("KeyComparer");
        if (property is not { PropertyType.GenericTypeArguments: [var key] }) return null;
        var isOrder = property.PropertyType.GetGenericTypeDefinition() == typeof(IComparer<>);
        var standard = (isOrder ? typeof(Comparer<>) : typeof(EqualityComparer<>)).MakeGenericType(key).GetProperty("Default")!.GetValue(null);
        var comparer = property.GetValue(collection);
        var isStandard = Equals(comparer, standard) || (!isOrder && StringComparer.Ordinal.Equals(comparer));
        return isStandard ? null : comparer;
    }

    // A stored value would replace a constant that the code has changed, or a value that the constructor derives.
    // A struct needs its stored values, because the serializer does not run its constructor.
    private static bool IsSetByConstructor(JsonPropertyInfo property, Type owner)
    {
        var isReadOnly = property.AttributeProvider is PropertyInfo { CanWrite: false } or FieldInfo { IsInitOnly: true };
        var isSingleValue = property.PropertyType.IsValueType || property.PropertyType == typeof(string);
        return owner.IsClass && isReadOnly && isSingleValue;
    }

    private static Action<object, object?>? SetterOf(PropertyInfo? property, FieldInfo? storage)
    {
        if (property?.SetMethod is { } setter) return (owner, value) => setter.Invoke(owner, BindingFlags.DoNotWrapExceptions, null, [value], null);
        return storage is null || IsOpaque(storage.FieldType) ? null : storage.SetValue;
    }

    // JSON has none of the data of such a class, so the initial object is better than a deserialized one.
    private static bool IsOpaque(Type type)
    {
        var isOwnClass = type.IsClass && !TypeNames.IsOfFramework(type) && !type.IsAssignableTo(typeof(IEnumerable));
        if (!isOwnClass || type.IsDefined(typeof(JsonAttribute))) return false;
        var members = type.GetMembers(BindingFlags.Instance | BindingFlags.Public);
        return !Array.Exists(members, member => member is PropertyInfo { CanWrite: true } || StorageOf(member) is not null);
    }

    private static bool MayHaveComparer(Type type) => type.IsGenericType && type.IsAssignableTo(typeof(IEnumerable)) && !type.IsAssignableTo(typeof(IList));

    // The serializer creates collections with the default comparer, so a dictionary would no longer ignore the case of its keys.
    private static object? WithComparerOf(object? initial, object? read)
    {
        if (read is null || CustomComparerOf(initial) is not { } comparer) return read;
        var copy = initial!.GetType().GetConstructor([read.GetType(), comparer.GetType()]);
        try
        {
            return copy?.Invoke(BindingFlags.DoNotWrapExceptions, null, [read, comparer], null) ?? read;
        }
        catch (ArgumentException)
        {
            // The entries were stored without the comparer, and none may be lost.
            WithEqualKeys.Add(read, comparer);
            return read;
        }
    }
}
