using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Modules;
using Analytics.Actors.Tool.Import;

namespace Analytics.Actors.Tool.Cli.Authoring;

/// <summary>
/// The <c>config import FILE</c> command: converts a configuration of the Python library into a node configuration and a pipeline file. It
/// reports the outcome for each key on standard output.
/// </summary>
internal static class ConfigImport
{
    private static readonly JsonDocumentOptions Lenient = new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true };

    /// <summary>
    /// Imports one file. Throws <see cref="BadArgumentsException"/> if the arguments are invalid or a node could not start with the result.
    /// </summary>
    /// <param name="encoding">The file's encoding as the user specified it, or null for UTF-8.</param>
    /// <param name="environment">The variables that may name the Python interpreter for reading a Python file. Null selects this process's
    /// environment.</param>
    /// <param name="models">The shipped modules to enable.</param>
    /// <returns>Always 0.</returns>
    public static int Run(
        string file, string nodeFile, string pipelineFile, bool force, bool json, TextWriter output,
        string? encoding = null, IReadOnlyDictionary<string, string>? environment = null, IReadOnlyList<string>? models = null)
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
        var shipped = (JsonObject)JsonNode.Parse(InputFiles.Json(InputFiles.ShippedPipeline), documentOptions: Lenient)!;
        var names = shipped["modules"]!.AsObject().Select(module => module.Key).ToList();
        if (models?.FirstOrDefault(model => !names.Contains(model)) is { } unknown)
            throw new BadArgumentsException($"--shipped-module: {unknown} is not a shipped module. Use one of: {string.Join(", ", names)}.");
        var imported = PythonImport.Run(source, shipped, [.. models?.Distinct() ?? []]);
        imported.Node["pipeline"] = Path.GetRelativePath(
            Path.GetDirectoryName(Path.GetFullPath(nodeFile))!, Path.GetFullPath(pipelineFile));
        var report = new ImportReport(nodeFile, pipelineFile, imported, source.Unparsed, ImportRemarks.Of(source, imported, nodeFile, pipelineFile));
        Write(file, report);
        if (json) output.WriteLine(report.ToJson().ToJsonString(ReadableJson.Indented));
        else report.Print(output);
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
    private static void Write(string file, ImportReport report)
    {
        var (nodeFile, pipelineFile, imported, _, remarks) = report;
        var node = imported.Node.ToJsonString(ReadableJson.Indented);
        var pipeline = imported.Pipeline.ToJsonString(ReadableJson.Indented);
        var read = ConfigurationFile.ReadPipeline(pipeline, pipelineFile);
        List<ConfigurationProblem> problems = [.. read.Problems];
        var draft = nodeFile + ".new";
        try
        {
            File.WriteAllText(draft, node + "\n");
            // Brokers that are not known yet are specified at startup. A placeholder lets everything else be validated.
            var options = NodeConfiguration.Read(
                draft, report.HasBrokers ? new() : new Dictionary<string, string> { [ImportReport.BrokersVariable] = "named.later:9092" }, []);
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
                [$"Cannot import {file}. No files were written. Fix these problems in {file}:", .. problems.Select(problem => Describe(problem, report)),
                    .. remarks.Select(remark => $"{file} line {remark.Line}: {remark.Text}")]));
    }

    // The written files do not exist, so a problem names the key of the source that it comes from.
    private static string Describe(ConfigurationProblem problem, ImportReport report)
    {
        var isNode = problem.File == report.NodeFile;
        var origin = report.Result.Keys.FirstOrDefault(key =>
            key.Target is { Path: { } path } target && target.IsNode == isNode && problem.Path.StartsWith(path, StringComparison.Ordinal));
        return origin is null ? $"{problem with { File = $"the converted {problem.File}" }}" : $"{origin.Key}: value {problem.Value}: {problem.Rule}";
    }
}
