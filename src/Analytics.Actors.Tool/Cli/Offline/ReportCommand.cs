using System.CommandLine;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.Export;
using Analytics.Actors.Tool.Reporting;
using Analytics.Actors.Tool.Reporting.Page;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.Cli.Offline;

/// <summary>
/// The <c>report</c> command: turns past OCPP messages or sessions into a report on the reliability and the use of the chargers.
/// </summary>
internal sealed class ReportCommand
{
    private readonly Option<string?> destination = new("--out")
    {
        Description = "An .html file, or a folder such as reports/ for CSV files of connectors, outages, sessions and attempts. "
            + "[default: print a summary]",
        HelpName = "PATH",
    };
    private readonly Option<bool> json = new("--json") { Description = "Print the report as JSON." };
    private readonly Option<bool> spreadsheet = new("--spreadsheet")
    {
        Description = "Write CSV files in which a spreadsheet keeps text, such as the id 007, unchanged.",
    };

    public Command Command()
    {
        var command = new Command(
            "report", "Report the uptime, outages, failed attempts and energy of each connector, from OCPP messages or a table of sessions.")
        {
            destination, json, spreadsheet,
        };
        var source = new ReportSource(command);
        command.SetAction((parse, cancellation) => RunAsync(parse, source, cancellation));
        HelpWithExamples.AddTo(command, """
            Examples:
              analytics report --sample
              analytics report --records steve.log --sites sites.csv --out report.html
              analytics report --records a.log --sites sites.csv --excluded excluded.csv
              analytics report --records sessions.xlsx
              analytics report --since 30d --out reports/

            A file needs no Kafka, no node and no pipeline. The report ends at the last record. A table of sessions gives only the
            sessions, the energy and the revenue. A history of statuses gives only the uptime, the utilization and the outages.
            """);
        return command;
    }

    private async Task<int> RunAsync(ParseResult parse, ReportSource source, CancellationToken cancellation)
    {
        // The notes follow the figures. They also precede an error, because they may show its cause.
        List<string> notes = [];
        try
        {
            await WriteAsync(parse, source, notes, cancellation).ConfigureAwait(false);
            return CommandRoot.Done;
        }
        finally
        {
            var text = string.Concat(notes.Select(note => $"\n{Tables.Visible(note)}"));
            if (notes.Count > 0) await parse.InvocationConfiguration.Error.WriteLineAsync(text).ConfigureAwait(false);
        }
    }

    private async Task WriteAsync(ParseResult parse, ReportSource source, List<string> notes, CancellationToken cancellation)
    {
        var path = parse.GetValue(destination);
        var output = parse.InvocationConfiguration.Output;
        var error = parse.InvocationConfiguration.Error;
        var isFolder = path is not null && IsFolder(path);
        if (parse.GetValue(spreadsheet) && !isFolder)
            throw new BadArgumentsException("--spreadsheet applies only to CSV files. Add --out FOLDER/.");
        string[] written = path is null ? [] : isFolder ? ReportCsv.PathsIn(path) : [path];
        if (Array.Find(written,
            file => source.Files(parse).Any(input => input.Length > 0 && Path.GetFullPath(input) == Path.GetFullPath(file))) is { } same)
            throw new BadArgumentsException(
                $"--out {path}: {same} is also the input. Choose another name, so that the records are not overwritten.");

        using var page = path is null || isFolder ? null : new PendingFile(path);
        using var tables = isFolder ? new ReportCsv(path!, parse.GetValue(spreadsheet)) : null;
        var report = await source.ReadAsync(parse, tables, notes, cancellation).ConfigureAwait(false);
        tables?.Complete(report, error);
        if (page is not null)
        {
            using (var writer = File.CreateText(page.TemporaryPath)) new ReportPage(report, writer).Write();
            page.Commit();
        }

        if (parse.GetValue(json)) ReportJson.Write(report, output);
        else if (path is null) ReportSummary.Write(report, output);
        if (path is null) return;

        // The CSV files have no place for warnings.
        ReportSummary.WriteWarnings(report, error);
        await error.WriteLineAsync($"{ReportSummary.Headline(report)}\nWrote {string.Join(", ", written)}.").ConfigureAwait(false);
    }

    private static bool IsFolder(string path)
    {
        if (Path.EndsInDirectorySeparator(path) || Directory.Exists(path)) return true;
        return Path.GetExtension(path).ToUpperInvariant() is ".HTML" or ".HTM"
            ? false
            : throw new BadArgumentsException(
                $"--out {path}: The name must end with .html, or with / for a folder of CSV files. For JSON, pass --json.");
    }
}
