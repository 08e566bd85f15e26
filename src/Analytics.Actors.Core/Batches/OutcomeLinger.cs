using System.Runtime.InteropServices;
using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Routing;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Batches;

/// <summary>
/// Decides when a shard must commit its outcomes for the batches of other shards. A batch usually ends with its last outcome, so the earlier outcomes
/// wait until the executor has no pending call for the batch, and at most for <see cref="ShardSettings.LingerMs"/>.
/// </summary>
internal sealed class OutcomeLinger(ShardSettings settings, ShardOutputs outputs)
{
    // If a batch can end without all outcomes, an outcome waits for at most this fraction of its distance from that time. Only the batch's own shard
    // knows the exact time, so commits become denser on both sides of the estimate.
    private const int DistanceDivisor = 4;

    private readonly Dictionary<Key, Calls> batches = [];

    // The batches that have had an outcome since the last Settle, and for which this shard had no pending call then.
    private readonly List<Key> drained = [];

    /// <param name="readMs">When the shard has read the batch's record.</param>
    public void CallAdded(string module, in PendingBatch batch, long readMs)
    {
        if (batch.IsHome) return;
        ref var calls = ref CallsOf(module, batch, readMs);
        calls.Pending++;
        calls.ReadMs = Math.Max(calls.ReadMs, readMs);
    }

    /// <summary>Counts the end of a call. <see cref="OutcomeRouted"/> must follow.</summary>
    public void CallEnded(string module, in PendingBatch batch, long nowMs)
    {
        if (!batch.IsHome) CallsOf(module, batch, nowMs).Pending--;
    }

    /// <param name="isQueued">False if the batch is in this shard. The other shards of the executor may still have waited for this outcome.</param>
    public void OutcomeRouted(string module, in PendingBatch batch, bool isQueued, long nowMs)
    {
        if (batch.IsHome) return;
        ref var calls = ref CallsOf(module, batch, nowMs);
        if (calls.Pending == 0) drained.Add(Key.Of(module, batch));
        if (isQueued) outputs.CommitBy(nowMs + LingerMsOf(calls, batch, nowMs));
    }

    /// <summary>Ends the wait of the outcomes whose batch has no pending call in any of the executor's shards.</summary>
    public void Settle(ReadOnlySpan<OutcomeLinger> executor)
    {
        foreach (var key in drained)
        {
            if (!batches.TryGetValue(key, out var calls) || calls.Pending > 0) continue;
            batches.Remove(key);
            // All changed shards join a commit, so this shard can request it for the others.
            if (!(outputs.CommitDueMs <= calls.ClosesMs) && AwaitsOnlyCommit(executor, key)) outputs.CommitBy(calls.ClosesMs);
        }

        drained.Clear();
    }

    private static bool AwaitsOnlyCommit(ReadOnlySpan<OutcomeLinger> executor, in Key key)
    {
        foreach (var shard in executor)
            if (shard.batches.TryGetValue(key, out var calls) && calls.Pending > 0) return false;
        foreach (var shard in executor)
            if (shard.HasQueuedOutcomes(key)) return true;
        return false;
    }

    private bool HasQueuedOutcomes(in Key key) => outputs.HasQueuedOutcomes(key.Module, key.BatchId);

    private long LingerMsOf(in Calls calls, in PendingBatch pending, long nowMs)
    {
        if (calls.Settings is not { } batch) return 0;
        var distanceMs = long.MaxValue;
        if (batch.HasDeadline)
        {
            // The batch's shard may have read a live record sooner. Any later record restarts the deadline of a window.
            var firstMs = RecordAge.IsLive(pending.RecordMs, calls.ReadMs) ? Math.Min(pending.RecordMs, calls.ReadMs) : calls.ReadMs;
            var lastMs = pending.WindowStartMs is null ? calls.ReadMs : nowMs;
            distanceMs = Math.Max(0, Math.Max(firstMs + batch.DeadlineMs - nowMs, nowMs - lastMs - batch.DeadlineMs));
        }

        if (batch.CompleteAt is not null) distanceMs = Math.Min(distanceMs, Math.Abs(Math.Max(calls.ReadMs, calls.ClosesMs) - nowMs));
        return Math.Min(settings.LingerMs, distanceMs / DistanceDivisor);
    }

    private ref Calls CallsOf(string module, in PendingBatch batch, long readMs)
    {
        ref var calls = ref CollectionsMarshal.GetValueRefOrAddDefault(batches, Key.Of(module, batch), out var exists);
        if (exists || !settings.Pipeline.Modules.TryGetValue(module, out var declared)) return ref calls;
        calls.Settings = settings.BatchOf(declared, batch.Source.Topic);
        calls.ReadMs = readMs;
        calls.ClosesMs = batch.WindowStartMs + declared.Batch.LengthMs + declared.Batch.LatenessMs ?? 0;
        return ref calls;
    }

    /// <summary>Each call needs several lookups, so the hash avoids the strings.</summary>
    private readonly record struct Key(int Hash, string Module, string BatchId)
    {
        public static Key Of(string module, in PendingBatch batch) =>
            new((batch.WindowStartMs ?? (batch.Offset << 10) + batch.Source.Partition).GetHashCode(), module, batch.BatchId);

        public override int GetHashCode() => Hash;
    }

    private struct Calls
    {
        public int Pending;
        public long ReadMs;

        /// <summary>The earliest time at which the watermark can close an event-time window; 0 for the batch of a record.</summary>
        public long ClosesMs;

        /// <summary>Null if the module was removed.</summary>
        public BatchConfiguration? Settings;
    }
}
