using System.Collections;

namespace Analytics.Actors.Core.Windows;

/// <summary>A list that does not allocate for zero or one element.</summary>
internal struct SmallList<T> : IReadOnlyList<T>
{
    private T first;
    private List<T>? further;

    public int Count { get; private set; }

    public readonly T this[int index] =>
        (uint)index >= (uint)Count ? throw new ArgumentOutOfRangeException(nameof(index)) : index == 0 ? first : further![index - 1];

    internal void Add(T item)
    {
        if (Count == 0) first = item;
        else (further ??= []).Add(item);
        Count++;
    }

    internal void Prepend(T item)
    {
        if (Count > 0) (further ??= []).Insert(0, first);
        first = item;
        Count++;
    }

    internal readonly int IndexOf(T item)
    {
        for (var index = 0; index < Count; index++)
            if (EqualityComparer<T>.Default.Equals(this[index], item)) return index;
        return -1;
    }

    internal bool Remove(T item)
    {
        var index = IndexOf(item);
        if (index >= 0) RemoveAt(index);
        return index >= 0;
    }

    internal void RemoveAt(int index)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual((uint)index, (uint)Count);
        if (index == 0) first = Count > 1 ? further![0] : default!;
        if (--Count > 0) further!.RemoveAt(Math.Max(0, index - 1));
    }

    public readonly Enumerator GetEnumerator() => new(this);

    readonly IEnumerator<T> IEnumerable<T>.GetEnumerator() => GetEnumerator();

    readonly IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    /// <summary>Enumerates the items that the list had when the enumerator was created.</summary>
    public struct Enumerator(SmallList<T> items) : IEnumerator<T>
    {
        private int index = -1;

        public readonly T Current => items[index];

        readonly object? IEnumerator.Current => Current;

        public bool MoveNext() => ++index < items.Count;

        public void Reset() => index = -1;

        public readonly void Dispose()
        {
        }
    }
}
