using System.Text;

namespace Analytics.Actors.Node.Texts;

/// <summary>One row of a CSV file, with trimmed values.</summary>
/// <param name="Line">The 1-based line in which the row begins.</param>
/// <param name="LastLine">The line in which the row ends.</param>
/// <param name="MayHideRows">True if the quoting is valid, but each line of the row would be a complete row without the quotes.</param>
internal readonly record struct CsvRow(int Line, int LastLine, string[] Values, bool MayHideRows = false)
{
    /// <summary>The warning for <see cref="MayHideRows"/>. It continues a sentence whose subject is the row or the file.</summary>
    public string Doubt => $"has a quoted value from line {Line} to line {LastLine}, although each of these lines looks like a row. "
        + "They are read as one row. If they are separate rows, remove the quotes";
}

/// <summary>Joins and splits the lines of a CSV file into rows. Quotes that span lines must follow RFC 4180, because a stray quote would merge rows.</summary>
/// <remarks>Within one line, a quote after the beginning of a value is text, as in <c>5" cable</c> and <c>="007"</c>.</remarks>
internal sealed class CsvSplitter(char separator)
{
    public const int ValuesMax = 1_000_000;

    private const string QuoteAdvice = "Close the quote, or write a quote inside a value as \"\"";

    private readonly List<string> values = [];
    private readonly StringBuilder quoted = new();
    private bool isInQuotes;
    private int firstLine;
    private int length;

    // The lines after the first that are not empty, and the separators in the values that span lines.
    private int laterLines;
    private int hiddenSeparators;

    /// <summary>Returns the row that ends in this line. Returns null if the row continues or has no values.</summary>
    /// <param name="line">The line with its line end.</param>
    /// <exception cref="NotReadableException">The quoting is malformed, or the row is too long. The message continues the subject "the row".</exception>
    public CsvRow? Add(ReadOnlySpan<char> line, int number)
    {
        if (!isInQuotes && !line.ContainsAnyExcept(CsvText.Blank)) return null;
        if (!isInQuotes) Begin(number);
        else if (!line.IsWhiteSpace()) laterLines++;
        length += line.Length;
        if (length > TextLimit.Row.BytesMax)
        {
            throw Invalid(isInQuotes
                ? $"has a quote that is not closed within the limit of {TextLimit.Row.Size} per row. {QuoteAdvice}"
                : $"is longer than the limit of {TextLimit.Row.Size}. {TextLimit.Row.Advice}");
        }

        while (true)
        {
            var spansLines = isInQuotes;
            if (!isInQuotes && line.TrimStart(' ') is ['"', .. var inner])
            {
                isInQuotes = true;
                line = inner;
            }

            var isQuoted = isInQuotes;
            line = ReadQuoted(line);
            if (isInQuotes) return null;
            var end = line.IndexOf(separator);
            var rest = end < 0 ? line : line[..end];
            if (isQuoted && number > firstLine && !rest.IsWhiteSpace())
                throw Invalid($"has a quote that is still open at the end of the line, and text follows a closing quote in line {number}. {QuoteAdvice}");
            if (values.Count == ValuesMax) throw Invalid($"has more than 1,000,000 values. {TextLimit.Row.Advice}");
            values.Add(isQuoted ? TakeQuoted(rest, spansLines) : rest.Trim().ToString());
            if (end < 0) return new CsvRow(firstLine, number, [.. values], laterLines > 0 && hiddenSeparators == (long)laterLines * (values.Count - 1));
            line = line[(end + 1)..];
        }
    }

    /// <exception cref="NotReadableException">The text ends inside quotes.</exception>
    public void End()
    {
        if (isInQuotes) throw Invalid($"has a quote that is never closed. {QuoteAdvice}");
    }

    private void Begin(int number)
    {
        values.Clear();
        firstLine = number;
        length = 0;
        laterLines = 0;
        hiddenSeparators = 0;
    }

    // Returns the text after the closing quote.
    private ReadOnlySpan<char> ReadQuoted(ReadOnlySpan<char> text)
    {
        while (isInQuotes && text.IndexOf('"') is >= 0 and var quote)
        {
            // Two quotes stand for one.
            isInQuotes = text[(quote + 1)..].StartsWith('"');
            var taken = isInQuotes ? quote + 1 : quote;
            quoted.Append(text[..taken]);
            text = text[(taken + 1)..];
        }

        if (isInQuotes) quoted.Append(text);
        return text;
    }

    private string TakeQuoted(ReadOnlySpan<char> rest, bool spansLines)
    {
        var value = quoted.Append(rest).ToString();
        quoted.Clear();
        if (spansLines) hiddenSeparators += value.AsSpan().Count(separator);
        return value.Trim();
    }

    private NotReadableException Invalid(string problem) => new(firstLine, 1, problem);
}
