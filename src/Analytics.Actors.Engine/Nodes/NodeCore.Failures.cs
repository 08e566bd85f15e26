using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Shards;

namespace Analytics.Actors.Engine.Nodes;

// An exception out of a shard stops that shard, which later resumes from its last checkpoint. The other shards must not miss the step that the exception
// interrupted. Most steps have no effect on a shard that has already seen them, and are repeated. The others use RunOnce.
internal sealed partial class NodeCore
{
    private const long FailurePauseMaxMs = 300_000;

    /// <summary>The record that a shard is processing; null between records. Read it after an exception, or while the loop hangs.</summary>
    public RecordAddress? CurrentRecord => Running.Select(shard => shard.CurrentRecord).FirstOrDefault(record => record is not null);

    /// <summary>The shard that the node is working on; null during node-wide work. Read it after an exception, or while the loop hangs.</summary>
    public ShardId? CurrentShard => Running.FirstOrDefault(shard => shard.IsBusy)?.Id ?? sources.Current ?? entered?.Id;

    /// <summary>The failure for which a shard is stopped, or null.</summary>
    public Exception? FailureOf(ShardId shard) => slots.GetValueOrDefault(shard)?.Failure;

    /// <summary>Wraps an exception that this object threw, so that its message names the shard and the record concerned.</summary>
    public Exception Attribute(Exception failure) => (failure, CurrentRecord, CurrentShard) switch
    {
        (RecordFailedException failed, _, { } shard) => new RecordFailedException(failed.Record, failed.InnerException!, shard),
        (not RecordFailedException, { } record, var shard) => new RecordFailedException(record, failure, shard),
        (_, _, { } shard) => new ShardFailedException(shard, failure),
        _ => failure,
    };

    // Without memory, any shard can be the next to fail. A shard that has already stopped cannot be the cause.
    private bool IsContainable(Exception failure) =>
        failure.GetBaseException() is not OutOfMemoryException && CurrentShard is { } shard
        && slots.TryGetValue(shard, out var slot) && slot.Phase != ShardPhase.Waiting;

    private void RunOnce(ShardSlot slot, Action step, long nowMs, List<NodeEffect> effects) => RunOnce(slot, step, static run => run(), nowMs, effects);

    // For the steps of every commit, which must allocate no closure.
    private void RunOnce<T>(ShardSlot slot, T arguments, Action<T> step, long nowMs, List<NodeEffect> effects)
    {
        try
        {
            Enter(slot);
            step(arguments);
        }
        catch (Exception failure) when (IsContainable(failure))
        {
            FailShard(failure, nowMs, effects);
        }

        entered = null;
    }

    private void FailShard(Exception failure, long nowMs, List<NodeEffect> effects)
    {
        var slot = slots[CurrentShard!.Value];
        // Most failures recur with the same record, so the pause doubles until the shard has run for a long time.
        var hasRecurred = slot.FailedMs is { } lastMs && nowMs - lastMs < 2 * FailurePauseMaxMs;
        slot.FailurePauseMs = hasRecurred ? Math.Min(2 * slot.FailurePauseMs, FailurePauseMaxMs) : DrawPauseMs();
        slot.FailedMs = nowMs;
        slot.Failure = Attribute(failure);
        effects.Add(new ShardFailed(slot.Id, slot.Failure, slot.FailurePauseMs));
        sources.Current = null;
        sendable.Clear();
        Lose(slot, nowMs, effects);
        slot.DueMs = nowMs + slot.FailurePauseMs;
        isAnyTouched = true;
        entered = null;
    }
}
