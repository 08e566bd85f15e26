namespace Analytics.Actors.Node.Modules;

/// <summary>Everything that is needed to construct a C# module, in the node or in a worker process.</summary>
/// <param name="Settings">A JSON object that may contain secrets, or null if there are no settings.</param>
/// <param name="Files">The paths of the data files by name.</param>
/// <param name="Declaration">See <see cref="ModuleVersions.Declaration"/>.</param>
internal sealed record CSharpCode(
    string File, string TypeName, string? Settings, IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>> Tables,
    IReadOnlyDictionary<string, string> Files, string Declaration)
{
    public bool IsHandler { get; init; }
    public bool IsVectorized { get; init; }
    public bool SharesSettings { get; init; }
}
