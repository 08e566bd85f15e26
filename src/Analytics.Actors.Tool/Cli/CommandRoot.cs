using System.CommandLine;
using System.CommandLine.Completions;
using System.CommandLine.Parsing;
using System.Globalization;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Modules.Workers.Output;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Configuration.PipelineTables;
using Analytics.Actors.Tool.Cli.Administration;
using Analytics.Actors.Tool.Cli.Authoring;
using Analytics.Actors.Tool.Cli.Offline;
using Analytics.Actors.Tool.Cli.Processes;
using Analytics.Actors.Tool.Cli.Topics;
using Analytics.Actors.Tool.Demo;
using Analytics.Actors.Tool.Demo.Ocpp;
using Analytics.Actors.Tool.Demo.Verification;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.Reporting.Fleet;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.Cli;

/// <summary>
/// Defines the commands of the executable and runs them. The exit code is 0 for success, 1 for failure, and 2 for invalid arguments or
/// configuration. Error messages go to standard error and name the problem, its location and the fix.
/// </summary>
internal static class CommandRoot
{
    public const int Done = 0;
    public const int Failed = 1;
    public const int BadArguments = 2;

    /// <param name="workshop">The additional commands of the workshop tool; null in the main program.</param>
    public static async Task<int> RunAsync(string[] args, WorkshopCommands? workshop = null)
    {
        if (workshop is null && WorkshopTool.Forward(args) is { } exitCode) return exitCode;
        var printsResultsOfModules = args is ["trace" or "evaluate" or "export" or "recompute", ..] or ["modules", "try", ..];
        if (printsResultsOfModules && !OperatingSystem.IsWindows()) StandardOutput.Reserve();
        ModuleConsole.Install();
        using var signals = new StopSignals(ignoresInterrupts: args.Contains(SelfLauncher.UntilInputEnds));
        return await RunAsync(args, CliContext.Default, Console.Out, Console.Error, signals.Stop, workshop).ConfigureAwait(false);
    }

    internal static async Task<int> RunAsync(
        string[] args, CliContext context, TextWriter output, TextWriter error, CancellationToken stop, WorkshopCommands? workshop = null)
    {
        FleetFiles.ReadTable = (path, key, warnings) => FleetTableFile.Read(path, key, new FileSettings { Warnings = warnings });
        var root = Root(context, workshop);
        // By default, an argument that begins with @ names a file of further arguments.
        var parsed = root.Parse(args, new ParserConfiguration { ResponseFileTokenReplacer = null });
        // A command line that is being completed is unfinished, so its parse errors are ignored.
        var isCompleted = root.Directives.OfType<SuggestDirective>().Any(suggest => parsed.GetResult(suggest) is not null);
        var wrong = UsageErrors.Of(parsed);
        if (wrong.Count > 0 && !isCompleted && parsed.Action is not (System.CommandLine.Help.HelpAction or HelpWithExamples))
        {
            if (args.Length == 0)
            {
                await error.WriteLineAsync(HelpText.AsTyped(HelpText.OfRoot(root, Screen.DefaultWidth))).ConfigureAwait(false);
                return BadArguments;
            }

            foreach (var message in wrong) await error.WriteLineAsync(message).ConfigureAwait(false);
            var help = string.Join(' ', ["analytics", .. HelpText.Names(parsed.CommandResult.Command), "--help"]);
            await error.WriteLineAsync($"Run \"{HelpText.AsTyped(help)}\" for usage.").ConfigureAwait(false);
            return BadArguments;
        }

        try
        {
            // By default, System.CommandLine ends the process two seconds after a signal, even if work is still in progress.
            var invocation = new CliInvocation
            {
                EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = null, Output = output, Error = error,
                MinTimeout = context.MinTimeout,
            };
            if (parsed.Action == parsed.CommandResult.Command.Action && InitCommand.NoteFor(parsed) is { } note)
                await error.WriteLineAsync(HelpText.AsTyped(note)).ConfigureAwait(false);
            return await parsed.InvokeAsync(invocation, stop).ConfigureAwait(false);
        }
        catch (BadArgumentsException refused)
        {
            await error.WriteLineAsync(HelpText.AsTyped(refused.Message)).ConfigureAwait(false);
            return BadArguments;
        }
        catch (OperationCanceledException)
        {
            await error.WriteLineAsync("The command was interrupted by a signal before it finished.").ConfigureAwait(false);
            return Failed;
        }
        catch (Exception failure)
        {
            await error.WriteLineAsync(HelpText.AsTyped(failure.Message)).ConfigureAwait(false);
            return Failed;
        }
    }

