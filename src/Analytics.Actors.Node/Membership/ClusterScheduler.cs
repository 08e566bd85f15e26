using System.Diagnostics;
using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Event;

namespace Analytics.Actors.Node.Membership;

/// <summary>
/// An Akka scheduler that sleeps until the next task is due. Akka's default scheduler wakes up at every tick, which multiplies the CPU time
/// of an idle cluster member.
/// </summary>
/// <remarks>Repeating tasks run at multiples of their interval, so that one wake-up serves as many tasks as possible. A sole member needs
/// no gossip, failure detection or join handling, so its tasks repeat at most twice per second.</remarks>
internal sealed class ClusterScheduler : SchedulerBase, IDateTimeOffsetNowTimeProvider, IDisposable
{
    // While due tasks run, the timer is not rearmed. RunDue checks for the next task when it finishes.
    private const long IsAwake = long.MinValue;

    private const long AloneMs = 500;

    private const int PurgeCountMin = 1_024;

    private readonly Lock gate = new();
    private readonly PriorityQueue<Entry, (long DueMs, long Number)> entries = new();
    private readonly Timer timer;
    private long wakesAtMs = long.MaxValue;
    private long lastNumber;
    private int purgeCount = PurgeCountMin;
    private bool isAlone;
    private bool isClosed;

    public ClusterScheduler(Config scheduler, ILoggingAdapter log) : base(scheduler, log) =>
        timer = new Timer(_ => RunDue(), null, Timeout.Infinite, Timeout.Infinite);

    public override TimeSpan MonotonicClock => Stopwatch.GetElapsedTime(0);

    public override TimeSpan HighResMonotonicClock => Stopwatch.GetElapsedTime(0);

    protected override DateTimeOffset TimeNow => DateTimeOffset.Now;

    /// <summary>Whether the cluster is stable and has no other member.</summary>
    public bool IsAlone
    {
        set
        {
            lock (gate)
            {
                if (isAlone == value) return;
                isAlone = value;
                if (value) return;
                var waiting = entries.UnorderedItems.OrderBy(item => item.Priority).ToList();
                var nowMs = Environment.TickCount64;
                entries.Clear();
                foreach (var (entry, due) in waiting)
                    Add(entry, entry.IntervalMs > 0 ? Math.Min(due.DueMs, nowMs + entry.IntervalMs) : due.DueMs);
                Sleep();
            }
        }
    }

    /// <summary>Returns the next due time of a repeating task, aligned to its interval.</summary>
    public static long NextMs(long dueMs, long intervalMs, long nowMs)
    {
        var earliest = Math.Max(dueMs + (intervalMs / 2), nowMs + 1);
        return (earliest + intervalMs - 1) / intervalMs * intervalMs;
    }

    /// <summary>Runs all remaining tasks immediately, as Akka's scheduler does, because callers may be waiting for them.</summary>
    public void Dispose()
    {
        List<Entry> left;
        lock (gate)
        {
            isClosed = true;
            left = [.. entries.UnorderedItems.Select(item => item.Element)];
            entries.Clear();
        }

        timer.Dispose();
        left.ForEach(Run);
    }

    protected override void InternalScheduleTellOnce(
        TimeSpan delay, ICanTell receiver, object message, IActorRef sender, ICancelable cancelable) =>
        Add(delay, TimeSpan.Zero, () => receiver.Tell(message, sender), cancelable);

    protected override void InternalScheduleTellRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, ICanTell receiver, object message, IActorRef sender, ICancelable cancelable) =>
        Add(initialDelay, interval, () => receiver.Tell(message, sender), cancelable);

    protected override void InternalScheduleOnce(TimeSpan delay, Action action, ICancelable cancelable) =>
        Add(delay, TimeSpan.Zero, action, cancelable);

    protected override void InternalScheduleOnce(TimeSpan delay, IRunnable action, ICancelable cancelable) =>
        Add(delay, TimeSpan.Zero, action.Run, cancelable);

    protected override void InternalScheduleRepeatedly(TimeSpan initialDelay, TimeSpan interval, Action action, ICancelable cancelable) =>
        Add(initialDelay, interval, action, cancelable);

    protected override void InternalScheduleRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, IRunnable action, ICancelable cancelable) =>
        Add(initialDelay, interval, action.Run, cancelable);

    private void Add(TimeSpan delay, TimeSpan interval, Action action, ICancelable? cancelable)
    {
        lock (gate)
        {
            if (isClosed) throw new SchedulerException("The scheduler has been shut down.");
            if (entries.Count >= purgeCount) PurgeCancelled();
            var dueMs = Environment.TickCount64 + (long)Math.Ceiling(delay.TotalMilliseconds);
            Add(new Entry(action, (long)Math.Ceiling(interval.TotalMilliseconds), cancelable), dueMs);
            Sleep();
        }
    }

    // Callers of this method, of PurgeCancelled and of Sleep must hold the lock.
    private void Add(Entry entry, long dueMs) => entries.Enqueue(entry, (dueMs, ++lastNumber));

    // Each message cancels its actor's receive timeout and schedules another. The cancelled tasks must not stay until they are due.
    private void PurgeCancelled()
    {
        var live = entries.UnorderedItems.Where(item => item.Element.Cancelable?.IsCancellationRequested != true).ToList();
        entries.Clear();
        entries.EnqueueRange(live);
        purgeCount = Math.Max(PurgeCountMin, 2 * live.Count);
    }

    private void Sleep()
    {
        if (isClosed || !entries.TryPeek(out _, out var next) || next.DueMs >= wakesAtMs) return;
        wakesAtMs = next.DueMs;
        timer.Change(Math.Clamp(next.DueMs - Environment.TickCount64, 0, int.MaxValue), Timeout.Infinite);
    }

    private void RunDue()
    {
        List<Entry> due = [];
        lock (gate)
        {
            if (wakesAtMs == IsAwake) return;
            wakesAtMs = IsAwake;
            var nowMs = Environment.TickCount64;
            while (entries.TryPeek(out var entry, out var at) && at.DueMs <= nowMs)
            {
                entries.Dequeue();
                if (entry.Cancelable?.IsCancellationRequested == true) continue;
                due.Add(entry);
                if (entry.IntervalMs > 0)
                    Add(entry, NextMs(at.DueMs, isAlone ? Math.Max(entry.IntervalMs, AloneMs) : entry.IntervalMs, nowMs));
            }
        }

        due.ForEach(Run);
        lock (gate)
        {
            wakesAtMs = long.MaxValue;
            Sleep();
        }
    }

    private void Run(Entry entry)
    {
        try
        {
            if (entry.Cancelable?.IsCancellationRequested != true) entry.Action();
        }
        catch (Exception failure)
        {
            Log.Error(failure, "A scheduled task failed.");
        }
    }

    /// <summary>A scheduled task.</summary>
    /// <param name="IntervalMs">The repeat interval, or 0 if the task runs once.</param>
    private sealed record Entry(Action Action, long IntervalMs, ICancelable? Cancelable);
}
