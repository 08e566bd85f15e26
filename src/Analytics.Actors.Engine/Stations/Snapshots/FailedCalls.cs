using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Batches;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using Google.Protobuf;

namespace Analytics.Actors.Engine.Stations.Snapshots;

/// <summary>Keeps failed calls as dead letters, with everything that a replay needs.</summary>
/// <remarks>
/// Invariant: the checkpoint that has the outcome of a failed call also has its dead letter. A skipped dependent gets its own dead letter, because it can end
/// much later, after its other dependencies and its earlier calls.
/// </remarks>
internal static class FailedCalls
{
    // Each topic of a module has its own windows.
    private const int SupersededMax = 4;

    /// <summary>Handles a final outcome. If the call has failed or was skipped because of a failure, returns the reference for its dependents.</summary>
    /// <param name="isAborted">True if the node has failed the call, and not the module.</param>
    public static FailedDependency? Record(Station station, ModuleConfiguration module, Trigger trigger, in CallOutcome outcome, bool isAborted, long nowMs)
    {
        if (!outcome.IsSuccess || trigger.FailedDependencies is [_, ..]) return Keep(station, module, trigger, outcome, isAborted, nowMs);
        var context = station.Context;
        if (outcome.Kind == CallOutcomeKind.Result && context.Outputs.DeadLetters.FailedWindowMs > 0 && !context.Outcomes.IsTooLarge(outcome.Json))
            Supersede(station, trigger, nowMs);
        return null;
    }

    /// <summary>Returns the windows of a call. A coalesced call can have several.</summary>
    public static SmallList<ResultWindow> WindowsOf<T>(string module, EventSpan? span, T batches)
        where T : IReadOnlyList<PendingBatch>
    {
        SmallList<ResultWindow> windows = default;
        if (span is { } own) windows.Add(new($"{module}:{own.Start}", own.StartMs));
        for (var index = 0; index < batches.Count; index++)
            if (batches[index] is { WindowStartMs: { } startMs, BatchId: var id }) windows.Add(new(id, startMs));
        return windows;
    }

    /// <param name="failure">Null if the trigger no longer lacks the output.</param>
    public static void SetDependency(Trigger trigger, string output, FailedDependency? failure)
    {
        for (var index = (trigger.FailedDependencies?.Count ?? 0) - 1; index >= 0; index--)
            if (trigger.FailedDependencies![index].Topic == output) trigger.FailedDependencies.RemoveAt(index);
        if (failure is not null) (trigger.FailedDependencies ??= []).Add(failure);
    }

    /// <summary>Returns true if dependents may see earlier results. With the default declaration, each result replaces the whole window.</summary>
    public static bool HasOutputHistory(PipelineConfiguration pipeline, ModuleConfiguration module) =>
        !pipeline.Plans.ReadersOf(module.OutputTopic).IsEmpty
        && pipeline.Topics[module.OutputTopic] is not { Mode: UpdateMode.Append, Shape: ShapeKind.Flat or ShapeKind.Fields, Window: 1 };

    private static FailedDependency Keep(Station station, ModuleConfiguration module, Trigger trigger, in CallOutcome outcome, bool isAborted, long nowMs)
    {
        var outputs = station.Context.Outputs;
        // A consumer learns of any other failure from the upload of its batch.
        var isPublished = isAborted || (!outcome.IsSuccess && trigger.Batches.Count == 0);
        var first = trigger.Batches is [var oldest, ..] ? oldest : new PendingBatch("", new SourcePartition(module.OutputTopic, 0, 0), -1);
        var reason = outcome.IsSuccess ? SkipReason(station, trigger) : new Rejection(DeadLetter.CallFailed, $"{module.Name}: {outcome.Reason}");
        var notice = DeadLetter.Of(first.Source, first.Offset, 0, station.Id, reason, default, nowMs) with { TraceParent = trigger.Traces.Newest };
        if (!outputs.Settings.HasStore)
        {
            if (isPublished) outputs.Reject(notice);
            return new FailedDependency { Topic = module.OutputTopic };
        }

        var windows = WindowsOf(module.Name, trigger.Span, trigger.Batches);
        var windowMs = windows.Select(window => window.StartMs).DefaultIfEmpty().Max();
        outputs.DeadLetters.FailedWindowMs = Math.Max(outputs.DeadLetters.FailedWindowMs, windowMs);
        station.Calls.Of(module.Name).SupersededWindows = null;
        var batchId = trigger.Batches is [.., var newest] ? newest.BatchId : windows is [var span] ? span.Id : "";
        var bytes = Save(station, module, trigger, nowMs).ToByteArray();
        var causes = (trigger.FailedDependencies ?? []).SelectMany(dependency => dependency.DeadLetters).Distinct().ToList();
        var recordMs = trigger.Batches is [.., { RecordMs: > 0 } last] ? last.RecordMs : trigger.RecordMs > 0 ? trigger.RecordMs : nowMs;
        var firstRecordMs = first.RecordMs > 0 ? Math.Min(first.RecordMs, recordMs) : recordMs;
        var kept = outputs.DeadLetters.Add(DeadLetter.Of(first.Source, first.Offset, 0, station.Id, reason, bytes, nowMs) with
        {
            RecordTimestampMs = recordMs,
            Call = new CallDetails(module.Name, batchId, outcome.Version ?? "", firstRecordMs)
            {
                Causes = CallDetails.ParseIds(causes), Windows = [.. windows.Select(window => window.Id).Distinct()], WindowMs = windowMs,
            },
        });
        if (isPublished) outputs.Publish(notice.ForStorage(kept.Id!.Value));
        return new FailedDependency { Topic = module.OutputTopic, DeadLetters = { $"{kept.Id}", causes } };
    }

