using System.Text.RegularExpressions;

namespace Analytics.Actors.Tool.RecordFiles.Logs;

/// <summary>The column that says when a message was received, and the column of its date if that stands apart.</summary>
internal sealed partial record TimeColumns(int Time, int? Date)
{
    private const int CellCharsMax = 64;

    /// <summary>Returns null if no column has a time in more than <paramref name="shareMin"/> of the rows.</summary>
    /// <param name="mayHoldTime">Returns false for the columns of the message itself.</param>
    public static TimeColumns? Find(IReadOnlyList<string> names, List<string[]> sample, Func<int, bool> mayHoldTime, double shareMin)
    {
        var columns = Enumerable.Range(0, names.Count).Where(mayHoldTime).ToList();
        var dates = columns.FindAll(column => sample.Count(cells => IsDate(cells[column])) > 0.9 * sample.Count);
        // The time of an export or of an installation is the same in many rows.
        var found = columns.Except(dates)
            .Where(column => sample.Count(cells => IsTime(names[column], cells[column])) > shareMin * sample.Count)
            .OrderByDescending(column => sample.Exists(cells => cells[column] != sample[0][column]))
            .ThenBy(column => OtherName().IsMatch(TopicFields.Simplify(names[column])))
            .ThenByDescending(column => TimeColumn.LooksLikeTime(FirstOf(column)))
            .ThenByDescending(column => ReceiptName().IsMatch(TopicFields.Simplify(names[column])))
            .ThenByDescending(column => FirstOf(column).Contains(':', StringComparison.Ordinal))
            .ThenByDescending(column => TopicFields.IsTimeName(names[column]));
        if (found.Cast<int?>().FirstOrDefault() is not { } time) return null;
        return new TimeColumns(time, TimeColumn.LooksLikeTime(FirstOf(time)) || dates.Count == 0 ? null : dates[0]);

        string FirstOf(int column) => sample.Select(cells => cells[column]).First(cell => cell.Length > 0);
    }

    /// <summary>Returns the time of a row as <see cref="LogTimes.Find"/> does.</summary>
    public string? Read(string[] cells) => TimeIn(Date is { } date ? $"{Midnight().Replace(cells[date], "")} {cells[Time]}" : cells[Time]);

    private static string? TimeIn(string cell) => TimeColumn.Parse(cell, null, out _) ? cell : LogTimes.Find(cell);

    // Spreadsheets and databases add midnight to a date.
    private static bool IsDate(string cell) => Midnight().Replace(cell, "") is var date && !date.Contains(':', StringComparison.Ordinal)
        && date.AsSpan().ContainsAny("-/.") && !UnixTime().IsMatch(date) && TimeColumn.LooksLikeTime(date);

    // Only the name distinguishes Unix time from a numeric id.
    private static bool IsTime(string name, string cell)
    {
        if (cell.Contains(':', StringComparison.Ordinal)) return cell.Length <= CellCharsMax && cell[0] != '{' && TimeIn(cell) is not null;
        if (!UnixTime().IsMatch(cell)) return CompactTime().IsMatch(cell);
        return TimeColumn.LooksLikeTime(cell) && TimeName().IsMatch(TopicFields.Simplify(name));
    }

    [GeneratedRegex(@"[T ]00:00(?::00(?:\.0+)?)?Z?$")]
    private static partial Regex Midnight();

    [GeneratedRegex(@"^[0-9]{9,19}(?:\.[0-9]+)?$")]
    private static partial Regex UnixTime();

    [GeneratedRegex(@"^20[0-9]{6}[T_ -][0-9]{6}(?:\.[0-9]+)?Z?$")]
    private static partial Regex CompactTime();

    [GeneratedRegex("TIME|DATE|EPOCH|CREATED|RECEIVED|LOGGED|MILLIS|UNIX|ZEIT|^TS|TS$|AT$|^T$")]
    private static partial Regex TimeName();

    [GeneratedRegex("RECEI|RECV")]
    private static partial Regex ReceiptName();

    [GeneratedRegex("UPDATED|MODIFIED|EXPORT|EXPIR|INSTALL|LAST|CONNECTED")]
    private static partial Regex OtherName();
}
