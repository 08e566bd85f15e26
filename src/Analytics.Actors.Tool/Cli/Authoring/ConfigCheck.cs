using System.CommandLine;
using System.Text.Encodings.Web;
using System.Text.Json;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Modules;
using Analytics.Actors.Tool.Cli.Administration;
using Analytics.Actors.Tool.Connectivity;
using Analytics.Actors.Tool.Terminal;
using Microsoft.Extensions.Logging.Abstractions;

namespace Analytics.Actors.Tool.Cli.Authoring;

/// <summary>
/// The <c>config check</c> command: validates the pipeline and the node configuration without starting a node. Problems go to standard error, one per
/// line, as <c>file: path: value "x": rule</c>. With <c>--json</c>, they go to standard output. Warnings are reported the same way, but do not
/// prevent a node from starting. With <c>--connect</c>, the lines of a <see cref="MachineCheck"/> follow on standard output.
/// </summary>
internal static class ConfigCheck
{
    private const int Done = 0;
    private const int CheckFailed = 1;
    private const int BadConfiguration = 2;
    private static readonly JsonWriterOptions Readable = new() { Indented = true, Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public static Command Command(Option<string?> pipeline, Option<string?> config, Option<string[]> settings)
    {
        var json = NodeClient.Json();
        var connect = new Option<bool>("--connect")
        {
            Description = "Also test the brokers, the database, the ports of the other nodes and the clocks from this machine. This changes nothing. "
                + "The exit code is 1 if a check fails.",
        };
        var command = new Command("check", "Validate a pipeline file and a node configuration without starting a node.")
        {
            pipeline, config, settings, connect, json,
        };
        command.SetAction(parse => Run(
            parse.GetValue(pipeline), parse.GetValue(config), NodeConfiguration.ProcessEnvironment(), parse.GetValue(json), Console.Out, Console.Error,
            parse.GetValue(settings), parse.GetValue(connect) ? CheckMachine : null));
        return command;

        static List<CheckLine> CheckMachine(NodeOptions options) => MachineCheck.RunAsync(options, TimeProvider.System, default).GetAwaiter().GetResult();
    }

    /// <summary>Checks the pipeline file and the node configuration, which is read with the given environment.</summary>
    /// <param name="pipelinePath">Null selects the node's pipeline.</param>
    /// <param name="nodeConfigPath">Null selects the configuration that a node started here would use.</param>
    /// <param name="settings">The overrides of the node configuration.</param>
    /// <param name="connect">Checks the machine if the configuration is valid.</param>
    /// <returns>0 on success, 1 if a check of the machine has failed, or 2 if there are problems.</returns>
    public static int Run(
        string? pipelinePath, string? nodeConfigPath, IReadOnlyDictionary<string, string> environment, bool json, TextWriter output, TextWriter error,
        IReadOnlyList<string>? settings = null, Func<NodeOptions, List<CheckLine>>? connect = null)
    {
        var node = NodeConfiguration.ReadWith(pipelinePath, nodeConfigPath, environment, settings ?? []);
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
        var checks = problems.Count == 0 ? connect?.Invoke(node.Options!) : null;
        if (json) WriteJson(problems, warnings, pipeline.Configuration, checks, output);
        else if (problems.Count > 0) problems.ForEach(problem => error.WriteLine(problem));
        else output.WriteLine($"{file}: {Summary(pipeline.Configuration!)}\n{node.File}: no problems");
        if (!json) foreach (var warning in warnings) error.WriteLine(warning);
        if (!json && checks is not null) WriteChecks(checks, output);
        if (problems.Count > 0) return BadConfiguration;
        return checks?.Exists(check => check.Result == CheckResult.Failed) == true ? CheckFailed : Done;
    }

    private static void WriteChecks(List<CheckLine> checks, TextWriter output)
    {
        var width = checks.Max(check => check.Check.Length);
        foreach (var check in checks) output.WriteLine(Tables.Visible($"{check.ResultName,-7}  {check.Check.PadRight(width)}  {check.Text}"));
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

    private static void WriteJson(
        List<ConfigurationProblem> problems, IReadOnlyList<string> warnings, PipelineConfiguration? pipeline, List<CheckLine>? checks, TextWriter output)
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
            if (checks is not null) WriteChecks(checks, writer);
            writer.WriteEndObject();
        }

        output.WriteLine(System.Text.Encoding.UTF8.GetString(buffer.ToArray()));
    }

    private static void WriteChecks(List<CheckLine> checks, Utf8JsonWriter writer)
    {
        writer.WriteStartArray("checks");
        foreach (var check in checks)
        {
            writer.WriteStartObject();
            writer.WriteString("check", check.Check);
            writer.WriteString("result", check.ResultName);
            writer.WriteString("text", check.Text);
            writer.WriteEndObject();
        }

        writer.WriteEndArray();
    }
}
