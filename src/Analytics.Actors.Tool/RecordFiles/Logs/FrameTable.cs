using System.Text.RegularExpressions;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Texts;

namespace Analytics.Actors.Tool.RecordFiles.Logs;

/// <summary>
/// The frames in a table. The content of the cells identifies the columns of the frame and the time, and the name identifies the charger's.
/// </summary>
internal sealed partial class FrameTable : IFrameSource
{
    private const int SampleRows = 1_000;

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
    private readonly int frameColumn;
    private readonly int? timeColumn;
    private readonly bool hasLogLines;
    private readonly List<string[]> sample;
    private int? chargerColumn;
    private long skipped;

    private FrameTable(ITable table, int frameColumn, List<string[]> sample)
    {
        this.table = table;
        this.frameColumn = frameColumn;
        this.sample = sample;
        hasLogLines = !sample.Exists(cells => IsFrame(cells[frameColumn]));
        timeColumn = FindTime();
    }

    public string FrameColumn => NameOf(frameColumn);

    /// <summary>Returns null if the first rows are not a log of frames, or of log lines with frames.</summary>
    public static FrameTable? Find(ITable table)
    {
        var rows = table.Rows().Take(SampleRows).Select(row => row.Cells);
        // Rows can be large, so the sample keeps only the beginning of each cell.
        List<string[]> sample = [.. rows.Select(cells => Array.ConvertAll(cells, cell => cell[..Math.Min(cell.Length, 1_024)]))];
        var counts = table.Columns.Select((_, column) => sample.Count(cells => HasFrame(cells[column]))).ToList();
        if (counts.Count == 0 || counts.Max() == 0) return null;
        var found = counts.IndexOf(counts.Max());
        var withFrames = sample.FindAll(cells => HasFrame(cells[found]));
        // A table of sessions or faults may quote a call in a note, or keep the call from which its row was made. It has no results.
        var hasEnergy = table.Columns.Any(column => EnergyName().IsMatch(TopicFields.Simplify(column.Name)));
        var isLog = withFrames.Exists(cells => ResultStart().IsMatch(cells[found])) || (withFrames.Count * 2 > sample.Count && !hasEnergy);
        return isLog ? new FrameTable(table, found, withFrames) : null;
    }

    /// <summary>Returns true if the text of a CSV file has a cell that begins like a frame.</summary>
    public static bool MayBeIn(string csv) => QuotedFrameStart().IsMatch(csv);

    public IEnumerable<LoggedFrame> Frames()
    {
        if (!hasLogLines) chargerColumn ??= FindCharger();
        skipped = 0;
        foreach (var (line, cells) in table.Rows())
        {
            var time = timeColumn is { } column ? cells[column] : "";
            var cell = cells[frameColumn];
            if (chargerColumn is { } charger && cell is ['[', ..] or ['"', '[', ..])
                yield return new LoggedFrame(line, time, CsvText.WithoutFormula(cells[charger]), cell);
            else if (hasLogLines && TextLogLine.Parse(cell) is { } logged)
                yield return new LoggedFrame(
                    line, time.Length > 0 ? time : logged.Time, logged.Charger, logged.Text[logged.FrameStart..], logged.Prefix);
            else
                skipped++;
        }
    }

    public long Skipped => skipped;

    public string Describe() => $"from the column \"{FrameColumn}\""
        + (chargerColumn is { } charger ? $", with the charger id in \"{NameOf(charger)}\"" : "")
        + (timeColumn is { } time ? $" and the time in \"{NameOf(time)}\"" : "")
        + FormattableString.Invariant($". Rows without a frame were skipped: {skipped:N0}.");

    // A database exports a frame that it has stored as a JSON string with these quotes. The views read such a string.
    private static bool IsFrame(string cell) => FrameStart().IsMatch(cell);

    private static bool HasFrame(string cell) => IsFrame(cell) || TextLogLine.Parse(cell) is { HasPlainFrame: true };

    private string NameOf(int column) => table.Columns[column].Name;

    private int? FindTime() => Enumerable.Range(0, table.Columns.Count)
        .Where(column => sample.Count(cells => IsTime(column, cells[column])) * 2 > sample.Count)
        .OrderByDescending(column => sample[0][column].Contains(':', StringComparison.Ordinal))
        .ThenByDescending(column => TopicFields.IsTimeName(NameOf(column)))
        .Cast<int?>().FirstOrDefault();

    // Only the name distinguishes Unix time from a numeric id. A date without a time of day is too coarse for a record timestamp.
    private bool IsTime(int column, string cell) => TimeColumn.LooksLikeTime(cell)
        && (cell.Contains(':', StringComparison.Ordinal)
            || (UnixTime().IsMatch(cell) && TimeName().IsMatch(TopicFields.Simplify(NameOf(column)))));

    private int FindCharger()
    {
        var columns = Enumerable.Range(0, table.Columns.Count).Where(column => column != frameColumn && column != timeColumn).ToList();
        var named = from noun in ChargerNames
                    from suffix in IdSuffixes
                    from column in columns
                    where IsNamed(column, noun, suffix) && !(noun == "EVSE" && IsEvseNumber(column))
                    select column;
        var ids = IdNames.SelectMany(name => columns.Where(column => TopicFields.Simplify(NameOf(column)) == name && !IsMessageId(column)));
        return named.Concat(ids).Cast<int?>().FirstOrDefault() ?? throw new BadArgumentsException(
            $"{table.Name}: the column \"{FrameColumn}\" has OCPP frames, but no column has the charger id. Name that column \"charger\", or add it.");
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
        || sample.TrueForAll(cells => cells[frameColumn].Split(',', 3)[1].Trim(' ', '"', '\\') == cells[column]);

    [GeneratedRegex("""^"?\[\s*[2-6]\s*,[^,]+,\s*(?:\\?"[A-Z]\w+\\?"\s*,|\{)""")]
    private static partial Regex FrameStart();

    [GeneratedRegex("""\[\s*3\s*,[^,]+,\s*\{""")]
    private static partial Regex ResultStart();

    [GeneratedRegex("ENERGY|KWH")]
    private static partial Regex EnergyName();

    [GeneratedRegex(@"\[[2-6], ?""")]
    private static partial Regex QuotedFrameStart();

    [GeneratedRegex(@"^[0-9]{9,19}(?:\.[0-9]+)?$")]
    private static partial Regex UnixTime();

    [GeneratedRegex("TIME|DATE|EPOCH|CREATED|RECEIVED|^TS|AT$|^T$")]
    private static partial Regex TimeName();
}
