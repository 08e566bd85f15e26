using System.CommandLine;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Modules;
using Analytics.Actors.Tool.Evaluation;
using Analytics.Actors.Tool.Offline;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.Cli.Offline;

/// <summary>The arguments of <c>evaluate --data</c>, which the workshop tool implements.</summary>
/// <param name="Modules">The shipped modules to evaluate. Empty for all of them.</param>
/// <param name="Page">The HTML page to write instead of evaluating, or null.</param>
internal sealed record DataSetEvaluation(
    string Directory, IReadOnlyList<string> Modules, string Pipeline, string? Page, bool ListsStations, bool IsJson);

/// <summary>The <c>evaluate</c> command. It backtests modules that declare <c>forecast</c> on past records.</summary>
/// <param name="evaluateDataSets">Runs <c>evaluate --data</c>.</param>
internal sealed class EvaluateCommand(Func<DataSetEvaluation, InvocationConfiguration, CancellationToken, Task<int>> evaluateDataSets)
{
    private const int FieldsShownMax = 20;

    private readonly Option<string[]> modules = new(
        "--module") { Description = "Module to evaluate. Repeat it to compare modules.", HelpName = "NAME" };
    private readonly Option<TimeSpan?> every = new("--every")
    {
        Description = "Score one forecast per station in each such interval, such as 6h.",
        CustomParser = argument => CommandRoot.Duration(argument),
        HelpName = "TIME",
    };

    private readonly Option<bool> stations = new("--stations") { Description = "List the scores of all stations." };
    private readonly Option<bool> json = new("--json") { Description = "Print the results as JSON." };
    private readonly Option<string?> report = new(
        "--report") { Description = "Also write an HTML page with charts to this file.", HelpName = "FILE" };
    private readonly Option<string?> destination = new("--out")
    {
        Description = "Also write each forecast beside its actual value to this .csv, .parquet or .jsonl file.", HelpName = "FILE",
    };

    private readonly Option<string?> data = new("--data")
    {
        Description = "Evaluate the shipped modules on the published data sets in this directory. Requires the workshop tool.",
        HelpName = "DIR",
    };

    private readonly Option<string?> page = new("--page")
    {
        Description = "With --data: instead of evaluating, write an HTML page that charts the module results for one station and day.",
        HelpName = "FILE",
    };

    public Command Command()
    {
        var command = new Command(
            "evaluate", "Backtest forecast modules on past records, and compare them with simple baselines.") { modules };
        var source = new PastRecordOptions(command);
        foreach (var option in (Option[])[every, stations, json, report, destination, data, page]) command.Add(option);
        command.SetAction((parse, cancellation) =>
            parse.GetValue(data) is { } directory
                ? EvaluateDataSetsAsync(parse, directory, cancellation) : BacktestAsync(parse, source, cancellation));
        HelpWithExamples.AddTo(command, """
            The command reports MAE, RMSE, WAPE and bias overall, by lead time and by station. It also scores daily energy and quantiles.
            A module must declare "forecast" in the pipeline.

            Calls whose window is not yet full, and periods without a measured value, are not scored.
            --every never changes a forecast. It omits calls only of a function or a plain class without private state whose results no module reads.

            Examples:
              analytics evaluate --module load_prediction --since 7d
              analytics evaluate --module old --module new --records load.csv \
                --since 2025-10-01 --report backtest.html --out forecasts.csv
            """);
        return command;
    }

    private Task<int> EvaluateDataSetsAsync(ParseResult parse, string directory, CancellationToken cancellation)
    {
        string[] supported = [modules.Name, stations.Name, json.Name, data.Name, page.Name, "--pipeline"];
        if (parse.CommandResult.Command.Options.FirstOrDefault(
            option => !supported.Contains(option.Name) && parse.GetResult(option) is { Implicit: false })
            is { } other)
        {
            throw new BadArgumentsException(
                $"{other.Name} cannot be combined with --data, which evaluates the shipped modules on published data sets. "
                + "Remove one of the two options.");
        }

        var request = new DataSetEvaluation(
            directory, parse.GetValue(modules) ?? [], parse.GetValue<string?>("--pipeline") ?? InputFiles.DefaultPipeline,
            parse.GetValue(page),
            parse.GetValue(stations), parse.GetValue(json));
        return evaluateDataSets(request, parse.InvocationConfiguration, cancellation);
    }

