using System.Text.RegularExpressions;

namespace Analytics.Actors.Core.Configuration;

/// <summary>Finds the passwords inside URLs and connection strings.</summary>
internal static partial class Passwords
{
    /// <summary>The placeholder that replaces a secret.</summary>
    public const string Masked = "***";

    /// <summary>Masks the passwords in URLs and in <c>key=value</c> lists.</summary>
    public static string MaskIn(string text)
    {
        text = UrlPassword().Replace(text, $"$1:{Masked}@");
        return ListedPassword().Replace(text, $"$1={Masked}");
    }

    /// <summary>Returns the passwords that <see cref="MaskIn"/> masks.</summary>
    public static IEnumerable<string> In(string text) =>
        UrlPassword().Matches(text).Concat(ListedPassword().Matches(text)).Select(match => match.Groups[2].Value.Trim('"', '\''));

    // Matches up to the last @, because a password may contain that character.
    [GeneratedRegex(@"^(\s*[A-Za-z][A-Za-z0-9+.-]*:/*[^:@/]*):(.*)@", RegexOptions.Singleline)]
    private static partial Regex UrlPassword();

    [GeneratedRegex(@"(pass\w*|pwd|secret|token)\s*=\s*(""[^""]*""?|'[^']*'?|[^;&]*)", RegexOptions.IgnoreCase)]
    private static partial Regex ListedPassword();
}
