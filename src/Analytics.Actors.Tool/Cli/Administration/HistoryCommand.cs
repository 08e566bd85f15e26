using System.CommandLine;
using System.Text.Encodings.Web;
using System.Text.Json;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Http;
using Analytics.Actors.Tool.Cli.Topics;
using Analytics.Actors.Tool.Export;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.Cli.Administration;

/// <summary>The <c>history STATION</c> command, which prints a station's past results.</summary>
internal sealed class HistoryCommand(CliContext context)
{
    private const int ResultCharsMax = 200;

    private static readonly JsonSerializerOptions Readable =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, MaxDepth = 256 };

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
        var path = $"/api/v1/station/history?id={Uri.EscapeDataString(parse.GetValue(station)!)}&module={Uri.EscapeDataString(parse.GetValue(module) ?? "")}";
        var range = default(TimeRange);
        if ((parse.GetValue(times.Since) ?? parse.GetValue(times.Until)) is not null)
        {
            // Only the node knows the pipeline's time zone.
            if (await node.GetAsync($"{path}&limit=1", cancellation).ConfigureAwait(false) is not { } first) return CommandRoot.Failed;
            var zone = LocalClock.TryParse((string)first["time_zone"]!, out var named) ? named : LocalClock.Utc;
            range = times.Read(parse, zone, view.Now.ToUnixTimeMilliseconds());
        }

        path += FormattableString.Invariant($"&since={range.SinceMs}&until={range.UntilMs}&limit={JsonResponses.MaxItems}");
        if (await ReadAsync(node, path, cancellation).ConfigureAwait(false) is not ({ } id, { } results)) return CommandRoot.Failed;
        var output = parse.InvocationConfiguration.Output;
        var error = parse.InvocationConfiguration.Error;
        if (IsCsv(parse)) await HistoryCsv.WriteAsync(id, results, parse.GetValue(spreadsheet), output, error).ConfigureAwait(false);
        else if (view.AsJson(parse))
            await output.WriteLineAsync(JsonSerializer.Serialize(new { station = id, results }, Readable)).ConfigureAwait(false);
        else await output.WriteLineAsync(results.Count > 0 ? Table(results) : view.Fit(Empty(id, range))).ConfigureAwait(false);
        return CommandRoot.Done;
    }

    // The node returns the newest page first. Nothing is printed until all pages have arrived, so a failure never leaves partial output.
    private static async Task<(string Station, List<JsonElement> Results)?> ReadAsync(
        NodeClient node, string path, CancellationToken cancellation)
    {
        Stack<JsonElement> pages = [];
        for (var before = ""; before is not null; before = pages.Peek().GetProperty("next").GetString())
        {
            if (await node.GetAsync($"{path}&before={Uri.EscapeDataString(before)}", cancellation).ConfigureAwait(false) is not { } page)
                return null;
            pages.Push(page.Deserialize<JsonElement>(Readable));
        }

        return (pages.Peek().GetProperty("station")
            .GetString()!, [.. pages.SelectMany(page => page.GetProperty("results").EnumerateArray())]);
    }

    private static string Empty(string id, TimeRange range) => $"Station \"{Tables.Visible(id)}\" has no stored results"
        + (range.IsLimited ? " in this time range." : ". Check the id with \"analytics stations\".");

    private static string Table(List<JsonElement> results) => Tables.Render(
        ["time", "module", "?>revision", "?version", "result…"],
        results.Select(entry => (IReadOnlyList<string>)
        [
            RecordTimestamp.Format(entry.GetProperty("time").GetInt64()), entry.GetProperty("module").GetString()!,
            entry.GetProperty("revision").GetRawText() + (entry.GetProperty("recomputed").GetBoolean() ? " (recomputed)" : ""),
            entry.GetProperty("version").GetString() ?? "-", Screen.Truncate(entry.GetProperty("result").GetRawText(), ResultCharsMax),
        ]));
}
