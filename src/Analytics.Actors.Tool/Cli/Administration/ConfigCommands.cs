using System.CommandLine;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Http.Contract;
using static Analytics.Actors.Tool.Terminal.Tables;

namespace Analytics.Actors.Tool.Cli.Administration;

/// <summary>
/// The <c>config plan</c>, <c>config apply</c> and <c>config show</c> commands, which manage the pipeline configuration of a running
/// cluster.
/// </summary>
internal sealed class ConfigCommands(CliContext context)
{
    // A pipeline reads dozens of partitions, which is too many to list.
    private const int OffsetsShown = 4;
    private const int CodeChangesShown = 10;
    /// <summary>The route for a plan that loads no code.</summary>
    public static readonly PostRoute<PipelineOrder, PlanView> PlanOnly = ApiRoutes.Configuration.Plan.With("code", "false");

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
                parse, (node, stop) => node.PostAsync(ApiRoutes.Configuration.Plan, new PipelineOrder(text), stop), Describe, cancellation,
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
            var body = new PipelineOrder(text, parse.GetValue(by), parse.GetValue(comment), parse.GetValue(expect));
            var limit = TimeSpan.FromSeconds(parse.GetValue(wait));
            return view.ShowAsync(parse, async (node, stop) =>
            {
                if (await node.PostAsync(PlanOnly, body, stop).ConfigureAwait(false) is not { } plan) return null;
                var announced = await AnnounceLossAsync(view, parse, plan, parse.GetValue(yes), stop).ConfigureAwait(false);
                var order = body with { Expected = body.Expected ?? announced };
                var applied = await node.PostAsync(ApiRoutes.Configuration.Apply, order, stop).ConfigureAwait(false);
                return applied?.Version is { } version
                    ? new ActivatedPlan(applied, await WaitForNodesAsync(node, version, limit, stop).ConfigureAwait(false)) : applied;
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
            parse, ApiRoutes.Configuration.Show.With("version", parse.GetValue(version)),
            response => parse.GetValue(text) ? response.Text.TrimEnd('\n')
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
    /// <returns>The version to which the request must then be bound, or null if the plan has no such changes.</returns>
    internal static async Task<long?> AnnounceLossAsync(ApiView view, ParseResult parse, PlanView plan, bool isConfirmed, CancellationToken stop)
    {
        if (plan.Refused || plan.Changes.Where(change => change.Destructive).ToList() is not [_, ..] changes) return null;
        var text = $"{string.Join('\n', changes.Select(DescribeChange))}.";
        await view.AskOrWarnAsync(parse, isConfirmed, text, stop).ConfigureAwait(false);
        return plan.Current;
    }

    private static string DescribeChange(ChangeView change) =>
        Visible($"{change.What}: {change.Change}: {change.Effect}{(change.Destructive ? " (destructive)" : "")}");

    private static Argument<string> FileArgument() => new("FILE") { Description = "Pipeline file." };

    // Returns the nodes that still run an older version when the timeout expires.
    private async Task<List<NodeVersionView>> WaitForNodesAsync(NodeClient node, long version, TimeSpan limit, CancellationToken cancellation)
    {
        for (var begun = context.Time.GetTimestamp(); ;)
        {
            var shown = await node.GetAsync(ApiRoutes.Configuration.Show, cancellation).ConfigureAwait(false);
            var behind = (shown?.Nodes ?? []).Where(line => line.Version < version).ToList();
            if ((shown is not null && behind.Count == 0) || context.Time.GetElapsedTime(begun) >= limit) return behind;
            await Task.Delay(PollInterval, context.Time, cancellation).ConfigureAwait(false);
        }
    }

    private static int ExitCodeOf(PlanView response) => response switch
    {
        { Refused: true } or AppliedPlanView { Conflict: not null } => CommandRoot.BadArguments,
        ActivatedPlan { Behind.Count: > 0 } => CommandRoot.Failed,
        _ => CommandRoot.Done,
    };

    /// <summary>Returns the refusals, changes and warnings of a plan.</summary>
    internal static List<string> DescribePlan(PlanView response)
    {
        List<string> lines = [];
        foreach (var problem in response.Problems) lines.Add(Visible($"Rejected: {problem}"));
        foreach (var refusal in response.Refusals)
            lines.Add(Visible($"Rejected: {refusal.What}: {refusal.Change}: {refusal.Effect}"));
        lines.AddRange(response.Changes.Select(DescribeChange));
        if (response.Routing is { Count: > 0 } rules)
            lines.Add(Visible($"Routing rules that change at an offset: {string.Join(", ", rules.Select(rule => rule.Rule))}"));
        foreach (var warning in response.Warnings) lines.Add(Visible($"Warning: {warning}"));
        return lines;
    }

    private static string Describe(PlanView response)
    {
        if (response is AppliedPlanView { Conflict: { } other })
            return $"Nothing was applied, because the current version is {other}. Run \"analytics config plan\" again.";
        var lines = DescribePlan(response);
        if (response.Unchanged) lines.Add($"No changes. The file is equivalent to version {response.Current}.");
        else if (response.Refused) lines.Add($"Nothing was changed. Version {response.Current} remains active.");
        else if (response is ActivatedPlan { Version: var version, Behind: var behind } activated)
        {
            var froms = activated.FromOffsets.ToLookup(from => from.From > 0);
            var begun = froms[true].ToList();
            var empty = froms[false].Count();
            foreach (var from in begun.Take(OffsetsShown))
                lines.Add($"{from.Topic}[{from.Partition}]: Version {version} applies from offset {from.From}.");
            if (begun.Count > OffsetsShown)
                lines.Add($"{begun.Count - OffsetsShown} more partitions switch at their next record. Use --json to list them.");
            if (empty > 0) lines.Add($"{empty} empty partitions use version {version} from their first record.");
            lines.Add($"Version {version} was applied.");
            lines.Add(behind.Count == 0
                ? "Every node runs it."
                : $"It is not yet active on {string.Join(", ", behind.Select(line => $"{line.Node} (version {line.Version})"))}. "
                    + "Check /health and the log there.");
        }
        else lines.Add($"The file can be applied on top of version {response.Current}.");
        return string.Join('\n', lines);
    }

    private static string History(ConfigurationView response, bool hasText) => string.Join('\n',
    [
        Render([">version", "applied", "by", "comment"],
            response.History
                .Select(line =>
                    (IReadOnlyList<string>)[$"{line.Version}", Time(line.Applied), Text(line.By), Text(line.Comment)])),
        .. response.History.Where(line => line.Code is { Length: > 0 }).Take(CodeChangesShown)
            .Select((line, index) => (index == 0 ? "\n" : "") + Visible($"Version {line.Version}: {line.Code}")),
        "",
        Render(["node", ">version"],
            response.Nodes.Select(line => (IReadOnlyList<string>)[Text(line.Node), $"{line.Version}"])),
        .. hasText ? (string[])["", response.Text.TrimEnd('\n')] : [],
    ]);

    /// <summary>An applied plan, with the nodes that do not run it yet.</summary>
    private sealed record ActivatedPlan : AppliedPlanView
    {
        public ActivatedPlan(AppliedPlanView applied, List<NodeVersionView> behind)
            : base(applied) => Behind = behind;

        public List<NodeVersionView> Behind { get; init; }
    }
}
