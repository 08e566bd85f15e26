using System.CommandLine;
using System.Text;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Tool.Cli.Topics;
using Analytics.Actors.Tool.Export;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.Cli.Administration;

/// <summary>The <c>history STATION</c> command, which prints a station's past results.</summary>
internal sealed class HistoryCommand(CliContext context)
{
    private const int ResultCharsMax = 200;

    private readonly Argument<string> station = new("STATION") { Description = "Station id." };
    private readonly Option<string?> module = new("--module")
    {
        Description = "Print only this module's results. [default: all modules with \"history\"]", HelpName = "NAME",
    };

    private readonly TimeRangeOptions times = new("Print the results of records");
    private readonly Option<bool> csv = new("--csv") { Description = "Print the results as CSV, with one column per value." };
    private readonly Option<bool> spreadsheet = new("--spreadsheet")
    {
        Description = "Print CSV in which a spreadsheet keeps text, such as the id 007, unchanged.",
    };

    public Command Command()
    {
        var command = new Command("history", "Print a station's past results, oldest first.")
        {
            station, module, times.Since, times.Until, csv, spreadsheet,
        };
        var view = new ApiView(context, command, isWatched: false);
        command.SetAction((parse, cancellation) =>
        {
            if (IsCsv(parse) && view.AsJson(parse))
                throw new BadArgumentsException(
                    $"--json cannot be combined with {(parse.GetValue(csv) ? csv : spreadsheet).Name}. Remove one of the two options.");
            return view.WithNodeAsync(parse, node => RunAsync(parse, view, node, cancellation));
        });
        HelpWithExamples.AddTo(command, """
            Examples:
              analytics history 4403001 --since 3d
              analytics history 4403001 --since 2025-11-04 --until 2025-11-05 --json
              analytics history 4403001 --module load_prediction --csv > history.csv

            A module keeps its results if the pipeline gives it a retention time, such as "history": "90d".
            Times without an offset are in the pipeline's time zone. Printed times are in UTC.
            """);
        return command;
    }

    private bool IsCsv(ParseResult parse) => parse.GetValue(csv) || parse.GetValue(spreadsheet);

    private async Task<int> RunAsync(ParseResult parse, ApiView view, NodeClient node, CancellationToken cancellation)
    {
        var route = ApiRoutes.Stations.History.With("id", parse.GetValue(station)).With("module", parse.GetValue(module));
        var range = default(TimeRange);
        if ((parse.GetValue(times.Since) ?? parse.GetValue(times.Until)) is not null)
        {
            // Only the node knows the pipeline's time zone.
            if (await node.GetAsync(route.With("limit", 1), cancellation).ConfigureAwait(false) is not { } first) return CommandRoot.Failed;
            var zone = LocalClock.TryParse(first.TimeZone, out var named) ? named : LocalClock.Utc;
            range = times.Read(parse, zone, view.Now.ToUnixTimeMilliseconds());
        }

        route = route.With("since", range.SinceMs).With("until", range.UntilMs).With("limit", ListLimit.Largest);
        if (await ReadAsync(node, route, cancellation).ConfigureAwait(false) is not ({ } id, { } results)) return CommandRoot.Failed;
        var output = parse.InvocationConfiguration.Output;
        var error = parse.InvocationConfiguration.Error;
        if (IsCsv(parse)) await HistoryCsv.WriteAsync(id, results, parse.GetValue(spreadsheet), output, error).ConfigureAwait(false);
        else if (view.AsJson(parse))
            await output.WriteLineAsync(ApiJson.Write(new { station = id, results })).ConfigureAwait(false);
        else await output.WriteLineAsync(results.Count > 0 ? Table(results) : view.Fit(Empty(id, range))).ConfigureAwait(false);
        return CommandRoot.Done;
    }

    // The node returns the newest page first. Nothing is printed until all pages have arrived, so a failure never leaves partial output.
    private static async Task<(string Station, List<PastResultView> Results)?> ReadAsync(
        NodeClient node, GetRoute<HistoryView> route, CancellationToken cancellation)
    {
        Stack<HistoryView> pages = [];
        for (var before = ""; before is not null; before = pages.Peek().Next)
        {
            if (await node.GetAsync(route.With("before", before), cancellation).ConfigureAwait(false) is not { } page) return null;
            pages.Push(page);
        }

        return (pages.Peek().Station, [.. pages.SelectMany(page => page.Results)]);
    }

    private static string Empty(string id, TimeRange range) => $"Station \"{Tables.Visible(id)}\" has no stored results"
        + (range.IsLimited ? " in this time range." : ". Check the id with \"analytics stations\".");

    private static string Table(List<PastResultView> results) => Tables.Render(
        ["time", "module", "?>revision", "?version", "result…"],
        results.Select(entry => (IReadOnlyList<string>)
        [
            RecordTimestamp.Format(entry.Time), entry.Module, $"{entry.Revision}{(entry.Recomputed ? " (recomputed)" : "")}", entry.Version ?? "-",
            Screen.Truncate(Encoding.UTF8.GetString(entry.Result.Utf8.Span), ResultCharsMax),
        ]));
}
