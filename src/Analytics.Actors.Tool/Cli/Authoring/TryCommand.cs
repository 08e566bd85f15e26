using System.Collections.Concurrent;
using System.CommandLine;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Positions;
using Analytics.Actors.Engine.Replays;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Configuration.PipelineTables;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Node.Http.Stations;
using Analytics.Actors.Node.Offline;
using Analytics.Actors.Tool.Authoring;
using Analytics.Actors.Tool.Cli.Administration;
using Analytics.Actors.Tool.Cli.Offline;
using Analytics.Actors.Tool.Cli.Topics;
using Analytics.Actors.Tool.Offline;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.Terminal;
using static Analytics.Actors.Tool.Terminal.Tables;

namespace Analytics.Actors.Tool.Cli.Authoring;

/// <summary>The <c>modules try</c> command: calls one module locally, the same way as a node would.</summary>
internal sealed class TryCommand
{
    private readonly Argument<string> name = new("NAME")
    {
        Description = "Module name in the pipeline file. Optional with --dead-letter.", Arity = ArgumentArity.ZeroOrOne,
    };
    private readonly Option<string?> deadLetter = new("--dead-letter")
    {
        Description = "Use the input and the private state of this failed call, from a running cluster.", HelpName = "ID",
    };
    private readonly Option<string[]> records = new("--records")
    {
        Description = $"File of records. {TableOptions.RecordsHelp} "
            + "The module receives the input of the last call that the records trigger.",
        HelpName = "FILE",
    };
    private readonly Option<string?> encoding = CommandRoot.EncodingOption();
    private readonly Option<string?> topic = CommandRoot.TopicOption();
    private readonly Option<string?> station = new("--station")
    {
        Description = "Use this station's current data from a running cluster. With --records or --at, select this station's call.",
        HelpName = "ID",
    };
    private readonly Option<string?> at = new("--at")
    {
        Description = "Rebuild the input of the station's past call in this batch, from Kafka or from --records.", HelpName = "BATCH_ID",
    };
    private readonly Option<string?> pipeline = new("--pipeline")
    {
        Description = "Pipeline file. The \"modules\" directory next to it is also searched for code. [default: the node's pipeline]",
        HelpName = "FILE",
    };
    private readonly Option<string?> config = CommandRoot.ConfigOption();
    private readonly Option<string[]> set = CommandRoot.SetOption();
    private readonly Option<bool> watch = new("--watch")
    {
        Description = "Call the module again whenever its code, code next to it or one of its \"files\" is saved.",
    };
    private readonly Option<bool> debug = new("--debug")
    {
        Description = "Stop a Python module at breakpoint() and after an exception, in this terminal. The call has no timeout.",
    };
    private readonly Option<string?> saveInput = new("--save-input")
    {
        Description = "Write the input and the private state to this JSON file, for analytics_actors.testing.load_input.",
        HelpName = "FILE",
    };
    private readonly CliContext context;
    private readonly ApiView apiView;
    private readonly Command command;
    private readonly KafkaTargetOptions kafka;

    // Standard input can be read only once.
    private PastRecords? piped;

    public TryCommand(CliContext context)
    {
        this.context = context;
        command = new Command("try", "Call a module once locally and print its input and its result or traceback. Nothing is uploaded.")
        {
            name, records, encoding, topic, station, at, deadLetter, watch, debug, saveInput, pipeline, config, set,
        };
        TableOptions.AddTo(command);
        apiView = new ApiView(context, command, isWatched: false);
        kafka = new KafkaTargetOptions(command);
    }

