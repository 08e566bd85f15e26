namespace Analytics.Actors.Core.Windows.Values;

/// <summary>A sequence that grows at its end and shrinks at its start, at a constant amortized cost.</summary>
/// <remarks>Invariant: an element is written only once, so other threads can keep reading an earlier <see cref="Memory"/>.</remarks>
internal struct SlidingBuffer<T>
{
    private T[]? array;
    private int start, end, limit;

    public readonly ReadOnlyMemory<T> Memory => new(array, start, end - start);

    public readonly ReadOnlySpan<T> Span => new(array, start, end - start);

    /// <summary>Adds elements, which the caller must write at once.</summary>
    public Span<T> Append(int count)
    {
        if (limit - end < count)
        {
            var length = end - start;
            var larger = new T[limit = checked(length + count + Math.Max(length / 2, 4))];
            Span.CopyTo(larger);
            (array, start, end) = (larger, 0, length);
        }

        end += count;
        return array.AsSpan(end - count, count);
    }

    public void DropFirst(int count) => start += count;

    // The next element goes to a new array, because a reader may still see the dropped ones.
    public void DropLast(int count) => limit = end -= count;
}