    internal static CommandTree Root(CliContext context, WorkshopCommands? workshop = null)
    {
        workshop ??= WorkshopCommands.Absent;
        var root = Commands(context, workshop);
        foreach (var command in workshop.Commands.Except(root.Subcommands).ToList()) root.Add(command);
        NodeClient.AddAccessOptions(root);
        HelpWithExamples.AddTo(root);
        return root;
    }

    private static CommandTree Commands(CliContext context, WorkshopCommands workshop)
    {
        var root = new CommandTree(
            "Analytics.Actors: a Kafka stream processor that keeps windows per charging station and runs analysis modules on them.");
        root.AddSection("run",
            ([Demo(workshop)], "Run the whole system locally and verify it."),
            ([Node()], "Run one node of a cluster."),
            ([Broker()], "Run an in-memory Kafka broker for development."));
        root.AddSection("records",
            ([new SendCommand().Command()], "Send records from a file or a pipe to Kafka."),
            ([new ResultsCommand().Command(), new RecordsCommand().Command()], "Print the latest results or records."),
            ([new ReportCommand().Command(), SampleFiles.Command()], "Report uptime and energy; copy sample files."),
            ([Trace()], "Show how records are processed, step by step."),
            ([Simulate(), FromWorkshop("replay")], "Send simulated or real station data to Kafka."));
        root.AddSection("modules",
            ([new ModuleCommands(context).Command()], "Create, try, deploy and list modules."),
            ([new ExportCommand().Command(), new RecomputeCommand(context).Command()], "Write training examples; recompute past results."),
            ([FromWorkshop("evaluate")], "Backtest forecast modules on past records."));
        root.AddSection("inspect",
            ([new ClusterCommands(context).Command()], "Check health, list nodes, or remove a node."),
            ([new StationCommands(context).Stations(), new StationCommands(context).Station(), new HistoryCommand(context).Command()],
                "Inspect or pause stations; list results."),
            ([new ProgressCommands(context).Shards(), new ProgressCommands(context).Sources(), new ProgressCommands(context).Batches()],
                "Show processing progress and lag."),
            ([new LogCommand(context).Command()], "Print the latest log lines of all nodes."));
        root.AddSection("repair",
            ([new DeadLetterCommands(context).Command()], "Inspect, replay or discard dead letters."),
            ([new PositionCommands(context).Command()], "Show or reset the read offsets of topics."));
        root.AddSection("set up",
            ([Config(context), NotifyCommand.Command()], "Manage the configuration; test notifications."),
            ([Store()], "Inspect, back up, restore or reshard the store."),
            ([FromWorkshop("bench")], "Run benchmarks on this machine."),
            ([CompletionCommand.Command()], "Print a shell completion script."));
        return root;

        Command FromWorkshop(string name) => workshop.Commands.Single(command => command.Name == name);
    }

