using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Texts;
using Analytics.Actors.Tool.Export;
using CsvHelper;

namespace Analytics.Actors.Tool.Reporting;

/// <summary>
/// Writes a report as four CSV files. Sessions are written as they end. Existing files are replaced only when all four are complete.
/// </summary>
internal sealed class ReportCsv : IDisposable
{
    private static readonly string[] Names = ["guns.csv", "outages.csv", "sessions.csv", "attempts.csv"];

    private readonly bool isForSpreadsheet;
    private readonly List<PendingFile> files = [];
    private readonly CsvWriter sessions;

    // The folder that this run has created, until it has the files.
    private string? emptyFolder;

    /// <param name="isForSpreadsheet">True to write text in a form that spreadsheets do not convert to numbers or dates.</param>
    public ReportCsv(string folder, bool isForSpreadsheet)
    {
        this.isForSpreadsheet = isForSpreadsheet;
        emptyFolder = Directory.Exists(folder) ? null : folder;
        try
        {
            Directory.CreateDirectory(folder);
        }
        catch (Exception refused) when (refused is IOException or UnauthorizedAccessException)
        {
            throw new BadArgumentsException($"--out {folder}: Cannot create the folder: {refused.Message}");
        }

        try
        {
            foreach (var path in PathsIn(folder)) files.Add(new PendingFile(path));
        }
        catch
        {
            files.ForEach(file => file.Dispose());
            throw;
        }

        sessions = Begin(
            files[2], ["station", "gun", "session_id", "start", "end", "energy_kwh", "peak_kw", "stop_reason", "error_codes", "warnings"]);
    }

    public AttemptLog Attempts { get; } = new();

    /// <summary>Returns the id under which a charger is listed.</summary>
    public Func<string, string> CurrentIdOf { get; set; } = charger => charger;

    public static string[] PathsIn(string folder) => Array.ConvertAll(Names, name => Path.Combine(folder, name));

    public void Add(ReportedSession session) => WriteRow(sessions,
    [
        CurrentIdOf(session.Station), session.Gun, session.Id, Time(session.StartMs), Time(session.EndMs), session.EnergyKwh, session.PeakKw,
        session.StopReason,
        session.ErrorCodes, session.Warnings,
    ]);

    public void Complete(FleetReport report, TextWriter error)
    {
        sessions.Dispose();
        WriteGuns(report);
        WriteOutages(report);
        WriteAttempts();
        files.ForEach(file => file.Commit());
        emptyFolder = null;
        if (!isForSpreadsheet && report.Guns.FirstOrDefault(gun => SpreadsheetText.IsChangedAsNumber(gun.Station)) is { } changed)
            error.WriteLine($"A spreadsheet would change the id {changed.Station} into a number. For a spreadsheet, pass --spreadsheet.");
    }

    public void Dispose()
    {
        try
        {
            sessions.Dispose();
        }
        finally
        {
            Attempts.Dispose();
            files.ForEach(file => file.Dispose());
            if (emptyFolder is not null && !Directory.EnumerateFileSystemEntries(emptyFolder).Any()) Directory.Delete(emptyFolder);
        }
    }

    private static DateTimeOffset? Time(long? timeMs) => timeMs is { } ms ? DateTimeOffset.FromUnixTimeMilliseconds(ms) : null;

    private void WriteGuns(FleetReport report)
    {
        using var csv = Begin(files[0],
        [
            "station", "gun", "from", "to", "energy_kwh", "sessions", "attempts", "failed_attempts", "uptime", "outage_minutes",
            .. Totals.States.Select(state => $"{ReliabilityJson.NameOf(state)}_minutes"),
            "adjusted_uptime", "adjusted_outage_minutes", "excluded_minutes", "site",
        ]);
        var sites = report.Sites.SelectMany(site => site.Chargers, (site, charger) => (charger.Station, site.Name)).ToDictionary(StringComparer.Ordinal);
        foreach (var gun in report.Guns)
        {
            var totals = gun.Totals;
            var port = totals.PortTime ?? default;
            object?[] ofStatuses =
            [
                IfActivity(totals.Attempts), IfActivity(totals.FailedAttempts), ReportFormat.Uptime(totals),
                ReportFormat.Minutes(totals.DownMs),
                .. ReportFormat.MinutesByState(totals).Cast<object>(),
                ReportFormat.AdjustedUptime(totals), ReportFormat.Minutes(port.DownMs + port.ExcludedMs), ReportFormat.Minutes(port.ExcludedMs),
            ];
            WriteRow(csv,
            [
                gun.Station, gun.Gun, Time(gun.Timelines.Min(timeline => (long?)timeline.ObservedFromMs) ?? report.FromMs),
                Time(Math.Min(gun.Timeline?.ServiceEndMs() ?? long.MaxValue, report.ToMs)),
                IfActivity(Math.Round(totals.EnergyKwh, 3)), IfActivity(totals.Sessions),
                .. gun.HasStatuses ? ofStatuses : new object?[ofStatuses.Length],
                sites.GetValueOrDefault(gun.Station),
            ]);
        }

        object? IfActivity(object figure) => report.HasActivity ? figure : null;
    }

    private void WriteOutages(FleetReport report)
    {
        using var csv = Begin(files[1], ["station", "gun", "start", "end", "minutes", "cause", "error_codes", "causes"]);
        foreach (var (gun, outage) in report.Outages)
        {
            WriteRow(csv,
            [
                gun.Station, gun.Gun, Time(outage.StartMs), Time(outage.EndMs), ReportFormat.OutageMinutes(outage.DownMs),
                outage.Causes.First(), outage.ErrorCodes, outage.Causes,
            ]);
        }
    }

    private void WriteAttempts()
    {
        using var csv = Begin(files[3], ["station", "gun", "start", "end", "outcome", "reason", "energy_kwh", "error_codes"]);
        foreach (var (charger, attempt) in Attempts.Read())
        {
            var hasFailed = attempt.Failure != AttemptFailure.None;
            WriteRow(csv,
            [
                CurrentIdOf(charger), attempt.Gun, Time(attempt.StartMs), Time(attempt.EndMs), hasFailed ? "failed" : "succeeded",
                hasFailed ? ReliabilityJson.NameOf(attempt.Failure) : null, attempt.HasKwh ? attempt.Kwh : null, attempt.ErrorCodes,
            ]);
        }
    }

    private CsvWriter Begin(PendingFile file, string[] columns)
    {
        // Without a byte order mark, Excel does not read a file as UTF-8.
        var csv = CsvWriter.Create(File.Create(file.TemporaryPath), CsvDialect.Format with { WriteByteOrderMark = isForSpreadsheet });
        foreach (var column in columns) csv.WriteField(column);
        csv.EndRecord();
        return csv;
    }

    private void WriteRow(CsvWriter csv, object?[] cells)
    {
        foreach (var cell in cells)
        {
            switch (cell is IEnumerable<string> list ? string.Join(';', list) : cell)
            {
                case string { Length: > 0 } text:
                    csv.WriteField(isForSpreadsheet ? SpreadsheetText.AsFormula(text) : SpreadsheetText.AsText(text), CsvQuoting.Always);
                    break;
                case DateTimeOffset time:
                    csv.WriteField(CsvCells.Time(time.ToUnixTimeMilliseconds()));
                    break;
                case var other:
                    csv.WriteField(CsvCells.Number(other as IFormattable));
                    break;
            }
        }

        csv.EndRecord();
    }
}
