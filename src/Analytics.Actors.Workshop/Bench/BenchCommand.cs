using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Storage.PostgreSql;
using Analytics.Actors.Tool.Cli;
using Analytics.Actors.Tool.Cli.Topics;
using Analytics.Actors.Tool.Terminal;
using Analytics.Actors.Workshop.Bench.Fleet;
using Analytics.Actors.Workshop.Bench.InProcess;
using Analytics.Actors.Workshop.Bench.Live;
using Analytics.Actors.Workshop.Bench.Peers;
using Analytics.Actors.Workshop.Bench.ScaleOut;

namespace Analytics.Actors.Workshop.Bench;

/// <summary>The <c>bench</c> command. It measures the product's performance on this machine and compares it with a baseline.</summary>
internal sealed class BenchCommand(IReadOnlyList<IBenchScenario> scenarios)
{
    public Command Command()
    {
        var names = new Argument<string[]>("SCENARIO") { Description = "Scenarios to run. [default: all]", Arity = ArgumentArity.ZeroOrMore };
        names.CompletionSources.Add(_ => scenarios.Select(scenario => new System.CommandLine.Completions.CompletionItem(scenario.Name)));
        var runs = Number(
            "--runs", "Number of runs per variant. The median is reported. [default: 5; 1 for fleet, live and scale-out]", 1, 1_000);
        var records = Number("--records", "Number of records per run. [default: depends on the scenario]", 1_000, 100_000_000);
        var stations = Number("--stations", "Maximum number of stations. [default: depends on the scenario]", 1, 10_000_000);
        var seconds = Number("--seconds", "Duration of a timed run, in seconds. [default: depends on the scenario]", 1, 86_400);
        var json = new Option<string?>("--json")
        {
            Description = "Write the results as JSON to FILE. Without FILE, print JSON instead of the table.",
            Arity = ArgumentArity.ZeroOrOne,
            HelpName = "FILE",
        };
        var check = new Option<bool>("--check") { Description = "Exit with code 1 if a goal is not met." };
        var cold = new Option<bool>("--no-warm-up") { Description = "Skip the warm-up and measure from the first run." };
        var bootstrap = BootstrapOption.Create("BENCH_BOOTSTRAP", "an embedded broker");
        var exactlyOnce = ExactlyOnceOption.Create(
            "Run the nodes with kafka.exactlyOnce. Kafka Streams then uses transactions too.");
        var program = new Option<FileInfo>("--program")
        {
            Description = "Installed executable that the \"fleet\", \"kafka-streams\" and \"live\" scenarios measure, "
                + "and \"scale-out\" for the main job. [default: this program]",
            HelpName = "FILE",
        };
        program.AcceptExistingOnly();
        var postgres = new Option<string>("--postgres")
        {
            Description = "PostgreSQL database in which \"fleet\", \"kafka-streams\", \"live\", \"questions\" and \"scale-out\" "
                + "use a temporary schema. [default: SQLite only]",
            HelpName = "URL",
        };
        var cases = new Option<string>("--cases")
        {
            Description = $"Comma-separated cases of \"counts\" (main, model, week, quarter), \"fleet\" ({FleetCase.Names}), \"kafka-streams\" "
                + $"({string.Join(", ", PeerCase.Names)}), \"live\" ({string.Join(", ", LiveScenario.Names)}) or \"scale-out\" ({ScaleOutCase.Names}). "
                + "[default: all]",
            HelpName = "LIST",
        };
        var build = new Option<FileInfo>("--node-build")
        {
            Description = "Another build of analytics-workshop (executable or DLL) that runs the nodes of the \"scale-out\" scenario.",
            HelpName = "FILE",
        };
        build.AcceptExistingOnly();
        var libraries = new Option<string[]>("--kafka-libs")
        {
            Description = "Folder with the jars for the \"kafka-streams\" and \"live\" scenarios, such as \"libs\" of an Apache Kafka download. "
                + "Repeat the option for several folders.",
            HelpName = "FOLDER",
        };
        var list = new Option<bool>("--list") { Description = "List the scenarios without running them." };
        var command = new Command("bench", "Measure performance on this machine, with the plain Kafka client as a baseline.")
        {
            names, runs, records, stations, seconds, cold, json, check, list, bootstrap, exactlyOnce, program, postgres, cases, build,
            libraries,
        };
        command.SetAction((parse, cancellation) =>
        {
            var output = parse.InvocationConfiguration.Output;
            if (parse.GetValue(list))
            {
                output.WriteLine(
                    Tables.Render(["scenario", "measures"],
                        scenarios.Select(scenario => (IReadOnlyList<string>)[scenario.Name, scenario.Description])));
                return Task.FromResult(CommandRoot.Done);
            }

            var options = new BenchOptions
            {
                GivenRuns = parse.GetValue(runs),
                WarmUp = !parse.GetValue(cold),
                Records = parse.GetValue(records),
                Stations = parse.GetValue(stations),
                Seconds = parse.GetValue(seconds),
                BootstrapServers = parse.GetValue(bootstrap),
                IsExactlyOnce = ExactlyOnceOption.Read(parse, exactlyOnce, bootstrap),
                PostgreSqlUrl = CheckedUrl(parse.GetValue(postgres)),
                Program = parse.GetValue(program)?.FullName,
                NodeBuild = parse.GetValue(build)?.FullName,
                Cases = parse.GetValue(cases),
                KafkaLibraries = parse.GetValue(libraries) is { Length: > 0 } folders ? folders : null,
            };
            var named = parse.GetValue(names) ?? [];
            var chosen = Chosen(named);
            CheckCases(chosen, options.Cases);
            // A run of all scenarios skips "kafka-streams", unless the user has passed its jars.
            if (named.Contains(KafkaStreamsScenario.ScenarioName) || (named.Length == 0 && options.KafkaLibraries is not null))
                KafkaStreamsScenario.Check(options);
            if (named.Contains(LiveScenario.ScenarioName)) LiveScenario.Check(options);
            return RunAsync(
                chosen, options, parse.GetResult(json) is not null, parse.GetValue(json), parse.GetValue(check), output,
                parse.InvocationConfiguration.Error, cancellation);
        });
        HelpWithExamples.AddTo(command, """
            Examples:
              analytics bench
              analytics bench fleet --bootstrap localhost:9092 --postgres URL
              analytics bench kafka-streams --bootstrap localhost:9092 --kafka-libs libs
              analytics bench live --bootstrap HOST:9092 --postgres URL --kafka-libs libs
              analytics bench mix --runs 9
              analytics bench latency --seconds 30 --json latency.json
              analytics bench scale-out --cases model-1,model-4
              analytics bench mix latency --json --check > figures.json
            """);
        return command;
    }