    private static Command Demo(WorkshopCommands workshop)
    {
        var duration = new Option<TimeSpan>("--duration")
        {
            Description = "How long to produce records, such as 30s, 5min or 1h.",
            CustomParser = Duration,
            DefaultValueFactory = _ => TimeSpan.FromSeconds(30),
        };
        var (stations, rate, seed) = Fleet();
        var nodes = new Option<int>("--nodes")
        {
            Description = "Number of nodes, 1 to 8. With more than one, each node runs in its own process.",
            DefaultValueFactory = _ => 1,
        };
        var data = new Option<string?>("--data")
        {
            Description = "Replay the real data in this directory instead of simulating stations. Requires the workshop tool.",
            HelpName = "DIR",
        };
        var report = new Option<string?>("--report") { Description = "Write the report to this file as JSON.", HelpName = "FILE" };
        var fault = new Option<string?>("--fault")
        {
            Description = "Change the node's checksums as if it had dropped or duplicated N records, to verify that the report detects it.",
            HelpName = "drop=N,dup=N",
        };
        var pipeline = PipelineOption();
        var keep = new Option<string?>(
            "--keep") { Description = "Keep the database and the node log in this directory.", HelpName = "DIR" };
        var bootstrap = BootstrapOption.Create("DEMO_BOOTSTRAP", "an embedded broker");
        var exactlyOnce = ExactlyOnceOption.Create("Run the nodes with kafka.exactlyOnce, and verify that no output is repeated.");
        var ocpp = new Option<bool>("--ocpp")
        {
            Description = "Simulate OCPP chargers with pipeline.ocpp.json. Verify the energy of every hour and connector, "
                + $"the outages and the failed attempts. --stations defaults to {OcppDemo.DefaultChargers}.",
        };
        var port = new Option<int?>("--port")
        {
            Description = $"Port of the dashboard and the API. [default: {DemoOptions.DefaultPort}, or a free port if that one is in use]",
        };
        var command = new Command("demo",
            "Run the whole system on this machine: a Kafka broker, nodes, simulated stations and a live view. "
            + "Then verify that no record was lost or duplicated. With --bootstrap, the demo writes only to temporary topics of its own.")
        {
            duration, stations, rate, nodes, data, report, fault, seed, pipeline, keep, bootstrap, exactlyOnce, ocpp, port,
        };
        command.SetAction(async (parse, cancellation) =>
        {
            var isOcpp = parse.GetValue(ocpp);
            if (isOcpp) CheckOcppDemo(parse, stations, nodes, rate, data, pipeline, bootstrap, exactlyOnce);
            var pipelineFile = isOcpp ? OcppDemo.PipelineFile : parse.GetValue(pipeline);
            OptionRange.Require("--nodes", parse.GetValue(nodes), 8);
            OptionRange.Require("--port", parse.GetValue(port), ushort.MaxValue);
            CheckFleet(parse.GetValue(stations), parse.GetValue(rate));
            var faults = Faults(parse.GetValue(fault));
            var chosen = InputFiles.Pipeline(pipelineFile);
            if (!isOcpp && parse.GetValue(data) is null) DemoRunner.RequireSimulatedTopics(chosen, pipelineFile ?? InputFiles.DefaultPipeline);
            var runner = new DemoRunner(
                new DemoOptions
                {
                    Duration = parse.GetValue(duration),
                    IsOcpp = isOcpp,
                    Stations = isOcpp && !IsGiven(parse, stations) ? OcppDemo.DefaultChargers : parse.GetValue(stations),
                    Rate = parse.GetValue(rate),
                    Records = parse.GetValue(data) is { } directory
                        ? workshop.Measurements(directory, parse.GetValue(duration), chosen.TimeZone) : null,
                    Report = parse.GetValue(report),
                    Faults = faults,
                    Seed = parse.GetValue(seed),
                    Keep = parse.GetValue(keep),
                    Nodes = parse.GetValue(nodes),
                    Port = parse.GetValue(port),
                    BootstrapServers = isOcpp ? null : parse.GetValue(bootstrap),
                    IsExactlyOnce = ExactlyOnceOption.Read(parse, exactlyOnce, bootstrap),
                    Code = NodeConfiguration.CodeFor(pipelineFile ?? InputFiles.DefaultPipeline),
                },
                chosen, Console.Out);
            return await runner.RunAsync(cancellation).ConfigureAwait(false);
        });
        return command;
    }

