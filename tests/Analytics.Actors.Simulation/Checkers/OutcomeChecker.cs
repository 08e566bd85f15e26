using System.Globalization;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Checks the invariant <c>one-outcome</c>. Every batch that a station event names gets exactly one outcome from that station, computed
/// from the event and from the results of upstream modules. Every announced batch ends once, and its upload contains exactly the reported
/// outcomes.
/// </summary>
internal sealed class OutcomeChecker(Cluster cluster, Workload workload, IReadOnlyList<ShardModel> folds)
{
    private readonly Dictionary<(string Module, string BatchId, string Station), BatchOutcome> outcomes = [];
    private readonly Dictionary<(string Module, string BatchId), List<JsonElement>> uploads = [];
    private readonly HashSet<(string Module, string BatchId)> forgotten = [];
    private readonly HashSet<(string Module, string BatchId)> declaredComplete = [];
    private readonly HashSet<string> skippedBatches = [];

    public void Verify(bool isAtRest, Action<Finding> report)
    {
        foreach (var outcome in folds.SelectMany(fold => fold.Outcomes))
        {
            if (!outcomes.TryAdd((outcome.Module, outcome.BatchId, outcome.Station), outcome))
                report(new Finding($"station {outcome.Station} answered batch {outcome.Module} {outcome.BatchId} twice", outcome.Station, outcome.BatchId));
        }

        skippedBatches.UnionWith(workload.Expected.Where(record => cluster.Checkers.IsSkipped(record.Partition, record.Offset))
            .Select(record => $"{record.Partition.Topic}:{record.Partition.Partition}:{record.Offset}"));
        CheckPending(isAtRest, report);
        if (isAtRest) CheckOutputs(report);
        CollectUploads(report);
        CheckBatches(isAtRest, report);
    }

    private void CheckPending(bool isAtRest, Action<Finding> report)
    {
        var named = new HashSet<(string, string, string)>();
        foreach (var pending in folds.SelectMany(fold => fold.Pending))
        {
            named.Add((pending.Module, pending.BatchId, pending.Station));
            if (!outcomes.TryGetValue((pending.Module, pending.BatchId, pending.Station), out var outcome))
            {
                if (isAtRest)
                    report(new Finding($"station {pending.Station} never answered batch {pending.Module} {pending.BatchId}", pending.Station, pending.BatchId));
                continue;
            }

            if (FindMismatch(pending, outcome) is { } wrong)
                report(new Finding($"batch {pending.Module} {pending.BatchId}, station {pending.Station}: {wrong}", pending.Station, pending.BatchId));
        }

        foreach (var (module, batch, station) in outcomes.Keys.Where(key => !named.Contains(key)))
        {
            if (isAtRest) report(new Finding($"station {station} answered batch {module} {batch}, and no part names it", station, batch));
        }
    }

    private string? FindMismatch(in ExpectedOutcome pending, BatchOutcome outcome)
    {
        // A later version removed the module.
        if (pending.Module == Workload.Extra && outcome.Reason.StartsWith("the module was removed", StringComparison.Ordinal) && IsOutdated(pending.BatchId))
            return null;
        // CommandChecker verifies whether the station was paused or forgotten at that time.
        var isOrder = pending.BatchId.StartsWith(Workload.Orders, StringComparison.Ordinal);
        var before = pending.Module == Workload.Second && !isOrder ? Workload.First : pending.Module == Workload.Third ? Workload.Second : null;
        var given = before is null ? null : outcomes.GetValueOrDefault((before, pending.BatchId, pending.Station));
        if (outcome.Outcome == Outcome.Nothing)
        {
            var lacksResult = before is not null && (given?.Outcome != Outcome.Result || cluster.Checkers.WasOverdue(before, pending.Station));
            // A coalesced call is skipped as a whole if the dependency of one of its records has failed.
            var station = pending.Station;
            var mayShareFailure = cluster.Settings.Pipeline.Modules.GetValueOrDefault(pending.Module)?.Coalesce == CoalescePolicy.Latest
                && outcomes.Values.Any(other => other is { Module: Workload.First, Outcome: Outcome.Error } && other.Station == station);
            if (outcome.Reason == NoOutput && (lacksResult || mayShareFailure)) return null;
            return outcome.Reason == "the module returned no result"
                || CommandChecker.IsReason(outcome.Reason) ? null : $"nothing was answered: {outcome.Reason}";
        }

        if (outcome.Outcome == Outcome.Error)
        {
            var isExplained = outcome.Reason == "simulated" || outcome.Reason.StartsWith("the process terminated", StringComparison.Ordinal);
            return isExplained ? null : $"an error was answered: {outcome.Reason}";
        }

        using var result = JsonDocument.Parse(outcome.Result.Memory);
        if (!result.RootElement.TryGetProperty(pending.Module + "_saw", out var sawValue)) return $"the answer is that of another module: {result.RootElement}";
        var saw = sawValue.GetString()!;
        if (pending.Module == Workload.Echo) return null;
        if (pending.Module == Workload.First) return saw == pending.Saw ? null : $"the call saw {saw}, the record gives {pending.Saw}";
        if (given?.Outcome == Outcome.Result && !cluster.Checkers.WasOverdue(before!, pending.Station) && FieldOf(given!) is var field
            && !saw.Contains(field, StringComparison.Ordinal) && !IsOfLater(pending, saw, field))
            return $"the call saw {saw}, and {before} had answered {field}";
        if (pending.Module == Workload.Third && !isOrder && !saw.Contains(ValueOf(pending.Saw), StringComparison.Ordinal))
            return $"the call saw {saw}, the record gives {pending.Saw}";
        // A node with a skewed clock may treat a charging order as older than it is.
        if (pending.Gone.FirstOrDefault(order => saw.Contains($"\"order\":\"{order}\"", StringComparison.Ordinal)) is { } gone)
            return $"the call saw order {gone}, which was forgotten before its record came";
        return isOrder && pending.Module == Workload.Second && cluster.HasExactClocks && NewestOrder(saw) < Number(pending.Saw)
            ? $"the call saw {saw}, older than order {pending.Saw}"
            : null;
    }

