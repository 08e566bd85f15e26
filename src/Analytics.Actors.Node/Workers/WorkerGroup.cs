using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Node.Workers;

/// <summary>How many processes a module has at most, and what one may do at once, and hold.</summary>
/// <param name="Threads">Calls that one process runs at once.</param>
/// <param name="MemoryBytes">A process that holds more is replaced; null: only where memory is short.</param>
internal sealed record WorkerLimits(int Processes, int Threads, long? MemoryBytes = null);

/// <summary>How the workers of a module are.</summary>
/// <param name="Failure">Why there are none; null while there can be.</param>
/// <param name="Version">What the code calls itself, or a number made of its file.</param>
/// <param name="Notes">What its processes did lately that a person may want to know.</param>
internal sealed record WorkerStatus(IReadOnlyList<int> Processes, string? Failure, string? Version, IReadOnlyList<string> Notes);

/// <summary>
/// The workers of one module: takes calls, gives them to processes, begins and replaces these. No module shares a process with
/// another: what one does to its own harms nobody else.
/// </summary>
/// <remarks>
/// <para>
/// A process that has a thread free gets a call at once. Where several wait and are short it gets more, as many as it will reach within
/// <see cref="AheadMs"/>, and those that come meanwhile wait for the next time: so they travel together, and their answers, too. It begins them in
/// order: so the first ones without an answer are those that run, and the others go elsewhere when one takes long or the process dies.
/// </para>
/// <para>
/// When a process dies, the calls that ran are suspect: each is repeated in a process that runs nothing else. One that dies
/// there has failed; the others are answered as if nothing had happened. One that ran alone when memory ran out has failed at once: its shard
/// counts that, and whoever runs the shard next goes on counting.
/// </para>
/// </remarks>
internal sealed class WorkerGroup : ICallPlace, IWorkerListener, IAsyncDisposable
{
    /// <summary>A process that has not loaded the module after so long is ended.</summary>
    public static readonly TimeSpan StartLimit = TimeSpan.FromSeconds(60);

    private const double AheadMs = 2;
    private const int AheadMost = 256;

    // A death by accident costs nothing; so many in a row, without an answer between them, are none.
    private const int DeathsMost = 5;

    // Whoever kills a process means no call of it; but the system does not always tell that memory ran out.
    private const int KillsMost = 5;

    private static readonly TimeSpan LookEvery = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan SlowAfter = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan MemoryEvery = TimeSpan.FromSeconds(1);

    // Another process costs as much as many calls: only for a wait that lasts.
    private static readonly TimeSpan GrowAfter = TimeSpan.FromMilliseconds(100);

    // Between the end of a call's time and that of its process, and of one that is to end.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    // What a module has registered to run at its end may take so long.
    private static readonly TimeSpan EndLimit = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan PauseLeast = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PauseMost = TimeSpan.FromSeconds(30);

    private readonly WorkerLimits limits;
    private readonly Func<IWorkerListener, IWorker> start;
    private readonly WorkerLog log;
    private readonly TimeProvider time;
    private readonly Func<long?> shareOfMemory;
    private readonly ITimer timer;
    private readonly TaskCompletionSource<string?> loaded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource allEnded = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // Held while calls are answered too: a second answer must not overtake the first.
    private readonly Lock gate = new();
    private readonly LinkedList<WorkerCall> waiting = new();
    private readonly Queue<WorkerCall> suspects = new();
    private readonly List<Slot> slots = [];
    private double averageMs = double.PositiveInfinity;
    private uint lastNumber;
    private long memorySeenAt;
    private long? behindSince;
    private string? version;
    private string? failure;
    private int failures;
    private int deaths;
    private long pausedAt;
    private bool isLooking;
    private bool isRetired;
    private bool isClosed;

