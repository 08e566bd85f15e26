using System.CommandLine;
using System.Globalization;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Tool.Terminal;
using static Analytics.Actors.Tool.Terminal.Tables;

namespace Analytics.Actors.Tool.Cli.Administration;

/// <summary>The <c>log tail</c> command: prints the latest log lines of all nodes, merged by time.</summary>
internal sealed class LogCommand(CliContext context)
{
    private const int DefaultLimit = 50, LimitMax = 10_000;

    // Node clocks differ, so a new line of one node may have a lower number than an earlier line of another node.
    private const long SkewMicroseconds = 30_000_000;

    public Command Command()
    {
        var node = new Option<string?>("--node") { Description = "Print only the lines of this node." };
        node.CompletionSources.Add(_ => ClusterCommands.NodeIds());
        var level = new Option<string?>("--level") { Description = "Minimum log level: debug, info, warning, error or critical." };
        string[] levels = ["debug", "info", "warning", "error", "critical"];
        level.CompletionSources.Add(levels);
        var station = new Option<string?>("--station") { Description = "Print only the lines about this station.", HelpName = "ID" };
        var limit = new Option<int?>("--limit") { Description = $"Number of existing lines to print, 1 to {LimitMax}. [default: {DefaultLimit}]" };
        var follow = new Option<bool>("--follow", "-f") { Description = "Keep printing new lines until Ctrl-C." };
        var tail = new Command("tail", "Print the latest log lines of all nodes, merged by time. Each node keeps its last 2000 lines.")
        {
            node, level, station, limit, follow,
        };
        var view = new ApiView(context, tail, isWatched: false);
        tail.SetAction((parse, cancellation) =>
        {
            OptionRange.Require(limit.Name, parse.GetValue(limit), LimitMax);
            var most = parse.GetValue(limit) ?? DefaultLimit;
            var route = ApiRoutes.Cluster.Log.With("node", parse.GetValue(node)).With("station", parse.GetValue(station));
            // Ignore case, because log lines show their level in upper case and users copy it from there.
            if (parse.GetValue(level) is { } lowest)
            {
                if (!levels.Contains(lowest, StringComparer.OrdinalIgnoreCase))
                    throw new BadArgumentsException($"--level {lowest}: The value must be one of {string.Join(", ", levels)}.");
                route = route.With("level", lowest.ToLowerInvariant());
            }

            var known = new Dictionary<string, long>(StringComparer.Ordinal);
            return view.FollowAsync(parse, async client =>
            {
                var isFirst = known.Count == 0;
                var page = isFirst ? route.With("limit", most) : route.With("after", known.Values.Max() - SkewMicroseconds).With("limit", ListLimit.Largest);
                if (await client.GetAsync(page, cancellation).ConfigureAwait(false) is not { } found) return false;
                if (isFirst && found.Count == 0)
                    await parse.InvocationConfiguration.Error.WriteLineAsync(
                        await ExplainEmptyAsync(client, parse.GetValue(node), cancellation).ConfigureAwait(false)).ConfigureAwait(false);
                var wanted = found.Where(line => parse.GetValue(node) is not { } one || line.Node == one)
                    .Where(line => !known.TryGetValue(line.Node, out var last) || line.Number > last)
                    .OrderBy(line => line.Number).ToList();
                foreach (var line in isFirst ? wanted.TakeLast(most) : wanted)
                {
                    known[line.Node] = line.Number;
                    await parse.InvocationConfiguration.Output.WriteLineAsync(view.AsJson(parse) ? ReceivedJson.Write(line) : view.Fit(Line(line)))
                        .ConfigureAwait(false);
                }

                if (known.Count == 0) known[""] = 0;
                await parse.InvocationConfiguration.Output.FlushAsync(cancellation).ConfigureAwait(false);
                return true;
            }, !parse.GetValue(follow), cancellation);
        });
        HelpWithExamples.AddTo(tail, """
            Examples:
              analytics log tail
              analytics log tail --level warning --follow
              analytics log tail --node node-2 --station 4403001
            """);
        return new Command("log", "Read the logs of the cluster's nodes.") { tail };
    }

    private static async Task<string> ExplainEmptyAsync(NodeClient client, string? node, CancellationToken cancellation)
    {
        const string None = "No log lines match yet.";
        if (node is null || await client.GetAsync(ApiRoutes.Cluster.Nodes, cancellation)
            .ConfigureAwait(false) is not { Count: > 0 } nodes) return None;
        var known = nodes.Select(one => one.Node).ToList();
        if (nodes.FirstOrDefault(one => one.Node == node) is { } asked)
            return asked.State is "running" or "starting"
                ? None : $"{node} is not running (state: {asked.State}). Read its log on its host.";
        throw new BadArgumentsException(
            $"Node \"{node}\" was not found. Known nodes: {string.Join(", ", known)}.{NameHint.DidYouMean(node, known)}");
    }

    private static string Line(LogLineView line)
    {
        var time = DateTimeOffset.FromUnixTimeMilliseconds(line.Time)
            .ToString("yyyy-MM-dd HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);
        // A stack trace keeps its line breaks. Control characters are replaced within each line.
        return $"{time}  {line.Level,-8}  {line.Node,-12} "
            + $" {string.Join("\n    ", Text(line.Message).ReplaceLineEndings("\n").Split('\n').Select(line => Visible(line)))}";
    }
}
