using System.Text.RegularExpressions;
using Analytics.Actors.Charging.Logs;
using Analytics.Actors.Node.Texts;

namespace Analytics.Actors.Tool.RecordFiles.Logs;

/// <summary>
/// The frames in a table. The content of the cells identifies the columns of the frame and the time, and the name identifies the charger's.
/// </summary>
internal sealed partial class FrameTable : IFrameSource
{
    private const int SampleRows = 1_000, WordCharsMax = 64;

    // In order of likelihood.
    private static readonly string[] ChargerNames =
    [
        "CHARGEPOINT", "CHARGINGPOINT", "CHARGEBOX", "CHARGER", "CHARGINGSTATION", "STATION", "CP", "CS", "WALLBOX", "PILE", "DEVICE",
        "OCPP", "EVSE", "CLIENT",
    ];
    private static readonly string[] IdSuffixes =
        ["IDENTITY", "IDENTIFIER", "ID", "", "SERIALNUMBER", "SERIAL", "SN", "CODE", "NAME", "NO", "KEY", "PK"];
    private static readonly string[] IdNames = ["IDENTITY", "IDENTIFIER", "ID", "SERIALNUMBER", "SERIAL", "SN", "KEY"];

    private readonly ITable table;
    private readonly List<int> frameColumns;
    private readonly List<string[]> sample;
    private readonly TimeColumns? times;
    private readonly int? timeColumn, dateColumn, chargerColumn, payloadColumn;

    private FrameTable(ITable table, List<int> frameColumns, List<string[]> sample)
    {
        this.table = table;
        this.frameColumns = frameColumns;
        this.sample = sample;
        times = TimeColumns.Find([.. table.Columns.Select(column => column.Name)], sample, column => !frameColumns.Contains(column), 0.5);
        (timeColumn, dateColumn) = (times?.Time, times?.Date);
        payloadColumn = FindColumn((column, cell) => cell is ['{', ..] && ResultName().IsMatch(TopicFields.Simplify(NameOf(column))));
        // A line of a log names its charger itself, and a column beside it may name a host.
        chargerColumn = sample.Exists(cells => frameColumns.Exists(column => IsFrame(cells[column]))) ? FindCharger() : null;
    }

    public IEnumerable<string> FrameColumns => frameColumns.Select(NameOf);

    public long Skipped { get; private set; }

