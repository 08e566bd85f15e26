using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Batches;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Stations;
using Google.Protobuf;

namespace Analytics.Actors.Engine.Handlers;

/// <summary>The pending batch handler calls of one shard, with one queue per module.</summary>
/// <remarks>Invariant: a call is stored by the checkpoint that ends its batch revision, and is deleted by the checkpoint that holds its
/// upload or its dead letter. Each revision therefore has one final outcome, however often the handler runs. A call starts only after it is
/// stored, so every attempt for a batch revision has the same input, and a handler can deduplicate its side effects by batch id and
/// revision.</remarks>
internal sealed class BatchHandlers : IBatchHandlers, IShardTimers
{
    private readonly PipelineConfiguration pipeline;
    private readonly ShardOutputs outputs;
    private readonly CallRegister register;
    private readonly HandlerRows rows;
    private readonly HandlerOutcomes outcomes;
    private readonly HandlerQueue[] queues;
    private readonly Dictionary<string, HandlerQueue> queuesByModule = new(StringComparer.Ordinal);

    // The restored calls that are not in a queue yet.
    private readonly Queue<HandlerCall> restored = [];

    public BatchHandlers(ShardSettings settings, ShardOutputs outputs, CallRegister register)
    {
        pipeline = settings.Pipeline;
        this.outputs = outputs;
        this.register = register;
        rows = new HandlerRows(settings.HasStore);
        outcomes = new HandlerOutcomes(outputs, this);
        foreach (var module in pipeline.Modules.Values.Where(module => module is { Enabled: true, Handler: not null }))
            queuesByModule.Add(module.Name, new HandlerQueue(module, register, rows, outcomes));
        queues = [.. queuesByModule.Values];
    }

    /// <summary>Receives each batch of which a live revision has become a dead letter.</summary>
    public Action<BatchKey>? OnRevisionLost { get; set; }

    public IReadOnlyList<HandlerQueue> Queues => queues;

    public int PendingCount => queues.Sum(queue => queue.Calls.Count);

    public bool IsDirty => rows.IsDirty;

    /// <summary>See <see cref="HandlerRows.IsUrgent"/>.</summary>
    public bool IsUrgent => rows.IsUrgent;

    /// <summary>The size of the results that wait for handlers.</summary>
    public long Bytes
    {
        get
        {
            var bytes = 0L;
            foreach (var queue in queues) bytes += queue.Bytes;
            return bytes;
        }
    }

    /// <summary>When the next call may start, in ms; null if none waits for the time.</summary>
    public long? NextDueMs
    {
        get
        {
            long? due = null;
            foreach (var queue in queues) due = DueTimes.Earlier(due, queue.NextDueMs);
            return due;
        }
    }

    public long Add(ModuleConfiguration module, Batch batch, byte[] upload, TraceParents traces, long nowMs) =>
        Add(new HandlerCallState
        {
            Module = module.Name,
            OutputTopic = module.OutputTopic,
            Batch = BatchStateMessage.ToMessage(batch.Opening with { TraceParent = null, RecordMs = 0 }),
            Station = batch.Opening.IsHome ? batch.Expected.First().Station : "",
            Revision = batch.Revision,
            ExpectedCount = batch.ExpectedCount,
            ReportedCount = batch.ReportedCount,
            Upload = UnsafeByteOperations.UnsafeWrap(upload),
            TraceParents = { traces.All },
        }, nowMs);

    /// <summary>Queues the call of a dead letter again, behind the calls that are pending.</summary>
    public void Replay(DeadLetter deadLetter, long nowMs) => Add(deadLetter.Source.Topic, deadLetter.Bytes, deadLetter.Id, nowMs);

    /// <summary>Queues a call for an upload whose batch no longer exists.</summary>
    public void Add(string outputTopic, ReadOnlyMemory<byte> json, DeadLetterId? replayOf, long nowMs)
    {
        // A result may be nested 64 levels deep, and the upload adds two levels.
        using var document = JsonDocument.Parse(json, UploadJson.Options);
        var upload = document.RootElement;
        var expected = upload.GetProperty("expected_count").GetInt32();
        Add(new HandlerCallState
        {
            Module = upload.GetProperty("module").GetString(),
            OutputTopic = outputTopic,
            Batch = new OpenBatch { BatchId = upload.GetProperty("batch_id").GetString() },
            Revision = upload.GetProperty("revision").GetInt32(),
            ExpectedCount = expected,
            ReportedCount = expected - upload.GetProperty("missing").GetArrayLength(),
            Upload = UnsafeByteOperations.UnsafeWrap(json),
            ReplayOf = $"{replayOf}",
        }, nowMs);
    }

    /// <summary>
    /// Restores the calls that a takeover has read. Calls whose handler was removed end now, so that no later upload overtakes them. The
    /// other calls start with <see cref="StartDue"/>.
    /// </summary>
    public void Restore(IEnumerable<EntityState> entities, long nowMs)
    {
        foreach (var call in rows.Load(entities.Where(row => row.Kind == EntityKind.HandlerCall), register)) restored.Enqueue(call);
        while (restored.TryDequeue(out var next)) Enqueue(next, nowMs);
    }

    public void RevisionLost(BatchKey batch, BatchRevision lost)
    {
        if (lost.IsRecomputed) return;
        OnRevisionLost?.Invoke(batch);
        foreach (var call in restored.Concat(queuesByModule.GetValueOrDefault(batch.Module)?.Calls ?? []))
        {
            var isLater = call.BatchId == batch.BatchId && call.State.Module == batch.Module && call.State.Revision > lost.Number;
            if (isLater && call.TryMarkIncomplete()) rows.Change(call);
        }
    }

    void IShardTimers.TimePassed(long nowMs) => StartDue(nowMs);

    public void StartDue(long nowMs)
    {
        foreach (var queue in queues) queue.Start(nowMs);
    }

    /// <summary>See <see cref="HandlerQueue.LimitTimers"/>.</summary>
    public void ClockSetBack(long byMs, long nowMs)
    {
        foreach (var queue in queues) queue.LimitTimers(nowMs);
    }

    /// <summary>See <see cref="HandlerQueue.Interrupt"/>.</summary>
    public void Interrupt()
    {
        foreach (var queue in queues) queue.Interrupt();
    }

    public void TakeChanged(List<EntityState> entities) => rows.TakeChanged(entities);

    /// <summary>Lets the calls that the checkpoint has stored start with the next <see cref="StartDue"/>.</summary>
    public void Committed() => rows.Committed();

    private long Add(HandlerCallState state, long nowMs)
    {
        state.Sequence = register.NextTrigger();
        state.CreatedMs = nowMs;
        var call = new HandlerCall(HandlerRows.KeyOf(outputs.Shard, state.Sequence), state, state.Sequence);
        outputs.Raise(new HandlerCallQueued(outputs.Shard, state.Module, call.BatchId, state.Revision, state.Upload.Memory));
        rows.Change(call);
        Enqueue(call, nowMs);
        return state.Sequence;
    }

    private void Enqueue(HandlerCall call, long nowMs)
    {
        if (queuesByModule.TryGetValue(call.State.Module, out var queue))
        {
            queue.Add(call);
            return;
        }

        rows.Delete(call);
        outcomes.FinishWithoutHandler(
            call, pipeline.Modules.GetValueOrDefault(call.State.Module) is { Enabled: true } module ? module : null, nowMs);
    }
}