    public Command Command()
    {
        command.SetAction((parse, cancellation) =>
        {
            var hasOwnInput = parse.GetValue(records) is [_, ..] || parse.GetValue(station) is not null;
            if (parse.GetValue(deadLetter) is not null && hasOwnInput)
                throw new BadArgumentsException("--dead-letter supplies the input, so it cannot be combined with --records or --station.");
            if (parse.GetValue(deadLetter) is null && (!hasOwnInput || parse.GetValue(name) is null))
                throw new BadArgumentsException("\"modules try\" requires --records FILE or --station ID after the module's name, or --dead-letter ID.");
            if (parse.GetValue(at) is not null && parse.GetValue(station) is null)
                throw new BadArgumentsException("--at requires --station ID, because a batch has one call per station.");
            return parse.GetValue(watch) ? WatchAsync(parse, cancellation) : OnceAsync(parse, Read(parse), cancellation);
        });
        HelpWithExamples.AddTo(command, """
            Examples:
              analytics modules try peak_power --station 4403001
              analytics modules try peak_power --records sample.jsonl --watch
              analytics modules try peak_power --records sample.jsonl --debug
              analytics modules try peak_power --station 4403001 --at METERS:2:1207
              analytics modules try --dead-letter 3-17 --debug

            The module runs with the same interpreter, directories, worker pool and timeout as a node started here with the same --config and --set.
            Anything that the module prints goes to standard error. The exit code is 0 if the module returns, with or without a result,
            and 1 if it raises an exception.
            """);
        return command;
    }

    private NodeOptions Read(ParseResult parse)
    {
        var reading = NodeConfiguration.ReadWith(parse.GetValue(pipeline), parse.GetValue(config), NodeConfiguration.ProcessEnvironment(),
            parse.GetValue(set) ?? []);
        return reading.Require();
    }

    private Task<int> WatchAsync(ParseResult parse, CancellationToken cancellation)
    {
        var options = Read(parse);
        var text = ConfigurationFile.ReadJson(options.Pipeline, new ConfigurationProblems(options.Pipeline));
        var lookupFiles = LookupFiles.PathsIn(text ?? "", options.Pipeline).Concat(FleetFiles.PathsIn(text ?? "", options.Pipeline));
        var recordFiles = (parse.GetValue(records) ?? []).Select(entry => RecordInput.Split(entry).Path);
        var saved = new FilePoller(options.Code.Folders, [options.Pipeline, parse.GetValue(config), .. recordFiles, .. lookupFiles]);
        var error = parse.InvocationConfiguration.Error;
        return ApiView.UntilStoppedAsync(async () =>
        {
            while (true)
            {
                try
                {
                    var current = Read(parse);
                    saved.Add(CodeFinder.ExpectedDataFiles(InputFiles.Pipeline(current.Pipeline).Modules.Values, current.Code));
                    await OnceAsync(parse, current, cancellation).ConfigureAwait(false);
                }
                catch (Exception mistake) when (mistake is not OperationCanceledException)
                {
                    // The next save may fix the error.
                    await error.WriteLineAsync(HelpText.AsTyped(mistake.Message)).ConfigureAwait(false);
                }

                await error.WriteLineAsync("\nWaiting for file changes. Press Ctrl-C to stop.").ConfigureAwait(false);
                await error.FlushAsync(cancellation).ConfigureAwait(false);
                var file = await saved.NextAsync(context.Time, cancellation).ConfigureAwait(false);
                await error.WriteLineAsync($"\n{Visible(Path.GetRelativePath(".", file))} was saved.").ConfigureAwait(false);
            }
        }, cancellation);
    }

