using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Tool.RecordFiles.Workbooks;

/// <summary>The limits that keep a small workbook from taking much time or memory.</summary>
internal static class WorkbookLimits
{
    /// <summary>The limit for the uncompressed archive, and for the text of a sheet. Many cells can refer to one long text.</summary>
    public const long BytesMax = 1024 * 1024 * 1024;

    /// <summary>The limit for the uncompressed parts that are held in memory, such as the shared strings.</summary>
    public const long HeldBytesMax = 256 * 1024 * 1024;

    public const int CellLengthMax = 1_000_000;

    /// <summary>The limit for the product of a table's rows and columns.</summary>
    public const long CellsMax = 100_000_000;

    /// <param name="length">The number of characters in the cells of a sheet.</param>
    public static void CheckText(string file, long length)
    {
        if (length > BytesMax) throw Exceeded(file, $"the cells of a sheet exceed the limit of {BytesMax:N0} characters");
    }

    public static BadArgumentsException Exceeded(string file, FormattableString problem) =>
        new($"{file}: {FormattableString.Invariant(problem)}. Remove the data that is not needed, or save the sheet as CSV.");
}