    private static void CheckOcppDemo(ParseResult parse, Option<int> stations, Option<int> nodes, params Option[] unsupported)
    {
        OptionRange.Require("--stations", parse.GetValue(stations), OcppDemo.ChargersMax);
        if ((parse.GetValue(nodes) > 1 ? nodes : Array.Find(unsupported, option => IsGiven(parse, option))) is not { } refused) return;
        throw new BadArgumentsException($"{refused.Name} cannot be combined with --ocpp. The OCPP demo runs its own chargers and pipeline "
            + $"on one node and an embedded broker. Remove {refused.Name}.");
    }

    private static bool IsGiven(ParseResult parse, Option option) => parse.GetResult(option) is { Implicit: false };

    private static Command Node()
    {
        var config = ConfigOption();
        var set = SetOption();
        var input = new Option<bool>(SelfLauncher.UntilInputEnds)
        {
            Description = "Also shut down gracefully when standard input closes, so that the node does not outlive its parent process.",
        };
        var command = new Command(
            "node", "Run one node of a cluster until SIGTERM, Ctrl-C or \"analytics cluster leave\" stops it.") { config, set, input };
        command.SetAction((parse, cancellation) => NodeCommand.RunAsync(
            parse.GetValue(config), parse.GetValue(set) ?? [], parse.GetValue(input) ? Console.In : null, Console.Out, Console.Error,
            cancellation));
        return command;
    }

    private static Command Broker()
    {
        var brokers = new Option<int>("--brokers") { Description = "Number of brokers, 1 to 3.", DefaultValueFactory = _ => 3 };
        var port = new Option<int>("--port")
        {
            Description = "Fixed bootstrap port, in addition to the brokers' own ports, which change at every start. 0 disables it.",
            DefaultValueFactory = _ => BrokerCommand.DefaultPort,
        };
        var pipeline = PipelineOption();
        var group = new Option<string>("--group")
        {
            Description = "Cluster group name for which to create the internal topics.",
            DefaultValueFactory = _ => "analytics-dev",
        };
        var shards = new Option<int>(
            "--shards") { Description = "Number of partitions of each internal topic.", DefaultValueFactory = _ => 16 };
        var partitions = new Option<int>(
            "--partitions") { Description = "Number of partitions of every other topic.", DefaultValueFactory = _ => 4 };
        var command = new Command("broker",
            "Run an in-memory Kafka broker for development. To inject faults, type 'down N', 'up N', 'rtt N MS' or 'errors API CODE...' on standard input. "
            + "To create a topic, type 'topic NAME PARTITIONS'. "
            + "The broker exits when standard input closes, unless standard input is /dev/null.")
        {
            brokers, port, pipeline, group, shards, partitions,
        };
        command.SetAction((parse, cancellation) => BrokerCommand.RunAsync(
            parse.GetValue(brokers), parse.GetValue(port), InputFiles.Pipeline(parse.GetValue(pipeline)), parse.GetValue(group)!,
            parse.GetValue(shards),
            parse.GetValue(partitions), BrokerCommand.CommandInput(), Console.Out, cancellation));
        return command;
    }

    private static Command Simulate()
    {
        var (stations, rate, seed) = Fleet();
        var duration = new Option<TimeSpan?>("--duration")
        {
            Description = "How long to produce records, such as 30s, 5min or 1h. [default: until Ctrl-C]",
            HelpName = "TIME",
            CustomParser = argument => Duration(argument),
        };
        var command = new Command(
            "simulate", "Send records of the demo's simulated stations to your Kafka cluster.") { stations, rate, seed, duration };
        var kafka = new KafkaTargetOptions(command);
        command.SetAction(async (parse, cancellation) =>
        {
            CheckFleet(parse.GetValue(stations), parse.GetValue(rate));
            var request = new SimulateRequest(
                parse.GetValue(stations), parse.GetValue(rate), parse.GetValue(seed), parse.GetValue(duration));
            using var found = await kafka.FindAsync(parse, "analytics-simulate", cancellation).ConfigureAwait(false);
            return await SimulateCommand.RunAsync(request, found, parse.InvocationConfiguration.Output, cancellation).ConfigureAwait(false);
        });
        return command;
    }

