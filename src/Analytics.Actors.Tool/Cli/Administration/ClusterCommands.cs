using System.CommandLine;
using System.CommandLine.Completions;
using System.Globalization;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Http.Monitoring;
using static Analytics.Actors.Tool.Terminal.Tables;

namespace Analytics.Actors.Tool.Cli.Administration;

/// <summary>The <c>cluster show, status, leave, down, tail</c> commands. Any node of the cluster can serve them.</summary>
internal sealed class ClusterCommands(CliContext context)
{
    private const string Root = "/api/v1";

    // Above this limit, only the number of shards is printed. --json lists all of them.
    private const int ListedMax = 8;

    private const string Unreachable = "unreachable";

    private static readonly TimeSpan CompletionLimit = TimeSpan.FromMilliseconds(300);

    public Command Command()
    {
        var command = new Command("cluster", "Check the cluster's health, list its nodes and events, or remove a node.")
        {
            Show(), Status(), Leave(), Down(), Tail(),
        };
        HelpWithExamples.AddTo(command, """
            Examples:
              analytics cluster status
              analytics cluster show --watch
              analytics cluster tail --since 1h
              analytics cluster leave node-2
              analytics cluster down node-3 --yes --by oncall

            You can query any node (--address). Each node responds for the whole cluster.
            """);
        return command;
    }

    /// <summary>Returns node ids for shell completion, if a node on this machine responds immediately.</summary>
    public static IEnumerable<CompletionItem> NodeIds()
    {
        try
        {
            using var http = NodeClient.Connect(NodeClient.DefaultAddress, CompletionLimit);
            var nodes = JsonNode.Parse(http.GetStringAsync($"{Root}/nodes").GetAwaiter().GetResult()) as JsonArray ?? [];
            return nodes.Select(node => new CompletionItem(Text(node!["node"]))).ToList();
        }
        catch (Exception away)
            when (away is HttpRequestException or OperationCanceledException or System.Text.Json.JsonException or BadArgumentsException)
        {
            return [];
        }
    }

    private Command Show()
    {
        var command = new Command("show", "List all nodes with their address, version, roles, state, shards, load and last heartbeat.");
        var view = new ApiView(context, command);
        command.SetAction((parse, cancellation) =>
            view.ShowAsync(
                parse, (node, stop) => node.GetAsync($"{Root}/nodes", stop), nodes => Nodes((JsonArray)nodes, view.Now), cancellation));
        return command;
    }

    internal static string Nodes(JsonArray nodes, DateTimeOffset now)
    {
        return Render(
            [
                "node", "state", "address…", "?version…", "?roles…", ">shards", ">events/s", ">calls", ">cpu", ">memory", "?>config",
                "?>up", "?>seen",
                "member…",
            ],
            nodes.Select(node => (IReadOnlyList<string>)
            [
                Text(node!["node"]), Text(node["state"]), Text(node["address"]), Text(node["version"]),
                string.Join('+', node["roles"]!.AsArray().Select(Text)),
                // A vanished node owns its shards until others have taken them over.
                !IsGone(node) || (Text(node["state"]) == "vanished" && Number(node["shards"]) > 0) ? Text(node["shards"]) : "-",
                .. IsGone(node) ? Enumerable.Repeat("-", 6) : [
                    Count(node["records_per_second"]), Text(node["calls_running"]),
                    Number(node["cpu"]).ToString("0%", CultureInfo.InvariantCulture), Bytes(node["memory_bytes"]),
                    Text(node["configuration_version"]), Ago(node["started"], now)],
                Span(Number(node["age_seconds"])) + " ago", Member(node),
            ]));

        // Uses Akka's terms, from the queried node's point of view.
        static string Member(JsonNode node) => node["member"] is null ? "-" : string.Join(", ", new[]
        {
            Text(node["member"]), IsTrue(node["leader"]) ? "leader" : "", IsTrue(node["oldest"]) ? "oldest" : "",
            IsUnreachable(node) ? "unreachable" : "",
        }.Where(word => word.Length > 0));

        // The last values that such a node reported are obsolete.
        static bool IsGone(JsonNode node) => Text(node["state"]) is "left" or "down" or "vanished";
    }

    private static bool IsUnreachable(JsonNode node) => node["reachable"]?.GetValueKind() == System.Text.Json.JsonValueKind.False;

