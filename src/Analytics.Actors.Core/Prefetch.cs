using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics.X86;

namespace Analytics.Actors.Core;

/// <summary>
/// Issues CPU prefetch hints, so that several cache misses are resolved in parallel. The hints change no state, and do nothing on processors other
/// than x86.
/// </summary>
/// <remarks>The garbage collector may move an object during the call. The hint then prefetches the wrong address, which is harmless.</remarks>
internal static unsafe class Prefetch
{
    private const int LineBytes = 64;

    // Later bytes are read sequentially, so the hardware prefetcher loads them.
    private const int BytesMax = 4 * LineBytes;

    /// <summary>Prefetches the cache line that contains the variable.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Line<T>(ref readonly T place)
    {
        if (Sse.IsSupported) Sse.Prefetch0(Unsafe.AsPointer(ref Unsafe.AsRef(in place)));
    }

    /// <summary>Prefetches the first cache lines of the bytes.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Bytes(ReadOnlySpan<byte> bytes)
    {
        if (!Sse.IsSupported) return;
        for (var at = 0; at < Math.Min(bytes.Length, BytesMax); at += LineBytes)
            Sse.Prefetch0(Unsafe.AsPointer(ref Unsafe.Add(ref MemoryMarshal.GetReference(bytes), at)));
    }

    /// <summary>Prefetches the first cache lines of an object.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Object(object at, int bytes)
    {
        if (!Sse.IsSupported) return;
        var start = (byte*)Unsafe.As<object, nint>(ref at);
        for (var offset = 0; offset < bytes; offset += LineBytes) Sse.Prefetch0(start + offset);
    }
}
