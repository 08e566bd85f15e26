using System.Text.Encodings.Web;
using System.Text.Json;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Modules;
using Analytics.Actors.Node.Workers;
using Microsoft.Extensions.Logging.Abstractions;

namespace Analytics.Actors.Tool.Cli.Authoring;

/// <summary>
/// The <c>config check</c> command: validates the pipeline and the node configuration without starting a node. Problems go to standard error, one per
/// line, as <c>file: path: value "x": rule</c>. With <c>--json</c>, they go to standard output. Warnings are reported the same way, but do not
/// prevent a node from starting.
/// </summary>
internal static class ConfigCheck
{
    private const int Done = 0;
    private const int BadConfiguration = 2;
    private static readonly JsonWriterOptions Readable = new() { Indented = true, Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Checks the pipeline file and the node configuration, which is read with this process's environment.</summary>
    /// <param name="pipelinePath">Null selects the node's pipeline.</param>
    /// <param name="nodeConfigPath">Null selects the configuration that a node started here would use.</param>
    /// <returns>0, or 2 if there are problems.</returns>
    public static int Run(string? pipelinePath, string? nodeConfigPath, bool json, TextWriter output, TextWriter error) =>
        Run(pipelinePath, nodeConfigPath, NodeConfiguration.ProcessEnvironment(), json, output, error);

    internal static int Run(
        string? pipelinePath, string? nodeConfigPath, IReadOnlyDictionary<string, string> environment, bool json, TextWriter output, TextWriter error)
    {
        var node = NodeConfiguration.ReadWith(pipelinePath, nodeConfigPath, environment, []);
        var file = pipelinePath ?? node.Options?.Pipeline ?? InputFiles.DefaultPipeline;
        var pipeline = ConfigurationFile.ReadPipeline(file);
        List<ConfigurationProblem> problems = [.. pipeline.Problems, .. node.Problems], softProblems = [.. pipeline.Configuration?.Warnings ?? []];
        List<string> hints = [];
        if (pipeline.Configuration is { } read && node.Options is { } options)
        {
            // A pipeline that is specified without a node configuration may be meant for other nodes, so a mismatch is only a warning.
            (pipelinePath is null || node.IsChosen ? problems : softProblems).AddRange(PipelineCheck.Compare(file, read, options));
            if (problems.Count == 0) problems.AddRange(CheckCode(file, read, options.Code, hints));
        }

        IReadOnlyList<string> warnings =
        [
            .. softProblems.Select(problem => $"{problem.File}: {problem.Path}: warning: value \"{problem.Value}\": {problem.Rule}"),
            .. hints.Select(hint => $"{file}: warning: {hint}"),
            .. (pipeline.Configuration is { } given ? ModuleCatalog.WithoutCode(given) : []).Select(name =>
                $"{file}: modules.{name}: warning: the module is enabled but has no \"code\" and is not built in, so it returns no results "
                + $"({CallOutcome.NoCode})"),
            .. (pipeline.Configuration?.Handlers ?? []).Where(handler => handler.Code is null).Select(handler =>
                $"{file}: modules.{handler.HandlerOf}.batch.handler: warning: the value true requires an application that embeds the node and registers "
                + "the handler. On any other node, every batch of the module becomes a dead letter"),
        ];
        if (json) WriteJson(problems, warnings, pipeline.Configuration, output);
        else if (problems.Count > 0) problems.ForEach(problem => error.WriteLine(problem));
        else output.WriteLine($"{file}: {Summary(pipeline.Configuration!)}\n{node.File}: no problems");
        if (!json) foreach (var warning in warnings) error.WriteLine(warning);
        return problems.Count > 0 ? BadConfiguration : Done;
    }

    // Finds and loads the modules' code. Only loading proves that the code and all its dependencies are present.
    private static IReadOnlyList<ConfigurationProblem> CheckCode(string pipelinePath, PipelineConfiguration pipeline, CodeOptions code, List<string> hints)
    {
        var problems = new ConfigurationProblems(pipelinePath);
        var loader = new ModuleLoader(code, _ => new WorkerLimits(1, 1), NullLogger.Instance, _ => { }, TimeProvider.System) { Probes = true };
        var loaded = loader.LoadAllAsync(pipeline, prepares: false).GetAwaiter().GetResult();
        hints.AddRange(loaded.Modules.Values.OfType<IVersionedModule>().SelectMany(module => module.Log!.Hints));
        foreach (var problem in loaded.Problems)
        {
            var declared = pipeline.Modules.GetValueOrDefault(problem.Module) ?? pipeline.Handlers.First(handler => handler.Name == problem.Module);
            var (key, value) = problem.Fault.Key switch
            {
                ModuleKey.Files => ("files", string.Join(", ", declared.Files)),
                // The pipeline need not name the code of a shipped module, so the error points at its settings.
                ModuleKey.Settings when declared.Code!.Location == SampleModule.AssemblyFile => ("settings", declared.Settings ?? "{}"),
                _ => (declared.HandlerOf is null ? "code" : "batch.handler", declared.Code!.ToString()),
            };
            problems.Add($"modules.{declared.HandlerOf ?? problem.Module}.{key}", value, problem.Fault.Rule);
        }

        return problems.Errors;
    }

    private static string Summary(PipelineConfiguration pipeline) =>
        $"{pipeline.Topics.Count} topics, {pipeline.Modules.Count} modules ({pipeline.Modules.Values.Count(module => module.Enabled)} enabled), no problems";

    private static void WriteJson(List<ConfigurationProblem> problems, IReadOnlyList<string> warnings, PipelineConfiguration? pipeline, TextWriter output)
    {
        using var buffer = new MemoryStream();
        using (var writer = new Utf8JsonWriter(buffer, Readable))
        {
            writer.WriteStartObject();
            writer.WriteBoolean("valid", problems.Count == 0);
            if (problems.Count == 0 && pipeline is not null)
            {
                writer.WriteNumber("topics", pipeline.Topics.Count);
                writer.WriteNumber("modules", pipeline.Modules.Count);
            }

            writer.WriteStartArray("problems");
            foreach (var problem in problems)
            {
                writer.WriteStartObject();
                writer.WriteString("file", problem.File);
                writer.WriteString("path", problem.Path);
                writer.WriteString("value", problem.Value);
                writer.WriteString("rule", problem.Rule);
                writer.WriteEndObject();
            }

            writer.WriteEndArray();
            writer.WriteStartArray("warnings");
            foreach (var warning in warnings) writer.WriteStringValue(warning);
            writer.WriteEndArray();
            writer.WriteEndObject();
        }

        output.WriteLine(System.Text.Encoding.UTF8.GetString(buffer.ToArray()));
    }
}