    private async Task<int> OnceAsync(ParseResult parse, NodeOptions options, CancellationToken cancellation)
    {
        var failed = parse.GetValue(deadLetter) is { } failedId ? await ReadFailedCallAsync(parse, failedId, cancellation).ConfigureAwait(false) : null;
        if (failed is null && parse.GetValue(deadLetter) is not null) return CommandRoot.Failed;
        var wanted = parse.GetValue(name) ?? failed!.Value.Module;
        var isRecorded = parse.GetValue(records) is [_, ..];
        var error = parse.InvocationConfiguration.Error;
        if (failed is { Module: var owner } && owner != wanted)
            await error.WriteLineAsync($"Warning: The dead letter has the input and the private state of module {owner}.").ConfigureAwait(false);
        using var inputFile = parse.GetValue(saveInput) is { } path ? OutputFile.Create(parse, path, saveInput.Name) : null;
        using var target = isRecorded || parse.GetValue(at) is null ? null
            : await kafka.FindAsync(parse, "analytics-try", cancellation, parse.GetValue(set)).ConfigureAwait(false);
        var nowMs = context.Time.GetUtcNow().ToUnixTimeMilliseconds();
        var log = target is null ? null : new KafkaRecordSource(target with { OffsetShift = OffsetNumbering.ShiftIn(parse.GetValue(at)!) }, nowMs, error);
        var configured = target?.Pipeline ?? InputFiles.Pipeline(options.Pipeline);
        if (!configured.Modules.ContainsKey(wanted))
            throw new BadArgumentsException(
                $"Module \"{wanted}\" is not in the pipeline.{NameHint.DidYouMean(wanted, configured.Modules.Keys)}");
        configured = log?.Select([wanted]) ?? OfflineModules.Only(configured, [wanted], withDependencies: isRecorded);
        var isPast = isRecorded || log is not null;
        var warn = WarnOnce(wanted, error);
        await using var debugged = !parse.GetValue(debug) ? null
            : await DebuggedModule.LoadAsync(configured, wanted, options, ReadsStandardInput(parse), error, warn, cancellation)
                .ConfigureAwait(false);
        // A debugged call must run only once, so it cannot be the call that shows whether the module keeps state.
        HashSet<string> stateful = debugged?.Module.Workers.Code is { TakesState: true } or { TakesCall: true } ? [wanted] : [];
        var needsWorker = debugged is null || (isPast && KafkaLeadIn.CalledInLeadIn(configured, stateful).Contains(wanted));
        var withCode = needsWorker ? configured : OfflineModules.Without(configured, wanted);
        await using var modules = LocalModules.Load(withCode, options.Code, error, options.WorkersOf, warn);
        var module = debugged?.Module ?? modules.ByName.GetValueOrDefault(wanted)
            ?? throw new BadArgumentsException($"Module \"{wanted}\" has no \"code\" in {options.Pipeline} and is not a built-in module.");
        var given = failed is { } kept ? KeptCall.InputOf(kept.Call, kept.Station, configured) : null;
        PastRecords? recorded = null;
        var selected = parse.GetValue(station) is { } typed ? StationIds.InCase(typed, configured.IdCase) : null;
        var batch = parse.GetValue(at) is not { } batchId ? null
            : target is null ? new PastBatch(batchId, long.MinValue)
            : await PastBatch.FindAsync(target, configured, configured.Modules[wanted], batchId, selected!, nowMs, cancellation)
                .ConfigureAwait(false);
        var repeatNote = $"{wanted} keeps private state. Repeating its earlier calls, from an empty state at the oldest record.";
        HashSet<string> stateless = [];
        if (isPast)
        {
            var stateUse = await modules.FindStateUseAsync(cancellation).ConfigureAwait(false);
            stateful.UnionWith(stateUse.Stateful);
            stateless = stateUse.Stateless;
            if (debugged is null && stateful.Contains(wanted)) await error.WriteLineAsync(repeatNote).ConfigureAwait(false);
            await PastCalls.WithStateAsync(stateful, RebuildAsync).ConfigureAwait(false);
        }
        else if (given is null)
        {
            var id = parse.GetValue(station)!;
            var shown = await apiView.WithNodeAsync(parse, async node =>
            {
                try
                {
                    var route = ApiRoutes.Stations.Show.With("id", id).With("module", wanted);
                    var response = await node.GetAsync(route, cancellation).ConfigureAwait(false);
                    if (response?.Input is { } fields)
                        given = ReceivedInput.AsTriggered(
                            ReceivedInput.Of(fields, configured, state: response.State), configured.Modules[wanted], configured);
                    return given is null ? CommandRoot.Failed : CommandRoot.Done;
                }
                catch (BadArgumentsException refused)
                {
                    // Users try a new module before the cluster has it.
                    var called = configured.Modules[wanted];
                    var source = (called.TriggerTopics ?? called.Topics).MinBy(read => configured.Topics[read].Writers.Count);
                    throw new BadArgumentsException(
                        $"{refused.Message}\nTo try the module before you deploy it, run: {RecordsExample(configured, source, wanted, id)}");
                }
            }).ConfigureAwait(false);
            if (shown != CommandRoot.Done) return shown;
        }

        var call = new TriedCall(configured.Modules[wanted], apiView.AsJson(parse), parse.InvocationConfiguration.Output, error)
        {
            StopsAtState = isPast && !stateful.Contains(wanted), InputFile = inputFile, Rules = EffectRules.Of(configured, options.MaxRecordBytes),
        };
        using var interrupts = debugged is null ? null : StopSignals.LeaveInterruptsToChild();
        if (await call.RunAsync(module, given!, cancellation).ConfigureAwait(false) is { } code)
        {
            if (log is not null && code == CommandRoot.Done
                && StatefulRun.UnknownStateNote(configured.Modules[wanted], stateful.Concat(stateless)) is { } note)
                await error.WriteLineAsync(note).ConfigureAwait(false);
            return code;
        }

        await error.WriteLineAsync(repeatNote).ConfigureAwait(false);
        stateful.Add(wanted);
        await PastCalls.WithStateAsync(stateful, RebuildAsync).ConfigureAwait(false);
        return (await (call with { StopsAtState = false, ShowsInput = false }).RunAsync(module, given!, cancellation)
            .ConfigureAwait(false))!.Value;

        async Task RebuildAsync()
        {
            var past = log is null ? recorded ??= OpenFiles(parse, configured, options.Code, cancellation)
                : await log.OpenAsync(configured, batch!.TimeMs, null, stateful, cancellation).ConfigureAwait(false);
            var fromMs = batch?.TimeMs ?? long.MinValue;
            var calls = new PastCalls(configured, modules.ByName, stateful, selected, cancellation) { FromMs = fromMs };
            given = new PastInput(configured, configured.Modules[wanted], selected, batch, calls).Find(past, error, cancellation);
        }
    }

