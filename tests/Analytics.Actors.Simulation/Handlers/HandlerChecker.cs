using System.Text;
using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Checks batch handlers against the committed checkpoints. Each queued call ends exactly once, and the calls of a module and shard end in order.
/// The checkpoint that ends a call holds the handler's value for the queued results, or a dead letter with those results, or nothing. A module with
/// a handler uploads nothing else.
/// </summary>
internal sealed class HandlerChecker(Cluster cluster)
{
    private readonly List<(int Number, HandlerCallQueued Call)> pending = [];
    private readonly Dictionary<(string Module, ShardId Queued, ShardId Ended), int> lastEnded = [];
    private readonly Dictionary<string, int> revisions = new(StringComparer.Ordinal);
    private readonly HashSet<(string Module, string BatchId)> failedBatches = [];
    private int queuedCount;

    public void Verify()
    {
        foreach (var entry in cluster.Store.Timeline.OfType<Committed>())
        {
            var pipeline = HandlerWorkload.PipelineOf(entry.Checkpoint.Version);
            foreach (var name in (string[])[HandlerWorkload.ByRecord, HandlerWorkload.ByWindow]) Check(entry, pipeline.Modules[name]);
        }

        foreach (var (_, call) in pending) Report(call.BatchId, $"the handler call for revision {call.Revision} of {call.Module} never ended");
    }

    // The value of the simulated handler is the text of its input.
    private static string ValueFor(HandlerCallQueued call)
    {
        var upload = JsonElement.Parse(call.Upload.Span);
        var input = ((string[])["batch_id", "expected_count", "failed", "missing", "module", "results", "revision", "version"])
            .Select(name => $"{name}={(upload.TryGetProperty(name, out var value) ? value : upload.GetProperty("stations")).GetRawText()}");
        return JsonSerializer.Serialize(new Dictionary<string, string> { [$"{call.Module}.handler_saw"] = string.Join(";", input) });
    }

    private void Check(Committed entry, ModuleConfiguration module)
    {
        var uploads = new Queue<OutboxEntry>(entry.Checkpoint.OutboxAdded.Where(added => added.Destination.Topic == module.OutputTopic));
        foreach (var happened in entry.Events)
        {
            if (happened is HandlerCallQueued queued && queued.Module == module.Name) pending.Add((++queuedCount, queued));
            if (happened is not HandlerCallEnded { IsFinal: true } ended || ended.Module != module.Name || End(ended) is not { } call) continue;
            if (ended.Outcome == CallOutcomeKind.Result) CheckUpload(call, module, uploads);
            else if (ended.Outcome != CallOutcomeKind.Nothing) CheckFailure(call, entry.Checkpoint);
        }

        foreach (var upload in uploads)
        {
            var batch = Encoding.UTF8.GetString(upload.Key!);
            if (module.Handler is not null) Report(batch, $"{module.Name} sent an upload that no handler call returned");
            else CountRevision(module.Name, batch, JsonElement.Parse(upload.Value).GetProperty("revision").GetInt32());
        }
    }

    private void CheckFailure(HandlerCallQueued call, ShardCheckpoint checkpoint)
    {
        failedBatches.Add((call.Module, call.BatchId));
        var kept = checkpoint.DeadLettersAdded.Where(deadLetter => deadLetter.Reason.Code == DeadLetter.HandlerFailed);
        if (!kept.Any(deadLetter => WithoutFlag(deadLetter.Bytes) == WithoutFlag(call.Upload)))
            Report(call.BatchId, $"{call.Module}.handler failed, and no dead letter holds the results");
    }

    // The field "complete" changes if an earlier revision of the batch is lost.
    private static string WithoutFlag(ReadOnlyMemory<byte> upload) =>
        string.Join(',', JsonElement.Parse(upload.Span).EnumerateObject().Where(field => field.Name != "complete"));

    private HandlerCallQueued? End(HandlerCallEnded ended)
    {
        var index = pending.FindIndex(item => (item.Call.Module, item.Call.BatchId, item.Call.Revision) == (ended.Module, ended.BatchId, ended.Revision));
        if (index < 0)
        {
            Report(ended.BatchId, $"the handler call for revision {ended.Revision} of {ended.Module} ended twice");
            return null;
        }

        var (number, call) = pending[index];
        pending.RemoveAt(index);
        var key = (call.Module, call.Shard, ended.Shard);
        if (lastEnded.GetValueOrDefault(key) > number) Report(call.BatchId, $"a later call of {ended.Handler} overtook the call for revision {call.Revision}");
        lastEnded[key] = number;
        cluster.Checkers.Uploads += ended.Outcome == CallOutcomeKind.Result ? 1 : 0;
        cluster.Checkers.Revisions += ended is { Outcome: CallOutcomeKind.Result, Revision: > 1 } ? 1 : 0;
        CountRevision(call.Module, call.BatchId, call.Revision);
        return call;
    }

    private void CheckUpload(HandlerCallQueued call, ModuleConfiguration module, Queue<OutboxEntry> uploads)
    {
        var isComplete = JsonElement.Parse(call.Upload.Span).GetProperty("complete").GetBoolean() && !failedBatches.Contains((call.Module, call.BatchId));
        bool HasValue(OutboxEntry sent) =>
            module.Handler is null ? WithoutFlag(sent.Value) == WithoutFlag(call.Upload) : Encoding.UTF8.GetString(sent.Value) == ValueFor(call);
        if (!uploads.TryDequeue(out var upload) || !HasValue(upload))
            Report(call.BatchId, $"the upload for revision {call.Revision} of {call.Module} is not the value for the batch's results");
        else if (Encoding.UTF8.GetString(upload.Key!) != call.BatchId || !upload.Headers.Contains(KeyValuePair.Create(Header.Batch, call.BatchId)))
            Report(call.BatchId, $"the upload of {call.Module} lacks the batch id in its key or header");
        else if (!upload.Headers.Contains(KeyValuePair.Create(Header.Revision, $"{call.Revision}"))
            || !upload.Headers.Contains(KeyValuePair.Create(Header.Complete, isComplete ? "true" : "false")))
            Report(call.BatchId, $"the headers of revision {call.Revision} of {call.Module} differ from those of its batch");
    }

    // An event-time window may open again and restart its revisions, but the batch of a record cannot.
    private void CountRevision(string module, string batch, int revision)
    {
        if (module != HandlerWorkload.ByRecord) return;
        var last = revisions.GetValueOrDefault(batch);
        if (revision <= last) Report(batch, $"revision {revision} of {module} ended after revision {last}");
        revisions[batch] = revision;
    }

    private void Report(string batch, string text) => cluster.Checkers.Report(new Finding($"batch {batch}: {text}", batch));
}
