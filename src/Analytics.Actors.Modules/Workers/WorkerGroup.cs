using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Workers.Healing;
using Analytics.Actors.Modules.Workers.Output;

namespace Analytics.Actors.Modules.Workers;

/// <summary>
/// Manages the worker processes of one module. It queues calls, dispatches them to processes, and starts and replaces the processes.
/// Modules never share a process, so a faulty module cannot affect another.
/// </summary>
/// <remarks><para>A process with a free thread receives a call immediately. If several short calls are queued, it also receives as many as
/// it can start within <see cref="AheadMs"/>. Calls that arrive in the meantime wait for the next dispatch, so calls and outcomes cross the
/// pipe in groups. If many longer calls are queued, one waits in the pipe, so that the process does not idle between two calls.
/// A process starts its calls in order, so the first calls without an outcome are the running ones. The remaining calls
/// move to another process if a call is slow or the process dies.</para> <para>When a process dies, its running calls become suspects. Each
/// suspect is retried in a process that runs nothing else. A suspect fails if that process also dies, and the others complete normally. A
/// call that was running alone when memory ran out fails immediately. Its shard counts that failure, and the shard's next owner continues
/// the count.</para></remarks>
internal sealed partial class WorkerGroup : ICallExecutor, IWorkerListener, IAsyncDisposable
{
    /// <summary>A process that has not loaded the module within this time is killed.</summary>
    public static readonly TimeSpan StartLimit = TimeSpan.FromSeconds(60);

    private const double AheadMs = 5;
    private const int MaxAhead = 256;

    // The round trip for the next call takes up to a few milliseconds, which matters little beside a longer call.
    private const double PrefetchMaxMs = 200;

    // This many crashes without an outcome in between mark the module as failed. The crashes of one station count once.
    private const int MaxCrashes = 5;

    // An external kill is not the call's fault, but the system does not always report that memory ran out.
    private const int MaxKills = 5;

    // Each check wakes two threads, so it costs about as much as a call.
    private static readonly TimeSpan CheckMin = TimeSpan.FromMilliseconds(20), CheckMax = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan MemoryEvery = TimeSpan.FromSeconds(1);

    // Starting a process costs as much as many calls, so a backlog must last this long first.
    private static readonly TimeSpan GrowAfter = TimeSpan.FromMilliseconds(100);

    // The grace period before a process is killed after a call has timed out, and the wait for a killed process to exit.
    private static readonly TimeSpan KillGrace = TimeSpan.FromSeconds(1);

    // The time limit for a module's cleanup and exit handlers.
    private static readonly TimeSpan EndLimit = TimeSpan.FromSeconds(10), LoadGrace = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MinPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(30);

    private readonly WorkerLimits limits;
    private readonly Func<IWorkerListener, IWorker> start;
    private readonly WorkerLog log;
    private readonly TimeProvider time;
    private readonly Func<long?> shareOfMemory;
    private readonly ITimer timer;
    private readonly TaskCompletionSource<string?> loaded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource allEnded = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // Also held while calls are reported, so that a call's second report cannot overtake the first.
    private readonly Lock gate = new();
    private readonly CallQueue<WorkerCall> waiting = new();
    private readonly Queue<WorkerCall> suspects = new();
    private readonly List<WorkerSlot> slots = [];

    // The stations that were running in the crashes since the last outcome, or the processes themselves if they were idle.
    private readonly HashSet<object> crashes = [];

    // Null unless the module is vectorized. Its calls wait here, and the other queues hold only groups that must run again unchanged.
    private readonly GroupQueue? groups;
    private double averageMs = double.PositiveInfinity;
    private uint lastNumber;
    private long memorySeenAt;
    private long? behindSince;
    private (long Since, TimeSpan Delay)? nextCheck;
    private LoadedCode? code;
    private string? failure;
    private bool isLoadFailure;
    private int failures;
    private long pausedAt;
    private bool isProbed;
    private bool isRetired;
    private bool isClosed;