    private const string NoOutput = "the module's dependencies returned no result";

    // Formats the result as downstream modules see it.
    private static string FieldOf(BatchOutcome outcome)
    {
        using var result = JsonDocument.Parse(outcome.Result.Memory);
        var field = result.RootElement.EnumerateObject().Single();
        return $"{field.Name}={field.Value.GetRawText()}";
    }

    // Coalesced calls may share the newest input.
    private bool IsOfLater(in ExpectedOutcome pending, string saw, string field) =>
        cluster.Settings.Pipeline.Modules[pending.Module].Coalesce == CoalescePolicy.Latest
        && NumberAfter(saw, "value=\\u0022v") > NumberAfter(field, "value=\\u0022v");

    private static int NumberAfter(string text, string prefix) => text.IndexOf(prefix, StringComparison.Ordinal) is >= 0 and var at
        ? Number("v" + new string([.. text.Skip(at + prefix.Length).TakeWhile(char.IsAsciiDigit)])) : -1;

    private static string ValueOf(string saw) => saw[saw.IndexOf("value=", StringComparison.Ordinal)..];

    // A station's output window must hold the module's result for the last record that produced one. No result may be applied again or twice.
    private void CheckOutputs(Action<Finding> report)
    {
        var last = new Dictionary<string, BatchOutcome>();
        foreach (var record in workload.Expected.Where(record => record.Partition.Topic == Workload.Meters))
        {
            foreach (var (station, _) in Workload.Under(cluster.Store.VersionAt(record.Partition, record.Offset), record).Events)
            {
                if (outcomes.TryGetValue((Workload.First, $"{record.Partition.Topic}:{record.Partition.Partition}:{record.Offset}", station), out var outcome)
                    && outcome.Outcome == Outcome.Result)
                    last[station] = outcome;
            }
        }

        foreach (var (station, outcome) in last)
        {
            if (folds.Any(fold => fold.Forgotten.Contains(station))) continue;
            var key = $"{station}\u001f{Workload.FirstOutput}";
            var row = Enumerable.Range(0, folds.Count).SelectMany(shard => cluster.Store.Peek(new ShardId(shard)).Entities)
                .FirstOrDefault(row => row.Kind == EntityKind.Window && row.Key == key);
            var held = row?.State is null
                ? "nothing"
                : $"first_saw={System.Text.Encoding.UTF8.GetString(TopicWindows.Load(cluster.Settings.Pipeline.Topics[Workload.FirstOutput], cluster.Settings.Pipeline.TimeZone, row.State).Shape()!.GetJson("first_saw").Span)}";
            if (held != FieldOf(outcome))
                report(new Finding($"{Workload.FirstOutput} of {station} holds {held}, the last answer was {FieldOf(outcome)}", station));
        }
    }

    private bool IsOutdated(string batchId)
    {
        var words = batchId.Split(':');
        return cluster.Store.VersionAt(new TopicPartition(words[0], Number("v" + words[1])), Number("v" + words[2])) < cluster.Store.Version;
    }

