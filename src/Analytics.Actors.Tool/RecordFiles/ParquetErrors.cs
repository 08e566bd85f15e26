using System.Text.RegularExpressions;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>The exception that is thrown when a value of a Parquet file cannot become a cell.</summary>
internal sealed class ParquetCellException(string message) : Exception(message);

/// <summary>The exception that is thrown when the library cannot decode a page of a column.</summary>
internal sealed class ParquetPageException(string column, Exception cause) : Exception(cause.Message, cause)
{
    public string Column => column;
}

/// <summary>Explains the errors of the native Parquet library, which reports all causes with the same exception type.</summary>
internal static partial class ParquetErrors
{
    public const string NotLoaded = "the native Parquet library cannot be loaded. On Linux, it needs glibc and libstdc++";

    /// <summary>Returns why a file cannot be read, and what to do.</summary>
    public static string Explain(Exception cause)
    {
        var reason = Reason(cause);
        return cause switch
        {
            DllNotFoundException => $"{NotLoaded}. Use a CSV file instead.",
            OutOfMemoryException => "one of its pages does not fit in memory. Write the file again with smaller pages.",
            _ when Encrypted().IsMatch(reason) => "it is encrypted. Write it again without encryption.",
            _ when Unsupported().IsMatch(reason) =>
                $"it uses a feature that is not supported ({reason}). Write it again with the default settings of pyarrow, or save it as CSV.",
            ParquetPageException page when InvalidDelta().IsMatch(reason) =>
                $"column {page.Column} has an invalid delta encoding. With PARQUET_VERSION v2, DuckDB writes it for very large 32-bit integers. "
                + "Write the file again without that option, or cast the column to BIGINT.",
            ParquetPageException page => $"column {page.Column}: {reason}. The file may be damaged. Copy or write it again.",
            _ => $"{reason}. It may be truncated or damaged. Copy or write it again.",
        };
    }

    /// <summary>Returns the message as one line, without the name of the C++ exception type.</summary>
    public static string Reason(Exception cause) =>
        Blanks().Replace(NativeMessage().Match(cause.Message) is { Success: true } found ? found.Groups[1].Value : cause.Message, " ").TrimEnd('.', ' ');

    [GeneratedRegex(@"\(message: '(.*)'\)$", RegexOptions.Singleline)]
    private static partial Regex NativeMessage();

    [GeneratedRegex(@"[\s\p{Cc}]+")]
    private static partial Regex Blanks();

    [GeneratedRegex("Init(Header|Block) EOF|delta bit width")]
    private static partial Regex InvalidDelta();

    [GeneratedRegex("encrypt|decrypt", RegexOptions.IgnoreCase)]
    private static partial Regex Encrypted();

    [GeneratedRegex("not ?(yet )?implemented|not supported|unsupported|not built|unknown encoding", RegexOptions.IgnoreCase)]
    private static partial Regex Unsupported();
}