    // An unknown case is refused before any scenario has run. A scenario without cases ignores the option.
    private void CheckCases(IReadOnlyList<IBenchScenario> chosen, string? cases)
    {
        var withCases = chosen.Any(scenario => scenario.CaseNames.Any()) ? chosen : scenarios;
        var known = withCases.SelectMany(scenario => scenario.CaseNames).ToList();
        if (cases?.Split(',', StringSplitOptions.TrimEntries).Except(known).FirstOrDefault() is { } unknown)
            throw new BadArgumentsException($"--cases: unknown case \"{unknown}\". Available cases: {string.Join(", ", known)}.");
    }

    private static string? CheckedUrl(string? url)
    {
        try
        {
            if (url is not null) PostgreSqlAddress.Parse(url);
            return url;
        }
        catch (FormatException wrong)
        {
            throw new BadArgumentsException($"--postgres: {wrong.Message}. Use postgres://USER:PASSWORD@HOST:PORT/DATABASE.");
        }
    }

    private IReadOnlyList<IBenchScenario> Chosen(string[] names)
    {
        if (names.Length == 0) return scenarios;
        if (names.FirstOrDefault(name => scenarios.All(scenario => scenario.Name != name)) is { } unknown)
            throw new BadArgumentsException(
                $"Unknown scenario \"{unknown}\". Available scenarios: {string.Join(", ", scenarios.Select(scenario => scenario.Name))}.");
        return [.. scenarios.Where(scenario => names.Contains(scenario.Name))];
    }

