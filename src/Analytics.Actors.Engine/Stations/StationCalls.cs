using System.Runtime.CompilerServices;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Stations.Items;
using Analytics.Actors.Engine.Stations.Snapshots;

namespace Analytics.Actors.Engine.Stations;

/// <summary>
/// Manages the pending module calls of one station, from trigger through input capture to outcome. One cause, usually a record, can trigger
/// several modules. Each module is called at most once, after its dependencies have finished, and receives their outputs.
/// </summary>
/// <remarks>Invariant: calls of one module never overlap, and they start in trigger order.</remarks>
internal partial struct StationCalls
{
    public const string PausedReason = "the station is paused";
    private const string NoOutputReason = "the module's dependencies returned no result";

    // Dependent modules wait this much longer for a deferred call whose code hangs, because a suspension may follow.
    private const long DeferredWaitMs = 30_000;

    // Each coalesced record makes a checkpoint write all batches of the call again, and the limits count only calls.
    private const int HeldBatchesMax = 16;

    private NamedItems<ModuleQueue> queues;

    public readonly NamedItems<ModuleQueue> Queues => queues;

    /// <summary>The number of pending calls: waiting, queued or running.</summary>
    public readonly int Count
    {
        get
        {
            var count = 0;
            foreach (var queue in queues.All) count += queue.Count;
            return count;
        }
    }

    /// <summary>The batches that wait for the pending calls, with their modules.</summary>
    public readonly IEnumerable<(string Module, PendingBatch Batch)> Batches =>
        queues.Values.SelectMany(queue => queue.All).SelectMany(trigger => trigger.Batches.Select(batch => (trigger.Module, batch)));

    /// <summary>True if no call is pending and no timed-out call is still running.</summary>
    public readonly bool IsIdle
    {
        get
        {
            foreach (var queue in queues.All)
            {
                if (queue is not { Count: 0, IsStuck: false }) return false;
            }

            return true;
        }
    }

    /// <summary>Returns when the next timer is due, in ms; null if there is none.</summary>
    public readonly long? NextDueMs(CallRegister register)
    {
        long? due = null;
        foreach (var queue in queues.All)
            if (!register.Modules.IsSuspended(queue.Name)) due = DueTimes.Earlier(due, queue.NextDueMs(!register.IsHolding));
        return due;
    }

    public ModuleQueue Of(string module)
    {
        if (!queues.TryGetValue(module, out var queue)) queues.Set(queue = new ModuleQueue(module));
        return queue;
    }

    /// <summary>True if a call on this clock is about to produce a result that later inputs of the station contain, or may set a timer.</summary>
    public readonly bool AwaitsResults(Station station, GroupClock clock)
    {
        var context = station.Context;
        foreach (var queue in queues.All)
            if (queue.IsBusy && context.IsAwaited(queue.Name, clock) && !context.Calls.Modules.IsSuspended(queue.Name)) return true;
        return false;
    }