    private async Task<int> BacktestAsync(ParseResult parse, PastRecordOptions source, CancellationToken cancellation)
    {
        List<string> names = [.. (parse.GetValue(modules) ?? []).Distinct()];
        if (parse.GetValue(page) is not null)
            throw new BadArgumentsException("--page requires --data DIR. For the charts of a backtest, pass --report FILE.");
        if (names.Count == 0 || !source.IsGiven(parse))
        {
            throw new BadArgumentsException("\"evaluate\" requires --module NAME, and --records FILE or --since TIME. "
                + "To evaluate the shipped modules on published data sets, pass --data DIR.");
        }

        var reportFile = parse.GetValue(report);
        if (reportFile is not null) CheckReportFile(reportFile);
        var path = parse.GetValue(destination);
        var createWriter = path is null ? null : ForecastFile.FormatOf(path);
        using var pending = path is null ? null : OutputFile.Create(parse, path);
        var output = parse.InvocationConfiguration.Output;
        var error = parse.InvocationConfiguration.Error;
        var past = await source.OpenAsync(parse, names, cancellation).ConfigureAwait(false);
        foreach (var name in names) CheckModule(past.Pipeline, name);
        await using var code = LocalModules.LoadForMany(past.Pipeline, past.Code, error);
        var (stateful, stateless) = await code.FindStateUseAsync(cancellation).ConfigureAwait(false);
        var options = new BacktestOptions(names)
        {
            FromMs = past.FromMs, EveryMs = (long?)parse.GetValue(every)?.TotalMilliseconds, Stateless = stateless,
            KeepsSamples = reportFile is not null,
        };
        // The tables can fill a screen, so the count of dead letters follows them.
        await using var summary = new StringWriter();
        var run = new StatefulRun(past, stateful, error, cancellation) { Stateless = stateless, SummaryOutput = summary };
        ForecastFile? file = null;
        IReadOnlyList<ModuleEvaluation> results;
        try
        {
            var backtest = await run.RunAsync(() =>
            {
                file?.Dispose();
                file = createWriter is null ? null : new ForecastFile(createWriter(pending!.TemporaryPath));
                return new Backtest(past.Pipeline, code.ByName, options with { File = file }, cancellation);
            }).ConfigureAwait(false);
            backtest.Finish(past.IsCutOff);
            results = backtest.Modules;
            if (file is { Rows: > 0 }) file.Complete(cancellation);
        }
        finally
        {
            file?.Dispose();
        }

        var text = parse.GetValue(json) ? Tables.Json(EvaluationJson.Of(results)) : EvaluationText.Of(results, parse.GetValue(stations));
        await output.WriteLineAsync(text).ConfigureAwait(false);
        foreach (var warning in results.Where(_ => parse.GetValue(json)).SelectMany(EvaluationTables.Warnings))
            await error.WriteLineAsync(Tables.Visible(warning)).ConfigureAwait(false);
        await error.WriteAsync(summary.ToString()).ConfigureAwait(false);
        if (reportFile is not null)
            await File.WriteAllTextAsync(reportFile, EvaluationReport.Of(results, run.Summary), cancellation).ConfigureAwait(false);
        if (file is { Rows: > 0 })
        {
            pending!.Commit();
            await error.WriteLineAsync($"Wrote {EvaluationTables.Count(file.Rows)} forecast values to {path}.").ConfigureAwait(false);
        }

        var unscored = results.Where(module => module.Scores.StationCount == 0).ToList();
        foreach (var module in unscored)
            await error.WriteLineAsync(Tables.Visible($"No forecast of {module.Name} was scored. {ExplainNoScore(module)}"))
                .ConfigureAwait(false);
        return unscored.Count == 0 ? CommandRoot.Done : CommandRoot.Failed;
    }

    // A backtest can take hours, so a wrong path must fail before it starts.
    private static void CheckReportFile(string file)
    {
        if (Path.GetExtension(file).ToUpperInvariant() is not (".HTML" or ".HTM") || Directory.Exists(file))
            throw new BadArgumentsException($"--report {file}: The report is an HTML page. Pass a file name that ends with .html.");
        if (Path.GetDirectoryName(Path.GetFullPath(file)) is { } folder && !Directory.Exists(folder))
            throw new BadArgumentsException($"--report {file}: The directory {folder} does not exist. Create it, or pass another path.");
    }

    private static void CheckModule(PipelineConfiguration pipeline, string name)
    {
        if (pipeline.Modules[name].Forecast is null)
        {
            var series = pipeline.Modules[name].Topics.Select(topic => pipeline.Topics[topic].Grid).OfType<GridConfiguration>()
                .SelectMany(grid => grid.RowSeries.Concat(grid.KeyedSeries)).FirstOrDefault()?.Name ?? "powerKw";
            throw new BadArgumentsException($$"""
                The module {{name}} does not declare "forecast", so its results cannot be scored. Add the declaration to the module in the pipeline file:
                  "forecast": { "values": "loadForecast", "of": "{{series}}" }
                "values" names the result field with one number per future period. "of" names the grid series that these numbers predict.
                """);
        }

        if (ModuleCatalog.WithoutCode(pipeline).Contains(name))
            throw new BadArgumentsException(
                $"The module {name} has no code. Set its \"code\" in the pipeline file, such as \"python:{name}:forecast\".");
    }

    private static string ExplainNoScore(ModuleEvaluation module)
    {
        var values = module.Forecast.Values;
        var topic = module.Forecast.Topic;
        if (module.PeriodsWithoutForecast > 0)
            return $"The result field \"{values}\" contains no finite numbers. Return one number per future period.";
        if (module[CallFate.Scored] > 0)
            return $"No forecast period has a measured value of {module.Forecast.Of}. Pass records that continue after the calls.";
        if (module.FieldsWithoutValues is { } fields)
        {
            return $"Its results have no list of numbers in the field \"{values}\". The first result has the fields: "
                + $"{string.Join(", ", fields.Take(FieldsShownMax))}. Correct \"values\" in the module's \"forecast\" declaration.";
        }

        if (module.FirstFailure is { } failure) return $"Its calls failed. The first failure was for {failure}";
        if (module[CallFate.NoResult] > 0)
            return "The module returned no results. Run \"analytics trace\" on the records to see its reasons.";
        if (module[CallFate.WindowNotFull] > 0)
            return $"No station has measured values of {module.Forecast.Of} for a full window of {topic}. Pass a longer history, or shorten the window.";
        return module[CallFate.BeforeRange] > 0
            ? "All calls were before --since. Pass an earlier time."
            : $"The module was never called with data of {topic}. Check that the records contain that topic and the other topics that the module requires.";
    }
}
