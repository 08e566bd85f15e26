using System.Runtime.InteropServices;

namespace Analytics.Actors.Node.Tuning;

/// <summary>
/// Limits and trims the glibc heap, which the Kafka client and SQLite use. By default, glibc gives a node's forty threads separate arenas, up to
/// eight per processor, and each arena keeps its peak size. In one measurement, four fifths of 111 MB were free but unusable after two minutes. Other
/// C libraries (musl) and an arena limit set in the environment are left unchanged.
/// </summary>
internal static partial class NativeHeap
{
    // M_ARENA_MAX in malloc.h.
    private const int ArenasMax = -8;

    // This many threads can allocate without contention, and fewer are busy at once. The runtime already has this many arenas when the program starts.
    private const int Arenas = 4;

    /// <summary>Limits the number of arenas. Call this first, because existing arenas are never removed.</summary>
    public static void LimitArenas()
    {
        if (!OperatingSystem.IsLinux()) return;
        try
        {
            if (string.IsNullOrEmpty(Environment.GetEnvironmentVariable("MALLOC_ARENA_MAX"))) _ = mallopt(ArenasMax, Arenas);
        }
        catch (Exception unknown) when (unknown is EntryPointNotFoundException or DllNotFoundException)
        {
            // Not glibc.
        }
    }

    /// <summary>Returns free memory to the operating system.</summary>
    public static void Trim()
    {
        if (!OperatingSystem.IsLinux()) return;
        try
        {
            _ = malloc_trim(0);
        }
        catch (Exception unknown) when (unknown is EntryPointNotFoundException or DllNotFoundException)
        {
            // Not glibc.
        }
    }

    [LibraryImport("libc.so.6")]
    private static partial int mallopt(int parameter, int value);

    [LibraryImport("libc.so.6")]
    private static partial int malloc_trim(nuint pad);
}