    /// <summary>Creates the triggers of an execution plan for one cause.</summary>
    /// <param name="pending">The batches that wait for outcomes, with their modules.</param>
    /// <param name="pinned">The topic data that the cause itself supplies.</param>
    /// <param name="recordMs">The timestamp of the record that is the cause, or the time of the timer.</param>
    /// <param name="traceParent">The trace context of the record that is the cause.</param>
    /// <param name="isTick">True for an interval. After a failed dependency, it leaves no dead letter, because it would leave one at every tick.</param>
    /// <param name="timer">The name of the module's timer that is the cause.</param>
    public void Begin(
        Station station, ExecutionPlan plan, ReadOnlySpan<(string Module, PendingBatch Batch)> pending, CapturedTopic[] pinned,
        long recordMs, long nowMs,
        EventSpan? span = null, string? traceParent = null, bool isTick = false, string? timer = null)
    {
        if (plan.IsEmpty && pending.Length == 0) return;
        var steps = plan.Steps;
        var sequence = station.Context.Calls.NextTriggerId;
        var few = default(FewTriggers);
        var begun = steps.Length <= FewTriggers.Length ? few : new Trigger?[steps.Length].AsSpan();
        for (var index = 0; index < steps.Length; index++)
        {
            var step = steps[index];
            // An event-time window applies only to the module that it triggers, not to that module's dependents.
            var (own, ownSpan) = span is null || step.IsDirect ? (pinned, span) : ([], null);
            SmallList<Trigger> awaited = default;
            foreach (var dependency in step.WaitsFor)
            {
                if (begun[dependency] is { } before) awaited.Add(before);
                else own = Inputs.WithoutOutput(own, steps[dependency].Module.OutputTopic);
            }

            var planned = awaited.Count;
            if (step.IsDirect || planned > 0) own = AwaitEarlier(station, plan, step, own, ref awaited, nowMs);

            var cause = new Cause(timer is not null && step.IsDirect ? new CauseName(null, timer) : step.Cause, recordMs, ownSpan, traceParent)
            {
                Place = station.Context.Items.PlaceOf(
                    station, step.Module.Name, sequence, timer ?? ownSpan?.Start ?? "", timer is null ? null : recordMs, nowMs),
            };
            var trigger = isTick && HasFailedDependency(step) ? Skip(station, step.Module, pending, NoOutputReason, nowMs)
                : Fire(station, step, awaited, planned, pending, own, cause, nowMs);
            if (timer is not null && trigger is not null) Of(trigger.Module).MoveAhead(trigger);
            begun[index] = trigger;
        }

        for (var index = 0; index < steps.Length; index++)
            if (begun[index] is { Dependents.Count: > 0 } awaited && IsGivenUp(station, awaited, nowMs)) GiveUp(station, awaited, nowMs);

        for (var index = 0; index < pending.Length; index++)
        {
            if (plan.Find(pending[index].Module) is null)
                CallOutcomes.ReportNoResult(
                    station, pending[index].Module, pending[index].Batch,
                    "the module was removed or is not triggered by this topic", nowMs);
        }
    }

    /// <summary>
    /// Re-evaluates the waiting triggers after windows or the time have changed, and captures the input of those that are ready.
    /// </summary>
    public void Advance(Station station, long nowMs)
    {
        SkipUntriggered(station, nowMs);
        foreach (var queue in queues.All)
        {
            if (queue.WaitingCount > 0) CompleteWaiting(station, station.Context.Modules[queue.Name], queue, nowMs);
        }
        while (station.ModuleTimers?.Review(station, nowMs) == true) SkipUntriggered(station, nowMs);

        StationForecast.Advance(station);
    }

    /// <summary>Starts the next call of each module that has one ready.</summary>
    public void Start(Station station, long nowMs)
    {
        var context = station.Context;
        var mayStart = !context.Calls.IsClosed && !context.Calls.IsHolding;
        for (var hasFailed = true; hasFailed;)
        {
            hasFailed = false;
            foreach (var queue in queues.All)
            {
                if (queue.Next is { ReadyMs: 0 } next && context.ClockOf(context.Modules[queue.Name]) is { IsLagging: true } clock)
                    next.ReadyMs = clock.At(nowMs);
                if (mayStart && !context.Calls.Modules.IsSuspended(queue.Name) && queue.TakeNext(nowMs) is { } trigger)
                    hasFailed |= !TryStart(station, queue, trigger, nowMs);
            }

            // The failure is an outcome: dependent modules and the next trigger may be ready now.
            if (hasFailed) Advance(station, nowMs);
        }
    }

    /// <summary>Limits every retry delay and wait to its own duration from the current time, in case the clock was set back.</summary>
    public readonly void LimitTimers(Station station, long nowMs)
    {
        foreach (var queue in queues.All)
        {
            if (!station.Context.Modules.TryGetValue(queue.Name, out var module)) continue;
            queue.WaitUntilMs = Math.Min(queue.WaitUntilMs, nowMs + module.CallTimeoutMs);
            foreach (var trigger in queue.All)
            {
                AttemptPolicy.LimitRetryDelay(module, trigger, nowMs);
                if (trigger.IncompleteDueMs > nowMs + module.IncompleteDelayMs) trigger.IncompleteDueMs = nowMs + module.IncompleteDelayMs;
            }
        }
    }

