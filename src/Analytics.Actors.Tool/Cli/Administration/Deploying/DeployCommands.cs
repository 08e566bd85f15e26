using System.CommandLine;
using System.Net;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Code.Archives;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Http.Administration;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Tool.Authoring;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.Reporting;
using Analytics.Actors.Tool.Terminal;
using static Analytics.Actors.Tool.Terminal.Tables;

namespace Analytics.Actors.Tool.Cli.Administration.Deploying;

/// <summary>The commands <c>modules deploy</c> and <c>modules rollback</c>.</summary>
internal sealed class DeployCommands
{
    private const long LargeBytes = 10 << 20;

    private static readonly TimeSpan RequestTimeout = NodeRehearsals.Limit + TimeSpan.FromMinutes(1), UploadTimeout = TimeSpan.FromHours(1);

    private readonly CliContext context;
    private readonly ApiView view;
    private readonly Option<string> by = NodeClient.By("Operator name to record in the event log.");
    private readonly Option<string> comment = new("--comment") { Description = "Comment to record in the configuration history." };
    private readonly Option<int> wait = new("--wait") { Description = "Seconds to watch the nodes at most.", DefaultValueFactory = _ => 60 };
    private readonly Option<bool> yes = ApiView.YesOption();

    private DeployCommands(CliContext context, Command command)
    {
        this.context = context;
        foreach (var option in (Option[])[by, comment, wait, yes]) command.Add(option);
        view = new ApiView(context, command, isWatched: false, RequestTimeout);
    }

