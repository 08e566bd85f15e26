using System.Text.Json;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Checks batches grouped by event-time window. Each station event gets one outcome, computed from that event. A window opens and ends once. Its
/// revisions are consecutive and contain only reported results, and every station with a result appears in an upload.
/// </summary>
internal sealed class WindowChecker(Cluster cluster, IReadOnlyList<ShardModel> folds)
{
    private readonly HashSet<string> forgotten = [];

    public void Verify(bool isAtRest, Action<Finding> report)
    {
        CheckEnds(isAtRest, report);
        var uploads = ReadUploads(report);
        var outcomes = folds.SelectMany(fold => fold.WindowOutcomes)
            .ToLookup(outcome => (outcome.BatchId, outcome.Station));
        var pendingByKey = folds.SelectMany(fold => fold.WindowPending).ToLookup(expected => (expected.BatchId, expected.Station), expected => expected.Saw);
        foreach (var (batch, station) in outcomes.Select(group => group.Key).Union(pendingByKey.Select(group => group.Key)))
        {
            void Wrong(string text) => report(new Finding($"window {batch}, station {station}: {text}", batch, station));
            var given = outcomes[(batch, station)].ToList();
            var pending = pendingByKey[(batch, station)].ToList();
            if (given.Count > pending.Count || (isAtRest && given.Count < pending.Count)) Wrong($"{given.Count} answers were given for {pending.Count} parts");
            var results = given.Where(outcome => outcome.Outcome == Outcome.Result).Select(outcome => Saw(outcome.Result.Memory)).ToList();
            foreach (var result in results.Where(result => !pending.Contains(result)))
                Wrong($"a call saw {result}, its parts said {string.Join(" ", pending)}");
            var uploaded = uploads.GetValueOrDefault((batch, station), []);
            foreach (var result in uploaded.Where(result => !results.Contains(result))) Wrong($"an upload holds {result}, which was not answered");
            if (isAtRest && results.Count > 0 && uploaded.Count == 0 && !forgotten.Contains(batch) && !cluster.Checkers.HasSkipped)
                Wrong("it has a result, and no upload tells of it");
        }
    }

    private void CheckEnds(bool isAtRest, Action<Finding> report)
    {
        var opened = new Dictionary<string, int>();
        var ended = new Dictionary<string, int>();
        foreach (var (happened, _, _) in folds.SelectMany(fold => fold.Events))
        {
            if (happened is BatchOpened { Module: Workload.Span } begin) opened[begin.BatchId] = opened.GetValueOrDefault(begin.BatchId) + 1;
            if (happened is BatchEvicted { Module: Workload.Span } gone) forgotten.Add(gone.BatchId);
            if (happened is OutcomeLate { Module: Workload.Span } late) forgotten.Add(late.BatchId);
            var end = happened is BatchCompleted { Module: Workload.Span } completed ? completed.BatchId
                : happened is BatchTimedOut { Module: Workload.Span } timedOut ? timedOut.BatchId : null;
            if (end is not null) ended[end] = ended.GetValueOrDefault(end) + 1;
        }

        // A window may reopen if it ended at a time that is still in the future for the next owner's clock.
        if (!cluster.HasExactClocks) return;
        foreach (var (batch, count) in opened.Where(pair => pair.Value > 1)) report(new Finding($"window {batch} was opened {count} times", batch));
        foreach (var (batch, count) in ended.Where(pair => pair.Value > 1)) report(new Finding($"window {batch} ended {count} times", batch));
        foreach (var batch in opened.Keys.Where(batch => isAtRest && !ended.ContainsKey(batch))) report(new Finding($"window {batch} never ended", batch));
    }

    private Dictionary<(string Batch, string Station), List<string>> ReadUploads(Action<Finding> report)
    {
        var uploads = new Dictionary<(string, string), List<string>>();
        var revisions = new Dictionary<string, int>();
        foreach (var entry in cluster.Store.Timeline.OfType<Committed>().SelectMany(entry => entry.NewOutputs)
            .Where(entry => entry.Destination.Topic == Workload.SpanOutput))
        {
            using var upload = JsonDocument.Parse(entry.Value);
            var batch = upload.RootElement.GetProperty("batch_id").GetString()!;
            var revision = upload.RootElement.GetProperty("revision").GetInt32();
            // If a clock is set back, expired windows lie in the future again and can reopen.
            if (cluster.HasExactClocks && revision != revisions.GetValueOrDefault(batch) + 1)
                report(new Finding($"window {batch}: revision {revision} follows {revisions.GetValueOrDefault(batch)}", batch));
            revisions[batch] = revision;
            foreach (var item in upload.RootElement.GetProperty("stations").EnumerateArray())
            {
                var key = (batch, item.GetProperty("station_id").GetString()!);
                if (!uploads.TryGetValue(key, out var results)) uploads.Add(key, results = []);
                results.Add(ValueOf(item.GetProperty("span_saw").GetString()!));
            }
        }

        return uploads;
    }

    private static string Saw(ReadOnlyMemory<byte> json)
    {
        using var result = JsonDocument.Parse(json);
        return result.RootElement.TryGetProperty("span_saw", out var saw) ? ValueOf(saw.GetString()!) : result.RootElement.ToString();
    }

    // The input has the format value="v7".
    private static string ValueOf(string saw) => saw.Split('"') is { Length: > 1 } parts ? parts[1] : saw;
}
