namespace Analytics.Actors.Core.Pipeline;

/// <summary>
/// Says which stored archives hold the code of a pipeline's modules. A deployment or a rollback sets it, and later configuration versions inherit it.
/// It is not part of the pipeline's text, so applying a text cannot select an archive.
/// </summary>
/// <param name="Archive">The hash of the archive. Null stands for the code folders of each node.</param>
/// <param name="Origin">The version that <c>modules deploy</c> created for this code, or 0 if there is none.</param>
internal sealed record Deployment(string? Archive, long Origin)
{
    public static readonly Deployment None = new(null, 0);

    /// <summary>The version to which a rollback returns by default, or 0 if there is none.</summary>
    public long Previous { get; init; }

    /// <summary>The modules that run the code of an earlier version, by name.</summary>
    public IReadOnlyDictionary<string, RestoredCode> Restored { get; init; } = new Dictionary<string, RestoredCode>();

    public IEnumerable<string> Archives => Restored.Values.Select(code => code.Archive).Append(Archive).OfType<string>().Distinct();

    /// <summary>The automatic rollbacks that no deployment or manual rollback has followed.</summary>
    public IEnumerable<(string Module, string Text)> Notices =>
        Restored.Where(module => module.Value.Notice.Length > 0).Select(module => (module.Key, module.Value.Notice));

    /// <summary>Returns the archive of a module and its batch handler, or null if their code is in the folders of the nodes.</summary>
    public string? ArchiveOf(string module) => Restored.TryGetValue(module, out var code) ? code.Archive : Archive;

    public bool HasSameCode(Deployment other) =>
        Archive == other.Archive && Restored.Count == other.Restored.Count && Restored.All(other.Restored.Contains);
}

/// <summary>The code to which an automatic rollback has returned a module.</summary>
/// <param name="Notice">Explains the rollback to operators. It is empty after they have deployed or rolled back themselves.</param>
internal sealed record RestoredCode(string? Archive, string Notice);
