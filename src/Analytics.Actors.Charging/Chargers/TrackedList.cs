using System.Collections;
using Google.Protobuf.Collections;

namespace Analytics.Actors.Charging.Chargers;

/// <summary>A list of a <see cref="TrackedState"/>, which marks the state as changed when it adds or removes an element.</summary>
internal readonly struct TrackedList<T>(RepeatedField<T> items, TrackedState state) : IReadOnlyList<T>
{
    public int Count => items.Count;

    public T this[int index] => items[index];

    public int IndexOf(T item) => items.IndexOf(item);

    public bool Contains(T item) => items.Contains(item);

    public void Add(T item) => Edit().Add(item);

    public void Remove(T item) => Edit().Remove(item);

    public void RemoveAt(int index) => Edit().RemoveAt(index);

    /// <summary>Returns the list for other changes, which may include changes to its elements.</summary>
    public IList<T> Edit() => state.Edit(items);

    public IEnumerator<T> GetEnumerator() => items.GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
