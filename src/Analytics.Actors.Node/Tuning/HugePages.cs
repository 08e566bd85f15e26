using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;

namespace Analytics.Actors.Node.Tuning;

/// <summary>
/// Collapses the managed heap into 2 MB pages on Linux, where transparent huge pages in <c>madvise</c> mode leave this to the process. With
/// a 1 GB heap, each record causes several TLB misses. With a million stations, huge pages reduce the cost per record by a sixth.
/// </summary>
/// <remarks>The garbage collector commits memory in small steps, so requesting huge pages in advance has no effect. The collapsed memory is
/// already committed, but its untouched pages become resident. If any step is unsupported, nothing happens.</remarks>
internal sealed partial class HugePages
{
    /// <summary>The committed heap size below which collapsing is not worthwhile. A lightly loaded node stays below it.</summary>
    public const long MinHeapBytes = 512L * 1024 * 1024;

    private const string Setting = "/sys/kernel/mm/transparent_hugepage/enabled", Mappings = "/proc/self/maps";
    private const int Collapse = 25;
    private const ulong PageBytes = 2UL * 1024 * 1024;

    // Garbage collector regions have this size and alignment. Stacks do not have both, and a C library arena has both only after it has
    // grown large.
    private const ulong RegionBytes = 4UL * 1024 * 1024;

    // The bytes collapsed per system call. A thread that needs a new page at that moment waits for at most one such call.
    private const ulong CallBytes = 8 * PageBytes;

    private readonly bool isAllowed = IsAllowed;
    private long? collapsedAfter;
    private long roundAfter;
    private ulong next;

    /// <summary>Whether transparent huge pages are in <c>madvise</c> or <c>always</c> mode.</summary>
    public static bool IsAllowed
    {
        get
        {
            try
            {
                return OperatingSystem.IsLinux() && File.ReadAllText(Setting) is var mode
                    && (mode.Contains("[madvise]", StringComparison.Ordinal) || mode.Contains("[always]", StringComparison.Ordinal));
            }
            catch (Exception unknown) when (unknown is IOException or UnauthorizedAccessException)
            {
                return false;
            }
        }
    }

    /// <summary>
    /// Returns true if the heap is large and no complete <see cref="CollapseHeap(TimeSpan, long)"/> pass has followed the last full
    /// collection.
    /// </summary>
    /// <param name="heapBytes">The committed size of the heap.</param>
    /// <param name="fullCollections">The number of full collections so far.</param>
    public bool IsDue(long heapBytes, long fullCollections) => heapBytes >= MinHeapBytes && collapsedAfter != fullCollections;

    /// <summary>Collapses the heap into huge pages, resuming where the previous call stopped.</summary>
    /// <param name="limit">The approximate time limit. The next call does the remaining work.</param>
    /// <param name="fullCollections">The number of full collections so far.</param>
    public void CollapseHeap(TimeSpan limit, long fullCollections)
    {
        // A collection in the middle of a pass changes the memory that the pass has already collapsed.
        if (next == 0) roundAfter = fullCollections;
        if (isAllowed && !CollapseHeap(limit)) return;
        collapsedAfter = roundAfter;
        next = 0;
    }

    // Returns false if the time ran out.
    private bool CollapseHeap(TimeSpan limit)
    {
        var begun = Stopwatch.GetTimestamp();
        try
        {
            foreach (var line in File.ReadLines(Mappings))
            {
                if (!TryRead(line, out var first, out var end)) continue;
                for (first = Math.Max(first, next); first + PageBytes <= end; next = first)
                {
                    if (Stopwatch.GetElapsedTime(begun) > limit) return false;
                    var bytes = Math.Min(CallBytes, (end - first) / PageBytes * PageBytes);
                    // If the kernel rejects the request, as kernels before 6.1 do, the memory stays unchanged.
                    _ = madvise((nuint)first, (nuint)bytes, Collapse);
                    first += bytes;
                }
            }
        }
        catch (Exception unknown)
            when (unknown is IOException or UnauthorizedAccessException or EntryPointNotFoundException or DllNotFoundException)
        {
            // The system has no /proc or has a different C library.
        }

        return true;
    }

    // Matches private, writable, anonymous mappings: "7f4651800000-7f4652cb9000 rw-p 00000000 00:00 0".
    private static bool TryRead(string line, out ulong first, out ulong end)
    {
        first = 0;
        end = 0;
        Span<Range> fields = stackalloc Range[6];
        if (line.AsSpan().Split(fields, ' ', StringSplitOptions.RemoveEmptyEntries) != 5) return false;
        var place = line.AsSpan(fields[0]);
        var hyphen = place.IndexOf('-');
        return line.AsSpan(fields[1]) is "rw-p" && line.AsSpan(fields[4]) is "0"
            && ulong.TryParse(place[..hyphen], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out first)
            && ulong.TryParse(place[(hyphen + 1)..], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out end)
            && first % RegionBytes == 0 && end - first >= RegionBytes;
    }

    [LibraryImport("libc")]
    private static partial int madvise(nuint address, nuint length, int advice);
}