    private static Rejection SkipReason(Station station, Trigger trigger)
    {
        var modules = trigger.FailedDependencies!.Select(failed => station.Context.Pipeline.Topics.GetValueOrDefault(failed.Topic)?.OutputOf ?? failed.Topic);
        return new Rejection(DeadLetter.CallSkipped, $"{trigger.Module}: skipped for lack of a result of {string.Join(" and ", modules)}");
    }

    private static void Supersede(Station station, Trigger trigger, long nowMs)
    {
        // The first result of an event-time window has no predecessor.
        if (trigger.Span is { Revision: <= 1 }) return;
        var outputs = station.Context.Outputs;
        var deadLetters = outputs.DeadLetters;
        foreach (var window in WindowsOf(trigger.Module, trigger.Span, trigger.Batches))
        {
            if (window.StartMs > deadLetters.FailedWindowMs) continue;
            var known = station.Calls.Of(trigger.Module).SupersededWindows ??= [];
            if (known.Contains(window.Id)) continue;
            if (known.Count == SupersededMax) known.Dequeue();
            known.Enqueue(window.Id);
            var last = new DeadLetterId(outputs.Shard, deadLetters.LastNumber);
            deadLetters.Change(new CallsSuperseded(station.Id, trigger.Module, window, deadLetters.FailedWindowMs, last, nowMs));
        }
    }

    private static KeptCallState Save(Station station, ModuleConfiguration module, Trigger trigger, long nowMs)
    {
        if (trigger.Captured is null)
        {
            trigger.Captured = Inputs.Capture(station, module, trigger, nowMs);
            if (module.ReadsOwnOutput) trigger.Captured = Inputs.WithLastResult(station, module, trigger, nowMs);
        }

        var output = HasOutputHistory(station.Context.Pipeline, module) ? station.Windows.Find(module.OutputTopic) : null;
        return new KeptCallState
        {
            Call = new TriggerState
            {
                Batches = { trigger.Batches.Select(batch => BatchStateMessage.ToMessage(batch)) },
                CapturedMs = trigger.Captured.TimeMs,
                Topics = { trigger.Captured.Topics.Select(captured => SavedFragments.SaveTopic(captured, module.Forecast)) },
                SpanStartMs = trigger.Span?.StartMs ?? 0,
                SpanEndMs = trigger.Span?.EndMs ?? 0,
                SpanRevision = trigger.Span?.Revision ?? 0,
                RecordMs = trigger.CauseMs,
                Topic = trigger.Cause?.Topic ?? "",
                Timer = trigger.Cause?.Timer ?? "",
                Unrequested = !trigger.IsRequested,
                FailedDependencies = { trigger.FailedDependencies ?? [] },
            },
            State = UnsafeByteOperations.UnsafeWrap(station.States?.Of(module.Name) ?? default),
            OutputWindow = UnsafeByteOperations.UnsafeWrap(output is { IsEmpty: false } ? output.Save() : []),
            HasCrashed = AttemptPolicy.CrashFailureOf(module, trigger) is not null,
            FailedWindowMs = station.Context.Outputs.DeadLetters.FailedWindowMs,
        };
    }
}
