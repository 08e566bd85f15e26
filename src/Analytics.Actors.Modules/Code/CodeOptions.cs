using System.ComponentModel;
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

    [Description(
        "Folders with Python files, Python packages and assemblies, relative to this file. The first folder that has a name wins. The shipped modules are "
        + "always available.")]
    [DefaultValue(new[] { DefaultFolder })]
    public IReadOnlyList<string> Folders { get; init; } = [];

    [Description(
        "Python interpreters or virtual environment folders. A module that names none uses the first. If the program is installed with pip, `python3` is "
        + "the interpreter of that environment.")]
    public IReadOnlyList<string> Pythons { get; init; } = [DefaultPython];

    [Description("Accept and run the code that `modules deploy` uploads. Callers also need the right `deploy`.")]
    public bool Deploy { get; init; }

    [Description(
        "Environment variables that module settings may reference as `\"${NAME}\"`. Python workers inherit the node's credentials, such as `PGPASSWORD`, "
        + "only if they are listed.")]
    [DefaultValue(new string[0])]
    public IReadOnlyList<string> Variables { get; init; } = [];

    /// <summary>Returns the limits of a pool in the same configuration, so that an offline command runs the code as a node does.</summary>
    public Func<string, WorkerLimits> WorkersOf { get; init; } = _ => new WorkerLimits(Environment.ProcessorCount, 1);

    /// <summary>
    /// Returns the allowlist for a user who runs a pipeline without a node configuration. It allows the module folder beside the pipeline file.
    /// </summary>
    public static CodeOptions Beside(string pipelineFile) =>
        new() { Folders = [Path.GetFullPath(Path.Combine(Path.GetDirectoryName(pipelineFile) ?? "", DefaultFolder))] };
}
