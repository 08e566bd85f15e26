using System.Runtime.InteropServices;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Routing;

namespace Analytics.Actors.Engine.Batches;

/// <summary>
/// Decides when a shard must commit its outcomes for the batches of other shards. A batch usually ends with its last outcome, so the earlier outcomes
/// wait until the executor has no pending call for the batch, and at most for <see cref="ShardSettings.LingerMs"/>.
/// </summary>
/// <remarks>At a deadline, the batch asks for its outcomes, and the shard commits them before it responds. See <see cref="BatchEndRule"/>.</remarks>
internal sealed class OutcomeLinger(ShardSettings settings, ShardOutputs outputs)
{
    // Only the batch's shard knows when "completeAt" is reached, so an outcome for such a batch waits for at most this fraction of the time
    // between now and the batch's earliest end.
    private const int DistanceDivisor = 4;

    // More outcomes might not fit into a channel at once, and the response to a deadline would overtake them.
    private const int QueuedBytesMax = MessageSender.InFlightBytesMax / 2;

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
        if (isQueued) outputs.CommitBy(nowMs + LingerMsOf(calls, nowMs));
    }

    /// <summary>Ends the wait of the outcomes whose batch has no pending call in any of the executor's shards.</summary>
    public void Settle(ReadOnlySpan<OutcomeLinger> executor)
    {
        foreach (var key in drained)
        {
            if (!batches.TryGetValue(key, out var calls) || calls.Pending > 0) continue;
            batches.Remove(key);
            var commitsInTime = outputs.CommitDueMs <= calls.ClosesMs;
            // All changed shards join a commit, so this shard can request it for the others.
            if (!commitsInTime && AwaitsOnlyCommit(executor, key)) outputs.CommitBy(calls.ClosesMs);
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

    private long LingerMsOf(in Calls calls, long nowMs) => calls.Settings switch
    {
        null => 0,
        _ when outputs.ForwardedBytes > QueuedBytesMax => 0,
        { CompleteAt: null } => settings.LingerMs,
        _ => Math.Min(settings.LingerMs, Math.Abs(Math.Max(calls.ReadMs, calls.ClosesMs) - nowMs) / DistanceDivisor),
    };

    private ref Calls CallsOf(string module, in PendingBatch batch, long readMs)
    {
        ref var calls = ref CollectionsMarshal.GetValueRefOrAddDefault(batches, Key.Of(module, batch), out var exists);
        if (exists || !settings.Pipeline.Modules.TryGetValue(module, out var declared)) return ref calls;
        calls.Settings = settings.BatchOf(declared, batch.Source.Topic);
        calls.ReadMs = readMs;
        calls.WatermarkMs = batch.WindowStartMs + declared.Batch.LengthMs + declared.Batch.LatenessMs ?? 0;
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
        public long WatermarkMs;

        /// <summary>Null if the module was removed.</summary>
        public BatchConfiguration? Settings;

        /// <summary>An estimate of the earliest time at which the batch can end. An idle window closes before its watermark.</summary>
        public readonly long ClosesMs => Math.Min(WatermarkMs, ReadMs + (Settings?.DeadlineMs ?? 0));
    }
}
