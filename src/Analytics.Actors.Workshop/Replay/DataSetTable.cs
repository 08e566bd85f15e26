using System.Globalization;
using System.IO.Compression;
using System.Text.RegularExpressions;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Texts;

namespace Analytics.Actors.Workshop.Replay;

/// <summary>
/// Reads a published CSV file, plain or gzipped, in its original form or as saved by a spreadsheet. It accepts any encoding that the file marks,
/// commas, semicolons or tabs, quotes, empty rows, and repeated headers of concatenated files. A row must be complete: if its value count differs
/// from the header's, it is rejected with its line number.
/// </summary>
internal sealed partial class DataSetTable
{
    private readonly string path;
    private readonly string text;
    private readonly Dictionary<string, int> columns = new(StringComparer.Ordinal);

    public DataSetTable(string directory, string file)
    {
        path = Path.Combine(directory, file);
        if (!File.Exists(path)) throw new BadArgumentsException($"{path} was not found. Set --data to the directory that contains this file.");
        try
        {
            using var bytes = File.OpenRead(path);
            using Stream plain = path.EndsWith(".gz", StringComparison.Ordinal) ? new GZipStream(bytes, CompressionMode.Decompress) : bytes;
            text = UserFile.Read(plain);
        }
        catch (NotReadableException wrong)
        {
            throw new BadArgumentsException($"Cannot decode {path} ({wrong.Location}). Save the file as UTF-8. Cause: {wrong.Message}");
        }
        catch (InvalidDataException)
        {
            throw new BadArgumentsException($"{path} has a gzip extension but is not a gzip file. Rename it or compress it with gzip.");
        }

        Header = Records().FirstOrDefault().Values ?? throw new BadArgumentsException($"{path} is empty. Expected a header line.");
        for (var index = 0; index < Header.Count; index++) columns[Header[index]] = index;
    }

    public IReadOnlyList<string> Header { get; }

    public int Column(string name) => columns.TryGetValue(name, out var index)
        ? index
        : throw new BadArgumentsException($"{path} has no column \"{name}\". Available columns: {string.Join(", ", Header)}.");

    /// <summary>Enumerates all rows after the header.</summary>
    public IEnumerable<string[]> Rows()
    {
        foreach (var (line, _, values, _) in Records().Skip(1))
        {
            if (values.Length != Header.Count)
                throw new BadArgumentsException($"{path}: line {line} has {values.Length} values, but the header has {Header.Count}.");
            // Concatenated files repeat their header.
            if (values[0] != Header[0] || !values.SequenceEqual(Header)) yield return values;
        }
    }

    /// <summary>Parses a wall-clock time as the files write it. The time zone is ignored, because Boulder's is wrong: its times are local.</summary>
    public DateTime Time(string text) =>
        DateTime.TryParseExact(
            text.Length > 19 ? text[..19] : text, ["yyyy-MM-dd HH:mm:ss", "yyyy/MM/dd HH:mm:ss", "yyyy-MM-dd HH:mm"],
            CultureInfo.InvariantCulture, DateTimeStyles.None, out var time)
            ? time
            : throw new BadArgumentsException($"{path}: \"{text}\" is not a valid time. Expected yyyy-MM-dd HH:mm:ss.");

    /// <summary>Returns the text unchanged if it is a valid JSON number, and throws otherwise.</summary>
    public string Number(string text) =>
        JsonNumber().IsMatch(text) ? text : throw new BadArgumentsException($"{path}: \"{text}\" is not a number.");

    [GeneratedRegex(@"^-?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][+-]?[0-9]+)?\z")]
    private static partial Regex JsonNumber();

    private IEnumerable<CsvRow> Records() =>
        CsvText.WithErrors(CsvText.Rows(text), wrong => new BadArgumentsException($"{path}: line {wrong.Line} {wrong.Message}."));
}
