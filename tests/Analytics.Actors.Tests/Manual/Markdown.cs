using System.Text.RegularExpressions;

namespace Analytics.Actors.Tests.Manual;

/// <summary>Builds the Markdown of the generated reference pages.</summary>
internal static partial class Markdown
{
    public static string Table(string[] header, IEnumerable<string[]> rows) => string.Join('\n',
        rows.Select(row => $"| {string.Join(" | ", row.Select(cell => Escape(cell).Replace("|", "\\|", StringComparison.Ordinal)))} |")
            .Prepend($"|{string.Concat(header.Select(_ => "---|"))}").Prepend($"| {string.Join(" | ", header)} |"));

    public static string Link(string heading) => $"[{heading}](#{NotInAnchor().Replace(heading.ToLowerInvariant(), "").Replace(' ', '-')})";

    /// <summary>Escapes angle brackets and asterisks outside code spans.</summary>
    public static string Escape(string text) => string.Join('`', text.Split('`').Select((part, index) =>
        index % 2 == 1 ? part : part.Replace("<", "&lt;", StringComparison.Ordinal).Replace("*", "\\*", StringComparison.Ordinal)));

    [GeneratedRegex("[^a-z0-9 _-]")]
    private static partial Regex NotInAnchor();
}
