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
        if (limit - end < count) Move(0, count);
        end += count;
        return array.AsSpan(end - count, count);
    }

    /// <summary>Returns the elements, preceded by copies of a value. The value must always be the same, and no first element may have been dropped.</summary>
    public ReadOnlyMemory<T> Padded(int count, T value)
    {
        if (start < count)
        {
            Move(count, 0);
            array.AsSpan(0, count).Fill(value);
        }

        return new ReadOnlyMemory<T>(array, start - count, end - start + count);
    }

    public void DropFirst(int count) => start += count;

    // The next element goes to a new array, because a reader may still see the dropped ones.
    public void DropLast(int count) => limit = end -= count;

    private void Move(int before, int after)
    {
        var length = end - start;
        var larger = new T[limit = checked(before + length + after + Math.Max((before + length) / 2, 4))];
        Span.CopyTo(larger.AsSpan(before));
        (array, start, end) = (larger, before, before + length);
    }
}
