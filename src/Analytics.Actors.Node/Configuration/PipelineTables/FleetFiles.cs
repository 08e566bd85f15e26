using System.Text;
using System.Text.Json;
using Analytics.Actors.Charging.Uptime;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Node.Texts;

namespace Analytics.Actors.Node.Configuration.PipelineTables;

/// <summary>
/// Adds the cells of the tables of the section <c>fleet</c> to a pipeline's text. The stored version is then complete, and every node uses
/// the same tables without access to the files. The text keeps its comments and line numbers.
/// </summary>
internal static class FleetFiles
{
    // This limit keeps the request of "config apply" below the HTTP API's limit of 4 MiB.
    public const int BytesMax = 1_500_000;

    /// <summary>
    /// Reads the file of a key of the section, or throws a <see cref="BadArgumentsException"/>. The program replaces it with its table
    /// reader, whose libraries an embedded node does not have. The list receives warnings.
    /// </summary>
    public static Func<string, string, List<string>, TextTable> ReadTable { get; set; } = (path, _, _) => ReadCsv(path);

    /// <summary>Returns the text with the cells, or null after it has reported a problem.</summary>
    /// <param name="pipelineFile">The path that the paths of the tables are relative to.</param>
    public static string? Embed(string text, string pipelineFile, List<ConfigurationProblem> problems, ConfigurationProblems? warnings = null)
    {
        var utf8 = Encoding.UTF8.GetBytes(text);
        var (references, keys) = FindReferences(utf8);
        var ofPipeline = new ConfigurationProblems(pipelineFile);
        var result = new StringBuilder();
        var copied = 0;
        var addedBytes = 0;
        string? previous = null;
        foreach (var (key, file, end) in references)
        {
            var place = ConfigurationProblems.Join(FleetSection.Key, key);
            var rowsKey = FleetSection.RowsKeyOf(key);
            if (keys.Contains(rowsKey))
            {
                warnings?.Warn(place, file, $"is not read, because the section already has \"{rowsKey}\". Remove that key to load the file");
                continue;
            }

            List<string> doubts = [];
            var table = TableOf(PathOf(file, pipelineFile), key, doubts, problem => ofPipeline.Add(place, file, problem));
            foreach (var doubt in doubts) warnings?.Warn(place, file, doubt);
            if (table is null) continue;
            if (table.Name == previous) ofPipeline.Add(place, file, SameTable(table.Name));
            previous = table.Name;
            var rows = table.ToJson();
            if ((addedBytes += rows.Length) > BytesMax)
                ofPipeline.Add(place, file, FormattableString.Invariant(
                    $"exceeds the limit of {BytesMax:#,0} bytes for both tables. Remove unused columns or old rows"));
            result.Append(Encoding.UTF8.GetString(utf8, copied, end - copied)).Append(", \"").Append(rowsKey).Append("\": ").Append(rows);
            copied = end;
        }

        problems.AddRange(ofPipeline.Errors);
        return ofPipeline.Errors.Count > 0 ? null : result.Append(Encoding.UTF8.GetString(utf8.AsSpan(copied))).ToString();
    }

    /// <summary>Returns the paths of the tables that a pipeline's text refers to.</summary>
    public static IEnumerable<string> PathsIn(string text, string pipelineFile) =>
        FindReferences(Encoding.UTF8.GetBytes(text)).References.Select(reference => Split(PathOf(reference.File, pipelineFile)).File);

    /// <summary>Splits a path such as <c>fleet.xlsx#Excluded</c> into the file and the sheet. The name of an existing file may contain the sign.</summary>
    public static (string File, string? Sheet) Split(string path) =>
        !File.Exists(path) && path.LastIndexOf('#') is > 0 and var sign ? (path[..sign], path[(sign + 1)..]) : (path, null);

    public static string SameTable(string name) =>
        $"{name} cannot be both the table of chargers and the table of excluded periods. Name the sheet of each table, as in fleet.xlsx#Excluded";

    public static TextTable ReadCsv(string path)
    {
        var problems = new ConfigurationProblems(path);
        var text = ConfigurationFile.ReadText(path, problems) ?? throw new BadArgumentsException(string.Join(' ', problems.Errors));
        try
        {
            List<TextRow> rows = [.. CsvText.Rows(text).Select(row => new TextRow(row.Line, [.. row.Values.Select(CsvText.WithoutFormula)]))];
            if (rows is not [var header, ..]) throw new BadArgumentsException($"{path} is empty. Name the columns in its first line.");
            return rows.Find(row => row.Cells.Skip(header.Cells.Count).Any(cell => cell.Length > 0)) is { } wide
                ? throw new BadArgumentsException($"{path}:{wide.Line}: The row has more values than the header. Put values with a separator in quotes.")
                : new TextTable(path, header.Cells, rows[1..]);
        }
        catch (NotReadableException invalid)
        {
            throw new BadArgumentsException($"{path}:{invalid.Line}: {invalid.Message}");
        }
    }

    private static string PathOf(string file, string pipelineFile) => Path.Combine(Path.GetDirectoryName(pipelineFile) ?? "", file);

    private static TextTable? TableOf(string path, string key, List<string> warnings, Action<string> report)
    {
        try
        {
            if (File.Exists(Split(path).File)) return ReadTable(path, key, warnings);
            report($"must be the path of a table, relative to the pipeline file, but {path} was not found");
        }
        catch (BadArgumentsException invalid)
        {
            report(invalid.Message);
        }

        return null;
    }

    // End is the offset after the path. Invalid JSON has no references, and the pipeline reader reports it.
    private static (List<(string Key, string File, int End)> References, HashSet<string> Keys) FindReferences(byte[] utf8)
    {
        List<(string, string, int)> found = [];
        HashSet<string> keys = [];
        var reader = new Utf8JsonReader(utf8, new JsonReaderOptions { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true });
        var isInSection = false;
        try
        {
            while (reader.Read())
            {
                if (reader.TokenType != JsonTokenType.PropertyName) continue;
                if (reader.CurrentDepth == 1) isInSection = reader.ValueTextEquals(FleetSection.Key);
                if (reader.CurrentDepth != 2 || !isInSection) continue;
                var key = reader.GetString()!;
                keys.Add(key);
                var namesFile = key is FleetSection.Chargers or FleetSection.Excluded && reader.Read() && reader.TokenType == JsonTokenType.String;
                if (namesFile) found.Add((key, reader.GetString()!, (int)reader.BytesConsumed));
            }
        }
        catch (Exception invalid) when (invalid is JsonException or InvalidOperationException)
        {
            return ([], []);
        }

        return (found, keys);
    }
}