    /// <param name="start">Starts a process that reports its events to this group.</param>
    /// <param name="shareOfMemory">Returns the memory limit per process if the limits specify none. Null means unlimited.</param>
    public WorkerGroup(
        WorkerLimits limits, Func<IWorkerListener, IWorker> start, WorkerLog log, TimeProvider time, Func<long?> shareOfMemory,
        bool isVectorized = false)
    {
        groups = isVectorized ? new GroupQueue() : null;
        this.limits = limits;
        renewal = new Renewal(time);
        this.start = start;
        this.log = log;
        this.time = time;
        this.shareOfMemory = shareOfMemory;
        timer = time.CreateTimer(_ => Check(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    public WorkerStatus Status
    {
        get
        {
            lock (gate)
            {
                var reason = isLoadFailure && HasReadyProcess ? null : failure;
                return new WorkerStatus([.. slots.Select(slot => slot.Worker.ProcessId).Where(id => id > 0)], reason, code?.Version, log.Notes)
                {
                    Versions = [.. slots.Select(slot => slot.Version).OfType<string>().Distinct()],
                };
            }
        }
    }

    /// <summary>
    /// The sources that the next process must run, or null if it reads the files. While no process can run, the attempts alternate between
    /// both, because either the loaded code or the files may be broken.
    /// </summary>
    public IReadOnlyDictionary<string, string>? PinnedSources
    {
        get
        {
            lock (gate) return failure is not null && !HasReadyProcess && failures % 2 == 0 ? null : code?.Sources;
        }
    }

    /// <summary>The code that the newest process has loaded, or null if no process has loaded it.</summary>
    public LoadedCode? Code
    {
        get { lock (gate) return code; }
    }

    /// <summary>The memory usage of all processes.</summary>
    public long MemoryBytes
    {
        get { lock (gate) return slots.Where(slot => slot.IsReady).Sum(slot => slot.Worker.MemoryBytes); }
    }

    private int Backlog => waiting.Count + suspects.Count + (groups?.ReadyGroups ?? 0);

    // True if the code has run before, and a station waits that has neither crashed a process nor failed. Its call must not pay for the crashes of others.
    private bool HasHarmlessCalls => !isLoadFailure && double.IsFinite(averageMs) && waiting.All.Concat(groups?.Waiting ?? [])
        .Any(queued => queued.Call.HasWorked && !crashes.Contains(queued.Call.Input.Station));

    private TimeSpan SlowAfter => TimeSpan.FromMilliseconds(20 + (2 * Math.Min(averageMs, PrefetchMaxMs)));

    private bool HasReadyProcess => slots.Exists(slot => slot.IsReady);

    public IReadOnlyList<ScheduledCall> Running
    {
        get
        {
            lock (gate) return [.. slots.SelectMany(RunningIn).SelectMany(call => call.Counted)];
        }
    }

    public IReadOnlyList<KeyValuePair<string, int>> Waiting
    {
        get
        {
            lock (gate)
            {
                var ahead = slots.SelectMany(slot => slot.Calls.Skip(limits.Threads));
                var calls = waiting.All.Concat(suspects).Concat(ahead).SelectMany(call => call.Counted).Concat(groups?.Waiting ?? []);
                return [.. calls.CountBy(call => call.Call.Module.Name)];
            }
        }
    }

    /// <summary>Starts the first process, to load the module and verify that it loads before the first call.</summary>
    /// <returns>The reason why the first attempt failed, or null if the module was loaded.</returns>
    public Task<string?> LoadAsync()
    {
        lock (gate)
        {
            if (slots.Count == 0 && !loaded.Task.IsCompleted) Begin();
            ScheduleCheck();
        }

        return loaded.Task;
    }

    public void Enqueue(IReadOnlyList<ModuleCall> ready, Action<ModuleCall, CallReport> onReport)
    {
        lock (gate)
        {
            if (isClosed) return;
            foreach (var call in ready)
            {
                isProbed |= call.IsProbe && slots.Count == 0;
                if (groups is null) waiting.Add(new WorkerCall(call, onReport));
                else groups.Add(call, onReport);
            }

            Dispatch();
        }
    }

    public void Drop(Predicate<ModuleCall> unwanted)
    {
        lock (gate)
        {
            groups?.Drop(unwanted);
            waiting.RemoveAll(call => Discards(call, unwanted));
            for (var count = suspects.Count; count > 0; count--)
            {
                var call = suspects.Dequeue();
                if (!Discards(call, unwanted)) suspects.Enqueue(call);
            }

            foreach (var slot in slots)
            {
                foreach (var call in slot.Calls.Where(call => call.Drop(unwanted))) slot.Worker.Cancel(call.Number);
            }

            if (groups is not null) Dispatch();
        }
    }

    public void Withdraw(Predicate<ModuleCall> matches)
    {
        lock (gate)
        {
            groups?.Withdraw(matches);
            foreach (var call in waiting.RemoveAll(call => call.Group is null && matches(call.Call))) call.End(CallOutcome.Deferred, TimeSpan.Zero);
        }
    }

    /// <summary>Stops the processes after their running calls. All other calls end with <see cref="CallOutcome.Deferred"/>, and no process starts.</summary>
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
            waiting.RemoveAll(_ => true);
            suspects.Clear();
            groups?.Drop(_ => true);
            // A process with running calls may still hold the buffered output of earlier ones. It exits at once if it has no cleanup.
            slots.ForEach(End);
            if (slots.Count == 0) allEnded.TrySetResult();
        }

        var limit = Task.Delay(EndLimit, time);
        // A starting node must not wait for a long load, during which a process does not notice its end.
        await Task.WhenAny(allEnded.Task, Task.Delay(LoadGrace, time)).ConfigureAwait(false);
        if (Code is null) KillAll();
        if (await Task.WhenAny(allEnded.Task, limit).ConfigureAwait(false) != allEnded.Task)
        {
            KillAll();
            await Task.WhenAny(allEnded.Task, Task.Delay(KillGrace, time)).ConfigureAwait(false);
        }

        await timer.DisposeAsync().ConfigureAwait(false);

        void KillAll()
        {
            lock (gate) slots.ForEach(slot => slot.Worker.Kill());
        }
    }

    TimeSpan IWorkerListener.OnMessages(IWorker worker, List<WorkerMessage> messages)
    {
        lock (gate)
        {
            if (Find(worker) is not { } slot) return TimeSpan.Zero;
            foreach (var message in messages)
            {
                switch (message.Kind)
                {
                    case WorkerReply.Ready:
                        slot.IsReady = true;
                        renewal.Loaded(Since(slot.BegunAt));
                        failure = null;
                        var ready = LoadedCode.Parse(message.Payload);
                        log.Ready(worker.ProcessId, ready, code);
                        worker.Loaded(ready);
                        code = ready;
                        slot.Version = ready.Version;
                        loaded.TrySetResult(null);
                        behindSince = null;
                        break;
                    case WorkerReply.Failed:
                        slot.Reason = log.Raised(message.Payload);
                        End(slot);
                        break;
                    case WorkerReply.Forked:
                        log.Forked(worker.ProcessId);
                        break;
                    case WorkerReply.Loss:
                        log.Lost(message.Payload);
                        break;
                    case WorkerReply.CleanupFailed:
                        log.CleanupFailed(worker.ProcessId, message.Payload);
                        break;
                    case WorkerReply.Returned:
                        if (Take(slot, message.Number) is not { } call) break;
                        call.Requeue();
                        waiting.Add(call);
                        break;
                    default:
                        Complete(slot, message);
                        break;
                }
            }

            if (slot is { DrainingSince: not null, Calls.Count: 0 }) End(slot);
            Dispatch();
            return slot.Calls.Count <= limits.Threads || averageMs > AheadMs
                ? TimeSpan.Zero : TimeSpan.FromMilliseconds(Math.Min(AheadMs, slot.Calls.Count * averageMs / limits.Threads));
        }
    }

    void IWorkerListener.OnExited(IWorker worker, string how, WorkerExit end)
    {
        lock (gate)
        {
            if (Find(worker) is not { } slot) return;
            slots.Remove(slot);
            var running = RunningIn(slot).ToList();
            if (slot.IsTooLarge) end = WorkerExit.Memory;
            // No other call can have used the memory.
            if (end == WorkerExit.Memory && running.Count == 1) running[0].IsSuspect = true;
            var isExpected = running.Exists(call => call.Call.IsReplay || call.Group is { IsIsolating: true });
            var repeated = running.Where(call => !IsSettled(slot, call, how, end)).ToList();
            repeated.AddRange(slot.Calls.Skip(running.Count));
            foreach (var call in repeated)
            {
                call.Requeue();
                waiting.Add(call);
            }

            if (!isClosed) HandleExit(slot, running, how, isExpected);
            else if (slots.Count == 0) allEnded.TrySetResult();
            Dispatch();
        }
    }

    void IWorkerListener.OnOutput(IWorker worker, string line) => log.Printed(worker.ProcessId, line);

    // Handles a call that was running when its process exited. Returns false if the call is simply retried.
    private bool IsSettled(WorkerSlot slot, WorkerCall call, string how, WorkerExit end)
    {
        if (call.IsDropped || call.IsTimedOut) Fail(call, "the call was canceled or has timed out");
        // Another call is known to be at fault.
        else if (slot.IsHung) return false;
        // A group of several stations is split instead of repeated, and a debugged call runs only once.
        else if (call.Group is { Calls.Count: > 1 } || limits.Terminal is not null
            || (call.IsSuspect && !(end == WorkerExit.Killed && ++call.Kills < MaxKills)))
        {
            if (call.Group is { } group) group.HasCrashed = true;
            Fail(call, $"the worker process {(end == WorkerExit.Memory ? "ran out of memory" : "died")}: {how}");
        }
        else
        {
            call.IsSuspect = true;
            call.Requeue();
            suspects.Enqueue(call);
        }

        return true;
    }

    // A queued group may be a probe, and the calls that wait for it continue only when it ends.
    private bool Discards(WorkerCall call, Predicate<ModuleCall> unwanted)
    {
        if (!call.Drop(unwanted)) return false;
        if (call.Group is not null) Fail(call, "the call was canceled");
        return true;
    }

    // Decides whether the module can continue after a process has exited.
    private void HandleExit(WorkerSlot slot, List<WorkerCall> running, string how, bool isExpected)
    {
        if (slot is { TrialCalls: not null, IsReady: false })
        {
            renewal.Loaded(Since(slot.BegunAt));
            if (slot.DrainingSince is null) log.CannotGrow(slot.Reason ?? how);
            return;
        }

        if (slot.IsHung || (running.Count == 0 && (isRetired || (slot.IsReady && slot.DrainingSince is not null)))) return;
        if (slot.Reason is null)
        {
            log.Died(slot.Worker.ProcessId, how, running.Sum(call => call.Group?.Calls.Count ?? 1));
            if (!isExpected) crashes.Add(running is [var first, ..] ? first.Call.Input.Station : slot);
            if (isExpected || crashes.Count < MaxCrashes)
            {
                if (!loaded.Task.IsCompleted && slots.Count == 0) Begin();
                return;
            }
        }

        failure = slot.Reason ?? $"its worker processes keep crashing: {how}";
        isLoadFailure = !slot.IsReady;
        failures++;
        pausedAt = time.GetTimestamp();
        loaded.TrySetResult(failure);
        if (isLoadFailure && HasReadyProcess) log.CannotGrow(failure);
        else log.Unavailable(failure, Pause);
    }

    private TimeSpan Pause => TimeSpan.FromTicks(Math.Min(MaxPause.Ticks, MinPause.Ticks << Math.Min(failures - 1, 10)));

    private void Complete(WorkerSlot slot, in WorkerMessage message)
    {
        if (Take(slot, message.Number) is not { } call) return;
        var ms = message.Ran.TotalMilliseconds;
        averageMs = double.IsInfinity(averageMs) ? ms : averageMs + ((ms - averageMs) / 16);
        slot.IsAlone = slot.IsRecalled = false;
        crashes.Clear();
        // Outcomes of the running processes must not shorten the pause between attempts to start another one.
        if (failure is null || !isLoadFailure) failures = 0;
        // The outcome of a call that has timed out is ignored. It is often the exception that the cancellation has caused.
        var isAwaited = !call.IsTimedOut && message.Kind != WorkerReply.Error;
        var replies = isAwaited && call.Group is { } served ? GroupMessages.Split(message.Payload, served.Calls.Count) : null;
        Assess(slot, call, isAwaited && (replies is null || Array.Exists(replies, reply => reply.Kind != WorkerReply.Error)));
        if (call.IsTimedOut) call.End(default, message.Ran);
        else if (call.Group is not { } group || message.Kind == WorkerReply.Error) call.End(OutcomeOf(message, slot), message.Ran);
        else if (replies is not null) group.Complete(OutcomesOf(replies, slot), message.Ran);
        else Fail(call, "the worker process sent an invalid reply");
    }

    private CallOutcome[] OutcomesOf(WorkerMessage[] replies, WorkerSlot slot) => Array.ConvertAll(replies, reply => OutcomeOf(reply, slot));

    private CallOutcome OutcomeOf(in WorkerMessage message, WorkerSlot slot) => message.Kind == WorkerReply.Error
        ? new CallOutcome(CallOutcomeKind.Error, default, log.Raised(message.Payload))
        : ModuleErrors.Outcome(message.ToResult() with { Version = slot.Version });

    private void Fail(WorkerCall call, string reason) =>
        call.End(new CallOutcome(CallOutcomeKind.Error, default, SettingSecrets.Mask(reason)), call.Elapsed(time));

    private WorkerCall? Take(WorkerSlot slot, uint number)
    {
        var index = 0;
        while (index < slot.Calls.Count && slot.Calls[index].Number != number) index++;
        if (index == slot.Calls.Count) return null;
        var call = slot.Calls[index];
        slot.Calls.RemoveAt(index);
        // The call's thread has started the next call.
        if (index < limits.Threads && slot.Calls.Count >= limits.Threads) slot.Calls[limits.Threads - 1].Begin(time);
        return call;
    }

    private void Dispatch()
    {
        if (isClosed) return;
        if (isRetired) EndQueued(CallOutcome.Deferred);
        bool hasNewSuspect;
        do
        {
            SendSuspects();
            hasNewSuspect = SendWaiting();
        }
        while (hasNewSuspect);

        foreach (var slot in slots)
            if (slot.Calls.Count > 0) slot.Worker.Flush();
        if (Backlog == 0) behindSince = null;
        else Grow();
        if (Backlog == 0 && isRetired) slots.ForEach(Drain);
        ScheduleCheck();
    }

    private void SendSuspects()
    {
        while (suspects.Count > 0 && slots.Find(slot => IsOpen(slot) && slot.Calls.Count == 0) is { } empty)
        {
            Send(empty, suspects.Dequeue());
            empty.IsAlone = true;
        }
    }

    // Returns true if it has stopped at a harmful input, which has become a suspect.
    private bool SendWaiting()
    {
        // One process receives no new calls, so that it becomes free for the suspects, which must run alone.
        var draining = suspects.Count == 0 || slots.Exists(slot => slot.IsAlone)
            ? null : slots.Where(IsOpen).MinBy(slot => slot.Calls.Count);
        foreach (var slot in slots) slot.MaxCalls = IsOpen(slot) && slot != draining ? limits.Threads + Ahead(slot) : 0;
        while (waiting.Count > 0 || groups is { ReadyGroups: > 0 })
        {
            if (SelectFor(waiting.Peek()?.Call) is not { } free) break;
            if ((waiting.Take() ?? TakeGroup()) is not { } next) continue;
            if (harmful.Contains(next))
            {
                suspects.Enqueue(next);
                return true;
            }

            Send(free, next);
        }

        return false;
    }

    // A group is formed as late as possible, so that it takes every call that has become ready.
    private WorkerCall? TakeGroup() => groups!.Take() is { } group ? new WorkerCall(group.Calls[0].Call, group.OnFailure, group) : null;

    // The timer stays off for an idle module.
    private void ScheduleCheck()
    {
        if (isClosed || limits.Terminal is not null || (Backlog == 0 && !slots.Exists(NeedsTimer))) return;
        var delay = UntilCheck();
        if (nextCheck is var (since, planned) && planned - Since(since) <= delay) return;
        nextCheck = (time.GetTimestamp(), delay);
        timer.Change(delay, Timeout.InfiniteTimeSpan);
    }

    // Unless processes start or stop, only the timeout or the slowness of a process's oldest call must be detected on time.
    private TimeSpan UntilCheck()
    {
        if (Backlog > 0 && slots.Count < limits.Processes) return CheckMin;
        var ticks = CheckMax.Ticks;
        foreach (var slot in slots)
        {
            if (!IsOpen(slot)) return CheckMin;
            if (slot.Calls.Count > 0) ticks = Math.Min(ticks, -slot.Calls[0].Overdue(time).Ticks);
            if (slot.Calls.Count > limits.Threads) ticks = Math.Min(ticks, (SlowAfter - slot.Calls[0].Elapsed(time)).Ticks);
        }

        return TimeSpan.FromTicks(Math.Max(ticks, CheckMin.Ticks));
    }

    private static bool IsOpen(WorkerSlot slot) =>
        slot is { IsReady: true, IsAlone: false, IsHung: false, DrainingSince: null, StoppingSince: null };

    private static bool NeedsTimer(WorkerSlot slot) => !slot.IsReady || slot.Calls.Count > 0 || slot.DrainingSince is not null;

    private IEnumerable<WorkerCall> RunningIn(WorkerSlot slot) => slot.Calls.Take(limits.Threads);

    // Returns how many calls may wait in the process's pipe.
    private int Ahead(WorkerSlot slot)
    {
        if (groups is not null || slot.IsRecalled || slot.TrialCalls is not null || averageMs > PrefetchMaxMs) return 0;
        if (slot.Calls.Count > 0 && slot.Calls[0].Elapsed(time) > SlowAfter) return 0;
        // The last calls stay in the queue for the first thread that becomes free.
        if (averageMs > AheadMs) return waiting.Count > 2 * limits.Processes * limits.Threads ? 1 : 0;
        return slot.Calls.Count < limits.Threads ? (int)Math.Min(MaxAhead, AheadMs * limits.Threads / Math.Max(averageMs, 0.001)) : 0;
    }

    private void Send(WorkerSlot slot, WorkerCall call)
    {
        call.Number = ++lastNumber;
        slot.Calls.Add(call);
        if (slot.Calls.Count <= limits.Threads) call.Begin(time);
        if (call.Group is { } group) slot.Worker.Call(call.Number, group.Inputs(), call.Trace()?.Id);
        else slot.Worker.Call(call.Number, call.Call.Input, call.Trace()?.Id);
    }

    // Starts another process if the limit allows it and the existing processes cannot keep up.
    private void Grow()
    {
        var staying = 0;
        foreach (var slot in slots)
        {
            if (!slot.IsReady) return;
            if (slot.DrainingSince is null) staying++;
        }

        if (staying >= limits.Processes) return;
        // Probes have pauses of their own.
        if (failure is { } reason && Since(pausedAt) < Pause && !isProbed && !HasHarmlessCalls)
        {
            if (slots.Count == 0) EndQueued(new CallOutcome(CallOutcomeKind.Error, default, SettingSecrets.Mask(reason)) { IsUnloadable = isLoadFailure });
        }
        else if (slots.Count == 0 || suspects.Count > 0 || Since(behindSince ??= time.GetTimestamp()) >= GrowAfter) Begin();
    }

    private void EndQueued(in CallOutcome outcome)
    {
        foreach (var call in suspects.Concat(waiting.RemoveAll(_ => true))) call.End(outcome, TimeSpan.Zero);
        suspects.Clear();
        groups?.FailAll(outcome);
    }

    private void Begin(int? trialCalls = null)
    {
        if (isClosed || isRetired) return;
        isProbed = false;
        var slot = new WorkerSlot(time) { TrialCalls = trialCalls };
        slots.Add(slot);
        slot.Worker = start(this);
    }

    private void Drain(WorkerSlot slot)
    {
        slot.DrainingSince ??= time.GetTimestamp();
        Recall(slot);
        if (slot.Calls.Count == 0) End(slot);
    }

    // Takes back the calls that wait in the process's pipe.
    private void Recall(WorkerSlot slot)
    {
        if (slot.IsRecalled || slot.Calls.Count <= limits.Threads) return;
        slot.IsRecalled = true;
        slot.Worker.Recall();
    }

    private void End(WorkerSlot slot)
    {
        slot.StoppingSince ??= time.GetTimestamp();
        slot.Worker.End();
    }

    // Enforces the timeouts of calls and processes.
    private void Check()
    {
        lock (gate)
        {
            if (isClosed) return;
            nextCheck = null;
            foreach (var slot in slots)
            {
                if (!slot.IsReady && slot.Reason is null && Since(slot.BegunAt) >= StartLimit)
                    Kill(slot, $"the module did not load within {StartLimit.TotalSeconds:0} s");
                if (slot.StoppingSince is { } since && Since(since) >= EndLimit) slot.Worker.Kill();
                var areAllSlow = true;
                for (var index = 0; index < Math.Min(slot.Calls.Count, limits.Threads); index++)
                {
                    CheckTimeout(slot, slot.Calls[index]);
                    areAllSlow &= slot.Calls[index].Elapsed(time) > SlowAfter;
                }

                // Calls that are queued behind slow calls move to another process.
                if (areAllSlow) Recall(slot);
            }

            if (Since(memorySeenAt) >= MemoryEvery) CheckMemory();
            Dispatch();
        }
    }

    private void CheckTimeout(WorkerSlot slot, WorkerCall call)
    {
        if (call.TimeOut(time)) slot.Worker.Cancel(call.Number);
        else if (!slot.IsHung && call.Overdue(time) >= KillGrace)
        {
            slot.IsHung = true;
            log.Hung(slot.Worker.ProcessId, Subject(call), call.Elapsed(time));
            slot.Worker.Kill();
        }
    }

    private static string Subject(WorkerCall call) => call.Group is { Calls.Count: > 1 and var count } ? $"{count} stations"
        : $"{(call.Call.Module.HandlerOf is null ? "station" : "batch")} {call.Call.Input.Station}";

    private void CheckMemory()
    {
        memorySeenAt = time.GetTimestamp();
        if ((limits.MemoryBytes ?? shareOfMemory()) is not { } limit) return;
        foreach (var slot in slots.Where(slot => slot.IsReady))
        {
            var used = slot.Worker.MemoryBytes;
            if (used <= limit) continue;
            if (slot.DrainingSince is null) log.TooLarge(slot.Worker.ProcessId, used, limit);
            Drain(slot);
            // Far above the limit, kill the process without waiting for its calls, which would only use more memory.
            if (used <= 2 * limit) continue;
            slot.IsTooLarge = true;
            slot.Worker.Kill();
        }
    }

    private static void Kill(WorkerSlot slot, string reason)
    {
        slot.Reason = reason;
        slot.Worker.Kill();
    }

    private WorkerSlot? Find(IWorker worker)
    {
        foreach (var slot in slots)
            if (slot.Worker == worker) return slot;
        return null;
    }

    private TimeSpan Since(long? timestamp) => timestamp is { } then ? time.GetElapsedTime(then) : TimeSpan.Zero;
}
