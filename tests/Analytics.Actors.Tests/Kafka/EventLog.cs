namespace Analytics.Actors.Tests.Kafka;

/// <summary>Collects events from other threads, and lets a test wait for them without polling or sleeping.</summary>
internal sealed class EventLog<T>
{
    private readonly Lock gate = new();
    private readonly List<T> events = [];
    private readonly List<(Func<IReadOnlyList<T>, bool> Condition, TaskCompletionSource Met)> waiting = [];

    public void Add(params IEnumerable<T> added)
    {
        lock (gate)
        {
            events.AddRange(added);
            foreach (var waiter in waiting.ToArray())
            {
                if (!waiter.Condition(events)) continue;
                waiting.Remove(waiter);
                waiter.Met.SetResult();
            }
        }
    }

    public void Clear()
    {
        lock (gate) events.Clear();
    }

    public IReadOnlyList<T> All
    {
        get
        {
            lock (gate) return events.ToArray();
        }
    }

    /// <summary>Waits until the events meet a condition. On timeout, the exception lists the latest events.</summary>
    public async Task<IReadOnlyList<T>> WaitUntil(Func<IReadOnlyList<T>, bool> condition)
    {
        Task met;
        lock (gate)
        {
            if (condition(events)) return events.ToArray();
            var waiter = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            waiting.Add((condition, waiter));
            met = waiter.Task;
        }

        await met.EventuallyAsync(() => $"the expected event; seen were {All.Count}: {string.Join("; ", All.TakeLast(20))}");
        return All;
    }

    public async Task<T> WaitFor(Func<T, bool> match) => (await WaitUntil(events => events.Any(match))).First(match);
}
