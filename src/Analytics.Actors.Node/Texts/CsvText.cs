using System.Globalization;
using System.Text.RegularExpressions;
using CsvHelper;
using CsvHelper.Configuration;

namespace Analytics.Actors.Node.Texts;

/// <summary>Splits CSV text into rows, and recognizes what spreadsheets add to it. Lookups and tables of records share these rules.</summary>
internal static partial class CsvText
{
    /// <summary>The characters of a row without values. Spreadsheets keep the separators of such a row.</summary>
    public const string Blank = " ,;\t\u00A0\r\n";

    // Bounds the memory that an open quote can take.
    private const int FieldCharsMax = 16 * 1024 * 1024;

    /// <summary>Returns the separator that a line such as <c>sep=;</c> declares, or null for any other line.</summary>
    public static string? DeclaredSeparator(string line) => SeparatorLine().Match(line) is { Success: true } found ? found.Groups[1].Value : null;

    /// <summary>Returns the rows that have values, with their line numbers. Values are trimmed.</summary>
    /// <param name="firstLine">The number of the reader's first line.</param>
    /// <exception cref="NotReadableException">A quote is never closed.</exception>
    public static IEnumerable<(int Line, string[] Values)> Rows(TextReader text, string separator, int firstLine = 1)
    {
        var format = new CsvConfiguration(CultureInfo.InvariantCulture)
        {
            Delimiter = separator, BadDataFound = null, IgnoreBlankLines = false, TrimOptions = TrimOptions.Trim, WhiteSpaceChars = [' '],
            MaxFieldSize = FieldCharsMax,
        };
        using var parser = new CsvParser(text, format);
        for (var nextLine = firstLine; Read(parser, nextLine);)
        {
            var (line, raw) = (nextLine, parser.RawRecord);
            nextLine += raw.AsSpan().Count('\n');
            if (!raw.AsSpan().ContainsAnyExcept(Blank)) continue;
            // An open quote would swallow all following rows.
            if (raw.AsSpan().Count('"') % 2 == 1 && raw.AsSpan().TrimEnd().Contains('\n')) throw OpenQuote(line);
            var values = new string[parser.Count];
            for (var index = 0; index < values.Length; index++) values[index] = parser[index].Trim();
            yield return (line, values);
        }
    }

    /// <summary>Removes the formula <c>="007"</c>, with which exports protect leading zeros from a spreadsheet.</summary>
    public static string WithoutFormula(string value) => value is ['=', '"', .. var inner, '"'] ? inner : value;

    /// <summary>Returns true for a long id that a spreadsheet has rounded, such as <c>4.40305E+15</c>.</summary>
    public static bool IsRounded(string id) => id.Contains('+', StringComparison.Ordinal) && RoundedNumber().IsMatch(id);

    private static bool Read(CsvParser parser, int line)
    {
        try
        {
            return parser.Read();
        }
        catch (MaxFieldSizeException)
        {
            throw OpenQuote(line);
        }
    }

    private static NotReadableException OpenQuote(int line) => new(line, 1, "has a quote that is never closed");

    [GeneratedRegex("""^"?sep=([^" ])"?[,;\t ]*$""", RegexOptions.IgnoreCase)]
    private static partial Regex SeparatorLine();

    [GeneratedRegex(@"^[0-9][.,][0-9]+E\+[0-9]+$")]
    private static partial Regex RoundedNumber();
}
