namespace Analytics.Actors.Node.Texts;

/// <summary>The exception that is thrown when a user's file cannot be read as text.</summary>
/// <param name="line">The 1-based line of the error.</param>
/// <param name="column">The 1-based column of the error, in characters.</param>
/// <param name="why">The description of the error.</param>
internal sealed class NotReadableException(int line, int column, string why) : Exception(why)
{
    public int Line => line;

    /// <summary>The line and column, formatted for messages.</summary>
    public string Location => $"line {line}, column {column}";

    /// <summary>True if the file may be readable in another encoding.</summary>
    public bool IsOfEncoding { get; init; }

    /// <summary>Returns the error message with advice on how to correct the file.</summary>
    /// <param name="hasOption">Whether the command has the <c>--encoding</c> option.</param>
    public string Advice(bool hasOption) =>
        !IsOfEncoding ? Message
        : hasOption ? $"{Message}. Save the file as UTF-8, or pass its --encoding, such as {UserFile.Encodings}"
        : $"{Message}. Save the file as UTF-8";
}