    private static (Option<int> Stations, Option<double> Rate, Option<int> Seed) Fleet() => (
        new Option<int>("--stations") { Description = "Number of simulated stations.", DefaultValueFactory = _ => 200 },
        new Option<double>("--rate") { Description = "Records per second after startup.", DefaultValueFactory = _ => 500 },
        new Option<int>("--seed") { Description = "Random seed of the simulation.", DefaultValueFactory = _ => 1 });

    private static void CheckFleet(int stations, double rate)
    {
        OptionRange.Require("--stations", stations, 100_000);
        if (rate is < 0.1 or > 100_000)
            throw new BadArgumentsException($"--rate {rate}: The value must be between 0.1 and 100000 records per second.");
    }

    private static Command Trace()
    {
        var records = new Option<string[]>("--records")
        {
            Description = $"Input file. {TableOptions.RecordsHelp}",
            Required = true,
            HelpName = "FILE",
        };
        var encoding = EncodingOption();
        var pipeline = PipelineOption();
        var topic = TopicOption();
        var settle = new Option<TimeSpan>("--advance")
        {
            Description = "Advance virtual time by this duration after the last record, such as 30s, 5min or 1h. [default: none]",
            HelpName = "TIME",
            CustomParser = Duration,
        };
        var steps = new Option<bool>("--steps")
        {
            Description = "With --records -, run each line at once and end its effects with the event \"step\". The Python test kit uses this.",
        };
        var command = new Command("trace",
            "Run saved records through the engine on virtual time, without Kafka or a database. Print each effect as a JSON line.")
        {
            records, encoding, topic, settle, steps, pipeline,
        };
        TableOptions.AddTo(command);
        command.SetAction((parse, cancellation) =>
        {
            var files = parse.GetValue(records)!;
            var settings = TableOptions.Read(parse, parse.GetValue(encoding), parse.GetValue(topic), cancellation);
            var pipelineFile = parse.GetValue(pipeline) ?? InputFiles.DefaultPipeline;
            var output = parse.InvocationConfiguration.Output;
            if (!parse.GetValue(steps)) return TraceCommand.RunAsync(files, settings, parse.GetValue(settle), pipelineFile, output);
            if (files is not ["-"]) throw new BadArgumentsException("--steps reads standard input. Pass --records -.");
            return TraceCommand.RunStepsAsync(pipelineFile, Console.In, output, settings.Error, cancellation);
        });
        HelpWithExamples.AddTo(command, """
            Examples:
              analytics trace --records records.jsonl
              analytics trace --records stations.csv --records power.parquet
              analytics trace --records - --pipeline other.json < records.jsonl

            An input line is a record, a time step or a module outcome. A record is {"topic", "value"}, or has base64 bytes in "raw" instead of "value".
            Its optional fields are "partition", "offset", "timestamp" (in ms) and "key". A time step is {"advance": ms}.
            A module outcome is {"answer": {"module", "station", "result" or "error"}}.

            The output of kcat -J, and of the Kafka console consumer with print.timestamp, is also accepted. So are plain values, one per line,
            if --topic names their topic or exactly one pipeline topic matches them.

            A module with "answer" lines in the input waits for those outcomes. Other enabled modules run if they have code.
            A module without code returns no result, with the reason no-code.
            """);
        return command;
    }

    private static Command Config(CliContext context)
    {
        var check = ConfigCheck.Command(PipelineOption(), ConfigOption(), SetOption());
        var running = new ConfigCommands(context);
        return new Command("config", "Manage the pipeline and the node configuration.")
        {
            InitCommand.Command(), check, new SuggestCommand().Command(), ConfigImportCommand(), running.Plan(), running.Apply(),
            running.Show(),
        };
    }