    private Command Status()
    {
        var command = new Command("status", "Report whether the cluster is healthy. If it is not, list the reasons and exit with code 1.");
        var view = new ApiView(context, command);
        command.SetAction((parse, cancellation) =>
            view.ShowAsync(parse, GetStatusAsync, status => Describe((JsonObject)status), cancellation,
                status => IsTrue(status["healthy"]) ? CommandRoot.Done : CommandRoot.Failed));
        return command;
    }

    private static async Task<JsonNode?> GetStatusAsync(NodeClient node, CancellationToken cancellation) =>
        await node.GetAsync($"{Root}/status", cancellation).ConfigureAwait(false) is JsonArray lines
        && await node.GetAsync($"{Root}/nodes", cancellation).ConfigureAwait(false) is JsonArray nodes
        ? EvaluateHealth(lines, nodes) : null;

    internal static JsonObject EvaluateHealth(JsonArray lines, JsonArray nodes)
    {
        var statuses = lines.ToDictionary(line => Text(line!["node"]), line => Text(line!["status"]), StringComparer.Ordinal);
        var absent = nodes.Select(
            node => (Node: Text(node!["node"]), Why: WhyAbsent(node, statuses.GetValueOrDefault(Text(node["node"]), Unreachable))))
            .Where(node => node.Why is not null).ToList();
        // An absent node is not also reported as unreachable.
        var nodeProblems = lines.Where(line => Text(line!["status"]) is var status && status is not ("healthy" or "-")
            && !(status == Unreachable && absent.Exists(node => node.Node == Text(line["node"]))))
            .SelectMany(line =>
                (line!["problems"] is JsonArray { Count: > 0 }
                    ? OutageView.OtherProblems(line).Select(problem => Text(problem))
                    : [Text(line["status"])]).Select(problem => (Node: Text(line["node"]), Problem: problem)));
        // A cause that all nodes share is one reason. Problems that make a node unhealthy come first, because they probably cause the
        // others.
        var causes = ProblemGroups.Group(nodeProblems, one => one.Problem)
            .ToLookup(alike => alike.Any(one => statuses[one.Node] == "unhealthy"), alike => WithNodes(alike.Select(one => one.Node), alike[0].Problem));
        var outages = OutageView.Merge(lines.SelectMany(OutageView.In)).Select(outage => Visible(outage.Text));
        List<string> reasons = [.. causes[true], .. absent.Select(node => $"{node.Node}: {node.Why}"), .. outages, .. causes[false]];

        var count = lines.Max(line => (int)Number(line!["shard_count"]));
        var owned = lines.SelectMany(line => line!["shards"] as JsonArray ?? []).Select(shard => (int)Number(shard)).ToHashSet();
        var orphans = Enumerable.Range(0, count).Where(shard => !owned.Contains(shard)).ToList();
        // Shards that do not run yet are explained by whatever the starting nodes are waiting for.
        var isExplained = absent.Count == 0
            && lines.Any(line => Text(line!["status"]) == "starting" || line["waits_for"] is not null || Text(line["store"]) == "failing");
        if (orphans.Count > 0 && !isExplained) reasons.Add($"Not running on any reachable node: {Shards(orphans, count)}.");
        // The figures of a note count only its node, so only equal notes share a line.
        var notes = lines.SelectMany(line => (line!["notes"] as JsonArray ?? []).Select(note => (Node: Text(line["node"]), Text: Text(note))))
            .GroupBy(note => note.Text, note => note.Node, (text, authors) => WithNodes(authors, text));
        JsonArray Numbers(IEnumerable<int> numbers) => new([.. numbers.Select(number => (JsonNode)number)]);
        return new JsonObject
        {
            ["healthy"] = reasons.Count == 0,
            ["reasons"] = new JsonArray([.. reasons.Select(reason => (JsonNode)reason)]),
            ["notes"] = new JsonArray(
                [.. notes.Concat(NodeHealth.DifferentVersions(lines.Select(line => (Text(line!["node"]), line)))).Select(note => (JsonNode)note)]),
            ["nodes"] = new JsonObject(nodes.CountBy(node => Text(node!["state"])).Select(state => KeyValuePair.Create(state.Key, (JsonNode?)state.Value))),
            ["members"] = new JsonObject(
                nodes.Where(node => node!["member"] is not null).CountBy(node => Text(node!["member"]))
                    .Select(state => KeyValuePair.Create(state.Key, (JsonNode?)state.Value))),
            ["leader"] = nodes.FirstOrDefault(node => IsTrue(node!["leader"]))?["node"]?.DeepClone(),
            ["oldest"] = nodes.FirstOrDefault(node => IsTrue(node!["oldest"]))?["node"]?.DeepClone(),
            ["shard_count"] = count,
            ["shards_owned"] = owned.Count,
            ["shards_without_owner"] = Numbers(orphans),
            ["stations"] = lines.Sum(line => (long)Number(line!["stations"])),
            ["source_lag"] = lines.Sum(line => (long)Number(line!["source_lag"])),
            ["shard_lag"] = lines.Sum(line => (long)Number(line!["shard_lag"])),
            ["owed"] = SumPending([.. lines.Select(line => line!["owed"]).OfType<JsonObject>().Where(pending => Number(pending["calls"]) > 0)]),
            ["stuck_calls"] = lines.Sum(line => (line!["stuck_calls"] as JsonArray)?.Count ?? 0),
            ["stores"] = new JsonObject(
                lines.Where(line => line!["store"] is not null)
                    .Select(line => KeyValuePair.Create(Text(line!["node"]), (JsonNode?)line!["store"]!.DeepClone()))),
        };
    }

