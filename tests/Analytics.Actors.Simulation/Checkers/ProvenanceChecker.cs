using System.Globalization;
using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Routing;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Checks that every upload names the module version of each result, the pipeline version in which its calls ran, and the time of its record.
/// </summary>
internal sealed class ProvenanceChecker(Cluster cluster)
{
    private const int SpanMs = 3_000;

    // The pipeline version of the shard that reported each result or error.
    private readonly Dictionary<(string Module, string BatchId, string Station), long> ranIn = [];

    public void Verify(Action<Finding> report)
    {
        foreach (var committed in cluster.Store.Timeline.OfType<Committed>())
        {
            if (!cluster.Checkers.Versions.TryGetValue((committed.Shard, committed.Epoch), out var version)) continue;
            var forwarded = committed.Checkpoint.OutboxAdded
                .Where(entry => entry.Destination.Topic.StartsWith(MessageChannel.Batches, StringComparison.Ordinal))
                .SelectMany(entry => BatchEnvelope.Parser.ParseFrom(entry.Value).SingleOutcomes());
            foreach (var outcome in committed.Events.OfType<LocalOutcomeReported>().Select(local => local.Message).Concat(forwarded))
                ranIn[(outcome.Module, outcome.BatchId, outcome.Station)] = version;
            foreach (var entry in committed.NewOutputs.Where(sent => sent.Destination.Topic.StartsWith("MODULE-OUTPUT-", StringComparison.Ordinal)))
            {
                var upload = JsonElement.Parse(entry.Value);
                var subject = (upload.TryGetProperty("batch_id", out var id) ? id : upload.GetProperty("station_id")).GetString()!;
                foreach (var problem in upload.TryGetProperty("output", out _) ? CheckSingle(upload, version) : CheckBatch(upload, subject))
                    report(new Finding($"the upload of {upload.GetProperty("module")} for {subject} has {problem}", subject));
            }
        }
    }

    private static long? RecordMs(JsonElement upload) =>
        upload.GetProperty("record_timestamp") is { ValueKind: JsonValueKind.Number } seconds ? (long)Math.Round(seconds.GetDouble() * 1000) : null;

    private static IEnumerable<string> CheckVersion(JsonElement upload, string station, JsonElement result)
    {
        var named = upload.TryGetProperty("versions", out var others) && others.TryGetProperty(station, out var own) ? own : upload.GetProperty("version");
        if (result.TryGetProperty($"{upload.GetProperty("module")}_saw", out var saw) && named.GetString() != Workload.ModuleVersionOf(saw.GetString()!))
            yield return $"version {named.GetRawText()} for {station}, whose result comes from version {Workload.ModuleVersionOf(saw.GetString()!)}";
    }

    private static IEnumerable<string> CheckPipelineVersion(JsonElement upload, long version)
    {
        if (upload.GetProperty("pipeline_version") is var named && (named.ValueKind != JsonValueKind.Number || named.GetInt64() != version))
            yield return $"pipeline_version {named.GetRawText()}, and the call ran in version {version}";
    }

    private IEnumerable<string> CheckSingle(JsonElement upload, long version)
    {
        var (recordMs, writtenMs) = (RecordMs(upload), upload.GetProperty("timestamp").GetDouble() * 1000);
        var isPlausible = recordMs is not null && (!cluster.HasExactClocks || upload.TryGetProperty("window", out _) || recordMs <= writtenMs + 1);
        return CheckVersion(upload, "", upload.GetProperty("output")).Concat(CheckPipelineVersion(upload, version))
            .Concat(isPlausible ? [] : [$"record time '{recordMs}', and was written at {writtenMs}"]);
    }

    private List<string> CheckBatch(JsonElement upload, string batchId)
    {
        var (module, recordMs) = (upload.GetProperty("module").GetString()!, RecordMs(upload));
        var results = upload.GetProperty("stations").EnumerateArray()
            .Select(result => (Station: result.GetProperty("station_id").GetString()!, result)).ToList();
        List<string> problems = [.. results.SelectMany(one => CheckVersion(upload, one.Station, one.result))];
        if (recordMs is not { } timeMs) return [.. problems, "no record time"];
        if (module == Workload.Span)
            return EventWindow.BatchId(Workload.Meters, timeMs - (timeMs % SpanMs)) == batchId
                ? problems : [.. problems, $"record time {timeMs}, outside its window"];

        var reported = results.Select(one => one.Station).Concat(upload.GetProperty("failed").EnumerateArray().Select(station => station.GetString()!));
        problems.AddRange(CheckPipelineVersion(upload, reported.Max(station => ranIn.GetValueOrDefault((module, batchId, station), -1))));
        if (batchId.Split(':') is not [var topic and (Workload.Meters or Workload.Orders), var partition, var offset]) return problems;
        var log = cluster.Log.AllRecords(new TopicPartition(topic, int.Parse(partition, CultureInfo.InvariantCulture)));
        var record = log[int.Parse(offset, CultureInfo.InvariantCulture)];
        return record.TimestampMs == timeMs ? problems : [.. problems, $"record time {timeMs}, and its record has {record.TimestampMs}"];
    }
}
