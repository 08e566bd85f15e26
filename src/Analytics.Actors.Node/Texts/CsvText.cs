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

    /// <summary>Returns the rows of a text that starts with its header. A <c>sep=</c> line or else the header determines the separator.</summary>
    /// <exception cref="NotReadableException">The quoting is malformed, or a row is too long.</exception>
    public static IEnumerable<CsvRow> Rows(string text)
    {
        var content = text.AsSpan().TrimStart(Blank);
        var lineEnd = content.IndexOfAny('\r', '\n');
        var firstLine = lineEnd < 0 ? content : content[..lineEnd];
        return DeclaredSeparator(firstLine.ToString()) is { } declared ? Rows([text], declared).Skip(1) : Rows([text], Separator(content));
    }

    /// <summary>Returns the same rows, but throws the caller's exception for a row that cannot be read.</summary>
    public static IEnumerable<CsvRow> WithErrors(IEnumerable<CsvRow> rows, Func<NotReadableException, Exception> toError)
    {
        using var remaining = rows.GetEnumerator();
        while (MoveNext()) yield return remaining.Current;

        bool MoveNext()
        {
            try
            {
                return remaining.MoveNext();
            }
            catch (NotReadableException unreadable)
            {
                throw toError(unreadable);
            }
        }
    }

    /// <summary>Removes the formula <c>="007"</c>, with which exports protect leading zeros from a spreadsheet.</summary>
    public static string WithoutFormula(string value) => value is ['=', '"', .. var inner, '"'] ? inner : value;

    /// <summary>Returns true for a long id that a spreadsheet has rounded, such as <c>4.40305E+15</c>.</summary>
    public static bool IsRounded(string id) => id.Contains('+', StringComparison.Ordinal) && RoundedNumber().IsMatch(id);

    // Returns the most frequent separator outside the quotes of the first line.
    private static char Separator(ReadOnlySpan<char> text)
    {
        const string Separators = ",;\t";
        var counts = new int[Separators.Length];
        var isQuoted = false;
        foreach (var character in text)
        {
            if (character == '"') isQuoted = !isQuoted;
            else if (!isQuoted && character == '\n') break;
            else if (!isQuoted && Separators.IndexOf(character, StringComparison.Ordinal) is >= 0 and var index) counts[index]++;
        }

        return Separators[Array.IndexOf(counts, counts.Max())];
    }

    [GeneratedRegex("""^"?sep=([^" ])"?[,;\t ]*$""", RegexOptions.IgnoreCase)]
    private static partial Regex SeparatorLine();

    [GeneratedRegex(@"^[0-9][.,][0-9]+E\+[0-9]+$")]
    private static partial Regex RoundedNumber();
}
