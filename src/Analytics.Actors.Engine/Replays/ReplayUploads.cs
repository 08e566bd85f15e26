using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Handlers;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Stations.Snapshots;

namespace Analytics.Actors.Engine.Replays;

/// <summary>Uploads the results of one module's replayed calls by batch, and closes their dead letters.</summary>
/// <remarks>Invariant: one checkpoint has both the upload and the closed dead letter, so a crash neither loses nor repeats a result.</remarks>
internal sealed class ReplayUploads(ModuleConfiguration module, ShardOutputs outputs, BatchHandlers handlers, long nowMs)
{
    /// <summary>The shard that closes the calls of all shards. The stations of a batch are in many shards, but share one upload.</summary>
    public static readonly ShardId Owner = new(0);

    private const int Revisions = 1_000_000_000;

    // The command recompute continues after the highest revision in the topic, and the nodes do not learn of it.
    private const int RevisionsForRecompute = 1_000;

    public void Add(IReadOnlyList<ReplayedCall> calls, string by)
    {
        if (calls.Any(call => call.Outcome.Kind == CallOutcomeKind.Result)) ReserveRevisions(RevisionsForRecompute);
        List<(PendingBatch Batch, ReplayedCall Call)> members = [];
        foreach (var call in calls.OrderBy(call => call.DeadLetter.TimeMs).ThenBy(call => call.DeadLetter.Id))
        {
            var wasOpen = UpdateDeadLetter(call, by);
            if (!wasOpen || call.Outcome.Kind == CallOutcomeKind.Nothing) continue;
            // The dead letter lists only the windows that have no newer result.
            var windows = call.DeadLetter.Call!.Windows.ToHashSet(StringComparer.Ordinal);
            var isSuperseded = call.Span is not null && windows.Count == 0;
            if (isSuperseded) continue;
            var current = call.Batches.Where(batch => batch.WindowStartMs is null || windows.Contains(batch.BatchId));
            members.AddRange(current.Select(batch => (batch, call)));
            if (call is { Batches: [], Outcome.IsSuccess: true }) UploadSingle(call);
        }

        // A re-created topic reuses the batch ids of records.
        var batches = members.GroupBy(member => (member.Batch.BatchId, member.Batch.WindowStartMs ?? member.Batch.Source.Incarnation));
        foreach (var batch in batches.OrderBy(batch => batch.Max(RecordMsOf)))
            UploadBatch(batch.Key.BatchId, batch.Max(RecordMsOf), batch.Select(member => member.Call));
    }

    private static long RecordMsOf((PendingBatch Batch, ReplayedCall Call) member) =>
        member.Batch.RecordMs > 0 ? member.Batch.RecordMs : member.Call.DeadLetter.RecordTimestampMs;

    // Returns false if the dead letter was already closed.
    private bool UpdateDeadLetter(ReplayedCall call, string by)
    {
        var deadLetter = call.DeadLetter;
        var id = deadLetter.Id!.Value;
        if (!call.Outcome.IsSuccess)
        {
            var detail = DeadLetter.StorableDetail($"{module.Name}: {call.Outcome.Reason}");
            outputs.DeadLetters.Change(new CallFailedAgain(id, deadLetter.Station, detail, call.Outcome.Version ?? ""));
            return true;
        }

        if (call.Outcome.Kind == CallOutcomeKind.Result) SupersedeEarlierCalls(call);
        return outputs.DeadLetters.Close(deadLetter, DeadLetterState.Replayed, by, nowMs, call.Output);
    }

    private void SupersedeEarlierCalls(ReplayedCall call)
    {
        var deadLetter = call.DeadLetter;
        var id = deadLetter.Id!.Value;
        foreach (var window in FailedCalls.WindowsOf(module.Name, call.Span, call.Batches))
            outputs.DeadLetters.Change(new CallsSuperseded(deadLetter.Station, module.Name, window, call.FailedWindowMs, id, deadLetter.TimeMs));
    }

    private void UploadSingle(ReplayedCall call)
    {
        var deadLetter = call.DeadLetter;
        var revision = ReserveRevisions(1);
        var provenance = ProvenanceOf([call], deadLetter.RecordTimestampMs);
        var value = UploadWriter.Single(deadLetter.Station, module.Name, call.Outcome.Json, call.Span, provenance, call.TimeMs, revision);
        var id = deadLetter.Id!.Value;
        outputs.UploadSingle(
            module, deadLetter.Station, value, deadLetter.Call!.Batch, UploadVersion.Of(provenance), nowMs,
            resultId: $"replay.{id.Shard}.{id.Number}");
    }

    private void UploadBatch(string batchId, long recordMs, IEnumerable<ReplayedCall> calls)
    {
        List<ReplayedCall> succeeded = [];
        SmallList<KeyValuePair<string, ReadOnlyMemory<byte>>> results = default;
        SmallList<string> failed = default;
        // In a window, the newest result of a station replaces its earlier ones.
        foreach (var station in calls.GroupBy(call => call.DeadLetter.Station).OrderBy(station => station.Key, StringComparer.Ordinal))
        {
            if (station.LastOrDefault(call => call.Outcome.IsSuccess) is { } newest) succeeded.Add(newest);
            else failed.Add(station.Key);
        }

        if (succeeded.Count == 0) return;
        foreach (var call in succeeded) results.Add(KeyValuePair.Create(call.DeadLetter.Station, call.Outcome.Json));
        var count = results.Count + failed.Count;
        var revision = new BatchRevision(ReserveRevisions(count), IsComplete: false);
        var provenance = ProvenanceOf(succeeded, recordMs);
        var value = UploadWriter.Batch(
            batchId, module.Name, module.UploadFormat, results, count, failed, default, revision.Number, provenance,
            succeeded.Max(call => call.TimeMs), isComplete: module.Handler is null ? null : false);
        if (module.Handler is null) new BatchUpload(module.OutputTopic, batchId, value, revision, UploadVersion.Of(provenance), default).Send(outputs, nowMs);
        else handlers.Add(module.OutputTopic, value, null, nowMs);
    }

    // A handler may deduplicate by batch and revision, so no number is used twice. A large upload can need one number per station.
    private int ReserveRevisions(int count)
    {
        var first = BatchRevision.LiveMax + 1 + (int)(outputs.DeadLetters.ReplayedResults % Revisions);
        outputs.DeadLetters.ReplayedResults += count;
        return first;
    }

    private Provenance ProvenanceOf(List<ReplayedCall> calls, long recordMs)
    {
        return new Provenance(calls[0].Outcome.Version, outputs.Settings.ConfigurationVersion, recordMs)
        {
            ForecastStartMs = calls[0].ForecastStartMs,
            OtherVersions = Others(call => call.Outcome.Version ?? ""),
            OtherForecastStarts = Others(call => call.ForecastStartMs),
        };

        List<KeyValuePair<string, T>>? Others<T>(Func<ReplayedCall, T> valueOf)
        {
            var differing = calls.FindAll(call => !Equals(valueOf(call), valueOf(calls[0])));
            if (differing.Count == 0) return null;
            return differing.ConvertAll(call => KeyValuePair.Create(call.DeadLetter.Station, valueOf(call)));
        }
    }
}
