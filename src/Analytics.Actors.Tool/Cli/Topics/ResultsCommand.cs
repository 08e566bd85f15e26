using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Modules;
using Analytics.Actors.Tool.Cli.Administration;
using Analytics.Actors.Tool.Terminal;
using Analytics.Actors.Tool.Topics;
using static Analytics.Actors.Tool.Terminal.Tables;

namespace Analytics.Actors.Tool.Cli.Topics;

/// <summary>The <c>results</c> command: prints a module's uploads as text or as JSON Lines.</summary>
internal sealed class ResultsCommand
{
    private const int NamedMax = 5, ValueMax = 60, DefaultLimit = 10, LimitMax = 10_000;

    private readonly Argument<string> module = new("MODULE") { Description = "Module name in the pipeline." };
    private readonly Option<int?> limit = new("--limit")
    {
        Description = $"Number of latest results to print. [default: {DefaultLimit}, or {LimitMax} with --since]",
    };
    private readonly TimeRangeOptions times = new("Print the results that were uploaded");
    private readonly Option<bool> recomputed =
        new("--recomputed") { Description = "Print the results that \"analytics recompute\" has published instead of the live results." };
    private readonly Option<string?> station = new(
        "--station") { Description = "Print only the results of this station.", HelpName = "ID" };
    private readonly Option<bool> follow = new("--follow") { Description = "Keep printing new results until Ctrl-C." };
    private readonly Option<bool> json = NodeClient.Json();

    public Command Command()
    {
        var command = new Command("results", "Print the results that a module has uploaded to Kafka, newest first, and the stations for which it fails.")
        {
            module, limit, station, times.Since, times.Until, recomputed, follow, json,
        };
        var kafka = new KafkaTargetOptions(command);
        module.CompletionSources.Add(_ => KafkaTargetOptions.Names(pipeline => pipeline.Modules.Keys));
        command.SetAction(async (parse, cancellation) =>
        {
            OptionRange.Require(limit.Name, parse.GetValue(limit), LimitMax);
            if (parse.GetValue(follow) && parse.GetValue(times.Until) is not null)
                throw new BadArgumentsException(
                    "--follow cannot be combined with --until, because it prints new results without an end. Remove one of them.");
            using var found = await kafka.FindAsync(parse, "analytics-results", cancellation).ConfigureAwait(false);
            var name = parse.GetValue(module)!;
            var known = found.Pipeline.Modules;
            if (!known.TryGetValue(name, out var configured))
                throw new BadArgumentsException(
                    $"Module \"{name}\" is not in the pipeline. Declared modules: "
                        + $"{(known.Count == 0 ? "none" : string.Join(", ", known.Keys))}.{NameHint.DidYouMean(name, known.Keys)}");
            return await ShowAsync(parse, found, configured, cancellation).ConfigureAwait(false);
        });
        HelpWithExamples.AddTo(command, """
            Examples:
              analytics results load_prediction
              analytics results load_prediction --station 4403001 --follow
              analytics results load_prediction --since 2025-11-04 --until 2025-11-05
              analytics results load_prediction --json | jq 'select(.outcome == "failed")'

            Each batch is shown with its id, its number of results, and its failed or missing stations. With --follow, results are in chronological order.
            If a node is reachable, the stations whose last call failed are listed first, with the reason. The command leaves no consumer group behind.

            --json prints one line per station with the fields "time", "batch_id", "revision", "station", "outcome", "result" and, if known, "version"
            and "reason". With --recomputed, each line also has "recomputed": true. The outcome is result, failed or missing.
            If a part of a large upload does not list its missing stations, its lines have their number in "missing_count".

            The upload of a batch handler is shown as it is. With --json, it is one line with the fields "time", "batch_id", "outcome" (with the value
            "payload") and "payload". --station selects the payloads that contain the station id as a key or a string.
            """);
        return command;
    }