    // Returns null if the request has failed, which the client has reported.
    private async Task<(string Module, KeptCallState Call, string Station)?> ReadFailedCallAsync(ParseResult parse, string id, CancellationToken cancellation)
    {
        DeadLetterDetailsView? view = null;
        await apiView.WithNodeAsync(parse, async node =>
        {
            view = await node.GetAsync(DeadLetterCommands.RouteOf(id), cancellation).ConfigureAwait(false);
            return CommandRoot.Done;
        }).ConfigureAwait(false);
        if (view is null) return null;
        if (view.Module is null) throw new BadArgumentsException($"Dead letter {id} has no input of a module call. Its reason is {view.Reason}.");
        if (view.Snapshot is not { } snapshot)
            throw new BadArgumentsException($"Dead letter {id} has no complete input. {Visible(view.NotReplayable ?? "")}");
        return (view.Module, KeptCallState.Parser.ParseFrom(snapshot), view.Station ?? "");
    }

    private static string RecordsExample(PipelineConfiguration pipeline, string? declaration, string module, string id)
    {
        var topic = declaration is null ? null : pipeline.Topics[declaration];
        // Items come from the records of other stations and topics.
        if (declaration is not null && pipeline.IsItemTopic(declaration)) return $"analytics modules try {module} --records FILE --station {id}";
        // A grid of samples needs more than the latest few records.
        var records = $"analytics records {topic?.SourceName}{(topic is { Grid.IsSampled: true } ? " --since 1d" : "")}";
        return topic?.Lookup is { Entries: null } lookup
            ? $"(analytics records {pipeline.DeviceWindows[lookup.WindowName].SourceName} --limit 10000; {records}) "
                + $"| analytics modules try {module} --records - --station {id}"
            : $"{records} --station {id} | analytics modules try {module} --records -";
    }

    // With --debug, two workers run the module. A load failure of the requested module is reported at the end.
    private static Action<string> WarnOnce(string wanted, TextWriter error)
    {
        var seen = new ConcurrentDictionary<string, bool>(StringComparer.Ordinal);
        return text =>
        {
            if (!text.StartsWith($"Module {wanted} ", StringComparison.Ordinal) && seen.TryAdd(text, true)) error.WriteLine(text);
        };
    }

    private bool ReadsStandardInput(ParseResult parse) =>
        (parse.GetValue(records) ?? []).Any(entry => RecordInput.Split(entry).Path == "-");

    private PastRecords OpenFiles(ParseResult parse, PipelineConfiguration configured, CodeOptions code, CancellationToken cancellation)
    {
        var files = parse.GetValue(records)!;
        var past = piped
            ?? FileRecordSource.Open(
                configured, code, files, TableOptions.Read(parse, parse.GetValue(encoding), parse.GetValue(topic), cancellation));
        if (ReadsStandardInput(parse)) piped = past;
        return past with { Pipeline = configured };
    }
}
