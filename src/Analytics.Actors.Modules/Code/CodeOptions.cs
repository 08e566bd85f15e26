using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Modules.Workers;

namespace Analytics.Actors.Modules.Code;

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
}
