namespace Analytics.Actors.Core.Windows.Values;

/// <summary>A window's copy of an item, with its time in Unix milliseconds. A future time has been clamped to the current time.</summary>
/// <param name="Array">A pooled array that starts with the item, unless <see cref="HeaderLength"/> is set.</param>
/// <param name="IsShared">True if a fragment references the bytes. The array must then never be written again.</param>
internal readonly record struct Entry(long TimeMs, byte[] Array, int Length, bool IsShared = false) : IHasEntry
{
    Entry IHasEntry.Entry => this;

    /// <summary>
    /// If not 0, the array is the saved state of a window that holds only this entry, and the item follows this many bytes. Such an array
    /// is never written again and never pooled.
    /// </summary>
    public byte HeaderLength { get; init; }

    public ReadOnlyMemory<byte> Item => new(Array, HeaderLength, Length);

    /// <summary>Returns an entry that replaces this one. The array is reused if it is not shared and has the right size class.</summary>
    public Entry With(long timeMs, ReadOnlySpan<byte> item, ItemPool pool)
    {
        if (!IsShared && HeaderLength == 0 && ItemPool.Fits(Array, item.Length))
        {
            item.CopyTo(Array);
            return new Entry(timeMs, Array, item.Length);
        }

        Release(pool);
        return Of(timeMs, item, pool);
    }

    public static Entry Of(long timeMs, ReadOnlySpan<byte> item, ItemPool pool) => new(timeMs, pool.Copy(item), item.Length);

    /// <summary>Returns the array to the pool, unless a fragment shares it.</summary>
    public void Release(ItemPool pool)
    {
        if (!IsShared && HeaderLength == 0) pool.Return(Array);
    }
}

/// <summary>An element of a window that holds an entry, possibly with additional metadata.</summary>
internal interface IHasEntry
{
    Entry Entry { get; }
}

/// <summary>Computes the newest time and the memory size of a window's entries.</summary>
internal static class EntryStatistics
{
    // The bytes that an entry needs besides its item: its slot and the array header.
    private const int Overhead = 64;

    /// <summary>Returns the time of the newest entry, or null if there are no entries.</summary>
    public static long? NewestMs<T>(this ReadOnlySpan<T> held)
        where T : struct, IHasEntry
    {
        long? newest = null;
        foreach (ref readonly var one in held) newest = Math.Max(newest ?? long.MinValue, one.Entry.TimeMs);
        return newest;
    }

    public static long SizeBytes<T>(this ReadOnlySpan<T> held)
        where T : struct, IHasEntry
    {
        var size = held.Length * (long)Overhead;
        foreach (ref readonly var one in held) size += one.Entry.Length;
        return size;
    }
}
