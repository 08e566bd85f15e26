using System.Text.RegularExpressions;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Texts;

namespace Analytics.Actors.Node.Configuration.PipelineTables;

/// <summary>
/// Parses the CSV file of a lookup, as a spreadsheet or an editor saves it. Every value is text, so leading zeros are kept.
/// </summary>
internal static partial class LookupCsv
{
    private const string Header = $"{LookupReader.IdField},{LookupReader.StationField}";

    /// <summary>Returns the entries in file order. Repeated rows, and devices with an empty station, are omitted.</summary>
    /// <param name="warn">Receives a fragment for a configuration warning.</param>
    /// <exception cref="NotReadableException">A line is invalid. The message is a fragment for a configuration problem.</exception>
    public static IEnumerable<(string Device, string Station, int Line)> Read(string text, Action<string>? warn = null)
    {
        using var rows = CsvText.Rows(text).GetEnumerator();
        if (!rows.MoveNext()) throw Invalid(1, $"is empty. It must start with the header \"{Header}\"");
        var header = rows.Current.Values;
        var (idColumn, stationColumn) = Columns(header, rows.Current.Line);
        var seen = new Dictionary<string, (string Station, int Line)>(StringComparer.Ordinal);
        while (rows.MoveNext())
        {
            var (line, _, values, mayHideRows) = rows.Current;
            if (mayHideRows) warn?.Invoke(rows.Current.Doubt);
            // Concatenated files repeat their header.
            if (values.SequenceEqual(header, StringComparer.OrdinalIgnoreCase)) continue;
            if (values.Length <= Math.Max(idColumn, stationColumn) || values.Skip(header.Length).Any(value => value.Length > 0))
                throw Invalid(line,
                    $"has {values.Length} values, but the header has {header.Length}. Put values that contain the separator in quotes");
            var device = Id(values[idColumn], line);
            var station = Id(values[stationColumn], line);
            if (station.Length == 0) continue;
            if (device.Length == 0) throw Invalid(line, $"has the station \"{station}\" but no device id");
            if (seen.TryAdd(device, (station, line))) yield return (device, station, line);
            else if (seen[device] is var (earlier, earlierLine) && earlier != station)
                throw Invalid(line,
                    $"assigns device \"{device}\" to station \"{station}\", but line {earlierLine} assigns it to \"{earlier}\". Remove one row");
        }
    }

    private static (int Id, int Station) Columns(string[] header, int line)
    {
        var id = Find(LookupReader.IdField);
        var station = Find(LookupReader.StationField);
        if (id >= 0 && station >= 0) return (id, station);
        if (Array.FindLastIndex(header, name => name.Length > 0) != 1)
            throw Invalid(
                line, $"must have the columns \"id\" and \"station\", or exactly two columns. The header has: {string.Join(", ", header)}");
        // A row that is taken for the header would be lost silently.
        if (header.Take(2).All(name => name.Any(char.IsAsciiDigit)))
            throw Invalid(line, $"looks like an entry and not like a header. Insert the header \"{Header}\" before this line");
        return id == 1 || station == 0 || (NamesSite(header[0]) && !NamesSite(header[1])) ? (1, 0) : (0, 1);

        int Find(string name) => Array.FindIndex(header, column => column.Equals(name, StringComparison.OrdinalIgnoreCase));

        // OCPP 2 calls a charger a station, so only the word "site" identifies the station column.
        static bool NamesSite(string name) => SiteColumn().IsMatch(name);
    }

    private static string Id(string value, int line)
    {
        var id = CsvText.WithoutFormula(value);
        if (id.Any(char.IsControl)) throw Invalid(line, "has an id with a line break or another control character. Check the quotes");
        return CsvText.IsRounded(id)
            ? throw Invalid(line, $"has the id {id}, which a spreadsheet has rounded. Format the column as text, and enter the ids again")
            : id;
    }

    private static NotReadableException Invalid(int line, string rule) => new(line, 1, rule);

    [GeneratedRegex("^site[ _-]?(id)?$", RegexOptions.IgnoreCase)]
    private static partial Regex SiteColumn();
}