    private static Command ConfigImportCommand()
    {
        var file = new Argument<string>("FILE") { Description = "Configuration of the Python library: a Python module or a .yaml file." };
        var node = new Option<string>("--node")
        {
            Description = "Output file for the node configuration.",
            HelpName = "FILE",
            DefaultValueFactory = _ => "node.json",
        };
        var pipeline =
            new Option<string>(
                "--pipeline") { Description = "Output file for the pipeline.", HelpName = "FILE", DefaultValueFactory = _ => "pipeline.json" };
        var encoding = EncodingOption();
        var force = new Option<bool>("--force") { Description = "Overwrite existing output files." };
        var json = new Option<bool>("--json") { Description = "Print the report as JSON." };
        var models = new Option<string[]>("--shipped-module")
        {
            Description = "Also enable this shipped module. It uploads to your output topic of that module. Can be repeated.",
            HelpName = "NAME",
        };
        var command = new Command("import", "Convert a configuration of the Python library, and report the outcome for each key.")
        {
            file, encoding, node, pipeline, models, force, json,
        };
        command.SetAction(parse =>
            ConfigImport.Run(
                parse.GetValue(file)!, parse.GetValue(node)!, parse.GetValue(pipeline)!, parse.GetValue(force), parse.GetValue(json),
                parse.InvocationConfiguration.Output, parse.GetValue(encoding), models: parse.GetValue(models)));
        HelpWithExamples.AddTo(command, """
            Examples:
              analytics config import /opt/analysis/config.py
              analytics config import config.yaml --node node.json --pipeline stations.json
            """);
        return command;
    }

    private static Command Store()
    {
        var config = ConfigOption();
        var set = SetOption();
        var json = NodeClient.Json();
        var force = new Option<bool>(
            "--force") { Description = "Renew even while nodes are connected. Those nodes are fenced and must be restarted." };
        var show = new Command("show", "Show the store id, group, Kafka cluster and schema version, and each shard's epoch, checkpoint and last owner.")
        {
            config, set, json,
        };
        show.SetAction((parse, cancellation) =>
            StoreCommands.ShowAsync(parse.GetValue(config), parse.GetValue(set) ?? [], parse.GetValue(json), Console.Out, cancellation));
        var backup = new Command(
            "backup", "Write a consistent snapshot of the store to standard output. Nodes can keep running.") { config, set };
        backup.SetAction(
            (parse, cancellation) => StoreCommands.BackUpAsync(parse.GetValue(config), parse.GetValue(set) ?? [], cancellation));
        var keepId = new Option<bool>("--keep-id")
        {
            Description = "Do not renew the store. Use this to roll back to an earlier release, then run \"store renew\" with that release.",
        };
        var restore = new Command("restore", "Replace the store with a backup from standard input, then renew it. All nodes must be stopped.")
        {
            config, set, keepId,
        };
        restore.SetAction((parse, cancellation) =>
            StoreCommands.RestoreAsync(
                parse.GetValue(config), parse.GetValue(set) ?? [], !parse.GetValue(keepId), Console.Out, cancellation));
        var renew = new Command("renew",
            "Assign a new store id and new epochs, which fence all earlier nodes. Run this after you restore the database with another tool.")
        {
            config, set, force, json,
        };
        renew.SetAction((parse, cancellation) =>
            StoreCommands.RenewAsync(parse.GetValue(config), parse.GetValue(set) ?? [], parse.GetValue(force),
                parse.GetValue(json), Console.Out, cancellation));
        var shards = new Argument<int>("SHARDS") { Description = "New number of shards." };
        var timeout = new Option<TimeSpan>("--timeout")
        {
            Description = "Maximum time for all shards to catch up to the same offsets.",
            CustomParser = Duration,
            DefaultValueFactory = _ => TimeSpan.FromMinutes(10),
        };
        var skippedTopics = new Option<string[]>("--pass-over")
        {
            Description = "Skip a topic that can no longer be read. If shards stopped at different offsets in it, all resume at the highest offset.",
            HelpName = "TOPIC",
        };
        var reshard = new Command(
            "reshard", "Change the number of shards. All nodes must be stopped.") { shards, config, set, timeout, skippedTopics };
        reshard.SetAction((parse, cancellation) => StoreCommands.ReshardAsync(
            parse.GetValue(config), parse.GetValue(set) ?? [], parse.GetValue(shards), parse.GetValue(timeout),
            parse.GetValue(skippedTopics) ?? [],
            parse.InvocationConfiguration.Output, parse.InvocationConfiguration.Error, cancellation));
        HelpWithExamples.AddTo(reshard, """
            Shards that lag behind first catch up with the others. The command needs a node configuration and access to the Kafka brokers.

            Example for a cluster of up to eight nodes:
              analytics store reshard 32 --config /etc/analytics/production.json
            """);
        return new Command("store", "Manage the store: the database that the node configuration or DATABASE_URL specifies.")
        {
            show, backup, restore, renew, reshard, Skip(config, set), SwitchBrokersCommand.Create(config, set),
        };
    }

