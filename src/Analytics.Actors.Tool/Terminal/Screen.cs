using System.Globalization;
using System.Text;
using Spectre.Console.Rendering;

namespace Analytics.Actors.Tool.Terminal;

/// <summary>Provides the size and capabilities of the output terminal, and wraps or truncates text to a width.</summary>
internal static class Screen
{
    /// <summary>A readable width that fits every terminal.</summary>
    public const int DefaultWidth = 80;

    /// <summary>The terminal's width in columns, or null if the output is not a terminal and lines may have any length.</summary>
    public static int? Width => Console.IsOutputRedirected ? null : Size(() => Console.WindowWidth, DefaultWidth);

    public static int? Height => Console.IsOutputRedirected ? null : Size(() => Console.WindowHeight, 24);

    /// <summary>True if the terminal supports colours and redrawing, and the user has not disabled them.</summary>
    public static bool IsLive { get; } =
        CanRedraw(!Console.IsOutputRedirected, Environment.GetEnvironmentVariable("TERM"), Environment.GetEnvironmentVariable("NO_COLOR"));

    internal static bool CanRedraw(bool isTerminal, string? term, string? noColor) =>
        isTerminal && term is not "dumb" && string.IsNullOrEmpty(noColor);

    /// <summary>Returns the display width of a text in columns. A Chinese character takes two.</summary>
    public static int Cells(string text)
    {
        if (Ascii.IsValid(text)) return text.Length;
        var cells = 0;
        // The library returns -1 for a whole text if it has one control character, such as a tab.
        for (var parts = StringInfo.GetTextElementEnumerator(text); parts.MoveNext();)
            cells += new Segment(parts.GetTextElement()).CellCount() is >= 0 and var width ? width : 1;
        return cells;
    }

    /// <summary>Wraps a line to the width, at word boundaries where possible. Continuation lines are indented.</summary>
    public static IEnumerable<string> Wrap(string line, int width, int indent = 0)
    {
        // Always leave space for one character, which may be two columns wide.
        var margin = new string(' ', Math.Min(indent, Math.Max(0, width - 2) / 2));
        while (Cells(line) > width)
        {
            var end = FittingLength(line, width);
            // Never break within the indentation before the first word.
            var start = line.Length - line.TrimStart(' ').Length;
            var space = line.LastIndexOf(' ', end, end - Math.Min(start, end));
            var cut = space > start ? space : end;
            yield return line[..cut].TrimEnd(' ');
            line = margin + line[cut..].TrimStart(' ');
        }

        yield return line;
    }

    /// <summary>
    /// Wraps each line of a text with <see cref="Wrap"/>, and indents continuation lines by two more columns. A null width leaves the text
    /// unchanged.
    /// </summary>
    public static string Fit(string text, int? width) => width is not { } columns ? text
        : string.Join('\n', text.Split('\n').SelectMany(line => Wrap(line, columns, line.Length - line.TrimStart(' ').Length + 2)));

    /// <summary>Truncates a line to the width and appends an ellipsis. A null width leaves the line unchanged.</summary>
    public static string Truncate(string line, int? width) =>
        width is not { } columns || Cells(line) <= columns ? line : $"{line[..FittingLength(line, columns - 1)]}…";

    // Returns the number of characters that fit, at least one.
    private static int FittingLength(string line, int width)
    {
        var cells = 0;
        var end = 0;
        var parts = StringInfo.GetTextElementEnumerator(line);
        while (parts.MoveNext())
        {
            var part = parts.GetTextElement();
            cells += Cells(part);
            if (cells > width && end > 0) break;
            end += part.Length;
        }

        return Math.Min(end, line.Length - 1);
    }

    // A terminal without a size reports 0 or throws.
    private static int Size(Func<int> ask, int usual)
    {
        try
        {
            return ask() is > 0 and var size ? size : usual;
        }
        catch (IOException)
        {
            return usual;
        }
    }
}
