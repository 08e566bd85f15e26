using System.Globalization;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Node.Texts;

namespace Analytics.Actors.Node.Configuration.PipelineTables;

/// <summary>
/// Adds the rows of the CSV files of lookups to a pipeline's text as <c>entries</c>. The stored version is then complete, and every node
/// uses the same table without access to the file. The text keeps its comments and line numbers.
/// </summary>
internal static class LookupFiles
{
    // Together, these limits keep the request of "config apply" below the HTTP API's limit of 4 MiB.
    public const int EntriesMax = 40_000, IdBytesMax = 2_000_000;

    /// <summary>Returns the text with the entries, or null after it has reported a problem.</summary>
    /// <param name="pipelineFile">The path that the paths of the CSV files are relative to.</param>
    public static string? Embed(
        string text, string pipelineFile, List<ConfigurationProblem> problems, ConfigurationProblems? warnings = null)
    {
        var utf8 = Encoding.UTF8.GetBytes(text);
        var result = new StringBuilder();
        var copied = 0;
        var entries = 0;
        var idBytes = 0L;
        var problemCount = problems.Count;
        foreach (var (lookup, file, end, hasEntries) in FindReferences(utf8))
        {
            var path = Path.Combine(Path.GetDirectoryName(pipelineFile) ?? "", file);
            var key = ConfigurationProblems.Join(ConfigurationProblems.Join("lookups", lookup), "file");
            if (hasEntries)
            {
                warnings?.Warn(key, file, "is not read, because the lookup already has \"entries\". Remove \"entries\" to load the file");
                continue;
            }

            var ofFile = new ConfigurationProblems(path);
            var ofPipeline = new ConfigurationProblems(pipelineFile);
            if (!File.Exists(path))
                ofPipeline.Add(key, file, $"must be the path of a CSV file, relative to the pipeline file, but {path} was not found");
            else if (ConfigurationFile.ReadText(path, ofFile) is { } csv)
                Append(csv, end, ofFile, doubt => warnings?.Warn(key, file, doubt));
            problems.AddRange(ofPipeline.Errors.Concat(ofFile.Errors));
        }

        return problems.Count > problemCount ? null : copied == 0
            ? text : result.Append(Encoding.UTF8.GetString(utf8.AsSpan(copied))).ToString();

        void Append(string csv, int at, ConfigurationProblems ofFile, Action<string> warn)
        {
            result.Append(Encoding.UTF8.GetString(utf8, copied, at - copied)).Append(", \"entries\": {");
            copied = at;
            try
            {
                var separator = "";
                foreach (var (device, station, line) in LookupCsv.Read(csv, warn))
                {
                    var name = JsonEncodedText.Encode(device).Value;
                    var value = JsonEncodedText.Encode(station).Value;
                    if (++entries > EntriesMax || (idBytes += name.Length + value.Length) > IdBytesMax)
                        throw new NotReadableException(line, 1, string.Create(CultureInfo.InvariantCulture,
                            $"exceeds the limit of {EntriesMax:#,0} entries and {IdBytesMax:#,0} bytes of ids for the lookup files of a pipeline. "
                            + $"Publish the entries to a topic, and set \"source\" instead of \"file\""));
                    result.Append(separator).Append('"').Append(name).Append("\":\"").Append(value).Append('"');
                    separator = ",";
                }
            }
            catch (NotReadableException invalid)
            {
                ofFile.Add($"line {invalid.Line}", "", invalid.Message);
            }

            result.Append('}');
        }
    }

    /// <summary>Returns the paths of the CSV files that a pipeline's text refers to.</summary>
    public static IEnumerable<string> PathsIn(string text, string pipelineFile) =>
        FindReferences(Encoding.UTF8.GetBytes(text))
            .Select(reference => Path.Combine(Path.GetDirectoryName(pipelineFile) ?? "", reference.File));

    // End is the offset after the value of "file". Invalid JSON has no references, and the pipeline reader reports it.
    private static List<(string Lookup, string File, int End, bool HasEntries)> FindReferences(byte[] utf8)
    {
        List<(string, string, int, bool)> found = [];
        var reader = new Utf8JsonReader(
            utf8, new JsonReaderOptions { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true });
        var inLookups = false;
        var lookup = "";
        string? file = null;
        var end = 0;
        var hasEntries = false;
        try
        {
            while (reader.Read())
            {
                switch (reader.TokenType, reader.CurrentDepth)
                {
                    case (JsonTokenType.PropertyName, 1):
                        inLookups = reader.ValueTextEquals("lookups"u8);
                        break;
                    case (JsonTokenType.PropertyName, 2) when inLookups:
                        lookup = reader.GetString()!;
                        file = null;
                        hasEntries = false;
                        break;
                    case (JsonTokenType.PropertyName, 3) when inLookups:
                        hasEntries |= reader.ValueTextEquals("entries"u8);
                        if (reader.ValueTextEquals("file"u8) && reader.Read() && reader.TokenType == JsonTokenType.String)
                        {
                            file = reader.GetString();
                            end = (int)reader.BytesConsumed;
                        }

                        break;
                    case (JsonTokenType.EndObject, 2) when inLookups && file is not null:
                        found.Add((lookup, file, end, hasEntries));
                        file = null;
                        break;
                    default:
                        break;
                }
            }
        }
        catch (Exception invalid) when (invalid is JsonException or InvalidOperationException)
        {
            return [];
        }

        return found;
    }
}
