using System.Text.Json;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Accounts for every call of the outage workload, from the checkpoints and the store. A call has either one live result or one dead letter. A dead letter
/// has one replayed result, unless its input or that of its dependency was dropped. The private state counts the live successes in order.
/// </summary>
internal sealed class FailureOracle(OutageRun run, OutageWorkload workload)
{
    private readonly List<DeadLetter> added = [.. run.Checkpoints.SelectMany(checkpoint => checkpoint.DeadLettersAdded)];
    private readonly Dictionary<Core.DeadLetterId, StoredDeadLetter> stored = run.Cluster.Store.DeadLetters().ToDictionary(one => one.Id);

    public static bool IsRecomputed(OutboxEntry entry) => entry.Headers.Any(header => header.Key == Header.Recomputed);

    public IEnumerable<Finding> Verify()
    {
        var succeeded = ResultsOf(OutageWorkload.First, isReplayed: false);
        Dictionary<string, int> counts = [];
        Dictionary<(string, int), int> expected = [];
        foreach (var input in workload.Inputs)
        {
            expected[input] = counts.GetValueOrDefault(input.Station) + 1;
            if (succeeded.Contains(input)) counts[input.Station] = expected[input];
        }

        var states = counts.Select(entry => $$"""state of {{entry.Key}} {"n":{{entry.Value}}}""").ToHashSet();
        states.SymmetricExceptWith(run.States);
        return states.Select(state => $"the successful calls and the store disagree about the {state}")
            .Concat(workload.Pipeline.Modules.Values.Where(module => module.Enabled).SelectMany(module => Verify(module.Name, expected)))
            .Select(text => new Finding(text));
    }

    private IEnumerable<string> Verify(string module, Dictionary<(string, int), int> expected)
    {
        var (live, replayed) = (ResultsOf(module, isReplayed: false), ResultsOf(module, isReplayed: true));
        var kept = added.Where(one => one.Call?.Module == module)
            .ToLookup(one => (one.Station, (int)((one.RecordTimestampMs - World.StartMs) / OutageWorkload.StepMs)));
        List<DeadLetter> dropped = [];
        foreach (var (input, count) in expected)
        {
            var call = $"{module} of {input}";
            if (live[input].Count() + kept[input].Count() != 1) yield return $"{call} has {live[input].Count()} results and {kept[input].Count()} dead letters";
            if (replayed[input].Count() > kept[input].Count()) yield return $"{call} was replayed {replayed[input].Count()} times";
            foreach (var result in live[input].Concat(replayed[input]).Where(result => !IsRight(result, count))) yield return $"{call} has {result}, not {count}";
            if (kept[input].FirstOrDefault() is not { } deadLetter || replayed.Contains(input)) continue;
            if (IsGone(deadLetter.Id!.Value)) dropped.Add(deadLetter);
            else if (stored[deadLetter.Id.Value].State != DeadLetterState.Open || !HasLostCause(deadLetter)) yield return $"{call} was not restored";
        }

        var counters = stored.Values.Where(one => one.State == DeadLetterState.Open).Select(one => one.DeadLetter)
            .Where(one => one.Call?.Module == module && one.Reason.Code == DeadLetter.CallsDropped).ToList();
        // The budget can drop a call while it is being replayed. It is then both restored and counted.
        var overtaken = kept.Count(call => replayed.Contains(call.Key) && IsGone(call.First().Id!.Value));
        var counted = counters.Sum(one => one.Call!.Count);
        if (counted < dropped.Count || counted > dropped.Count + overtaken) yield return $"{dropped.Count} calls of {module} are gone, but {counted} are counted";
        foreach (var recordMs in dropped.Select(one => one.RecordTimestampMs))
            if (!counters.Exists(one => one.Call!.FirstRecordMs <= recordMs && recordMs <= one.RecordTimestampMs)) yield return $"no range has {recordMs}";
    }

    private static bool IsRight(JsonElement result, int count) =>
        (!result.TryGetProperty("n", out var n) || n.GetInt32() == count) && (!result.TryGetProperty("twice", out var twice) || twice.GetInt32() == 2 * count);

    // Only code that hangs makes a station skip a dependent whose dependency has not failed.
    private bool HasLostCause(DeadLetter one) => one is { Reason.Code: DeadLetter.CallSkipped, Call.Causes: [] }
        ? workload.Outages.Exists(outage => outage.Kind is OutageKind.DeployedHangs or OutageKind.ServiceHangs) : one.Call!.Causes.Any(IsGone);

    private bool IsGone(Core.DeadLetterId id) => stored.GetValueOrDefault(id) is null or { DeadLetter.Reason.Code: DeadLetter.CallsDropped };

    // A failed handler keeps its results in its own dead letter.
    private ILookup<(string, int), JsonElement> ResultsOf(string module, bool isReplayed)
    {
        var topic = workload.Pipeline.Modules[module].OutputTopic;
        var sent = run.Checkpoints.SelectMany(checkpoint => checkpoint.OutboxAdded)
            .Where(entry => entry.Destination.Topic == topic && IsRecomputed(entry) == isReplayed).Select(entry => JsonElement.Parse(entry.Value));
        var unsent = added.Where(one => one.Reason.Code == DeadLetter.HandlerFailed && one.Source.Topic == topic)
            .Select(one => JsonElement.Parse(one.Bytes.Span)).Where(upload => upload.TryGetProperty("recomputed", out _) == isReplayed);
        return sent.Concat(unsent).SelectMany(upload => upload.TryGetProperty("stations", out var all) ? all.EnumerateArray().ToArray() : [upload])
            .ToLookup(one => (one.GetProperty("station_id").GetString()!, (one.TryGetProperty("output", out var output) ? output : one).GetProperty("seq").GetInt32()));
    }
}
