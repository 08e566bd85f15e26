using CsvHelper;

namespace Analytics.Actors.Tool.Export;

/// <summary>The separators and the quoting of the CSV files that commands write.</summary>
internal static class CsvDialect
{
    public static CsvWriterOptions Format { get; } = new()
    {
        NewLine = "\n",
        Quoting = CsvQuoting.WhenNeededOrWhitespace,
        // In some locales, spreadsheets also split at semicolons and tabs.
        ShouldQuote = (cell, _, _, _) => cell.ContainsAny(';', '\t'),
    };
}
