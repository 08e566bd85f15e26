using System.Text.RegularExpressions;
using Analytics.Actors.Charging.Logs;

namespace Analytics.Actors.Tool.RecordFiles.Logs;

/// <summary>Tells a text log from JSON and from a table, which may contain frames too.</summary>
internal static partial class LogRecognition
{
    /// <param name="lines">The first whole lines of the file.</param>
    /// <param name="hasTableName">True if the extension says that the file is a table. A cell may then quote a line of a log.</param>
    public static bool IsLog(IReadOnlyList<string> lines, bool hasTableName)
    {
        var count = lines.Count(IsLogLine);
        return count > 0 && !HasHeader(lines) && (!hasTableName || IsLogLine(lines[0]) || count * 2 > lines.Count);
    }

    /// <summary>
    /// Returns true if the first line names the columns of the other lines. The commas of a frame exclude that separator.
    /// </summary>
    public static bool HasHeader(IReadOnlyList<string> lines)
    {
        if (lines.Count < 2 || LogEntry.Find(lines[0], out _).Count > 0 || LogTimes.Find(lines[0]) is not null) return false;
        return "\t;|".Any(separator => lines[0].Contains(separator, StringComparison.Ordinal)
            && lines.Skip(1).Count(line => line.AsSpan().Count(separator) == lines[0].AsSpan().Count(separator)) * 2 >= lines.Count - 1);
    }

    /// <summary>Returns true if a line begins as JSON does. A line of a log may begin with a bracket too, as in "[INFO ]".</summary>
    public static bool BeginsAsJson(string line) => JsonStart().IsMatch(line);

    // A frame in a line of JSON is a value of that JSON.
    private static bool IsLogLine(string line) => BeginsAsJson(line.TrimStart(']', '}', ',', ' '))
        ? line[0] != '/' && LogEntry.Find(line, out _) is [var entry, ..] && LogEntry.IndexOfPlainFrame(line) > 0
            && LoggedIds.BesideDirection(entry) is not null
        : LogEntry.Find(line, out _) is [{ Prefix.Length: > 0 }, ..] or [{ HasContext: true }, ..];

    [GeneratedRegex("""^(?:[{"/｛［]|\[\s*(?:$|[\[\]{"/]|(?:-?[0-9.]+|true|false|null)\s*(?:,|\]\s*[\]},]|\]?\s*$)))""")]
    private static partial Regex JsonStart();
}
