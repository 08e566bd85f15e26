using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Engine.Batches;

/// <summary>Takes the uploads of modules that have a batch handler, in place of the outbox.</summary>
internal interface IBatchHandlers
{
    /// <summary>Queues a handler call for the current revision of a batch. Returns a number that is higher for each call of the shard.</summary>
    /// <param name="upload">The upload that the module would send without a handler.</param>
    long Add(ModuleConfiguration module, Batch batch, byte[] upload, TraceParents traces, long nowMs);

    /// <summary>Records that a revision has become a dead letter. No later revision of the batch then says that it is complete.</summary>
    void RevisionLost(BatchKey batch, BatchRevision lost);
}
