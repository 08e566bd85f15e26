using System.Text.RegularExpressions;

namespace Analytics.Actors.Node.Texts;

/// <summary>Reads the literals NaN and Infinity, which Python writes into JSON, as a node does in a record.</summary>
internal static partial class NonFiniteNumbers
{
    /// <param name="text">Whole lines of JSON.</param>
    public static string ToNull(string text) =>
        !text.Contains("nan", StringComparison.OrdinalIgnoreCase) && !text.Contains("inf", StringComparison.OrdinalIgnoreCase) ? text
        : StringOrNonFinite().Replace(text, found => found.Value[0] == '"' ? found.Value : "null");

    [GeneratedRegex("""
        "(?>(?:[^"\\]|\\.)*)"?|(?<![\w.])[-+]?(?:nan|inf|infinity)(?!\w)
        """, RegexOptions.IgnoreCase | RegexOptions.CultureInvariant | RegexOptions.Singleline | RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex StringOrNonFinite();
}
