using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Binary;
using Google.Protobuf;

namespace Analytics.Actors.Core.Windows.Values;

/// <summary>
/// Stores the charging orders of one second in one array, in the protobuf encoding of the field <c>items</c> of <see cref="SecondState"/>:
/// a tag, a length and the order's bytes. A checkpoint can therefore copy the array unchanged.
/// </summary>
internal struct OrderBuffer
{
    private const byte Tag = (SecondState.ItemsFieldNumber << 3) | (byte)WireFormat.WireType.LengthDelimited;

    // One byte for the tag and at most five for the length.
    private const int PrefixMax = 6;

    private byte[]? array;
    private int length;
    private bool isShared;

    public int Count { get; private set; }

    public readonly ReadOnlyMemory<byte> Bytes => new(array, 0, length);

    public void Add(ReadOnlySpan<byte> order, ItemPool pool)
    {
        var needed = length + PrefixMax + order.Length;
        if (array is null || array.Length < needed || isShared)
        {
            var larger = pool.Rent(Math.Max(needed, length * 3 / 2));
            Bytes.Span.CopyTo(larger);
            Release(pool);
            array = larger;
            isShared = false;
        }

        array[length++] = Tag;
        Varints.Write((uint)order.Length, array, ref length);
        order.CopyTo(array.AsSpan(length));
        length += order.Length;
        Count++;
    }

    /// <summary>Returns a snapshot of the orders. The array is never written again.</summary>
    public ReadOnlyMemory<byte> Share()
    {
        isShared = true;
        return Bytes;
    }

    /// <summary>Returns the array to the pool, unless a fragment shares it.</summary>
    public readonly void Release(ItemPool pool)
    {
        if (array is not null && !isShared) pool.Return(array);
    }

    /// <summary>
    /// Returns an empty buffer that reuses this buffer's array, unless the array is shared. An array that is much larger than the last
    /// second needed goes back to the pool.
    /// </summary>
    public readonly OrderBuffer Emptied(int lastLength, ItemPool pool)
    {
        if (array is null || isShared) return default;
        if (array.Length <= Math.Max(4096, lastLength * 8)) return new OrderBuffer { array = array };
        pool.Return(array);
        return default;
    }

    /// <summary>Removes and returns the first order.</summary>
    public static ReadOnlyMemory<byte> TakeFirst(ref ReadOnlyMemory<byte> orders)
    {
        var at = 1;
        var size = (int)Varints.Read(orders.Span, ref at);
        var order = orders.Slice(at, size);
        orders = orders[(at + size)..];
        return order;
    }
}
