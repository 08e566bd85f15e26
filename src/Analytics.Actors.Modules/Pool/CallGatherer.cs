using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Modules.Pool;

/// <summary>
/// Holds the calls of vectorized modules while other shard executors are still at work. The stations of one record are spread over all
/// executors, and would otherwise form one small group per executor.
/// </summary>
internal sealed class CallGatherer : IDisposable
{
    /// <summary>The longest delay of a call. Under full load, some executor is always at work.</summary>
    public static readonly TimeSpan HoldMax = TimeSpan.FromMilliseconds(20);

    private readonly Lock gate = new();
    private readonly Dictionary<string, List<ModuleCall>> held = new(StringComparer.Ordinal);
    private readonly Action<IReadOnlyList<ModuleCall>> start;
    private readonly Func<bool> areExecutorsIdle;
    private readonly ITimer timer;
    private volatile bool isHolding;
    private bool isDisposed;

    /// <param name="start">Starts calls of one module. It runs under this object's lock, so that <see cref="Drop"/> cannot miss a
    /// call.</param>
    public CallGatherer(Action<IReadOnlyList<ModuleCall>> start, Func<bool> areExecutorsIdle, TimeProvider time)
    {
        this.start = start;
        this.areExecutorsIdle = areExecutorsIdle;
        timer = time.CreateTimer(_ => Flush(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>The number of held calls per module.</summary>
    public IReadOnlyList<KeyValuePair<string, int>> Waiting
    {
        get
        {
            lock (gate) return [.. held.Select(module => KeyValuePair.Create(module.Key, module.Value.Count))];
        }
    }

    /// <summary>Adds calls of one module. Full groups start immediately.</summary>
    public void Add(ModuleConfiguration module, IEnumerable<ModuleCall> calls)
    {
        lock (gate)
        {
            if (isDisposed) return;
            if (!held.TryGetValue(module.Name, out var waiting)) held.Add(module.Name, waiting = []);
            waiting.AddRange(calls);
            if (waiting.Count - (waiting.Count % module.MaxStations) is > 0 and var full)
            {
                start(waiting.GetRange(0, full));
                waiting.RemoveRange(0, full);
            }

            if (isHolding) return;
            isHolding = true;
            timer.Change(HoldMax, Timeout.InfiniteTimeSpan);
        }
    }

    /// <summary>Starts the held calls if no executor can add to them.</summary>
    public void ExecutorIdle()
    {
        if (isHolding && areExecutorsIdle()) Flush();
    }

    public void Drop(Predicate<ModuleCall> unwanted)
    {
        lock (gate)
        {
            foreach (var waiting in held.Values) waiting.RemoveAll(unwanted);
        }
    }

    /// <summary>Starts all held calls.</summary>
    public void Flush()
    {
        lock (gate)
        {
            if (isDisposed || !isHolding) return;
            isHolding = false;
            timer.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            foreach (var waiting in held.Values.Where(waiting => waiting.Count > 0)) start(waiting);
            held.Clear();
        }
    }

    public void Dispose()
    {
        lock (gate) isDisposed = true;
        timer.Dispose();
    }
}
