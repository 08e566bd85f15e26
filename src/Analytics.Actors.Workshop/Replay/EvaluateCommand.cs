using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.Cli;
using Analytics.Actors.Tool.Cli.Rendering;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Workshop.Replay;

/// <summary>The <c>evaluate</c> command. It measures the quality of the shipped modules on published data sets.</summary>
internal static class EvaluateCommand
{
    public static Command Command()
    {
        var data = new Option<string>("--data") { Description = "Directory that contains the data sets.", Required = true, HelpName = "DIR" };
        var stations = new Option<bool>("--stations") { Description = "Also print the results for each station." };
        var json = new Option<bool>("--json") { Description = "Print the results as JSON." };
        var module = new Option<string?>("--module")
        {
            Description = $"Evaluate only this module: {string.Join(", ", Study.All.Select(study => study.Module))}.",
        };
        module.AcceptOnlyFromAmong([.. Study.All.Select(study => study.Module)]);
        var page = new Option<string>("--page")
        {
            Description = "Instead of evaluating, write an HTML page that charts the module results for one station and day.", HelpName = "FILE",
        };
        var pipeline = CommandRoot.PipelineOption();
        const string Says = "Evaluate the shipped modules against simple baselines on published data sets.";
        var command = new Command("evaluate", Says) { data, module, stations, json, page, pipeline };
        command.SetAction(async (parse, cancellation) =>
        {
            var output = parse.InvocationConfiguration.Output;
            if (parse.GetValue(page) is { } file)
            {
                var text = await MeasuredDay.PageAsync(parse.GetValue(data)!, parse.GetValue(pipeline) ?? InputFiles.DefaultPipeline).ConfigureAwait(false);
                await File.WriteAllTextAsync(file, text, cancellation).ConfigureAwait(false);
                return CommandRoot.Done;
            }

            var report = new JsonObject();
            foreach (var study in Study.All.Where(study => parse.GetValue(module) is not { } only || only == study.Module))
            {
                // Some take a minute: a call for each hour and station.
                var progress = ProgressLine.ForStderr(parse.InvocationConfiguration.Error);
                var request = new StudyRequest(
                    parse.GetValue(data)!, parse.GetValue(pipeline) ?? InputFiles.DefaultPipeline,
                    done => progress.Report(() => string.Create(CultureInfo.InvariantCulture, $"{study.Module}: {done:0%}")));
                var result = await study.RunAsync(request, cancellation).ConfigureAwait(false);
                progress.Clear();
                if (parse.GetValue(json)) result.AddTo(report);
                else await output.WriteLineAsync(Screen.Fit(result.ToText(parse.GetValue(stations)), Screen.Width)).ConfigureAwait(false);
            }

            if (parse.GetValue(json)) await output.WriteLineAsync(Tables.Json(report)).ConfigureAwait(false);
            return CommandRoot.Done;
        });
        return command;
    }
}
