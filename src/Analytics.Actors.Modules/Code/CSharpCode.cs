using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Modules.Code;

/// <summary>Everything that is needed to construct a C# module, in the node or in a worker process.</summary>
/// <param name="Name">The name of the module or of its batch handler in the pipeline.</param>
internal sealed record CSharpCode(string Name, string File, string TypeName)
{
    /// <summary>The module folder that contains the file. Null stands for the file's own folder.</summary>
    public string? Folder { get; init; }

    /// <summary>A JSON object that may contain secrets, or null if there are no settings.</summary>
    public string? Settings { get; init; }

    public IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>> Tables { get; init; } =
        new Dictionary<string, IReadOnlyDictionary<string, string>>();

    /// <summary>The paths of the data files by name.</summary>
    public IReadOnlyDictionary<string, string> Files { get; init; } = new Dictionary<string, string>();

    /// <summary>See <see cref="ModuleVersions.Declaration"/>.</summary>
    public string Declaration { get; init; } = "";

    public InputSchema Inputs { get; init; } = InputSchema.Undeclared;

    public bool IsDeployed { get; init; }
    public bool IsHandler { get; init; }
    public bool IsVectorized { get; init; }
    public bool SharesSettings { get; init; }
}
