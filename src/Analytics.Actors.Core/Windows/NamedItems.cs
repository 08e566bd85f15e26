using System.Collections;
using System.Diagnostics.CodeAnalysis;

namespace Analytics.Actors.Core.Windows;

/// <summary>
/// A compact map of a few named items, in insertion order. A node may hold a million stations, so an empty map allocates nothing and any other map
/// uses an array of the exact size.
/// </summary>
internal struct NamedItems<T> : IReadOnlyDictionary<string, T>
    where T : INamed
{
    // Each name is stored beside its item, so a lookup does not dereference the other items.
    private Named[]? items;

    public readonly int Count => items?.Length ?? 0;

    /// <summary>The items in insertion order.</summary>
    public readonly ItemList All => new(items);

    public readonly T this[string name] => TryGetValue(name, out var item) ? item : throw new KeyNotFoundException($"Item \"{name}\" was not found.");

    /// <summary>Returns the item at a position in insertion order.</summary>
    public readonly T At(int index) => items![index].Item;

    public readonly IEnumerable<string> Keys => items?.Select(item => item.Name) ?? [];

    public readonly IEnumerable<T> Values => items?.Select(item => item.Item) ?? [];

    public readonly bool ContainsKey(string name) => IndexOf(name) >= 0;

    public readonly bool TryGetValue(string name, [MaybeNullWhen(false)] out T item)
    {
        var index = IndexOf(name);
        item = index < 0 ? default : items![index].Item;
        return index >= 0;
    }

    /// <summary>The first item in insertion order; the default value if the map is empty.</summary>
    internal readonly T? First => items is { } held ? held[0].Item : default;

    /// <summary>Adds the item, or replaces the item with the same name in its position.</summary>
    internal void Set(T item)
    {
        var index = IndexOf(item.Name);
        if (index >= 0) items![index] = new Named(item.Name, item);
        else items = [.. items ?? [], new Named(item.Name, item)];
    }

    internal void Remove(string name)
    {
        var index = IndexOf(name);
        if (index < 0) return;
        if (Count == 1) Clear();
        else items = [.. items.AsSpan(0, index), .. items.AsSpan(index + 1)];
    }

    internal void Clear() => items = null;

    public readonly IEnumerator<KeyValuePair<string, T>> GetEnumerator() => Values.Select(item => KeyValuePair.Create(item.Name, item)).GetEnumerator();

    readonly IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    private readonly int IndexOf(string name)
    {
        // Names come from the configuration, so they are usually the same string instance.
        var held = items.AsSpan();
        for (var index = 0; index < held.Length; index++)
            if (ReferenceEquals(held[index].Name, name)) return index;
        for (var index = 0; index < held.Length; index++)
            if (held[index].Name == name) return index;
        return -1;
    }

    /// <summary>An allocation-free view of the items.</summary>
    public readonly ref struct ItemList
    {
        private readonly ReadOnlySpan<Named> items;

        internal ItemList(Named[]? items) => this.items = items;

        public Enumerator GetEnumerator() => new(items);
    }

    /// <summary>Enumerates the items by reference.</summary>
    public ref struct Enumerator
    {
        private readonly ReadOnlySpan<Named> items;
        private int index = -1;

        internal Enumerator(ReadOnlySpan<Named> items) => this.items = items;

        public readonly ref readonly T Current => ref items[index].Item;

        public bool MoveNext() => ++index < items.Length;
    }

    internal readonly struct Named(string name, T item)
    {
        public readonly string Name = name;
        public readonly T Item = item;
    }
}
