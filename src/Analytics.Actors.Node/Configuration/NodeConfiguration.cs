using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Modules.Code;

namespace Analytics.Actors.Node.Configuration;

/// <summary>The result of reading a node's configuration: either the options or all problems that were found.</summary>
internal sealed record NodeOptionsResult(NodeOptions? Options, string File, IReadOnlyList<ConfigurationProblem> Problems)
{
    /// <summary>Whether an argument or an environment variable specified the file. False for the default file.</summary>
    public bool IsChosen { get; init; }

    /// <exception cref="BadArgumentsException">The configuration has problems.</exception>
    public NodeOptions Require() => Options ?? throw new BadArgumentsException(string.Join(Environment.NewLine, Problems));
}

/// <summary>
/// Reads a node's configuration from the file, then environment variables, then <c>--set a.b=c</c> arguments. Later sources override earlier ones.
/// Invalid content never throws. Each problem names the file, variable or argument at fault and never contains a secret.
/// </summary>
internal static class NodeConfiguration
{
    internal const string SettingPrefix = "--set";
    private const string VariablePrefix = "ANALYTICS__";
    private const string FileVariable = "DATA_ANALYSIS_CONFIG";
    private const int VariableRank = 1, SettingRank = 2;

    // Variable names that users already have in their scripts. The equivalent ANALYTICS__ variables take precedence.
    private static readonly (string Variable, string Path)[] KnownVariables =
    [
        ("LOG_LEVEL", "log.level"), ("DATA_ANALYSIS_LOG", "log.file"), ("DATABASE_URL", "store.url"), ("KAFKA_BOOTSTRAP_SERVERS", "kafka.bootstrapServers"),
        ("OTEL_EXPORTER_OTLP_ENDPOINT", "telemetry.endpoint"), ("OTEL_EXPORTER_OTLP_INSECURE", "telemetry.insecure"),
    ];

    private static readonly string[] KafkaSections = ["kafka.common.", "kafka.consumer.", "kafka.producer."];

    /// <summary>Returns the environment variables of this process.</summary>
    public static IReadOnlyDictionary<string, string> ProcessEnvironment() =>
        Environment.GetEnvironmentVariables().Cast<System.Collections.DictionaryEntry>()
            .ToDictionary(entry => (string)entry.Key, entry => (string?)entry.Value ?? "", StringComparer.Ordinal);

    /// <summary>Reads the effective options.</summary>
    /// <param name="file">The value of <c>--config</c>. If null, the first of these is used: DATA_ANALYSIS_CONFIG, cluster-config/development.json in the
    /// current directory, and the shipped file. The shipped file is read as if it were beside the current directory's pipeline.</param>
    /// <param name="environment">Environment variables by name.</param>
    /// <param name="settings">The values of <c>--set</c> in command-line order, each in the form <c>a.b=c</c>.</param>
    public static NodeOptionsResult Read(string? file, IReadOnlyDictionary<string, string> environment, IReadOnlyList<string> settings)
    {
        file ??= environment.GetValueOrDefault(FileVariable) is { Length: > 0 } named ? named : null;
        var isChosen = file is not null;
        var directory = file is null ? DefaultDirectory() : Path.GetDirectoryName(file) ?? "";
        file ??= DefaultFile();
        var overrides = new OrderedDictionary<string, ConfigurationOverride>(StringComparer.OrdinalIgnoreCase);
        var problems = Problems(file, overrides);
        AddVariables(environment, overrides);
        AddSettings(settings, overrides, problems);
        return Result(ReadText(ConfigurationFile.ReadJson(file, problems), directory, problems), problems) with { IsChosen = isChosen };
    }

    /// <summary>Reads the effective options for a command that inspects a pipeline as a local node would, or that runs the modules itself.</summary>
    /// <param name="pipeline">A pipeline file that replaces the node's, or null to keep the node's. The module folder beside it is also searched, unless
    /// the user specified a node configuration file.</param>
    public static NodeOptionsResult ReadWith(string? pipeline, string? file, IReadOnlyDictionary<string, string> environment, IReadOnlyList<string> settings)
    {
        var reading = Read(file, environment, settings);
        if (pipeline is null || reading.Options is not { } options) return reading;
        var code = reading.IsChosen ? options.Code : options.Code with { Folders = [.. CodeOptions.Beside(pipeline).Folders.Union(options.Code.Folders)] };
        return reading with { Options = options with { Pipeline = pipeline, Code = code } };
    }

    /// <summary>
    /// Returns the code that a local node would allow for a pipeline file. If the node configuration is invalid, it allows the folder beside the pipeline.
    /// </summary>
    public static CodeOptions CodeFor(string pipeline) =>
        ReadWith(pipeline, null, ProcessEnvironment(), []).Options?.Code ?? CodeOptions.Beside(pipeline);

