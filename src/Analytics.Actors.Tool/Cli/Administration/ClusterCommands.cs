using System.CommandLine;
using System.CommandLine.Completions;
using System.Globalization;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Http.Contract;
using static Analytics.Actors.Tool.Terminal.Tables;

namespace Analytics.Actors.Tool.Cli.Administration;

/// <summary>The <c>cluster show, status, leave, down, tail</c> commands. Any node of the cluster can serve them.</summary>
internal sealed class ClusterCommands(CliContext context)
{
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
            var nodes = http.ReadAsync(ApiRoutes.Cluster.Nodes, CancellationToken.None).GetAwaiter().GetResult();
            return nodes.Select(node => new CompletionItem(Text(node.Node))).ToList();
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
        command.SetAction((parse, cancellation) => view.ShowAsync(parse, ApiRoutes.Cluster.Nodes, nodes => Nodes(nodes, view.Now), cancellation));
        return command;
    }

    internal static string Nodes(IReadOnlyList<NodeView> nodes, DateTimeOffset now)
    {
        return Render(
            [
                "node", "state", "address…", "?version…", "?roles…", ">shards", ">events/s", ">calls", ">cpu", ">memory", "?>config",
                "?>up", "?>seen",
                "member…",
            ],
            nodes.Select(node => (IReadOnlyList<string>)
            [
                Text(node.Node), Text(node.State), Text(node.Address), Text(node.Version),
                string.Join('+', node.Roles),
                // A vanished node owns its shards until others have taken them over.
                !IsGone(node) || (node.State == "vanished" && node.Shards > 0) ? Text(node.Shards) : "-",
                .. IsGone(node) ? Enumerable.Repeat("-", 6) : [
                    Count(node.RecordsPerSecond), Text(node.CallsRunning),
                    node.Cpu.ToString("0%", CultureInfo.InvariantCulture), Bytes(node.MemoryBytes),
                    Text(node.ConfigurationVersion), Ago(node.Started, now)],
                Span(node.AgeSeconds) + " ago", Member(node),
            ]));

        // Uses Akka's terms, from the queried node's point of view.
        static string Member(NodeView node) => node.Member is null ? "-" : string.Join(", ", new[]
        {
            Text(node.Member), node.Leader == true ? "leader" : "", node.Oldest == true ? "oldest" : "",
            node.Reachable == false ? "unreachable" : "",
        }.Where(word => word.Length > 0));

        // The last values that such a node reported are obsolete.
        static bool IsGone(NodeView node) => node.State is "left" or "down" or "vanished";
    }

    private Command Status()
    {
        var command = new Command("status", "Report whether the cluster is healthy. If it is not, list the reasons and exit with code 1.");
        var view = new ApiView(context, command);
        command.SetAction((parse, cancellation) =>
            view.ShowAsync(parse, GetStatusAsync, status => status.Describe(), cancellation,
                status => status.Healthy ? CommandRoot.Done : CommandRoot.Failed));
        return command;
    }

    private static async Task<ClusterHealth?> GetStatusAsync(NodeClient node, CancellationToken cancellation) =>
        await node.GetAsync(ApiRoutes.Cluster.Status, cancellation).ConfigureAwait(false) is { } statuses
        && await node.GetAsync(ApiRoutes.Cluster.Nodes, cancellation).ConfigureAwait(false) is { } nodes
        ? ClusterHealth.Of(statuses, nodes) : null;

    private Command Leave() =>
        AdminCommand("leave", ApiRoutes.Cluster.Leave,
        "Shut down a node gracefully. The node hands its shards over to other nodes and exits.", false,
        (_, response) => $"{response.Node} is leaving. Follow its progress with \"analytics cluster tail\".");

    private Command Down() =>
        AdminCommand("down", ApiRoutes.Cluster.Down,
        "Mark a crashed or frozen node as down. Its shards are fenced immediately, so it cannot write.", true,
        (name, response) => response.Shards is { Count: > 0 } shards
            ? $"{name} is down. Fenced shards: {string.Join(", ", shards)}."
            : $"{name} is down. It owned no shards.");

    private Command AdminCommand(
        string what, PostRoute<NodeOrder, NodeOrderedView> route, string description, bool needsConfirmation, Func<string, NodeOrderedView, string> describe)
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
                parse, (client, stop) => client.PostAsync(route, new NodeOrder(node, parse.GetValue(by)!), stop),
                response => describe(node, response), cancellation).ConfigureAwait(false);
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
                var route = ApiRoutes.Cluster.Events.With("after", after).With("limit", after is not null || spanMs > 0 ? ListLimit.Largest : 20);
                if (await node.GetAsync(route, cancellation).ConfigureAwait(false) is not { } events) return false;
                foreach (var clusterEvent in events)
                {
                    var number = clusterEvent.Number;
                    var isOld = after is null && spanMs > 0 && clusterEvent.Time < (view.Now.ToUnixTimeMilliseconds() - spanMs);
                    if (!isOld) await parse.InvocationConfiguration.Output.WriteLineAsync(view.AsJson(parse) ? ReceivedJson.Write(clusterEvent)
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

    private static string Line(EventView clusterEvent)
    {
        var shard = clusterEvent.Shard is { } number ? $"shard {number}" : "";
        var took = clusterEvent.DurationMs is { } ms ? Span(ms / 1000.0) : "";
        var by = clusterEvent.By is { } who ? $" (by {who})" : "";
        var start = $"{Time(clusterEvent.Time)}  {Text(clusterEvent.Kind),-13}  {Text(clusterEvent.Node),-12}";
        return Visible($"{start}  {shard,-9}  {took,6}  {clusterEvent.Detail}{by}")
            .TrimEnd();
    }
}
