using System.Text.RegularExpressions;

namespace Analytics.Actors.Node.Texts;

/// <summary>Splits CSV text into rows, and recognizes what spreadsheets add to it. Lookups and tables of records share these rules.</summary>
internal static partial class CsvText
{
    /// <summary>The characters of a row without values. Spreadsheets keep the separators of such a row.</summary>
    public const string Blank = " ,;\t\u00A0\r\n";

    /// <summary>Returns the separator that a line such as <c>sep=;</c> declares, or null for any other line.</summary>
    public static char? DeclaredSeparator(string line) => SeparatorLine().Match(line) is { Success: true } found ? found.Groups[1].Value[0] : null;

    /// <summary>Returns the rows that have values.</summary>
    /// <param name="chunks">The text in chunks of whole lines.</param>
    /// <param name="firstLine">The number of the first line to read. Earlier lines are skipped.</param>
    /// <exception cref="NotReadableException">The quoting is malformed, or a row is too long. The message continues the subject "the row".</exception>
    public static IEnumerable<CsvRow> Rows(IEnumerable<string> chunks, char separator, int firstLine = 1)
    {
        var splitter = new CsvSplitter(separator);
        var number = 0;
        foreach (var chunk in chunks)
        {
            for (int start = 0, end; start < chunk.Length; start = end)
            {
                end = chunk.IndexOf('\n', start) is >= 0 and var lineFeed ? lineFeed + 1 : chunk.Length;
                if (++number >= firstLine && splitter.Add(chunk.AsSpan(start, end - start), number) is { } row) yield return row;
            }
        }

        splitter.End();
    }

    /// <summary>Removes the formula <c>="007"</c>, with which exports protect leading zeros from a spreadsheet.</summary>
    public static string WithoutFormula(string value) => value is ['=', '"', .. var inner, '"'] ? inner : value;

    /// <summary>Returns true for a long id that a spreadsheet has rounded, such as <c>4.40305E+15</c>.</summary>
    public static bool IsRounded(string id) => id.Contains('+', StringComparison.Ordinal) && RoundedNumber().IsMatch(id);

    [GeneratedRegex("""^"?sep=([^" ])"?[,;\t ]*$""", RegexOptions.IgnoreCase)]
    private static partial Regex SeparatorLine();

    [GeneratedRegex(@"^[0-9][.,][0-9]+E\+[0-9]+$")]
    private static partial Regex RoundedNumber();
}
