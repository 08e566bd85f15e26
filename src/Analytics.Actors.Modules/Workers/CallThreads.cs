using System.Diagnostics;
using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Modules.Workers;

/// <summary>
/// A thread pool that runs module calls with a concurrency limit. It serves modules round-robin, so that no module waits behind another
/// module's queue.
/// </summary>
/// <remarks>Blocking code must not stall other calls. If calls are queued and none has completed for <see cref="StallAfter"/>, calls that
/// have run that long stop counting toward the limit. CPU load alone never triggers this, because calls keep completing. The number of such
/// blocked calls is bounded per module. A module that reaches the bound waits for its own calls and does not delay other modules.</remarks>
internal sealed class CallThreads : ICallExecutor, IDisposable
{
    /// <summary>The threads count as blocked if calls are queued and no call completes for this long.</summary>
    public static readonly TimeSpan StallAfter = TimeSpan.FromMilliseconds(100);

    /// <summary>Runs whenever the code of a module has received its input.</summary>
    public Action? CodeEntered { get; init; }

    /// <summary>The maximum number of blocked calls per module that do not count toward the concurrency limit.</summary>
    public const int MaxBlocked = 64;

    // How long the calls of a group that has timed out wait for its code to stop, before they run again in smaller groups.
    private static readonly TimeSpan StopGrace = TimeSpan.FromSeconds(1);

    private readonly string name;
    private readonly int limit;
    private readonly Func<string, IModule?> codeOf;
    private readonly TimeProvider time;
    private readonly ITimer timer;
    private readonly object gate = new();
    private readonly List<(string Module, CallQueue<ScheduledCall> Calls, GroupQueue Groups)> queues = [];
    private readonly Dictionary<ScheduledCall, CancellationTokenSource> running = [];
    private readonly HashSet<ScheduledCall> blocked = [];
    private int next;
    private int waiting;
    private int readyGroups;
    private int idle;
    private int waking;
    private long lastEndedAt;
    private bool isTimerRunning;
    private bool isClosed;

