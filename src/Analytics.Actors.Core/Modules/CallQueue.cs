namespace Analytics.Actors.Core.Modules;

/// <summary>An element of a <see cref="CallQueue{T}"/>, which alone sets its properties.</summary>
internal class QueuedCall(ModuleCall call)
{
    /// <summary>For a group of vectorized calls, this is its first call, which supplies the timeout.</summary>
    public ModuleCall Call => call;

    /// <summary>The number of the call's first arrival in its queue, or 0.</summary>
    public long Arrival { get; set; }

    public QueuedCall? Next { get; set; }
}

/// <summary>
/// The calls of one module that wait for a worker, from all shards of a node. The calls of older records go first, so that batches finish one after
/// another. Topics take turns, and so do history and live traffic, so that a backlog starves no other call. Not thread-safe.
/// </summary>
internal sealed class CallQueue<T> where T : QueuedCall
{
    // A burst must not keep its memory forever.
    private const int KeptCapacity = 16_384;

    private readonly List<(string? Topic, bool IsHistory, PriorityQueue<Run, Rank> Runs)> queues = [];
    private (CallOrder Order, Run? Run) newest;
    private long lastArrival;
    private int turn, replays;

    public int Count { get; private set; }

    /// <summary>The calls in no particular order.</summary>
    public IEnumerable<T> All
    {
        get
        {
            foreach (var (run, _) in queues.SelectMany(queue => queue.Runs.UnorderedItems))
                for (var call = run.First; call is not null; call = call.Next) yield return (T)call;
        }
    }

    /// <summary>Adds a call. A call that returns to the queue precedes the other calls of its record.</summary>
    public void Add(T call)
    {
        // The supervisor waits for its probes, so they wait for no backlog.
        var order = call.Call.IsProbe ? default : call.Call.Order;
        var isNew = call.Arrival == 0;
        if (isNew) call.Arrival = ++lastArrival;
        Count++;
        if (call.Call.IsReplay) replays++;
        if (isNew && newest.Run is { Last: { } last } open && newest.Order == order)
        {
            open.Last = last.Next = call;
            return;
        }

        var index = 0;
        while (index < queues.Count && (queues[index].Topic != order.Topic || queues[index].IsHistory != order.IsHistory)) index++;
        if (index == queues.Count) queues.Add((order.Topic, order.IsHistory, new()));
        var run = new Run { First = call, Last = call };
        queues[index].Runs.Enqueue(run, new Rank(order.TimeMs, order.Place, isNew ? call.Arrival : long.MinValue + call.Arrival));
        if (isNew) newest = (order, run);
    }

    /// <summary>Returns the call that <see cref="Take"/> would return.</summary>
    public T? Peek() => Count == 0 ? null : (T?)NextQueue().Peek().First;

    /// <summary>Removes and returns the next call, or returns null if there is none.</summary>
    public T? Take()
    {
        if (Count == 0) return null;
        var runs = NextQueue();
        var run = runs.Peek();
        var call = run.First!;
        (run.First, call.Next) = (call.Next, null);
        if (run.First is null) runs.Dequeue().Last = null;
        if (runs is { Count: 0, Capacity: > KeptCapacity }) runs.TrimExcess();
        turn++;
        Count--;
        if (call.Call.IsReplay) replays--;
        return (T)call;
    }

    /// <summary>Removes the matching calls, and returns them in the order of their arrival.</summary>
    public List<T> RemoveAll(Predicate<T> matches)
    {
        var calls = All.ToLookup(call => matches(call));
        if (!calls.Contains(true)) return [];
        while (Count > 0) Take();
        foreach (var kept in calls[false]) Add(kept);
        return [.. calls[true].OrderBy(call => call.Arrival)];
    }

    private PriorityQueue<Run, Rank> NextQueue()
    {
        var skipsReplays = replays > 0 && replays < Count;
        while (queues[turn %= queues.Count].Runs.Count == 0 || (skipsReplays && queues[turn].Topic == CallOrder.Replay.Topic)) turn++;
        return queues[turn].Runs;
    }

    /// <summary>Consecutive calls of one record. They share an entry, because sorting each call would cost about 2% of a node's CPU time.</summary>
    private sealed class Run
    {
        public QueuedCall? First { get; set; }
        public QueuedCall? Last { get; set; }
    }

    private readonly record struct Rank(long TimeMs, int Place, long Arrival) : IComparable<Rank>
    {
        public int CompareTo(Rank other) =>
            TimeMs != other.TimeMs ? TimeMs.CompareTo(other.TimeMs) : Place != other.Place ? Place.CompareTo(other.Place) : Arrival.CompareTo(other.Arrival);
    }
}
