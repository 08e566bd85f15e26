using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Batches;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Engine.Handlers;

/// <summary>Turns the outcome of a handler call into an upload, a dead letter or nothing, and reports it to observers.</summary>
internal sealed class HandlerOutcomes(ShardOutputs outputs, IBatchHandlers handlers)
{
    public void Retry(HandlerCall call, in CallOutcome outcome) => Report(call, outcome.Kind, outcome.Reason, false);

    public void Finish(HandlerCall call, ModuleConfiguration module, in CallOutcome outcome, long nowMs)
    {
        switch (outcome)
        {
            case { Kind: CallOutcomeKind.Result }:
                Upload(call, module.OutputTopic, outcome.Json.ToArray(), nowMs);
                break;
            case { Kind: CallOutcomeKind.Nothing, Reason: CallOutcome.NoCode }:
                Fail(call, CallOutcomeKind.Error, CallOutcome.NoHandler, nowMs);
                break;
            case { Kind: CallOutcomeKind.Nothing }:
                Report(call, outcome.Kind, outcome.Reason, true);
                break;
            default:
                Fail(call, outcome.Kind, outcome.Reason, nowMs);
                break;
        }
    }

    /// <summary>Ends a call whose handler the pipeline no longer has.</summary>
    /// <param name="module">The module, which then sends its ordinary upload. Null if the module was removed or disabled.</param>
    public void FinishWithoutHandler(HandlerCall call, ModuleConfiguration? module, long nowMs)
    {
        if (module is null) Fail(call, CallOutcomeKind.Error, "the module was removed or disabled", nowMs);
        else Finish(call, module, new CallOutcome(CallOutcomeKind.Result, call.State.Upload.Memory, ""), nowMs);
    }

    private void Upload(HandlerCall call, string topic, byte[] payload, long nowMs)
    {
        var upload = new BatchUpload(topic, call.BatchId, payload, call.ReadRevision(), UploadVersion.Read(call.State.Upload.Memory), call.Trigger.Traces);
        if (outputs.FindExcess(topic, upload.RecordBytes) is { } excess)
        {
            Fail(call, CallOutcomeKind.Error, $"the returned value {excess}", nowMs);
            return;
        }

        Report(call, CallOutcomeKind.Result, "", true);
        upload.SendWhole(outputs, nowMs);
    }

    private void Fail(HandlerCall call, CallOutcomeKind kind, string why, long nowMs)
    {
        var state = call.State;
        Report(call, kind, why, true);
        handlers.RevisionLost(new BatchKey(state.Module, call.BatchId), call.ReadRevision());
        // The brokers may still reject an earlier revision, and a dead letter cannot be changed then.
        if (state.Revision > 1 && HasPendingUpload(call)) call.TryMarkIncomplete();
        var reason = new Rejection(DeadLetter.HandlerFailed, $"{call.Trigger.Module} failed for batch {call.BatchId}, revision {state.Revision}: {why}");
        outputs.Reject(DeadLetter.Of(new SourcePartition(state.OutputTopic, 0, 0), -1, 0, "", reason, state.Upload.Memory, nowMs) with
        {
            TraceParent = call.Trigger.Traces.Newest,
            ReplayOf = DeadLetterId.TryParse(state.ReplayOf, out var replayed) ? replayed : null,
        });
    }

    private bool HasPendingUpload(HandlerCall call) => outputs.Outbox.PendingFor(destination => destination.Topic == call.State.OutputTopic)
        .Any(entry => entry.Headers.Contains(new(Header.Batch, call.BatchId)));

    private void Report(HandlerCall call, CallOutcomeKind kind, string reason, bool isFinal) => outputs.Raise(
        new HandlerCallEnded(outputs.Shard, call.State.Module, call.BatchId, call.State.Revision, kind, reason, isFinal, call.State.CreatedMs));
}
