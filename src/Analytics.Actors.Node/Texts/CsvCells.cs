using System.Globalization;

namespace Analytics.Actors.Node.Texts;

/// <summary>Formats the numbers and times of the CSV files of reports and of the fleet API. A missing value is an empty cell.</summary>
internal static class CsvCells
{
    public static string Number(IFormattable? number) => number?.ToString("0.######", CultureInfo.InvariantCulture) ?? "";

    /// <summary>All times have the same format, because pandas infers the format of a column from its first value.</summary>
    public static string Time(long? timeMs) => timeMs is { } ms
        ? DateTimeOffset.FromUnixTimeMilliseconds(ms).ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture)
        : "";
}