    /// <param name="start">Begins a process, which tells this group what happens.</param>
    /// <param name="shareOfMemory">What a process may hold where the limits do not say it; null: anything.</param>
    public WorkerGroup(WorkerLimits limits, Func<IWorkerListener, IWorker> start, WorkerLog log, TimeProvider time, Func<long?> shareOfMemory)
    {
        (this.limits, this.start, this.log, this.time, this.shareOfMemory) = (limits, start, log, time, shareOfMemory);
        timer = time.CreateTimer(_ => Look(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    public WorkerStatus Status
    {
        get
        {
            lock (gate) return new WorkerStatus([.. slots.Select(slot => slot.Worker.ProcessId).Where(id => id > 0)], failure, version, log.Notes);
        }
    }

    public IReadOnlyList<PlacedCall> Running
    {
        get
        {
            lock (gate) return [.. slots.SelectMany(RunningIn)];
        }
    }

    public IReadOnlyList<KeyValuePair<string, int>> Waiting
    {
        get
        {
            lock (gate)
            {
                var ahead = slots.SelectMany(slot => slot.Calls.Skip(limits.Threads));
                return [.. waiting.Concat(suspects).Concat(ahead).CountBy(call => call.Order.Module.Name)];
            }
        }
    }

    /// <summary>Begins a first process, so that the module is loaded, and known to load, before it is called.</summary>
    /// <returns>Why it could not be loaded at the first attempt; null: it was.</returns>
    public Task<string?> LoadAsync()
    {
        lock (gate)
        {
            if (slots.Count == 0 && !loaded.Task.IsCompleted) Begin();
            if (slots.Exists(NeedsLooks)) StartLooking();
        }

        return loaded.Task;
    }

    public void Enqueue(IReadOnlyList<ModuleCall> orders, Action<ModuleCall, CallAnswer> answer)
    {
        lock (gate)
        {
            if (isClosed) return;
            foreach (var order in orders) waiting.AddLast(new WorkerCall(order, answer));
            Dispatch();
        }
    }

    public void Drop(Predicate<ModuleCall> unwanted)
    {
        lock (gate)
        {
            for (var node = waiting.First; node is not null;)
            {
                var next = node.Next;
                if (unwanted(node.Value.Order)) waiting.Remove(node);
                node = next;
            }

            for (var count = suspects.Count; count > 0; count--)
            {
                var call = suspects.Dequeue();
                if (!unwanted(call.Order)) suspects.Enqueue(call);
            }

            foreach (var slot in slots)
            {
                foreach (var call in slot.Calls.Where(call => unwanted(call.Order)))
                {
                    call.IsDropped = true;
                    slot.Worker.Cancel(call.Number);
                }
            }
        }
    }

    /// <summary>No more calls come: the processes end when those that are there are answered.</summary>
    public void Retire()
    {
        lock (gate)
        {
            isRetired = true;
            Dispatch();
        }
    }

    public async ValueTask DisposeAsync()
    {
        lock (gate)
        {
            isClosed = true;
            waiting.Clear();
            suspects.Clear();
            foreach (var slot in slots)
            {
                if (slot.Calls.Count == 0) End(slot);
                else slot.Worker.Kill();
            }

            if (slots.Count == 0) allEnded.TrySetResult();
        }

        if (await Task.WhenAny(allEnded.Task, Task.Delay(EndLimit, time)).ConfigureAwait(false) != allEnded.Task)
        {
            lock (gate) slots.ForEach(slot => slot.Worker.Kill());
            await Task.WhenAny(allEnded.Task, Task.Delay(Patience, time)).ConfigureAwait(false);
        }

        await timer.DisposeAsync().ConfigureAwait(false);
    }

    TimeSpan IWorkerListener.Heard(IWorker worker, List<WorkerMessage> messages)
    {
        lock (gate)
        {
            if (Find(worker) is not { } slot) return TimeSpan.Zero;
            var returned = waiting.First;
            foreach (var message in messages)
            {
                switch (message.Word)
                {
                    case WorkerWord.Ready:
                        slot.IsReady = true;
                        failure = null;
                        version = log.Ready(worker.ProcessId, message.Payload);
                        loaded.TrySetResult(null);
                        behindSince = null;
                        break;
                    case WorkerWord.Failed:
                        slot.Reason = log.Raised(message.Payload);
                        End(slot);
                        break;
                    case WorkerWord.Forked:
                        log.Forked(worker.ProcessId);
                        break;
                    case WorkerWord.Returned:
                        // In front of those that came later, in the order in which they went out.
                        if (Take(slot, message.Number) is not { } call) break;
                        call.GoBack();
                        if (returned is null) waiting.AddLast(call);
                        else waiting.AddBefore(returned, call);
                        break;
                    default:
                        Answered(slot, message);
                        break;
                }
            }

            Dispatch();
            return slot.Calls.Count <= limits.Threads || averageMs > AheadMs
                ? TimeSpan.Zero : TimeSpan.FromMilliseconds(Math.Min(AheadMs, slot.Calls.Count * averageMs / limits.Threads));
        }
    }

    void IWorkerListener.Ended(IWorker worker, string how, WorkerEnd end)
    {
        lock (gate)
        {
            if (Find(worker) is not { } slot) return;
            slots.Remove(slot);
            var running = RunningIn(slot).ToList();
            if (slot.IsTooLarge) end = WorkerEnd.Memory;
            // Nobody else can have taken it.
            if (end == WorkerEnd.Memory && running.Count == 1) running[0].IsSuspect = true;
            var repeated = running.Where(call => !IsSettled(slot, call, how, end)).ToList();
            repeated.AddRange(slot.Calls.Skip(running.Count));
            for (var index = repeated.Count - 1; index >= 0; index--)
            {
                repeated[index].GoBack();
                waiting.AddFirst(repeated[index]);
            }

            if (!isClosed) Judge(slot, running.Count, how);
            else if (slots.Count == 0) allEnded.TrySetResult();
            Dispatch();
        }
    }

    void IWorkerListener.Printed(IWorker worker, string line) => log.Printed(worker.ProcessId, line);

    // What becomes of a call that ran when its process ended; false: it is simply repeated.
    private bool IsSettled(Slot slot, WorkerCall call, string how, WorkerEnd end)
    {
        if (call.IsDropped || call.IsTimedOut) Fail(call, "nobody wants its answer any more");
        // Whose fault it was is known: another call's.
        else if (slot.IsHung) return false;
        else if (call.IsSuspect && !(end == WorkerEnd.Killed && ++call.Kills < KillsMost))
            Fail(call, $"its worker process died{(end == WorkerEnd.Memory ? " for want of memory" : "")}: {how}");
        else
        {
            call.IsSuspect = true;
            call.GoBack();
            suspects.Enqueue(call);
        }

        return true;
    }

    // Whether the module can go on after a process has ended.
    private void Judge(Slot slot, int running, string how)
    {
        if (slot.IsHung || (running == 0 && (isRetired || (slot.IsReady && slot.LeavesSince is not null)))) return;
        if (slot.Reason is null)
        {
            log.Died(slot.Worker.ProcessId, how, running);
            if (++deaths < DeathsMost)
            {
                if (!loaded.Task.IsCompleted && slots.Count == 0) Begin();
                return;
            }
        }

        failure = slot.Reason ?? $"its worker processes die one after the other: {how}";
        failures++;
        pausedAt = time.GetTimestamp();
        loaded.TrySetResult(failure);
        log.Unavailable(failure, Pause);
    }

    private TimeSpan Pause => TimeSpan.FromTicks(Math.Min(PauseMost.Ticks, PauseLeast.Ticks << Math.Min(failures - 1, 10)));

    private void Answered(Slot slot, in WorkerMessage message)
    {
        if (Take(slot, message.Number) is not { } call) return;
        var ms = message.Ran.TotalMilliseconds;
        averageMs = double.IsInfinity(averageMs) ? ms : averageMs + ((ms - averageMs) / 16);
        slot.IsAlone = slot.IsRecalled = false;
        (deaths, failures) = (0, 0);
        // Code that was asked to end may raise for that.
        call.End(
            message.Word == WorkerWord.Error
                ? new CallOutcome(CallOutcomeKind.Error, default, call.IsTimedOut ? "" : log.Raised(message.Payload))
                : CallOutcome.Of(ModuleResult.FromJson(message.Payload)),
            message.Ran);
        if (slot is { LeavesSince: not null, Calls.Count: 0 }) End(slot);
    }

    private void Fail(WorkerCall call, string reason) => call.End(new CallOutcome(CallOutcomeKind.Error, default, reason), call.Ran(time));

    private WorkerCall? Take(Slot slot, uint number)
    {
        var index = 0;
        while (index < slot.Calls.Count && slot.Calls[index].Number != number) index++;
        if (index == slot.Calls.Count) return null;
        var call = slot.Calls[index];
        slot.Calls.RemoveAt(index);
        // Its thread has gone on to the next one.
        if (index < limits.Threads && slot.Calls.Count >= limits.Threads) slot.Calls[limits.Threads - 1].Begin(time);
        return call;
    }

    private void Dispatch()
    {
        if (isClosed) return;
        while (suspects.Count > 0 && slots.Find(slot => IsOpen(slot) && slot.Calls.Count == 0) is { } empty)
        {
            Send(empty, suspects.Dequeue());
            empty.IsAlone = true;
        }

        // One process runs dry for those that are to be alone.
        var kept = suspects.Count == 0 || slots.Exists(slot => slot.IsAlone) ? null : slots.Where(IsOpen).MinBy(slot => slot.Calls.Count);
        foreach (var slot in slots) slot.Most = IsOpen(slot) && slot != kept && slot.Calls.Count < limits.Threads ? limits.Threads + Ahead(slot) : 0;
        while (waiting.First is { } next)
        {
            Slot? free = null;
            foreach (var slot in slots)
            {
                if (slot.Calls.Count < slot.Most && !(free?.Calls.Count <= slot.Calls.Count)) free = slot;
            }

            if (free is null) break;
            waiting.RemoveFirst();
            Send(free, next.Value);
        }

        if (waiting.Count + suspects.Count == 0) behindSince = null;
        else Grow();
        if (waiting.Count + suspects.Count == 0 && isRetired) slots.ForEach(Leave);
        // A module that is not called wakes nobody.
        if (waiting.Count + suspects.Count > 0 || slots.Exists(NeedsLooks)) StartLooking();
    }

    private void StartLooking()
    {
        if (isLooking || isClosed) return;
        isLooking = true;
        timer.Change(LookEvery, LookEvery);
    }

    private static bool IsOpen(Slot slot) => slot is { IsReady: true, IsAlone: false, IsHung: false, LeavesSince: null, EndsSince: null };

    private static bool NeedsLooks(Slot slot) => !slot.IsReady || slot.Calls.Count > 0 || slot.LeavesSince is not null;

    private IEnumerable<WorkerCall> RunningIn(Slot slot) => slot.Calls.Take(limits.Threads);

    // How many calls may wait in the process's pipe.
    private int Ahead(Slot slot) =>
        slot.IsRecalled || averageMs > AheadMs || (slot.Calls.Count > 0 && slot.Calls[0].Ran(time) > SlowAfter)
            ? 0 : (int)Math.Min(AheadMost, AheadMs * limits.Threads / Math.Max(averageMs, 0.001));

    private void Send(Slot slot, WorkerCall call)
    {
        call.Number = ++lastNumber;
        slot.Calls.Add(call);
        if (slot.Calls.Count <= limits.Threads) call.Begin(time);
        slot.Worker.Call(call.Number, call.Order.Input, call.Trace()?.Id);
    }

    // Another process, where there may be one and those that are there do not keep up.
    private void Grow()
    {
        if (slots.Exists(slot => !slot.IsReady) || slots.Count(slot => slot.LeavesSince is null) >= limits.Processes) return;
        if (failure is { } reason && Since(pausedAt) < Pause)
        {
            if (slots.Count > 0) return;
            // Who waits is better served by a reason than by silence.
            foreach (var call in suspects.Concat(waiting)) Fail(call, reason);
            suspects.Clear();
            waiting.Clear();
        }
        else if (slots.Count == 0 || suspects.Count > 0 || Since(behindSince ??= time.GetTimestamp()) >= GrowAfter) Begin();
    }

    private void Begin()
    {
        if (isClosed) return;
        var slot = new Slot(time.GetTimestamp());
        slots.Add(slot);
        slot.Worker = start(this);
    }

    private void Leave(Slot slot)
    {
        slot.LeavesSince ??= time.GetTimestamp();
        if (slot.Calls.Count == 0) End(slot);
    }

    private void End(Slot slot)
    {
        slot.EndsSince ??= time.GetTimestamp();
        slot.Worker.End();
    }

    // Looks after calls and processes whose time is up.
    private void Look()
    {
        lock (gate)
        {
            if (isClosed) return;
            foreach (var slot in slots)
            {
                if (!slot.IsReady && slot.Reason is null && Since(slot.BegunAt) >= StartLimit)
                    Kill(slot, $"the module did not load within {StartLimit.TotalSeconds:0} s");
                if (slot.EndsSince is { } since && Since(since) >= EndLimit) slot.Worker.Kill();
                foreach (var call in RunningIn(slot)) LookAfter(slot, call);
                // Calls behind ones that take long go where they are served.
                if (slot.IsRecalled || slot.Calls.Count <= limits.Threads || !RunningIn(slot).All(call => call.Ran(time) > SlowAfter)) continue;
                slot.IsRecalled = true;
                slot.Worker.Recall();
            }

            if (Since(memorySeenAt) >= MemoryEvery) LookAtMemory();
            Dispatch();
            if (waiting.Count + suspects.Count > 0 || slots.Exists(NeedsLooks)) return;
            isLooking = false;
            timer.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }
    }

    private void LookAfter(Slot slot, WorkerCall call)
    {
        if (call.TimeOut(time)) slot.Worker.Cancel(call.Number);
        else if (!slot.IsHung && call.Overdue(time) >= Patience)
        {
            slot.IsHung = true;
            log.Hung(slot.Worker.ProcessId, call.Order.Input.Station, call.Ran(time));
            slot.Worker.Kill();
        }
    }

    private void LookAtMemory()
    {
        memorySeenAt = time.GetTimestamp();
        if ((limits.MemoryBytes ?? shareOfMemory()) is not { } most) return;
        foreach (var slot in slots.Where(slot => slot.IsReady))
        {
            var held = slot.Worker.MemoryBytes;
            if (held <= most) continue;
            if (slot.LeavesSince is null) log.TooLarge(slot.Worker.ProcessId, held, most);
            Leave(slot);
            // It need not wait for calls that only make it worse.
            if (held <= 2 * most) continue;
            slot.IsTooLarge = true;
            slot.Worker.Kill();
        }
    }

    private static void Kill(Slot slot, string reason)
    {
        slot.Reason = reason;
        slot.Worker.Kill();
    }

    private Slot? Find(IWorker worker) => slots.Find(slot => slot.Worker == worker);

    private TimeSpan Since(long? timestamp) => timestamp is { } then ? time.GetElapsedTime(then) : TimeSpan.Zero;

    private sealed class WorkerCall(ModuleCall order, Action<ModuleCall, CallAnswer> answer) : PlacedCall(order, answer)
    {
        /// <summary>Its number in the pipe; another one each time that it is sent.</summary>
        public uint Number { get; set; }

        /// <summary>A process died while it ran: it is repeated in one that runs nothing else. Only then a death is its own.</summary>
        public bool IsSuspect { get; set; }

        /// <summary>How often its process was killed from outside while it ran alone.</summary>
        public int Kills { get; set; }

        /// <summary>Nobody wants its answer any more.</summary>
        public bool IsDropped { get; set; }
    }

    /// <summary>A process, and the calls that it has: the first ones run, as many as it has threads.</summary>
    private sealed class Slot(long begunAt)
    {
        public IWorker Worker { get; set; } = null!;
        public long BegunAt => begunAt;
        public List<WorkerCall> Calls { get; } = [];

        /// <summary>As many may go to it now.</summary>
        public int Most { get; set; }
        public bool IsReady { get; set; }

        /// <summary>Why it does not get ready.</summary>
        public string? Reason { get; set; }

        /// <summary>It runs a suspect, and gets nothing beside it.</summary>
        public bool IsAlone { get; set; }

        /// <summary>It is ended for a call that did not end when its time was up.</summary>
        public bool IsHung { get; set; }

        /// <summary>It is ended for what it holds in memory.</summary>
        public bool IsTooLarge { get; set; }

        /// <summary>Asked for what it has not begun.</summary>
        public bool IsRecalled { get; set; }

        /// <summary>Since when it gets no more calls; it ends when it has none.</summary>
        public long? LeavesSince { get; set; }

        /// <summary>Since when it is to end.</summary>
        public long? EndsSince { get; set; }
    }
}
