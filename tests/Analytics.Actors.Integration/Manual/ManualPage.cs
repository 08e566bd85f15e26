using System.Text.RegularExpressions;
using Analytics.Actors.Tests;

namespace Analytics.Actors.Integration.Manual;

/// <summary>How the reader runs a shell block. The word after <c>sh</c> in the opening fence selects the mode.</summary>
internal enum RunMode
{
    /// <summary>No word: the block runs once and must succeed.</summary>
    Once,

    /// <summary><c>retry</c>: the block only reads, and the reader repeats it until it succeeds with the printed output.</summary>
    Retry,

    /// <summary><c>background</c>: the block runs in its own terminal until the end of the page.</summary>
    Background,
}

/// <summary>One action of a page's reader.</summary>
/// <param name="Line">The line number of the opening fence.</param>
internal abstract record PageStep(int Line);

/// <summary>The reader saves a code block as a file.</summary>
internal sealed record FileStep(int Line, string Path, string Content) : PageStep(Line);

/// <summary>The reader runs a shell block.</summary>
/// <param name="Output">The output that the page prints; null if it prints none.</param>
internal sealed record CommandStep(int Line, string Script, RunMode Mode, string? Output = null) : PageStep(Line);

/// <summary>Extracts the reader's actions from the fenced code blocks of a Markdown page.</summary>
/// <remarks>
/// A block marked <c>sh</c> contains commands (see <see cref="RunMode"/>), and <c>sh skip</c> contains commands that another test covers.
/// A block marked <c>text</c> is the output of the preceding commands. A block with <c>title="PATH"</c> is the content of that file.
/// Any other block is an illustration.
/// </remarks>
internal static partial class ManualPage
{
    private const string Fence = "```";

    public static string InCheckout(string path) =>
        Path.Combine(SharedData.Checkout ?? throw new DirectoryNotFoundException("The tests do not run in a checkout."), path);

    public static string Read(string page) => File.ReadAllText(InCheckout(page));

    /// <exception cref="FormatException">A block is marked in a way that would leave it unchecked by mistake.</exception>
    public static IReadOnlyList<PageStep> Parse(string markdown)
    {
        var steps = new List<PageStep>();
        foreach (var (line, info, content) in Blocks(markdown))
        {
            switch (info.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            {
                case ["sh"]:
                    steps.Add(new CommandStep(line, content, RunMode.Once));
                    break;
                case ["sh", "retry"]:
                    steps.Add(new CommandStep(line, content, RunMode.Retry));
                    break;
                case ["sh", "background"]:
                    steps.Add(new CommandStep(line, content, RunMode.Background));
                    break;
                case ["sh", "skip"]:
                    break;
                case ["text"] when steps is [.., CommandStep { Output: null } command]:
                    steps[^1] = command with { Output = content };
                    break;
                case ["text"]:
                    throw new FormatException($"Line {line}: the output block does not follow a command block.");
                case [_, var attribute] when Title().Match(attribute) is { Success: true } title:
                    steps.Add(new FileStep(line, title.Groups[1].Value, content));
                    break;
                case [] or ["bash" or "shell" or "console"] or [_, _, ..]:
                    throw new FormatException($"Line {line}: unknown block type \"{info}\". Use sh, text, or a language with an optional title.");
            }
        }

        return steps;
    }

    private static IEnumerable<(int Line, string Info, string Content)> Blocks(string markdown)
    {
        var lines = markdown.ReplaceLineEndings("\n").Split('\n');
        for (var start = 0; start < lines.Length; start++)
        {
            if (!lines[start].TrimStart().StartsWith(Fence, StringComparison.Ordinal)) continue;
            var end = Array.IndexOf(lines, Fence, start + 1);
            if (end < 0 || lines[start][0] == ' ') throw new FormatException($"Line {start + 1}: the block is indented or has no closing fence.");
            yield return (start + 1, lines[start][Fence.Length..], string.Concat(lines[(start + 1)..end].Select(line => line + "\n")));
            start = end;
        }
    }

    [GeneratedRegex("^title=\"([^\"]+)\"$")]
    private static partial Regex Title();
}