    private static async Task<int> RunAsync(
        IReadOnlyList<IBenchScenario> chosen, BenchOptions options, bool isJson, string? file, bool isChecked, TextWriter output, TextWriter error,
        CancellationToken cancellation)
    {
        // Check the brokers once, so that the scenarios do not each wait for their own timeout.
        if (options.BootstrapServers is { } servers && chosen.Any(scenario => scenario is not InProcessScenario))
            await BrokerCheck.RequireOpenAsync(servers, cancellation).ConfigureAwait(false);
        List<BenchFigure> figures = [];
        var failed = false;
        foreach (var scenario in chosen)
        {
            // Progress goes to standard error, so that standard output holds only the results.
            var progress = new Progress(scenario.Name, error);
            try
            {
                figures.AddRange(await scenario.RunAsync(options, progress, cancellation).ConfigureAwait(false));
            }
            catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
            {
                // The results so far are still reported.
                failed = true;
                progress.Report("interrupted by a signal");
                break;
            }
            catch (Exception wrong)
            {
                failed = true;
                progress.Report($"failed: {wrong.Message}");
            }
        }

        if (file is not null) await File.WriteAllTextAsync(file, Json(figures) + "\n", CancellationToken.None).ConfigureAwait(false);
        await output.WriteLineAsync(isJson && file is null ? Json(figures) : Table(figures)).ConfigureAwait(false);
        return failed || (isChecked && figures.Any(figure => figure.IsMet == false)) ? CommandRoot.Failed : CommandRoot.Done;
    }

    internal static string Table(IReadOnlyList<BenchFigure> figures) => Tables.Render(
        ["scenario", "variant", ">value", ">limit", "unit", ">ratio", ">goal", "met", ">runs"],
        figures.Select(figure => (IReadOnlyList<string>)
        [
            figure.Scenario, figure.Variant, Text(figure.Value), figure.Limit is { } limit ? Text(limit) : "-", figure.Unit,
            figure.Ratio is { } ratio ? ratio.ToString("0.00", CultureInfo.InvariantCulture) : "-",
            figure.Goal is { } goal ? $"{(goal.IsAtLeast ? ">=" : "<=")} {Text(goal.Bound)}{(goal.IsOfRatio ? " x" : "")}" : "-",
            figure.IsMet switch { true => "yes", false => "no", null => "-" }, figure.Runs.ToString(CultureInfo.InvariantCulture),
        ]));

    /// <summary>Formats only the results, so that the machine-readable output does not change with the table.</summary>
    internal static string Json(IReadOnlyList<BenchFigure> figures) => new JsonArray([.. figures.Select(figure => (JsonNode)new JsonObject
    {
        ["scenario"] = figure.Scenario,
        ["variant"] = figure.Variant,
        ["value"] = Rounded(figure.Value),
        ["unit"] = figure.Unit,
        ["limit"] = figure.Limit is { } limit ? Rounded(limit) : null,
        ["ratio"] = figure.Ratio is { } ratio ? Rounded(ratio) : null,
        ["runs"] = figure.Runs,
    })]).ToJsonString(new JsonSerializerOptions { WriteIndented = true });

    // Five significant digits exceed the precision of a benchmark.
    private static double Rounded(double value) =>
        value == 0 || !double.IsFinite(value)
            ? 0 : double.Parse(value.ToString("G5", CultureInfo.InvariantCulture), CultureInfo.InvariantCulture);

    private static string Text(double value) =>
        value.ToString(
            Math.Abs(value) switch { >= 100 => "#,0", >= 10 => "0.0", >= 1 => "0.00", _ => "0.###" }, CultureInfo.InvariantCulture);

    private static Option<int?> Number(string name, string description, int least, int most) => new(name)
    {
        Description = description,
        CustomParser = argument =>
        {
            var text = argument.Tokens[0].Value;
            if (int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number >= least && number <= most)
                return number;
            argument.AddError(string.Create(CultureInfo.InvariantCulture, $"{name} {text}: must be an integer from {least} to {most}."));
            return null;
        },
    };

    private sealed class Progress(string scenario, TextWriter error) : IBenchProgress
    {
        private readonly Stopwatch time = Stopwatch.StartNew();

        public void Report(string line) =>
            error.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{scenario} {time.Elapsed.TotalSeconds,6:0.0} s  {line}"));
    }
}