    private static Command Skip(Option<string?> config, Option<string[]> set)
    {
        var topic = new Argument<string>("TOPIC") { Description = "The record's topic." };
        var partition = new Argument<int>("PARTITION") { Description = "The record's partition." };
        var offset = new Argument<long>("OFFSET") { Description = "The record's offset." };
        var by = NodeClient.By("The name to record in the dead letter.");
        var skip = new Command(
            "skip", "Skip a record that stops the nodes. All nodes must be stopped.") { topic, partition, offset, by, config, set };
        skip.SetAction((parse, cancellation) => StoreCommands.SkipAsync(
            parse.GetValue(config), parse.GetValue(set) ?? [],
            new RecordAddress(new Core.TopicPartition(parse.GetValue(topic)!, parse.GetValue(partition)), parse.GetValue(offset)),
            parse.GetValue(by)!,
            parse.InvocationConfiguration.Output, cancellation));
        HelpWithExamples.AddTo(skip, """
            The last log line of the node names the record. After the next start, the record becomes a dead letter.

            Example:
              analytics store skip SCHEDULE-DEVICE-METER 0 1207
            """);
        return skip;
    }

    /// <summary>Creates the option that names a file's encoding if it is not UTF-8.</summary>
    internal static Option<string?> EncodingOption() =>
        new("--encoding")
        {
            Description = "Encoding of a file that is not UTF-8 and has no byte order mark, such as gbk, windows-1252 or utf-16.", HelpName = "NAME",
        };

    /// <summary>Creates the option that names the topic of records that do not specify one.</summary>
    internal static Option<string?> TopicOption() =>
        new("--topic") { Description = "Topic of records that do not specify one. [default: the pipeline topic that matches them]", HelpName = "TOPIC" };

    internal static Option<string?> PipelineOption() =>
        new("--pipeline") { Description = "Pipeline file. [default: ./cluster-config/pipeline.json or ./pipeline.json]", HelpName = "FILE" };

    internal static Option<string?> ConfigOption() =>
        new("--config") { Description = "Node configuration file. [default: DATA_ANALYSIS_CONFIG, else cluster-config/development.json]", HelpName = "FILE" };

    internal static Option<string[]> SetOption() =>
        new("--set") { Description = "Override one key of the node configuration. Can be repeated.", HelpName = "KEY=VALUE" };

    internal static TimeSpan Duration(ArgumentResult argument)
    {
        var text = argument.Tokens.Count > 0 ? argument.Tokens[0].Value : "";
        if (Core.Configuration.DurationText.TryParse(text, out var ms) && ms > 0) return TimeSpan.FromMilliseconds(ms);
        argument.AddError(
            $"{(argument.Parent as OptionResult)?.Option.Name} {text}: The value must be a duration with a unit, such as 30s, 5min or 1h.");
        return default;
    }

    private static InjectedFaults Faults(string? text)
    {
        var drop = 0;
        var duplicate = 0;
        foreach (var part in (text ?? "").Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
        {
            var (name, number) = part.Split('=') is [var left, var right] ? (left, right) : (part, "");
            if (name is not ("drop" or "dup") || !int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var count)
                || count > 1_000)
            {
                throw new BadArgumentsException(
                    $"--fault {text}: The value must be drop=N, dup=N or both separated by a comma, with N at most 1000.");
            }

            if (name == "drop") drop = count;
            else duplicate = count;
        }

        return new InjectedFaults(drop, duplicate);
    }
}
