using System.Text.RegularExpressions;

namespace Analytics.Actors.Node.Texts;

/// <summary>Keeps untrusted text in a CSV cell from being evaluated or converted by a spreadsheet.</summary>
internal static partial class SpreadsheetText
{
    // Excel's limit for a string in a formula.
    private const int FormulaCharsMax = 255;

    /// <summary>
    /// Puts an apostrophe wherever a spreadsheet could begin a formula. A spreadsheet that splits at another separator than the comma
    /// ignores the quotes around a field, so a cell can also begin inside the text. A negative number is not a formula.
    /// </summary>
    public static string AsText(string text)
    {
        if (NegativeNumber().IsMatch(text)) return text;
        var guarded = InnerFormula().Replace(text, "$0'");
        return text is ['\t' or '\r', ..] || guarded.AsSpan().TrimStart() is ['=' or '+' or '-' or '@', ..] ? $"'{guarded}" : guarded;
    }

    /// <summary>
    /// Spreadsheets convert 007 and 1-2 even in quotes, and show a leading apostrophe. Only a formula that is a string keeps such text.
    /// </summary>
    public static string AsFormula(string text) =>
        text.Length is 0 or > FormulaCharsMax || text.Any(char.IsControl) || InnerFormula().IsMatch(text)
        ? AsText(text)
        : $"=\"{text.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    /// <summary>A number loses its leading zeros, its digits after the fifteenth, and the spelling of its exponent.</summary>
    public static bool IsChangedAsNumber(string text) => ChangedAsNumber().IsMatch(text);

    // A spreadsheet can remove spaces and quotes from the start of a cell.
    [GeneratedRegex("""[;\t\r\n](?=(?:[^\S\t\r\n]|")*[=+@-])""")]
    private static partial Regex InnerFormula();

    [GeneratedRegex(@"^(0[0-9]+|[0-9]{16,}|[0-9]+[eE][0-9]+)\z")]
    private static partial Regex ChangedAsNumber();

    [GeneratedRegex(@"^-[0-9]+(\.[0-9]+)?([eE][+-]?[0-9]+)?\z")]
    private static partial Regex NegativeNumber();
}
