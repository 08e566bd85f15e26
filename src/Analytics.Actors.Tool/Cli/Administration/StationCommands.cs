using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Tool.Terminal;
using static Analytics.Actors.Tool.Terminal.Tables;

namespace Analytics.Actors.Tool.Cli.Administration;

/// <summary>The <c>stations</c> and <c>station ID [why|pause|resume|forget]</c> commands.</summary>
internal sealed class StationCommands(CliContext context)
{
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
            GetRoute<T> Page<T>(GetRoute<T> route) => ofFleet.Aggregate(route, (query, one) => query.With(one.Name, one.Value))
                .With("limit", most).With("prefix", parse.GetValue(prefix)).With("shard", parse.GetValue(shard)).With("after", parse.GetValue(after));
            if (ofFleet.Count > 0) return view.ShowAsync(parse, Page(ApiRoutes.Stations.Fleet), FleetText.List, cancellation);
            if (!parse.GetValue(stale)) return view.ShowAsync(parse, Page(ApiRoutes.Stations.List), page => List(page, view.Now), cancellation);
            return view.ShowAsync(
                parse, Page(ApiRoutes.Stations.Stale), lines => lines.Count == 0 ? "No stations found." : Table(lines, null, view.Now), cancellation);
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
                    parse, ApiRoutes.Stations.Show.With("id", station), response => Describe(response, view.Now), cancellation).ConfigureAwait(false);
            if (what == "why")
                return await view.ShowAsync(
                    parse, ApiRoutes.Stations.Why.With("id", station), response => Explain(response, view.Now), cancellation).ConfigureAwait(false);
            if (what == "forget")
                await view.ConfirmAsync(
                    parse, parse.GetValue(yes), $"All state of station \"{Visible(station)}\" will be deleted.", cancellation)
                    .ConfigureAwait(false);
            var route = what switch { "pause" => ApiRoutes.Stations.Pause, "resume" => ApiRoutes.Stations.Resume, _ => ApiRoutes.Stations.Forget };
            return await view.ShowAsync(
                parse, (node, stop) => node.PostAsync(route, new StationOrder(station, parse.GetValue(by)!), stop),
                response => $"Station \"{Visible(station)}\" (shard {response.Shard} on {response.Node}) {DescribeEffect(what, response)}",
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

    internal static string Explain(WhyView response, DateTimeOffset now)
    {
        List<string> text = [Visible(Text(response.Summary))];
        foreach (var findings in response.Findings.GroupBy(finding => finding.Severity == "info" ? "Notes:" : "Problems:"))
        {
            text.AddRange(["", findings.Key]);
            foreach (var finding in findings)
            {
                text.Add($"- {Visible(Text(finding.What))}");
                foreach (var line in new[] { finding.Detail, finding.Next }.Where(line => line.Length > 0)) text.Add($"  {Visible(line)}");
            }
        }

        var topics = response.Topics.ToLookup(topic => topic.State != "nothing");
        if (topics[true].Any()) text.AddRange(["", Render(
            ["topic…", "latest record", ">received", ">latest entry"],
            topics[true].Select(topic => (IReadOnlyList<string>)
                [Text(topic.Topic), Label(topic.State), Since(topic.Came), Since(topic.Newest)]))]);
        if (topics[false].Any()) text.Add($"No data: {string.Join(", ", topics[false].Select(topic => Text(topic.Topic)))}");
        var modules = response.Modules;
        if (modules.Count > 0) text.AddRange(["", Render(
            ["module", "state", ">when", "detail"],
            modules.Select(module =>
                (IReadOnlyList<string>)[Text(module.Module), Label(module.State), Since(module.Time), Text(module.Why)]))]);
        return string.Join('\n', text);

        string Since(long? time) => time is null ? "-" : Ago(time, now) + " ago";
    }

    // The API's values for topic states, module states and outcomes, in the manual's terms.
    private static string Label(string state) => state switch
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

    private static string List(StationsView page, DateTimeOffset now)
    {
        var unlisted = page is { Stations.Count: 0, StationCount: > 0 } ? " in total, none listed for these options" : "";
        List<string> text = [$"{Count(page.StationCount)} {(page.StationCount == 1 ? "station" : "stations")}{unlisted}"];
        if (page.Fleet is not null) text.AddRange(FleetText.Summary(page.Fleet));
        if (page.Stations.Count > 0) text.Add(Table(page.Stations, page.Fleet, now));
        if (page.Next is { } next) text.Add($"Next page: --after {Visible(next)}");
        return string.Join('\n', text);
    }

    private static string Table(IReadOnlyList<StationLineView> lines, FleetView? fleet, DateTimeOffset now) => Render(
        fleet is null
            ? ["station", "node…", ">shard", "?latest record", ">age", "?>topics", ">pending", "state"]
            : ["station", .. FleetText.Columns, "?node…", "?>shard", "?latest record", "?>age", "?>topics", "?>pending", "state"],
        lines.Select(line => (IReadOnlyList<string>)
        [
            Text(line.Station), .. fleet is null ? [] : FleetText.Cells(line.Reliability, fleet.Time),
            Text(line.Node), Text(line.Shard), Time(line.Newest), Ago(line.Newest, now), Text(line.Topics), Text(line.CallsOwed),
            line.Paused ? "PAUSED" : line.DeadLetters > 0 ? $"only dead letters ({line.DeadLetters})" : Location(line.Stale, line.InMemory),
        ]));

    private static string DescribeEffect(string action, StationOrderedView response) => action switch
    {
        "pause" => "is paused. Its windows are still updated, but module calls are skipped.",
        "resume" => "was resumed. Its next record triggers module calls again.",
        _ when response.HistoryDeleted => "was deleted with its history. Its next record re-creates it.",
        _ => "was deleted. Its next record re-creates it.",
    };

    private static string Location(bool isStale, bool isInMemory) => isStale ? "from the last checkpoint" : isInMemory ? "in memory" : "in the database";

    private static string Dependencies(IReadOnlyList<DependencyView> modules) => modules.Count == 0 ? "-" : string.Join(", ", modules.Select(needed =>
        $"{needed.Module} ({(needed.Available ? $"{Span(needed.AgeSeconds ?? 0)} old" : "missing")})"));

    private static string Describe(StationView station, DateTimeOffset now)
    {
        List<string> text =
        [
            $"station   {Visible(Text(station.Station))}{(station.Paused ? "   PAUSED" : "")}",
            $"shard     {Text(station.Shard)} on {Text(station.Node)}, epoch {Text(station.Epoch)}, {Location(station.Stale, station.InMemory)}",
            $"record    {(station.Newest is { } newest ? $"latest at {Time(newest)}, {Ago(newest, now)} ago (event time)" : "none")}; "
                + $"shard lag {Count(station.Lag)}",
            $"calls     {Text(station.CallsOwed)} pending",
        ];
        if (station.Reliability is { } reliability)
            text.AddRange(FleetText.Station(reliability).SelectMany(section => (string[])["", section.Title, Indented(section.Table)]));
        text.AddRange(["", "windows"]);
        var windows = station.Windows;
        if (windows.Count == 0) text.Add("  none");
        foreach (var (topic, window) in windows)
        {
            var age = window.AgeSeconds is { } seconds ? $"{Span(seconds)} old" : "-";
            text.Add($"  {topic}  {(window.Empty ? "empty" : $"{age}, {Bytes(window.Bytes)}")}"
                + (window.FirstPeriodEnd is { } end ? $"; no input until the first period ends at {Time(end)}" : "")
                + (window.Failed is { } failed ? $"  FAILED: {Visible(Text(failed))}" : ""));
            text.AddRange(FormatFields(window.Input ?? []));
        }

        var modules = station.Modules;
        if (modules.Count > 0) text.AddRange(["", "modules (current input)", Indented(Render(
            ["module…", "ready", ">available", "missing…", "failed…", "depends on…"],
            modules.Select(module => (IReadOnlyList<string>)
            [
                Text(module.Module), module.Ready ? "yes" : "no",
                module.AvailabilityRatio.ToString("0%", CultureInfo.InvariantCulture),
                Names(module.MissingTopics), Names(module.FailedTopics),
                Dependencies(module.DependsOn),
            ]), TableWidth))]);
        var stateful = modules.Where(module => module.StateBytes > 0).ToList();
        if (stateful.Count > 0)
            text.AddRange(
                ["", "private state", .. stateful.Select(module => $"  {Text(module.Module)}  {Bytes(module.StateBytes)}")]);
        if (LiveScores.Table(modules.Select(module => (module.Module, module.Scores))) is (var columns, [_, ..] rows))
            text.AddRange(["", LiveScores.Title, Indented(Render(columns, rows, TableWidth))]);
        var calls = station.Calls;
        if (calls.Count > 0) text.AddRange(["", "pending calls", Indented(Render(
            ["module…", "state", ">attempts", "input captured", "due", "batches…"],
            calls.Select(call => (IReadOnlyList<string>)
            [
                Text(call.Module), Text(call.State), Text(call.Attempts),
                call.Captured is { } taken ? Ago(taken, now) + " ago" : "-",
                Until(call.Due, now), Names(call.Batches),
            ]), TableWidth))]);
        var timers = station.Timers ?? [];
        if (timers.Count > 0) text.AddRange(["", "timers", Indented(Render(
            ["module…", "name…", "time", "due"],
            timers.Select(timer => (IReadOnlyList<string>)[Text(timer.Module), Text(timer.Name), Time(timer.Due), Until(timer.Due, now)]),
            TableWidth))]);
        var outcomes = station.Answers;
        text.AddRange(LastCalls(outcomes));
        if (outcomes.Count > 0) text.AddRange(["", "recent outcomes", Indented(Render(
            ["completed", "module…", "outcome", "?>attempt", "?batch…", "reason"],
            outcomes.Select(outcome =>
                (IReadOnlyList<string>)[Ago(outcome.Time, now) + " ago", Text(outcome.Module), Label(outcome.Outcome), Text(outcome.Attempt),
                    Text(outcome.BatchId), Text(outcome.Reason)]), TableWidth))]);
        return string.Join('\n', text);
    }

    // Lists the module calls of the latest record that has a batch, in execution order.
    private static IEnumerable<string> LastCalls(IReadOnlyList<AnswerView> outcomes)
    {
        if (outcomes.Select(outcome => outcome.BatchId).FirstOrDefault(batch => batch is not null) is not { } record) return [];
        // The newest outcome comes first, and two calls may start in the same millisecond.
        var plan = outcomes.Where(outcome => outcome.BatchId == record).Reverse()
            .OrderBy(outcome => outcome.Began ?? outcome.Time)
            .ToList();
        var first = plan[0].Began ?? plan[0].Time;
        static string Milliseconds(double ms) => ms < 1 ? "<1 ms" : ms.ToString("0 ms", CultureInfo.InvariantCulture);
        return ["", $"modules called for {Visible(record)}", Indented(Render(
            ["module…", "after…", ">start offset", ">duration", "outcome", "missing topics…"],
            plan.Select(outcome => (IReadOnlyList<string>)
            [
                Text(outcome.Module), Names(outcome.After), outcome.Began is { } began ? Milliseconds(began - first) : "-",
                outcome.TookUs is { } us ? ModuleCommands.CallDuration(us / 1_000.0) : "-",
                Label(outcome.Outcome), Names(outcome.Without),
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

    private static string Names(IReadOnlyList<string> names) => Text(string.Join(", ", names));

    // The indentation takes two columns.
    private static int? TableWidth => Screen.Width - 2;

    private static string Indented(string table) => "  " + table.Replace("\n", "\n  ", StringComparison.Ordinal);
}
