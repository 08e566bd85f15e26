using System.CommandLine;
using System.Text;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Modules.Code.Archives;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Tool.Cli.Administration.Deploying;
using Analytics.Actors.Tool.Cli.Topics;
using Analytics.Actors.Tool.Offline;
using Analytics.Actors.Tool.Recompute;
using Analytics.Actors.Tool.Terminal;
using Analytics.Actors.Tool.Topics;
using static Analytics.Actors.Tool.Recompute.Recomputation;

namespace Analytics.Actors.Tool.Cli.Offline;

/// <summary>
/// The <c>recompute</c> command: computes a module's past results again from Kafka with the current code. It never touches live state.
/// </summary>
internal sealed class RecomputeCommand
{
    private readonly Option<string> module = new(
        "--module") { Description = "The module whose results are computed.", HelpName = "NAME", Required = true };
    private readonly TimeRangeOptions times = new("Compute the calls");
    private readonly Option<string?> station = new(
        "--station") { Description = "Compute only the results of this station.", HelpName = "ID" };
    private readonly Option<string?> file = new("--out")
    {
        Description = "Write the uploads to this file as JSON Lines. Use - for standard output.", HelpName = "FILE",
    };
    private readonly Option<bool> publish = new(
        "--publish") { Description = "Publish the uploads to the module's output topic, after a confirmation." };
    private readonly Option<bool> withHandler = new("--with-handler")
    {
        Description = "With --publish, call the module's batch handler on this machine for each upload, and publish its payloads.",
    };
    private readonly Option<bool> deployed = new("--deployed")
    {
        Description = "Run the code that the cluster runs, instead of the local files. This needs the right \"deploy\".",
    };
    private readonly Option<bool> strict = new("--strict")
    {
        Description = "If a call of the module or of a dependency fails, or a result is too large to publish, write nothing and exit with code 1.",
    };
    private readonly Option<bool> yes = ApiView.YesOption();
    private readonly CliContext context;
    private readonly KafkaTargetOptions kafka;
    private readonly Command command;

    public RecomputeCommand(CliContext context)
    {
        this.context = context;
        times.Since.Required = true;
        command = new Command("recompute", "Compute a module's past results again with the current code, each from the windows as they were then.")
        {
            module, times.Since, times.Until, station, deployed, file, publish, withHandler, strict, yes,
        };
        kafka = new KafkaTargetOptions(command);
    }

    public Command Command()
    {
        module.CompletionSources.Add(_ => KafkaTargetOptions.Names(pipeline => pipeline.Modules.Keys));
        command.SetAction(RunAsync);
        HelpWithExamples.AddTo(command, """
            Examples:
              analytics recompute --module load_prediction --since 3d --out results.jsonl
              analytics recompute --module load_prediction --since 2025-11-04 \
                --until 2025-11-05 --station 4403001 --deployed --publish

            The command reads the source topics from Kafka and runs the code on this machine. It does not change the state of any node.
            Published uploads have their original batch_id, a higher revision and "recomputed": true. Dependent modules ignore them.
            You can interrupt the command and repeat it. A repeat skips the results that have already been published.
            Afterwards, discard the failed calls of the range with "analytics dead-letters discard", so that no replay replaces the results.
            """);
        return command;
    }