    /// <summary>Handles the end of a call: reports the outcome to its batches or schedules a retry.</summary>
    /// <param name="releases">True if the module returned; false for a timed-out call whose code is still running.</param>
    public void Returned(Station station, Trigger trigger, CallOutcome outcome, bool releases, long nowMs)
    {
        var outputs = station.Context.Outputs;
        var module = station.Context.Modules[trigger.Module];
        var queue = Of(module.Name);
        if (trigger.HasDeletedState) (outcome, trigger.HasDeletedState) = (CallOutcome.Deferred, false);
        if (queue.HasFailed is null || outcome.Effects is not null) station.Context.Calls.Modules.Returned(module.Name, outcome.Effects is not null);
        var hasReturned = outcome.IsSuccess;
        outcome = StationEffects.Check(station, module, trigger, outcome, nowMs);
        queue.Running = null;
        queue.IsStuck = !releases;
        queue.WaitUntilMs = nowMs + module.CallTimeoutMs + (outcome.Kind == CallOutcomeKind.Deferred ? DeferredWaitMs : 0);
        station.CoreIsDirty = true;
        var isFinal = !AttemptPolicy.TryScheduleRetry(module, trigger, station.Id, outcome, nowMs, isBehind: queue is { HasFailed: true, Count: > 0 });
        CallTimes.AttemptEnded(station, trigger, outcome, nowMs);
        if (outcome.Kind != CallOutcomeKind.Deferred)
        {
            outputs.Raise(new CallEnded(
                outputs.Shard, station.Id, module.Name, outcome.Kind, outcome.Reason, isFinal,
                trigger.Captured?.NodeTimeMs ?? nowMs)
            {
                Trigger = trigger.Id, Span = trigger.Span, InputTimeMs = trigger.Captured?.TimeMs ?? nowMs, IsRefused = hasReturned && !outcome.IsSuccess,
            });
        }

        if (!isFinal)
        {
            queue.PutBack(trigger);
            return;
        }

        if (outcome.IsSuccess && queue.HasFailed != false) station.Context.Calls.Modules.Succeeded(module.Name);
        queue.HasFailed = !outcome.IsSuccess;
        Finish(station, module, trigger, outcome, nowMs);
    }

    /// <summary>Lets dependent modules stop waiting for calls that are queued behind a stuck call.</summary>
    public void TimePassed(Station station, long nowMs)
    {
        foreach (var queue in queues.All)
        {
            if (!IsOverdue(station, queue, nowMs) || queue.WaitUntilMs == ModuleQueue.GivenUp) continue;
            queue.WaitUntilMs = ModuleQueue.GivenUp;
            foreach (var trigger in queue.All.ToList()) GiveUp(station, trigger, nowMs);
        }
    }

    /// <exception cref="ShapeException">The input cannot be built.</exception>
    public static ModuleInput InputOf(Station station, ModuleConfiguration module, Trigger trigger, long nowMs)
    {
        if (module.ReadsOwnOutput) trigger.Captured = Inputs.WithLastResult(station, module, trigger, nowMs);
        var cause = new CallCause(trigger.Cause, trigger.CauseMs, Math.Max(0, nowMs - trigger.CauseMs));
        return trigger.Captured!.ToModuleInput(station.Id, trigger.Span, station.States?.Of(module.Name) ?? default, cause);
    }

    // Returns false if the input cannot be built. The call has then failed without running.
    private bool TryStart(Station station, ModuleQueue queue, Trigger trigger, long nowMs)
    {
        var context = station.Context;
        var module = context.Modules[queue.Name];
        if (AttemptPolicy.TryQueueAfterCrash(context.Calls, module, trigger))
        {
            queue.Running = null;
            queue.PutBack(trigger);
            return true;
        }

        if (trigger.RetryDueMs > 0) context.Outputs.Raise(new TimerFired(context.Outputs.Shard, "retry", station.Id));
        station.CoreIsDirty = true;
        ModuleInput input;
        try
        {
            input = InputOf(station, module, trigger, nowMs);
        }
        catch (Exception cause)
        {
            var reason = cause is ShapeException ? cause.Message : $"Cannot build the module input: {RecordFault.Describe(cause)}";
            queue.Running = null;
            context.Outputs.Raise(
                new CallEnded(
                    context.Outputs.Shard, station.Id, module.Name, CallOutcomeKind.Error, reason, true, trigger.Captured!.NodeTimeMs));
            Fail(station, module, trigger, reason, nowMs);
            return false;
        }

        AttemptPolicy.Begin(context.Calls, station, module, trigger, input, nowMs);
        return true;
    }

    // Fails a call that cannot run.
    private void Fail(Station station, ModuleConfiguration module, Trigger trigger, string reason, long nowMs)
    {
        station.CoreIsDirty = true;
        Finish(station, module, trigger, new CallOutcome(CallOutcomeKind.Error, default, reason), nowMs, isAborted: true);
    }

