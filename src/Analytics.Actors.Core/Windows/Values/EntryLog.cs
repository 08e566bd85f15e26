using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Core.Windows.Values;

/// <summary>
/// The entries of a window in one array, oldest first. The bytes are the content of a <see cref="Protocol.EntriesState"/>, so a checkpoint only copies them.
/// An entry is addressed by its offset in <see cref="Bytes"/>.
/// </summary>
internal struct EntryLog
{
    private const byte EntryTag = 0x0A, TimeTag = 0x08, ItemTag = 0x12;

    private byte[]? array;
    private int start, end;

    public int Count { get; private set; }

    public readonly ReadOnlySpan<byte> Bytes => new(array, start, end - start);

    /// <summary>Reads the entry at an offset, and moves the offset to the next entry. The item is valid until the log changes.</summary>
    public readonly (long TimeMs, ReadOnlyMemory<byte> Item) Read(ref int offset)
    {
        var at = start + offset + 1;
        Varints.Read(array, ref at);
        var timeMs = 0L;
        if (array![at++] == TimeTag)
        {
            timeMs = (long)Varints.Read(array, ref at);
            at++;
        }

        var length = (int)Varints.Read(array, ref at);
        offset = at + length - start;
        return (timeMs, new ReadOnlyMemory<byte>(array, at, length));
    }

    /// <param name="item">Must not be empty.</param>
    public void Insert(int offset, long timeMs, ReadOnlySpan<byte> item)
    {
        var content = (timeMs == 0 ? 0 : 1 + Varints.LengthOf((ulong)timeMs)) + 1 + Varints.LengthOf((uint)item.Length) + item.Length;
        var size = 1 + Varints.LengthOf((uint)content) + content;
        Reserve(size);
        var at = start + offset;
        array.AsSpan(at..end).CopyTo(array.AsSpan(at + size));
        Write(EntryTag, (uint)content, ref at);
        if (timeMs != 0) Write(TimeTag, (ulong)timeMs, ref at);
        Write(ItemTag, (uint)item.Length, ref at);
        item.CopyTo(array.AsSpan(at));
        end += size;
        Count++;
    }

    /// <summary>Removes the oldest entry and returns its size.</summary>
    public int DropFirst()
    {
        var size = 0;
        Read(ref size);
        start += size;
        Count--;
        return size;
    }

    // The entries move only after a share of their size has been added, so the amortized cost of an entry is constant.
    private void Reserve(int size)
    {
        var capacity = array?.Length ?? 0;
        if (capacity - end >= size) return;
        var needed = checked(end - start + size);
        var target = capacity >= needed + (needed / 8) && capacity <= 4L * needed ? array : GC.AllocateUninitializedArray<byte>(needed + (needed / 3));
        Bytes.CopyTo(target);
        (array, end, start) = (target, end - start, 0);
    }

    private readonly void Write(byte tag, ulong varint, ref int at)
    {
        array![at++] = tag;
        Varints.Write(varint, array, ref at);
    }
}