    private void CollectUploads(Action<Finding> report)
    {
        foreach (var entry in cluster.Store.Timeline.OfType<Committed>().SelectMany(entry => entry.NewOutputs))
        {
            if (entry.Destination.Topic is not (Workload.FirstOutput or Workload.SecondOutput or Workload.ThirdOutput or Workload.EchoOutput)) continue;
            var root = JsonDocument.Parse(entry.Value).RootElement;
            var key = (root.GetProperty("module").GetString()!, root.GetProperty("batch_id").GetString()!);
            if (!uploads.TryGetValue(key, out var revisions)) uploads.Add(key, revisions = []);
            revisions.Add(root);
            if (root.GetProperty("revision").GetInt32() != revisions.Count)
                report(new Finding($"batch {key.Item1} {key.Item2}: revision {root.GetProperty("revision")} is its upload number {revisions.Count}",
                    key.Item2));
            if (!entry.Headers.Contains(KeyValuePair.Create(Header.Revision, $"{revisions.Count}")))
                report(new Finding($"batch {key.Item1} {key.Item2}: upload {revisions.Count} lacks its revision in the header", key.Item2));
            if (declaredComplete.Contains(key))
                report(new Finding($"batch {key.Item1} {key.Item2}: an upload follows the one that declared the batch complete", key.Item2));
            if (entry.Headers.Contains(KeyValuePair.Create(Header.Complete, "true"))) declaredComplete.Add(key);
        }

        cluster.Checkers.Uploads = uploads.Values.Sum(revisions => revisions.Count);
        cluster.Checkers.Revisions = uploads.Values.Sum(revisions => revisions.Count - 1);
    }

    private void CheckBatches(bool isAtRest, Action<Finding> report)
    {
        var ended = new Dictionary<(string, string), int>();
        var begun = new Dictionary<(string, string), long>();
        var complete = new HashSet<(string, string)>();
        foreach (var (happened, fromMs, toMs) in folds.SelectMany(fold => fold.Events))
        {
            // WindowChecker covers window batches. The batches of a removable module are checked through their outcomes.
            if (happened is BatchOpened { Module: Workload.Span or Workload.Extra } or BatchCompleted { Module: Workload.Span or Workload.Extra }
                or BatchTimedOut { Module: Workload.Span or Workload.Extra })
                continue;
            switch (happened)
            {
                case BatchOpened opened:
                    if (!begun.TryAdd((opened.Module, opened.BatchId), fromMs))
                        report(new Finding($"batch {opened.Module} {opened.BatchId} was opened twice", opened.BatchId));
                    break;
                case BatchCompleted completed:
                    End(ended, (completed.Module, completed.BatchId), report);
                    complete.Add((completed.Module, completed.BatchId));
                    break;
                case BatchEvicted gone:
                    forgotten.Add((gone.Module, gone.BatchId));
                    break;
                case BatchTimedOut timedOut:
                    End(ended, (timedOut.Module, timedOut.BatchId), report);
                    var deadlineMs = cluster.Settings.Pipeline.Modules[timedOut.Module].Batch.DeadlineMs;
                    if (!cluster.HasExactClocks || !begun.TryGetValue((timedOut.Module, timedOut.BatchId), out var openedMs) || toMs >= openedMs + deadlineMs)
                        break;
                    report(new Finding($"batch {timedOut.Module} {timedOut.BatchId} ended at its deadline after less than {toMs - openedMs} ms",
                        timedOut.BatchId));
                    break;
            }
        }

        foreach (var key in ended.Keys) CheckUploads(key, complete.Contains(key), isAtRest, report);
        if (!isAtRest) return;
        foreach (var (module, batch) in folds.SelectMany(fold => fold.Opened.Keys).Where(key => key.Module != Workload.Extra && !ended.ContainsKey(key)))
            report(new Finding($"batch {module} {batch} never ended", batch));
        foreach (var record in workload.Expected.Where(record => record.Events.Count > 0 && record.Partition.Topic is not (Workload.States or Workload.Readings)
            && !cluster.Checkers.IsSkipped(record.Partition, record.Offset)))
        {
            foreach (var module in Workload.ModulesOf(record.Partition.Topic, 1))
            {
                var key = (module, $"{record.Partition.Topic}:{record.Partition.Partition}:{record.Offset}");
                if (!ended.ContainsKey(key)) report(new Finding($"batch {key.Item1} {key.Item2} never was", key.Item2));
            }
        }
    }

    private static void End(Dictionary<(string, string), int> ended, (string Module, string BatchId) key, Action<Finding> report)
    {
        ended[key] = ended.GetValueOrDefault(key) + 1;
        if (ended[key] == 2) report(new Finding($"batch {key.Module} {key.BatchId} ended twice", key.BatchId));
    }