    // The call has no dead letter that could supply its output later, so the skipped dependents are only counted.
    private void GiveUp(Station station, Trigger trigger, long nowMs)
    {
        if (station.Context.OutputOf(station.Context.Modules[trigger.Module]) is { } output)
            NotifyDependents(station, output, trigger, false, null, nowMs, new Core.Protocol.FailedDependency { Topic = output.Name });
    }

    // A call that is queued behind a stuck call may never finish.
    private bool IsGivenUp(Station station, Trigger trigger, long nowMs) => IsOverdue(station, Of(trigger.Module), nowMs);

    private static bool IsOverdue(Station station, ModuleQueue queue, long nowMs) =>
        queue.IsStuck && queue.WaitUntilMs <= nowMs && !station.Context.Calls.Modules.IsSuspended(queue.Name);

    // Adds the calls of the dependencies that this cause does not trigger. Returns the pinned topics, without the outputs that belong to earlier data.
    private CapturedTopic[] AwaitEarlier(Station station, ExecutionPlan plan, PlanStep step, CapturedTopic[] pinned, ref SmallList<Trigger> awaited, long nowMs)
    {
        foreach (var dependency in step.Coupled)
        {
            var queue = Of(dependency.Name);
            if (queue.Last is { } last && !IsGivenUp(station, last, nowMs)) awaited.Add(last);
            else if (queue.Count > 0 || queue.LacksResult) pinned = Inputs.WithoutOutput(pinned, dependency.OutputTopic);
        }

        if (station.Context.Calls.Modules.Delayed.Count > 0) AwaitDelayed(station, plan, step, ref awaited, nowMs);
        return pinned;
    }

    // Without an outage, the calls of earlier records would have returned.
    private void AwaitDelayed(Station station, ExecutionPlan plan, PlanStep step, ref SmallList<Trigger> awaited, long nowMs)
    {
        var pipeline = station.Context.Pipeline;
        foreach (var topic in step.Module.Topics)
        {
            if (pipeline.Topics[topic].OutputOf is not { } writer || step.Module.IsNotAwaited(topic) || !pipeline.IsLocalOutput(topic)) continue;
            if (!station.Context.Calls.Modules.Delayed.Contains(writer) || plan.Find(writer) is not null) continue;
            if (Of(writer).Last is { } last && !IsGivenUp(station, last, nowMs)) awaited.Add(last);
        }
    }

