using System.Globalization;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Checks the invariant <c>complete-means-all</c> as a consumer of the output topics. A complete upload follows all earlier revisions of its batch, and
/// together they report each station. A batch has a gap or stays incomplete only if a dead letter has the upload that is lacking.
/// </summary>
internal sealed class CompletenessChecker(Cluster cluster)
{
    private readonly List<ShardCheckpoint> checkpoints = [.. cluster.Store.Timeline.OfType<Committed>().Select(committed => committed.Checkpoint)];

    public void Verify()
    {
        foreach (var topic in (string[])[UploadWorkload.RecordOutput, UploadWorkload.WindowOutput, UploadWorkload.HandlerOutput])
        {
            // The log keeps no headers.
            var entries = checkpoints.SelectMany(checkpoint => checkpoint.OutboxAdded).Where(entry => entry.Destination.Topic == topic)
                .ToDictionary(entry => HeaderOf(entry, "aa-origin"));
            var consumed = cluster.Log.AllRecords(new TopicPartition(topic, 0)).Where(record => !record.IsMarker).DistinctBy(record => record.Origin);
            foreach (var batch in consumed.Select(record => entries[record.Origin!]).GroupBy(entry => HeaderOf(entry, "aa-batch")))
            {
                // A window can open again after a clock was set back, and then begins with revision 1.
                var openings = 0;
                var byOpening = batch.GroupBy(entry => topic == UploadWorkload.WindowOutput && RevisionOf(entry) == 1 ? ++openings : openings);
                foreach (var uploads in byOpening) Verify(topic, batch.Key, [.. uploads]);
            }
        }
    }

    private static string HeaderOf(OutboxEntry entry, string name) => entry.Headers.Single(header => header.Key == name).Value;

    private static bool IsComplete(OutboxEntry entry) => HeaderOf(entry, "aa-complete") == "true";

    private static int RevisionOf(OutboxEntry entry) => int.Parse(HeaderOf(entry, "aa-revision"), CultureInfo.InvariantCulture);

    private static IEnumerable<string> StationsOf(JsonElement upload) => upload.GetProperty("stations").EnumerateArray()
        .Select(result => result.GetProperty("station_id")).Concat(upload.GetProperty("failed").EnumerateArray()).Select(station => station.GetString()!);

    private void Verify(string topic, string batchId, List<OutboxEntry> uploads)
    {
        cluster.Checkers.Uploads += uploads.Count;
        cluster.Checkers.Revisions += uploads.Count - 1;
        var hasLoss = HasLostUpload(topic, batchId);
        var text = string.Join(' ', uploads.Select(upload => $"{RevisionOf(upload)}{(IsComplete(upload) ? "!" : "")}"));
        void Wrong(string what) => cluster.Checkers.Report(new Finding($"batch {batchId} in {topic} {what}: {text}", batchId));

        var revisions = uploads.ConvertAll(RevisionOf);
        if (!revisions.SequenceEqual(revisions.Distinct().Order())) Wrong("has its revisions out of order");
        foreach (var (index, upload) in uploads.Index())
        {
            var followsGap = RevisionOf(upload) != index + 1;
            if (followsGap && IsComplete(upload)) Wrong("is complete without an earlier revision");
            if (followsGap && !hasLoss) Wrong("lacks a revision");
            if (IsComplete(upload) && topic != UploadWorkload.HandlerOutput && FindFault(uploads[..(index + 1)], topic) is { } fault) Wrong(fault);
        }

        // No upload follows if the last outcomes of a window are superseded.
        var mustComplete = !hasLoss && topic != UploadWorkload.WindowOutput;
        if (mustComplete && !IsComplete(uploads[^1])) Wrong("is never complete");
    }

    private static string? FindFault(List<OutboxEntry> uploads, string topic)
    {
        var values = uploads.ConvertAll(upload => JsonElement.Parse(upload.Value));
        if (!values.Select(value => value.GetProperty("revision").GetInt32()).SequenceEqual(uploads.Select(RevisionOf))) return "has other revisions in its values";
        var stations = values.SelectMany(StationsOf).ToList();
        if (stations.Distinct().Count() != values[^1].GetProperty("expected_count").GetInt32()) return "is complete without a station";
        var mayRepeat = topic == UploadWorkload.WindowOutput;
        return mayRepeat || stations.Distinct().Count() == stations.Count ? null : "repeats a station";
    }

    private bool HasLostUpload(string topic, string batchId) => checkpoints.SelectMany(checkpoint => checkpoint.DeadLettersAdded)
        .Where(deadLetter => deadLetter.Source.Topic == topic && deadLetter.Reason.Code is "output-refused" or "payload-refused" or "handler-failed")
        .Select(deadLetter => Encoding.UTF8.GetString(deadLetter.Bytes.Span))
        // A payload has the batch id inside a string.
        .Any(text => text.Contains($"{batchId}\"", StringComparison.Ordinal) || text.Contains($"{batchId}\\u0022", StringComparison.Ordinal));
}