    private bool HasLostResults(string module, string batchId) => cluster.Store.Timeline.OfType<Committed>()
        .SelectMany(committed => committed.Checkpoint.DeadLettersAdded).Any(deadLetter => deadLetter.Reason.Code switch
        {
            "output-refused" => deadLetter.Bytes.Span.StartsWith(Encoding.UTF8.GetBytes($"{{\"batch_id\":\"{batchId}\",\"module\":\"{module}\"")),
            "late-answer" => deadLetter.Reason.Detail.Contains($"module {module} arrived too late. Batch {batchId} ", StringComparison.Ordinal),
            _ => false,
        });

    // A complete batch has every outcome in its first upload. A batch that timed out reports late outcomes in revisions, unless it was evicted. Each
    // station is reported once.
    private void CheckUploads((string Module, string BatchId) key, bool isComplete, bool isAtRest, Action<Finding> report)
    {
        void Wrong(string text) => report(new Finding($"batch {key.Module} {key.BatchId}: {text}", key.BatchId));
        var expected = folds.Select(fold => fold.Opened.GetValueOrDefault(key)).FirstOrDefault(stations => stations is not null);
        if (expected is null)
        {
            Wrong("it ended, and no manifest announced it");
            return;
        }

        var reported = new Dictionary<string, Outcome>();
        var revisions = uploads.GetValueOrDefault(key, []);
        foreach (var upload in revisions)
        {
            List<string> named = [];
            foreach (var item in upload.GetProperty("stations").EnumerateArray())
            {
                var station = item.GetProperty("station_id").GetString()!;
                named.Add(station);
                if (!reported.TryAdd(station, Outcome.Result)) Wrong($"its uploads tell of {station} twice");
                CheckResult(key, station, item, Wrong);
            }

            foreach (var item in upload.GetProperty("failed").EnumerateArray())
            {
                named.Add(item.GetString()!);
                if (!reported.TryAdd(named[^1], Outcome.Error)) Wrong($"its uploads tell of {named[^1]} twice");
            }

            named.AddRange(upload.GetProperty("missing").EnumerateArray().Select(item => item.GetString()!));
            var before = reported.Keys.Except(named);
            if (!named.Concat(before).Order(StringComparer.Ordinal).SequenceEqual(expected.Order(StringComparer.Ordinal)))
                Wrong($"revision {upload.GetProperty("revision")} accounts for {string.Join(" ", named)}, expected were {string.Join(" ", expected)}");
        }

        if (isComplete && revisions.Count > 1) Wrong("it was complete, and has a revision");
        var hasAllOutcomes = isComplete || reported.Count == expected.Count;
        var mustBeDeclared = hasAllOutcomes && revisions.Count > 0 && !HasLostResults(key.Module, key.BatchId);
        if (mustBeDeclared && !declaredComplete.Contains(key)) Wrong("it has all outcomes, and no upload declares it complete");
        foreach (var station in expected)
        {
            var actual = OutcomeOf(key, station);
            if (reported.TryGetValue(station, out var outcome)
                ? outcome == actual
                : actual is Outcome.Nothing || (actual == Outcome.Error && revisions.Count == 0))
                continue;
            // If retention deleted the record, its manifest may have been sent without its station events.
            if (!reported.ContainsKey(station)
                && (!isAtRest || forgotten.Contains(key) || (actual == Outcome.Unspecified && skippedBatches.Contains(key.BatchId))))
                continue;
            Wrong($"its uploads tell {(reported.ContainsKey(station) ? outcome : "nothing")} of {station}, the answer was {actual}");
        }
    }

    private void CheckResult((string Module, string BatchId) key, string station, JsonElement item, Action<string> wrong)
    {
        if (!outcomes.TryGetValue((key.Module, key.BatchId, station), out var outcome) || outcome.Outcome != Outcome.Result) return;
        using var result = JsonDocument.Parse(outcome.Result.Memory);
        var field = key.Module + "_saw";
        if (item.TryGetProperty(field, out var uploaded) && result.RootElement.TryGetProperty(field, out var given)
            && uploaded.GetString() == given.GetString())
            return;
        wrong($"its upload holds another result of {station} than was answered");
    }

    private Outcome OutcomeOf((string Module, string BatchId) key, string station) =>
        outcomes.TryGetValue((key.Module, key.BatchId, station), out var outcome) ? outcome.Outcome : Outcome.Unspecified;

    private static int NewestOrder(string saw)
    {
        var newest = -1;
        for (var at = saw.IndexOf("\"order\":\"v", StringComparison.Ordinal); at >= 0; at = saw.IndexOf("\"order\":\"v", at + 1, StringComparison.Ordinal))
        {
            newest = Math.Max(newest, Number(new string(saw.Skip(at + 9).TakeWhile(character => character != '"').ToArray())));
        }

        return newest;
    }

    private static int Number(string value) => int.Parse(value.AsSpan(1), CultureInfo.InvariantCulture);
}
