using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Batches;
using Analytics.Actors.Engine.Shards;

namespace Analytics.Actors.Engine.Views;

/// <summary>A pending call of a batch handler.</summary>
/// <param name="State"><c>running</c>, <c>retry</c> or <c>queued</c>.</param>
internal readonly record struct PendingHandlerCall(
    string Handler, string BatchId, int Revision, int ExpectedCount, int ReportedCount, long CreatedMs, string State);

/// <summary>What a query can read of the batches of a shard.</summary>
internal readonly struct ReadOnlyBatches(Shard shard)
{
    /// <summary>The batches that are open or held.</summary>
    public IEnumerable<ReadOnlyBatch> Unfinished => shard.Batches.Batches.Values.Select(batch => new ReadOnlyBatch(batch));

    public int UnfinishedCount => shard.Batches.Batches.Count;

    /// <summary>The finished batches that are retained for late outcomes.</summary>
    public IEnumerable<ReadOnlyBatch> Finished => shard.Batches.Finished.Values.Select(batch => new ReadOnlyBatch(batch));

    /// <inheritdoc cref="BatchRegister.WaitingRevisions"/>
    public int WaitingRevisions => shard.Batches.WaitingRevisions;

    public long LateOutcomes => shard.Batches.LateOutcomes;

    /// <summary>True if a batch handler that is not suspended still has to handle replayed results.</summary>
    public bool IsHandlingReplays
    {
        get
        {
            var modules = shard.Calls.Modules;
            return shard.Handlers.Queues.Any(queue => !modules.IsSuspended(queue.Name) && queue.Calls.Any(call => call.Trigger.IsReplay));
        }
    }

    public IEnumerable<PendingHandlerCall> HandlerCalls =>
        from queue in shard.Handlers.Queues
        from call in queue.Calls
        select new PendingHandlerCall(
            queue.Name, call.BatchId, call.State.Revision, call.State.ExpectedCount, call.State.ReportedCount, call.State.CreatedMs, queue.StateOf(call));
}

/// <summary>What a query can read of one batch.</summary>
internal readonly struct ReadOnlyBatch(Batch batch)
{
    public string Module => batch.Key.Module;

    public string BatchId => batch.Key.BatchId;

    public int Revision => batch.Revision;

    public bool IsOpen => batch.IsOpen;

    public bool IsFinished => batch.IsFinished;

    public bool HasAllOutcomes => batch.HasAllOutcomes;

    public int ExpectedCount => batch.ExpectedCount;

    public int ReportedCount => batch.ReportedCount;

    public long OpenedMs => batch.OpenedMs;

    public long DeadlineMs => batch.DeadlineMs;

    public long EndedMs => batch.EndedMs;

    public long RetainedUntilMs => batch.RetainedUntilMs;

    /// <summary>The stations whose outcomes have not arrived.</summary>
    public IEnumerable<string> Awaited => batch.Expected.Where(expected => expected.IsAwaited).Select(expected => expected.Station);

    /// <summary>The shard that delays an overdue batch, with its cause. Null if the batch has not asked the shards.</summary>
    public (int Shard, OutcomeDelay Delay, string Module, long OwnMs)? Delay =>
        batch.Wait?.Reason is var (shard, status) ? (shard, status.Delay, status.DelayedModule, status.OwnMs) : null;
}
