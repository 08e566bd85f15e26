namespace Analytics.Actors.Core.Modules;

/// <summary>An element of a <see cref="CallQueue{T}"/>.</summary>
internal interface IQueuedCall
{
    ModuleCall Call { get; }

    /// <summary>The number of the call's first arrival in its queue, or 0. A call that returns to the queue regains its place.</summary>
    long Arrival { get; set; }
}

/// <summary>
/// The calls of one module that wait for a worker, from all shards of a node. The calls of older records go first, so that batches finish one after
/// another. Topics take turns, and so do history and live traffic, so that a backlog starves no other call. Not thread-safe.
/// </summary>
internal sealed class CallQueue<T> where T : class, IQueuedCall
{
    // A burst must not keep its memory forever.
    private const int KeptCapacity = 16_384;

    private readonly List<(string? Topic, bool IsHistory, PriorityQueue<T, Rank> Calls)> queues = [];
    private long lastArrival;
    private int turn;

    public int Count { get; private set; }

    /// <summary>The calls in no particular order.</summary>
    public IEnumerable<T> All => queues.SelectMany(queue => queue.Calls.UnorderedItems).Select(queued => queued.Element);

    public void Add(T call)
    {
        // The supervisor waits for its probes, so they wait for no backlog.
        var order = call.Call.IsProbe ? default : call.Call.Order;
        var index = 0;
        while (index < queues.Count && (queues[index].Topic != order.Topic || queues[index].IsHistory != order.IsHistory)) index++;
        if (index == queues.Count) queues.Add((order.Topic, order.IsHistory, new()));
        if (call.Arrival == 0) call.Arrival = ++lastArrival;
        queues[index].Calls.Enqueue(call, new Rank(order.TimeMs, order.Place, call.Arrival));
        Count++;
    }

    /// <summary>Returns the call that <see cref="Take"/> would return.</summary>
    public T? Peek()
    {
        if (Count == 0) return null;
        while (queues[turn %= queues.Count].Calls.Count == 0) turn++;
        return queues[turn].Calls.Peek();
    }

    /// <summary>Removes and returns the next call, or returns null if there is none.</summary>
    public T? Take()
    {
        if (Peek() is not { } call) return null;
        var calls = queues[turn++].Calls;
        calls.Dequeue();
        if (calls is { Count: 0, Capacity: > KeptCapacity }) calls.TrimExcess();
        Count--;
        return call;
    }

    /// <summary>Removes the matching calls, and returns them in the order of their arrival.</summary>
    public List<T> RemoveAll(Predicate<T> matches)
    {
        var calls = All.ToLookup(call => matches(call));
        if (!calls.Contains(true)) return [];
        foreach (var queue in queues) queue.Calls.Clear();
        Count = 0;
        foreach (var kept in calls[false]) Add(kept);
        return [.. calls[true].OrderBy(call => call.Arrival)];
    }

    private readonly record struct Rank(long TimeMs, int Place, long Arrival) : IComparable<Rank>
    {
        public int CompareTo(Rank other) =>
            TimeMs != other.TimeMs ? TimeMs.CompareTo(other.TimeMs) : Place != other.Place ? Place.CompareTo(other.Place) : Arrival.CompareTo(other.Arrival);
    }
}