    // Each node processes its own pending calls, so the slowest node determines the completion time.
    private static JsonObject SumPending(List<JsonObject> nodes) => new()
    {
        ["calls"] = nodes.Sum(pending => (long)Number(pending["calls"])),
        ["oldest_seconds"] = nodes.Select(pending => Number(pending["oldest_seconds"])).DefaultIfEmpty().Max(),
        ["done_in_seconds"] = nodes.Any(pending => pending["done_in_seconds"] is null)
            ? null
            : nodes.Select(pending => Number(pending["done_in_seconds"])).DefaultIfEmpty().Max(),
    };

    private static string Describe(JsonNode pending) => Number(pending["calls"]) == 0 ? "none"
        : $"{Count(pending["calls"])} module calls, the oldest waiting for {Span(Number(pending["oldest_seconds"]))}; "
            + (pending["done_in_seconds"] is { } seconds
                ? $"done in {Span(Number(seconds))} at the rate of the last minute"
                : "none completed in the last minute");

    private static string? WhyAbsent(JsonNode node, string status) =>
        // A node that responds reports its own problems.
        Text(node["state"]) == "vanished" && status is Unreachable or "healthy"
            ? $"No heartbeat for {Span(Number(node["age_seconds"]))}. Check that the node is running and can reach its database. "
                + $"If it will not return, run \"analytics cluster down {Text(node["node"])}\"."
        : status == Unreachable && node["problem"] is { } problem ? Text(problem)
        : IsUnreachable(node) ? $"Other nodes cannot reach this node at {node["member_address"]}." : null;

    private static string WithNodes(IEnumerable<string> nodes, string text) => $"{string.Join(", ", nodes.Distinct())}: {text}";

    private static string Shards(List<int> orphans, int count) =>
        orphans.Count == count ? $"all {count} shards"
        : orphans.Count > ListedMax ? $"{orphans.Count} of {count} shards"
        : $"{(orphans.Count == 1 ? "shard" : "shards")} {string.Join(", ", orphans)}";

    internal static string Describe(JsonObject status)
    {
        var reasons = status["reasons"]!.AsArray();
        var stores = status["stores"]!.AsObject().Where(store => Text(store.Value) != "running").ToList();
        var nodes = status["nodes"]!.AsObject();
        var members = status["members"]!.AsObject();
        static string Counts(JsonObject states) => string.Join(", ", states.Select(state => $"{state.Value} {state.Key}"));
        List<string> lines =
        [
            IsTrue(status["healthy"]) ? "healthy" : $"NOT HEALTHY: {reasons.Count} {(reasons.Count == 1 ? "reason" : "reasons")}",
            "",
            $"nodes     {(nodes.Count > 0 ? Counts(nodes) : "none registered")}",
            $"members   {(members.Count > 0 ? $"{Counts(members)}; leader {Text(status["leader"])}, oldest {Text(status["oldest"])}" : "none")}",
            $"shards    {status["shards_owned"]} of {status["shard_count"]} running",
            $"stations  {Count(status["stations"])}",
            $"lag       {Count(status["source_lag"])} records in source topics, {Count(status["shard_lag"])} in shard logs",
            $"pending   {Describe(status["owed"]!)}",
            $"calls     {status["stuck_calls"]} stuck",
            $"store     {(stores.Count == 0 ? "running" : string.Join(", ", stores.Select(store => $"{store.Value} on {store.Key}")))}",
        ];
        if (reasons.Count > 0) lines.AddRange(["", .. reasons.Select(reason => "- " + Visible(Text(reason)))]);
        if (status["notes"] is JsonArray { Count: > 0 } notes)
            lines.AddRange(["", "warnings", .. notes.Select(note => "- " + Visible(Text(note)))]);
        return string.Join('\n', lines);
    }