    private async Task<int> ShowAsync(ParseResult parse, KafkaTarget target, ModuleConfiguration configured, CancellationToken cancellation)
    {
        var output = parse.InvocationConfiguration.Output;
        var error = parse.InvocationConfiguration.Error;
        var only = parse.GetValue(station);
        var isFollowed = parse.GetValue(follow);
        var isRecomputed = parse.GetValue(recomputed);
        var asJson = parse.GetValue(json);
        var range = times.Read(parse, target.Pipeline.TimeZone, TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds());
        var most = parse.GetValue(limit) ?? (range.SinceMs is null ? DefaultLimit : LimitMax);
        var repeats = new RepeatFilter();
        // The scan goes back in steps, so it can meet a repeat before its original. Null after the scan.
        HashSet<string>? scanned = [];
        await using var reader = new TopicTail<ModuleUpload>(target.Kafka, target.Group, "results", configured.OutputTopic, Read);
        var newest = new NewestUploads(most);
        var hasTopic = await reader.ScanAsync(most, newest.Add, cancellation, range.SinceMs, range.UntilMs).ConfigureAwait(false);
        scanned = null;
        var shown = newest.ToList();
        var failures = isRecomputed ? [] : await FailingAsync(target, configured.Name, only, most, cancellation).ConfigureAwait(false);
        foreach (var (timeMs, failing, reason) in failures.Where(failure => range.Contains(failure.TimeMs)))
            await output.WriteLineAsync(asJson
                ? Json(Line(timeMs, null, 1, failing, "failed", null, reason))
                : Visible($"{RecordTimestamp.Format(timeMs)}  {failing}  failed: {reason}")).ConfigureAwait(false);
        if (shown.Count == 0 && hasTopic && (range.IsLimited || isRecomputed))
            await error.WriteLineAsync(ExplainEmptyRange(configured, only, range, isRecomputed, reader.IsTruncated)).ConfigureAwait(false);
        else if (shown.Count == 0)
            await error.WriteLineAsync(HelpText.AsTyped(ExplainEmpty(target, configured, only, !hasTopic, reader.IsTruncated)))
                .ConfigureAwait(false);
        foreach (var upload in isFollowed ? Enumerable.Reverse(shown) : shown) await WriteAsync(upload).ConfigureAwait(false);
        await output.FlushAsync(cancellation).ConfigureAwait(false);
        if (range.SinceMs is not null && parse.GetValue(limit) is null && shown is [.., var oldest] && (reader.HasOlder || newest.HasOlder))
        {
            await error.WriteLineAsync($"The time range may have more results than one call prints. To see earlier ones, pass --until "
                + $"{DateTimeOffset.FromUnixTimeMilliseconds(oldest.Place.TimeMs + 1):yyyy-MM-dd'T'HH:mm:ss.fff'Z'}.")
                .ConfigureAwait(false);
        }

        if (!isFollowed || !hasTopic) return hasTopic ? CommandRoot.Done : CommandRoot.Failed;
        try
        {
            await foreach (var upload in reader.FollowAsync(cancellation).ConfigureAwait(false))
            {
                await WriteAsync(upload).ConfigureAwait(false);
                await output.FlushAsync(cancellation).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
            // Ctrl-C is the normal way to stop following.
        }

        return CommandRoot.Done;

        ModuleUpload? Read(LogRecord record, IReadOnlyList<RecordHeader> headers)
        {
            var isInOrder = repeats.TryAdd(record.Partition.Topic, record.Origin);
            if (!range.Contains(record.TimestampMs)) return null;
            var isFirstCopy = record.Origin is not { } origin || (scanned?.Add(origin) ?? isInOrder);
            if (!isFirstCopy) return null;
            var standard = record with { Value = ResultRows.ToSingle(record.Value, FetchedRecord.Find(headers, Header.Row)) };
            var upload = ModuleUpload.Read(standard, FetchedRecord.Find(headers, Header.Batch), FetchedRecord.Find(headers, Header.Revision));
            if (upload?.IsRecomputed != isRecomputed) return null;
            return only is null ? upload : upload.Of(only);
        }

        async Task WriteAsync(ModuleUpload upload)
        {
            // The results of a single station are not truncated.
            var width = only is null ? Screen.Width : null;
            foreach (var line in asJson ? JsonLines(upload) : TextLines(upload, width))
                await output.WriteLineAsync(line).ConfigureAwait(false);
        }
    }

    // Asks the cluster for the stations whose last call failed. An upload lists failed stations without the reason, and a batch in which
    // all stations failed is not uploaded.
    private static async Task<IEnumerable<(long TimeMs, string Station, string Reason)>> FailingAsync(
        KafkaTarget target, string module, string? only, int most, CancellationToken cancellation)
    {
        if (target.Node is not { } node
            || await KafkaTargetOptions.AskAsync(node, ApiRoutes.Modules.List, cancellation).ConfigureAwait(false) is not { } all)
            return [];
        return all.Where(line => line.Module == module).SelectMany(line => line.Failing).Where(call => only is null || call.Station == only)
            .Take(most).Select(call => (call.Time, call.Station, call.Reason));
    }

    private static string ExplainEmptyRange(
        ModuleConfiguration module, string? station, TimeRange range, bool isRecomputed, bool isCutShort) =>
        $"No {(isRecomputed ? "recomputed " : "")}results for {module.Name}{(station is null ? "" : $" and station {station}")} "
        + $"in {(isCutShort ? "the latest records of " : "")}{module.OutputTopic}"
        + (range.SinceMs is { } since ? $" since {RecordTimestamp.Format(since)}" : "")
        + (range.UntilMs is { } until ? $" before {RecordTimestamp.Format(until)}." : ".");

    private static string ExplainEmpty(
        KafkaTarget target, ModuleConfiguration module, string? station, bool isWithoutTopic, bool isCutShort)
    {
        var why = isWithoutTopic
            ? $"No results for {module.Name}: topic {module.OutputTopic} does not exist at {target.Kafka.BootstrapServers} yet. A node creates it at startup."
            : $"No results for {module.Name}{(station is null ? "" : $" and station {station}")} "
                + (isCutShort ? $"in the latest records of {module.OutputTopic}." : $"in {module.OutputTopic} yet.");
        var because = !module.Enabled ? " The module is disabled in the pipeline."
            : ModuleCatalog.WithoutCode(target.Pipeline).Contains(module.Name) ? " The pipeline specifies no code for the module."
            : module.Handler is null ? "" : " The module has a batch handler, which uploads nothing if it returns no value or fails.";
        return $"""
            {why}{because}
            To find the cause:
              analytics cluster status       Check that the nodes are healthy.
              analytics station ID why       Check a station's records and module outcomes.
              analytics dead-letters list    List records that could not be processed.
              analytics trace --help         Trace a record step by step.
            """;
    }

    private static IEnumerable<string> JsonLines(ModuleUpload upload)
    {
        if (upload.Payload is { } payload)
        {
            yield return Json(new JsonObject
            {
                ["time"] = upload.Place.TimeMs, ["batch_id"] = upload.Batch, ["outcome"] = "payload", ["payload"] = payload.DeepClone(),
            });
        }

        foreach (var (station, result) in upload.Results) yield return Line(station, "result", result.DeepClone());
        foreach (var failed in upload.Failed) yield return Line(failed, "failed", null);
        foreach (var missing in upload.Missing) yield return Line(missing, "missing", null);

        string Line(string station, string outcome, JsonNode? result)
        {
            var line = ResultsCommand.Line(upload.Place.TimeMs, upload.Batch, upload.Revision, station, outcome, result, null);
            if (result is not null && (upload.OtherVersions?[station]?.ToString() ?? upload.Version) is { } version)
                line["version"] = version;
            if (upload.IsRecomputed) line["recomputed"] = true;
            if (upload.UnlistedMissing > 0) line["missing_count"] = upload.Missing.Count + upload.UnlistedMissing;
            return Json(line);
        }
    }

    private static JsonObject Line(
        long timeMs, string? batch, int revision, string station, string outcome, JsonNode? result, string? reason)
    {
        var line = new JsonObject
        {
            ["time"] = timeMs,
            ["batch_id"] = batch,
            ["revision"] = revision,
            ["station"] = station,
            ["outcome"] = outcome,
            ["result"] = result,
        };
        if (reason is not null) line["reason"] = reason;
        return line;
    }

    private static IEnumerable<string> TextLines(ModuleUpload upload, int? width)
    {
        var time = RecordTimestamp.Format(upload.Place.TimeMs);
        var revision = upload.Revision > 1 ? $", revision {upload.Revision}" : "";
        if (upload.Payload is { } payload)
        {
            yield return Visible($"{time}  {upload.Batch}: payload of the batch handler");
            yield return Screen.Truncate(Visible($"  {Json(payload)}"), width);
            yield break;
        }

        if (upload.Batch is null)
        {
            var window = upload.Window is null ? "" : $"window {upload.Window}{revision}  ";
            foreach (var (station, result) in upload.Results) yield return Visible($"{time}  {station}  {window}{Brief(result)}");
            yield break;
        }

        var count = upload.Expected is { } expected ? $"{upload.Given} of {expected} stations" : $"{upload.Given} stations";
        var versions = (upload.OtherVersions?.Select(other => $"{other.Value}") ?? []).Prepend(upload.Version).OfType<string>().Distinct().ToList();
        var version = versions switch { [] => "", [var only] => $", version {only}", _ => $", versions {string.Join(" and ", versions)}" };
        var source = version + (upload.IsRecomputed ? ", recomputed" : "");
        var missing = upload.UnlistedMissing > 0 ? $"; missing: {upload.Missing.Count + upload.UnlistedMissing}, not listed" : Named("missing", upload.Missing);
        yield return Visible($"{time}  {upload.Batch}: {count}{revision}{source}{Named("failed", upload.Failed)}{missing}");
        foreach (var (station, result) in upload.Results) yield return Screen.Truncate(Visible($"  {station}  {Brief(result)}"), width);
        if (upload.Omitted > 0) yield return $"  and {upload.Omitted} more (--limit, --station)";
    }

    private static string Named(string what, IReadOnlyList<string> stations) => stations.Count == 0 ? ""
        : $"; {what}: {string.Join(", ", stations.Take(NamedMax))}{(stations.Count > NamedMax ? $" and {stations.Count - NamedMax} more" : "")}";

    // Null fields are values that the module could not compute. They are omitted because they would crowd out the others, but --json
    // includes them.
    private static string Brief(JsonObject result) =>
        result.Count == 0
        ? "{}"
        : string.Join(", ",
            result.Where(field => field.Value is not null || result.All(other => other.Value is null))
                .Select(field => $"{field.Key} {Brief(field.Value)}"));

    private static string Brief(JsonNode? value)
    {
        if (value is JsonArray { Count: > 3 } list)
        {
            var numbers = list.Where(entry => entry?.GetValueKind() == System.Text.Json.JsonValueKind.Number).Select(Number).ToList();
            return numbers.Count == 0
                ? $"[{list.Count} entries]"
                : string.Create(CultureInfo.InvariantCulture, $"[{list.Count} values, {numbers.Min():0.###} to {numbers.Max():0.###}]");
        }

        var text = value is null ? "null" : value.GetValueKind() == System.Text.Json.JsonValueKind.String ? value.ToString() : Json(value);
        return text.Length <= ValueMax ? text : $"{text[..ValueMax]}...";
    }
}
