using Analytics.Actors.Core.Transforms;

namespace Analytics.Actors.Node.Hosting;

/// <summary>
/// Limits the memory that the transforms of all threads hold together. Threads share <see cref="SharedBytesMax"/>. A thread that needs more waits for its
/// turn as the owner, who may use a whole <see cref="MemoryBudget"/>. The owner never waits, so threads that hold shared memory cannot deadlock.
/// </summary>
/// <param name="prepareHeap">Called before a thread allocates at least <see cref="LargeStepBytes"/> in one step.</param>
internal sealed class TransformMemory(Action? prepareHeap = null) : ITransformMemory
{
    public const long SharedBytesMax = 64 * 1024 * 1024;
    public const long LargeStepBytes = 16 * 1024 * 1024;

    [ThreadStatic]
    private static long heldBytes;

    private readonly object gate = new();
    private readonly Dictionary<int, long> shares = [];

    // Thread ids. The first thread is the owner.
    private readonly List<int> queue = [];

    /// <summary>All nodes of a process use one heap.</summary>
    public static TransformMemory OfProcess { get; } = new(DecommitIfNearLimit);

    /// <summary>Called on its thread whenever that thread, or an owner that it waits for, takes or releases memory.</summary>
    [field: ThreadStatic]
    public static Action? Progressed { get; set; }

    public void Hold(long bytes)
    {
        var thread = Environment.CurrentManagedThreadId;
        lock (gate)
        {
            var isOwner = queue is [var owner, ..] && owner == thread;
            if (isOwner) Monitor.PulseAll(gate);
            if (bytes == 0) Release(thread);
            else if (!isOwner) Acquire(thread, bytes);
        }

        if (bytes - heldBytes >= LargeStepBytes) prepareHeap?.Invoke();
        heldBytes = bytes;
        Progressed?.Invoke();
    }

    /// <summary>Returns true if the thread waits for the owner.</summary>
    public bool IsWaiting(int thread)
    {
        lock (gate) return queue.IndexOf(thread) > 0;
    }

    // Free regions of the heap count towards a heap limit, and a normal collection decommits them only gradually. A large array can therefore fail
    // with an OutOfMemoryException while most of the heap is free.
    private static void DecommitIfNearLimit()
    {
        // The committed size dates from the last collection, so it needs a margin for the previous record.
        var heap = GC.GetGCMemoryInfo();
        if (heap.TotalCommittedBytes + (2 * MemoryBudget.BytesMax) > heap.TotalAvailableMemoryBytes)
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
    }

    private void Release(int thread)
    {
        shares.Remove(thread);
        queue.Remove(thread);
    }

    private void Acquire(int thread, long bytes)
    {
        if (shares.Values.Sum() - shares.GetValueOrDefault(thread) + bytes <= SharedBytesMax)
        {
            shares[thread] = bytes;
            return;
        }

        queue.Add(thread);
        while (queue[0] != thread)
        {
            Monitor.Wait(gate);
            Progressed?.Invoke();
        }

        shares.Remove(thread);
    }
}
