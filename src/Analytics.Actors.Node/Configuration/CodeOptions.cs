using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Node.Workers;

namespace Analytics.Actors.Node.Configuration;

/// <summary>
/// The allowlist of module code that a pipeline may reference. A user who applies a pipeline can only choose from what the node's own configuration
/// allows and cannot introduce other code.
/// </summary>
internal sealed record CodeOptions
{
    /// <summary>The default module folder, relative to the configuration file.</summary>
    public const string DefaultFolder = "modules";

    public const string DefaultPython = "python3";

    /// <summary>The folders that contain Python files, Python packages and assemblies. The first folder that contains a name takes precedence.</summary>
    public IReadOnlyList<string> Folders { get; init; } = [];

    /// <summary>The allowed interpreters and virtual environment folders. The first entry is the default.</summary>
    public IReadOnlyList<string> Pythons { get; init; } = [DefaultPython];

    /// <summary>The environment variables that module settings may reference as <c>${NAME}</c>.</summary>
    public IReadOnlyList<string> Variables { get; init; } = [];

    /// <summary>True if the node accepts and runs the code that callers with the right <c>deploy</c> upload.</summary>
    public bool Deploy { get; init; }

    /// <summary>Returns the limits of a pool in the same configuration, so that an offline command runs the code as a node does.</summary>
    public Func<string, WorkerLimits> WorkersOf { get; init; } = _ => new WorkerLimits(Environment.ProcessorCount, 1);

    /// <summary>
    /// Returns the allowlist for a user who runs a pipeline without a node configuration. It allows the module folder beside the pipeline file.
    /// </summary>
    public static CodeOptions Beside(string pipelineFile) =>
        new() { Folders = [Path.GetFullPath(Path.Combine(Path.GetDirectoryName(pipelineFile) ?? "", DefaultFolder))] };

    /// <param name="directory">The base directory of relative paths in the file.</param>
    /// <param name="outside">The base directory of relative paths in overrides. Empty means the current directory.</param>
    internal static CodeOptions Read(ConfigurationObject section, string directory, string outside = "")
    {
        var defaults = new CodeOptions();
        var options = new CodeOptions
        {
            Folders = Texts(section, "folders", "folder") is { } folders
                ? [.. folders.Select(folder => Under(folder.Text, folder.IsOutside))]
                : [Under(DefaultFolder, false)],
            // A name without a slash is looked up on the PATH.
            Pythons = Texts(section, "pythons", "interpreter") is { } pythons
                ? [.. pythons.Select(python => python.Text.Contains('/', StringComparison.Ordinal) ? Under(python.Text, python.IsOutside) : python.Text)]
                : defaults.Pythons,
            Variables = Texts(section, "variables", "name") is { } variables ? [.. variables.Select(variable => variable.Text)] : defaults.Variables,
            Deploy = section.Find("deploy")?.Flag() ?? false,
        };
        section.Close();
        return options;

        string Under(string path, bool isOutside) => Path.GetFullPath(Path.Combine(isOutside ? outside : directory, path));
    }

    internal IEnumerable<(string Path, string Value)> Describe() =>
    [
        ("code.folders", string.Join(',', Folders)), ("code.pythons", string.Join(',', Pythons)), ("code.variables", string.Join(',', Variables)),
        ("code.deploy", Deploy ? "true" : "false"),
    ];

    // The file has a list. An override has a list or a comma-separated string.
    private static List<(string Text, bool IsOutside)>? Texts(ConfigurationObject section, string key, string what)
    {
        if (section.Find(key) is not { } value) return null;
        var isOutside = value.Override is not null;
        if (isOutside && !value.IsList && value.TryString(out var text))
            return [.. text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries).Select(part => (part, true))];
        return [.. value.Texts(what).Select(entry => (entry.Text, isOutside))];
    }
}
