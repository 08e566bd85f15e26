using System.Globalization;
using System.Runtime.InteropServices;
using Analytics.Actors.Node.Tuning;

namespace Analytics.Actors.Tests.Node.Tuning;

/// <summary>Checks that a large heap is collapsed into huge pages if the operating system leaves that to the process.</summary>
[Trait("Tier", "Gate")]
public class HugePagesTests
{
    private const int Megabyte = 1024 * 1024;

    [Fact]
    [Trait("Tier", "Gate")]
    public void Only_a_large_heap_is_collapsed_and_only_once_per_full_collection()
    {
        var pages = new HugePages();
        pages.IsDue(HugePages.MinHeapBytes - 1, 7).ShouldBeFalse("a node that does little has no such heap");
        pages.IsDue(HugePages.MinHeapBytes, 7).ShouldBeTrue();
        pages.CollapseHeap(TimeSpan.MaxValue, 7);
        pages.IsDue(HugePages.MinHeapBytes, 7).ShouldBeFalse();
        pages.IsDue(HugePages.MinHeapBytes, 8).ShouldBeTrue("the collector has moved what lives");
    }

    [HugePagesFact]
    public void Committed_heap_memory_is_collapsed_into_huge_pages_incrementally()
    {
        var held = GC.AllocateUninitializedArray<byte>(64 * Megabyte, pinned: true);
        Array.Fill(held, (byte)1);
        var pages = new HugePages();
        pages.CollapseHeap(TimeSpan.FromTicks(-1), 1);
        pages.IsDue(HugePages.MinHeapBytes, 1).ShouldBeTrue("the time was too short for any");
        pages.CollapseHeap(TimeSpan.MaxValue, 1);
        pages.IsDue(HugePages.MinHeapBytes, 1).ShouldBeFalse();
        HugeBytes(held).ShouldBeGreaterThanOrEqualTo(48 * Megabyte);
        held.AsSpan().IndexOfAnyExcept((byte)1).ShouldBe(-1);
    }

    // Returns the huge page bytes of the mapping that contains the start of the array.
    private static long HugeBytes(byte[] held)
    {
        var place = (ulong)Marshal.UnsafeAddrOfPinnedArrayElement(held, 0);
        var isOurs = false;
        foreach (var line in File.ReadLines("/proc/self/smaps"))
        {
            var fields = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
            if (!fields[0].EndsWith(':'))
            {
                var ends = fields[0].Split('-').Select(end => ulong.Parse(end, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture)).ToArray();
                isOurs = ends[0] <= place && place < ends[1];
            }
            else if (isOurs && fields[0] == "AnonHugePages:")
            {
                return long.Parse(fields[1], CultureInfo.InvariantCulture) * 1024;
            }
        }

        return 0;
    }

    /// <summary>
    /// A fact that runs only where a process can collapse its own pages. This requires transparent huge pages and Linux 6.1 (MADV_COLLAPSE).
    /// </summary>
    [AttributeUsage(AttributeTargets.Method)]
    private sealed class HugePagesFactAttribute : FactAttribute
    {
        public HugePagesFactAttribute() => Skip =
            !HugePages.IsAllowed ? "this system has no transparent huge pages, or does not allow them"
            : Environment.OSVersion.Version < new Version(6, 1) ? "this Linux cannot gather pages when a process asks for it (6.1)" : null;
    }
}