    // Returns null if the module is skipped, in which case its batches immediately receive no result. The awaited calls after the
    // first `planned` ones have an earlier cause.
    private Trigger? Fire(
        Station station, PlanStep step, in SmallList<Trigger> awaited, int planned, ReadOnlySpan<(string Module, PendingBatch Batch)> pending,
        CapturedTopic[] pinned, in Cause cause, long nowMs)
    {
        var module = step.Module;
        var context = station.Context;
        if (station.IsPaused) return Skip(station, module, pending, PausedReason, nowMs);
        if (awaited.Count == 0 && !step.IsDirect) return Skip(station, module, pending, NoOutputReason, nowMs);
        // A module that is also called with an incomplete input starts its delay only after the awaited outputs have arrived.
        var skipsIncomplete = module.OnIncomplete == IncompletePolicy.Wait;
        var isOfTimer = cause.Name?.Timer is not null;
        var checksInput = !isOfTimer && (skipsIncomplete || awaited.Count == 0);
        IReadOnlyList<string> missing = checksInput ? Inputs.Missing(station, module, pinned, nowMs, awaited.Count > 0) : [];
        var staysIncomplete = missing.Count > 0 && (skipsIncomplete || Inputs.LacksResult(module, pinned, missing));
        // After a failure, the trigger becomes a dead letter, so that it can be replayed.
        if (staysIncomplete && !HasFailedDependency(step)) return Skip(station, module, pending, NotReady(missing), nowMs);

        station.CoreIsDirty = true;
        var queue = Of(module.Name);
        // Earlier triggers that this cause has completed go first, because calls start in trigger order.
        CompleteWaiting(station, module, queue, nowMs);
        var trigger = module.Coalesce == CoalescePolicy.Latest && !isOfTimer ? queue.Latest : null;
        if (trigger?.Batches.Count >= HeldBatchesMax && context.Calls.Modules.Delayed.Contains(module.Name)) trigger = null;
        if (trigger is null)
        {
            trigger = new Trigger(context.Calls.NextTrigger(), module.Name) { Span = cause.Span, IsPlanned = true };
            context.Calls.Add(trigger, station);
        }
        else
        {
            queue.Remove(trigger);
            trigger.MoveTo(CallPhase.New);
            context.Items.Untrack(station, trigger);
        }
        trigger.Cause = cause.Name;
        trigger.RecordMs = cause.TimeMs;
        trigger.Place = cause.Place;
        foreach (ref readonly var entry in pending)
        {
            if (entry.Module != module.Name) continue;
            trigger.AddBatch(entry.Batch);
            context.Outcomes.Linger.CallAdded(module.Name, entry.Batch, nowMs);
        }

        trigger.AddTrace(cause.TraceParent);
        trigger.IsRequested |= step.IsDirect;
        trigger.Pinned = pinned;
        trigger.Captured = null;
        trigger.IncompleteDueMs = missing.Count > 0 ? trigger.IncompleteDueMs ?? IncompleteDueMs(station, module, nowMs) : null;
        for (var index = 0; index < awaited.Count; index++)
        {
            var before = awaited[index];
            if (trigger.Awaits.IndexOf(before.Id) >= 0 || trigger.Awaits.IndexOf(-before.Id) >= 0) continue;
            trigger.Awaits.Add(index < planned ? before.Id : -before.Id);
            before.Dependents.Add(trigger);
        }

        foreach (var dependency in step.Coupled)
            if (Of(dependency.Name) is { Count: 0 } ended) FailedCalls.SetDependency(trigger, dependency.OutputTopic, ended.Failure);
        if (trigger.IsAwaiting || trigger.FailedDependencies is [_, ..])
        {
            trigger.Pinned = Inputs.PinAll(station, module, pinned, awaited, nowMs);
            trigger.MoveTo(CallPhase.Awaiting);
            queue.Add(trigger);
        }
        else if (missing.Count > 0)
        {
            trigger.Pinned = Inputs.PinAll(station, module, pinned, awaited, nowMs);
            queue.AddWaiting(trigger);
        }
        else
        {
            Capture(station, module, trigger, nowMs);
            queue.Add(trigger);
        }

        if (trigger.Captured is null) context.Calls.Measure(trigger);
        return trigger;
    }

    private bool HasFailedDependency(PlanStep step)
    {
        foreach (var dependency in step.Coupled)
            if (Of(dependency.Name) is { Count: 0, Failure: not null }) return true;
        return false;
    }

    private Trigger? Skip(
        Station station, ModuleConfiguration module, ReadOnlySpan<(string Module, PendingBatch Batch)> pending, string reason, long nowMs)
    {
        TrackResult(station, module, hasResult: false);
        foreach (ref readonly var entry in pending)
            if (entry.Module == module.Name) CallOutcomes.ReportNoResult(station, module.Name, entry.Batch, reason, nowMs);
        return null;
    }

    private void TrackResult(Station station, ModuleConfiguration module, bool hasResult, Core.Protocol.FailedDependency? failure = null)
    {
        if (!station.Context.Pipeline.Plans.Coupled.Contains(module.Name)) return;
        var queue = Of(module.Name);
        station.CoreIsDirty |= queue.LacksResult == hasResult || queue.Failure != failure;
        queue.LacksResult = !hasResult;
        queue.Failure = failure;
    }

    private static string NotReady(IReadOnlyList<string> missing) => "not ready: no data from " + string.Join(", ", missing);

    private static long IncompleteDueMs(Station station, ModuleConfiguration module, long nowMs) =>
        station.Context.ClockOf(module).At(nowMs) + module.IncompleteDelayMs;

    private static void Capture(Station station, ModuleConfiguration module, Trigger trigger, long nowMs)
    {
        trigger.MoveTo(CallPhase.Ready);
        trigger.Captured = Inputs.Capture(station, module, trigger, nowMs);
        trigger.Pinned = ArraySegment<CapturedTopic>.Empty;
        trigger.IncompleteDueMs = null;
        trigger.FailedDependencies = null;
        station.CoreIsDirty = true;
        station.Context.Calls.Measure(trigger);
        station.Context.Calls.Ready(module);
        station.Context.Items.Track(station, trigger);
    }

