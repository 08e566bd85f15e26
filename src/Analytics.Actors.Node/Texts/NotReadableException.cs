namespace Analytics.Actors.Node.Texts;

/// <summary>The exception that is thrown when a user's file cannot be read as text without guessing.</summary>
/// <param name="line">The 1-based line of the error.</param>
/// <param name="column">The 1-based column of the error, in characters.</param>
/// <param name="why">The description of the error.</param>
/// <param name="likely">The iconv name of the probable encoding, or null if there is none.</param>
internal sealed class NotReadableException(int line, int column, string why, string? likely = null) : Exception(why)
{
    public int Line => line;
    public int Column => column;

    /// <summary>The line and column, formatted for messages.</summary>
    public string Location => $"line {line}, column {column}";

    /// <summary>Returns the same error for a text that follows this many lines.</summary>
    public NotReadableException After(int lines) => new(line + lines, column, Message, likely);

    /// <summary>Returns the error message with advice on how to correct the file.</summary>
    /// <param name="file">The file name, or <c>-</c> for standard input.</param>
    /// <param name="hasOption">Whether the command has the <c>--encoding</c> option.</param>
    public string Advice(string file, bool hasOption)
    {
        if (likely is null) return Message;
        var option = $"pass --encoding {likely.ToLowerInvariant()}";
        return file == "-" ? $"{Message}. Send the input as UTF-8{(hasOption ? $", or {option}" : "")}"
            : $"{Message}. Save the file as UTF-8{(hasOption ? $", {option}" : "")}, or run: iconv -f {likely} -t UTF-8 {CommandText.Quote(file)} > "
                + CommandText.Quote(Utf8Name(file));
    }

    private static string Utf8Name(string file) =>
        Path.Combine(Path.GetDirectoryName(file) ?? "", $"{Path.GetFileNameWithoutExtension(file)}-utf8{Path.GetExtension(file)}");
}
