using System.Diagnostics.CodeAnalysis;
using System.Text.RegularExpressions;

namespace Analytics.Actors.Charging.Logs;

/// <summary>A user's regular expression for the charger id in a log entry. It runs without backtracking, and so in linear time.</summary>
internal sealed class ChargerPattern
{
    public const int LengthMax = 1_024;

    private const RegexOptions Options = RegexOptions.NonBacktracking | RegexOptions.Multiline | RegexOptions.CultureInvariant;

    private readonly Regex expression;

    private ChargerPattern(string text)
    {
        Text = text;
        // Python and Go name a group with (?P<name>.
        expression = new Regex(text.Replace("(?P<", "(?<", StringComparison.Ordinal), Options, Regex.InfiniteMatchTimeout);
    }

    public string Text { get; }

    /// <param name="problem">The rule that the text violates, as a fragment without a final period.</param>
    public static bool TryParse(string text, [NotNullWhen(true)] out ChargerPattern? pattern, [NotNullWhen(false)] out string? problem)
    {
        pattern = null;
        problem = null;
        try
        {
            pattern = new ChargerPattern(text);
            return true;
        }
        catch (RegexParseException invalid)
        {
            problem = $"must be a regular expression: {invalid.Message.TrimEnd('.')}";
        }
        catch (NotSupportedException)
        {
            problem = "must not have lookarounds, backreferences, atomic groups or very large repetitions. "
                + "Put the charger id in a group, as in chargeBoxId=([^,]+)";
        }

        return false;
    }

    /// <summary>Returns the first group that has matched, or else the whole match. Returns null if that text is empty.</summary>
    public string? Read(in LogEntry entry)
    {
        var groups = expression.Match(entry.Text).Groups;
        var found = groups.Count == 1 ? groups[0] : groups.Values.Skip(1).FirstOrDefault(group => group.Success);
        return found?.Value.Trim() is { Length: > 0 } id ? id : null;
    }
}
