using System.CommandLine;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting.Rehearsals;
using Analytics.Actors.Node.Hosting.Rehearsals.Comparing;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.Cli.Administration.Deploying;

/// <summary>The steps of <c>modules deploy</c> that change nothing: the rehearsal, and the decision whether to deploy.</summary>
internal sealed class DeploymentReview
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1), PollTimeout = TimeSpan.FromSeconds(10);

    private readonly CliContext context;
    private readonly ApiView view;
    private readonly Option<bool> dryRun = new("--dry-run") { Description = "Only rehearse. The exit code says whether the deployment would be rejected." };
    private readonly Option<bool> skip = new("--no-rehearsal") { Description = "Deploy without a rehearsal. The automatic rollback still applies." };
    private readonly Option<bool> strict = new("--strict") { Description = "Reject suspicious differences and destructive changes, even in a terminal." };
    private readonly Option<bool> accept = new("--accept-failures")
    {
        Description = "Deploy despite the new failures of the rehearsal. The same errors then cause no automatic rollback.",
    };

    public DeploymentReview(CliContext context, Command command, ApiView view)
    {
        this.context = context;
        this.view = view;
        foreach (var option in (Option[])[strict, dryRun, skip, accept]) command.Add(option);
    }

    public bool IsDryRun(ParseResult parse) => parse.GetValue(dryRun);

    public void CheckOptions(ParseResult parse)
    {
        if (parse.GetValue(skip) && Array.Find([dryRun, accept], parse.GetValue) is { } other)
            throw new BadArgumentsException($"{other.Name} needs a rehearsal. Remove --no-rehearsal.");
    }

    /// <summary>Returns the plan with its rehearsal, or null after a failure, which has been reported.</summary>
    public async Task<PlanView?> RehearseAsync(ParseResult parse, NodeClient client, DeployOrder body, CancellationToken cancellation)
    {
        var error = parse.InvocationConfiguration.Error;
        using var http = NodeClient.Connect(parse, PollTimeout);
        var response = RequestAsync();
        var progress = new ProgressLine(error, context.IsRedrawn, context.Time);
        // A node that has finished no longer reports its progress.
        Dictionary<string, RehearsalProgress> nodes = [];
        while (await Task.WhenAny(response, Task.Delay(PollInterval, context.Time, default)).ConfigureAwait(false) != response)
        {
            var current = await new NodeClient(http, TextWriter.Null).GetAsync(ApiRoutes.Modules.Deployment, cancellation).ConfigureAwait(false);
            foreach (var node in current?.Nodes ?? [])
            {
                if (node.Rehearsals.FirstOrDefault(one => one.Archive == body.Archive) is { } found) nodes[node.Node] = found;
            }

            progress.Report(() => nodes.Count == 0 ? "Rehearsing: loading the code."
                : $"Rehearsing: {nodes.Values.Sum(one => one.Done)} of {nodes.Values.Sum(one => one.Planned)} stations.");
        }

        progress.Clear();
        if (await response.ConfigureAwait(false) is { } plan) return plan;
        if (client.WasRefused) return null;
        await error.WriteLineAsync("Nothing was deployed. If a node has stopped, check in its log whether the new code was the cause.").ConfigureAwait(false);
        return null;

        async Task<PlanView?> RequestAsync() => parse.GetValue(skip)
            ? await client.PostAsync(ConfigCommands.PlanOnly, new PipelineOrder(body.Text), cancellation).ConfigureAwait(false)
            : await client.PostAsync(ApiRoutes.Modules.Rehearse, body, cancellation).ConfigureAwait(false);
    }

    /// <summary>Returns the ids of the errors that the user accepts.</summary>
    public List<string>? AcceptedIn(ParseResult parse, RehearsalReport report) =>
        parse.GetValue(accept) ? [.. report.Modules.SelectMany(module => module.Errors).Select(one => one.Id)] : null;

    /// <summary>Returns the last line and the exit code, or null if the deployment continues.</summary>
    public async Task<(string Line, int ExitCode)?> DecideAsync(
        ParseResult parse, PlanView plan, RehearsalReport report, bool isConfirmed, CancellationToken cancellation)
    {
        var advice = RehearsalText.DebugAdvice(report);
        if (report.HasFailures && !parse.GetValue(accept))
            return ($"Not deployed, because stations fail that succeed with the current version.{advice}", CommandRoot.BadArguments);

        var isDestructive = plan.Changes.Any(change => change.Destructive);
        var concern = string.Join(
            " and ", new[] { report.IsSuspicious ? "suspicious differences" : null, isDestructive ? "destructive changes" : null }.OfType<string>());
        var canAsk = context.IsInteractive && !parse.GetValue(dryRun);
        if (concern.Length > 0 && (parse.GetValue(strict) || !(isConfirmed || canAsk)))
        {
            var howToAccept = parse.GetValue(strict) ? "" : " To deploy anyway, add --yes.";
            return ($"Not deployed, because of {concern}.{howToAccept}{advice}", CommandRoot.BadArguments);
        }

        if (parse.GetValue(dryRun)) return ($"Nothing was changed (--dry-run).{advice}", CommandRoot.Done);
        if (concern.Length > 0) await view.ConfirmAsync(parse, isConfirmed, $"The deployment has {concern}.", cancellation).ConfigureAwait(false);
        return null;
    }
}