    public string Columns => $"from the {(frameColumns.Count == 1 ? "column" : "columns")} \"{string.Join("\" and \"", FrameColumns)}\""
        + (payloadColumn is { } payload ? $" and the results in \"{NameOf(payload)}\"" : "")
        + (chargerColumn is { } charger ? $", with the charger id in \"{NameOf(charger)}\"" : "")
        + (timeColumn is { } time ? $" {(chargerColumn is null ? "with" : "and")} the time in \"{NameOf(time)}\"" : "");

    /// <summary>Returns null if the first rows are not a log of frames, or of log lines with frames.</summary>
    public static FrameTable? Find(ITable table)
    {
        var rows = table.Rows().Take(SampleRows).Select(row => row.Cells);
        // Rows can be large, so the sample keeps only the beginning of each cell.
        List<string[]> sample = [.. rows.Select(cells => Array.ConvertAll(cells, cell => cell[..Math.Min(cell.Length, 1_024)]))];
        var found = Enumerable.Range(0, table.Columns.Count).Where(column => sample.Exists(cells => HasFrame(cells[column]))).ToList();
        if (found.Count == 0) return null;
        var withFrames = sample.FindAll(cells => found.Exists(column => HasFrame(cells[column])));
        // A table of sessions or faults may quote a call in a note, or keep the call from which its row was made. It has no results.
        var hasEnergy = table.Columns.Any(column => EnergyName().IsMatch(TopicFields.Simplify(column.Name)));
        var isLog = withFrames.Exists(cells => found.Exists(column => ResultStart().IsMatch(cells[column])))
            || (withFrames.Count * 2 > sample.Count && !hasEnergy);
        return isLog ? new FrameTable(table, found, withFrames) : null;
    }

    /// <summary>Returns true if the text of a CSV file has a cell that begins like a frame.</summary>
    public static bool MayBeIn(string csv) => QuotedFrameStart().IsMatch(csv);

    public IEnumerable<LoggedFrame> Frames()
    {
        Skipped = 0;
        foreach (var (line, cells) in table.Rows())
        {
            var frames = frameColumns.SelectMany(column => FramesOf(line, cells, cells[column])).ToList();
            if (frames.Count == 0) Skipped++;
            if (frames is [{ IsCall: true } call] && payloadColumn is { } payload && cells[payload] is ['{', ..] result)
                frames.Add(call with { Entry = call.Entry with { Frame = $"[3,\"{call.MessageId}\",{result}]" } });
            // A second column may hold a copy of the frame in another notation.
            var ordered = frames.Count < 2 ? frames
                : frames.DistinctBy(frame => (frame.IsCall, frame.MessageId.ToString())).OrderBy(frame => !frame.IsCall).AsEnumerable();
            foreach (var frame in ordered) yield return frame;
        }
    }

    private IEnumerable<LoggedFrame> FramesOf(long line, string[] cells, string cell)
    {
        var time = times?.Read(cells);
        var charger = chargerColumn is { } named ? CsvText.WithoutFormula(cells[named]) : "";
        // An invalid frame must reach the views, which report it.
        var entries = AnyFrameStart().IsMatch(cell) ? [new LogEntry("", cell, "")] : LogEntry.Find(cell, out _);
        foreach (var entry in entries)
        {
            var inRow = chargerColumn is null ? entry with { Suffix = entry.Suffix + OtherCells(cells) } : entry;
            yield return new LoggedFrame(line, time ?? LogTimes.Find(entry.Prefix) ?? "", inRow, charger);
        }
    }

    // The search for the charger id reads them as the fields of a log entry.
    private string OtherCells(string[] cells) => string.Concat(cells.Index()
        .Where(cell => cell.Index != timeColumn && cell.Index != dateColumn && cell.Index != payloadColumn)
        .Where(cell => !frameColumns.Contains(cell.Index) && cell.Item.Length is > 0 and <= WordCharsMax)
        .Select(cell => $" {NameOf(cell.Index).Replace(' ', '_')}=\"{cell.Item}\""));

    // A database exports a frame that it has stored as a JSON string with these quotes. The views read such a string.
    private static bool IsFrame(string cell) => FrameStart().IsMatch(cell);

    private static bool HasFrame(string cell) => IsFrame(cell) || LogEntry.Find(cell, out _) is [{ Prefix.Length: > 0 } entry, ..]
        && !LogRecognition.BeginsAsJson(entry.Prefix);

    private string NameOf(int column) => table.Columns[column].Name;

    private int? FindColumn(Func<int, string, bool> fits) => Enumerable.Range(0, table.Columns.Count)
        .Where(column => sample.Count(cells => fits(column, cells[column])) * 4 > sample.Count).Cast<int?>().FirstOrDefault();

    private int? FindCharger()
    {
        var columns = Enumerable.Range(0, table.Columns.Count).Except(frameColumns).Where(column => column != timeColumn).ToList();
        var named = from noun in ChargerNames
                    from suffix in IdSuffixes
                    from column in columns
                    where IsNamed(column, noun, suffix) && !(noun == "EVSE" && IsEvseNumber(column))
                    select column;
        var ids = IdNames.SelectMany(name => columns.Where(column => TopicFields.Simplify(NameOf(column)) == name && !IsMessageId(column)));
        return named.Concat(ids).Cast<int?>().FirstOrDefault();
    }

    // A name without a suffix must be complete, because a name such as "from_charger" gives the direction.
    private bool IsNamed(int column, string noun, string suffix)
    {
        var name = TopicFields.Simplify(NameOf(column));
        return noun.Length > 2 && suffix.Length > 0 ? name.EndsWith(noun + suffix, StringComparison.Ordinal) : name == noun + suffix;
    }

    // OCPP 2.0.1 numbers the EVSEs within each charger.
    private bool IsEvseNumber(int column) => sample.TrueForAll(cells => cells[column].Length <= 2 && cells[column].All(char.IsAsciiDigit));

    // A column with a name such as "id" may number the rows or repeat the message id.
    private bool IsMessageId(int column) =>
        (sample.Count > 2 && sample.DistinctBy(cells => cells[column]).Count() == sample.Count)
        || sample.TrueForAll(cells => frameColumns.Exists(
            frame => new LoggedFrame(0, "", new LogEntry("", cells[frame], "")).MessageId.SequenceEqual(cells[column])));

    [GeneratedRegex("""^"?\[\s*[2-6]\s*,[^,]+,\s*(?:\\?"[A-Z]\w+\\?"\s*,|\{)""")]
    private static partial Regex FrameStart();

    [GeneratedRegex("""^"?\[\s*[2-6]\s*,(?!\s*')""")]
    private static partial Regex AnyFrameStart();

    [GeneratedRegex("""\[\s*3\s*,[^,]+,\s*\{""")]
    private static partial Regex ResultStart();

    [GeneratedRegex("RESPONSE|RESULT|REPLY|CONF$")]
    private static partial Regex ResultName();

    [GeneratedRegex("ENERGY|KWH")]
    private static partial Regex EnergyName();

    [GeneratedRegex(@"\[[2-6], ?""")]
    private static partial Regex QuotedFrameStart();
}
