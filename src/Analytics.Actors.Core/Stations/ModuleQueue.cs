using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Windows;

namespace Analytics.Actors.Core.Stations;

/// <summary>
/// The pending calls of one module for one station, in trigger order. A call waits for missing topics, waits for the outputs of its dependencies, is
/// ready, or is running. At most one call runs. A timed-out call blocks the queue until its code returns.
/// </summary>
internal sealed class ModuleQueue(string module) : INamed
{
    /// <summary>Nobody waits any more for the answers of what stands behind a call past its time.</summary>
    public const long GivenUp = long.MinValue;

    // Made when they are needed: most queues of most stations are empty. Those that await outputs are among the ready ones, in their place.
    private List<Trigger>? ready;
    private List<Trigger>? waiting;

    public string Name => module;

    /// <summary>Triggers that still miss topics.</summary>
    public int WaitingCount => waiting?.Count ?? 0;

    public Trigger? Running { get; set; }

    /// <summary>The code of an earlier call past its time still runs.</summary>
    public bool IsStuck { get; set; }

    /// <summary>While the queue is stuck, the time in ms until which dependent modules wait for its calls, or <see cref="GivenUp"/>.</summary>
    public long WaitUntilMs { get; set; }

    /// <summary>What the module gave last, where no window holds it: for people to look at.</summary>
    public ReadOnlyMemory<byte> LastResult { get; set; }

    public int Count => ReadyCount + WaitingCount + (Running is null ? 0 : 1);

    /// <summary>All of them, the running one first.</summary>
    public IEnumerable<Trigger> All => (Running is null ? [] : new[] { Running }).Concat(ready ?? []).Concat(waiting ?? []);

    /// <summary>Returns the trigger at a position of <see cref="All"/>.</summary>
    public Trigger this[int index] =>
        Running is not null && index-- == 0 ? Running : index < ReadyCount ? ready![index] : waiting![index - ReadyCount];

    /// <summary>The newest trigger whose call has not begun: the one that a coalescing module goes on with.</summary>
    public Trigger? Latest => ReadyCount > 0 && ready![^1].Attempts == 0 ? ready[^1] : WaitingCount > 0 ? waiting![^1] : null;

    /// <summary>
    /// The next trigger, if no output arrived that would call the module. It reports no result once all earlier triggers have their outcomes.
    /// </summary>
    public Trigger? Skippable => Running is null && ReadyCount > 0 && ready![0] is { IsRequested: false, IsAwaiting: false, Captured: null } next ? next : null;

    private int ReadyCount => ready?.Count ?? 0;

    /// <summary>When something of it is due, ms; null: nothing is.</summary>
    /// <param name="begins">Calls begin.</param>
    public long? NextDueMs(bool begins)
    {
        long? due = null;
        for (var index = 0; index < WaitingCount; index++)
            due = due is null ? waiting![index].IncompleteDueMs : Math.Min(due.Value, waiting![index].IncompleteDueMs ?? long.MaxValue);
        if (ReadyCount == 0) return due;
        if (IsStuck && WaitUntilMs != GivenUp) due = due is null ? WaitUntilMs : Math.Min(due.Value, WaitUntilMs);
        if (begins && Running is null && !IsStuck && ready![0] is { Captured: not null, AwaitsIsolation: false })
            due = due is null ? ready![0].RetryDueMs : Math.Min(due.Value, ready![0].RetryDueMs);
        return due;
    }

    public void Add(Trigger trigger) => (ready ??= []).Add(trigger);

    public void AddWaiting(Trigger trigger) => (waiting ??= []).Add(trigger);

    public Trigger Waiting(int index) => waiting![index];

    public void RemoveWaiting(int index) => waiting!.RemoveAt(index);

    /// <summary>A failed attempt goes first again: triggers are answered in order.</summary>
    public void PutBack(Trigger trigger) => (ready ??= []).Insert(0, trigger);

    public void Remove(Trigger trigger)
    {
        if (ready?.Remove(trigger) != true) waiting?.Remove(trigger);
    }

    /// <summary>The next trigger whose call may begin now; it becomes the running one.</summary>
    public Trigger? TakeNext(long nowMs)
    {
        if (Running is not null || IsStuck || ReadyCount == 0 || ready![0].Captured is null || ready[0].RetryDueMs > nowMs || ready[0].AwaitsIsolation)
            return null;
        Running = ready[0];
        ready.RemoveAt(0);
        return Running;
    }

    public List<Trigger> TakeAll()
    {
        var all = All.ToList();
        (Running, ready, waiting) = (null, null, null);
        return all;
    }

    /// <summary>Removes the triggers that have crashed the process too often, and returns them with the reason for their failure.</summary>
    public List<(Trigger Trigger, string Reason)> TakeCrashed(ModuleConfiguration configuration)
    {
        List<(Trigger, string)> crashed = [];
        ready?.RemoveAll(trigger =>
        {
            if (AttemptPolicy.CrashFailureOf(configuration, trigger) is not { } reason) return false;
            crashed.Add((trigger, reason));
            return true;
        });
        return crashed;
    }
}
