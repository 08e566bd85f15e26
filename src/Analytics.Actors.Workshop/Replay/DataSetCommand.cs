using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.Cli;
using Analytics.Actors.Tool.Cli.Offline;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Workshop.Replay;

/// <summary>
/// Adds <c>--data</c> to the <c>evaluate</c> command. It measures the quality of the shipped modules on published data sets.
/// </summary>
internal static class DataSetCommand
{
    public static Command Command()
    {
        var command = new EvaluateCommand(RunAsync).Command();
        command.Options.Single(option => option.Name == "--module").CompletionSources.Add([.. Study.All.Select(study => study.Module)]);
        return command;
    }

    private static async Task<int> RunAsync(DataSetEvaluation arguments, InvocationConfiguration console, CancellationToken cancellation)
    {
        List<string> known = [.. Study.All.Select(study => study.Module)];
        if (arguments.Modules.Except(known).FirstOrDefault() is { } unknown)
        {
            throw new BadArgumentsException($"--module {unknown}: --data evaluates only {string.Join(", ", known)}. "
                + "To backtest another module, pass --records FILE or --since TIME instead of --data.");
        }

        if (arguments.Page is { } file)
        {
            var text = await MeasuredDay.PageAsync(arguments.Directory, arguments.Pipeline).ConfigureAwait(false);
            await File.WriteAllTextAsync(file, text, cancellation).ConfigureAwait(false);
            return CommandRoot.Done;
        }

        var report = new JsonObject();
        foreach (var study in Study.All.Where(study => arguments.Modules.Count == 0 || arguments.Modules.Contains(study.Module)))
        {
            // Some studies take a minute, because they make a call for each hour and station.
            var progress = ProgressLine.ForStderr(console.Error);
            var request = new StudyRequest(
                arguments.Directory, arguments.Pipeline,
                done => progress.Report(() => string.Create(CultureInfo.InvariantCulture, $"{study.Module}: {done:0%}")));
            var result = await study.RunAsync(request, cancellation).ConfigureAwait(false);
            progress.Clear();
            if (arguments.IsJson) result.AddTo(report);
            else await console.Output.WriteLineAsync(Screen.Fit(result.ToText(arguments.ListsStations), Screen.Width))
                .ConfigureAwait(false);
        }

        if (arguments.IsJson) await console.Output.WriteLineAsync(Tables.Json(report)).ConfigureAwait(false);
        return CommandRoot.Done;
    }
}
