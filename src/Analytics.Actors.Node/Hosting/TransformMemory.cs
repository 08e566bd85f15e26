using Analytics.Actors.Core.Transforms;

namespace Analytics.Actors.Node.Hosting;

/// <summary>
/// Limits the memory that the transforms of all threads hold together. Threads share <see cref="SharedBytesMax"/>. A thread that needs more waits for its
/// turn as the owner, who may use a whole <see cref="MemoryBudget"/>. The owner never waits, so threads that hold shared memory cannot deadlock.
/// </summary>
internal sealed class TransformMemory : ITransformMemory
{
    public const long SharedBytesMax = 64 * 1024 * 1024;

    private readonly object gate = new();
    private readonly Dictionary<int, long> shares = [];

    // Thread ids. The first thread is the owner.
    private readonly List<int> queue = [];

    /// <summary>All nodes of a process use one heap.</summary>
    public static TransformMemory OfProcess { get; } = new();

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

        Progressed?.Invoke();
    }

    /// <summary>Returns true if the thread waits for the owner.</summary>
    public bool IsWaiting(int thread)
    {
        lock (gate) return queue.IndexOf(thread) > 0;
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
