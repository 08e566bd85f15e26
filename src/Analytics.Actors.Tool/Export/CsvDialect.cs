using System.Globalization;
using CsvHelper.Configuration;

namespace Analytics.Actors.Tool.Export;

/// <summary>The separators and the quoting of the CSV files that commands write.</summary>
internal static class CsvDialect
{
    public static CsvConfiguration Format { get; } = new(CultureInfo.InvariantCulture)
    {
        // In some locales, spreadsheets also split at semicolons and tabs.
        NewLine = "\n", ShouldQuote = cell => cell.Field is [' ', ..] or [.., ' '] || cell.Field.AsSpan().ContainsAny(",;\t\"\r\n"),
    };
}
