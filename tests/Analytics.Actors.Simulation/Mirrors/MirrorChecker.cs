using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Checks the invariants of a switch of brokers at the end of a run. The state equals that of a run without the switch, except for the records that a
/// mirror has lost. The results of one record share one batch id, which names no other record on any brokers.
/// </summary>
internal sealed partial class MirrorChecker(Cluster cluster, MirrorWorkload workload, Failovers failovers, Action<Finding> report)
{
    private readonly List<ShardEvent> events = [.. cluster.Store.Timeline.OfType<Committed>().SelectMany(entry => entry.Events)];

    [GeneratedRegex("\"r([0-9]+)\\\\?\"")]
    private static partial Regex Names { get; }

    public void Verify()
    {
        cluster.Checkers.Uploads = events.OfType<Uploaded>().Count();
        var results = events.OfType<Uploaded>().SelectMany(upload => ResultsIn(upload.Value.Span)).ToList();
        foreach (var topic in (string[])[MirrorWorkload.Lists, MirrorWorkload.Keyed])
        {
            foreach (var station in workload.Stations) VerifyState(topic, station, results);
        }

        VerifyResults(results.ToLookup(result => result.Record));
        // The log also has the uploads that a restore has rolled back.
        var outputs = cluster.Log.Partitions.Where(partition => partition.Topic.StartsWith("MODULE-OUTPUT", StringComparison.Ordinal));
        var sent = outputs.SelectMany(cluster.Log.AllRecords).Where(record => !record.IsMarker).SelectMany(record => ResultsIn(record.Value));
        foreach (var batch in sent.GroupBy(result => result.BatchId, result => result.Record.Name).Where(batch => batch.Distinct().Count() > 1))
            report(new Finding($"batch {batch.Key} names the records {string.Join(" and ", batch.Distinct())}", batch.Key));
    }

    private void VerifyState(string topic, string station, List<Result> results)
    {
        var own = workload.Records.FindAll(record => record.Partition.Topic == topic && record.Stations.Contains(station));
        var window = results.FindLast(result => result.Station == station && result.Record == own[^1])?.Window ?? [];
        foreach (var partition in own.Select(record => record.Partition).Distinct().Except(failovers.Guessed))
        {
            var expected = own.Where(record => record.Partition == partition && !record.LostBy.Contains(station)).Select(record => record.Name).ToList();
            var found = window.Where(record => record.Partition == partition).Select(record => record.Name).ToList();
            if (!found.SequenceEqual(expected))
                report(new Finding($"{station} has {string.Join(' ', found)} of {partition}, instead of {string.Join(' ', expected)}", partition.ToString()));
        }
    }

    private void VerifyResults(ILookup<MirroredRecord, Result> results)
    {
        var late = events.OfType<DeadLettered>().Select(lettered => lettered.DeadLetter).Where(deadLetter => deadLetter.Reason.Code == "late-answer")
            .Select(deadLetter => (deadLetter.Station, RecordsIn(Encoding.UTF8.GetString(deadLetter.Bytes.Span))[^1])).ToHashSet();
        foreach (var record in workload.Records.Where(record => !failovers.Guessed.Contains(record.Partition)))
        {
            var mayBeDivided = failovers.Divided.Contains(record.Partition);
            foreach (var station in record.Stations.Except(record.LostBy))
            {
                var count = results[record].Count(result => result.Station == station) + (mayBeDivided && late.Contains((station, record)) ? 1 : 0);
                if (count != 1) report(new Finding($"{station} has {count} results for {record.Name} of {record.Partition}", record.Partition.ToString()));
            }

            var batches = results[record].Select(result => result.BatchId).Distinct().ToList();
            if (batches.Count > 1 && !mayBeDivided)
                report(new Finding($"the results for {record.Name} are in the batches {string.Join(" and ", batches)}", record.Partition.ToString()));
        }
    }

    // The simulated modules echo their input, whose last value is from the record that caused the call.
    private List<Result> ResultsIn(ReadOnlySpan<byte> upload)
    {
        var json = JsonNode.Parse(upload)!;
        return [.. json["stations"]!.AsArray().Select(result =>
            new Result((string)json["batch_id"]!, (string)result!["station_id"]!, RecordsIn((string)result[$"{json["module"]}_saw"]!)))];
    }

    private List<MirroredRecord> RecordsIn(string text) =>
        [.. Names.Matches(text.Replace("\\u0022", "\"", StringComparison.Ordinal))
            .Select(name => workload.Records[int.Parse(name.Groups[1].ValueSpan, provider: null)])];

    private sealed record Result(string BatchId, string Station, List<MirroredRecord> Window)
    {
        public MirroredRecord Record => Window[^1];
    }
}
