using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.Terminal;
using static Analytics.Actors.Tool.Terminal.Tables;

namespace Analytics.Actors.Tool.Cli.Administration;

/// <summary>The <c>stations</c> and <c>station ID [why|pause|resume|forget]</c> commands.</summary>
internal sealed class StationCommands(CliContext context)
{
    private const string Root = "/api/v1";

    // The maximum number of series printed per window. A grid has one series per gun.
    private const int SeriesMax = 6;

    public Command Stations()
    {
        var prefix = new Option<string?>(
            "--prefix") { Description = "List only stations whose id starts with this text.", HelpName = "TEXT" };
        var shard = new Option<int?>("--shard") { Description = "List only the stations of this shard." };
        var stale = new Option<bool>("--stale") { Description = "Sort by the time of the latest record, oldest first." };
        var after = new Option<string?>("--after") { Description = "Start the list after this station id.", HelpName = "ID" };
        var limit = new Option<int>(
            "--limit") { Description = "Maximum number of stations, from 1 to 10000.", DefaultValueFactory = _ => 50 };
        var command = new Command("stations", "List the stations of the cluster, including those that are not in memory.")
        {
            prefix, shard, stale, after, limit,
        };
        var fleet = new FleetListOptions(command);
        var view = new ApiView(context, command);
        command.SetAction((parse, cancellation) =>
        {
            var most = parse.GetValue(limit);
            OptionRange.Require("--limit", most, 10_000);
            if (parse.GetValue(stale) && parse.GetValue(after) is not null)
                throw new BadArgumentsException("--after cannot be combined with --stale. Remove one of the two options.");
            var ofFleet = fleet.Parameters(parse);
            if (ofFleet.Count > 0 && (parse.GetValue(stale) || parse.GetValue(after) is not null))
                throw new BadArgumentsException(
                    "--stale and --after cannot be combined with the options for states, uptime and failed attempts. Use --sort and --offset instead.");
            List<string> query = [$"limit={most}", .. ofFleet];
            if (parse.GetValue(prefix) is { } begins) query.Add("prefix=" + Uri.EscapeDataString(begins));
            if (parse.GetValue(shard) is { } one) query.Add($"shard={one.ToString(CultureInfo.InvariantCulture)}");
            if (parse.GetValue(after) is { } last) query.Add("after=" + Uri.EscapeDataString(last));
            var route = ofFleet.Count > 0 ? "fleet" : parse.GetValue(stale) ? "stale-stations" : "stations";
            Func<JsonNode, string> show = ofFleet.Count > 0 ? FleetText.List : response => List(response, view.Now);
            return view.ShowAsync(
                parse, (node, stop) => node.GetAsync($"{Root}/{route}?{string.Join('&', query)}", stop), show, cancellation);
        });
        HelpWithExamples.AddTo(command, """
            Examples:
              analytics stations --prefix 4403
              analytics stations --stale --limit 20 --watch 10
              analytics stations --shard 3 --json
              analytics stations --state down
              analytics stations --uptime-below 97 --sort uptime
              analytics stations --sort failed --limit 10

            States and uptime require the OCPP view "availability", and failed attempts require the view "attempts".
            """);
        return command;
    }