    private void CompleteWaiting(Station station, ModuleConfiguration module, ModuleQueue queue, long nowMs)
    {
        var endedCount = 0;
        for (var index = 0; index < queue.WaitingCount; index++)
        {
            var trigger = queue.Waiting(index);
            if (AwaitMissingOutputs(station, module, trigger, nowMs))
            {
                queue.EndWait(index--);
                continue;
            }

            var clock = station.Context.ClockOf(module);
            var isDue = trigger.IncompleteDueMs <= clock.TimersAt(nowMs);
            if (!isDue && Inputs.Missing(station, module, trigger.Pinned, nowMs).Count > 0)
            {
                station.Timers.Wake(station, clock, trigger.IncompleteDueMs ?? DueTimes.Never);
                continue;
            }

            if (isDue) station.Context.Outputs.Raise(new TimerFired(station.Context.Outputs.Shard, "incomplete", station.Id));
            queue.EndWait(index--);
            // The items of the call follow whatever has ended its wait.
            trigger.Place = station.Context.Items.PlaceAfterWait(station, module.Name, endedCount++, nowMs);
            Capture(station, module, trigger, nowMs);
            Inputs.PinForDependents(station, trigger, nowMs);
        }
    }

    // A missing topic that arrives may cause a call of a dependency. The trigger keeps that data and waits for that call, so that both belong together.
    private bool AwaitMissingOutputs(Station station, ModuleConfiguration module, Trigger trigger, long nowMs)
    {
        SmallList<Trigger> awaited = default;
        foreach (var dependency in station.Context.Pipeline.Plans.CoupledTo(module))
        {
            var isPinned = Inputs.Find(trigger.Pinned, dependency.OutputTopic) is not null;
            if (!isPinned && Of(dependency.Name).Last is { } last && !IsGivenUp(station, last, nowMs)) awaited.Add(last);
        }

        if (awaited.Count == 0) return false;
        foreach (var before in awaited)
        {
            trigger.Awaits.Add(-before.Id);
            before.Dependents.Add(trigger);
        }

        trigger.Pinned = Inputs.PinAll(station, module, trigger.Pinned, awaited, nowMs);
        trigger.MoveTo(CallPhase.Awaiting);
        trigger.IncompleteDueMs = null;
        trigger.IsInputSaved = false;
        station.CoreIsDirty = true;
        station.Context.Calls.Measure(trigger);
        Inputs.PinForDependents(station, trigger, nowMs);
        return true;
    }

    // Handles a final outcome: reports it, stores the output, and notifies the dependent triggers.
    private void Finish(Station station, ModuleConfiguration module, Trigger trigger, CallOutcome outcome, long nowMs, bool isAborted = false)
    {
        trigger.MoveTo(CallPhase.Ended);
        station.Context.Calls.Remove(trigger);
        station.Context.Items.Untrack(station, trigger);
        // A result that is too large to send is reported as an error, so it must have no effects either.
        var isTooLarge = station.Context.Outcomes.IsTooLarge(outcome.Json);
        if (outcome.IsSuccess && !isTooLarge) StationEffects.Apply(station, module, trigger, outcome, nowMs);
        station.ModuleTimers?.CallEnded(trigger);
        if (module.Forecast is not null && outcome.Kind == CallOutcomeKind.Result)
            StationForecast.Add(station, module, trigger, outcome, nowMs);
        var alone = CallOutcomes.Report(station, module, trigger, outcome, nowMs);
        var failure = FailedCalls.Record(station, module, trigger, outcome, isAborted, nowMs);
        if (queues.TryGetValue(module.Name, out var queue)) queue.LastCall = EndedCall.Of(outcome, isTooLarge, nowMs);
        if (station.Context.OutputOf(module) is not { } output)
        {
            if (outcome.Kind == CallOutcomeKind.Result) Of(module.Name).LastResult = outcome.Json;
            return;
        }

        var isNew = outcome.Kind == CallOutcomeKind.Result && station.StoreResult(output, outcome.Json, nowMs);
        TrackResult(station, module, isNew, failure);
        NotifyDependents(station, output, trigger, isNew, alone, nowMs, failure);
        if (isNew && !trigger.IsPlanned) Begin(station, station.Context.Pipeline.Plans.Of(output.Name), [], [], trigger.RecordMs, nowMs);
    }

