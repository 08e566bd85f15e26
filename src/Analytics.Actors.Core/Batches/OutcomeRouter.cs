using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Routing;
using Google.Protobuf;

namespace Analytics.Actors.Core.Batches;

/// <summary>
/// Delivers a station's outcome (result, no result or error) to the batch that waits for it. A batch of the same shard receives the outcome
/// immediately. A batch of another shard receives it through the outbox, after the next checkpoint has committed.
/// </summary>
internal sealed class OutcomeRouter(ShardSettings settings, ShardOutputs outputs, BatchRegister batches)
{
    /// <summary>The version of the pipeline in which this shard's calls run. A shard is taken over again for each new version.</summary>
    public long PipelineVersion => settings.ConfigurationVersion;

    /// <summary>Opens a single-station batch, which lives in the station's own shard.</summary>
    /// <param name="isKnown">True if the batch was open before, and is being restored from the pending calls of a loaded station.</param>
    public void OpenLocalBatch(string module, PendingBatch debt, string station, bool isKnown, long nowMs) =>
        batches.Open(module, debt, station, isKnown, nowMs);

    /// <summary>Returns true if no record can carry the result.</summary>
    public bool IsTooLarge(ReadOnlyMemory<byte> result) => result.Length > settings.EnvelopeBytesMax && result.Length > settings.RecordBytesMax - 4096;

    /// <summary>Delivers one outcome to its batch. A result that is too large to send becomes an error.</summary>
    public void Route(
        string station, string module, in PendingBatch debt, Outcome outcome, ReadOnlyMemory<byte> result, string reason, int attempt, long nowMs,
        CompletedCall? call = null, string? version = null, long? forecastStartMs = null)
    {
        if (IsTooLarge(result))
        {
            outcome = Outcome.Error;
            reason = $"the result is {result.Length} bytes, which exceeds the limit of {settings.RecordBytesMax - 4096} bytes (maxRecordBytes)";
            result = default;
        }

        var answer = new Answer
        {
            Module = module,
            BatchId = debt.BatchId,
            Station = station,
            Outcome = outcome,
            Result = UnsafeByteOperations.UnsafeWrap(result),
            Reason = reason,
            Topic = debt.Source.Topic,
            Incarnation = debt.Source.Incarnation,
            Partition = debt.Source.Partition,
            Offset = debt.Offset,
            Attempt = attempt,
            Kept = true,
            TookMs = call?.TookMs ?? 0,
            TraceParent = debt.TraceParent ?? "",
            Reprocessed = debt.IsReprocessed,
            RecordMs = Math.Max(0, debt.RecordMs),
        };
        if (outcome != Outcome.Nothing) answer.PipelineVersion = PipelineVersion;
        if (outcome == Outcome.Result) answer.Version = version ?? "";
        if (outcome == Outcome.Result && forecastStartMs is { } firstPeriod) answer.ForecastStartMs = firstPeriod;
        if (debt.WindowStartMs is { } start) answer.WindowStartMs = start;
        outputs.Recent.Add(new RecentOutcome(nowMs, station, module, debt.BatchId, outcome, reason, attempt, call));
        var to = debt.ShardOf(module, settings.ShardCount) ?? outputs.Shard.Value;
        if (to != outputs.Shard.Value)
        {
            outputs.Forward(to, answer);
            return;
        }

        if (settings.DetailedEvents) outputs.Raise(new LocalOutcomeReported(outputs.Shard, answer));
        batches.AddOutcome(answer, debt.IsHome, nowMs);
    }
}