    /// <summary>
    /// Reads the options of an embedded node from the file and then from the application's overrides. Environment variables apply only through the
    /// application's configuration.
    /// </summary>
    /// <param name="file">The configuration file, or null if there is none.</param>
    /// <param name="source">The location that messages name for a missing value if there is no file.</param>
    /// <param name="application">The application name, which is part of the default node id.</param>
    /// <param name="directory">The base directory of relative paths that the application provides.</param>
    /// <param name="given">The overrides, with ranks starting at 1. A later override of the same path wins.</param>
    public static NodeOptionsResult ReadEmbedded(string? file, string source, string application, string directory, IEnumerable<ConfigurationOverride> given)
    {
        var overrides = new OrderedDictionary<string, ConfigurationOverride>(StringComparer.OrdinalIgnoreCase);
        foreach (var one in given) Add(overrides, one.Path, one.Text, one.Origin, one.Rank);
        var problems = Problems(file ?? source, overrides, knowsVariables: false);
        var text = file is null ? "{}" : ConfigurationFile.ReadJson(file, problems);
        return Result(ReadText(text, file is null ? directory : Path.GetDirectoryName(file)!, problems, directory, application), problems);
    }

    private static ConfigurationProblems Problems(string file, IReadOnlyDictionary<string, ConfigurationOverride> overrides, bool knowsVariables = true) =>
        new(file)
    {
        Overrides = overrides,
        UsesEnvironment = knowsVariables,
        // A malformed database URL may contain its password at any position.
        IsSecret = path => Secrets.IsSecret(path) || path.Equals("store.url", StringComparison.OrdinalIgnoreCase)
            || path.Equals("history.url", StringComparison.OrdinalIgnoreCase)
            || NotificationOptions.MayBeUrl(path),
        Mask = Passwords.MaskIn,
    };

    private static NodeOptionsResult Result(NodeOptions? options, ConfigurationProblems problems) =>
        new(problems.Errors.Count > 0 ? null : options, problems.File, problems.Errors);

    private static NodeOptions? ReadText(string? text, string directory, ConfigurationProblems problems, string outside = "", string? place = null)
    {
        if (text is null) return null;
        using var document = ConfigurationText.Parse(Encoding.UTF8.GetBytes(text), problems);
        if (document is null) return null;
        if (document.RootElement.ValueKind != JsonValueKind.Object)
        {
            problems.AddForFile("The content must be an object. Enclose the keys in { and }.", ConfigurationProblems.Show(document.RootElement));
            return null;
        }

        var options = NodeOptions.Read(ConfigurationObject.RootOf(document.RootElement, problems), directory, outside, place);
        problems.RejectUnknownOverrides();
        return options;
    }

    private static void AddVariables(IReadOnlyDictionary<string, string> environment, OrderedDictionary<string, ConfigurationOverride> overrides)
    {
        foreach (var (variable, path) in KnownVariables)
        {
            // Compose files and systemd unit files use an empty value to mean "not set".
            if (environment.GetValueOrDefault(variable) is { Length: > 0 } text) Add(overrides, path, text, $"environment variable {variable}", VariableRank);
        }

        foreach (var (variable, text) in environment.OrderBy(pair => pair.Key, StringComparer.Ordinal))
        {
            if (!variable.StartsWith(VariablePrefix, StringComparison.OrdinalIgnoreCase)) continue;
            Add(overrides, variable[VariablePrefix.Length..].Replace("__", ".", StringComparison.Ordinal), text, $"environment variable {variable}",
                VariableRank);
        }
    }

    private static void AddSettings(
        IReadOnlyList<string> settings, OrderedDictionary<string, ConfigurationOverride> overrides, ConfigurationProblems problems)
    {
        foreach (var setting in settings)
        {
            var equals = setting.IndexOf('=', StringComparison.Ordinal);
            // A malformed argument may contain a secret at any position.
            if (equals <= 0 || setting.AsSpan(0, equals).Contains("://", StringComparison.Ordinal))
                problems.AddFrom(SettingPrefix, "(argument)",
                    Secrets.IsSecret(setting) || setting.Contains("://", StringComparison.Ordinal) ? Secrets.Masked : setting,
                    "must be KEY=VALUE, such as log.level=Debug");
            else Add(overrides, setting[..equals].Trim(), setting[(equals + 1)..], $"{SettingPrefix} {setting[..equals].Trim()}", SettingRank);
        }
    }

    private static void Add(OrderedDictionary<string, ConfigurationOverride> overrides, string path, string text, string origin, int rank)
    {
        // Shells do not allow dots in variable names, and no librdkafka option contains an underscore.
        var section = KafkaSections.FirstOrDefault(section => path.StartsWith(section, StringComparison.OrdinalIgnoreCase));
        if (section is not null) path = section + path[section.Length..].Replace('_', '.').ToLowerInvariant();
        overrides[path] = new ConfigurationOverride(path, text, origin, rank);
    }

    private static string DefaultFile()
    {
        var beside = Path.Combine(AppContext.BaseDirectory, InputFiles.NodeConfigPath);
        return !File.Exists(InputFiles.NodeConfigPath) && File.Exists(beside) ? beside : InputFiles.NodeConfigPath;
    }

    // A project that has only a pipeline runs it with the shipped options.
    private static string DefaultDirectory() =>
        Path.GetDirectoryName(File.Exists(InputFiles.NodeConfigPath) ? InputFiles.NodeConfigPath : InputFiles.DefaultPipeline) ?? "";
}