    /// <summary>Notifies the triggers that wait for a module's output.</summary>
    /// <param name="isNew">True if this call produced the output; false if it produced none.</param>
    /// <param name="alone">The origin of the output record, if the result was produced without a batch.</param>
    /// <param name="failure">Set if the call has failed, or was skipped because of a failed call.</param>
    private void NotifyDependents(
        Station station, TopicConfiguration output, Trigger finished, bool isNew, Origin? alone, long nowMs, Core.Protocol.FailedDependency? failure = null)
    {
        var context = station.Context;
        foreach (var trigger in finished.Dependents)
        {
            var isSameCause = trigger.Awaits.Remove(finished.Id);
            if (!isSameCause && !trigger.Awaits.Remove(-finished.Id)) continue;
            var reader = context.Modules[trigger.Module];
            if (finished.Place is { } place && trigger.Place?.Precedes(place) == true) trigger.Place = place;
            trigger.IsRequested |= isSameCause && isNew && context.Pipeline.Triggers(output.Name, reader);
            var needsThisResult = isSameCause || context.Pipeline.Plans.IsCoupled(reader, finished.Module);
            // A coalesced call that an earlier result has requested keeps that result, unless its input has data of the later record.
            var isLatestValid = isNew || !needsThisResult || (failure is null && !context.Pipeline.Plans.SharesRecords(reader, finished.Module));
            Inputs.PinOutput(station, trigger, output.Name, isLatestValid, nowMs);
            trigger.IsInputSaved = false;
            if (isNew || failure is not null) FailedCalls.SetDependency(trigger, output.Name, needsThisResult ? failure : null);
            if (isSameCause && trigger.Batches.Count == 0 && reader.Batch.Kind == BatchKind.Record && BatchAfter(output, finished, alone) is { } batch)
            {
                context.Outcomes.OpenLocalBatch(reader.Name, batch, station.Id, false, nowMs);
                trigger.AddBatch(batch);
            }

            if (!trigger.IsAwaiting) Complete(station, reader, Of(reader.Name), trigger, nowMs);
        }
    }

    // Runs when every awaited output has arrived or will never arrive.
    private void Complete(Station station, ModuleConfiguration module, ModuleQueue queue, Trigger trigger, long nowMs)
    {
        station.CoreIsDirty = true;
        // Outcomes are reported in order, because dependents must see the result of an earlier call as the latest result.
        if (trigger.IsSkipped && queue.Skippable != trigger) return;
        var missing = trigger.IsSkipped || trigger.IsOfTimer ? [] : Inputs.Missing(station, module, trigger.Pinned, nowMs);
        if (!trigger.IsSkipped && missing.Count == 0)
        {
            Capture(station, module, trigger, nowMs);
            return;
        }

        queue.Remove(trigger);
        var lacksResult = trigger.IsSkipped || Inputs.LacksResult(module, trigger.Pinned, missing);
        if (!lacksResult && module.OnIncomplete == IncompletePolicy.Call)
        {
            trigger.IncompleteDueMs = IncompleteDueMs(station, module, nowMs);
            queue.AddWaiting(trigger);
            return;
        }

        Finish(station, module, trigger, new CallOutcome(CallOutcomeKind.Nothing, default, lacksResult ? NoOutputReason : NotReady(missing)), nowMs);
    }

    private void SkipUntriggered(Station station, long nowMs)
    {
        // One outcome may unblock another queue.
        for (var found = true; found;)
        {
            found = false;
            foreach (var queue in queues.All)
            {
                for (; queue.Skippable is { } trigger; found = true)
                    Complete(station, station.Context.Modules[queue.Name], queue, trigger, nowMs);
            }
        }
    }

    // A call that no record triggered has no batch. Its dependents use the batch of the output that triggered them first.
    private static PendingBatch? BatchAfter(TopicConfiguration output, Trigger finished, Origin? alone) =>
        alone is { } origin ? new PendingBatch($"{output.Name}:{origin}", new SourcePartition(output.Name, 0, origin.Partition), origin.Sequence, null, true)
        {
            TraceParent = finished.Traces.Newest,
            RecordMs = finished.RecordMs,
        }
        : finished.Batches is [{ IsHome: true } pending] ? pending : null;

    /// <summary>What a new trigger takes from its cause.</summary>
    private readonly record struct Cause(CauseName? Name, long TimeMs, EventSpan? Span, string? TraceParent)
    {
        public CallPlace? Place { get; init; }
    }

    [InlineArray(Length)]
    private struct FewTriggers
    {
        public const int Length = 8;

        private Trigger? first;
    }
}