    /// <param name="codeOf">Returns the module's current code when a call starts, or null if the module has no code.</param>
    public CallThreads(string name, int limit, Func<string, IModule?> codeOf, TimeProvider time)
    {
        this.name = name;
        this.limit = limit;
        this.codeOf = codeOf;
        this.time = time;
        timer = time.CreateTimer(_ => Check(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    public IReadOnlyList<ScheduledCall> Running
    {
        get
        {
            lock (gate) return [.. running.Keys.SelectMany(call => call.Counted)];
        }
    }

    public IReadOnlyList<KeyValuePair<string, int>> Waiting
    {
        get
        {
            lock (gate) return [.. queues.Select(queue => KeyValuePair.Create(queue.Module, queue.Calls.Count + queue.Groups.Waiting.Count()))];
        }
    }

    private int Backlog => waiting + readyGroups;

    // The calls that count toward the concurrency limit.
    private int Active => running.Count - blocked.Count;

    /// <summary>Returns the number of timed-out calls that still run in the module's current code.</summary>
    public int HangingIn(string module)
    {
        lock (gate) return running.Keys.Count(call => call.IsTimedOut && RunsCurrentCode(call, module));
    }

    public void Enqueue(IReadOnlyList<ModuleCall> ready, Action<ModuleCall, CallReport> onReport)
    {
        lock (gate)
        {
            if (isClosed) return;
            if (Backlog == 0 && Active == 0) lastEndedAt = time.GetTimestamp();
            foreach (var call in ready)
            {
                var (calls, groups) = QueueOf(call.Module.Name);
                if (call.Module.MaxStations > 0)
                {
                    groups.Add(call, onReport);
                    continue;
                }

                calls.Add(new ScheduledCall(call, onReport));
                waiting++;
                Wake();
            }

            WakeForGroups();
            SetTimer(true);
        }
    }

    public void Drop(Predicate<ModuleCall> unwanted)
    {
        lock (gate)
        {
            foreach (var (_, calls, groups) in queues)
            {
                groups.Drop(unwanted);
                RemoveQueued(calls, unwanted);
            }

            foreach (var (call, cancellation) in running)
            {
                if (call.Drop(unwanted)) Cancel(cancellation);
            }

            WakeForGroups();
        }
    }

    public void Withdraw(Predicate<ModuleCall> matches)
    {
        lock (gate)
        {
            foreach (var (_, calls, groups) in queues)
            {
                groups.Withdraw(matches);
                foreach (var call in RemoveQueued(calls, matches)) call.End(CallOutcome.Deferred, TimeSpan.Zero);
            }

            WakeForGroups();
        }
    }

    public void Dispose()
    {
        lock (gate)
        {
            isClosed = true;
            Monitor.PulseAll(gate);
        }

        timer.Dispose();
        Drop(_ => true);
    }

    private (CallQueue<ScheduledCall> Calls, GroupQueue Groups) QueueOf(string module)
    {
        foreach (var queue in queues)
            if (queue.Module == module) return (queue.Calls, queue.Groups);
        queues.Add((module, new(), new()));
        return (queues[^1].Calls, queues[^1].Groups);
    }

    private List<ScheduledCall> RemoveQueued(CallQueue<ScheduledCall> calls, Predicate<ModuleCall> matches)
    {
        var removed = calls.RemoveAll(call => matches(call.Call));
        waiting -= removed.Count;
        return removed;
    }

    // Cancels on another thread, because the module's callbacks may block or throw. The source is never disposed: it has no timer, and the
    // module may keep its token after the call.
    private static void Cancel(CancellationTokenSource cancellation) => _ = cancellation.CancelAsync();

    private async ValueTask<CallOutcome> RunAsync(ScheduledCall call, CancellationToken cancellation)
    {
        var source = call.Code as IInstanceSource;
        if (source?.TryEnter() == false) return CallOutcome.Deferred;
        if (InstanceFor(call) is not { } module) return CallOutcome.WithoutCodeFor(call.Call);
        CallOutcome outcome;
        try
        {
            // The thread has no activity of its own, and this one applies only until the method returns.
            if (call.Trace() is { } activity) Activity.Current = activity;
            var result = module.CallAsync(call.Call.Input, cancellation);
            CodeEntered?.Invoke();
            outcome = ModuleErrors.Outcome(await result.ConfigureAwait(false));
            if (source?.IsShared(module) == false) outcome = Inconclusive(outcome);
        }
        catch (Exception failure)
        {
            outcome = ModuleErrors.Outcome(failure, module);
        }

        source?.Returned(module, call, outcome.IsSuccess && !cancellation.IsCancellationRequested);
        source?.Exit();
        return outcome;
    }

    private static IModule? InstanceFor(ScheduledCall call) => call.Code is IInstanceSource source ? source.Take(call) : call.Code;

    private static CallOutcome Inconclusive(CallOutcome outcome) => outcome with { IsInconclusive = outcome.IsSuccess };

    // Returns the outcomes of the stations, or else the error of the whole group.
    private async ValueTask<(CallOutcome[]?, CallOutcome)> CallAsync(ScheduledCall call, CallGroup group, CancellationToken cancellation)
    {
        var source = call.Code as IInstanceSource;
        if (source?.TryEnter() == false) return ([.. group.Calls.Select(_ => CallOutcome.Deferred)], default);
        CallOutcome[]? outcomes = null;
        CallOutcome error = default;
        var module = InstanceFor(call);
        try
        {
            if (call.Trace() is { } activity) Activity.Current = activity;
            var returned = VectorizedCode.CallAsync(module, group.Inputs(), cancellation);
            CodeEntered?.Invoke();
            outcomes = await returned.ConfigureAwait(false);
            if (source?.IsShared(module!) == false) outcomes = Array.ConvertAll(outcomes, Inconclusive);
        }
        catch (Exception failure)
        {
            error = ModuleErrors.Outcome(failure, call.Code);
        }

        source?.Returned(module!, call, Array.Exists(outcomes ?? [], outcome => outcome.IsSuccess) && !cancellation.IsCancellationRequested);
        source?.Exit();
        return (outcomes, error);
    }

    private async Task RunAsync(ScheduledCall call, CallGroup group, CancellationToken cancellation)
    {
        var (outcomes, error) = await CallAsync(call, group, cancellation).ConfigureAwait(false);
        lock (gate)
        {
            Remove(call);
            if (outcomes is null || call.IsTimedOut) call.End(error, call.Elapsed(time));
            else group.Complete(outcomes, call.Elapsed(time));
            // Parts of the group may have been queued. The shards of a closed pool no longer wait for them.
            if (isClosed) QueueOf(call.Call.Module.Name).Groups.Drop(_ => true);
            WakeForGroups();
            Wake();
        }
    }

    private async Task EndAsync(ScheduledCall call, ValueTask<CallOutcome> outcome) =>
        End(call, await outcome.ConfigureAwait(false), false);

    /// <param name="takesNext">True if the thread that ran the call takes the next call.</param>
    private void End(ScheduledCall call, in CallOutcome outcome, bool takesNext)
    {
        lock (gate)
        {
            Remove(call);
            if (takesNext) waking++;
            else Wake();
        }

        // No lock is needed, because no other thread references the call any more.
        call.End(outcome, call.Elapsed(time));
    }

    private void Remove(ScheduledCall call)
    {
        running.Remove(call);
        blocked.Remove(call);
        lastEndedAt = time.GetTimestamp();
    }

    // Frees the slots of blocked calls and reports calls that have timed out.
    private void Check()
    {
        lock (gate)
        {
            if (isClosed) return;
            var isStalled = Backlog > 0 && Active >= limit && time.GetElapsedTime(lastEndedAt) >= StallAfter;
            foreach (var (call, cancellation) in running)
            {
                if (isStalled && call.Elapsed(time) >= StallAfter && blocked.Add(call)) Wake();
                if (call.TimeOut(time)) Cancel(cancellation);
                else if (call.Group is { } group && call.Overdue(time) >= StopGrace) group.SplitAfterTimeout();
            }

            WakeForGroups();
            SetTimer(Backlog > 0 || running.Count > 0);
        }
    }

    // Runs the timer only while there are calls, so that an idle pool causes no wake-ups.
    private void SetTimer(bool isBusy)
    {
        if (isTimerRunning == isBusy) return;
        isTimerRunning = isBusy;
        var every = isBusy ? StallAfter / 2 : Timeout.InfiniteTimeSpan;
        timer.Change(every, every);
    }

    // Under the gate, after any change to a group queue.
    private void WakeForGroups()
    {
        readyGroups = 0;
        foreach (var queue in queues) readyGroups += queue.Groups.ReadyGroups;
        for (var woken = 0; woken < Math.Min(readyGroups, limit); woken++) Wake();
    }

    // Requires the gate. Wakes or starts one thread if there is work and capacity. A thread that was woken or started but has not arrived
    // yet already counts, because otherwise two calls would wait for one thread.
    private void Wake()
    {
        if (Backlog <= waking || Active + waking >= limit) return;
        waking++;
        if (idle > 0)
        {
            idle--;
            Monitor.Pulse(gate);
            return;
        }

        new Thread(Work) { IsBackground = true, Name = $"module-{name}" }.Start();
    }

    // The runtime optimizes only methods that are called repeatedly, so this loop contains no work.
    private void Work()
    {
        for (var isWaking = true; TryRunNext(ref isWaking);)
        {
        }
    }

    // Returns false if the thread must exit.
    private bool TryRunNext(ref bool isWaking)
    {
        ScheduledCall call;
        var cancellation = new CancellationTokenSource();
        lock (gate)
        {
            while (true)
            {
                if (isWaking) waking--;
                isWaking = false;
                if (TakeNext() is { } taken)
                {
                    call = taken;
                    call.Code = codeOf(call.Call.Module.Name);
                    call.Begin(time);
                    running.Add(call, cancellation);
                    break;
                }

                // Blocked calls may have caused more threads than the limit. The surplus threads exit.
                if (isClosed || idle >= limit) return false;
                idle++;
                Monitor.Wait(gate);
                isWaking = !isClosed;
            }
        }

        if (call.Group is { } group)
        {
            _ = RunAsync(call, group, cancellation.Token);
            return true;
        }

        // If the module awaits something, this thread is free immediately and the outcome arrives asynchronously.
        var outcome = RunAsync(call, cancellation.Token);
        isWaking = outcome.IsCompletedSuccessfully;
        if (isWaking) End(call, outcome.Result, true);
        else _ = EndAsync(call, outcome);
        return true;
    }

    // The calls of replaced code must not keep the new code from running.
    private int BlockedIn(string module) => blocked.Count(call => RunsCurrentCode(call, module));

    private bool RunsCurrentCode(ScheduledCall call, string module) => call.Call.Module.Name == module && ModuleInstances.AreSame(call.Code, codeOf(module));

    private ScheduledCall? TakeNext()
    {
        if (Active >= limit || Backlog == 0) return null;
        for (var tried = 0; tried < queues.Count; tried++)
        {
            var (module, calls, groups) = queues[next];
            next = (next + 1) % queues.Count;
            if ((calls.Count == 0 && groups.ReadyGroups == 0) || (blocked.Count >= MaxBlocked && BlockedIn(module) >= MaxBlocked)) continue;
            if (calls.Count == 0)
            {
                var group = groups.Take();
                WakeForGroups();
                if (group is null) continue;
                return new ScheduledCall(group.Calls[0].Call, group.OnFailure, group);
            }

            waiting--;
            return calls.Take();
        }

        return null;
    }
}
