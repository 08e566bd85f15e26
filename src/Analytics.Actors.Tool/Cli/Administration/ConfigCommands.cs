using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Analytics.Actors.Node.Configuration;
using static Analytics.Actors.Tool.Terminal.Tables;

namespace Analytics.Actors.Tool.Cli.Administration;

/// <summary>
/// The <c>config plan</c>, <c>config apply</c> and <c>config show</c> commands, which manage the pipeline configuration of a running
/// cluster.
/// </summary>
internal sealed class ConfigCommands(CliContext context)
{
    /// <summary>The route for a plan that loads no code.</summary>
    public const string PlanOnly = $"{Root}/plan?code=false";

    private const string Root = "/api/v1/config";

    // A pipeline reads dozens of partitions, which is too many to list.
    private const int OffsetsShown = 4;
    private const int CodeChangesShown = 10;
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    public Command Plan()
    {
        var file = FileArgument();
        var command =
            new Command("plan",
                "Preview the changes that a pipeline file would make to the running cluster, and their effects. Nothing is applied.") { file };
        var view = new ApiView(context, command, isWatched: false, ApiView.LoadTimeout);
        command.SetAction((parse, cancellation) =>
        {
            var text = InputFiles.PipelineText(parse.GetValue(file)!, parse.InvocationConfiguration.Error);
            return view.ShowAsync(
                parse, (node, stop) => node.PostAsync($"{Root}/plan", new JsonObject { ["text"] = text }, stop), Describe, cancellation,
                ExitCodeOf);
        });
        HelpWithExamples.AddTo(command, """
            Examples:
              analytics config plan cluster-config/pipeline.json
              analytics config plan new.json --json

            The exit code is 0 if the file can be applied. It is 2 if the file is rejected; the output gives the reasons.
            """);
        return command;
    }

    public Command Apply()
    {
        var file = FileArgument();
        var by = NodeClient.By("Operator name to record in the configuration history.");
        var comment = new Option<string>(
            "--comment") { Description = "Comment to record in the configuration history.", DefaultValueFactory = _ => "" };
        var expect = new Option<long?>("--expect") { Description = "Apply the file only if this version is still the current version." };
        var wait = new Option<int>(
            "--wait") { Description = "Seconds to wait until every node runs the new version.", DefaultValueFactory = _ => 30 };
        var yes = ApiView.YesOption();
        var command = new Command("apply",
            "Apply a pipeline file to the running cluster and wait until every node runs it. A rejected file changes nothing.")
        {
            file, by, comment, expect, wait, yes,
        };
        var view = new ApiView(context, command, isWatched: false, ApiView.LoadTimeout);
        command.SetAction((parse, cancellation) =>
        {
            var text = InputFiles.PipelineText(parse.GetValue(file)!, parse.InvocationConfiguration.Error);
            var body = new JsonObject { ["text"] = text, ["by"] = parse.GetValue(by), ["comment"] = parse.GetValue(comment) };
            if (parse.GetValue(expect) is { } version) body["expected"] = version;
            var limit = TimeSpan.FromSeconds(parse.GetValue(wait));
            return view.ShowAsync(parse, async (node, stop) =>
            {
                if (await node.PostAsync(PlanOnly, body, stop).ConfigureAwait(false) is not { } plan) return null;
                await AnnounceLossAsync(view, parse, plan, body, parse.GetValue(yes), stop).ConfigureAwait(false);
                var applied = await node.PostAsync($"{Root}/apply", body, stop).ConfigureAwait(false);
                if (applied is not null && IsTrue(applied["applied"]))
                    applied["behind"] = await WaitForNodesAsync(node, (long)Number(applied["version"]), limit, stop).ConfigureAwait(false);
                return applied;
            }, Describe, cancellation, ExitCodeOf);
        });
        HelpWithExamples.AddTo(command, """
            Examples:
              analytics config apply new.json --comment "station guidance"
              analytics config apply new.json --expect 7

            Nodes switch to the new version without a restart. No record is lost or processed twice. Routing rules (envelope, station, batches)
            take effect at a specific offset in each source partition, at most a few seconds of traffic later.

            The exit code is 0 if every node runs the new version, 1 if it was applied but a node does not run it yet, and 2 if it was rejected.
            """);
        return command;
    }

