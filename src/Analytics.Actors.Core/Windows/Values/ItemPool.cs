using System.Numerics;

namespace Analytics.Actors.Core.Windows.Values;

/// <summary>
/// A pool of arrays for the item copies that windows hold. A window returns an array when it has replaced the item and no fragment shares
/// the array. An array that is not returned is simply garbage collected. Not thread-safe.
/// </summary>
internal sealed class ItemPool
{
    // Size classes grow in steps of 8 bytes up to 1 KB, which matches the heap's alignment. Above that, each power of two has eight
    // classes.
    private const int SmallMax = 1024, SmallClasses = SmallMax / 8, LengthMax = 16 * 1024, ClassCount = SmallClasses + 4 * 8;
    private const int KeptPerClass = 8, KeptBytesMax = 64 * 1024;

    private readonly byte[][]?[] kept = new byte[ClassCount][][];
    private readonly byte[] counts = new byte[ClassCount];
    private int keptBytes;

    /// <summary>Returns an uninitialized array of at least this length.</summary>
    public byte[] Rent(int length)
    {
        if (length > LengthMax) return GC.AllocateUninitializedArray<byte>(length);
        var (index, size) = ClassOf(length);
        if (counts[index] == 0) return GC.AllocateUninitializedArray<byte>(size);
        keptBytes -= size;
        var arrays = kept[index]!;
        var array = arrays[--counts[index]];
        arrays[counts[index]] = null!;
        return array;
    }

    /// <summary>Returns a pooled array that starts with a copy of these bytes.</summary>
    public byte[] Copy(ReadOnlySpan<byte> bytes)
    {
        var array = Rent(bytes.Length);
        bytes.CopyTo(array);
        return array;
    }

    /// <summary>Returns true if the array has the size that <see cref="Rent"/> would return for this length.</summary>
    public static bool Fits(byte[] array, int length) =>
        array.Length == (length > LengthMax ? length : length <= SmallMax ? Math.Max(8, (length + 7) & ~7) : ClassOf(length).Size);

    /// <summary>Returns an array to the pool. The array must not be referenced afterwards.</summary>
    public void Return(byte[] array)
    {
        if (array.Length is 0 or > LengthMax || keptBytes + array.Length > KeptBytesMax) return;
        var (index, size) = ClassOf(array.Length);
        if (size != array.Length || counts[index] == KeptPerClass) return;
        (kept[index] ??= new byte[KeptPerClass][])[counts[index]++] = array;
        keptBytes += size;
    }

    private static (int Index, int Size) ClassOf(int length)
    {
        if (length <= SmallMax)
        {
            var units = Math.Max(1, (length + 7) >> 3);
            return (units - 1, units << 3);
        }

        // Lengths from 1025 to 2048 use eight steps of 128 bytes. The step doubles with each power of two.
        var shift = BitOperations.Log2((uint)length - 1) - 3;
        var step = ((length - 1) >> shift) + 1;
        return (SmallClasses + (shift - 7) * 8 + step - 9, step << shift);
    }
}
