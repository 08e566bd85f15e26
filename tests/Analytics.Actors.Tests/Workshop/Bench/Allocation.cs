namespace Analytics.Actors.Tests.Workshop.Bench;

internal static class Allocation
{
    /// <summary>
    /// Returns the bytes that an action allocates on this thread. The minimum of several runs excludes occasional allocations by the runtime, such as for
    /// tiered compilation or for refilling pools.
    /// </summary>
    public static long Of(Action action)
    {
        var least = long.MaxValue;
        for (var run = 0; run < 5; run++)
        {
            var before = GC.GetAllocatedBytesForCurrentThread();
            action();
            least = Math.Min(least, GC.GetAllocatedBytesForCurrentThread() - before);
        }

        return least;
    }
}
