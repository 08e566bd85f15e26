namespace Analytics.Actors.Tests.Workshop.Bench;

internal static class Allocation
{
    /// <summary>
    /// Returns the bytes that an action allocates on this thread. The minimum of several runs excludes occasional allocations by the runtime, such as for
    /// tiered compilation or for refilling pools. It also excludes the bytes that a background collection adds to the thread's counter.
    /// </summary>
    public static long Of(Action action) => OfPrepared(() => action);

    /// <summary>Like <see cref="Of"/>, for an action that needs a new state for each run. The preparation does not count.</summary>
    public static long OfPrepared(Func<Action> prepare)
    {
        var least = long.MaxValue;
        for (var run = 0; run < 5; run++)
        {
            var action = prepare();
            var before = GC.GetAllocatedBytesForCurrentThread();
            action();
            least = Math.Min(least, GC.GetAllocatedBytesForCurrentThread() - before);
        }

        return least;
    }
}
