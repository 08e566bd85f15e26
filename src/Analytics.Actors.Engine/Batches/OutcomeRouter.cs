using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Routing;
using Google.Protobuf;

namespace Analytics.Actors.Engine.Batches;

/// <summary>
/// Delivers a station's outcome (result, no result or error) to the batch that waits for it. A batch of the same shard receives the outcome
/// immediately. A batch of another shard receives it through the outbox, after the next checkpoint has committed.
/// </summary>
internal sealed class OutcomeRouter(ShardSettings settings, ShardOutputs outputs, BatchRegister batches)
{
    // The common fields of an outcome for a local batch. Every outcome overwrites them.
    private readonly BatchOutcome message = new() { Kept = true };

    public OutcomeLinger Linger { get; } = new(settings, outputs);

    /// <summary>The version of the pipeline in which this shard's calls run. A shard is taken over again for each new version.</summary>
    public long PipelineVersion => settings.ConfigurationVersion;

    /// <summary>Opens a single-station batch, which lives in the station's own shard.</summary>
    /// <param name="isKnown">True if the batch was open before, and is being restored from the pending calls of a loaded station.</param>
    public void OpenLocalBatch(string module, PendingBatch pending, string station, bool isKnown, long nowMs) =>
        batches.Open(module, pending, station, isKnown, nowMs);

    /// <summary>Returns true if no record can carry the result.</summary>
    public bool IsTooLarge(ReadOnlyMemory<byte> result) =>
        result.Length > settings.EnvelopeBytesMax && RecordSize.OfOutcome(result.Length) > settings.RecordBytesMax;

    /// <summary>Delivers one outcome to its batch. A result that is too large to send becomes an error and a dead letter.</summary>
    public void Route(
        string station, string module, in PendingBatch pending, Outcome outcome, ReadOnlyMemory<byte> result, string reason,
        int attempt, long nowMs,
        CompletedCall? call = null, string? version = null, long? forecastStartMs = null, long slowestMs = 0)
    {
        if (IsTooLarge(result))
        {
            outcome = Outcome.Error;
            var bytesMax = settings.RecordBytesMax - RecordSize.OfOutcome(0);
            var excess = $"is {result.Length} bytes, which exceeds the limit of {bytesMax} bytes (maxRecordBytes less the size of a message's envelope)";
            reason = $"the result {excess}";
            var rejection = new Rejection(
                DeadLetter.UploadTooLarge, $"{DeadLetter.ResultOf(module)}for batch {pending.BatchId} {excess}. Return a smaller result.");
            outputs.Reject(DeadLetter.Of(pending.Source, pending.Offset, 0, station, rejection, result, nowMs));
            result = default;
        }

        var isResult = outcome == Outcome.Result;
        var common = new CommonOutcome(
            module, pending, outcome, reason, attempt, isResult ? version ?? "" : "", isResult ? forecastStartMs : null, slowestMs);
        outputs.Recent.Add(new RecentOutcome(nowMs, station, module, pending.BatchId, outcome, reason, attempt, call));
        var own = new StationOutcome(station, result, call?.TookMs ?? 0);
        var isQueued = outputs.TryForward(common, own);
        Linger.OutcomeRouted(module, pending, isQueued, nowMs);
        if (!isQueued) Deliver(common, own, nowMs);
    }

    private void Deliver(in CommonOutcome common, in StationOutcome own, long nowMs)
    {
        var pending = common.Batch;
        message.Module = common.Module;
        message.BatchId = pending.BatchId;
        message.Outcome = common.Outcome;
        message.Reason = common.Reason;
        message.Topic = pending.Source.Topic;
        message.Incarnation = pending.Source.Incarnation;
        message.Partition = pending.Source.Partition;
        message.Offset = pending.Offset;
        message.Attempt = common.Attempt;
        message.TraceParent = pending.TraceParent ?? "";
        message.Reprocessed = pending.IsReprocessed;
        message.RecordMs = Math.Max(0, pending.RecordMs);
        message.SlowestMs = common.SlowestMs;
        message.Version = common.Version;
        if (common.Outcome != Outcome.Nothing) message.PipelineVersion = PipelineVersion;
        else message.ClearPipelineVersion();
        if (common.ForecastStartMs is { } firstPeriod) message.ForecastStartMs = firstPeriod;
        else message.ClearForecastStartMs();
        if (pending.WindowStartMs is { } start) message.WindowStartMs = start;
        else message.ClearWindowStartMs();
        if (settings.DetailedEvents) outputs.Raise(new LocalOutcomeReported(outputs.Shard, Whole(own)));
        batches.AddOutcome(message, own, pending.IsHome, nowMs);
    }

    private BatchOutcome Whole(in StationOutcome own) =>
        new(message) { Station = own.Station, Result = UnsafeByteOperations.UnsafeWrap(own.Result), TookMs = own.TookMs };
}
