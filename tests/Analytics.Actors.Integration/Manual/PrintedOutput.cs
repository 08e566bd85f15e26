using System.Text.RegularExpressions;

namespace Analytics.Actors.Integration.Manual;

/// <summary>Compares the output that a page prints with the output of a real run.</summary>
/// <remarks>
/// The comparison ignores column widths, blank lines and the values that differ between runs. In the page, a line that consists of "..." stands for any
/// number of lines, and "..." within a line stands for any text in that line.
/// </remarks>
internal static partial class PrintedOutput
{
    private const string Ellipsis = "...";

    public static bool Matches(string printed, string actual)
    {
        var pattern = string.Concat(Lines(printed).Select(line =>
            line == Ellipsis ? @"(?:.*\n)*" : string.Join(".*", line.Split(Ellipsis).Select(Regex.Escape)) + @"\n"));
        return Regex.IsMatch(string.Concat(Lines(actual).Select(line => line + "\n")), $@"\A{pattern}\z", RegexOptions.NonBacktracking);
    }

    private static IEnumerable<string> Lines(string text) =>
        text.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
            .Select(line => Variable().Replace(Spaces().Replace(line, " "), "#"));

    [GeneratedRegex(@"\s+")]
    private static partial Regex Spaces();

    [GeneratedRegex(
        """
          \d{4}-\d\d-\d\d\ \d\d:\d\d:\d\dZ                      # a time that a command prints; sample records use the ISO form, which is compared
        | (?<="time(?:stamp)?":\ ?)[\d.]+                       # a Unix time
        | \b(?:\d+(?:\.\d+)?\ ?(?:µs|us|ms|min|s|m|h|d))+\b     # a duration
        | (?<=127\.0\.0\.1:)\d+                                 # a port
        | (?<=[A-Z]:)\d+:\d+                                    # the partition and offset in a batch id
        | \b[0-9a-f]{12}(?:\.\d+){3}                            # an aa-origin value
        """,
        RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Variable();
}