    public Command Station()
    {
        var id = new Argument<string>(
            "ID") { Description = "Station id. The actions why and forget also accept the id of a device in a lookup." };
        var action = new Argument<string?>("ACTION")
        {
            Description = "One of why (diagnose the station), pause, resume or forget. Omit it to show the station.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        action.AcceptOnlyFromAmong("why", "pause", "resume", "forget");
        var by = NodeClient.By("Your name, for the audit log.");
        var yes = ApiView.YesOption();
        var command = new Command("station",
            "Show a station's windows, module inputs, pending calls and recent outcomes, or diagnose, pause, resume or forget the station.")
        {
            id, action, by, yes,
        };
        var view = new ApiView(context, command);
        command.SetAction(async (parse, cancellation) =>
        {
            var station = parse.GetValue(id)!;
            if (parse.GetValue(action) is not { } what)
                return await view.ShowAsync(
                    parse, (node, stop) => node.GetAsync($"{Root}/station?id={Uri.EscapeDataString(station)}", stop),
                    response => Describe(response, view.Now), cancellation).ConfigureAwait(false);
            if (what == "why")
                return await view.ShowAsync(
                    parse, (node, stop) => node.GetAsync($"{Root}/station/why?id={Uri.EscapeDataString(station)}", stop),
                    response => Explain(response, view.Now), cancellation).ConfigureAwait(false);
            if (what == "forget")
                await view.ConfirmAsync(
                    parse, parse.GetValue(yes), $"All state of station \"{Visible(station)}\" will be deleted.", cancellation)
                    .ConfigureAwait(false);
            return await view.ShowAsync(
                parse, (node, stop) =>
                    node.PostAsync($"{Root}/station/{what}", new JsonObject { ["id"] = station, ["by"] = parse.GetValue(by) }, stop),
                response => $"Station \"{Visible(station)}\" (shard {response["shard"]} on {response["node"]}) {DescribeEffect(what, response)}",
                cancellation).ConfigureAwait(false);
        });
        HelpWithExamples.AddTo(command, """
            Examples:
              analytics station 4403001
              analytics station 4403001 why
              analytics station 4403001 --watch
              analytics station 4403001 pause --by oncall
              analytics station 4403001 resume
              analytics station 4403001 forget --yes

            "why" starts with OK if the station is healthy. Otherwise it lists each problem with the command to run next.
            "pause" skips module calls, so batches do not wait for the station. Its windows are still updated.
            "forget" deletes the station's windows, pending calls, timers and history. The next record re-creates the station.
            "pause", "resume" and "forget" return after the change has been committed.
            """);
        return command;
    }

    internal static string Explain(JsonNode response, DateTimeOffset now)
    {
        List<string> text = [Visible(Text(response["summary"]))];
        foreach (var findings in (response["findings"] as JsonArray ?? []).GroupBy(
            finding => Text(finding!["severity"]) == "info" ? "Notes:" : "Problems:"))
        {
            text.AddRange(["", findings.Key]);
            foreach (var finding in findings)
            {
                text.Add($"- {Visible(Text(finding!["what"]))}");
                foreach (var more in (string[])["detail", "next"])
                    if (finding[more]?.ToString() is { Length: > 0 } line) text.Add($"  {Visible(line)}");
            }
        }

        var topics = (response["topics"] as JsonArray ?? []).ToLookup(topic => Text(topic!["state"]) != "nothing");
        if (topics[true].Any()) text.AddRange(["", Render(
            ["topic…", "latest record", ">received", ">latest entry"],
            topics[true].Select(topic => (IReadOnlyList<string>)
                [Text(topic!["topic"]), Label(topic["state"]), Since(topic["came"]), Since(topic["newest"])]))]);
        if (topics[false].Any()) text.Add($"No data: {string.Join(", ", topics[false].Select(topic => Text(topic!["topic"])))}");
        var modules = response["modules"] as JsonArray ?? [];
        if (modules.Count > 0) text.AddRange(["", Render(
            ["module", "state", ">when", "detail"],
            modules.Select(module =>
                (IReadOnlyList<string>)[Text(module!["module"]), Label(module["state"]), Since(module["time"]), Text(module["why"])]))]);
        return string.Join('\n', text);

        string Since(JsonNode? time) => time is null ? "-" : Ago(time, now) + " ago";
    }

    // The API's values for topic states, module states and outcomes, in the manual's terms.
    private static string Label(JsonNode? state) => Text(state) switch
    {
        "held" => "accepted",
        "dead-letter" => "dead letter",
        "passed-over" => "skipped",
        "answers" => "has result",
        "nothing" => "no result",
        "fails" => "failed",
        "misses" => "missing topics",
        "waits" => "waiting for modules",
        "owed" => "in progress",
        "not-called" => "not called",
        "no-code" => "not running",
        var other => other,
    };

    private static string List(JsonNode response, DateTimeOffset now)
    {
        var lines = response as JsonArray ?? response["stations"] as JsonArray ?? [];
        List<string> text = [];
        if (response is JsonObject all)
            text.Add($"{Count(all["station_count"])} {(Number(all["station_count"]) == 1 ? "station" : "stations")}"
                + (lines.Count == 0 && Number(all["station_count"]) > 0 ? " in total, none listed for these options" : ""));
        else if (lines.Count == 0) text.Add("No stations found.");
        var fleet = (response as JsonObject)?["fleet"];
        if (fleet is not null) text.AddRange(FleetText.Summary(fleet));
        if (lines.Count > 0)
        {
            IReadOnlyList<string> columns = fleet is null
                ? ["station", "node…", ">shard", "?latest record", ">age", "?>topics", ">pending", "state"]
                : ["station", .. FleetText.Columns, "?node…", "?>shard", "?latest record", "?>age", "?>topics", "?>pending", "state"];
            text.Add(Render(
                columns,
                lines.Select(line => (IReadOnlyList<string>)
                [
                    Text(line!["station"]), .. fleet is null ? [] : FleetText.Cells(line["reliability"], fleet),
                    Text(line["node"]), Text(line["shard"]), Time(line["newest"]), Ago(line["newest"], now), Text(line["topics"]),
                    Text(line["calls_owed"]),
                    IsTrue(line["paused"]) ? "PAUSED" : Location(line),
                ])));
        }

        if ((response as JsonObject)?["next"] is { } next) text.Add($"Next page: --after {Visible(Text(next))}");
        return string.Join('\n', text);
    }

    private static string DescribeEffect(string action, JsonNode response) => action switch
    {
        "pause" => "is paused. Its windows are still updated, but module calls are skipped.",
        "resume" => "was resumed. Its next record triggers module calls again.",
        _ when IsTrue(response["history_deleted"]) => "was deleted with its history. Its next record re-creates it.",
        _ => "was deleted. Its next record re-creates it.",
    };

    private static string Location(JsonNode? station) =>
        station!["dead_letters"] is { } count ? $"only dead letters ({count})"
        : IsTrue(station["stale"]) ? "from the last checkpoint" : IsTrue(station["in_memory"]) ? "in memory" : "in the database";

    private static string Dependencies(JsonArray modules) => modules.Count == 0 ? "-" : string.Join(", ", modules.Select(needed =>
        $"{needed!["module"]} ({(IsTrue(needed["available"]) ? $"{Span(Number(needed["age_seconds"]))} old" : "missing")})"));

    private static string Describe(JsonNode station, DateTimeOffset now)
    {
        List<string> text =
        [
            $"station   {Visible(Text(station["station"]))}{(IsTrue(station["paused"]) ? "   PAUSED" : "")}",
            $"shard     {Text(station["shard"])} on {Text(station["node"])}, epoch {Text(station["epoch"])}, {Location(station)}",
            $"record    {(station["newest"] is { } newest ? $"latest at {Time(newest)}, {Ago(newest, now)} ago (event time)" : "none")}; "
                + $"shard lag {Count(station["lag"])}",
            $"calls     {Text(station["calls_owed"])} pending",
        ];
        if (station["reliability"] is { } reliability)
            text.AddRange(FleetText.Station(reliability).SelectMany(section => (string[])["", section.Title, Indented(section.Table)]));
        text.AddRange(["", "windows"]);
        var windows = station["windows"] as JsonObject ?? [];
        if (windows.Count == 0) text.Add("  none");
        foreach (var (topic, window) in windows)
        {
            var age = window!["age_seconds"] is { } seconds ? $"{Span(Number(seconds))} old" : "-";
            text.Add($"  {topic}  {(IsTrue(window["empty"]) ? "empty" : $"{age}, {Bytes(window["bytes"])}")}"
                + (window["first_period_end"] is { } end ? $"; no input until the first period ends at {Time(end)}" : "")
                + (window["failed"] is { } failed ? $"  FAILED: {Visible(Text(failed))}" : ""));
            text.AddRange(FormatFields(window["input"] as JsonObject ?? []));
        }

        var modules = station["modules"] as JsonArray ?? [];
        if (modules.Count > 0) text.AddRange(["", "modules (current input)", Indented(Render(
            ["module…", "ready", ">available", "missing…", "failed…", "depends on…"],
            modules.Select(module => (IReadOnlyList<string>)
            [
                Text(module!["module"]), IsTrue(module["ready"]) ? "yes" : "no",
                Number(module["availability_ratio"]).ToString("0%", CultureInfo.InvariantCulture),
                Names(module["missing_topics"]), Names(module["failed_topics"]),
                Dependencies(module["depends_on"] as JsonArray ?? []),
            ]), TableWidth))]);
        var stateful = modules.Where(module => Number(module!["state_bytes"]) > 0).ToList();
        if (stateful.Count > 0)
            text.AddRange(
                ["", "private state", .. stateful.Select(module => $"  {Text(module!["module"])}  {Bytes(module["state_bytes"])}")]);
        if (LiveScores.Table(modules) is (var columns, [_, ..] rows))
            text.AddRange(["", LiveScores.Title, Indented(Render(columns, rows, TableWidth))]);
        var calls = station["calls"] as JsonArray ?? [];
        if (calls.Count > 0) text.AddRange(["", "pending calls", Indented(Render(
            ["module…", "state", ">attempts", "input captured", "due", "batches…"],
            calls.Select(call => (IReadOnlyList<string>)
            [
                Text(call!["module"]), Text(call["state"]), Text(call["attempts"]),
                call["captured"] is { } taken ? Ago(taken, now) + " ago" : "-",
                Until(call["due"], now), Names(call["batches"]),
            ]), TableWidth))]);
        var timers = station["timers"] as JsonArray ?? [];
        if (timers.Count > 0) text.AddRange(["", "timers", Indented(Render(
            ["module…", "name…", "time", "due"],
            timers.Select(timer => (IReadOnlyList<string>)[Text(timer!["module"]), Text(timer["name"]), Time(timer["due"]!), Until(timer["due"], now)]),
            TableWidth))]);
        var outcomes = station["answers"] as JsonArray ?? [];
        text.AddRange(LastCalls([.. outcomes.Select(outcome => (JsonObject)outcome!)]));
        if (outcomes.Count > 0) text.AddRange(["", "recent outcomes", Indented(Render(
            ["completed", "module…", "outcome", "?>attempt", "?batch…", "reason"],
            outcomes.Select(outcome =>
                (IReadOnlyList<string>)[Ago(outcome!["time"], now) + " ago", Text(outcome["module"]), Label(outcome["outcome"]), Text(outcome["attempt"]),
                    Text(outcome["batch_id"]), Text(outcome["reason"])]), TableWidth))]);
        return string.Join('\n', text);
    }

    // Lists the module calls of the latest record that has a batch, in execution order.
    private static IEnumerable<string> LastCalls(IReadOnlyList<JsonObject> outcomes)
    {
        if (outcomes.Select(outcome => outcome["batch_id"])
            .FirstOrDefault(batch => batch is not null)?.GetValue<string>() is not { } record) return [];
        // The newest outcome comes first, and two calls may start in the same millisecond.
        var plan = outcomes.Where(outcome => Text(outcome["batch_id"]) == record).Reverse()
            .OrderBy(outcome => Number(outcome["began"] ?? outcome["time"]))
            .ToList();
        var first = Number(plan[0]["began"] ?? plan[0]["time"]);
        static string Milliseconds(double ms) => ms < 1 ? "<1 ms" : ms.ToString("0 ms", CultureInfo.InvariantCulture);
        return ["", $"modules called for {Visible(record)}", Indented(Render(
            ["module…", "after…", ">start offset", ">duration", "outcome", "missing topics…"],
            plan.Select(outcome => (IReadOnlyList<string>)
            [
                Text(outcome["module"]), Names(outcome["after"]), outcome["began"] is { } began ? Milliseconds(Number(began) - first) : "-",
                outcome["took_us"] is { } us ? ModuleCommands.CallDuration(Number(us) / 1_000) : "-",
                Label(outcome["outcome"]), Names(outcome["without"]),
            ]), TableWidth))];
    }

    // Prints series as sparklines, and scalar values together on one line.
    private static IEnumerable<string> FormatFields(JsonObject input)
    {
        List<string> singles = [];
        foreach (var (name, value) in input)
        {
            if (value is not JsonArray list) singles.Add($"{name} {Short(value)}");
            else
            {
                var series = list.Count > 0 && list.All(inner => inner is JsonArray)
                    ? SeriesOf(name, [.. list.Select(inner => (JsonArray)inner!)])
                    : [(name, list)];
                foreach (var (title, values) in series.Take(SeriesMax)) yield return $"    {Visible(title),-32} {Series(values)}";
                if (series.Count > SeriesMax)
                    yield return $"    {Visible(name)}: {series.Count - SeriesMax} more series (use --json to see all)";
            }
        }

        if (singles.Count > 0) yield return "    " + Visible(string.Join("  ", singles));
    }

    // A grid has a row per period and a value per gun, and aligned lists are transposed. A series runs along the longer dimension.
    private static List<(string Title, JsonArray Values)> SeriesOf(string name, IReadOnlyList<JsonArray> rows)
    {
        var width = rows.Max(row => row.Count);
        return rows.Count <= width
            ? rows.Select((row, index) => ($"{name}[{index}]", row)).ToList()
            : Enumerable.Range(0, width)
            .Select(index =>
                ($"{name}[{index}]", new JsonArray([.. rows.Select(row => index < row.Count ? row[index]?.DeepClone() : null)]))).ToList();
    }

    private static string Series(JsonArray values)
    {
        var numbers = values.Select(value => value?.GetValueKind() == JsonValueKind.Number ? Number(value) : (double?)null).ToList();
        var known = numbers.OfType<double>().ToList();
        if (known.Count == 0 || known.Count < values.Count(value => value is not null))
            return Visible(values.Count <= 3
                ? string.Join(", ", values.Select(Short)) : $"{values.Count} values, {Short(values[0])} to {Short(values[^1])}");
        return known.Count == 1
            ? Plain(known[0]) : $"{Sparkline(numbers)}  {Plain(known.Min())} to {Plain(known.Max())}, last {Plain(known[^1])}";
    }

    private static string Plain(double value) => value.ToString("0.###", CultureInfo.InvariantCulture);

    private static string Short(JsonNode? value)
    {
        var text = value is JsonObject or JsonArray ? Json(value) : value?.ToString() ?? "null";
        return text.Length > 60 ? text[..57] + "..." : text;
    }

    private static string Names(JsonNode? list) => list is JsonArray { Count: > 0 } names ? string.Join(", ", names.Select(Text)) : "-";

    // The indentation takes two columns.
    private static int? TableWidth => Screen.Width - 2;

    private static string Indented(string table) => "  " + table.Replace("\n", "\n  ", StringComparison.Ordinal);
}