    private async Task<int> RunAsync(ParseResult parse, CancellationToken cancellation)
    {
        CheckDestination(parse);
        var output = parse.InvocationConfiguration.Output;
        var error = parse.InvocationConfiguration.Error;
        using var found = await kafka.FindAsync(parse, "analytics-recompute", cancellation).ConfigureAwait(false);
        using var downloaded = parse.GetValue(deployed) ? new PrivateFolder() : null;
        var target = downloaded is null ? found : await CodeDownload.UseDeployedAsync(found, downloaded.Path, cancellation).ConfigureAwait(false);
        target = target with { OffsetShift = await OffsetShifts.ReadAsync(target, parse.GetValue(publish) ? error : TextWriter.Null).ConfigureAwait(false) };
        var nowMs = context.Time.GetUtcNow().ToUnixTimeMilliseconds();
        var range = times.Read(parse, target.Pipeline.TimeZone, nowMs);
        if (range.SinceMs > nowMs) throw new BadArgumentsException($"--since {parse.GetValue(times.Since)}: The time is in the future.");
        var source = new KafkaRecordSource(target, nowMs, error);
        var request = new RecomputeRequest(
            source.Select([parse.GetValue(module)!]), target.PipelineVersion, parse.GetValue(module)!, range.SinceMs!.Value,
            Math.Min(range.UntilMs ?? long.MaxValue, nowMs + 1),
            parse.GetValue(station) is { } id ? StationIds.InCase(id, target.Pipeline.IdCase) : null)
        {
            DeployedVersions = await DeployedVersionsAsync(target, parse.GetValue(deployed), cancellation).ConfigureAwait(false),
            NeedsDeployedCode = parse.GetValue(deployed),
        };
        var hasHandler = target.Pipeline.Modules[request.Name].Handler is not null;
        if (parse.GetValue(withHandler) && !hasHandler) throw new BadArgumentsException($"--with-handler: Module {request.Name} has no batch handler.");
        if (hasHandler && !parse.GetValue(withHandler)) await ExplainHandlerAsync(request, parse.GetValue(publish), error).ConfigureAwait(false);
        await using var handler = parse.GetValue(withHandler)
            ? await RecomputeHandler.LoadAsync(target, request, error, cancellation).ConfigureAwait(false) : null;
        var publisher = parse.GetValue(publish) ? new RecomputePublisher(target, request, error, handler) : null;
        if (publisher is not null) await publisher.PrepareAsync(cancellation).ConfigureAwait(false);

        using var uploads = SpooledUpload.NewSpool();
        if (publisher is not null) request = request with { UploadBytesMax = publisher.SpooledBytesMax, RejectedAboveBytes = publisher.RejectedAboveBytes };
        var run = await Recomputation.RunAsync(request, source, target.Code, uploads, error, cancellation).ConfigureAwait(false);
        if (handler is not null && run.DividedBatch is { } large)
        {
            throw new BadArgumentsException($"--with-handler: Batch {Tables.Visible(large)} is too large to pass to the handler as a whole. "
                + "Nothing was written. Choose a range without that batch.");
        }

        if (parse.GetValue(strict) && FailureOf(run) is { } failure)
        {
            await error.WriteLineAsync($"--strict: {failure}. Nothing was written.").ConfigureAwait(false);
            return CommandRoot.Failed;
        }

        var computed = $"{Count(run.Results, "result")} of {request.Name} in {Count(uploads.Count, "upload")}";
        if (uploads.Count == 0)
        {
            var which = request.Station is null ? "" : $" for station {Tables.Visible(request.Station)}";
            await error.WriteLineAsync($"There are no results of {request.Name}{which} "
                + $"from {RecordTimestamp.Format(request.SinceMs)} to {RecordTimestamp.Format(request.UntilMs)}. Nothing was written.")
                .ConfigureAwait(false);
            return CommandRoot.Failed;
        }

        if (publisher is not null)
            return await PublishAsync(parse, request, publisher, uploads, computed, cancellation).ConfigureAwait(false);
        var path = parse.GetValue(file)!;
        await WriteAsync(uploads, path, output).ConfigureAwait(false);
        if (StandardOutput.IsNamedBy(path)) await error.WriteLineAsync($"Wrote {computed}.").ConfigureAwait(false);
        else await output.WriteLineAsync($"Wrote {computed} to {path}.").ConfigureAwait(false);
        return CommandRoot.Done;
    }

    private static string? FailureOf(RecomputeObserver run) => run switch
    {
        { FailedCalls: > 0 } => $"{Count(run.FailedCalls, "call")} failed",
        { OversizedUploads: > 0 } => $"The size limit is too low for {Count(run.OversizedUploads, "result")}",
        _ => null,
    };

    // After a rollback, the local folder still has the rejected code.
    private static async Task<Dictionary<string, string>> DeployedVersionsAsync(KafkaTarget target, bool isRequired, CancellationToken cancellation)
    {
        if (target.Node is not { } node || (!isRequired
            && await KafkaTargetOptions.AskAsync(node, ApiRoutes.Modules.Deployment, cancellation).ConfigureAwait(false) is not { DeployedVersion: > 0 }))
            return [];
        var modules = await KafkaTargetOptions.AskAsync(node, ApiRoutes.Modules.List, cancellation).ConfigureAwait(false)
            ?? (isRequired ? throw new IOException($"Cannot get the module versions from the node at {node.BaseAddress}. Try again.") : []);
        return modules.SelectMany(line => new[] { (Name: line.Module, line.Versions), (Name: $"{line.Module}.handler", line.Handler?.Versions) })
            .Where(code => code.Versions is { Count: > 0 }).ToDictionary(code => code.Name, code => code.Versions!.Keys.First());
    }

    // A custom payload has no field for the revision, so consumers could not tell a past result from a current one.
    private static Task ExplainHandlerAsync(RecomputeRequest request, bool publishes, TextWriter error) => publishes
        ? throw new BadArgumentsException(
            $"--publish: Module {request.Name} has a batch handler, so {request.Module.OutputTopic} contains custom payloads. Its consumers could mistake "
            + "a recomputed payload for a current one. Add --with-handler to publish the handler's payloads, "
            + "or use --out FILE to get the recomputed results that the handler would receive.")
        : error.WriteLineAsync(
            $"Note: The batch handler of {request.Name} is not called. The output has the results in the standard upload format.");

