using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Modules;
using Analytics.Actors.Tool.Authoring;
using Analytics.Actors.Tool.Import;

namespace Analytics.Actors.Tool.Cli.Authoring;

/// <summary>
/// The <c>config import FILE</c> command: converts a configuration of the Python library into a node configuration and a pipeline file. It
/// reports the outcome for each key on standard output.
/// </summary>
internal static class ConfigImport
{
    private const string Brokers = "KAFKA_BOOTSTRAP_SERVERS";
    private static readonly JsonDocumentOptions Lenient = new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true };

    /// <summary>
    /// Imports one file. Throws <see cref="BadArgumentsException"/> if the arguments are invalid or a node could not start with the result.
    /// </summary>
    /// <param name="encoding">The file's encoding as the user specified it, or null to detect it.</param>
    /// <param name="environment">The variables that may name the Python interpreter for reading a Python file. Null selects this process's
    /// environment.</param>
    /// <returns>Always 0.</returns>
    public static int Run(
        string file, string nodeFile, string pipelineFile, bool force, bool json, TextWriter output,
        string? encoding = null, IReadOnlyDictionary<string, string>? environment = null)
    {
        InputFiles.CheckEncoding(encoding);
        var problems = new ConfigurationProblems(file);
        var text = ConfigurationFile.ReadText(file, problems, encoding, hasOption: true);
        // A Python file that cannot be decoded may declare its own encoding.
        if (text is null && (!IsPython(file) || encoding is not null || problems.Errors[0].Path == ConfigurationProblem.WholeFile))
            throw Unreadable(problems);
        foreach (var written in new[] { nodeFile, pipelineFile })
        {
            if (!force && File.Exists(written)) throw new BadArgumentsException($"{written} already exists. Use --force to overwrite it.");
        }

        var source = Read(file, text, encoding, environment ?? NodeConfiguration.ProcessEnvironment()) ?? throw Unreadable(problems);
        if (source.Values.Count == 0)
            throw new BadArgumentsException(
                $"{file} contains no configuration of the Python library."
                + string.Concat(source.Unparsed.Select(part => $"{Environment.NewLine}line {part.Line}: {part.Why}")));
        var defaults =
            (JsonObject)JsonNode.Parse(
                InputFiles.Json(File.Exists(InputFiles.PipelinePath) ? InputFiles.PipelinePath : InputFiles.ShippedPipeline),
                documentOptions: Lenient)!;
        var imported = PythonImport.Run(source, defaults);
        imported.Node["pipeline"] = Path.GetRelativePath(
            Path.GetDirectoryName(Path.GetFullPath(nodeFile))!, Path.GetFullPath(pipelineFile));
        var node = imported.Node.ToJsonString(ReadableJson.Indented);
        var pipeline = imported.Pipeline.ToJsonString(ReadableJson.Indented);
        var hasBrokers = imported.Node["kafka"]?["bootstrapServers"] is not null;
        var remarks = ImportRemarks.Of(source, imported, nodeFile, pipelineFile);
        Write(file, nodeFile, node, pipelineFile, pipeline, hasBrokers, remarks);
        if (json) output.WriteLine(
            Report(nodeFile, pipelineFile, imported, source.Unparsed, remarks, hasBrokers).ToJsonString(ReadableJson.Indented));
        else PrintReport(nodeFile, pipelineFile, imported, source.Unparsed, remarks, hasBrokers, output);
        return 0;
    }

    private static BadArgumentsException Unreadable(ConfigurationProblems problems) =>
        new(string.Join(Environment.NewLine, problems.Errors));

    // JSON is YAML.
    private static bool IsPython(string file) =>
        !new[] { ".yaml", ".yml", ".json" }.Any(ending => file.EndsWith(ending, StringComparison.OrdinalIgnoreCase));

    private static ImportSource? Read(string file, string? text, string? encoding, IReadOnlyDictionary<string, string> environment)
    {
        try
        {
            if (!IsPython(file)) return YamlTree.Read(text!);
            // Use the same interpreter that runs modules.
            var code = NodeConfiguration.Read(null, environment, []).Options?.Code ?? new CodeOptions();
            var python = CodeFinder.FindPython(null, code);
            // The file's encoding declaration takes precedence. If it is wrong, the detected encoding applies.
            return (encoding is null
                ? PythonFile.Read(python, text is null ? File.ReadAllBytes(file) : Encoding.UTF8.GetBytes(text)) : null)
                ?? (text is null ? null : PythonFile.Read(python, Encoding.UTF8.GetBytes(text), "utf-8"));
        }
        catch (Exception wrong) when (wrong is FormatException or ModuleLoadException)
        {
            throw new BadArgumentsException($"{file}: {wrong.Message}");
        }
    }

    // The output must pass the startup validation. That validation reads a file, so a draft is written first.
    private static void Write(
        string file, string nodeFile, string node, string pipelineFile, string pipeline, bool hasBrokers,
        IReadOnlyList<ImportRemark> remarks)
    {
        var read = ConfigurationFile.ReadPipeline(pipeline, pipelineFile);
        List<ConfigurationProblem> problems = [.. read.Problems];
        var draft = nodeFile + ".new";
        try
        {
            File.WriteAllText(draft, node + "\n");
            // Brokers that are not known yet are specified at startup. A placeholder lets everything else be validated.
            var options = NodeConfiguration.Read(
                draft, hasBrokers ? new() : new Dictionary<string, string> { [Brokers] = "named.later:9092" }, []);
            problems.AddRange(options.Problems.Select(problem => problem with { File = nodeFile }));
            if (read.Configuration is not null && options.Options is not null)
                problems.AddRange(PipelineCheck.Compare(pipelineFile, read.Configuration, options.Options));
            if (problems.Count == 0)
            {
                File.WriteAllText(pipelineFile, pipeline + "\n");
                File.Move(draft, nodeFile, overwrite: true);
                return;
            }
        }
        catch (Exception refused) when (refused is IOException or UnauthorizedAccessException)
        {
            throw new BadArgumentsException($"Cannot write {nodeFile} or {pipelineFile}: {refused.Message}");
        }
        finally
        {
            File.Delete(draft);
        }

        throw new BadArgumentsException(
            string.Join(Environment.NewLine,
                [$"Cannot import {file}. No files were written. Fix these problems:", .. problems.Select(problem => problem.ToString()),
                    .. remarks.Select(remark => $"{file} line {remark.Line}: {remark.Text}")]));
    }

    private static void PrintReport(
        string nodeFile, string pipelineFile, ImportResult imported, IReadOnlyList<UnparsedLine> rest, IReadOnlyList<ImportRemark> remarks,
        bool hasBrokers,
        TextWriter output)
    {
        foreach (var (outcome, title) in new[] { (KeyOutcome.Taken, "Imported"), (KeyOutcome.NotNeeded, "Not needed"),
            (KeyOutcome.Refused, "Cannot be imported"), (KeyOutcome.NotKnown, "Value unknown, not written") })
        {
            var keys = imported.Keys.Where(key => key.Outcome == outcome).ToList();
            if (keys.Count == 0) continue;
            output.WriteLine($"{title}:");
            foreach (var key in keys) output.WriteLine($"  {key.Key}: {key.Text}");
        }

        if (remarks.Count > 0) output.WriteLine("Review these lines:");
        foreach (var remark in remarks) output.WriteLine($"  line {remark.Line}: {remark.Text}");
        if (rest.Count > 0) output.WriteLine("Could not be parsed:");
        foreach (var part in rest) output.WriteLine($"  line {part.Line}: {part.Why}");
        output.WriteLine($"Wrote {nodeFile} and {pipelineFile}.");
        output.WriteLine(
            $"The pipeline has the \"timeZone\" \"{ZoneOf(imported)}\", which is not imported. Set it to the zone of your stations.");
        if (!hasBrokers)
            output.WriteLine(
                $"A node cannot start without Kafka brokers. Set {Brokers}, or add \"bootstrapServers\" under \"kafka\" in {nodeFile}.");
        output.WriteLine(HelpText.AsTyped(
            $"Next steps:\n  Run \"analytics config check --pipeline {pipelineFile} --config {nodeFile}\".\n"
            + "  Configure \"store\", or set DATABASE_URL to use PostgreSQL.\n  Enable the modules that have code."));
    }

    private static string ZoneOf(ImportResult imported) => (string?)imported.Pipeline[ZoneKey.Name] ?? PipelineReader.DefaultTimeZone.Text;

    private static JsonObject Report(
        string nodeFile, string pipelineFile, ImportResult imported, IReadOnlyList<UnparsedLine> rest, IReadOnlyList<ImportRemark> remarks,
        bool hasBrokers) =>
        new()
    {
        ["node"] = nodeFile,
        ["pipeline"] = pipelineFile,
        ["time_zone"] = ZoneOf(imported),
        ["keys"] = new JsonArray([.. imported.Keys.Select(key => (JsonNode)new JsonObject
        {
            ["key"] = key.Key,
            ["fate"] = key.Outcome switch
            {
                KeyOutcome.Taken => "taken",
                KeyOutcome.NotNeeded => "not_needed",
                KeyOutcome.Refused => "refused",
                _ => "not_known",
            },
            ["text"] = key.Text,
        })]),
        ["look_through"] = new JsonArray([.. remarks.Select(remark => (JsonNode)new JsonObject { ["line"] = remark.Line, ["text"] = remark.Text })]),
        ["missing"] = new JsonArray(hasBrokers ? [] : ["kafka.bootstrapServers"]),
        ["not_understood"] = new JsonArray([.. rest.Select(part => (JsonNode)new JsonObject { ["line"] = part.Line, ["why"] = part.Why })]),
    };
}