    public static Command Deploy(CliContext context)
    {
        var file = new Argument<string?>("PIPELINE")
        {
            Description = "Pipeline file. [default: cluster-config/pipeline.json or pipeline.json in the current directory]",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var expect = new Option<long?>("--expect") { Description = "Deploy only if this version is still the current version." };
        var command = new Command("deploy", "Rehearse a pipeline with the code of its modules, and switch all nodes to it or none.") { file, expect };
        var commands = new DeployCommands(context, command);
        var review = new DeploymentReview(context, command, commands.view);
        command.SetAction((parse, cancellation) => commands.DeployAsync(parse, review, parse.GetValue(file), parse.GetValue(expect), cancellation));
        HelpWithExamples.AddTo(command, """
            Examples:
              analytics modules deploy --comment "New forecast"
              analytics modules deploy --dry-run
              analytics modules deploy other/pipeline.json --wait 300

            The nodes first call the current and the new code on the inputs of up to 1,000 stations. A new failure rejects the deployment.
            After a suspicious difference or a destructive change, the command asks in a terminal, and rejects the deployment elsewhere, unless you add --yes.
            The nodes need "code": { "deploy": true }, and the caller needs the right "deploy".
            The exit code is 2 if the deployment was rejected. It is 1 if a module was rolled back or fails more often than before, or if a node
            does not run the version yet. It is 0 if no call has ended within --wait.
            """);
        return command;
    }

    public static Command Rollback(CliContext context)
    {
        var version = new Argument<long?>("VERSION")
        {
            Description = "The version whose pipeline and code to restore. [default: undo only the last deployment]",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var command = new Command("rollback", "Return all nodes to earlier code from the store. No local files are needed.") { version };
        var commands = new DeployCommands(context, command);
        command.SetAction((parse, cancellation) => commands.RollBackAsync(parse, parse.GetValue(version), cancellation));
        HelpWithExamples.AddTo(command, """
            Examples:
              analytics modules rollback
              analytics modules rollback 7 --comment "The forecast is too high"
            """);
        return command;
    }

    private static FileStream Pack(string file, string? platform, bool isDryRun, TextWriter error)
    {
        var archive = TemporaryFile.Create();
        try
        {
            // The result must not depend on the current directory, whose default configuration may name the shipped modules.
            var folders = CodeOptions.Beside(file).Folders.Union(NodeConfiguration.CodeFor(file).Folders.Except([CodeFinder.Shipped]));
            SortedSet<string> hidden = new(StringComparer.Ordinal);
            var files = DeployedFiles.Of(InputFiles.Pipeline(file), new CodeOptions { Folders = [.. folders] }, name => hidden.Add(name), platform);
            if (hidden.Count > 0)
                error.WriteLine(Visible($"Warning: Hidden files are not deployed: {string.Join(", ", hidden)}. "
                    + "If a module needs such a file, move the values to the module's \"settings\"."));
            if (OutdatedBuilds.FindChanges(files) is [var changed, ..])
                error.WriteLine(Visible($"Warning: {changed} has changed since the last build. To deploy the change, run \"dotnet build\" first."));
            // A dry run can rehearse new settings of the shipped modules.
            if (files.Count == 0 && !isDryRun)
                throw new BadArgumentsException($"No module in {file} has code of its own. To apply the file, run \"analytics config apply\".");
            if (files.Values.Sum(one => one.Length) is > LargeBytes and <= CodeArchive.BytesMax and var bytes)
                error.WriteLine($"Packing and uploading {ArchiveUpload.Size(bytes)}.");
            CodeArchive.Pack(files, archive);
            return archive;
        }
        catch (Exception failure)
        {
            archive.Dispose();
            if (failure is ArchiveRefusedException) throw new BadArgumentsException(failure.Message);
            if (failure is IOException or UnauthorizedAccessException) throw new BadArgumentsException($"Cannot pack the code: {failure.Message}");
            throw;
        }
    }

    // A proxy answers "Expect: 100-continue" itself, so a refusal would come only after the upload. The upload reports all other failures.
    private static async Task<(int? ExitCode, string? Platform)> CheckRightAsync(ParseResult parse, CancellationToken cancellation)
    {
        using var http = NodeClient.Connect(parse, ApiView.LoadTimeout);
        using var reason = new StringWriter();
        var node = new NodeClient(http, reason);
        var response = await node.GetAsync(ApiRoutes.Modules.UploadLimit, cancellation).ConfigureAwait(false);
        if (node.Status is not (HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden)) return (null, response?.Platform);
        await parse.InvocationConfiguration.Error.WriteAsync(reason.ToString()).ConfigureAwait(false);
        return (ExitCodeAfterFailure(node), null);
    }

    private static int ExitCodeAfterFailure(NodeClient node) =>
        node.Status == HttpStatusCode.NotFound ? throw new BadArgumentsException("Deployments need a node with the role \"api\".")
        : node.WasRefused ? CommandRoot.BadArguments : CommandRoot.Failed;

    private static IEnumerable<string> Describe(DeployedPlanView response, string size)
    {
        if (response.Conflict is { } other)
            return [$"Nothing was changed, because the current version is {other}. Check \"analytics config show\", and try again."];
        var lines = ConfigCommands.DescribePlan(response);
        if (response.Unchanged) return lines.Append($"No changes. Version {response.Current} has this pipeline and this code.");
        if (!response.Applied) return lines.Append($"Nothing was changed. Version {response.Current} remains active.");
        var (loaded, absent) = (response.Loaded.Count, response.Absent);
        var what = response.Restores is { } restores ? $"Version {response.Version} restores version {restores}" : $"Version {response.Version}";
        return
        [
            .. lines,
            Visible($"{what}: {response.Summary}{size}. Loaded on {loaded} of {loaded + absent.Count} nodes."),
            .. absent.Select(node => Visible($"{node} is not running. It gets the code from the store when it starts.")),
            .. from restart in response.Restarts
               group restart.Node by string.Join(", ", restart.Libraries) into nodes
               select Visible($"Warning: The new code runs with the previous native library {nodes.Key}, because a process cannot unload it. "
                   + $"To run the deployed library, restart these nodes one at a time: {string.Join(", ", nodes)}."),
        ];
    }

    private async Task<int> DeployAsync(ParseResult parse, DeploymentReview review, string? file, long? expected, CancellationToken cancellation)
    {
        review.CheckOptions(parse);
        file ??= InputFiles.LocalPipeline
            ?? throw new BadArgumentsException("The current directory has no cluster-config/pipeline.json or pipeline.json. Specify the pipeline file.");
        var error = parse.InvocationConfiguration.Error;
        var text = InputFiles.PipelineText(file);
        var (refusal, platform) = await CheckRightAsync(parse, cancellation).ConfigureAwait(false);
        if (refusal is { } refused) return refused;
        ArchiveView? uploaded;
        await using (var archive = Pack(file, platform, review.IsDryRun(parse), error))
        {
            using var http = NodeClient.Connect(parse, UploadTimeout);
            var progress = new ProgressLine(error, context.IsRedrawn, context.Time, lineInterval: TimeSpan.FromSeconds(2));
            using var content = new ArchiveUpload(archive, progress);
            var node = new NodeClient(http, error);
            uploaded = await node.UploadAsync(ApiRoutes.Modules.Upload, content, progress.Clear, cancellation).ConfigureAwait(false);
            if (uploaded is null) return ExitCodeAfterFailure(node);
        }

        var body = new DeployOrder(text, uploaded.Archive, parse.GetValue(by), parse.GetValue(comment), expected);
        var size = $" ({ReportFormat.Count(uploaded.Files, "file")}, {ArchiveUpload.Size(uploaded.Bytes)})";
        return await view.WithNodeAsync(parse, async node =>
        {
            var begunAt = context.Time.GetTimestamp();
            if (await node.GetAsync(ApiRoutes.Modules.Deployment, cancellation).ConfigureAwait(false) is null
                || await review.RehearseAsync(parse, node, body, cancellation).ConfigureAwait(false) is not { } plan)
                return ExitCodeAfterFailure(node);
            // The plan or the code was refused, or nothing has changed.
            if (plan is DeployedPlanView { Rehearsal: null } ended)
                return await FinishAsync(parse, ended, Describe(ended, size), ExitCodeOf(ended)).ConfigureAwait(false);

            var rehearsed = plan as DeployedPlanView ?? new DeployedPlanView(new AppliedPlanView(plan));
            var report = rehearsed.Rehearsal ?? new();
            var findings = rehearsed.Rehearsal is null ? [] : RehearsalText.Describe(report, context.Time.GetElapsedTime(begunAt));
            await PrintAsync(parse, ConfigCommands.DescribePlan(plan).Concat(findings), precedesDecision: true).ConfigureAwait(false);
            if (await review.DecideAsync(parse, plan, report, parse.GetValue(yes), cancellation).ConfigureAwait(false) is var (line, exitCode))
            {
                var declined = new ObservedPlan(rehearsed, [line]) { Refused = exitCode != CommandRoot.Done };
                return await FinishAsync(parse, declined, [line], exitCode).ConfigureAwait(false);
            }

            // The review holds only for the version that it has compared.
            var order = body with { Expected = expected ?? plan.Current, Accepted = review.AcceptedIn(parse, report) };
            return await SwitchAsync(parse, ApiRoutes.Modules.Deploy, order, size, rehearsed, cancellation).ConfigureAwait(false);
        }).ConfigureAwait(false);
    }

    private static int ExitCodeOf(DeployedPlanView response) => response.Applied || response.Unchanged ? CommandRoot.Done : CommandRoot.BadArguments;

    private async Task<int> RollBackAsync(ParseResult parse, long? version, CancellationToken cancellation)
    {
        using var http = NodeClient.Connect(parse, ApiView.LoadTimeout);
        var order = new RollbackOrder(version, parse.GetValue(by), parse.GetValue(comment));
        // The rollback itself reports a failure of this request.
        var preview = ApiRoutes.Modules.PlanRollback.With("version", version);
        if (await new NodeClient(http, TextWriter.Null).GetAsync(preview, cancellation).ConfigureAwait(false) is { } plan)
        {
            var announced = await ConfigCommands.AnnounceLossAsync(view, parse, plan, parse.GetValue(yes), cancellation).ConfigureAwait(false);
            order = order with { Expected = announced };
        }

        return await SwitchAsync(parse, ApiRoutes.Modules.RollBack, order, "", null, cancellation).ConfigureAwait(false);
    }

    /// <param name="plan">The plan that has been printed, with its rehearsal.</param>
    private Task<int> SwitchAsync<TBody>(
        ParseResult parse, PostRoute<TBody, DeployedPlanView> route, TBody body, string size, DeployedPlanView? plan, CancellationToken cancellation)
        where TBody : ApiRequest => view.WithNodeAsync(parse, async node =>
        {
            if (await node.GetAsync(ApiRoutes.Modules.Deployment, cancellation).ConfigureAwait(false) is not { } before
                || await PostAsync(parse, node, route, body, cancellation).ConfigureAwait(false) is not { } switched)
                return ExitCodeAfterFailure(node);
            var response = switched with { Rehearsal = plan?.Rehearsal };
            await PrintAsync(parse, Describe(response, size).Except(plan is null ? [] : ConfigCommands.DescribePlan(plan))).ConfigureAwait(false);
            if (!response.Applied) return await FinishAsync(parse, response, [], ExitCodeOf(response)).ConfigureAwait(false);

            var watch = new DeploymentWatch(response, before, context.Time) { AcceptsFailures = body is DeployOrder { Accepted.Count: > 0 } };
            var (lines, isGood) = await watch.RunAsync(node, TimeSpan.FromSeconds(parse.GetValue(wait)), cancellation).ConfigureAwait(false);
            var exitCode = isGood ? CommandRoot.Done : CommandRoot.Failed;
            return await FinishAsync(parse, new ObservedPlan(response, lines), lines.Select(line => Visible(line)), exitCode).ConfigureAwait(false);
        });

    private async Task<int> FinishAsync(ParseResult parse, DeployedPlanView response, IEnumerable<string> lines, int exitCode)
    {
        await PrintAsync(parse, lines).ConfigureAwait(false);
        if (view.AsJson(parse)) await parse.InvocationConfiguration.Output.WriteLineAsync(ReceivedJson.Write(response)).ConfigureAwait(false);
        return exitCode;
    }

    private async Task<DeployedPlanView?> PostAsync<TBody>(
        ParseResult parse, NodeClient node, PostRoute<TBody, DeployedPlanView> route, TBody body, CancellationToken cancellation)
        where TBody : ApiRequest
    {
        DeployedPlanView? response = null;
        try
        {
            return response = await node.PostAsync(route, body, cancellation).ConfigureAwait(false);
        }
        finally
        {
            if (response is null && !node.WasRefused)
            {
                await parse.InvocationConfiguration.Error.WriteLineAsync(view.Fit("The version may or may not have been stored. Run: analytics config show"))
                    .ConfigureAwait(false);
            }
        }
    }

    /// <param name="precedesDecision">True for lines that the user must see before the JSON, which comes last.</param>
    private async Task PrintAsync(ParseResult parse, IEnumerable<string> lines, bool precedesDecision = false)
    {
        var writer = !view.AsJson(parse) ? parse.InvocationConfiguration.Output : precedesDecision ? parse.InvocationConfiguration.Error : TextWriter.Null;
        foreach (var line in lines) await writer.WriteLineAsync(view.Fit(line)).ConfigureAwait(false);
        await writer.FlushAsync().ConfigureAwait(false);
    }

    /// <summary>A response, with what the command has found out after it.</summary>
    private sealed record ObservedPlan : DeployedPlanView
    {
        public ObservedPlan(DeployedPlanView plan, List<string> observations)
            : base(plan) => Observations = observations;

        public List<string> Observations { get; init; }
    }
}