    // These mistakes are refused before the long computation.
    private void CheckDestination(ParseResult parse)
    {
        var path = parse.GetValue(file);
        if (parse.GetValue(publish) == (path is not null)) throw new BadArgumentsException("Pass either --out FILE or --publish.");
        if (path is not null && parse.GetValue(withHandler)) throw new BadArgumentsException("--with-handler needs --publish instead of --out.");
        if (parse.GetValue(station) is not null && parse.GetValue(withHandler))
            throw new BadArgumentsException("--with-handler cannot be combined with --station, because consumers would take the payload for a whole batch.");
        if (path is null && !parse.GetValue(yes) && !context.IsInteractive)
            throw new BadArgumentsException(
                "--publish writes to the module's output topic, and there is no terminal to ask. Add --yes to confirm.");
        if (path is null || StandardOutput.IsNamedBy(path)) return;
        if (Path.GetExtension(path).ToLowerInvariant() is ".parquet" or ".csv")
            throw new BadArgumentsException($"--out {path}: recompute writes JSON Lines. Use a name that ends in .jsonl.");
        try
        {
            if (!File.Exists(path)) File.Create(path, 1, FileOptions.DeleteOnClose).Dispose();
        }
        catch (Exception wrong) when (wrong is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new BadArgumentsException($"--out {path}: cannot write the file: {wrong.Message}");
        }
    }

    private static async Task WriteAsync(RecomputeSpool<SpooledUpload> uploads, string path, TextWriter output)
    {
        await using var written = StandardOutput.IsNamedBy(path) ? null : new StreamWriter(path);
        foreach (var upload in uploads.Read())
            await (written ?? output).WriteAsync($"{Encoding.UTF8.GetString(upload.Json)}\n").ConfigureAwait(false);
    }

    private async Task<int> PublishAsync(
        ParseResult parse, RecomputeRequest request, RecomputePublisher publisher, RecomputeSpool<SpooledUpload> uploads, string computed,
        CancellationToken cancellation)
    {
        var output = parse.InvocationConfiguration.Output;
        var error = parse.InvocationConfiguration.Error;
        var topic = request.Module.OutputTopic;
        var plan = await publisher.PlanAsync(uploads, cancellation).ConfigureAwait(false);
        var version = RecomputedUpload.Read(uploads.Read().First().Json)!.Version;
        await output.WriteLineAsync($"Computed {computed}{(version is null ? "" : $" with version {version}")}, "
            + $"from {RecordTimestamp.Format(request.SinceMs)} to {RecordTimestamp.Format(request.UntilMs)}.").ConfigureAwait(false);
        var count = plan.Count;
        if (count < uploads.Count)
            await output.WriteLineAsync($"Skipping {Count(uploads.Count - count, "upload")}: already published, or superseded.")
                .ConfigureAwait(false);
        if (count == 0)
        {
            await output.WriteLineAsync("There is nothing to publish.").ConfigureAwait(false);
            return CommandRoot.Done;
        }

        var intent =
            $"{Count(count, "upload")} will be published to {topic} with revision {plan.Revision}. Published uploads cannot be withdrawn."
            + (publisher.Handler is null ? "" : " The batch handler runs once for each, with its side effects.");
        await output.WriteAsync($"{intent}\n{(parse.GetValue(yes) ? "" : "Continue? [y/N] ")}").ConfigureAwait(false);
        await output.FlushAsync(cancellation).ConfigureAwait(false);
        if (!parse.GetValue(yes))
        {
            var reply = await Task.Run(Console.In.ReadLine, cancellation).WaitAsync(cancellation).ConfigureAwait(false);
            if (reply?.Trim().ToLowerInvariant() is not ("y" or "yes")) throw new BadArgumentsException("Canceled. Nothing was changed.");
        }

        try
        {
            await publisher.PublishAsync(uploads, plan, context.Time, cancellation).ConfigureAwait(false);
        }
        catch (Exception)
        {
            await error.WriteLineAsync(
                $"Published at least {Count(publisher.Published)} of {Count(count, "upload")}. Repeat the command to publish the rest.")
                .ConfigureAwait(false);
            throw;
        }

        await output.WriteLineAsync($"Published {Count(publisher.Published, "upload")} to {topic}.").ConfigureAwait(false);
        if (publisher.Handler is { WithoutPayload: > 0 and var empty })
            await output.WriteLineAsync($"The handler returned no payload for {Count(empty, "upload")}.").ConfigureAwait(false);
        if (publisher.Handler is { Failed: ( > 0 and var failed, var reason) })
        {
            await error.WriteLineAsync($"The handler failed for {Count(failed, "upload")}, last: {Tables.Visible(reason!)}\nFix it, and repeat the command.")
                .ConfigureAwait(false);
        }

        if (publisher.TooLarge == 0) return publisher.Handler is { Failed.Count: > 0 } ? CommandRoot.Failed : CommandRoot.Done;
        await error.WriteLineAsync($"Not published because of the size limit: {Count(publisher.TooLarge, "upload")}.")
            .ConfigureAwait(false);
        return CommandRoot.Failed;
    }
}
