using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Outputs;
using static Analytics.Actors.Simulation.WarmWorkload;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Checks the invariants of warm records at the end of a run. A warm record causes no call, upload or dead letter. Every live record is called once.
/// The first call already sees all history, and the final windows hold every record, as they would without warming.
/// </summary>
internal sealed partial class WarmChecker(Cluster cluster, WarmWorkload workload, Action<Finding> report)
{
    private readonly List<ShardEvent> events = [.. cluster.Store.Timeline.OfType<Committed>().SelectMany(entry => entry.Events)];
    private readonly Dictionary<TopicPartition, long> boundaries = cluster.Store.Sources([]).ToDictionary(row => row.Partition, row => row.WarmUntil);

    public void Verify()
    {
        foreach (var call in events.OfType<CallEnded>().Where(call => WarmStations.Contains(call.Station)).Take(1))
            report(new Finding($"{call.Module} was called for {call.Station}, which has only warm records", call.Station));
        foreach (var deadLetter in events.OfType<DeadLettered>().Select(lettered => lettered.DeadLetter))
        {
            var isLiveEntry = deadLetter.Reason.Code == "late-entry" && RecordsIn(Encoding.UTF8.GetString(deadLetter.Bytes.Span)).Any(IsLive);
            if (!isLiveEntry && deadLetter.Reason.Code is not ("output-refused" or "late-answer"))
                report(new Finding($"{deadLetter.Source} offset {deadLetter.Offset} is an unexpected dead letter: {deadLetter.Reason}", deadLetter.Station));
        }

        var batches = events.OfType<Uploaded>().Select(upload => (string?)JsonNode.Parse(upload.Value.Span)!["batch_id"]).ToHashSet();
        foreach (var record in workload.Records.Where(record => !IsLive(record)))
        {
            if (batches.Contains($"{record.Partition.Topic}:{record.Partition.Partition}:{record.Offset}"))
                report(new Finding($"the warm record {record.Name} has an upload", record.Station));
        }

        foreach (var station in LiveStations) VerifyStation(station);
    }

    [GeneratedRegex("\"r([0-9]+)\"")]
    private static partial Regex Names { get; }

    private void VerifyStation(string station)
    {
        var records = workload.Records.Where(record => record.Station == station).ToLookup(record => record.Partition.Topic);
        List<WarmRecord> ofEach = [.. records[Meters], .. records[Params]];
        foreach (var (module, triggers) in new[] { ("each", ofEach), ("dependent", ofEach), ("tickets", [.. records[Tickets]]) })
        {
            var calls = events.OfType<CallEnded>().Count(call => call.IsFinal && call.Station == station && call.Module == module);
            if (calls != triggers.Count(IsLive))
                report(new Finding($"{module} was called {calls} times for the {triggers.Count(IsLive)} live records of {station}", station));
        }

        var inputs = InputsOf("each", station);
        if (inputs.SelectMany(input => ofEach.Where(IsBeforeBoundary).Except(input)).FirstOrDefault() is { } lacking)
            report(new Finding($"a call for {station} did not see {lacking.Name} of the history of {lacking.Partition}", station));
        if (!inputs.Exists(input => input.Count == ofEach.Count && !ofEach.Except(input).Any()))
            report(new Finding($"no call for {station} saw each of its {ofEach.Count} records once", station));
        foreach (var module in ((string[])["orders", "spans"]).Where(module => InputsOf(module, station).Exists(input => !input.Exists(IsLive))))
            report(new Finding($"{module} was called for {station} with warm records only", station));
        foreach (var order in records[Orders].Where(IsLive).Except(InputsOf("orders", station).SelectMany(input => input)))
            report(new Finding($"the live order {order.Name} of {station} reached no call", station));
    }

    // The simulated modules echo their input, so each result lists the records that its call saw.
    private List<List<WarmRecord>> InputsOf(string module, string station) =>
    [
        .. from upload in events.OfType<Uploaded>()
           let json = JsonNode.Parse(upload.Value.Span)!
           where (string?)json["module"] == module
           from result in json["stations"]?.AsArray().ToList() ?? [json]
           where (string?)result!["station_id"] == station
           select RecordsIn((string)(result["output"] ?? result)[module + "_saw"]!),
    ];

    private List<WarmRecord> RecordsIn(string text) =>
        [.. Names.Matches(text).Select(name => workload.Records[int.Parse(name.Groups[1].ValueSpan, provider: null)])];

    private bool IsBeforeBoundary(WarmRecord record) => record.Offset < boundaries[record.Partition];

    private bool IsLive(WarmRecord record) => !record.HasHeader && !IsBeforeBoundary(record);
}