    public Command Show()
    {
        var version = new Argument<long?>(
            "VERSION")
        {
            Description = "The version whose pipeline to print. [default: the current version, or none in a terminal]",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var text = new Option<bool>("--text") { Description = "Print only the pipeline file, exactly as it was applied." };
        var command = new Command("show", "Show the cluster's pipeline versions and the version that each node runs.") { version, text };
        var view = new ApiView(context, command, isWatched: false);
        command.SetAction((parse, cancellation) => view.ShowAsync(
            parse, (node, stop) =>
            node.GetAsync(
                parse.GetValue(version) is { } number ? $"{Root}?version={number.ToString(CultureInfo.InvariantCulture)}" : Root, stop),
            response => parse.GetValue(text) ? response["text"]!.GetValue<string>().TrimEnd('\n')
                : History(response, hasText: !context.IsRedrawn || parse.GetValue(version) is not null),
            cancellation, isVerbatim: true));
        HelpWithExamples.AddTo(command, """
            Examples:
              analytics config show
              analytics config show 3 --text > version3.json
            """);
        return command;
    }

    /// <summary>Shows the destructive changes of a plan before it is applied, and asks in a terminal.</summary>
    /// <param name="body">The request that applies the plan. It is bound to the version of the plan.</param>
    internal static async Task AnnounceLossAsync(ApiView view, ParseResult parse, JsonNode plan, JsonObject body, bool isConfirmed, CancellationToken stop)
    {
        if (IsTrue(plan["refused"]) || plan["changes"]!.AsArray().Where(change => IsTrue(change!["destructive"])).ToList() is not [_, ..] changes) return;
        body["expected"] ??= (long?)plan["current"];
        var text = $"{string.Join('\n', changes.Select(DescribeChange))}.";
        await view.AskOrWarnAsync(parse, isConfirmed, text, stop).ConfigureAwait(false);
    }

    private static string DescribeChange(JsonNode? change) =>
        Visible($"{change!["what"]}: {change["change"]}: {change["effect"]}{(IsTrue(change["destructive"]) ? " (destructive)" : "")}");

    private static Argument<string> FileArgument() => new("FILE") { Description = "Pipeline file." };

    // Returns the nodes that still run an older version when the timeout expires.
    private async Task<JsonArray> WaitForNodesAsync(NodeClient node, long version, TimeSpan limit, CancellationToken cancellation)
    {
        for (var begun = context.Time.GetTimestamp(); ;)
        {
            var shown = await node.GetAsync(Root, cancellation).ConfigureAwait(false);
            var behind = (shown?["nodes"] as JsonArray ?? []).Where(line => Number(line!["version"]) < version).ToList();
            if ((shown is not null && behind.Count == 0) || context.Time.GetElapsedTime(begun) >= limit)
                return new JsonArray([.. behind.Select(line => line!.DeepClone())]);
            await Task.Delay(PollInterval, context.Time, cancellation).ConfigureAwait(false);
        }
    }

    private static int ExitCodeOf(JsonNode response) =>
        IsTrue(response["refused"]) || response["conflict"] is not null
            ? CommandRoot.BadArguments : response["behind"] is JsonArray { Count: > 0 }
            ? CommandRoot.Failed
        : CommandRoot.Done;

    /// <summary>Returns the refusals, changes and warnings of a plan.</summary>
    internal static List<string> DescribePlan(JsonNode response)
    {
        List<string> lines = [];
        foreach (var problem in response["problems"]!.AsArray()) lines.Add(Visible($"Rejected: {problem}"));
        foreach (var refusal in response["refusals"]!.AsArray())
            lines.Add(Visible($"Rejected: {refusal!["what"]}: {refusal["change"]}: {refusal["effect"]}"));
        lines.AddRange(response["changes"]!.AsArray().Select(DescribeChange));
        if (response["routing"] is JsonArray { Count: > 0 } rules)
            lines.Add(Visible($"Routing rules that change at an offset: {string.Join(", ", rules.Select(rule => rule!["rule"]))}"));
        foreach (var warning in response["warnings"]!.AsArray()) lines.Add(Visible($"Warning: {warning}"));
        return lines;
    }

    private static string Describe(JsonNode response)
    {
        if (response["conflict"] is { } other)
            return $"Nothing was applied, because the current version is {other}. Run \"analytics config plan\" again.";
        var lines = DescribePlan(response);
        if (IsTrue(response["unchanged"])) lines.Add($"No changes. The file is equivalent to version {response["current"]}.");
        else if (IsTrue(response["refused"])) lines.Add($"Nothing was changed. Version {response["current"]} remains active.");
        else if (response["version"] is { } version)
        {
            var froms = response["from_offsets"]!.AsArray().ToLookup(from => Number(from!["from"]) > 0);
            var begun = froms[true].ToList();
            var empty = froms[false].Count();
            foreach (var from in begun.Take(OffsetsShown))
                lines.Add($"{from!["topic"]}[{from["partition"]}]: Version {version} applies from offset {from["from"]}.");
            if (begun.Count > OffsetsShown)
                lines.Add($"{begun.Count - OffsetsShown} more partitions switch at their next record. Use --json to list them.");
            if (empty > 0) lines.Add($"{empty} empty partitions use version {version} from their first record.");
            lines.Add($"Version {version} was applied.");
            var behind = response["behind"]!.AsArray();
            lines.Add(behind.Count == 0
                ? "Every node runs it."
                : $"It is not yet active on {string.Join(", ", behind.Select(line => $"{line!["node"]} (version {line["version"]})"))}. "
                    + "Check /health and the log there.");
        }
        else lines.Add($"The file can be applied on top of version {response["current"]}.");
        return string.Join('\n', lines);
    }

    private static string History(JsonNode response, bool hasText) => string.Join('\n',
    [
        Render([">version", "applied", "by", "comment"],
            response["history"]!.AsArray()
                .Select(line =>
                    (IReadOnlyList<string>)[$"{line!["version"]}", Time(line["applied"]), Text(line["by"]), Text(line["comment"])])),
        .. response["history"]!.AsArray().Where(line => $"{line!["code"]}".Length > 0).Take(CodeChangesShown)
            .Select((line, index) => (index == 0 ? "\n" : "") + Visible($"Version {line!["version"]}: {line["code"]}")),
        "",
        Render(["node", ">version"],
            response["nodes"]!.AsArray().Select(line => (IReadOnlyList<string>)[Text(line!["node"]), $"{line["version"]}"])),
        .. hasText ? (string[])["", response["text"]!.GetValue<string>().TrimEnd('\n')] : [],
    ]);
}