    private Command Leave() =>
        AdminCommand("leave", "Shut down a node gracefully. The node hands its shards over to other nodes and exits.", false,
        (_, response) => $"{response["node"]} is leaving. Follow its progress with \"analytics cluster tail\".");

    private Command Down() =>
        AdminCommand("down", "Mark a crashed or frozen node as down. Its shards are fenced immediately, so it cannot write.", true,
        (name, response) => response["shards"] is JsonArray { Count: > 0 } shards
            ? $"{name} is down. Fenced shards: {string.Join(", ", shards.Select(Text))}."
            : $"{name} is down. It owned no shards.");

    private Command AdminCommand(string what, string description, bool needsConfirmation, Func<string, JsonObject, string> describe)
    {
        var name = new Argument<string>("NODE") { Description = "Node id, as listed by \"cluster show\"." };
        name.CompletionSources.Add(_ => NodeIds());
        var by = NodeClient.By("Operator name to record in the event log.");
        var yes = ApiView.YesOption();
        var command = new Command(what, description) { name, by };
        if (needsConfirmation) command.Add(yes);
        var view = new ApiView(context, command, isWatched: false);
        command.SetAction(async (parse, cancellation) =>
        {
            var node = parse.GetValue(name)!;
            if (needsConfirmation)
                await view.ConfirmAsync(
                    parse, parse.GetValue(yes), $"{node} will be fenced and will exit as soon as it learns that it is down.",
                    cancellation).ConfigureAwait(false);
            return await view.ShowAsync(
                parse, (client, stop) =>
                    client.PostAsync($"{Root}/cluster/{what}", new JsonObject { ["node"] = node, ["by"] = parse.GetValue(by) }, stop),
                response => describe(node, response as JsonObject ?? []), cancellation).ConfigureAwait(false);
        });
        return command;
    }

    private Command Tail()
    {
        var since = new Option<string?>("--since")
        {
            Description = "Start with the events of this period before now, such as 1h. [default: the last 20 events]",
            HelpName = "TIME",
        };
        var once = new Option<bool>("--once") { Description = "Print the existing events and exit." };
        var command = new Command("tail",
            "Follow cluster events until Ctrl-C: joins, leaves, shard handovers with durations, fencing, offset gaps, module outages and operator commands.")
        {
            since, once,
        };
        var view = new ApiView(context, command, isWatched: false);
        command.SetAction((parse, cancellation) =>
        {
            long spanMs = 0;
            if (parse.GetValue(since) is { } text && !DurationText.TryParse(text, out spanMs))
                throw new BadArgumentsException($"--since {text}: The value must be a duration such as 30s, 5min or 1h.");
            long? after = null;
            return view.FollowAsync(parse, async node =>
            {
                var path = after is { } last
                    ? $"{Root}/events?after={last}&limit=10000" : $"{Root}/events?limit={(spanMs > 0 ? 10_000 : 20)}";
                if (await node.GetAsync(path, cancellation).ConfigureAwait(false) is not JsonArray events) return false;
                foreach (var clusterEvent in events)
                {
                    var number = (long)Number(clusterEvent!["number"]);
                    var isOld = after is null && spanMs > 0 && Number(clusterEvent["time"]) < (view.Now.ToUnixTimeMilliseconds() - spanMs);
                    if (!isOld) await parse.InvocationConfiguration.Output.WriteLineAsync(view.AsJson(parse) ? Json(clusterEvent)
                        : view.Fit(Line(clusterEvent)))
                        .ConfigureAwait(false);
                    if (ReferenceEquals(clusterEvent, events[^1])) after = number;
                }

                after ??= 0;
                await parse.InvocationConfiguration.Output.FlushAsync(cancellation).ConfigureAwait(false);
                return true;
            }, parse.GetValue(once), cancellation);
        });
        return command;
    }

    private static string Line(JsonNode clusterEvent)
    {
        var shard = clusterEvent["shard"] is { } number ? $"shard {number}" : "";
        var took = clusterEvent["duration_ms"] is { } ms ? Span(Number(ms) / 1000) : "";
        var by = clusterEvent["by"] is { } who ? $" (by {who})" : "";
        var start = $"{Time(clusterEvent["time"])}  {Text(clusterEvent["kind"]),-13}  {Text(clusterEvent["node"]),-12}";
        return Visible($"{start}  {shard,-9}  {took,6}  {clusterEvent["detail"]}{by}")
            .TrimEnd();
    }
}
